package e2e

import (
	"bytes"
	"debug/elf"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/bench"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/store"
	"busbw/reports/testkit/hosttest"
	"busbw/reports/testkit/skiptest"
)

func TestRunAndReport(t *testing.T) {
	t.Parallel()
	cmd, out, errs := clitest.Command(t, "run", "--local", "2x2", "--sizes", "8,10000", "--algo", "ring,tree", "-n", "20")
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	all := clitest.Results(t, cmd.Dir)
	if len(all) != 3*2*2*2 {
		t.Errorf("%d results; want 24: scopes × operations × algorithms × sizes", len(all))
	}
	for _, r := range all {
		if r.Wrong == nil || *r.Wrong != 0 || len(r.Seconds) != 20 || r.Config["NCCL_BUFFSIZE"] == "" || r.Limit == nil || r.Predicted == nil {
			t.Errorf("%s %s %s: wrong %v, %d samples, limit %v, prediction %v, config %v", r.Scope, r.Op, r.Algorithm, r.Wrong, len(r.Seconds), r.Limit, r.Predicted, r.Config)
		}
	}
	if !strings.Contains(out.String(), "intra ") {
		t.Errorf("the comparison is missing:\n%s", out)
	}
	files, _ := filepath.Glob(filepath.Join(cmd.Dir, "results", "*"))
	for _, format := range render.Formats() {
		rep, out, errs := clitest.Command(t, "report", "--format", format, files[0])
		if err := rep.Run(); clitest.ExitCode(err) != exitOK || out.Len() == 0 {
			t.Errorf("report --format %s: exit %d, %d bytes\n%s", format, clitest.ExitCode(err), out.Len(), errs)
		}
	}
}

func TestResume(t *testing.T) {
	t.Parallel()
	cmd, out, errs := clitest.Command(t, "run", "--local", "1x2", "--op", "broadcast", "--sizes", "8,64", "-n", "10", "--output", "r.jsonl")
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	keepFirstLine(t, filepath.Join(cmd.Dir, "r.jsonl"))
	again, out, errs := clitest.Command(t, "run", "--local", "1x2", "--op", "broadcast", "--sizes", "8,64", "-n", "10", "--resume", "r.jsonl")
	again.Dir = cmd.Dir
	if err := again.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("resume: exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	all, _, err := store.ReadFile(filepath.Join(cmd.Dir, "r.jsonl"))
	if err != nil || len(all) != 4 { // scopes intra and global; cross needs two nodes
		t.Errorf("%d results, %v; want 2 scopes × 2 sizes, each once", len(all), err)
	}
}

// keepFirstLine leaves a results file as an early interruption would.
func keepFirstLine(t *testing.T, name string) {
	t.Helper()
	whole, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, whole[:bytes.IndexByte(whole, '\n')+1], 0o600); err != nil {
		t.Fatal(err)
	}
}

