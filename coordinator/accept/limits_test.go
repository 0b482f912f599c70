package accept

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// A limit is learned from what it will judge: each node's bandwidth, not the iterations of the slowest node.
func TestLearnWhatIsJudged(t *testing.T) {
	intra := record.Result{Op: "all_reduce", Scope: "intra", Engine: "native", Memory: "host", Link: "memory", Ranks: 2, Groups: 2, Nodes: 2,
		Bytes: 1 << 20,
		Hosts: []string{"a", "b"}, Run: "x", Source: "test", RankP50: []float64{1e-4, 1e-4, 1.02e-4, 1e-4}}
	for i := range 20 {
		intra.Seconds = append(intra.Seconds, 1e-4*float64(1+i)) // the slower of both nodes, with noise
	}
	p, warnings, err := profile.Learn("x", []record.Result{intra}, profile.DefaultMargin)
	if err != nil || len(warnings) > 0 || p.Limits[0].AtLeast < 9.7 || p.Limits[0].AtLeast > 9.9 {
		t.Fatalf("%+v, %q, %v; want 5 %% below 10.5 and 10.3 GB/s", p, warnings, err)
	}
	for _, f := range (&Input{Nodes: intra.Hosts, Profile: p, Results: []record.Result{intra}}).forProfile().Findings() {
		if f.Verdict == record.Fail {
			t.Errorf("its own measurements fail it: %+v", f)
		}
	}
	// If the nodes differ widely, the limit is half of the median, with a warning.
	intra.RankP50[2] = 1e-3
	p, warnings, err = profile.Learn("x", []record.Result{intra}, profile.DefaultMargin)
	if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "noisy") ||
		!strings.Contains(warnings[0], "50 % below") || !strings.Contains(warnings[0], "idle machine") {
		t.Errorf("%+v, %q, %v; want a warning", p, warnings, err)
	}
	// With one global result, its confidence interval counts. Several results that agree give a tight limit.
	global := intra
	global.Scope, global.Link, global.Ranks, global.Groups = "global", "tcp", 4, 1
	if _, warnings, err = profile.Learn("x", []record.Result{global}, profile.DefaultMargin); err != nil || len(warnings) != 1 ||
		!strings.Contains(warnings[0], "the only measurement") {
		t.Errorf("%q, %v; want a warning about one noisy measurement", warnings, err)
	}
	for i := range global.Seconds {
		global.Seconds[i] = 1e-4 * (1 + 0.02*float64(i%2))
	}
	if p, warnings, err = profile.Learn("x", []record.Result{global, global, global}, profile.DefaultMargin); err != nil ||
		len(warnings) > 0 || p.Limits[0].AtLeast < 14.7 || p.Limits[0].AtLeast > 15 {
		t.Errorf("%+v, %q, %v; want 5 %% below 15.6 GB/s", p, warnings, err)
	}
}

