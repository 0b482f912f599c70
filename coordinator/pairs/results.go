package pairs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// ErrNoPairs means that the results contain no pair tests.
var ErrNoPairs = errors.New("the results contain no pair tests (busbw pairs writes them)")

// maxFaultNotes bounds the notes about ports that cannot use GPU memory. GPUFaults lists them all.
const maxFaultNotes = 8

// maxLatencyBytes is the largest message whose time counts as latency.
const maxLatencyBytes = 4096

// FromResults builds a table from the pair tests among results. It uses only the last launch, because a launch that
// lost a node was restarted without it. Tests that failed or had wrong data are left out, with a note. A pair
// that could not use GPU memory has FailedGBps.
func FromResults(results []record.Result) (*Table, []string, error) {
	results = newestOfHistory(record.WithoutIncidents(results))
	kind := KindOf(results)
	t := &Table{Rails: 1, streamed: kind.Streamed, began: map[int]time.Time{}}
	var notes []string
	for test, r := range lastLaunch(results) {
		t.began[test+1] = r.Time
		if r.Bytes > maxLatencyBytes && r.Link != "" && KindOfResult(r) != kind {
			continue // measured again in host memory
		}
		if t.Nodes == nil {
			t.history = isHistory(&r)
			t.Nodes = uniqueNames(r.Hosts)
			t.OneMachine = r.OneMachine && !r.UsesLink(record.LinkVerbs)
		}
		switch {
		case len(r.Hosts) != len(t.Nodes):
			return nil, notes, fmt.Errorf("pair tests of %d and of %d nodes: judge one cluster at a time", len(t.Nodes), len(r.Hosts))
		case len(r.PortFaults) > 0:
			if len(notes) < maxFaultNotes {
				notes = textfmt.AppendUnique(notes, r.Error)
			}
		case r.Error != "" && !r.WasCPUBusy():
			notes = append(notes, "left out: "+r.Error)
			continue
		case r.HasWrongData():
			notes = append(notes, fmt.Sprintf("validation failed in a pair test (%d wrong elements): its times are left out", *r.Wrong))
			continue
		case len(r.RankP50) != 2*len(r.Pairs):
			continue
		}
		t.overTCP = t.overTCP || conclusion.PathOf(&r) == conclusion.OverTCP
		t.adoptPorts(&r)
		t.noteMeanShares(&r)
		if r.Root != nil && r.Limit != nil && r.Limit.Name == record.LineRateLimit && !t.OneMachine {
			t.LineGBps = min(cmp.Or(t.LineGBps, r.Limit.GBps), r.Limit.GBps) // fewer pairs can share a higher limit
			t.fullGBps = min(cmp.Or(t.fullGBps, t.LineGBps), r.LineRate().GBps)
		}
		for _, s := range samplesOf(r) {
			s.Test = test + 1
			t.Rails = max(t.Rails, s.Rail+1)
			switch {
			case r.Bytes <= maxLatencyBytes:
				t.Latency = append(t.Latency, s)
			case r.Suspect != nil:
				if slices.Contains(r.Pairs, *r.Suspect) && r.Suspect.Rail < t.Rails {
					t.addToTrial(port{r.Suspect.A, r.Suspect.Rail}, s)
				}
			case r.LongRound:
				s.series = r.Series
				t.Long = append(t.Long, s)
			default:
				t.Bandwidth = append(t.Bandwidth, s)
			}
		}
	}
	t.busy = conclusion.BusyCPUsInPairs(lastLaunch(results), t.Nodes)
	if len(t.Bandwidth) == 0 && t.busy.Nodes == nil {
		return nil, notes, ErrNoPairs
	}
	return t, notes, t.Check()
}

// samplesOf returns the samples of a pair test: GB/s, or seconds if it measures latency.
func samplesOf(r record.Result) (samples []Sample) {
	for i, p := range r.Pairs {
		s := Sample{A: p.A, B: p.B, Rail: p.Rail, Direction: Both, Alone: len(r.Pairs) == 1 && r.BusyNodes == nil, Value: FailedGBps}
		if r.Root != nil {
			s.Direction = OneWay
			if *r.Root == 1 {
				s.A, s.B = s.B, s.A
			}
		}
		if len(r.PortFaults) == 0 {
			s.Value = slices.Max(r.RankTimes()[2*i : 2*i+2])
			if r.Bytes > maxLatencyBytes && s.Value > 0 {
				s.Value, s.medianGBps = float64(r.Bytes)/s.Value/1e9, medianGBps(&r, i)
			}
		}
		if p.Rail < MaxRails && s.Value > 0 {
			samples = append(samples, s)
		}
	}
	return samples
}

func isPairTest(r *record.Result) bool { return r.Scope == record.PairScope && len(r.Pairs) > 0 }

// lastLaunch returns the pair tests of the last launch that has any.
func lastLaunch(results []record.Result) (tests []record.Result) {
	for i := len(results) - 1; i >= 0; i-- {
		r := &results[i]
		isOfLastLaunch := tests == nil || r.Run == tests[0].Run && r.Launch == tests[0].Launch
		if isPairTest(r) && isOfLastLaunch {
			tests = append(tests, *r)
		}
	}
	slices.Reverse(tests)
	return tests
}

