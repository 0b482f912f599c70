package tuner

import (
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/reports/testkit/skiptest"
)

func TestMain(m *testing.M) {
	skiptest.NeverCache()
	m.Run()
}

// Operations, as ncclFunc_t numbers them.
const (
	allGather = 2
	allReduce = 4
)

// untouched is the answer for a collective that the plugin leaves to NCCL. Others are "ALGORITHM/PROTOCOL CHANNELS".
const untouched = "0"

type collective struct {
	op         int
	bytes      uint64
	registered int
}

// asker is the path of testdata/ask.c, compiled with the plugin and the sanitizers.
type asker string

func buildAsker(t testing.TB) asker {
	t.Helper()
	if _, err := exec.LookPath("gcc"); err != nil {
		skiptest.Missing(t, "no C compiler")
	}
	path := filepath.Join(t.TempDir(), "ask")
	args := []string{"-Wall", "-Wextra", "-Wno-unused-parameter", "-Werror", "-o", path, "tuner.c", "testdata/ask.c"}
	if !testing.Short() { // the sanitizers need libraries that not every machine has
		args = append(args, "-fsanitize=address,undefined", "-fno-sanitize-recover=all")
	}
	if out, err := exec.Command("gcc", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return asker(path)
}

// ask returns the plugin's answers and warnings in a communicator of 2 nodes and 16 ranks.
func (a asker) ask(t *testing.T, version int, file string, collectives ...collective) (answers []string, warnings string) {
	t.Helper()
	args := []string{fmt.Sprint(version), "2", "16"}
	for _, c := range collectives {
		args = append(args, fmt.Sprint(c.op), fmt.Sprint(c.bytes), fmt.Sprint(c.registered))
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var log strings.Builder
	cmd := exec.CommandContext(ctx, string(a), args...)
	cmd.Env = []string{"NCCL_TUNER_CONFIG_FILE=" + file}
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("v%d: %v\n%s", version, err, &log)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n"), log.String()
}

func writeFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "nccl_tuner.conf")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const rules = "\ufeff# a comment\r\n\r\n" + ` allreduce , 100 , 200 , Tree , LL , 0 , 2 , 16 ` + "\r" + `
allreduce,150,300,ring,simple,4,-1,-1
allreduce,400,400,ring,ll128,4,2,16
allreduce,500,500,nvls,simple,0,2,16
allreduce,500,500,ring,ll,-1,2,16
allreduce,600,600,tree,ll,0,3,16
allreduce,600,600,tree,ll,0,2,8
allreduce,600,600,tree,ll,0,2,16,2
allreduce,700,700,tree,ll,0,2,16,1,1
allreduce,800,800,collnet_chain,simple,64,2,16
allgather,900,900,pat,simple,4,2,16
allreduce,8589934592,18446744073709551615,tree,simple,0,2,16
allgather,0,18446744073709551615,ring,simple,0,-1,-1
# busbw: end
allreduce,0,99,ring,ll,0,2,16`

func TestEveryVersionChangesOnlyWhatIsListed(t *testing.T) {
	plugin, file := buildAsker(t), writeFile(t, rules)
	cases := []struct {
		name string
		collective
		want  string
		since int // older versions of the API do not tell enough
	}{
		{"below a range, and after the end", collective{op: allReduce, bytes: 99}, untouched, 2},
		{"the lower bound", collective{op: allReduce, bytes: 100}, "0/0 0", 2},
		{"the upper bound, and the first of two lines", collective{op: allReduce, bytes: 200}, "0/0 0", 2},
		{"channels", collective{op: allReduce, bytes: 201}, "1/2 4", 3},
		{"above a range", collective{op: allReduce, bytes: 301}, untouched, 2},
		{"an unusable protocol", collective{op: allReduce, bytes: 400}, untouched, 2},
		{"the line after an unusable one", collective{op: allReduce, bytes: 500}, "1/0 0", 2},
		{"other communicators and groups", collective{op: allReduce, bytes: 600}, untouched, 2},
		{"unregistered", collective{op: allReduce, bytes: 700}, untouched, 2},
		{"registered", collective{op: allReduce, bytes: 700, registered: 1}, "0/0 0", 4},
		{"CollNet keeps its channels", collective{op: allReduce, bytes: 800}, "3/2 0", 3},
		{"an algorithm that NCCL lacks", collective{op: allGather, bytes: 900}, untouched, 2},
		{"a closing line", collective{op: allGather, bytes: 100}, untouched, 2},
		{"4 GiB", collective{op: allReduce, bytes: 4<<30 + 100}, untouched, 2},
		{"the largest size", collective{op: allReduce, bytes: math.MaxUint64}, "0/2 0", 2},
	}
	var collectives []collective
	for _, c := range cases {
		collectives = append(collectives, c.collective)
	}
	for version := 2; version <= 6; version++ {
		answers, warnings := plugin.ask(t, version, file, collectives...)
		if warnings != "" {
			t.Errorf("v%d: %s", version, warnings)
		}
		for i, c := range cases {
			if version < c.since {
				c.want = untouched
			}
			if answers[i] != c.want {
				t.Errorf("v%d, %s: got %q, expected %q", version, c.name, answers[i], c.want)
			}
		}
	}
}

const validLine = "allreduce,0,100,tree,ll,0,-1,-1\n"

var invalidLines = []string{
	"secret",
	"alreduce,0,100,ring,ll,0,-1,-1",
	"allreduce,0,100,rings,ll,0,-1,-1",
	"allreduce,0,100,ring,,0,-1,-1",
	"allreduce,,100,ring,ll,0,-1,-1",
	"allreduce,0,1M,ring,ll,0,-1,-1",
	"allreduce,0,-1,ring,ll,0,-1,-1",
	"allreduce,100,0,ring,ll,0,-1,-1",
	"allreduce,0,18446744073709551716,ring,ll,0,-1,-1",
	"allreduce,0,100,ring,ll,-2,-1,-1",
	"allreduce,0,100,ring,ll,257,-1,-1",
	"allreduce,0,100,ring,ll,0,4294967298,-1",
	"allreduce,0,100,ring,ll,0,-1",
	"allreduce,0,100,ring,ll,0,-1,-1,-1,-1,-1",
	strings.Repeat(",", 100_000),
}

func TestFileOfRelease(t *testing.T) {
	plugin := buildAsker(t)
	releases := []string{
		"133c6168", "9bd7c39f", "70a2eeae", "4ae88aaf", "35fba721", "5659901d", "a5fd8815", "6c8af531", "6af551ee", "bede2c93",
		"669074dd", "6a148078",
	}
	for _, release := range releases {
		answers, warnings := plugin.ask(t, 4, "../../../cmd/busbw/testdata/releases/"+release+"/nccl_tuner.conf",
			collective{op: allReduce, bytes: 8 << 10}, collective{op: allReduce, bytes: 4 << 20}, collective{op: allReduce, bytes: 1 << 30})
		if got, want := strings.Join(answers, ", "), "0, 0/2 0, 0"; got != want || warnings != "" {
			t.Errorf("%s: answers %s, want %s; warnings %q", release, got, want, warnings)
		}
	}
}

func TestBadFilesChangeNothing(t *testing.T) {
	plugin := buildAsker(t)
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	const other = "broadcast,0,100,ring,ll,0,-1,-1\n"
	invalid := strings.Join(invalidLines, "\n") + "\n"
	for _, c := range []struct{ file, want, warning string }{
		{"", untouched, "is not set"},
		{filepath.Join(t.TempDir(), "absent"), untouched, "No such file"},
		{t.TempDir(), untouched, "Is a directory"},
		{pipe, untouched, "cannot read"},
		{"/dev/zero", untouched, "larger than 1 MiB"},
		{writeFile(t, validLine+strings.Repeat("\n", 1<<20)), untouched, "larger than 1 MiB"},
		{writeFile(t, validLine+"\x00"), untouched, "not text"},
		{writeFile(t, strings.Repeat(other, 1024)+validLine), untouched, "ignoring line 1025"},
		{writeFile(t, "\n"+invalid+validLine), "0/0 0", fmt.Sprintf("%d invalid line(s), first line 2", len(invalidLines))},
	} {
		answers, warnings := plugin.ask(t, 6, c.file, collective{op: allReduce, bytes: 100})
		if answers[0] != c.want || !strings.Contains(warnings, c.warning) || strings.Contains(warnings, "secret") {
			t.Errorf("got %q and %q, expected %q and %q", answers[0], warnings, c.want, c.warning)
		}
	}
}

func FuzzFile(f *testing.F) {
	plugin := buildAsker(f)
	f.Add(rules)
	f.Add(validLine + invalidLines[8])
	usable := regexp.MustCompile(`^(0|[01235]/[02] \d{1,3})$`)
	f.Fuzz(func(t *testing.T, text string) {
		if answers, _ := plugin.ask(t, 6, writeFile(t, text), collective{op: allReduce, bytes: 100}); !usable.MatchString(answers[0]) {
			t.Errorf("got %q", answers[0])
		}
	})
}

func TestFindsWhatBuildWrites(t *testing.T) {
	if _, err := exec.LookPath("gcc"); err != nil {
		skiptest.Missing(t, "no C compiler")
	}
	for _, dir := range []string{"bin", "lib/busbw"} {
		prefix := t.TempDir()
		executable, want := filepath.Join(prefix, "bin", "busbw"), filepath.Join(prefix, dir, Library)
		if path, ok := Find(executable); ok {
			t.Errorf("found %s in an empty directory", path)
		}
		if out, err := exec.Command("./build.sh", want).CombinedOutput(); err != nil || len(out) > 0 {
			t.Fatalf("%v\n%s", err, out)
		}
		if path, _ := Find(executable); path != want {
			t.Errorf("found %q, expected %s", path, want)
		}
	}
}

func TestJobsCarryOnlyRules(t *testing.T) {
	const rule = "allreduce,1,2,nvls_tree,ll128,0,-1,16\n"
	for text, ok := range map[string]bool{"": true, rule + rule: true, rule + "\x00" + rule: false, rule + "NCCL_ALGO=Ring\n" + rule: false,
		strings.Repeat(rule, maxFileBytes/len(rule)+1): false} {
		if err := CheckRules(text); (err == nil) != ok {
			t.Errorf("%.80q: %v", text, err)
		}
	}
}