// A run cannot be resumed on another cluster, with other settings, or with other cases, even if it is complete.
func TestResumeRefusesAnotherRun(t *testing.T) {
	t.Parallel()
	cmd, out, errs := clitest.Command(t, "run", "--local", "1x2", "--op", "broadcast", "--scope", "intra", "--sizes", "8", "-n", "10", "--output", "r.jsonl")
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	before, err := os.ReadFile(filepath.Join(cmd.Dir, "r.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ local, sizes, env, want string }{
		{"2x2", "8", "", "local0, local1"},
		{"1x3", "8", "", "3"},
		{"1x2", "8", "NCCL_BUFFSIZE=1048576", "NCCL_BUFFSIZE"},
		{"1x2", "64", "", "which this command does not measure"},
		{"1x2", "8,64", "", "planned 1 result, but this command plans 2"},
	} {
		again, _, errs := clitest.Command(t, "run", "--local", c.local, "--op", "broadcast", "--scope", "intra",
			"--sizes", c.sizes, "-n", "10", "--resume", "r.jsonl")
		again.Dir, again.Env = cmd.Dir, append(again.Env, c.env)
		if err := again.Run(); clitest.ExitCode(err) != exitUsage || !strings.Contains(errs.String(), c.want) {
			t.Errorf("%s %s: exit %d\n%s", c.local, c.env, clitest.ExitCode(err), errs)
		}
		if after, err := os.ReadFile(filepath.Join(cmd.Dir, "r.jsonl")); err != nil || !bytes.Equal(before, after) {
			t.Errorf("%s %s: the file changed (%v)", c.local, c.env, err)
		}
	}
}

// An interrupted run resumes only with the flags that it started with.
func TestResumeWantsTheSameFlags(t *testing.T) {
	if testing.Short() {
		t.Skip("TestResumeRefusesAnotherRun has a refusal")
	}
	t.Parallel()
	args := []string{"run", "--local", "1x2", "--op", "broadcast", "--scope", "intra", "-n", "10"}
	cmd, out, errs := clitest.Command(t, append(args, "--sizes", "8,16", "--output", "r.jsonl")...)
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	keepFirstLine(t, filepath.Join(cmd.Dir, "r.jsonl"))
	for _, c := range []struct {
		flags string
		code  int
		want  string
	}{
		{"--sizes 8,16,32", exitUsage, "planned 2 results, but this command plans 3: repeat the flags"},
		{"--sizes 16,32", exitUsage, "broadcast direct of 8 B"},
		{"--sizes 8,16 -d double", exitUsage, "(float, barrier, -m 1), which this command does not measure: repeat the flags"},
		{"--sizes 8,16 -m 4", exitUsage, "-m 1"},
		{"--sizes 8,16", exitOK, "2 results kept"},
	} {
		again, _, errs := clitest.Command(t, slices.Concat(args, strings.Fields(c.flags), []string{"--resume", "r.jsonl"})...)
		again.Dir = cmd.Dir
		if err := again.Run(); clitest.ExitCode(err) != c.code || !strings.Contains(errs.String(), c.want) {
			t.Errorf("%s: exit %d\n%s", c.flags, clitest.ExitCode(err), errs)
		}
	}
}

// Only files of busbw run can be resumed.
func TestResumeRefusesOtherCommands(t *testing.T) {
	if testing.Short() {
		t.Skip("TestResumeRefusesAnotherRun has a refusal")
	}
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "p.jsonl")
	if _, errs, code := clitest.Run(t, "pairs", "--local", "2x1", "--bytes", "64K", "--time", "1ms", "--min", "0.000001", "--min-both", "0.000001", "--output", file); code != exitOK {
		t.Fatalf("exit %d: %s", code, errs)
	}
	foreign := filepath.Join(dir, "i.jsonl")
	if _, errs, code := clitest.Run(t, "import", mustAbs(t, "../../../reports/imports/testdata/hostname-with-blank.txt"), "--output", foreign); code != exitOK {
		t.Fatalf("exit %d: %s", code, errs)
	}
	notes := filepath.Join(dir, "notes.txt")
	if err := os.WriteFile(notes, []byte("my notes, one line\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{file: "written by busbw pairs", foreign: "imported", notes: "no results of"} {
		before, _ := os.ReadFile(name)
		_, errs, code := clitest.Run(t, "run", "--local", "2x1", "--sizes", "8", "-n", "5", "--resume", name)
		after, _ := os.ReadFile(name)
		if code != exitUsage || !strings.Contains(errs, want) || !bytes.Equal(before, after) {
			t.Errorf("%s: exit %d, %q; want %q and the file as it was", name, code, errs, want)
		}
	}
}

func TestUsage(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"run --op all_redcue":            "all_reduce",
		"run -d flaot":                   "bfloat16",
		"run -o average":                 "sum, prod, min, max, avg",
		"run --algo rnig":                "halving",
		"run --scope rack":               "intra, cross, global",
		"run -b 1Q":                      "64K",
		"run --local 2by2":               "NODESxRANKS",
		"run --format xml":               "nccl",
		"run -r 9 --local 1x2 --sizes 8": "root 9",
		"run --nodes 4":                  "--join",
		"run --sizes=":                   "no size was given",
		"run -n x":                       `-n, --iters "x": expected a whole number`,
		"run --time 3":                   `--time "3": expected a duration with its unit`,
		"run -f -2":                      "-f -2: expected a factor above 1",
		"run -D 1":                       "part of nccl-tests",
		"run --join 127.0.0.1":           "--secret-file",
		"run --frobnicate":               "--help",
		"run extra":                      "extra",
		"members":                        "--join",
		"worker":                         "--secret-file",
		"report":                         "file",
		"benchmark":                      "--help",
	} {
		cmd, out, errs := clitest.Command(t, strings.Fields(args)...)
		if err := cmd.Run(); clitest.ExitCode(err) != exitUsage || !strings.Contains(errs.String(), want) || strings.Count(errs.String(), "busbw: ") != 1 {
			t.Errorf("busbw %s: exit %d, want %d and %q in one message\n%s%s", args, clitest.ExitCode(err), exitUsage, want, out, errs)
		}
	}
}