func TestLearn(t *testing.T) {
	var rs []record.Result
	for _, n := range []int64{1 << 20, 64 << 20} {
		r := record.Result{Op: "all_reduce", Scope: "intra", Engine: "native", Memory: "host", Link: "memory",
			Ranks: 2, Groups: 2, Nodes: 2, Bytes: n, Hosts: []string{"a", "b"}, Run: "x", Source: "test"}
		for range 10 {
			r.Seconds = append(r.Seconds, float64(n)/1e10)
		}
		r.RankP50 = []float64{r.Seconds[0], r.Seconds[0], r.Seconds[0], r.Seconds[0]}
		rs = append(rs, r)
	}
	rs = append(rs, record.Result{Op: "broadcast", Scope: record.PairScope, Memory: "host", Link: "tcp", Root: new(int), Ranks: 2, Groups: 1,
		Nodes: 2, Bytes: 1 << 20, Pairs: []record.Pair{{A: 0, B: 1}}, Hosts: []string{"a", "b"}, RankP50: []float64{1e-3, 1e-3},
		Seconds: []float64{1e-3}})
	p, warnings, err := profile.Learn("mine", rs, profile.DefaultMargin)
	if err != nil || len(warnings) > 0 {
		t.Fatal(err)
	}
	text, err := p.YAML()
	if err != nil {
		t.Fatal(err)
	}
	q, err := profile.Parse(strings.NewReader(string(text)), "learned")
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	if len(q.Limits) != 2 || q.Limits[0].AtLeast != 9.5 || q.Limits[0].Bytes != 64<<20 || q.Limits[1].Test != "pair" ||
		q.Limits[1].AtLeast < 0.99 || q.Limits[1].AtLeast > 1 {
		t.Errorf("%s", text)
	}
	if wide, _, err := profile.Learn("wide", rs, 0.7); err != nil || wide.Limits[0].AtLeast != 3 {
		t.Errorf("with a margin of 70 %%: %+v, %v; want 3 of 10 GB/s", wide.Limits, err)
	}
	// The results that a profile was learned from pass it. A node that is 10 % slower fails.
	in := Input{Nodes: []string{"a", "b"}, Profile: q, Results: rs[:2]}
	for _, f := range in.forProfile().Findings() {
		if f.Verdict == record.Fail {
			t.Errorf("%+v", f)
		}
	}
	rs[1].RankP50[3] *= 1.1
	if rep := Judge(in); rep.Nodes[0].Verdict == record.Fail || rep.Nodes[1].Verdict != record.Fail {
		t.Errorf("%s and %s; want b to fail", rep.Nodes[0].Verdict, rep.Nodes[1].Verdict)
	}
	if _, _, err := profile.Learn("x", nil, profile.DefaultMargin); !errors.Is(err, profile.ErrInvalid) {
		t.Errorf("no results: %v", err)
	}
}

func TestLimitWithoutAMeasurementIsUnknown(t *testing.T) {
	for _, c := range []struct {
		rule, want string
		limits     []profile.Limit
	}{
		{"a collective", ":unknown", []profile.Limit{{Test: "reduce", Scope: "global", Nodes: 9}}},
		{"RCCL is only for logs", "", []profile.Limit{{Test: "reduce", Scope: "global", Engine: "rccl"}}},
		{"a block that the nodes can form", ":unknown", []profile.Limit{{Test: "reduce", Scope: "global", MaxNodes: 4}}},
		{"a larger NVLink domain", "", []profile.Limit{{Test: "reduce", Scope: "global", Nodes: 3, Domain: profile.InsideDomain}}},
		{"a larger block", "", []profile.Limit{{Test: "reduce", Scope: "global", Nodes: 3, MaxNodes: 4}}},
		{"latency", ":unknown", []profile.Limit{{Test: profile.LatencyTest}}},
		{"another limit judged the pairs", "",
			[]profile.Limit{{Test: profile.PairTest, Link: "tcp"}, {Test: profile.PairTest, Link: "verbs", Memory: "host"}}},
		{"it judged another direction", ":unknown", []profile.Limit{{Test: profile.BothWaysTest, Link: "tcp"}, {Test: profile.PairTest}}},
		{"a tested device", "", []profile.Limit{{Test: profile.LoopbackTest, AtLeast: 1}}},
		{"an untested device", ":unknown", []profile.Limit{{Test: "gpu to gpu", AtLeast: 1}}},
		{"a narrow miss warns", "a:warn:39/40 b:warn:39/40", []profile.Limit{{Test: profile.PairTest, AtLeast: 40, LenientBelow: 1 << 20}}},
	} {
		in := Input{Nodes: []string{"a", "b"}, Profile: &profile.Profile{Limits: c.limits}, Table: &pairs.Table{},
			Results: append(loopbacksAt(0, 48), twoRails(39, 48))}
		expectThat(t, c.rule, c.want, foundAs(findingid.Limit, in.forProfile().Findings()...))
	}
	in := Input{Profile: &profile.Profile{Limits: []profile.Limit{{Test: profile.PairTest}}}}
	expectThat(t, "no pairs", ":unknown", foundAs(findingid.Limit, in.forProfile().Findings()...))
	for test, want := range map[string]string{profile.PairTest: "0", profile.BothWaysTest: "0", profile.LoopbackTest: "1"} {
		in.Profile.Limits[0] = profile.Limit{Test: test, AtLeast: 0.5}
		expectThat(t, "notes with a limit for "+test, want, len(in.UnusedProfileNotes()))
	}
	in.Results = []record.Result{{Op: naming.WriteLatency, Bytes: 2, Seconds: []float64{3e-6}}}
	in.Profile.Limits[0] = profile.Limit{Test: profile.LatencyTest, AtMost: 4, Unit: "µs"}
	expectThat(t, "one measured latency", ":pass:3/4", foundAs(findingid.Limit, in.forProfile().Findings()...))
	in.Results = nil
	expectThat(t, "an unmeasured limit shows its value", "[4]", numbersOfText(in.forProfile().Findings()[0].Want))
	expectThat(t, "no profile", "[] [] []", new(Input).UnusedProfileNotes(), new(Input).forProfile().Findings(), JudgeBlocks(Input{}))
}

