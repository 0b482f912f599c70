package measure

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/store"
	"busbw/reports/testkit/skiptest"
)

// A changingFabric connects HGX nodes with transfers whose rate changes over time.
type changingFabric struct {
	*simcluster.Cluster
	opts   AcceptOptions
	rng    *rand.Rand
	began  time.Time
	faulty *simcluster.Port
	share  func(from, to, rail int) float64 // of the healthy rate, at this moment
}

func newChangingFabric(t *testing.T, nodes int, seed uint64) *changingFabric {
	f := &changingFabric{rng: rand.New(rand.NewPCG(seed, uint64(nodes))), began: time.Now()}
	f.Cluster, f.opts = h100s(t, nodes)
	f.opts.Time = 50 * time.Millisecond
	f.share = func(_, _, _ int) float64 { return 1 }
	f.Bandwidth = func(from, to, rail int) float64 {
		return simcluster.LineRate * f.share(from, to, rail) * (1 - 0.005*f.rng.Float64())
	}
	healthy := f.GPUs.Busbw
	f.GPUs.Busbw = func(ring []int, groups int) float64 {
		share := 1.0
		for i := 0; i < len(ring) && len(ring) > 1; i++ {
			for rail := range f.Ranks {
				share = min(share, f.share(ring[i], ring[(i+1)%len(ring)], rail))
			}
		}
		return share * healthy(ring, groups)
	}
	return f
}

func (f *changingFabric) seconds() float64 { return time.Since(f.began).Seconds() }

// halvePort gives a random port half its rate whenever isSlow.
func (f *changingFabric) halvePort(isSlow func() bool) {
	f.faulty = &simcluster.Port{Node: f.rng.IntN(f.Nodes), Rail: f.rng.IntN(f.Ranks)}
	f.share = func(from, to, rail int) float64 {
		if rail == f.faulty.Rail && (from == f.faulty.Node || to == f.faulty.Node) && isSlow() {
			return 0.5
		}
		return 1
	}
}

// oversubscription puts the nodes on two leaves in random order. Their RDMA streams share uplinks of 1.5:1 to 2:1.
func (f *changingFabric) oversubscription() {
	place, uplink := f.rng.Perm(f.Nodes), float64(f.Nodes/2)/(1.5+0.5*f.rng.Float64())
	f.Contention = func(from, to int, running [][2]int) float64 {
		sharing := 0
		for _, flow := range running {
			sharing += stats.Bit(place[flow[0]]%2 == place[from]%2 && place[flow[1]]%2 != place[from]%2)
		}
		if place[from]%2 == place[to]%2 {
			return 1
		}
		return min(1, uplink/float64(sharing))
	}
}

// crowdedBlocks adds to the oversubscription that blocks on NCCL halve each other's rate if all nodes take part.
func (f *changingFabric) crowdedBlocks() {
	f.oversubscription()
	f.opts.MaxOversubscription = float64(2 * f.rng.IntN(2)) // stated in half of the trials
	alone := f.GPUs.Busbw
	f.GPUs.Busbw = func(ring []int, groups int) float64 {
		if len(ring) > 1 && groups > 1 && groups*len(ring) == f.Nodes {
			return alone(ring, groups) / 2
		}
		return alone(ring, groups)
	}
}

func (f *changingFabric) accept(t *testing.T) *AcceptResult {
	got, err := Accept(t.Context(), setupOn(f.Cluster, io.Discard), withReference(f.Cluster, f.opts))
	if got == nil {
		t.Fatal(err)
	}
	return got
}

// unsteadyCounts count acceptances.
type unsteadyCounts struct {
	named     int // the faulty port is called unsteady, and its node is not accepted
	failed    int // that node fails
	wronged   int // a healthy node fails
	gpuDirect int // is blamed
}

