package conclusion

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// A node is a straggler only if it is slow on its own. In a collective between nodes all wait for the slowest, so
// none is flagged.
func TestStraggler(t *testing.T) {
	if c := FromResults(recordtest.IntraRun(2, 1.4)); !strings.HasPrefix(c.Behind, "straggler gpu3: intra takes 958.3 µs, on the other nodes") || c.Next != "busbw pairs" {
		t.Errorf("%+v", c)
	}
	if c := FromResults(recordtest.IntraRun(2, 1.03)); c.Slow || !strings.Contains(c.Behind, "within 10 %") || c.Next != "" {
		t.Errorf("%+v", c)
	}
	waiting := recordtest.IntraRun(2, 1.4)
	for i := range waiting {
		waiting[i].Scope, waiting[i].Groups, waiting[i].Ranks = "global", 1, 8
	}
	if c := FromResults(waiting); c.Behind != "" {
		t.Errorf("accused: %+v", c)
	}
	for i := range waiting {
		waiting[i] = recordtest.IntraRun(2, 1.4)[i]
		waiting[i].OneMachine = true
	}
	if c := FromResults(waiting); c.Behind != "" {
		t.Errorf("workers of one machine: %+v", c)
	}
	waiting[len(waiting)-1].Behind = &record.Straggler{Slow: true, Text: "gpu2 sends at 4.00 GB/s, the others at 12.00 (33 %)"}
	if c := FromResults(waiting); !strings.HasPrefix(c.Behind, "gpu2 sends") || c.Next != "busbw pairs" {
		t.Errorf("pairs showed a slow sender: %+v", c)
	}
}

func TestSlowNetworkIsAFinding(t *testing.T) {
	for _, probe := range []*record.Straggler{nil, {Text: "PROBE"}} {
		for share, slow := range map[float64]bool{0.42: true, 0.79: true, 0.81: false} {
			results := recordtest.IntraRun(2, 1)
			cross := recordtest.Sample(record.CrossScope, "ring", 2, 1<<30, 1<<30/(share*50e9))
			cross.Run, cross.Behind, cross.Limit = results[0].Run, probe, &record.Limit{Name: record.LineRateLimit, GBps: 50}
			c := FromResults(append(results, cross))
			percent := textfmt.Percent(share)
			if c.Slow != slow || strings.Contains(c.Behind, percent) != slow || !strings.Contains(c.Title, percent) || !c.OK() {
				t.Errorf("share %g: %+v", share, c)
			}
			if strings.Contains(c.Behind, "not tested") != (probe == nil) {
				t.Errorf("probe %v: %q", probe, c.Behind)
			}
		}
	}
}

func TestFromLinkTests(t *testing.T) {
	if c := FromResults(recordtest.LinkTests("")); c.Behind != "no straggler: all pairs are within 10 % of the median" ||
		c.Limit != "NIC line rate, 25.00 GB/s: 100 % reached" || !strings.Contains(c.Speed, "25.00 GB/s (median of 4 pairs)") {
		t.Errorf("%+v", c)
	}
	if c := FromResults(append(recordtest.LinkTests("gpu2"), recordtest.LinkTests("")[2:]...)); !strings.HasPrefix(c.Behind, "straggler gpu2: all of its 2 pairs are slow") || c.Next != "busbw pairs" {
		t.Errorf("%+v", c)
	}
}

// Each launch is steady, but they disagree, so the measurement is noisy.
func TestNoisyLaunchesFlagNoNode(t *testing.T) {
	var results []record.Result
	for launch := range 6 {
		results = append(results, recordtest.Modify(recordtest.IntraRun(2, 1.4), func(r *record.Result) {
			r.Launch = launch
			r.Seconds = slices.Repeat([]float64{r.Seconds[0] * float64(1+launch)}, 6)
		})...)
	}
	if c := FromResults(results); !strings.HasPrefix(c.Behind, "unknown: ") {
		t.Errorf("%+v", c)
	}
}

