package accept

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// sharedLetters returns a letter for each finding: it is shared, sets its node apart, or is not a failure.
func sharedLetters(in Input) (letters string) {
	s := in.newSharing(in.Findings)
	for _, f := range in.Findings {
		switch {
		case s.has(&f):
			letters += "s"
		case s.setsApart(f):
			letters += "a"
		default:
			letters += "."
		}
	}
	return letters
}

// ratesOf returns a finding for each node against a limit of 200 GB/s.
func ratesOf(device string, gbps ...float64) (found []record.Finding) {
	for i, v := range gbps {
		f := record.Finding{ID: findingid.Limit, Verdict: record.Pass, Node: fmt.Sprint("n", i), Device: record.Device{Name: device},
			Subject: profile.LoopbackTest, Measured: record.Measured{Test: profile.LoopbackTest, Unit: "GB/s", Value: v, Limit: 200}}
		if v < 200 {
			f.Verdict = record.Fail
		}
		found = append(found, f)
	}
	return found
}

// Most nodes share a miss within 5 % of their median. Among few or noisy ones, that is 25 % of the better ones.
func TestThresholdsOfASharedMiss(t *testing.T) {
	for want, found := range map[string][]record.Finding{
		"a": ratesOf("", 100), "aa..": ratesOf("", 189, 189, 200, 200), "sss..": ratesOf("", 189, 189, 189, 200, 200),
		"ssssa": ratesOf("", 100, 100, 100, 95.1, 94.9), "sssa": ratesOf("", 100, 90, 75.1, 74.9), "sssaa": ratesOf("", 120, 100, 76, 74, 50),
		"aa.":       ratesOf("", 100, 0, 200),
		"ssssssssa": slices.Concat(ratesOf("x", 100, 100, 100), ratesOf("y", 100, 100, 100), ratesOf("z", 92, 69.1, 68.9)),
	} {
		expectValues(t, want, sharedLetters(Input{Findings: found}))
	}
	changed := func(found []record.Finding, change func(*record.Finding)) Input {
		for i := range found {
			change(&found[i])
		}
		return Input{Findings: found, Table: &pairs.Table{Nodes: make([]string, 6)}}
	}
	three := func(change func(*record.Finding)) string {
		return sharedLetters(changed(ratesOf("", 75, 99, 101), change))
	}
	expectValues(t, "ssa", three(func(f *record.Finding) { f.Measured.AtMost, f.Measured.Limit = true, 50 }))
	expectValues(t, "aaa", three(func(f *record.Finding) { f.Measured.Network = true })) // three of the six that were paired
	expectValues(t, "aaa", three(func(f *record.Finding) { f.ID = findingid.GPUMemory }))
	for together, want := range map[int]string{1: "ass", 2: "aaa", 3: "aaa", 4: "sss"} {
		expectValues(t, want, three(func(f *record.Finding) { f.Nodes = make([]string, together) }))
	}
	alike := func(gbps ...float64) (all []bool) {
		blocks := []Block{{Hosts: []string{"of another size"}, GBps: 1, Measured: record.Measured{Limit: 1}}}
		for i, v := range gbps {
			blocks = append(blocks, Block{GBps: v * float64(i+1), Failed: v < 110, Measured: record.Measured{Limit: 110 * float64(i+1)}})
		}
		markAlike(blocks)
		for _, b := range blocks[1:] {
			all = append(all, b.Alike)
		}
		return all
	}
	expectValues(t, "[true true false] [false false]", alike(100, 75.1, 74.9), alike(110, 109))
}

// Two nodes of four are most, if a third did not answer. A hardware error is never shared.
func TestSilentNodesAreNotCounted(t *testing.T) {
	letters := func(id, ofThird string, v record.Verdict) string {
		return sharedLetters(Input{Findings: []record.Finding{finding("a", id, "", ""), finding("b", id, "", ""),
			{Node: "c", ID: ofThird, Verdict: v}, {Node: "c", ID: id}, {Node: "d", ID: id}, {ID: id}}})
	}
	const acs = findingid.PCIeACS
	expectValues(t, "ssa... ssa...", letters(acs, findingid.Member, record.Fail), letters(acs, findingid.NodeAnswer, record.Fail))
	expectValues(t, "aa.... aaa...", letters(acs, findingid.Member, record.Pass), letters(acs, findingid.GPUMemory, record.Fail))
	expectValues(t, "aaa...", letters(findingid.GPUMemory, findingid.Member, record.Fail))
	for id, want := range map[string]Status{findingid.Member: Unverified, findingid.NodeAnswer: Unverified, acs: Failed} {
		found := []record.Finding{finding("", id, "", ""), finding("c", id, "", ""),
			finding("a", findingid.GPUMemory, "", ""), finding("b", findingid.GPUMemory, "", "")}
		all := CheckStatuses(found, nil, nil)
		expectValues(t, "3 "+string(want), len(all), all[2].Status)
	}
	all := CheckStatuses([]record.Finding{{Node: "a", Verdict: record.Pass}, {Node: "b", Verdict: record.Pass},
		{Node: "b", ID: findingid.MemlockRegister, Verdict: record.Unknown}}, nil, nil)
	expectValues(t, "passed unverified", all[0].Status, all[1].Status)
}

