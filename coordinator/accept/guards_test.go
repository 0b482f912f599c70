package accept

import (
	"math"
	"slices"
	"testing"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A failure that any node may have caused keeps all from passing.
func TestFailureWithoutACulprit(t *testing.T) {
	for _, c := range []struct {
		id      string
		verdict record.Verdict
		want    string
	}{
		{findingid.Soak, record.Fail, "uuuuu"}, {findingid.Data, record.Fail, "uuuuu"},
		{findingid.Soak, record.Warn, "ppppp"}, {findingid.Limit, record.Fail, "ppppp"},
	} {
		in := cluster(5, 1, nil, nil)
		in.Findings = []record.Finding{{ID: c.id, Verdict: c.verdict, Subject: "all nodes"}}
		if r := Judge(in); statusLetters(r) != c.want || r.Verdict != c.verdict {
			t.Errorf("%+v: %s, and the set is %s", c, statusLetters(r), r.Verdict)
		}
	}
}

// A node with a suspected part neither passes nor fails. A suspected path is not its part, but the cluster is not signed.
func TestSuspectedNodeDoesNotPass(t *testing.T) {
	for kind, want := range map[pairs.Kind]string{pairs.Node: "pupppp", pairs.Port: "pupppp", pairs.Path: "pppppp"} {
		in := cluster(6, 2, nil, nil)
		suspect := pairs.Culprit{Kind: kind, Nodes: []string{"n1"}, Rails: []int{1}, Verdict: record.Warn,
			Confidence: record.ConfidenceLow, GBps: 30, Want: 45, Why: []string{"slow with some partners"}}
		if kind == pairs.Path {
			suspect.Nodes = []string{"n1", "n2"}
		}
		in.Pairs.Culprits = []pairs.Culprit{suspect}
		if r := Judge(in); statusLetters(r) != want || r.OK() {
			t.Errorf("a suspected %s: %s, and the set is %s; want %s", kind, statusLetters(r), r.Verdict, want)
		}
	}
}

// Each predicate holds for the first value, and not for the second.
func TestThresholdsOfPredicates(t *testing.T) {
	peers := func(n int) peerGroup { return newPeerGroup(slices.Repeat([]float64{100}, n)) }
	spread := func(x float64) peerGroup { return newPeerGroup([]float64{100 - x, 100 - x, 100, 100 + x, 100 + x}) }
	burnFails := func(slowReadings int, gflops float64) bool {
		var log BurnLog
		for i := range 30 {
			log.Add(BurnReading{Device: "GPU 0", GFLOPS: 100})
			r := BurnReading{Device: "GPU 1", GFLOPS: 100, After: time.Duration(i) * 3 * time.Second}
			if i >= 30-slowReadings {
				r.GFLOPS = gflops
			}
			log.Add(r)
		}
		return record.Worst(log.Findings()) == record.Fail
	}
	for name, c := range map[string]struct {
		holds   func(float64) bool
		yes, no float64
	}{
		"slower than peers":  {peers(5).isSlow, 94.9, 95.1},
		"enough peers":       {func(x float64) bool { return peers(int(x)).isSlow(50) }, 5, 4},
		"slow in noise":      {spread(2).isSlow, 89.5, 89.7}, // 3.5 × 1.4826 × 2 below
		"peers agree":        {func(x float64) bool { return spread(x).includes(100) }, 4.8, 4.9},
		"compute rate":       {func(x float64) bool { return burnFails(30, x) }, 89.9, 90.1},
		"sustained":          {func(x float64) bool { return burnFails(int(x), 50) }, 5, 4},
		"not above a slot":   {func(x float64) bool { return matchesSlot(x, 200) }, 213.9, 214.1},
		"not below a slot":   {func(x float64) bool { return matchesSlot(x, 200) }, 186.1, 185.9},
		"others are faster":  {func(x float64) bool { return slotsMatching(235*gbit, x*gbit) != nil }, 268.9, 268.7},
		"a likely slot":      {func(x float64) bool { return slotsMatching(x*gbit, 400*gbit) != nil }, 56, 28},
		"loopback is faster": {func(x float64) bool { return (&judgedDevice{gbps: x}).outruns(&pairs.Culprit{GBps: 20}) }, 23.1, 22.9},
	} {
		if !c.holds(c.yes) || c.holds(c.no) {
			t.Errorf("%s: %t for %g, and %t for %g", name, c.holds(c.yes), c.yes, c.holds(c.no), c.no)
		}
	}
}

// The leaves of the nodes are the letters of their names, and x is on none that is known.
func TestKnownSlowdownByUplinks(t *testing.T) {
	f := fabric{ratio: 3, leaf: map[string]int{"a1": 1, "a2": 1, "b1": 2, "b2": 2}}
	for _, c := range []struct {
		nodes          []string
		ring, alltoall float64
	}{
		{[]string{"a1"}, 1, 1}, {[]string{"a1", "a2"}, 1, 1}, {[]string{"a1", "b1"}, 3, 3}, {[]string{"a1", "x"}, 1, 3},
		{[]string{"a1", "a2", "b1", "b2"}, 1.5, 2}, {[]string{"a1", "b1", "a2", "b2"}, 3, 2},
	} {
		ring, alltoall := f.slowdown(schedule.AllReduce, c.nodes), f.slowdown(schedule.AllToAll, c.nodes)
		if math.Abs(ring-c.ring) > 1e-9 || math.Abs(alltoall-c.alltoall) > 1e-9 {
			t.Errorf("%+v: %g and %g", c, ring, alltoall)
		}
	}
}
