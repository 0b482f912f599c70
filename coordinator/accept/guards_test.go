package accept

import (
	"math"
	"slices"
	"testing"

	"busbw/collectives"
	"busbw/coordinator/pairs"
	"busbw/reports/findingid"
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

// A node with a suspected part neither passes nor fails. A suspected path is not its part.
func TestSuspectedNodeDoesNotPass(t *testing.T) {
	for kind, want := range map[pairs.Kind]string{pairs.Node: "pupppp", pairs.Port: "pupppp", pairs.Path: "pppppp"} {
		in := cluster(6, 2, nil, nil)
		suspect := pairs.Culprit{Kind: kind, Nodes: []string{"n1"}, Rails: []int{1}, Verdict: record.Warn,
			Confidence: record.ConfidenceLow, GBps: 30, Want: 45, Why: []string{"slow with some partners"}}
		if kind == pairs.Path {
			suspect.Nodes = []string{"n1", "n2"}
		}
		in.Pairs.Culprits = []pairs.Culprit{suspect}
		if r := Judge(in); statusLetters(r) != want || r.OK() != (kind == pairs.Path) {
			t.Errorf("a suspected %s: %s, and the set is %s; want %s", kind, statusLetters(r), r.Verdict, want)
		}
	}
}

func TestThresholdsOfALimit(t *testing.T) {
	rate, latency := Limit{AtLeast: 400, Unit: "Gb/s"}, Limit{Test: latencyTest, AtMost: 4, Unit: "µs"}
	for _, c := range []struct {
		limit Limit
		band  *float64
		want  map[float64]record.Verdict
	}{
		{rate, nil, map[float64]record.Verdict{49.99: record.Fail, 50: record.Warn, 52.49: record.Warn, 52.51: record.Pass}},
		{rate, new(20.0), map[float64]record.Verdict{59.99: record.Warn, 60.01: record.Pass}},
		{rate, new(0.0), map[float64]record.Verdict{49.99: record.Fail, 50: record.Pass}},
		{latency, nil, map[float64]record.Verdict{3.99e-6: record.Pass, 4.01e-6: record.Fail}},
	} {
		for value, want := range c.want {
			if f := (&Profile{WarnPercent: c.band}).finding(&c.limit, "n0", value); f.Verdict != want {
				t.Errorf("%g against %s: %s, want %s", value, c.limit.Text(), f.Verdict, want)
			}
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
			r := BurnReading{Device: "GPU 1", GFLOPS: 100}
			if i >= 30-slowReadings {
				r.GFLOPS = gflops
			}
			log.Add(r)
		}
		return record.Worst(log.Findings()) == record.Fail
	}
	onNCCL := func(nodes int, gbps float64) *measurement {
		return &measurement{result: &record.Result{Engine: record.NCCLEngine, Ranks: 8 * nodes}, nodes: nodes, gbps: gbps}
	}
	isExcused := func(g *measurement) bool {
		predict := func(Shape) (Band, bool) { return Band{Slow: 200, Fast: 300}, true }
		return (&Profile{SourceNodes: 16}).excuseScale(record.Finding{Verdict: record.Fail}, g, predict).Verdict == record.Warn
	}
	for name, c := range map[string]struct {
		holds   func(float64) bool
		yes, no float64
	}{
		"slower than peers": {peers(5).isSlow, 94.9, 95.1},
		"enough peers":      {func(x float64) bool { return peers(int(x)).isSlow(50) }, 5, 4},
		"slow in noise":     {spread(2).isSlow, 89.5, 89.7}, // 3.5 × 1.4826 × 2 below
		"peers agree":       {func(x float64) bool { return spread(x).isSlow(1) }, 4.8, 4.9},
		"compute rate":      {func(x float64) bool { return burnFails(30, x) }, 89.9, 90.1},
		"sustained":         {func(x float64) bool { return burnFails(int(x), 50) }, 5, 4},
		"hopeless": {func(x float64) bool {
			return new(Profile).predictedFinding(onNCCL(2, x), Band{200, 300}).Verdict == record.Warn
		}, 99.9, 100.1},
		"within a prediction": {func(x float64) bool { return isExcused(onNCCL(17, x)) }, 200.1, 199.9},
		"beyond the sources":  {func(x float64) bool { return isExcused(onNCCL(int(x), 250)) }, 17, 16},
		"not above a slot":    {func(x float64) bool { return matchesSlot(x, 200) }, 213.9, 214.1},
		"not below a slot":    {func(x float64) bool { return matchesSlot(x, 200) }, 186.1, 185.9},
		"others are faster":   {func(x float64) bool { return slotsMatching(223, x) != nil }, 267.7, 267.5},
		"a likely slot":       {func(x float64) bool { return slotsMatching(x, 400) != nil }, 56, 28},
		"loopback is faster":  {func(x float64) bool { return (&judgedDevice{gbps: x}).outruns(&pairs.Culprit{GBps: 20}) }, 23.1, 22.9},
		"latency":             {func(x float64) bool { return portTest(&record.Result{Op: "write_lat", Bytes: int64(x)}) == latencyTest }, 64, 65},
	} {
		if !c.holds(c.yes) || c.holds(c.no) {
			t.Errorf("%s: %t for %g, and %t for %g", name, c.holds(c.yes), c.yes, c.holds(c.no), c.no)
		}
	}
}

func TestKnownLearnedLimits(t *testing.T) {
	for _, c := range []struct {
		gbps               []float64
		uncertainty, limit float64
		warns              bool
	}{
		{[]float64{401}, 0, 380, false}, {[]float64{390, 400, 410}, 0, 348, false},
		{[]float64{400}, 99.5, 300, false}, {[]float64{400}, 100.5, 299, true}, {[]float64{400}, 300, 200, true},
	} {
		if limit, warning := lowerBound(c.gbps, c.uncertainty, Margin); limit != c.limit || (warning != "") != c.warns {
			t.Errorf("%+v: %g, %q", c, limit, warning)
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
		ring, alltoall := f.slowdown(collectives.AllReduce, c.nodes), f.slowdown(collectives.AllToAll, c.nodes)
		if math.Abs(ring-c.ring) > 1e-9 || math.Abs(alltoall-c.alltoall) > 1e-9 {
			t.Errorf("%+v: %g and %g", c, ring, alltoall)
		}
	}
}
