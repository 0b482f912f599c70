package conclusion

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// allReduceAt returns a validated all_reduce of eight ranks, whose busbw is 1.75 times its algbw.
func allReduceAt(scope string, bytes int64, busbw float64) record.Result {
	r := recordtest.Sample(scope, "ring", 8, bytes, slices.Repeat([]float64{float64(bytes) * 1.75 / busbw / 1e9}, 6)...)
	r.Wrong = new(int64(0))
	return r
}

func linkTestAt(from, to string, gbps float64) record.Result {
	r := recordtest.Sample(record.CrossScope, "rc", 2, 1e6, slices.Repeat([]float64{1e-3 / gbps}, 6)...)
	r.Op, r.Verb, r.Hosts, r.Config = "write_bw", record.LinkVerb, []string{from, to}, map[string]string{"pair": from + to}
	return r
}

// numbersIn returns the numbers that stand alone in a line.
func numbersIn(line string) string {
	return strings.Join(regexp.MustCompile(`\b\d+(\.\d+)?\b`).FindAllString(line, -1), " ")
}

// The minimum applies to the best busbw of each operation, scope and engine, and to each link.
func TestMinimumOfEachPlace(t *testing.T) {
	other := func(change func(*record.Result)) []record.Result {
		slow := allReduceAt(record.IntraScope, 1<<30, 200)
		change(&slow)
		return []record.Result{allReduceAt(record.IntraScope, 1<<28, 350), slow}
	}
	for name, c := range map[string]struct {
		results []record.Result
		reached float64
	}{
		"a slower size":     {other(func(*record.Result) {}), 350},
		"another scope":     {other(func(r *record.Result) { r.Scope = record.GlobalScope }), 200},
		"another engine":    {other(func(r *record.Result) { r.Engine = record.NCCLEngine }), 200},
		"another operation": {other(func(r *record.Result) { r.Op = "all_gather" }), 100},
		"a failed scope":    {other(func(r *record.Result) { r.Scope, r.Seconds, r.Error = record.GlobalScope, nil, "refused" }), 350},
		"links":             {[]record.Result{linkTestAt("a", "b", 48), linkTestAt("b", "c", 40), linkTestAt("c", "a", 49)}, 40},
	} {
		for factor, want := range map[float64]bool{0.999: false, 1.001: true} {
			got := Conclusion{Verdict: record.Pass}
			if missed := got.CheckMinimum(c.results, factor*c.reached, "--min"); missed != want || got.Found != want || (got.Verdict == record.Fail) != want {
				t.Errorf("%s, a minimum of %g: missed %t, %+v", name, factor*c.reached, missed, got)
			}
		}
	}
	var c Conclusion
	c.CheckMinimum([]record.Result{linkTestAt("a", "b", 45), linkTestAt("b", "c", 40), linkTestAt("c", "d", 42), linkTestAt("d", "a", 51)}, 50, "")
	if got := numbersIn(c.Speed); got != "50.00 40.00 20 3 4" {
		t.Errorf("minimum, slowest, shortfall and counts: %s", got)
	}
	if c := (Conclusion{}); c.CheckMinimum(nil, 50, "") || !reflect.DeepEqual(c, Conclusion{}) {
		t.Errorf("without results: %+v", c)
	}
}

func TestProfileIsMissedOnlyByAFailure(t *testing.T) {
	for verdicts, want := range map[string]struct {
		missed        bool
		numbers, next string
	}{
		"": {}, "unknown": {}, "pass": {}, "pass warn warn": {numbers: "2", next: "b"},
		"warn fail": {missed: true, next: NextAccept}, "fail unknown pass fail": {missed: true, numbers: "2 3", next: NextAccept},
	} {
		var found []record.Finding
		for i, v := range strings.Fields(verdicts) {
			found = append(found, record.Finding{Verdict: record.Verdict(v), Remedy: string(rune('a' + i))})
		}
		c := Conclusion{Verdict: record.Pass}
		missed := c.CheckProfile("p", found)
		if missed != want.missed || c.Found != missed || (c.Verdict == record.Fail) != missed || numbersIn(c.Speed) != want.numbers || c.Next != want.next {
			t.Errorf("%q: missed %t, %+v", verdicts, missed, c)
		}
	}
}