func TestKnownCoverage(t *testing.T) {
	global := func(op string, nodes int) profile.Limit {
		return profile.Limit{Test: op, Scope: record.GlobalScope, Engine: record.NCCLEngine, Nodes: nodes, AtLeast: 1, Unit: "GB/s"}
	}
	coverage := func(nodes int, more profile.Limit) string {
		in := passingNodes(nodes)
		in.Profile = &profile.Profile{Limits: []profile.Limit{more, {Test: profile.LoopbackTest, AtLeast: 1, Unit: "GB/s"}, global("alltoall", 9),
			{Test: "reduce", Scope: record.GlobalScope, Engine: record.RCCLEngine}}}
		in.Results = []record.Result{loopbackResult(in.Nodes[0], "mlx5_0:1", "host", 392, 400)}
		if c := Judge(in).Coverage; c != nil {
			return fmt.Sprint(c.Judged, "/", c.Limits, "/", in.Profile.LimitsOnNCCL())
		}
		return "all"
	}
	expectValues(t, "1/4/2 all 1/4/2", coverage(2, global("gather", 2)), coverage(2, global("gather", 3)), coverage(1, global("gather", 3)))
	expectValues(t, "1/4/1 1/4/1", coverage(2, profile.Limit{Test: profile.PairTest, AtLeast: 1}),
		coverage(2, profile.Limit{Test: profile.LatencyTest, AtMost: 1}))
}

func TestAnyIncompleteStagePassesNoNode(t *testing.T) {
	for want, stages := range map[string][]Stage{
		"pp pass false": {{Name: DeviceStage, NA: true}, {Ran: true}}, "uu unknown true": {{Name: "first"}, {Ran: true}},
	} {
		in := passingNodes(3)
		in.Stages, in.Partners = stages, in.Nodes[2:]
		r := Judge(in)
		expectValues(t, want, statusLetters(r), r.Verdict, r.Conclusion.Incomplete)
		expectValues(t, fmt.Sprintf("3 [%s]", r.Verdict), len(r.Verdicts()), verdictsOf(r.Verdicts()))
	}
}

func TestKnownFindingsOfCulprits(t *testing.T) {
	for kind, want := range map[pairs.Kind]string{
		pairs.Leaf: "[a:fail:20/45 b:fail:20/45 :fail:20/45]", pairs.Path: "[a:warn:20/45 b:warn:20/45 :fail:20/45]",
		pairs.Undecided: "[a:unknown:20/45 b:unknown:20/45]", pairs.All: "[a:fail:20/45 b:fail:20/45 c:fail:20/45]",
	} {
		c := pairs.Culprit{Kind: kind, Nodes: []string{"a", "b"}, Verdict: record.Fail, GBps: 20, Want: 45, Why: []string{"slow"}}
		expectValues(t, want, valuesOf(PairFindings([]string{"a", "b", "c"}, &pairs.Report{Culprits: []pairs.Culprit{c}})))
	}
	expectValues(t, "[b:unknown a:pass]", valuesOf(PairFindings(nil, &pairs.Report{Cleared: []string{"a"}, Unmeasured: []string{"b"}})))
	expectValues(t, "0 0", measuredOf(&pairs.Culprit{GBps: pairs.FailedGBps}).Value, measuredOf(&pairs.Culprit{GBps: 1, Wrong: true}).Value)

	// A port that cannot use GPU memory fails, and excuses the pairs that failed with it.
	r := twoRails(1, 1)
	r.Error, r.PortFaults = "refused", []record.PortFault{{Node: 0}, {Node: 1}, {Node: 2}}
	in := Input{Results: []record.Result{r, {Error: "lost"}}, Table: &pairs.Table{Nodes: r.Hosts}, Pairs: &pairs.Report{Cleared: []string{"a"}}}
	expectValues(t, "[b:fail] [:unknown]", valuesOf(in.gpuMemoryFindings()), valuesOf(in.validationFindings()))
	verdict := func(kind pairs.Kind, gbps float64, wrong bool) record.Verdict {
		in.Pairs.Culprits = []pairs.Culprit{{Kind: kind, GBps: gbps, Wrong: wrong, Verdict: record.Fail}}
		return in.pairsWithoutGPUFaults().Culprits[0].Verdict
	}
	expectValues(t, "unknown unknown", verdict(pairs.All, 0, false), verdict(pairs.Leaf, pairs.FailedGBps, false))
	expectValues(t, "fail fail fail", verdict(pairs.All, 1, false), verdict(pairs.All, 0, true), verdict(pairs.Port, 0, false))
}

