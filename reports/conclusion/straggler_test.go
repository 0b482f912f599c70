package conclusion

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/recordtest"
	"busbw/reports/textfmt"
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
