package profile

import (
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

func TestWhichTestOfPortsAResultIs(t *testing.T) {
	const lat, bw, pair = naming.WriteLatency, naming.WriteBandwidth, record.PairScope
	for _, c := range []struct {
		rule, want string
		result     record.Result
	}{
		{"the largest latency test", LatencyTest, record.Result{Op: lat, Bytes: 64}},
		{"a larger one", "", record.Result{Op: lat, Bytes: 65}},
		{"latency within a node", "", record.Result{Op: lat, Scope: "intra", Bytes: 8}},
		{"small messages of a pair", "", record.Result{Op: "sendrecv", Scope: pair, Bytes: 64}},
		{"a pair without a sender", BothWaysTest, record.Result{Op: "sendrecv", Scope: pair, Bytes: 65}},
		{"a pair with a sender", PairTest, record.Result{Op: "broadcast", Scope: pair, Bytes: 65, Root: new(1)}},
		{"perftest", PairTest, record.Result{Op: bw, Bytes: 2}},
		{"perftest -b", BothWaysTest, record.Result{Op: bw, Config: map[string]string{"bidirectional": "true"}}},
		{"perftest within a node", LoopbackTest, record.Result{Op: bw, Scope: "intra"}},
	} {
		expectThat(t, c.rule, c.want, portTest(&c.result))
	}
}

func TestWorstPortOfANodeIsNamed(t *testing.T) {
	judged := func(l Limit, results ...record.Result) (out []any) {
		for _, f := range new(Profile).portFindings(&l, results) {
			out = append(out, foundAs(findingid.Limit, f), f.Device)
		}
		return out
	}
	rails := func(first, second float64) record.Result { return twoRails(first, second, "w:1", "x:1", "y:1", "z:1") }
	l := Limit{Test: PairTest, AtLeast: 40, Percent: Share{Port: 80}}
	expectThat(t, "the second rail", "a:fail:30/40 x:1 b:fail:30/40 z:1", judged(l, rails(48, 30), rails(20, 25))...)
	back := rails(20, 48)
	back.Root = new(1)
	expectThat(t, "one direction does not excuse the other", "a:fail:20/40 w:1 b:fail:20/40 y:1", judged(l, rails(48, 48), back)...)
	back.Root, back.Pairs = new(0), []record.Pair{{A: 1}, {A: 1, Rail: 1}}
	expectThat(t, "nor with the ends swapped", "a:fail:20/40 w:1 b:fail:20/40 y:1", judged(l, rails(48, 48), back)...)
	back.Verbs = &record.Verbs{Rails: []string{"w:1", "y:1"}}
	expectThat(t, "only the first rail is named", "b:fail:20/40 y:1 a:fail:20/40 w:1", judged(l, back)...)
	back.Verbs = nil
	expectThat(t, "unnamed ports are not shared", "b:fail:20/40 a:fail:20/40", judged(l, back)...)
	back.RankP50 = back.RankP50[1:]
	expectThat(t, "a time is missing", "", judged(l, back)...)
	expectThat(t, "another link", "", judged(Limit{Test: PairTest, Link: "tcp"}, rails(1, 1))...)

	fast := rails(1, 1)
	fast.Op, fast.Bytes, fast.Root = naming.WriteLatency, 8, nil
	fast.RankP50, fast.RankP99 = []float64{1e-6, 2e-6, 3e-6, 1e-6}, []float64{1e-6, 7e-6, 5e-6, 1e-6}
	slow := fast
	slow.RankP50 = []float64{9e-6, 9e-6, 0, 0}
	l = Limit{Test: LatencyTest, AtMost: 4, Unit: "µs"}
	expectThat(t, "latency with the best partner", "a:pass:3/4 x:1 b:pass:3/4 z:1", judged(l, slow, fast, slow)...)
	l.Percentile = 99
	expectThat(t, "its tail", "a:fail:7/4 w:1 b:fail:7/4 y:1", judged(l, fast)...)
}

func TestPerftestLogsAgainstALenientLimit(t *testing.T) {
	row := func(run string, bytes int64, seconds ...float64) record.Result {
		return record.Result{Run: run, Op: naming.WriteBandwidth, Bytes: bytes, Seconds: seconds}
	}
	judged := func(rows ...record.Result) string {
		return foundAs(findingid.Limit, new(Profile).portFindings(&Limit{Test: PairTest, AtLeast: 40, LenientBelow: 50e9}, rows)...)
	}
	expectThat(t, "each run by itself; 5 % below warns", ":warn:38/40 :fail:0.5/40", judged(row("x", 38e9, 9, 1, 0.5), row("y", 1e9, 2)))
	expectThat(t, "large messages were no faster", ":fail:38/40", judged(row("x", 38e9, 1), row("x", 50e9, 2), row("x", 1e9, 1)))
	expectThat(t, "no time, or no data", "", judged(row("x", 1e9), row("x", 1e9, 0), row("y", 0, 1)))
	p, inBand := &Profile{Limits: []Limit{{Test: PairTest, AtLeast: 40, LenientBelow: 1e6}}}, []record.Result{twoRails(41, 41)}
	expectThat(t, "no lenience, no narrow miss", "[] []", p.NarrowMisses(inBand), (*Profile)(nil).NarrowMisses(inBand))
}