func (n *unsteadyCounts) add(f *changingFabric, got *AcceptResult) {
	host, isNamed := "", false
	if f.faulty != nil {
		host = simcluster.Host(f.faulty.Node)
		isNamed = slices.ContainsFunc(got.Findings(), func(x record.Finding) bool {
			return x.Node == host && x.Remedy == pairs.UnsteadyRemedy && strings.Contains(x.Subject, pairs.RailName(f.faulty.Rail))
		})
	}
	n.named += stats.Bit(isNamed && !slices.Contains(got.Passing(), host))
	n.failed += stats.Bit(slices.Contains(got.Statuses(), accept.NodeStatus{Node: host, Status: accept.Failed}))
	n.wronged += stats.Bit(slices.ContainsFunc(got.Statuses(), func(s accept.NodeStatus) bool {
		return s.Node != host && s.Status == accept.Failed
	}))
	n.gpuDirect += stats.Bit(slices.ContainsFunc(got.Diagnoses, func(d record.Diagnosis) bool {
		return strings.Contains(d.Cause, "GPUDirect")
	}))
}

// A shared uplink explains why blocks are faster alone, but must not excuse a port.
func TestSharedUplinkHidesNoUnsteadyPort(t *testing.T) {
	if testing.Short() {
		t.Skip("package pairs has a quick test of the rule")
	}
	simulate(t, "unsteady port", func(t *testing.T) {
		f := newChangingFabric(t, 4, 1)
		f.oversubscription()
		f.halvePort(func() bool { return int(f.seconds())%13 < 4 && f.GPUs.Communicators > 1 })
		var n unsteadyCounts
		got := f.accept(t)
		if n.add(f, got); n.named != 1 || n.wronged > 0 {
			t.Errorf("%+v\n%s", n, screenOf(t, got.Report))
		}
	})
	simulate(t, "healthy", func(t *testing.T) {
		f := newChangingFabric(t, 4, 1)
		f.crowdedBlocks()
		if got := f.accept(t); !got.OK() {
			t.Error(screenOf(t, got.Report))
		}
	})
}

func TestAcceptStatesSlowTestsThatCanBeChance(t *testing.T) {
	if testing.Short() {
		t.Skip("package pairs has a quick test of the rule")
	}
	for name, slowTest := range map[string]int{"in the pair stage": 4, "after a slow collective": 22} {
		simulate(t, name, func(t *testing.T) {
			f := newChangingFabric(t, 4, 1)
			f.slowLate(func(_, _, _ int) bool { return true }, false)
			others := f.share
			f.share = func(from, to, rail int) float64 {
				if (from == 1 || to == 1) && rail == 0 && f.Commands[launch.KindStreamStart] == slowTest {
					return 0.5
				}
				return others(from, to, rail)
			}
			got := f.accept(t)
			isStated := slices.ContainsFunc(got.Covered, func(phrase string) bool {
				return strings.Contains(phrase, simcluster.Host(1)) && strings.HasSuffix(phrase, "can be chance")
			})
			if !got.OK() || !isStated {
				t.Errorf("covered: %q\n%s", got.Covered, screenOf(t, got.Report))
			}
		})
	}
}

func TestAcceptNamesAnUnsteadyPort(t *testing.T) {
	for name, isLate := range map[string]bool{"in the pair stage": false, "only after it": true} {
		simulate(t, name, func(t *testing.T) {
			f := newChangingFabric(t, 4, 1)
			f.halvePort(func() bool { return int(f.seconds())%13 < 4 && (!isLate || f.GPUs.Communicators > 1) })
			got := f.accept(t)
			var n unsteadyCounts
			if n.add(f, got); n.named != 1 || n.failed != 1 || n.wronged+n.gpuDirect > 0 {
				t.Errorf("%+v\n%s", n, screenOf(t, got.Report))
			}
			if !strings.Contains(got.Conclusion.Next, "--long-rounds 48") {
				t.Errorf("the re-test is too short: %s", got.Conclusion.Next)
			}
		})
	}
}