func TestNameCannotSteerATerminal(t *testing.T) {
	t.Parallel()
	cmd, _, errs := clitest.Command(t, "worker", "--secret-file", "key", "--name", "a\x1b[31m")
	if err := cmd.Run(); clitest.ExitCode(err) != exitUsage || strings.Contains(errs.String(), "\x1b") {
		t.Errorf("exit %d, %q", clitest.ExitCode(err), errs)
	}
}

func TestTooLarge(t *testing.T) {
	t.Parallel()
	cmd, out, errs := clitest.Command(t, "run", "--local", "1x2", "--op", "broadcast", "--scope", "intra", "--sizes", "8,100T", "-n", "6")
	if err := cmd.Run(); clitest.ExitCode(err) != exitFail || !strings.Contains(errs.String(), "GiB") {
		t.Errorf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	if all := clitest.Results(t, cmd.Dir); len(all) != 2 || all[0].Error != "" || all[1].Error == "" {
		t.Errorf("%d results; want the small size measured and the large one with its reason", len(all))
	}
}

func TestNothingIsLeftOfAFailure(t *testing.T) {
	t.Parallel()
	cmd, _, _ := clitest.Command(t, "run", "--local", "1x2", "--op", "broadcast", "-r", "9")
	cmd.Run()
	if files, _ := filepath.Glob(filepath.Join(cmd.Dir, "results", "*")); len(files) != 0 {
		t.Errorf("%v is left and holds nothing", files)
	}
}

func TestFullDisk(t *testing.T) {
	if testing.Short() {
		t.Skip("needs root")
	}
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=16k"); err != nil {
		skiptest.NeedRoot(t)
		skiptest.Missing(t, "cannot mount a small file system: %v", err)
	}
	defer syscall.Unmount(dir, 0)
	cmd, out, errs := clitest.Command(t, "run", "--local", "1x2", "--op", "all_reduce", "--scope", "intra", "--sizes", "8,16,32,64", "-n", "500", "--output", filepath.Join(dir, "r.jsonl"))
	if err := cmd.Run(); clitest.ExitCode(err) != exitFail || !strings.Contains(errs.String(), "no space left") || !strings.Contains(out.String(), "8 B") {
		t.Errorf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	if all, _, err := store.ReadFile(filepath.Join(dir, "r.jsonl")); err != nil || len(all) == 0 {
		t.Errorf("%d results are left, %v; want those before the disk was full", len(all), err)
	}
	// If not even the first result fits, no file is left or announced.
	first := filepath.Join(dir, "first.jsonl")
	_, said, status := clitest.Run(t, "run", "--local", "1x2", "--op", "all_reduce", "--scope", "intra", "--sizes", "8", "-n", "900", "--output", first)
	if _, err := os.Stat(first); status != exitFail || !strings.Contains(said, "cannot write: no space left") || strings.Contains(said, "holds") || err == nil {
		t.Errorf("exit %d, %v\n%s", status, err, said)
	}
}

func TestEnvironmentIsChecked(t *testing.T) {
	t.Parallel()
	cmd, _, errs := clitest.Command(t, "run", "--local", "1x2")
	cmd.Env = append(cmd.Env, "NCCL_ALGO=NVLS")
	if err := cmd.Run(); clitest.ExitCode(err) != exitUsage || !strings.Contains(errs.String(), "NCCL_ALGO") {
		t.Errorf("exit %d\n%s", clitest.ExitCode(err), errs)
	}
}

// startLongRun starts a run of some minutes and waits for its first result.
func startLongRun(t *testing.T) (cmd *exec.Cmd, out, errs *bytes.Buffer) {
	t.Helper()
	cmd, out, errs = clitest.Command(t, "run", "--local", "2x2", "--op", "all_reduce", "--algo", "ring", "--scope", "global", "-b", "64", "-e", "32K", "-i", "64", "--time", "300ms")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(4 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		files, _ := filepath.Glob(filepath.Join(cmd.Dir, "results", "*"))
		if len(files) == 1 {
			if all, _, _ := store.ReadFile(files[0]); len(all) > 0 {
				return cmd, out, errs
			}
		}
		if time.Now().After(deadline) {
			cmd.Process.Kill()
			t.Fatalf("no result within four minutes\n%s\n%s", out, errs)
		}
	}
}

// descendants returns the processes below pid, by their busbw subcommand.
func descendants(t *testing.T, pid int) map[string][]int {
	t.Helper()
	out := map[string][]int{}
	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	parent := map[int]int{}
	for _, s := range stats {
		b, err := os.ReadFile(s)
		if err != nil {
			continue // it ended
		}
		f := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
		me, _ := strconv.Atoi(filepath.Base(filepath.Dir(s)))
		parent[me], _ = strconv.Atoi(f[1])
	}
	for p := range parent {
		for up := parent[p]; up > 1; up = parent[up] {
			if up == pid {
				line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p))
				if args := strings.Split(string(line), "\x00"); len(args) > 1 {
					out[args[1]] = append(out[args[1]], p)
				}
				break
			}
		}
	}
	return out
}

