package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/accept"
)

// anyStatus stands for an exit status that depends on this machine's load or settings.
const anyStatus = -1

func TestChoosingNodes(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for gossip in each command")
	}
	join, _ := clitest.StartWorkers(t, 4)
	dir := t.TempDir()
	failing, sweep := filepath.Join(dir, "failing_nodes.txt"), filepath.Join(dir, "sweep")
	clitest.WriteFile(t, failing, "w0 # replaced\ndown\n")
	const quick = " --sizes 8 --op all_reduce --scope global -n 5"
	for _, c := range []struct {
		command     string
		status      int
		has, hasNot string
	}{
		{"run --nodelist w[1-3] --exclude w2" + quick, 0, "), w3 (", " w0 ("},
		{"run --nodes 2" + quick, 0, "--nodes 2 leaves out 2 workers: w2, w3", " w2 ("},
		{"run --nodelist w[3-4] --wait 1s" + quick, 1, "no worker is named w4: ", "(127."},
		{"run --nodelist= " + quick, 2, "--nodelist names no node", "(127."},
		{"run --nodelist w[3-1]", 2, "ascending range", "(127."},
		{"members --exclude " + failing, 0, "--exclude: no worker is named down", "w0"},
		{"watch --nodelist w[2-4] --soak 1s", anyStatus, "--nodelist: no worker is named w4\nwatching 2 nodes", "w0"},
		{"topo --exclude w[0-3]", 1, "--exclude leaves out every worker", "w0"},
		{"check --nodelist w3,w4 --wait 1s --watch 0", 3, "no worker has this name", "w0"},
		{"sweep --env NCCL_ALGO=Tree --launches 2 --aa 0 --exclude " + failing + " --nodes 2 --output " + sweep + quick, 0, "2 of 2", "w0"},
	} {
		out, errs, status := clitest.Run(t, slices.Concat(strings.Fields(c.command), join)...)
		if all := out + errs; c.status != anyStatus && status != c.status || !strings.Contains(all, c.has) ||
			strings.Contains(all, c.hasNot) {
			t.Errorf("busbw %s: status %d\n%s", c.command, status, all)
		}
	}
	// A sweep stores the names, so it resumes on the same nodes whatever has become of the file.
	if err := os.Remove(failing); err != nil {
		t.Fatal(err)
	}
	if out, errs, status := clitest.Run(t, "sweep", "--resume", sweep); status != 0 {
		t.Errorf("resume: status %d\n%s%s", status, out, errs)
	}
}

// The re-test that an acceptance prints runs in a shell. It fails while a node is missing, and then accepts that node alone.
func TestSuggestedRetestRuns(t *testing.T) {
	if testing.Short() {
		t.Skip("runs three acceptances")
	}
	join, logs := clitest.StartWorkers(t, 2)
	dir := t.TempDir()
	profile := filepath.Join(dir, "it's mine.yaml")
	clitest.WriteFile(t, profile, "name: mine\nlimits:\n  - {test: pair, at_least: 0.000001, unit: GB/s, source: a test}\n"+
		"  - {test: pair both ways, at_least: 0.000001, unit: GB/s, source: a test}\n")
	flags := strings.Fields("accept --nodelist w[0-2] --wait 1s --bytes 64K --time 1ms --watch 0s --format json --profile")
	out, errs, status := clitest.Run(t, slices.Concat(flags, []string{profile}, join)...)
	var report accept.Report
	if err := json.Unmarshal([]byte(out), &report); err != nil || status != exitFound || len(report.Failures) != 1 {
		t.Fatalf("status %d, %v\n%s%s", status, err, out, errs)
	}
	command := report.Failures[0].Command
	if !strings.HasSuffix(command, " --only w2") || !strings.HasSuffix(report.Conclusion.Next, "; then "+command) {
		t.Fatalf("the failure has %q, and the conclusion %q", command, report.Conclusion.Next)
	}
	retest := func() (string, int) {
		sh := exec.CommandContext(t.Context(), "sh", "-c", `busbw() { "$0" "$@"; }; `+command+" --output again", clitest.Binary())
		sh.Dir = dir
		out, err := sh.CombinedOutput()
		return string(out), clitest.ExitCode(err)
	}
	if out, status := retest(); status == exitOK || !strings.Contains(out, "no worker is named w2") {
		t.Errorf("before the repair: status %d\n%s", status, out)
	}
	repaired, _, _ := clitest.Command(t, append([]string{"worker", "--ranks", "1", "--name", "w2"}, join...)...)
	if err := repaired.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = repaired.Process.Kill(), repaired.Wait() }()
	clitest.WaitForLog(t, logs[0], `member="w2 (`)
	out, status = retest()
	passing, _ := os.ReadFile(filepath.Join(dir, "again", "passing_nodes.txt"))
	if status != exitOK || string(passing) != "w2\n" || !strings.Contains(out, "partners: w0, w1") {
		t.Errorf("after the repair: status %d, passing %q\n%s", status, passing, out)
	}
}

func TestProfileOfPairsAndCheck(t *testing.T) {
	if testing.Short() {
		t.Skip("measures pairs")
	}
	join, _ := clitest.StartWorkers(t, 2)
	dir := t.TempDir()
	profile, results := filepath.Join(dir, "fast.yaml"), filepath.Join(dir, "pairs.jsonl.zst")
	clitest.WriteFile(t, profile, "name: fast\nnics: {count: 64, gbps: 800, link: InfiniBand, source: a test}\n"+
		"limits:\n  - {test: pair, at_least: 1e6, unit: GB/s, source: a test}\n")
	for _, c := range []struct {
		args   []string
		status int
		has    string
	}{
		{append([]string{"pairs", "--bytes", "64K", "--time", "1ms", "--output", results, "--profile", profile}, join...), exitFound,
			"--profile " + profile},
		{[]string{"pairs", "--from", results, "--profile", profile}, exitFound, "fast: a test"},
		{[]string{"pairs", "--from", results, "--profile", "hgx-h100-ndr"}, exitFail, "profile hgx-h100-ndr has no limit for pairs over tcp"},
		{[]string{"check", "--watch", "0", "--profile", profile, "--all"}, anyStatus, "64 active ports of 800 Gb/s"},
		{append([]string{"check", "--watch", "0", "--profile", profile, "--all"}, join...), anyStatus, "64 active ports of 800 Gb/s"},
	} {
		out, errs, status := clitest.Run(t, c.args...)
		if c.status != anyStatus && status != c.status || !strings.Contains(strings.Join(strings.Fields(out), " "), c.has) {
			t.Errorf("busbw %s: status %d\n%s%s", c.args, status, out, errs)
		}
	}
}