// The table must not pass a port that the findings blame, whichever limit is stated.
func TestTableShowsTheLimitThatAnUnsteadyPortMisses(t *testing.T) {
	for name, c := range map[string]struct {
		plant      func(*changingFabric)
		limit      float64 // GB/s
		isRelative bool
	}{
		"the profile's limit": {func(*changingFabric) {}, 47.5, false},
		"a lower limit":       {func(f *changingFabric) { f.opts.MinGBps, f.opts.MinBothGBps = 20, 40 }, 41, true},
	} {
		simulate(t, name, func(t *testing.T) {
			f := newChangingFabric(t, 4, 1)
			f.halvePort(func() bool { return int(f.seconds())%13 < 4 })
			c.plant(f)
			got := f.accept(t)
			table := got.Details.NodeTable
			column := slices.IndexFunc(table.Tests, func(x record.NodeTest) bool { return x.ID == record.PortOneWayTest })
			for _, row := range table.Rows {
				cell := row.Cells[column]
				isRight := cell.Verdict == record.Pass
				if row.Node == simcluster.Host(f.faulty.Node) {
					isRight = cell.Verdict == record.Fail && math.Abs(cell.Limit-c.limit) < 0.2 && cell.Relative == c.isRelative &&
						strings.Contains(table.Tests[column].Expected, textfmt.Speed(cell.Limit))
				}
				if !isRight {
					t.Errorf("%s: %+v, expected %q\n%s", row.Node, cell, table.Tests[column].Expected, screenOf(t, got.Report))
				}
			}
		})
	}
}

func TestCollectiveOverAllNodesIsRepeated(t *testing.T) {
	for length, want := range map[float64]record.Verdict{5: record.Pass, 3600: record.Fail} {
		simulate(t, fmt.Sprint("slow for ", length, " s"), func(t *testing.T) {
			f := newChangingFabric(t, 4, 1)
			healthy, until := f.GPUs.Busbw, 0.0
			f.GPUs.Busbw = func(ring []int, groups int) float64 {
				if len(ring) == f.Nodes {
					if until = cmp.Or(until, f.seconds()+length); f.seconds() < until {
						return healthy(ring, groups) / 2
					}
				}
				return healthy(ring, groups)
			}
			if got := f.accept(t); got.Verdict != want {
				t.Errorf("want %s:\n%s", want, screenOf(t, got.Report))
			}
			const usualTests = 2 * 9 // of the pair stage, and before the long rounds
			if long := f.Commands[launch.KindStreamStart] - usualTests; want == record.Pass && long < pairs.MinLongRounds {
				t.Errorf("a fast repeat was believed after only %d long tests", long)
			}
		})
	}
}

// slowLate halves a part during the first collective over all nodes, but not in its repeat. It returns whether the pair tests
// that follow have begun.
func (f *changingFabric) slowLate(has func(from, to, rail int) bool, staysSlow bool) (isLate func() bool) {
	healthy, until, inLongRounds := f.GPUs.Busbw, 0.0, false
	f.GPUs.Busbw = func(ring []int, groups int) float64 {
		if len(ring) == f.Nodes {
			until = cmp.Or(until, f.seconds()+5)
		}
		return healthy(ring, groups)
	}
	f.Fail = func(c simcluster.Command) error {
		inLongRounds = until > 0 && c.Kind == launch.KindStreamStop
		return nil
	}
	f.share = func(from, to, rail int) float64 {
		if has(from, to, rail) && (f.seconds() < until || inLongRounds && staysSlow) {
			return 0.5
		}
		return 1
	}
	return func() bool { return until > 0 }
}

// shareOneNIC gives each node two GPUs and one port.
func (f *changingFabric) shareOneNIC(t *testing.T) {
	f.Ranks, f.TopologyOf, f.PortOf = 2, newCluster(t, f.Nodes, 2).TopologyOf, func(_, _ int) int { return 0 }
	_, o := gpuAcceptance(t, f.Nodes, 2,
		"limits: [{test: all_reduce, scope: global, engine: nccl, at_least: 300, unit: GB/s, source: a test}]")
	f.opts.Profile, f.opts.MinGBps, f.opts.MinBothGBps = o.Profile, 45, 45
}