func TestVerdictOfResults(t *testing.T) {
	kinds := map[string]func(*record.Result){
		"right":     func(*record.Result) {},
		"wrong":     func(r *record.Result) { r.Wrong = new(int64(1)) },
		"unchecked": func(r *record.Result) { r.Wrong = nil },
		"failed":    func(r *record.Result) { r.Wrong, r.Seconds, r.Error = nil, nil, "connection reset" },
	}
	for list, want := range map[string]record.Verdict{
		"right": record.Pass, "right unchecked": record.Pass, "unchecked": record.Unknown,
		"right wrong": record.Fail, "right failed": record.Unknown, "failed right": record.Unknown, "failed": record.Unknown,
	} {
		var results []record.Result
		for i, kind := range strings.Fields(list) {
			results = append(results, allReduceAt(record.IntraScope, 1<<(20+i), 100))
			results[i].Source = "busbw 0.15"
			kinds[kind](&results[i])
		}
		c := FromResults(results)
		hasError := strings.Contains(list, "failed")
		if c.Verdict != want || c.OK() != (want != record.Fail && !hasError) || (c.Next == NextResume) != hasError {
			t.Errorf("%s: %+v, want %s", list, c, want)
		}
	}
}

// slowThirdNode returns one result for each factor by which the third of four nodes takes longer than the others.
func slowThirdNode(bytes int64, factors ...float64) (results []record.Result) {
	for i, factor := range factors {
		r := allReduceAt(record.IntraScope, bytes<<i, 100)
		r.Nodes, r.Groups, r.Hosts = 4, 4, []string{"gpu1", "gpu2", "gpu3", "gpu4"}
		for _, f := range []float64{0.99, 1, factor, 1.01} {
			r.RankP50 = append(r.RankP50, slices.Repeat([]float64{f * r.Seconds[0]}, r.Ranks)...)
		}
		results = append(results, r)
	}
	return results
}

