package accept

import (
	"math"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/rdma/naming"
	"busbw/reports/conclusion"
	"busbw/reports/findingid"
	"busbw/reports/record"
)

// An intra limit judges each node by its best size.
func TestRates(t *testing.T) {
	p := &Profile{Name: "site", Limits: []Limit{
		{Test: "all_reduce", Scope: record.IntraScope, Bytes: 1 << 20, AtLeast: 10, Unit: "GB/s", Source: "us"},
		{Test: "all_reduce", Scope: record.GlobalScope, Nodes: 8, AtLeast: 10, Unit: "GB/s", Source: "us"},
		{Test: pairTest, AtLeast: 1, Unit: "GB/s", Source: "us"},
	}}
	inside := func(bytes int64, a, b float64) record.Result { // a and b are each node's GB/s
		s := func(gbps float64) float64 { return float64(bytes) / gbps / 1e9 }
		return record.Result{Op: "all_reduce", Scope: record.IntraScope, Memory: record.MemoryHost, Ranks: 2, Groups: 2, Nodes: 2, Bytes: bytes, Hosts: []string{"a", "b"},
			Seconds: []float64{s(min(a, b))}, RankP50: []float64{s(a), s(a), s(b), s(b)}}
	}
	found := p.Rates([]record.Result{inside(1<<20, 5, 5), inside(4<<20, 20, 8), inside(64<<10, 99, 99)}, nil)
	var got []string
	for _, f := range found {
		got = append(got, f.Node+" "+string(f.Verdict))
	}
	if want := []string{"a pass", "b fail"}; !slices.Equal(got, want) {
		t.Fatalf("%q, want %q", got, want)
	}
	c := conclusion.Conclusion{Verdict: record.Pass, Speed: "all_reduce"}
	if missed := c.Reached("site", found); !missed || c.Verdict != record.Fail ||
		c.Speed != "all_reduce; MISSED profile site: b: all_reduce, intra, 1 MiB or more: 8.00 GB/s (64 Gb/s), expected at least 10 GB/s" {
		t.Errorf("%t %+v", missed, c)
	}
}

// A value that just misses its limit does not print like the limit, in either unit.
func TestNearMissIsVisible(t *testing.T) {
	for _, c := range []struct {
		limit Limit
		gbps  float64
		want  string
	}{
		{Limit{AtLeast: 390, Unit: "Gb/s"}, 48.72, "48.72 GB/s (389.8 Gb/s)"},
		{Limit{AtLeast: 10, Unit: "GB/s"}, 9.999, "9.999 GB/s (79.99 Gb/s)"},
		{Limit{AtLeast: 0.024, Unit: "GB/s"}, 0.0239, "0.0239 GB/s (0.191 Gb/s)"},
	} {
		if f := new(Profile).finding(&c.limit, "", c.gbps); f.Verdict != record.Fail || f.Got != c.want {
			t.Errorf("%s: %s, %q; want fail, %q", c.limit.Text(), f.Verdict, f.Got, c.want)
		}
	}
}

func TestValueAgainstItsLimit(t *testing.T) {
	p := &Profile{WarnPercent: new(25.0)}
	for v, want := range map[float64]string{39.9: "fail:39.9", 40: "warn:40", 49.99: "warn:49.99", 50: "pass:50"} {
		expectThat(t, "320 Gb/s", "a:"+want+"/40", foundAs(findingid.Limit, p.finding(&Limit{AtLeast: 320, Unit: "Gb/s"}, "a", v)))
	}
	for v, want := range map[float64]string{0.49e-6: "pass:0.49", 0.5e-6: "pass:0.5", 0.51e-6: "fail:0.51"} {
		f := p.finding(&Limit{AtMost: 0.5, Unit: "µs"}, "a", v)
		expectThat(t, "a latency has no band", "a:"+want+"/0.5", foundAs(findingid.Limit, f))
		expectThat(t, "it is shown in µs", "["+want[5:]+"] [0.5]", numbersOfText(f.Got), numbersOfText(f.Want))
	}
}

