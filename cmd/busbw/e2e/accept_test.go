package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/reports/testkit/hosttest"
)

// Nodes pass limits that they reach, and all fail a limit that nothing here reaches. A learned profile can be read
// back.
func TestAccept(t *testing.T) {
	hosttest.NeedNoGPU(t)
	dir := t.TempDir()
	out := filepath.Join(dir, "good")
	text, errs, status := clitest.Run(t, "accept", "--local", "2x2", "--bytes", "64K", "--time", "1ms",
		"--watch", "0s", "--min", "0.000001", "--min-both", "0.000001", "--output", out, "--format", "json")
	if status != exitOK {
		t.Fatalf("exit %d: %s%s", status, text, errs)
	}
	var rep accept.Report
	if err := json.Unmarshal([]byte(text), &rep); err != nil {
		t.Fatal(err)
	}
	if len(rep.Nodes) != 2 || len(rep.Stages) != 5 {
		t.Errorf("%d nodes, stages %+v", len(rep.Nodes), rep.Stages)
	}
	for _, s := range rep.Stages {
		if !s.Ran && !s.NA { // this machine may have no device to test
			t.Errorf("stage %s: %s", s.Name, s.Why)
		}
	}
	read := func(dir, name string) string {
		t.Helper()
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	if got := read(out, "passing_nodes.txt"); got != "local0\nlocal1\n" {
		t.Errorf("passing: %q", got)
	}
	if got := read(out, "failing_nodes.txt"); got != "" {
		t.Errorf("failing: %q", got)
	}
	for _, name := range []string{"report.md", "junit.xml", "report.json"} {
		if !strings.Contains(read(out, name), "local1") {
			t.Errorf("%s does not name local1", name)
		}
	}

	learned, errs, status := clitest.Run(t, "profile", "learn", filepath.Join(out, "results.jsonl.zst"), "--name", "here")
	if status != exitOK || !strings.Contains(learned, "test: all_reduce") || !strings.Contains(learned, "test: pair") {
		t.Fatalf("exit %d: %s%s", status, learned, errs)
	}
	mine := filepath.Join(dir, "mine.yaml")
	if err := os.WriteFile(mine,
		[]byte("name: mine\ntitle: absurd\nlimits:\n  - {test: pair, at_least: 1e6, unit: GB/s, source: "+
			"nothing}\n  - {test: pair both ways, at_least: 1e6, unit: GB/s, source: nothing}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out = filepath.Join(dir, "bad")
	text, errs, status = clitest.Run(t, "accept", "--local", "2x1", "--bytes", "64K", "--time", "1ms", "--watch", "0s", "--profile", mine, "--output", out)
	if status != exitFound || !strings.Contains(text, "every pair") || read(out, "failing_nodes.txt") != "local0\nlocal1\n" {
		t.Errorf("exit %d: %s%s", status, text, errs)
	}
	if testing.Short() { // one pass and one failure
		return
	}
	// Two nodes without limits are inconclusive. Their empty intra scope is not a gap.
	text, errs, status = clitest.Run(t, "accept", "--local", "2x1", "--bytes", "64K", "--time", "1ms", "--watch", "0s", "--format", "json", "--output", filepath.Join(dir, "open"))
	rep = accept.Report{}
	if err := json.Unmarshal([]byte(text), &rep); err != nil {
		t.Fatal(err)
	}
	if status != exitFound || rep.Verdict != "unknown" || len(rep.Passing()) != 0 || len(rep.Gaps) < 1 || !rep.Stages[2].NA || !rep.Stages[4].Ran {
		t.Errorf("exit %d: %s%s", status, text, errs)
	}
	// A node of another type is not measured against the profile's limits.
	text, errs, status = clitest.Run(t, "accept", "--local", "2x1", "--bytes", "64K", "--profile", "hgx-h100-ndr")
	if status != exitFound || strings.Count(text, "no node has the hardware") != 1 ||
		!strings.Contains(text, "not completed: each node by itself, pairs, collectives") {
		t.Errorf("exit %d: %s%s", status, text, errs)
	}
	for _, args := range [][]string{{"--profile", "x"}, {"--profile", "./x.yaml"}, {"--format", "x"}, {"--nodes", "2"}} {
		if _, errs, status := clitest.Run(t, append([]string{"accept"}, args...)...); status != exitUsage {
			t.Errorf("%q: exit %d: %s", args, status, errs)
		}
	}
}

// A worker that has just died leaves only its own node unverified, whether or not --nodes counts it.
func TestAcceptBesideADeadWorker(t *testing.T) {
	hosttest.NeedNoGPU(t)
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	for _, flags := range []string{"--nodes 3 --wait 10s", ""} {
		join, logs := clitest.StartWorkers(t, 2)
		dying, _, _ := clitest.Command(t, append([]string{"worker", "--ranks", "1", "--name", "dead"}, join...)...)
		if err := dying.Start(); err != nil {
			t.Fatal(err)
		}
		clitest.WaitForLog(t, logs[0], `member="dead (`)
		_ = dying.Process.Kill()
		_ = dying.Wait()
		dir := t.TempDir()
		out, errs, status := clitest.Run(t, slices.Concat(strings.Fields("accept --bytes 64K --min 0.00001 --min-both 0.00001 "+flags), []string{"--output", dir}, join)...)
		if failing, _ := os.ReadFile(filepath.Join(dir, "failing_nodes.txt")); status != exitFound || string(failing) != "dead\n" {
			t.Errorf("%q: exit %d, failing %q\n%s%s", flags, status, failing, out, errs)
		}
		if !strings.Contains(out, "could not be verified (dead)") || strings.Contains(out, "did not pass") {
			t.Errorf("%q: the first line is not that of an unverified node:\n%s", flags, out)
		}
	}
}

// Only the node whose link slows down during the soak fails, and its finding gives the time. Busy CPUs can make another port
// really lag, which leaves its node unverified. Slow links and tests of 30 ms make that rare.
func TestAcceptSoak(t *testing.T) {
	f := newFabric(t, []string{"100mbit", "100mbit", "100mbit", "100mbit", ""})
	join := f.workers(t, 1)
	folder := filepath.Join(t.TempDir(), "out")
	errs := &launch.Tail{}
	cmd, out, _ := clitest.Command(t,
		append([]string{"accept", "--soak", "25s", "--min", "0.001", "--min-both", "0.001", "--bytes", "64K", "--time", "30ms", "--watch", "0s", "--output", folder}, join...)...)
	cmd.Stderr = errs
	f.inside(t, cmd, f.nodes-1)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	// On a busy machine, noise makes the pair stage measure long rounds first.
	for end := time.Now().Add(5 * time.Minute); !strings.Contains(errs.String(), ", soak: ") && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
	}
	f.slowDownNode2(t, filepath.Join(folder, "soak.jsonl.zst"), 20*3, errs)
	status := clitest.ExitCode(cmd.Wait())
	nodes, err := os.ReadFile(filepath.Join(folder, "node_status.txt"))
	onlyN2Fails := strings.Contains(string(nodes), "failed n2\n") && strings.Count(string(nodes), "failed ") == 1
	givesTime := strings.Contains(strings.Join(strings.Fields(out.String()), " "), "times as long as usual since")
	if status != exitFound || err != nil || !onlyN2Fails || !givesTime {
		t.Errorf("exit %d, %v, nodes: %q\n%s%s", status, err, nodes, errs, out)
	}
}

// A job and its workers are often started together, and the workers may take longer than the usual 10 s of joining.
func TestAcceptWaitsForItsFirstWorker(t *testing.T) {
	if testing.Short() {
		t.Skip("waits 11 s")
	}
	t.Parallel()
	key, seed := filepath.Join(t.TempDir(), "key"), hosttest.FreeAddress(t)
	if err := os.WriteFile(key, []byte(strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd, out, errs := clitest.Command(t, "accept", "--join", seed, "--secret-file", key, "--bind", "127.0.0.1:0", "--nodes", "1",
		"--wait", "1m", "--bytes", "64K", "--time", "1ms", "--watch", "0s")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(11 * time.Second)
	worker, _, _ := clitest.Command(t, "worker", "--secret-file", key, "--bind", seed, "--ranks", "1", "--name", "late")
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	err := cmd.Wait()
	_ = worker.Process.Kill()
	_ = worker.Wait()
	if !strings.Contains(errs.String(), "trying for 1m0s") || !strings.Contains(errs.String(), "checks: 1 node") {
		t.Errorf("%v\n%s%s", err, out, errs)
	}
}
