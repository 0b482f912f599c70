package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/pairs"
	"busbw/reports/record"
)

var unsteadyRuns = flag.Int("unsteady", 0, "runs of TestUnsteadyLink; every third has no fault")

// runWithSpells runs cmd while a node sends at a share of its rate for a quarter of the time, in spells of 5 s on average.
func (f *fabric) runWithSpells(t *testing.T, cmd *exec.Cmd, node int, share float64, rng *rand.Rand) error {
	limit := func(share float64) {
		commandRunner(t)(fmt.Sprintf("ip netns exec %s tc qdisc change dev eth0 root tbf rate %gmbit burst 32kb latency 200ms",
			f.ns(node), share*linkRate))
	}
	defer limit(1)
	done := make(chan error, 1)
	go func() { done <- cmd.Run() }()
	for {
		for _, spell := range []struct{ share, seconds float64 }{{1, 15}, {share, 5}} {
			limit(spell.share)
			select {
			case err := <-done:
				return err
			case <-time.After(time.Duration(rng.ExpFloat64() * spell.seconds * float64(time.Second))):
			}
		}
	}
}

// TestUnsteadyLink runs busbw pairs on real links with two leaves at 2:1, of which one has half its rate at times.
// By default, the uplink hides a port for all but about 30 s, in which it may have no spell.
func TestUnsteadyLink(t *testing.T) {
	if *unsteadyRuns == 0 {
		t.Skip("each run takes minutes; use -unsteady 3")
	}
	f := newFabric(t, append(slices.Repeat([]string{fmt.Sprint(linkRate, "mbit")}, linkNodes), ""))
	f.splitLeaves(t, linkNodes/2, linkNodes/2*linkRate/2)
	join := f.workers(t, 1)
	for run := range *unsteadyRuns {
		node := run % linkNodes
		share, want := 0.5, []string{fmt.Sprint("n", node)}
		if run%3 == 2 {
			share, want = 1, nil
		}
		cmd, out, errs := clitest.Service(t, append([]string{"pairs", "--bytes", "1M", "--long-rounds", "48", "--format", "json"}, join...)...)
		f.inside(t, cmd, linkNodes)
		began := time.Now()
		status := clitest.ExitCode(f.runWithSpells(t, cmd, node, share, rand.New(rand.NewPCG(uint64(run), 1))))
		var report struct {
			Culprits []struct {
				Nodes, Why []string
				Verdict    record.Verdict
				Unsteady   *pairs.Dips
			}
		}
		if err := json.Unmarshal(out.Bytes(), &report); err != nil {
			t.Fatalf("exit %d: %v: %s", status, err, errs)
		}
		t.Logf("run %d, unsteady %v: exit %d after %.0f s: %v", run, want, status, time.Since(began).Seconds(), report.Culprits)
		isNamed := false
		for _, c := range report.Culprits {
			isNamed = isNamed || c.Unsteady != nil && slices.Equal(c.Nodes, want)
			if !slices.Equal(c.Nodes, want) {
				t.Errorf("run %d: %s for %v", run, c.Verdict, c.Nodes)
			}
		}
		if want != nil && !isNamed {
			t.Errorf("run %d: %v is not named", run, want)
		}
	}
}