func TestWhichLimitsHoldForPairs(t *testing.T) {
	for _, c := range []struct {
		rule, link, want string
		limit            Limit
	}{
		{"no conditions", "verbs", "40", Limit{}},
		{"all conditions", "verbs", "40", Limit{Link: "verbs", Memory: "device", Engine: "native", Bytes: 100}},
		{"another link", "tcp", "30", Limit{Link: "verbs"}},
		{"on NCCL", record.LinkNCCL, "40", Limit{Engine: "nccl"}},
		{"not on NCCL", "verbs", "30", Limit{Engine: "nccl"}},
		{"another memory", "verbs", "30", Limit{Memory: "host"}},
		{"a larger size", "verbs", "30", Limit{Bytes: 101}},
	} {
		c.limit.Test, c.limit.AtLeast = pairTest, 40
		p := &Profile{Limits: []Limit{{Test: pairTest, AtLeast: 30}, c.limit, {Test: bothWaysTest, AtLeast: 20},
			{Test: loopbackTest, AtLeast: 9}}}
		l := p.PairLimits(c.link, "cuda", 100)
		expectThat(t, c.rule, c.want+" 20 false", l.GBps, l.BothGBps, l.OfPort)
	}
}

func TestLimitWithoutAMeasurementIsUnknown(t *testing.T) {
	for _, c := range []struct {
		rule, want string
		limits     []Limit
	}{
		{"a collective", ":unknown", []Limit{{Test: "reduce", Scope: "global", Nodes: 9}}},
		{"RCCL is only for logs", "", []Limit{{Test: "reduce", Scope: "global", Engine: "rccl"}}},
		{"a block that the nodes can form", ":unknown", []Limit{{Test: "reduce", Scope: "global", MaxNodes: 4}}},
		{"a larger NVLink domain", "", []Limit{{Test: "reduce", Scope: "global", Nodes: 3, Domain: InsideDomain}}},
		{"a larger block", "", []Limit{{Test: "reduce", Scope: "global", Nodes: 3, MaxNodes: 4}}},
		{"latency", ":unknown", []Limit{{Test: latencyTest}}},
		{"another limit judged the pairs", "", []Limit{{Test: pairTest, Link: "tcp"}, {Test: pairTest, Link: "verbs", Memory: "host"}}},
		{"it judged another direction", ":unknown", []Limit{{Test: bothWaysTest, Link: "tcp"}, {Test: pairTest}}},
		{"a tested device", "", []Limit{{Test: loopbackTest, AtLeast: 1}}},
		{"an untested device", ":unknown", []Limit{{Test: "gpu to gpu", AtLeast: 1}}},
		{"a narrow miss warns", "a:warn:39/40 b:warn:39/40", []Limit{{Test: pairTest, AtLeast: 40, LenientBelow: 1 << 20}}},
	} {
		in := Input{Nodes: []string{"a", "b"}, Profile: &Profile{Limits: c.limits}, Table: &pairs.Table{},
			Results: append(loopbacksAt(0, 48), twoRails(39, 48))}
		expectThat(t, c.rule, c.want, foundAs(findingid.Limit, in.forProfile().Findings()...))
	}
	in := Input{Profile: &Profile{Limits: []Limit{{Test: pairTest}}}}
	expectThat(t, "no pairs", ":unknown", foundAs(findingid.Limit, in.forProfile().Findings()...))
	for test, want := range map[string]string{pairTest: "0", bothWaysTest: "0", loopbackTest: "1"} {
		in.Profile.Limits[0] = Limit{Test: test, AtLeast: 0.5}
		expectThat(t, "notes with a limit for "+test, want, len(in.UnusedProfileNotes()))
	}
	in.Results = []record.Result{{Op: naming.WriteLatency, Bytes: 2, Seconds: []float64{3e-6}}}
	latency := &Limit{Test: latencyTest, AtMost: 4, Unit: "µs"}
	expectThat(t, "one measured latency", ":pass:3/4", foundAs(findingid.Limit, in.forProfile().otherLimit(latency)...))
	expectThat(t, "an unmeasured limit shows its value", "[4]", numbersOfText(latency.unmeasured("").Want))
	expectThat(t, "no profile", "[] [] []", new(Input).UnusedProfileNotes(), new(Input).forProfile().Findings(), JudgeBlocks(Input{}))
}