func everyPair(_, _, _ int) bool { return true }

// portCell returns the one-way rate of a node's slowest port, as the certificate has it.
func portCell(got *AcceptResult, node int) *record.NodeCell {
	table := got.NodeTable
	column := slices.IndexFunc(table.Tests, func(x record.NodeTest) bool { return x.ID == record.PortOneWayTest })
	row := slices.IndexFunc(table.Rows, func(r record.NodeRow) bool { return r.Node == simcluster.Host(node) })
	return table.Rows[row].Cells[column]
}

func TestPartThatIsSlowInAllLongRounds(t *testing.T) {
	port := func(from, to, rail int) bool { return rail == 4 && (from == 1 || to == 1) }
	node := func(from, to, _ int) bool { return from == 1 || to == 1 }
	for _, c := range skiptest.First(3, []struct {
		part          string
		has           func(from, to, rail int) bool
		nodes, failed int
		oneNIC        bool
		portIsFast    bool // with some partner
	}{
		{part: "port of two nodes", has: port, nodes: 2},
		{part: "port of four nodes", has: port, nodes: 4, failed: 1},
		{part: "shared port of two nodes", has: node, nodes: 2, oneNIC: true},
		{part: "shared port of four nodes", has: node, nodes: 4, failed: 1, oneNIC: true},
		{part: "path", has: func(from, to, rail int) bool { return rail == 4 && from+to == 1 }, nodes: 4, portIsFast: true},
		{part: "rail", has: func(_, _, rail int) bool { return rail == 4 }, nodes: 4},
		{part: "every pair", has: everyPair, nodes: 2},
		{part: "every pair of four nodes", has: everyPair, nodes: 4},
	}) {
		simulate(t, c.part, func(t *testing.T) {
			f := newChangingFabric(t, c.nodes, 1)
			if c.oneNIC {
				f.shareOneNIC(t)
			}
			f.slowLate(c.has, true)
			got := f.accept(t)
			t.Log(screenOf(t, got.Report))
			statuses := statusLetters(got.Report)
			if got.OK() || strings.Count(statuses, "f") != c.failed || !strings.Contains(got.Conclusion.Next, "--long-rounds 48") {
				t.Errorf("statuses %s; want no acceptance, %d failed, and a long re-test", statuses, c.failed)
			}
			if cell := portCell(got, 1); (cell.Value > 0.6*simcluster.LineRate) != c.portIsFast {
				t.Errorf("the table has %+v", cell)
			}
			if strings.Contains(screenOf(t, got.Report), "suspect a setting") {
				t.Error("a limit that was reached before is in doubt")
			}
			for _, d := range got.Diagnoses {
				if !strings.Contains(d.Cause, "faster ") || strings.Contains(fmt.Sprint(d.Not), "loopback") {
					t.Errorf("explained as a constant fault: %s; %s", d.Cause, d.Not)
				}
			}
		})
	}
}

func TestUplinkThatIsFullOnlyInTheLongRounds(t *testing.T) {
	if testing.Short() {
		t.Skip("package pairs has a quick test of the rule")
	}
	for ratio, want := range map[float64]record.Verdict{0: record.Warn, 1: record.Fail} {
		simulate(t, fmt.Sprint("--max-oversubscription ", ratio), func(t *testing.T) {
			f := newChangingFabric(t, 4, 1)
			f.oversubscription()
			shared, isLate := f.Contention, f.slowLate(everyPair, false)
			f.Contention = func(from, to int, running [][2]int) float64 {
				if isLate() {
					return shared(from, to, running)
				}
				return 1
			}
			f.opts.MaxOversubscription = ratio
			got := f.accept(t)
			t.Log(screenOf(t, got.Report))
			found := sliceutil.Filter(got.Findings(), func(x record.Finding) bool { return x.ID == findingid.Oversubscription })
			if len(found) != 1 || found[0].Verdict != want || got.Verdict != want || strings.Contains(statusLetters(got.Report), "f") {
				t.Errorf("%s with %+v; want %s of the uplinks alone", got.Verdict, found, want)
			}
		})
	}
}