// Four ranks that reduce 2 GB in 30 ms have a busbw of 100 GB/s.
func TestKnownPeers(t *testing.T) {
	r := record.Result{Op: "all_reduce", Scope: record.IntraScope, Ranks: 4, Groups: 5, Bytes: 2e9, Hosts: strings.Split("abcde", ""),
		RankP50: slices.Repeat([]float64{0.03}, 20)}
	r.RankP50[14] = 0.06
	found := func() []record.Finding { return (&Input{Results: []record.Result{r, r}}).peerFindings() }
	expectValues(t, "[c:pass:100/95 d:fail:50/95 e:pass:100/95]", valuesOf(found()[2:5]))
	r.Scope, r.Hosts = record.BlockScope, strings.Split("abcdefghij", "")
	r.Blocks = [][]int{{0, 1}, {2, 3}, {4, 5}, {6, 7}, {8, 9}}
	expectValues(t, "[:warn] [g h] [i j]", valuesOf(found()), found()[0].Nodes, blockHosts(&r, 4))
	r.Blocks = [][]int{3: {9, 0}}
	expectValues(t, "[j a]", found()[0].Nodes)
	r.Error = "lost"
	expectValues(t, "[]", found())
	r.Error, r.Scope = "", record.CrossScope
	expectValues(t, "[]", found())
}

func TestKnownComputeRates(t *testing.T) {
	var log BurnLog
	for i := range 30 {
		for _, r := range []BurnReading{{Node: "a", GFLOPS: 50e3}, {Node: "b", GFLOPS: 40e3 + 100*float64(i)}, {Node: "c", Kind: "other"},
			{Node: "d", Kind: "other", GFLOPS: 1e3}} {
			r.After = time.Duration(i) * 3 * time.Second
			log.Add(r)
		}
	}
	expectValues(t, "[a:pass a:pass:50/45 b:pass b:fail:40.4/45 c:pass c:unknown d:pass d:pass:1/0]", valuesOf(log.Findings()))
}

func TestConditionsOfADeviceLimit(t *testing.T) {
	p := &profile.Profile{NICs: &profile.NICs{Gbps: 400}, Limits: []profile.Limit{{Test: profile.LoopbackTest},
		{Test: profile.LoopbackTest, Memory: "device", Bytes: 8 << 20, AtLeast: 40, Unit: "GB/s"}}}
	judged := func(r record.Result) string {
		results := []record.Result{{}, r}
		return fmt.Sprint(valuesOf(Devices(p, results)), SuspectDevices(p, results))
	}
	port := func(memory string, gbps, line float64) record.Result {
		return loopbackResult("a", "mlx5_0:1", memory, 8*gbps, line)
	}
	expectValues(t, "[a:fail:39.9/40] [1] [a:warn:40.1/40] [1]", judged(port("cuda", 39.9, 381)), judged(port("cuda", 40.1, 400)))
	expectValues(t, "[a:warn:41.9/40] [1] [a:pass:42.1/40] []", judged(port("cuda", 41.9, 400)), judged(port("cuda", 42.1, 400)))
	small, broken := port("cuda", 48, 400), port("cuda", 48, 400)
	small.Bytes, broken.Error = small.Bytes-1, "lost"
	for _, r := range []record.Result{port("cuda", 48, 379), port("host", 48, 400), small} {
		expectValues(t, "true", p.DeviceLimit(&r) == nil)
	}
	expectValues(t, "[a:unknown] []", judged(broken))
	for want, node := range map[string]record.Topology{
		"false [:n/a :n/a]": {NICs: []record.NIC{{}}}, "true [:n/a :unknown]": {GPUs: []record.GPU{{}}},
		"true [:unknown :n/a]": {NICs: []record.NIC{{RDMA: true}}}, "true [:unknown :unknown]": {NoNICs: "unread", NoGPUs: "unread"},
	} {
		in := Input{Topologies: []record.Topology{node}}
		expectValues(t, want, HaveDevices(in.Topologies), valuesOf(in.untestedDevices()))
	}
}

func TestLeavesThatAreGivenComeFirst(t *testing.T) {
	in := Input{Profile: &profile.Profile{MaxOversubscription: 1.05}, Pairs: &pairs.Report{Sharing: &pairs.Sharing{}}}
	in.Pairs.Sharing.Groups = []pairs.Group{{Nodes: []string{"a"}}, {Nodes: []string{"b", "c"}}}
	expectValues(t, "{1.05 map[a:1 b:2 c:2]}", in.fabric())
	in.Table, in.MaxOversubscription = &pairs.Table{Nodes: []string{"a", "b", "c", "d"}, Leaf: []string{"x", "", "y", "x"}}, 2
	expectValues(t, "{2 map[a:1 c:2 d:1]}", in.fabric())
}