func TestBlocksAgainstALimit(t *testing.T) {
	hosts := strings.Split("abcdefghij", "")
	intra := blockResult(hosts[:2], 8, 1<<30, 400, 410)
	intra.Scope = record.IntraScope
	in := Input{Nodes: hosts, Profile: &profile.Profile{Limits: []profile.Limit{{Test: "all_reduce", Scope: "intra", AtLeast: 300},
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

func subjectsWith(v record.Verdict, found []record.Finding) (out []string) {
	for _, f := range found {
		if f.Verdict == v {
			out = append(out, strings.TrimSpace(f.Node+" "+f.Subject))
		}
	}
	return out
}

// A limit for two nodes judges each block by its mean and names the slow one. It does not judge the whole set.
func TestLimitForTwoNodes(t *testing.T) {
	in := Input{Nodes: strings.Fields("a b c d e f"), Profile: builtin(t, "hgx-h100-roce")}
	for i, gbps := range []float64{436.9, 443.7, 465.9, 479.3, 487.1} {
		in.Results = append(in.Results, blockResult(in.Nodes, 8, 1<<(30+i), gbps, 0.9*gbps, gbps))
	}
	in.Results = append(in.Results, blockResult(in.Nodes, 8, 8<<30, 330))
	want := []string{"all_reduce, global, device, nccl, 16 ranks, 2 nodes, mean of 1 GiB to 16 GiB over c, d"}
	if got := subjectsWith(record.Fail, in.forProfile().Findings()); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	failed := slices.DeleteFunc(JudgeBlocks(in), func(b Block) bool { return !b.Failed })
	if len(failed) != 1 || !slices.Equal(failed[0].Hosts, []string{"c", "d"}) {
		t.Errorf("failed blocks: %+v", failed)
	}
}

// Without the new keys, nodes and bytes are minima, and the limit is for the whole set.
func TestStoredLimitKeepsItsMeaning(t *testing.T) {
	p := &profile.Profile{Limits: []profile.Limit{{Test: "all_reduce", Scope: record.GlobalScope, Nodes: 2, Bytes: 1 << 20, AtLeast: 100,
		Unit: "GB/s"}}}
	hosts := strings.Fields("a b c d")
	for gbps, want := range map[float64]record.Verdict{90: record.Fail, 102: record.Warn, 110: record.Pass} {
		in := Input{Nodes: hosts, Profile: p, Results: []record.Result{blockResult(hosts, 8, 1<<30, 1, 1), blockResult(hosts, 8, 1<<30, gbps)}}
		if got := verdictsOf(in.forProfile().Findings()); !slices.Equal(got, []record.Verdict{want}) {
			t.Errorf("%g GB/s: %v, want %s", gbps, got, want)
		}
	}
}

func TestRack(t *testing.T) {
	for _, c := range []struct {
		name, transports string
		gbps             float64
		want             []string // what the subjects of the failures contain
	}{
		{"healthy", "P2P/MNNVL × 32", 835, nil},
		{"half speed", "P2P/MNNVL × 32", 417, []string{"inside an NVLink domain, with NVLS", "inside an NVLink domain"}},
		{"over the NICs", "NET/IB/0/GDRDMA × 8, P2P/CUMEM × 24", 190, []string{"with NVLS", "inside an NVLink domain", "NVLink between nodes"}},
	} {
		in := Input{Profile: builtin(t, "gb200-nvl72")}
		for n := range 18 {
			in.Nodes = append(in.Nodes, fmt.Sprint("tray", n))
			fabric := &record.Fabric{State: record.FabricCompleted, ClusterUUID: "ab-cd", CliqueID: new(7)}
			in.Topologies = append(in.Topologies, record.Topology{Node: in.Nodes[n], GPUs: []record.GPU{{Fabric: fabric}}})
		}
		r := blockResult(in.Nodes, 4, 8<<30, c.gbps)
		r.Effective = map[string]string{record.NCCLTransports: c.transports}
		in.Results = []record.Result{r}
		found := in.forProfile().Findings()
		if got := subjectsWith(record.Fail, found); !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
		if got := subjectsWith(record.Warn, found); len(got) > 0 {
			t.Errorf("%s: warnings %q", c.name, got)
		}
	}
}

// Only the node whose port is slow with every partner misses a limit on latency.
func TestPairLatency(t *testing.T) {
	in := Input{Nodes: strings.Fields("a b c"), Profile: builtin(t, "hgx-h100-ndr")}
	for _, pair := range []record.Pair{{A: 0, B: 1}, {A: 0, B: 2}, {A: 1, B: 2}} {
		p99 := 3e-6
		if pair.B == 2 {
			p99 = 6e-6
		}
		in.Results = append(in.Results, record.Result{Op: "write_lat", Scope: record.PairScope, Link: record.LinkVerbs, Bytes: 8,
			Memory: record.MemoryHost, Hosts: in.Nodes, Pairs: []record.Pair{pair}, RankP50: []float64{2e-6, 2e-6}, RankP99: []float64{p99, p99}})
	}
	found := in.forProfile().Findings()
	if got := subjectsWith(record.Fail, found); !slices.Equal(got, []string{"c pair latency, verbs, p99"}) {
		t.Errorf("failures: %q", got)
	}
	if got := subjectsWith(record.Pass, found); len(got) != 2 {
		t.Errorf("passes: %q", got)
	}
}

// Missing NVLS within the nodes is not a slow part, so their collective between nodes gets a cause of its own.
func TestCausesOfTwoMissedLimits(t *testing.T) {
	limit := func(scope string, gbps float64, nvls bool) profile.Limit {
		return profile.Limit{Test: "all_reduce", Scope: scope, NVLS: nvls, AtLeast: gbps, Unit: "GB/s"}
	}
	causes := func(within float64) string {
		in, count := cluster(5, 1, nil, nil), map[reason]int{}
		in.Profile = &profile.Profile{Limits: []profile.Limit{limit(record.IntraScope, 450, true), limit(record.IntraScope, 330, false),
			limit(record.GlobalScope, 300, false)}}
		in.Results = []record.Result{blockResult(in.Nodes, 8, 1<<30, within, 480, 480, 480, 480), blockResult(in.Nodes, 8, 1<<30, 200)}
		in.Results[0].Scope, in.Results[0].Blocks = record.IntraScope, nil
		failed := slices.DeleteFunc(in.forProfile().Findings(), func(f record.Finding) bool { return f.Verdict != record.Fail })
		for _, c := range in.diagnoseCollectives(failed) {
			count[c.cause]++
		}
		return fmt.Sprint(count[missingNVLS], "+", count[ncclOrFabric])
	}
	expectValues(t, "0+1 1+1 0+0", causes(451), causes(331), causes(329))
}