func TestSteadyResultsStillFlagANode(t *testing.T) {
	results := recordtest.IntraRun(2, 1.4)
	results[2].Settled = false
	if c := FromResults(results); !strings.HasPrefix(c.Behind, "straggler gpu3: ") || !strings.HasSuffix(c.Behind, "16 MiB)") {
		t.Errorf("expected gpu3 and the largest sure size: %+v", c)
	}

	// Dropping noisy results must not turn one outlier into a verdict.
	results = recordtest.Modify(recordtest.IntraRun(2, 1), func(r *record.Result) { r.Settled = false })
	results[0] = recordtest.IntraRun(2, 1.4)[0]
	if c := FromResults(results); c.Slow || !strings.Contains(c.Behind, "within 10 %") {
		t.Errorf("%+v", c)
	}
}

func TestNoisyLinkTestsFlagNoNode(t *testing.T) {
	var results []record.Result
	for i, seconds := range []float64{1e-3, 1e-3, 2e-3} {
		r := recordtest.Sample(record.CrossScope, "", 2, 1<<20, seconds)
		r.Verb, r.Op, r.Hosts = record.LinkVerb, "write_bw", []string{"a", string(rune('b' + i))}
		r.Config = map[string]string{"peer": r.Hosts[1]}
		results = append(results, r)
	}
	if c := FromResults(results); !strings.HasPrefix(c.Behind, "slow pair a - d: ") {
		t.Errorf("sure: %+v", c)
	}
	results[2].Settled = false
	if c := FromResults(results); !strings.HasPrefix(c.Behind, "unknown: ") {
		t.Errorf("noisy: %+v", c)
	}
}

// groupsTaking returns a result of the nodes 11, 12 and so on, with the median time of each group's three ranks.
func groupsTaking(scope string, mib int64, seconds ...float64) record.Result {
	r := allReduceAt(scope, mib<<20, 100)
	r.Ranks, r.Nodes, r.Groups = 3, len(seconds), len(seconds)
	for i, s := range seconds {
		r.Hosts, r.RankP50 = append(r.Hosts, fmt.Sprint(11+i)), append(r.RankP50, 3*s, s, s/2)
	}
	return r
}

func TestBlameForSlowGroups(t *testing.T) {
	type results = []record.Result
	intra := func(mib int64, seconds ...float64) record.Result {
		return groupsTaking(record.IntraScope, mib, seconds...)
	}
	rails := groupsTaking(record.CrossScope, 4, 2, 2, 5, 2)
	fewer := groupsTaking(record.CrossScope, 8, 9, 2)
	fewer.Hosts = rails.Hosts
	probed, noisy := rails, intra(2, 2, 2)
	probed.Behind, noisy.Settled = &record.Straggler{Text: "99"}, false
	for name, c := range map[string]struct {
		results results
		numbers string // the node or rail, its time, that of its peers, and the size; or the count of nodes and the margin
		found   bool
	}{
		"the first node":                {results{intra(1, 3, 2)}, "11 3.000 2.000 1", true},
		"the slowest of three":          {results{intra(1, 3, 3.1, 2.9, 2, 2, 2, 2)}, "12 3.100 2.000 1", true},
		"the first of equals":           {results{intra(1, 2, 3, 3, 2, 2)}, "12 3.000 2.000 1", true},
		"times of the largest size":     {results{intra(1, 1, 2), intra(8, 5, 7), intra(8, 4, 6), intra(2, 2, 3)}, "12 7.000 5.000 8", true},
		"equal nodes":                   {results{intra(1, 2, 2, 2)}, "3 10", false},
		"equal is not slower":           {results{intra(1, 2, 2), intra(2, 2, 4), intra(4, 2, 4)}, "2 10", false},
		"a peer without a time":         {results{intra(1, 0, 2)}, "2 10", false},
		"one node":                      {results{intra(1, 2)}, "", false},
		"a rail":                        {results{intra(1, 2, 2), rails}, "2 5.000 2.000 4", true},
		"a node before a rail or probe": {results{intra(1, 2, 3), probed}, "12 3.000 2.000 1", true},
		"the probe before a rail":       {results{rails, probed}, "99", false},
		"another number of rails":       {results{rails, fewer}, "2 5.000 2.000 4", true},
	} {
		if text, found := findStraggler(c.results, record.Measurements(c.results)); numbersIn(text) != c.numbers || found != c.found {
			t.Errorf("%s: %t, %q, want the numbers %s", name, found, text, c.numbers)
		}
	}
	if got := FromResults(results{noisy, intra(1, 2, 2, 3)}); got.Slow {
		t.Errorf("noisy and steady results of different nodes: %+v", got)
	}
}