// checkExited checks that all the processes have exited.
func checkExited(t *testing.T, procs map[string][]int) {
	t.Helper()
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		var left []int
		for _, pids := range procs {
			for _, p := range pids {
				if b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p)); err == nil && !strings.Contains(string(b), ") Z ") {
					left = append(left, p)
				}
			}
		}
		if len(left) == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("processes %v are left behind", left)
		}
	}
}

func TestFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("each fault takes the patience that a user would need")
	}
	t.Parallel()
	for _, c := range []struct {
		name string
		hit  func(cmd *exec.Cmd, procs map[string][]int) error
		want []string
	}{
		{"interrupt", func(cmd *exec.Cmd, _ map[string][]int) error { return cmd.Process.Signal(os.Interrupt) }, []string{"interrupted", "--resume"}},
		{"runner killed", func(_ *exec.Cmd, p map[string][]int) error { return syscall.Kill(p["runner"][0], syscall.SIGKILL) }, []string{"node", "killed"}},
		{"worker killed", func(_ *exec.Cmd, p map[string][]int) error { return syscall.Kill(p["worker"][0], syscall.SIGKILL) }, []string{"node"}},
		{"worker ended", func(_ *exec.Cmd, p map[string][]int) error { return syscall.Kill(p["worker"][0], syscall.SIGTERM) }, []string{"node", "the worker is stopping"}},
		{"runner stopped", func(_ *exec.Cmd, p map[string][]int) error { return syscall.Kill(p["runner"][0], syscall.SIGSTOP) }, []string{"node"}},
		{"worker stopped", func(_ *exec.Cmd, p map[string][]int) error { return syscall.Kill(p["worker"][0], syscall.SIGSTOP) }, []string{"node"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cmd, out, errs := startLongRun(t)
			procs := descendants(t, cmd.Process.Pid)
			if len(procs["worker"]) != 2 || len(procs["runner"]) != 2 {
				t.Fatalf("processes %v; want two workers and two runners", procs)
			}
			start := time.Now()
			if err := c.hit(cmd, procs); err != nil {
				t.Fatal(err)
			}
			err := cmd.Wait()
			if took := time.Since(start); took > 30*time.Second {
				t.Errorf("it took %v to end", took)
			}
			if clitest.ExitCode(err) != exitFail {
				t.Errorf("exit %d, want %d", clitest.ExitCode(err), exitFail)
			}
			text := errs.String()
			for _, w := range c.want {
				if !strings.Contains(text, w) {
					t.Errorf("the message lacks %q:\n%s", w, text)
				}
			}
			if strings.Count(text, "busbw: ") != 1 || strings.Contains(text, "goroutine ") {
				t.Errorf("want one message and no stack:\n%s", text)
			}
			if len(clitest.Results(t, cmd.Dir)) == 0 || !strings.Contains(out.String(), "all_reduce") {
				t.Error("what was measured before was not kept or not shown")
			}
			checkExited(t, procs)
		})
	}
}

