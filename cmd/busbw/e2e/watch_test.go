package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// busbw watch names a link that slows down and yields to a run at once. Its history can be read by busbw watch and
// busbw pairs.
func TestWatch(t *testing.T) {
	f := newFabric(t, []string{"400mbit", "400mbit", "400mbit", "400mbit", ""})
	join := f.workers(t, 1)
	history := filepath.Join(t.TempDir(), "w.jsonl.zst")
	cluster := join[:len(join)-2] // without --nodes
	beside := func() time.Duration {
		began := time.Now()
		run, out, errs := clitest.Command(t, append([]string{"run", "--op", "all_reduce", "--scope", "cross", "--sizes", "8", "-n", "5", "-w", "1"}, join...)...)
		f.inside(t, run, f.nodes-1)
		if status := clitest.ExitCode(run.Run()); status != exitOK {
			t.Errorf("a run: exit %d: %s%s", status, out, errs)
		}
		return time.Since(began).Round(10 * time.Millisecond)
	}
	alone := beside()
	errs := &launch.Tail{}
	watch, out, _ := clitest.Command(t, append([]string{"watch", "--output", history, "--every", "1ms", "--share", "100", "--bytes", "64K"}, cluster...)...)
	watch.Stderr = errs
	f.inside(t, watch, f.nodes-1)
	if err := watch.Start(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(3 * time.Second)
	t.Logf("a run took %s, and %s beside the watch", alone, beside())
	f.slowDownNode2(t, history, 15*2, errs)
	if err := watch.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	status := clitest.ExitCode(watch.Wait())
	t.Logf("exit %d\n%s%s", status, errs, out)
	said := strings.Join(strings.Fields(out.String()), " ")
	if status != exitFound || !strings.Contains(said, "change NIC or cable n2, sending has taken ") || strings.Contains(errs.String(), "FAILED") {
		t.Errorf("n2 is not named")
	}
	if again, _, status := clitest.Run(t, "watch", "--from", history); status != exitFound || !strings.Contains(again, "n2, sending") {
		t.Errorf("its history: exit %d: %s", status, again)
	}
	checkPairsOfHistory(t, history)
}

// checkPairsOfHistory checks what busbw pairs reads from the history of TestWatch. The bounds
// are upper ones, which the rate limits of the links enforce on any machine.
func checkPairsOfHistory(t *testing.T, history string) {
	t.Helper()
	// Half of a transfer fits the shaper's burst, so it may reach twice the link's rate.
	const maxGBps, maxSlowedGBps = 2.5 * 0.05, 2.5 * 0.005
	out, errs, status := clitest.Run(t, "pairs", "--from", history, "--min", "1", "--format", "json")
	var doc struct {
		Verdict record.Verdict
		Nodes   []string
		Pairs   []struct {
			A, B int
			GBps float64 `json:"gb_per_s"`
		}
	}
	if err := json.Unmarshal([]byte(out), &doc); err != nil || status != exitFound || doc.Verdict != record.Fail {
		t.Fatalf("pairs of the history: exit %d, %v: %s%s", status, err, out, errs)
	}
	type path struct{ from, to string }
	paths := map[path]bool{}
	slowed := false
	for _, p := range doc.Pairs {
		from, to := doc.Nodes[p.A], doc.Nodes[p.B]
		paths[path{from, to}] = true
		slowed = slowed || from == "n2" && p.GBps <= maxSlowedGBps
		if p.GBps <= 0 || p.GBps > maxGBps {
			t.Errorf("%s to %s: %g GB/s, want at most %g", from, to, p.GBps, maxGBps)
		}
	}
	if len(paths) != 4*3 || !slowed {
		t.Errorf("want all 12 paths, and n2 sending at most %g GB/s: %s", maxSlowedGBps, out)
	}
}

// A local watch ends on time, and the next one continues its history.
func TestWatchHistory(t *testing.T) {
	if testing.Short() {
		t.Skip("runs for 10 s")
	}
	history := filepath.Join(t.TempDir(), "w.jsonl.zst")
	size := int64(0)
	for i := range 2 {
		out, errs, status := clitest.Run(t, "watch", "--local", "2x1", "--soak", "5s", "--every", "100ms", "--share", "100", "--output", history)
		info, err := os.Stat(history)
		if status != exitOK || err != nil || info.Size() <= size || !strings.Contains(out, "change ") || i == 1 && strings.Contains(errs, "history of 0 tests") {
			t.Fatalf("%d: exit %d, %v: %s%s", i, status, err, out, errs)
		}
		size = info.Size()
	}
	for _, args := range [][]string{{"--share", "0"}, {"--every", "0s"}, {"--bytes", "1K"}, {"--from", history, "--join", "x"}, {"--local", "1x1"}} {
		if _, errs, status := clitest.Run(t, slices.Concat([]string{"watch"}, args)...); status != exitUsage {
			t.Errorf("%q: exit %d: %s", args, status, errs)
		}
	}
}