// Without queue pairs, NCCL measures the pairs. Over NVLink, it would clear ports that it has not used.
func TestLongRoundsOfARackUseTheNetwork(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	simulate(t, "after a slow collective", func(t *testing.T) {
		sim, o := racksOf(t, efaLayer, 4)
		healthy, until := sim.GPUs.Busbw, time.Time{}
		sim.GPUs.Busbw = func(ring []int, groups int) float64 {
			if len(ring) == sim.Nodes {
				if until = cmp.Or(until, time.Now().Add(5*time.Second)); time.Now().Before(until) {
					return 50 // GB/s
				}
			}
			return healthy(ring, groups)
		}
		got := mustAccept(t, sim, o)
		expectOutcome(t, got, passes)
		long := readResults(t, filepath.Join(got.Dir, "pairs-long.jsonl.zst"))
		onPorts := sliceutil.Count(long, func(r record.Result) bool { return r.Config[conclusion.MNNVLVariable] == "0" })
		if onPorts == 0 || onPorts != len(long) {
			t.Errorf("%d of %d tests had NVLink between nodes turned off", onPorts, len(long))
		}
	})
}

func TestUndisturbedAcceptanceHasNoLongRounds(t *testing.T) {
	simulate(t, "four nodes", func(t *testing.T) {
		f := newChangingFabric(t, 4, 1)
		if got := f.accept(t); !got.OK() || f.Commands[launch.KindStreamStart] != 3*3+2*2 {
			t.Errorf("%s after %d tests of streams, want three rounds of three, and two of two", got.Verdict, f.Commands[launch.KindStreamStart])
		}
	})
}

func TestPortThatStallsFails(t *testing.T) {
	simulate(t, "half of the time", func(t *testing.T) {
		f := newChangingFabric(t, 4, 1)
		f.EditReply = func(c simcluster.Command, node int, reply any) any {
			if r, ok := reply.(launch.StreamReply); ok && c.Kind == launch.KindStreamStop {
				for rail := range r.Ends {
					r.Ends[rail].Mean = r.Ends[rail].Median * float64(1+stats.Bit(node == 2 && rail == 5))
				}
			}
			return reply
		}
		if got := f.accept(t); statusLetters(got.Report) != "ppfp" {
			t.Error(screenOf(t, got.Report))
		}
	})
}

func TestOneStallOfTwoNodesIsRepeated(t *testing.T) {
	for stalls, want := range map[int]record.Verdict{1: record.Pass, 100: record.Fail} {
		simulate(t, fmt.Sprint(stalls, " tests stall"), func(t *testing.T) {
			sim, o, tests := newCluster(t, 2, 1), newPairOptions(t), 0
			o.MinGBps, o.MinBothGBps = 40, 40
			sim.EditReply = func(c simcluster.Command, _ int, reply any) any {
				if r, ok := reply.(launch.StreamReply); ok && c.Kind == launch.KindStreamStop && r.Ends[0].Median > 0 {
					tests++
					r.Ends[0].Mean = r.Ends[0].Median * float64(1+stats.Bit(tests <= stalls))
				}
				return reply
			}
			if got, err := Pairs(t.Context(), setupOn(sim, io.Discard), o); err != nil || got.Report.Verdict() != want {
				t.Errorf("%v, want %s: %+v", err, want, got.Report)
			}
		})
	}
}