func TestThresholdsOfAStraggler(t *testing.T) {
	changed := func(change func(*record.Result)) []record.Result {
		return recordtest.Modify(slowThirdNode(1<<20, 2), change)
	}
	for name, c := range map[string]struct {
		results []record.Result
		slow    bool
	}{
		"within 10 %":               {slowThirdNode(1<<20, 1.099), false},
		"beyond 10 %":               {slowThirdNode(1<<20, 1.101), true},
		"bound by latency":          {slowThirdNode(1<<20-4, 2), false},
		"in 6 of 8 results":         {slowThirdNode(1<<20, 2, 2, 2, 0.999, 2, 2, 0.999, 1.001), true},
		"in 5 of 8 results":         {slowThirdNode(1<<20, 2, 2, 2, 0.999, 2, 2, 0.999, 0.999), false},
		"a rail":                    {changed(func(r *record.Result) { r.Scope = record.CrossScope }), true},
		"groups that are not nodes": {changed(func(r *record.Result) { r.Hosts = r.Hosts[:2] }), false},
		"two nodes":                 {changed(func(r *record.Result) { r.Groups, r.Hosts, r.RankP50 = 2, r.Hosts[2:], r.RankP50[16:] }), true},
		"an earlier run":            {append(changed(func(r *record.Result) { r.Run = "earlier" }), slowThirdNode(1<<20, 1)...), false},
	} {
		got := FromResults(c.results)
		named := strings.Contains(got.Behind, "gpu3") || c.results[0].Scope == record.CrossScope
		if got.Slow != c.slow || (got.Next == NextPairs) != c.slow || named != c.slow || !got.OK() {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestMedianWithoutOneValue(t *testing.T) {
	for left, want := range map[float64][2]float64{1: {4, 6}, 2: {4, 6}, 4: {2, 5}, 8: {2, 3}} {
		if got := [2]float64{medianWithout([]float64{1, 2, 4, 8}, left), medianWithout([]float64{1, 2, 4, 8, 16}, left)}; got != want {
			t.Errorf("without %g: %g, want %g", left, got, want)
		}
	}
}

func TestThresholdsOfTheLineRate(t *testing.T) {
	for _, c := range []struct {
		scope, limit string
		bytes        int64
		busbw        float64
		slow, shown  bool
	}{
		{record.CrossScope, record.LineRateLimit, 1 << 20, 39.9, true, true},
		{record.CrossScope, record.LineRateLimit, 1 << 20, 40.1, false, true},
		{record.CrossScope, record.LineRateLimit, 1<<20 - 4, 20, false, true},
		{record.CrossScope, record.LineRateLimit, 32 << 10, 20, false, true},
		{record.CrossScope, record.LineRateLimit, 32<<10 - 4, 20, false, false},
		{record.CrossScope, record.LoopbackLimit, 1 << 20, 20, false, true},
		{record.IntraScope, record.LineRateLimit, 1 << 20, 20, false, true},
	} {
		r := allReduceAt(c.scope, c.bytes, c.busbw)
		r.Limit = &record.Limit{Name: c.limit, GBps: 50}
		got := FromResults([]record.Result{r})
		if got.Slow != c.slow || (got.Limit != "") != c.shown || strings.Contains(got.Speed, fmt.Sprintf("%.2f GB/s", c.busbw)) != c.shown {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestThresholdsOfASlowLink(t *testing.T) {
	for _, c := range []struct {
		gbps []float64 // of the links in a ring of nodes
		slow bool
	}{{[]float64{44, 44, 40.1}, false}, {[]float64{44, 44, 39.9}, true}, {[]float64{44, 4}, false}} {
		var results []record.Result
		for i, gbps := range c.gbps {
			results = append(results, linkTestAt(fmt.Sprint("n", i), fmt.Sprint("n", (i+1)%len(c.gbps)), gbps))
		}
		if got := FromResults(results); got.Slow != c.slow || (got.Next == NextPairs) != c.slow {
			t.Errorf("%g GB/s: %+v", c.gbps, got)
		}
	}
}

// A failure outranks an incomplete run, in either order.
func TestFailedAndIncomplete(t *testing.T) {
	fail, stop := func(c *Conclusion) { c.Fail("1") }, func(c *Conclusion) { c.MarkIncomplete("2") }
	for _, c := range []struct {
		steps      []func(*Conclusion)
		verdict    record.Verdict
		incomplete bool
		reasons    string
	}{
		{nil, record.Pass, false, ""},
		{[]func(*Conclusion){fail, func(c *Conclusion) { c.Fail("3") }}, record.Fail, false, "1 3"},
		{[]func(*Conclusion){stop, stop}, record.Unknown, true, "2"},
		{[]func(*Conclusion){stop, fail}, record.Fail, true, "1 2"},
		{[]func(*Conclusion){fail, stop}, record.Fail, true, "1 2"},
		{[]func(*Conclusion){func(c *Conclusion) { c.Add(Reason{Kind: Suspicion}) }, stop}, record.Warn, true, "2"},
	} {
		got := Conclusion{Verdict: record.Pass}
		for _, step := range c.steps {
			step(&got)
		}
		if got.Verdict != c.verdict || got.Incomplete != c.incomplete || got.OK() != (c.steps == nil) || numbersIn(got.Nodes) != c.reasons {
			t.Errorf("%+v, want %s", got, c.verdict)
		}
	}
}

func TestVerdictOfAttachments(t *testing.T) {
	right, wrong := allReduceAt(record.IntraScope, 1<<20, 100), allReduceAt(record.IntraScope, 1<<20, 100)
	wrong.Wrong = new(int64(1))
	pass, warn := []record.Finding{{Verdict: record.Pass}}, []record.Finding{{Verdict: record.Pass}, {Verdict: record.Warn}}
	accepted := []Acceptance{{Verdict: record.Pass}, {Verdict: record.Unknown}, {Verdict: record.Pass}}
	for i := range accepted {
		accepted[i].Conclusion.Verdict = accepted[i].Verdict
	}
	for name, c := range map[string]struct {
		attached Attachments
		results  []record.Result
		want     record.Verdict
	}{
		"the worst acceptance":         {Attachments{Accepted: accepted, Findings: warn}, []record.Result{right}, record.Unknown},
		"an acceptance and wrong data": {Attachments{Accepted: accepted[:1]}, []record.Result{wrong}, record.Fail},
		"pair tests":                   {Attachments{Said: &Conclusion{Verdict: record.Warn}}, []record.Result{right}, record.Warn},
		"checks alone":                 {Attachments{Findings: pass}, nil, record.Pass},
		"worse checks":                 {Attachments{Findings: warn}, []record.Result{right}, record.Warn},
		"better checks":                {Attachments{Findings: warn}, []record.Result{wrong}, record.Fail},
		"a command and checks":         {Attachments{Final: &Conclusion{Verdict: record.Pass}, Findings: warn}, []record.Result{right}, record.Warn},
		"a command with its verdict":   {Attachments{Final: new(WithVerdict(record.Pass, "all")), Findings: warn}, nil, record.Pass},
	} {
		if got := c.attached.Conclude(c.results); got.Verdict != c.want {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}

// A job has its own sizes, and the smaller ones fill no healthy port.
func TestLineRateOfAWorkload(t *testing.T) {
	for bytes, slow := range map[int64]bool{1 << 20: false, 32 << 20: false, 128 << 20: true} {
		r := allReduceAt(record.CrossScope, bytes, 20)
		r.Limit, r.Logged = &record.Limit{Name: record.LineRateLimit, GBps: 50}, &record.Logged{Calls: 2, MinBytes: bytes, MaxBytes: bytes}
		if got := FromResults([]record.Result{r}); got.Slow != slow {
			t.Errorf("%d B at 40 %%: %+v", bytes, got)
		}
	}
}