func TestBlocksAgainstALimit(t *testing.T) {
	hosts := strings.Split("abcdefghij", "")
	intra := blockResult(hosts[:2], 8, 1<<30, 400, 410)
	intra.Scope = record.IntraScope
	in := Input{Nodes: hosts, Profile: &Profile{Limits: []Limit{{Test: "all_reduce", Scope: "intra", AtLeast: 300},
		{Test: "all_reduce", Scope: "global", MaxNodes: 2, Bytes: 1 << 30, AtLeast: 100}}},
		Results: []record.Result{intra, blockResult(hosts, 8, 1<<30, 130, 90, 120, 102, 121),
			blockResult(hosts, 8, 2<<30, 200, 200, 200, 200, 200)}} // not the limit's own size
	var got []any
	for _, f := range in.forProfile().Findings() {
		got = append(got, foundAs(findingid.Limit, f), f.Nodes, f.Device.Class == record.GPUs, f.Measured.Ranks)
	}
	expectThat(t, "each node", "a:pass:400/300 [] true 8 b:pass:410/300 [] true 8", got[:8]...)
	expectThat(t, "each block with a problem, and the slowest other",
		":fail:90/100 [c d] false 16 :warn:102/100 [g h] false 16 :pass:120/100 [e f] false 16", got[8:]...)
	expectThat(t, "GB/s and Gb/s of the slowest of three", "[120 960 3]", numbersOfText(in.forProfile().Findings()[4].Got))

	got = nil
	for _, b := range JudgeBlocks(in) {
		got = append(got, b.Hosts, math.Round(b.GBps), b.Failed)
		expectThat(t, "of each block", "all_reduce 100 100 true false",
			b.Op, b.Limit.AtLeast, b.Measured.Limit, b.onNCCL, b.Alike, b.Measured.Test, b.Measured.Op)
	}
	expectThat(t, "all blocks", "[a b] 130 false [c d] 90 true [e f] 120 false [g h] 102 false [i j] 121 false", got...)
	in.Results = []record.Result{blockResult(hosts[:4], 8, 1<<30, 90, 91)}
	expectThat(t, "all miss it alike", "true", JudgeBlocks(in)[0].Alike)
}

func TestPartAndColumnOfAMeasurement(t *testing.T) {
	judged := func(l Limit, hosts ...string) record.Finding {
		return new(Profile).judgeMeasurement(&l, &measurement{result: &record.Result{}, hosts: hosts})
	}
	several, global := judged(Limit{Scope: "intra"}, "a", "b"), judged(Limit{Scope: "global", Bytes: 8}, "a")
	expectThat(t, "only a single node in the intra scope is blamed", "[] [a]", several.Node, several.Nodes, global.Node, global.Nodes)
	expectThat(t, "only a mean has a first size", "0 8", global.Measured.MinBytes, judged(Limit{Mean: true, Bytes: 8}).Measured.MinBytes)
	columns := map[string]bool{}
	for _, l := range []Limit{{}, {Scope: "global"}, {Mean: true}, {Scope: "cross"}, {Domain: InsideDomain}, {Domain: BetweenDomains}} {
		columns[judged(l).Measured.Heading] = true
	}
	expectThat(t, "only the first two share a column", "5", len(columns))
	for bytes, want := range map[int64]string{1021: "1021", 1022: "1024", 1024: "1024", 1025: "1025"} {
		expectThat(t, "a size is rounded by 1/512 at most", want, int64(nominalSize(bytes)))
	}
}

// The description is the key of a limit's column, so it must differ between limits.
func TestDescriptionHasEachConditionOfALimit(t *testing.T) {
	seen := map[string]bool{}
	for l, numbers := range map[Limit]string{
		{}: "[]", {Test: "pair"}: "[]", {Scope: "intra"}: "[]", {Memory: "host"}: "[]", {Engine: "nccl"}: "[]", {Link: "tcp"}: "[]",
		{Domain: InsideDomain}: "[]", {Domain: InsideDomain, NVLS: true}: "[]", {Domain: BetweenDomains}: "[]",
		{Ranks: 1}: "[1]", {Nodes: 1}: "[1]", {MaxNodes: 2}: "[2]", {MaxNodes: 4}: "[2 4]", {Nodes: 3, MaxNodes: 4}: "[3 4]",
		{Nodes: 4, MaxNodes: 4}: "[4]", {Bytes: 1}: "[1]", {Bytes: 1, MaxBytes: 1}: "[1]", {Bytes: 1, MaxBytes: 8}: "[1 8]",
		{Bytes: 1, MaxBytes: 8, Mean: true}: "[1 8]", {Percentile: 99}: "[99]",
	} {
		text := l.describe()
		expectThat(t, text, numbers+" false", numbersOfText(text), seen[text])
		seen[text] = true
	}
}