// The first result would clear node 12, if it counted.
func TestResultsThatSayNothingOfAStraggler(t *testing.T) {
	for name, change := range map[string]func(*record.Result){
		"an earlier run": func(r *record.Result) { r.Run = "earlier" },
		"an error":       asFailed,
		"wrong data":     asWrong,
		"one machine":    func(r *record.Result) { r.OneMachine = true },
		"a pair":         func(r *record.Result) { r.Pairs = make([]record.Pair, 1) },
		"a link test":    func(r *record.Result) { r.Verb = record.LinkVerb },
		"a missing rank": func(r *record.Result) { r.RankP50 = r.RankP50[:5] },
		"a split":        func(r *record.Result) { r.Scope = record.GlobalScope },
	} {
		results := []record.Result{groupsTaking(record.IntraScope, 8, 9, 2), groupsTaking(record.IntraScope, 1, 2, 3)}
		change(&results[0])
		if text, found := findStraggler(results, nil); !found || numbersIn(text) != "12 3.000 2.000 1" {
			t.Errorf("%s: %t, %q", name, found, text)
		}
	}
}

func TestCaveatOnUntestedPorts(t *testing.T) {
	pair := func(r *record.Result) { r.Pairs = make([]record.Pair, 1) }
	plain := gibAt(record.CrossScope, 40)
	for name, c := range map[string]struct {
		first, last record.Result
		caveat      bool
	}{
		"no pairs":             {plain, plain, true},
		"pairs":                {gibAt(record.PairScope, 40, pair), plain, false},
		"pairs of another run": {gibAt(record.PairScope, 40, pair, func(r *record.Result) { r.Run = "earlier" }), plain, true},
		"a prediction":         {plain, gibAt(record.CrossScope, 40, asPrediction), false},
	} {
		if got := networkCaveat([]record.Result{c.first, c.last}, nil); (got != "") != c.caveat {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// An acceptance measures nodes with an unusual number of ranks in a launch of their own.
func TestAStragglerIsNamedAmongItsOwnNodes(t *testing.T) {
	for _, hosts := range [][]string{{"21", "22", "23"}, {"21", "22"}} {
		others := groupsTaking(record.IntraScope, 2, slices.Repeat([]float64{2}, len(hosts))...)
		others.Hosts = hosts
		for third, want := range map[float64]string{3: "13 3.000 2.000 1", 2: "3 10"} {
			results := append(slices.Repeat([]record.Result{groupsTaking(record.IntraScope, 1, 2, 2, third)}, 3), others)
			if got := FromResults(results).Behind; numbersIn(got) != want {
				t.Errorf("beside the nodes %s: %q, want the numbers %s", hosts, got, want)
			}
		}
	}
}

// One interruption can make a batch slow, so it takes three of them to flag a node.
func TestBatchesFlagANodeOnlyTogether(t *testing.T) {
	for _, c := range []struct {
		seconds []float64 // of the second node, in each batch
		found   bool
	}{{[]float64{9}, false}, {[]float64{9, 2.01}, false}, {[]float64{9, 2.01, 2.01}, false}, {[]float64{3, 3, 3}, true}} {
		var results []record.Result
		for i, s := range c.seconds {
			r := groupsTaking(record.IntraScope, 1<<i, 2, s)
			r.Seconds, r.EndsOnly, r.Batch, r.Average, r.Warmup, r.Settled = r.Seconds[:1], true, 20, record.AverageMean, 1, false
			results = append(results, r)
		}
		if text, found := findStraggler(results, record.Measurements(results)); found != c.found {
			t.Errorf("%v: %t, %q", c.seconds, found, text)
		}
	}
}