// TestKind is a kind of bandwidth test. Results of different kinds are not comparable.
type TestKind struct {
	Streamed bool // RDMA writes, as ib_write_bw measures; otherwise a collective of two ranks
	Link     string
	Memory   string
	Engine   string
	// OneRankPerPort means that ranks share ports, and one used each at a time.
	OneRankPerPort bool
}

// KindOfResult returns the kind of one pair test.
func KindOfResult(r record.Result) TestKind {
	return TestKind{
		Streamed: r.Op == naming.WriteBandwidth, Link: r.Link, Memory: r.Memory, Engine: r.Engine,
		OneRankPerPort: r.PairPorts != nil && r.PairPorts.Shared,
	}
}

// KindOf returns the kind of the tests that FromResults takes its bandwidths from: that of the last launch's rounds.
func KindOf(results []record.Result) TestKind {
	for _, r := range lastLaunch(results) {
		if r.Bytes > maxLatencyBytes && r.Link != "" { // a refused test has no link
			return KindOfResult(r)
		}
	}
	return TestKind{}
}

// InHostMemory returns the bandwidths of the pairs that were measured again in host memory after tests in GPU memory.
func InHostMemory(results []record.Result) (samples []Sample) {
	kind := KindOf(results)
	for _, r := range lastLaunch(results) {
		again := r.Op == naming.WriteBandwidth && !r.InGPU() && r.Memory != kind.Memory
		if again && r.Error == "" && !r.HasWrongData() && len(r.RankP50) == 2*len(r.Pairs) {
			samples = append(samples, samplesOf(r)...)
		}
	}
	return samples
}

// GPUFaults returns the ports that could not use GPU memory in the last launch, each with its first error. Their
// nodes are numbered as in the table of FromResults.
func GPUFaults(results []record.Result) (faults []record.PortFault) {
	seen := map[record.PortFault]bool{}
	for _, r := range lastLaunch(newestOfHistory(results)) {
		for _, f := range r.PortFaults {
			if port := (record.PortFault{Node: f.Node, Rail: f.Rail}); !seen[port] {
				seen[port] = true
				faults = append(faults, f)
			}
		}
	}
	return faults
}

// uniqueNames returns hosts with an index appended to duplicate names.
func uniqueNames(hosts []string) []string {
	out := slices.Clone(hosts)
	for i, h := range hosts {
		if slices.Index(hosts, h) != i || slices.Contains(hosts[i+1:], h) {
			out[i] = fmt.Sprintf("%s#%d", h, i)
		}
	}
	return out
}

// keptPerDirection is how many of the newest tests of each directed pair count in a history. The best of several
// days would hide a slowdown.
const keptPerDirection = 3

func isHistory(r *record.Result) bool { return r.Verb == record.WatchVerb || r.Verb == record.RunVerb }

// newestOfHistory keeps the newest pair tests of busbw watch or of a repeated run, and maps them to one list of
// nodes, since each covers only some. It leaves out tests of an earlier kind, and returns other results unchanged.
func newestOfHistory(results []record.Result) []record.Result {
	i := len(results) - 1
	for i >= 0 && !isPairTest(&results[i]) {
		i--
	}
	if i < 0 || !isHistory(&results[i]) {
		return results
	}
	type path struct {
		a, b       string
		rail, root int
	}
	last, hosts, had := results[i], []string{}, map[path]int{}
	kind := KindOf(results)
	at := func(host string) int {
		n := slices.Index(hosts, host)
		if n < 0 {
			n, hosts = len(hosts), append(hosts, host)
		}
		return n
	}
	var out []record.Result
	for _, r := range slices.Backward(results[:i+1]) {
		timed := r.Error == "" && len(r.RankP50) == 2*len(r.Pairs)
		showsDirection := isPairTest(&r) && r.Root != nil && (timed || len(r.PortFaults) > 0)
		if !showsDirection || KindOfResult(r) != kind {
			continue
		}
		var ps []record.Pair
		var times []float64
		for k, p := range r.Pairs {
			w := path{r.Hosts[p.A], r.Hosts[p.B], p.Rail, *r.Root}
			if w.a > w.b {
				w.a, w.b, w.root = w.b, w.a, 1-w.root
			}
			had[w]++
			if had[w] > keptPerDirection {
				continue
			}
			ps = append(ps, record.Pair{A: at(r.Hosts[p.A]), B: at(r.Hosts[p.B]), Rail: p.Rail})
			if timed {
				times = append(times, r.RankTimes()[2*k:2*k+2]...)
			}
		}
		r.Pairs, r.RankP50, r.RankMean, r.Run, r.Launch = ps, times, nil, last.Run, last.Launch
		if len(ps) == 0 {
			continue
		}
		r.PortFaults = slices.Clone(r.PortFaults)
		for k, f := range r.PortFaults {
			r.PortFaults[k].Node = at(r.Hosts[f.Node])
		}
		out = append(out, r)
	}
	for i := range out {
		out[i].Hosts = hosts
		out[i].Verbs = nil // its ports are in the order of the original hosts
	}
	slices.Reverse(out)
	return out
}

// RailName returns "rail 2".
func RailName(rail int) string { return fmt.Sprint("rail ", rail) }
