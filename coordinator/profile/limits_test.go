package profile

import (
	"slices"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// An intra limit judges each node by its best size.
func TestRates(t *testing.T) {
	p := &Profile{Name: "site", Limits: []Limit{
		{Test: "all_reduce", Scope: record.IntraScope, Bytes: 1 << 20, AtLeast: 10, Unit: "GB/s", Source: "us"},
		{Test: "all_reduce", Scope: record.GlobalScope, Nodes: 8, AtLeast: 10, Unit: "GB/s", Source: "us"},
		{Test: PairTest, AtLeast: 1, Unit: "GB/s", Source: "us"},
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
	if missed := c.CheckProfile("site", found); !missed || c.Verdict != record.Fail ||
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
		c.limit.Test, c.limit.AtLeast = PairTest, 40
		p := &Profile{Limits: []Limit{{Test: PairTest, AtLeast: 30}, c.limit, {Test: BothWaysTest, AtLeast: 20},
			{Test: LoopbackTest, AtLeast: 9}}}
		l := p.PairLimits(c.link, "cuda", 100)
		expectThat(t, c.rule, c.want+" 20 false", l.GBps, l.BothGBps, l.OfPort)
	}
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
		text := l.Describe()
		expectThat(t, text, numbers+" false", numbersOfText(text), seen[text])
		seen[text] = true
	}
}

func TestThresholdsOfALimit(t *testing.T) {
	rate, latency := Limit{AtLeast: 400, Unit: "Gb/s"}, Limit{Test: LatencyTest, AtMost: 4, Unit: "µs"}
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

// nccl-tests can repeat only a collective in GPU memory.
func TestCollectiveInGPUMemoryKeepsItsSizeAndRanks(t *testing.T) {
	for memory, want := range map[string]string{"cuda": "all_reduce 1024 8 false", "host": "0 0 false"} {
		var m record.Measured
		SetCollective(&m, &record.Result{Op: "all_reduce", Memory: memory, Bytes: 1024, Ranks: 8}, 1)
		expectValues(t, want, m.Op, m.Bytes, m.Ranks, m.Network)
	}
}

// A node is judged by the best test of its worst port.
func TestKnownLimitsOfPorts(t *testing.T) {
	p := &Profile{WarnPercent: new(0.0), MaxOversubscription: 3,
		Limits: []Limit{{Test: PairTest, AtLeast: 40, Unit: "GB/s"}, {Test: BothWaysTest, AtLeast: 240, Unit: "Gb/s"}}}
	l := &p.Limits[0]
	expect := func(want string, results ...record.Result) {
		t.Helper()
		expectValues(t, want, valuesOf(p.portFindings(l, results)), len(p.NarrowMisses(results)))
	}
	expect("[a:pass:41/40 b:pass:41/40] 0", twoRails(45, 20), twoRails(10, 41))
	wrong, broken, both := twoRails(50, 50), twoRails(50, 50), twoRails(50, 50)
	wrong.Wrong, broken.Error, both.Root = new(int64(1)), "lost", nil
	expect("[a:fail:39/40 b:fail:39/40] 0", twoRails(39, 45), wrong, broken, both)
	onePortOnB := twoRails(22, 21, "x:1", "y:1", "z:1", "z:1")
	expect("[a:fail:21/40 b:fail:21/40] 0", onePortOnB)
	l.Percent.Port = 80
	expect("[a:fail:21/40 b:pass:42/40] 0", onePortOnB)
	l.LenientBelow = 1e6
	expect("[a:fail:39/40 b:fail:39/40] 0", twoRails(39, 45))
	expectValues(t, "1000000", record.PairMessageBytes([]record.Result{twoRails(1, 1), {Scope: record.PairScope, Bytes: 8}, {Bytes: 1e9}}))
	l.LenientBelow++
	expect("[a:warn:38.1/40 b:warn:38.1/40] 2", twoRails(38.1, 45))
	expect("[a:fail:37.9/40 b:fail:37.9/40] 0", twoRails(37.9, 45))
	expect("[a:pass:41/40 b:pass:41/40] 0", twoRails(41, 45))
	small, large := p.PairLimits("", "", 1e6), p.PairLimits("", "", 1e6+1)
	expectValues(t, "38 40 30 true 3", small.GBps, large.GBps, small.BothGBps, small.OfPort, small.Oversubscription)
	expectValues(t, "true false false", p.LimitsPairs(), (&Profile{Limits: p.Limits[1:]}).LimitsPairs(), (*Profile)(nil).LimitsPairs())

	logged := func(percentile int, stated *record.Stated) float64 {
		r := record.Result{Op: naming.WriteLatency, Bytes: 2, Seconds: []float64{3}, Stated: stated}
		return (&Limit{Test: LatencyTest, Percentile: percentile}).portMeasurements(&r)[0].value
	}
	stated := &record.Stated{P99: new(9.0)}
	expectValues(t, "3 9 3 3", logged(50, stated), logged(99, stated), logged(99, nil), logged(99, &record.Stated{}))
}

func TestMeasuredLatencyIsInMicroseconds(t *testing.T) {
	m := (&Limit{AtMost: 4, Unit: "µs"}).measured(3e-6)
	expectValues(t, "3 4 true", m.Value, m.Limit, m.AtMost)
}