// interrupter is a writer that interrupts a command once it has printed some text.
type interrupter struct {
	said strings.Builder
	cmd  *exec.Cmd
	when string
	done bool
}

func (s *interrupter) Write(b []byte) (int, error) {
	n, err := s.said.Write(b)
	if !s.done && strings.Contains(s.said.String(), s.when) {
		s.done = true
		err = s.cmd.Process.Signal(os.Interrupt)
	}
	return n, err
}

// Ctrl-C before the first result is reported as an interruption, not as a node's fault.
func TestEarlyInterrupt(t *testing.T) {
	if testing.Short() {
		t.Skip("seven clusters")
	}
	t.Parallel()
	dir := t.TempDir()
	key := filepath.Join(dir, "key")
	if err := os.WriteFile(key, []byte(strings.Repeat("5a", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	run := []string{"run", "--op", "all_reduce", "--sizes", "1G"}
	nobody := []string{"--secret-file", key, "--join", "127.0.0.1:1", "--bind", "127.0.0.1:0"}
	for _, c := range []struct {
		when, want string
		args       []string
	}{
		{"starting 2 workers", "interrupted: nothing was measured", append(run, "--local", "2x1")},
		{"1 rank per node: local0", "interrupted: nothing was measured", append(run, "--local", "2x1")},
		{"trying for", "interrupted: nothing was measured", slices.Concat(run, nobody, []string{"--nodes", "2"})},
		{"trying for", "interrupted", append([]string{"members"}, nobody...)},
		{"starting 2 workers", "interrupted", []string{"sweep", "--local", "2x1", "--env", "NCCL_ALGO=Ring,Tree"}},
		{"pairs of 2 nodes", "interrupted: no pair was measured", []string{"pairs", "--local", "2x1", "--bytes", "1G"}},
		{"each node by itself", "interrupted: the report covers only the tests that had finished", []string{"accept", "--local", "2x1"}},
	} {
		cmd, out, _ := clitest.Command(t, c.args...)
		errs := &interrupter{cmd: cmd, when: c.when}
		cmd.Stderr = errs
		said := ""
		if err := cmd.Run(); clitest.ExitCode(err) == exitFail {
			said = errs.said.String()
		}
		if !errs.done || !strings.HasSuffix(said, "\nbusbw: "+c.want+"\n") || strings.Contains(said+out.String(), "context canceled") {
			t.Errorf("%s at %q: %s\n%s", c.args[0], c.when, &errs.said, out)
		}
	}
}

// --trace shows every rank of both nodes, and for whom each waited.
func TestRunTrace(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "trace.json")
	_, errs, status := clitest.Run(t, "run", "--local", "2x2", "--op", "all_reduce", "--algo", "ring", "--scope", "global", "--sizes", "64K", "-n", "5", "--trace", file)
	if status != exitOK || !strings.Contains(errs, "1 traced operation in "+file) {
		t.Fatalf("exit %d: %s", status, errs)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var all []struct {
		Name, Ph string
		Tid, Pid int
	}
	if err := json.Unmarshal(text, &all); err != nil {
		t.Fatal(err)
	}
	nodes, ranks, from := map[int]bool{}, map[int]bool{}, map[string]bool{}
	for _, e := range all {
		if e.Ph == "X" {
			nodes[e.Pid], ranks[e.Tid], from[e.Name] = true, true, true
		}
	}
	if len(nodes) != 2 || len(ranks) != 4 || !from["receive from rank 1"] || !from["wait for rank 1"] {
		t.Errorf("nodes %v, ranks %v, %v", nodes, ranks, from)
	}
}

// The program starts with LD_BIND_NOW: it has no undefined driver symbols.
func TestStartsWhenBoundAtOnce(t *testing.T) {
	t.Parallel()
	cmd, out, errs := clitest.Command(t, "version")
	cmd.Env = append(cmd.Env, "LD_BIND_NOW=1")
	if err := cmd.Run(); err != nil || !strings.HasPrefix(out.String(), "busbw ") {
		t.Errorf("%v: %s%s", err, out, errs)
	}
	f, err := elf.Open(clitest.Binary())
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	symbols, err := f.ImportedSymbols()
	if err != nil {
		t.Skip("without cgo it imports nothing:", err)
	}
	var undefined []string
	for _, s := range symbols {
		if strings.HasPrefix(s.Name, "nvml") {
			undefined = append(undefined, s.Name)
		}
	}
	if len(undefined) > 0 {
		t.Errorf("go-nvml calls more than worker/nvml/calls.c defines: add %s", strings.Join(undefined, ", "))
	}
}

// The text and the JSON report have a row for each reduction, root and cycle, and busbw import reads both as one test.
func TestCommandLineOfNCCLTests(t *testing.T) {
	t.Parallel()
	line := "run --op reduce --scope global -b8 -e 16 -f2 -t 2 -g1 --iters 3 -w 1 -d half --op all -r -1 -N 2 -u 1 -z 0 -a 1 " +
		"-C 0 -S 1 -I 1 -K 1 -T 60 -J out.json --format nccl"
	cmd, out, errs := clitest.Command(t, strings.Fields(line)...)
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	const rows = 2 * 5 * 2 * 2 // sizes, reductions, roots, cycles
	row := regexp.MustCompile(`(?m)^ +\d+ +\d+ +half +\w+ +[01]( +[\d.]+){16} +\d{4}-\d\d-\d\d \d\d:\d\d:\d\d$`)
	if n := len(row.FindAllString(out.String(), -1)); n != rows || !strings.Contains(out.String(), "unalign: 1") {
		t.Errorf("%d rows, want %d:\n%s", n, rows, out)
	}
	if err := os.WriteFile(filepath.Join(cmd.Dir, "out.log"), out.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"out.log", "out.json"} {
		text, errs, status := clitest.Run(t, "import", filepath.Join(cmd.Dir, name))
		for _, want := range []string{"1 run (communicator) of 2 ranks", fmt.Sprintf("%d results", 2*rows), "host memory"} {
			if status != exitOK || !strings.Contains(text+errs, want) {
				t.Errorf("%s: exit %d, want %q in\n%s%s", name, status, want, text, errs)
			}
		}
	}
}

func TestSplitMask(t *testing.T) {
	t.Parallel()
	checkSplitMask(t, record.NativeEngine)
}

func TestSplitIntoUnequalGroups(t *testing.T) {
	if testing.Short() {
		t.Skip("every operation and algorithm")
	}
	t.Parallel()
	checkUnequalGroups(t, record.NativeEngine, "--local 3x2 --split DIV4 --algo "+strings.Join(bench.Algorithms(), ","), 4, 6)
}

// checkUnequalGroups validates every operation in groups that round the size differently.
func checkUnequalGroups(t *testing.T, engine, flags string, first, total int) {
	line := "run --op all_reduce,broadcast,reduce,all_gather,reduce_scatter,alltoall,gather,scatter,sendrecv " +
		"--scope global --sizes 1000 --inplace both -n 1 -w 1 --engine " + engine + " " + flags
	cmd, out, errs := clitest.Command(t, strings.Fields(line)...)
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s\n%s", err, out, errs)
	}
	for _, r := range clitest.Results(t, cmd.Dir) {
		unchecked := r.Wrong == nil && !r.InPlace
		if r.Error != "" || unchecked || r.HasWrongData() || r.Ranks != first || r.TotalRanks() != total || len(r.RankP50) != total {
			t.Errorf("want valid groups of up to %d ranks, %d in all: %+v", first, total, r)
		}
	}
}

func checkSplitMask(t *testing.T, engine string) {
	line := "run --local 2x2 --op all_reduce --scope global --sizes 64 -n 3 -w 1 -g 1 --engine " + engine
	cmd, out, errs := clitest.Command(t, strings.Fields(line)...)
	cmd.Env = append(cmd.Env, "NCCL_TESTS_SPLIT_MASK=0x1", "NCCL_TESTS_SPLIT=DIV 2")
	if err := cmd.Run(); err != nil || strings.Contains(errs.String(), "not applicable") {
		t.Fatalf("%v\n%s", err, errs)
	}
	r := clitest.Results(t, cmd.Dir)[0]
	if r.Engine != engine || r.Groups != 2 || r.Ranks != 2 || r.Wrong == nil || *r.Wrong != 0 {
		t.Errorf("want 2 valid groups of 2 ranks: %+v", r)
	}
	if !regexp.MustCompile(`slowest at 64 B: group [01] \(local rank [01] of local0, local1\)`).MatchString(out.String()) {
		t.Errorf("the table does not name the slowest group:\n%s", out)
	}
}

// A run on one node has its host name, unless it continues one of another name, or of a release that stored none.
func TestOneNodeHasItsName(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "r.jsonl")
	run := func(want string, flags ...string) (errs string) {
		args := []string{"run", "--local", "1x2", "--op", "broadcast", "-n", "2", "-w", "0", "--format", "nccl"}
		cmd, _, messages := clitest.Command(t, append(args, flags...)...)
		if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
			t.Fatalf("exit %d\n%s", clitest.ExitCode(err), messages)
		}
		all, _, err := store.ReadFile(path)
		if err != nil || !slices.Equal(all[len(all)-1].Hosts, []string{want}) {
			t.Fatalf("%v: the node is not %s in %v", err, want, all)
		}
		return messages.String()
	}
	if errs := run(hosttest.Name(t), "--sizes", "8", "--output", path); !strings.Contains(errs, "--op all_reduce --scope global") {
		t.Errorf("no note on two tables:\n%s", errs)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	first, _, _ := strings.Cut(string(text), "\n")
	clitest.WriteFile(t, path, strings.ReplaceAll(first, strconv.Quote(hosttest.Name(t)), `"local0"`)+"\n")
	run("local0", "--sizes", "8", "--resume", path)

	clitest.WriteFile(t, path, strings.ReplaceAll(first, strconv.Quote(hosttest.Name(t)), `"container-1"`)+"\n")
	run("container-1", "--sizes", "8", "--resume", path)
	all, _, _ := store.ReadFile(path)
	if notes := strings.Join(all[1].Notes, "\n"); !strings.Contains(notes, "container-1") || !strings.Contains(notes, hosttest.Name(t)) {
		t.Errorf("no note names both hosts: %q", notes)
	}
}
