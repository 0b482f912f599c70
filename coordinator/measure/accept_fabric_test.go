package measure

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// onLeavesOfFour returns healthy nodes with one queue pair for each connection, and no pauses.
func onLeavesOfFour(t *testing.T, nodes, ports int, fabric simcluster.Fabric) *siteAcceptance {
	a := newSiteAcceptance(t, 1, nodes, ports, fabric)
	a.LeafNodes, a.QueuePairs, a.PauseRate = 4, 1, 0
	return a
}

// expect runs the acceptance, and checks the letters of its statuses.
func (a *siteAcceptance) expect(t *testing.T, statuses string) *AcceptResult {
	t.Helper()
	got := a.run(t)
	if letters := statusLetters(got.Report); letters != statuses {
		t.Errorf("statuses %s, expected %s\n%s", letters, statuses, screenOf(t, got.Report))
	}
	return got
}

func sharedFabrics() []simcluster.Fabric {
	return []simcluster.Fabric{simcluster.Oversubscribed, simcluster.ECMP}
}

// verdictsOnUplinks returns those of the findings of oversubscription.
func verdictsOnUplinks(got *AcceptResult) []record.Verdict {
	found := sliceutil.Filter(got.Findings(), func(f record.Finding) bool { return f.ID == findingid.Oversubscription })
	return sliceutil.Map(found, func(f record.Finding) record.Verdict { return f.Verdict })
}

func TestPairsOnNCCLDoNotCompete(t *testing.T) {
	for _, fabric := range skiptest.First(1, sharedFabrics()) {
		simulate(t, string(fabric), func(t *testing.T) {
			a := onLeavesOfFour(t, 11, 2, fabric)
			a.Interleaved = true
			got, tested := a.expect(t, "ppppppppppp"), map[simcluster.Port]bool{}
			for _, r := range readResults(t, filepath.Join(got.Dir, "pairs-nccl.jsonl.zst")) {
				if gbps := float64(r.Bytes) / slices.Max(r.RankP50) / 1e9; r.Bytes == a.opts.Bytes && gbps < 44 {
					t.Errorf("one of the pairs %v reaches only %.1f GB/s", r.Pairs, gbps)
				}
				for _, p := range r.Pairs {
					tested[simcluster.Port{Node: p.A, Rail: p.Rail}], tested[simcluster.Port{Node: p.B, Rail: p.Rail}] = true, true
				}
			}
			if surveys := len(verdictsOnUplinks(got)); len(tested) != 22 || surveys != 1 {
				t.Errorf("%d ports were tested on NCCL, and the links surveyed %d times; want 22 and 1", len(tested), surveys)
			}
		})
	}
}

func TestSharedLinksHideNoFaultOnNCCL(t *testing.T) {
	for _, fabric := range sharedFabrics() {
		for _, kind := range skiptest.First(1, []simcluster.FaultKind{simcluster.PortOnNCCL, simcluster.NodeOnNCCL}) {
			simulate(t, fmt.Sprint(fabric, ", ", kind), func(t *testing.T) {
				a := onLeavesOfFour(t, 9, 2, fabric) // the last is alone on its leaf
				a.Faults = []simcluster.Fault{{Kind: kind, Node: 2, Index: 1, Share: 0.7}, {Kind: kind, Node: 8, Share: 0.5}}
				a.expect(t, "ppfpppppf")
			})
		}
	}
}

func TestManyNodesBehindUplinksFitTheBudget(t *testing.T) {
	if testing.Short() {
		t.Skip("takes many seconds of CPU time")
	}
	for _, ratio := range []float64{0, 2} {
		simulate(t, fmt.Sprint("--max-oversubscription ", ratio), func(t *testing.T) {
			a := onLeavesOfFour(t, 64, 1, simcluster.Oversubscribed)
			a.LeafNodes, a.opts.MaxOversubscription = 16, ratio
			got := a.expect(t, strings.Repeat("p", 64))
			if verdicts := verdictsOnUplinks(got); len(verdicts) != 1 || !got.OK() {
				t.Errorf("%s with the uplinks at %v, want an acceptance after one survey", got.Verdict, verdicts)
			}
		})
	}
}

// Among 12 nodes, 8 of 11 peers are on other leaves. So at 2:1, an alltoall keeps 11/16 of its 46 GB/s.
func TestOversubscriptionAsTheCauseOfAMissedLimit(t *testing.T) {
	for _, c := range skiptest.First(2, []struct {
		name          string
		limit, stated float64
		causes        []string // of each: its id, and words of its entry on the screen
	}{
		{"explained", 40, 0, []string{"limit --max-oversubscription 2;"}},
		{"too slow even for that", 50, 0, []string{"limit busbw sweep", "oversubscription --max-oversubscription 2;"}},
		{"stated", 40, 2, nil},
		{"understated", 40, 1.2, []string{"limit --max-oversubscription 2;", "oversubscription at most 1.2:1"}},
	}) {
		simulate(t, c.name, func(t *testing.T) {
			a := onLeavesOfFour(t, 12, 2, simcluster.Oversubscribed)
			_, o := gpuAcceptance(t, 0, 0,
				fmt.Sprintf("limits: [{test: alltoall, scope: global, engine: nccl, nodes: 12, at_least: %g, unit: GB/s, source: a test}]", c.limit))
			a.Interleaved, a.opts.Profile, a.opts.MaxOversubscription = true, o.Profile, c.stated
			a.opts.MinGBps = 40
			got := a.run(t)
			screen := strings.Join(strings.Fields(screenOf(t, got.Report)), " ")
			isCause := func(cause accept.Cause, want string) bool {
				id, words, _ := strings.Cut(want, " ")
				return cause.ID == id && strings.Contains(screen, words) && strings.Contains(screen, "2:1 oversubscribed")
			}
			if got.OK() != (c.causes == nil) || !slices.EqualFunc(got.Causes, c.causes, isCause) {
				t.Errorf("expected the causes %q\n%s", c.causes, screenOf(t, got.Report))
			}
		})
	}
}

func TestUnsteadyPortInTheSoakStopsOnlyItsNode(t *testing.T) {
	port := simcluster.Fault{Kind: simcluster.UnsteadyPort, Node: 2, Index: 1, Share: 0.4, Duty: 0.3, Spell: 2 * time.Second, InSoak: true}
	cable := simcluster.Fault{Kind: simcluster.LateCable, Node: 5, Share: 0.8, From: 7 * time.Minute, InSoak: true}
	for _, c := range skiptest.First(1, []struct {
		name     string
		fabric   simcluster.Fabric
		faults   []simcluster.Fault
		statuses string
	}{
		{"alone", simcluster.NonBlocking, []simcluster.Fault{port}, "ppfppppp"},
		{"behind uplinks", simcluster.Oversubscribed, []simcluster.Fault{port}, "ppfppppp"},
		{"beside a milder fault", simcluster.NonBlocking, []simcluster.Fault{port, cable}, "ppfppfpp"},
	}) {
		simulate(t, c.name, func(t *testing.T) {
			a := onLeavesOfFour(t, 8, 2, c.fabric)
			a.Faults, a.opts.Soak = c.faults, 12*time.Minute
			a.expect(t, c.statuses)
		})
	}
}