func TestOversubscribedUplinkInTheLongRounds(t *testing.T) {
	if testing.Short() {
		t.Skip("package pairs has a quick test of the rule")
	}
	for share, wantOK := range map[float64]bool{1: true, 0.5: false} {
		simulate(t, fmt.Sprint("it keeps ", share), func(t *testing.T) {
			f := newChangingFabric(t, 4, 1)
			f.oversubscription()
			shared, began := f.Contention, 0.0
			f.Contention = func(from, to int, running [][2]int) float64 {
				began = cmp.Or(began, f.seconds())
				usual := shared(from, to, running)
				if usual < 1 && f.seconds() > began+60 {
					return share * usual
				}
				return usual
			}
			f.opts.MaxOversubscription, f.opts.LongRounds = 2, laterLongRounds
			if got := f.accept(t); got.OK() != wantOK || strings.Contains(statusLetters(got.Report), "f") {
				t.Error(screenOf(t, got.Report))
			}
		})
	}
}

func TestLaterLossOfAllPairsLeavesAPortFailed(t *testing.T) {
	if testing.Short() {
		t.Skip("package pairs has a quick test of the rule")
	}
	simulate(t, "both have half the rate", func(t *testing.T) {
		f := newChangingFabric(t, 4, 1)
		f.share = func(from, to, rail int) float64 {
			const usualTests = 30 // with those that confirm the port
			if rail == 4 && (from == 1 || to == 1) || f.Commands[launch.KindStreamStart] > usualTests {
				return 0.5
			}
			return 1
		}
		f.opts.LongRounds = laterLongRounds
		if got := f.accept(t); statusLetters(got.Report) != "ufuu" {
			t.Errorf("statuses %s\n%s", statusLetters(got.Report), screenOf(t, got.Report))
		}
	})
}

func TestUnsteadyPortIsLeftOutOfTheCollectives(t *testing.T) {
	simulate(t, "three nodes", func(t *testing.T) {
		f := newChangingFabric(t, 3, 1)
		f.halvePort(func() bool { return int(f.seconds())%13 < 4 })
		f.opts.LongRounds = pairs.RetestLongRounds
		got := f.accept(t)
		if statuses := statusLetters(got.Report); statuses[f.faulty.Node] != 'u' || strings.Contains(statuses, "f") {
			t.Errorf("statuses %s with faulty port %v", statuses, f.faulty)
		}
		blocks := sliceutil.Filter(readResults(t, filepath.Join(got.Dir, store.AcceptanceResults)), func(r record.Result) bool {
			return r.Scope == record.GlobalScope
		})
		later := slices.Concat(blocks, readResults(t, filepath.Join(got.Dir, "pairs-nccl.jsonl.zst")))
		isOfTheOthers := func(r record.Result) bool {
			return len(r.Hosts) == 2 && !slices.Contains(r.Hosts, simcluster.Host(f.faulty.Node))
		}
		if len(blocks) == 0 || !sliceutil.All(later, isOfTheOthers) {
			t.Errorf("%d of %d later tests had only the other nodes", sliceutil.Count(later, isOfTheOthers), len(later))
		}
	})
}

func TestLoadBeforeFastLongRoundsBlamesNoSlot(t *testing.T) {
	simulate(t, "all pairs at 60 %", func(t *testing.T) {
		f := newChangingFabric(t, 4, 1)
		f.share = func(_, _, _ int) float64 {
			const usualTests = 20 // with their repeats
			return 1 - 0.4*float64(stats.Bit(f.Commands[launch.KindStreamStart] <= usualTests))
		}
		f.opts.LongRounds = pairs.MinLongRounds
		got := f.accept(t)
		hasRemedy := len(got.Diagnoses) > 0 && got.Diagnoses[0].Do == pairs.SharedSlowdownRemedy
		if statusLetters(got.Report) != "uuuu" || !hasRemedy || !strings.Contains(got.Conclusion.Next, "--long-rounds") {
			t.Error(screenOf(t, got.Report))
		}
	})
}
