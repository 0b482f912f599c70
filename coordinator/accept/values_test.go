package accept

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/rdma/naming"
	"busbw/reports/findingid"
	"busbw/reports/record"
)

// expectValues compares values with want, in which spaces separate them.
func expectValues(t *testing.T, want string, values ...any) {
	t.Helper()
	if got := strings.Join(strings.Fields(fmt.Sprintln(values...)), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// valuesOf returns the node and verdict of each finding, and its value and limit if it has them: "n0:fail:40/45".
func valuesOf(found []record.Finding) (words []string) {
	for _, f := range found {
		words = append(words, strings.TrimSuffix(fmt.Sprintf("%s:%s:%.4g/%.4g", f.Node, f.Verdict, f.Measured.Value, f.Measured.Limit), ":0/0"))
	}
	return words
}

// sharedLetters returns a letter for each finding: it is shared, sets its node apart, or is no failure.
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
		f := new(Profile).finding(&Limit{Test: loopbackTest, AtLeast: 200, Unit: "GB/s"}, fmt.Sprint("n", i), v)
		f.Device.Name, f.Measured.Network = device, false
		found = append(found, f)
	}
	return found
}

// Most nodes share a miss within 5 % of their median. Among few or noisy ones, that is 25 % of the better ones.
func TestThresholdsOfASharedMiss(t *testing.T) {
	for want, found := range map[string][]record.Finding{
		"a": ratesOf("", 100), "aa..": ratesOf("", 199, 199, 200, 200), "sss..": ratesOf("", 199, 199, 199, 200, 200),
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
	expectValues(t, "ssa", three(func(f *record.Finding) { f.Measured.AtMost = true }))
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

// twoRails returns a pair test of 1 MB from a to b, with these rates on its two rails.
func twoRails(first, second float64, ports ...string) record.Result {
	return record.Result{Op: naming.WriteBandwidth, Scope: record.PairScope, Link: record.LinkVerbs, Bytes: 1e6, Root: new(0),
		Hosts: []string{"a", "b"}, Pairs: []record.Pair{{B: 1}, {B: 1, Rail: 1}}, Verbs: &record.Verbs{Rails: ports},
		RankP50: []float64{1e-3 / first, 1e-9, 1e-9, 1e-3 / second}}
}

// A node is judged by the best test of its worst port.
func TestKnownLimitsOfPorts(t *testing.T) {
	p := &Profile{WarnPercent: new(0.0), MaxOversubscription: 3,
		Limits: []Limit{{Test: pairTest, AtLeast: 40, Unit: "GB/s"}, {Test: bothWaysTest, AtLeast: 240, Unit: "Gb/s"}}}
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
	expectValues(t, "1000000", pairs.MessageBytes([]record.Result{twoRails(1, 1), {Scope: record.PairScope, Bytes: 8}, {Bytes: 1e9}}))
	l.LenientBelow++
	expect("[a:warn:38.1/40 b:warn:38.1/40] 2", twoRails(38.1, 45))
	expect("[a:fail:37.9/40 b:fail:37.9/40] 0", twoRails(37.9, 45))
	expect("[a:pass:41/40 b:pass:41/40] 0", twoRails(41, 45))
	small, large := p.PairLimits("", "", 1e6), p.PairLimits("", "", 1e6+1)
	expectValues(t, "38 40 30 true 3", small.GBps, large.GBps, small.BothGBps, small.OfPort, small.Oversubscription)
	expectValues(t, "true false false", p.LimitsPairs(), (&Profile{Limits: p.Limits[1:]}).LimitsPairs(), (*Profile)(nil).LimitsPairs())

	logged := func(percentile int, stated *record.Stated) float64 {
		r := record.Result{Op: naming.WriteLatency, Bytes: 2, Seconds: []float64{3}, Stated: stated}
		return (&Limit{Test: latencyTest, Percentile: percentile}).portMeasurements(&r)[0].value
	}
	stated := &record.Stated{P99: new(9.0)}
	expectValues(t, "3 9 3 3", logged(50, stated), logged(99, stated), logged(99, nil), logged(99, &record.Stated{}))
}

func TestKnownCoverage(t *testing.T) {
	global := func(op string, nodes int) Limit {
		return Limit{Test: op, Scope: record.GlobalScope, Engine: record.NCCLEngine, Nodes: nodes, AtLeast: 1, Unit: "GB/s"}
	}
	coverage := func(nodes int, more Limit) string {
		in := passingNodes(nodes)
		in.Profile = &Profile{Limits: []Limit{more, {Test: loopbackTest, AtLeast: 1, Unit: "GB/s"}, global("alltoall", 9),
			{Test: "reduce", Scope: record.GlobalScope, Engine: record.RCCLEngine}}}
		in.Results = []record.Result{loopbackResult(in.Nodes[0], "mlx5_0:1", "host", 392, 400)}
		if c := Judge(in).Coverage; c != nil {
			return fmt.Sprint(c.Judged, "/", c.Limits, "/", in.Profile.LimitsOnNCCL())
		}
		return "all"
	}
	expectValues(t, "1/4/2 all 1/4/2", coverage(2, global("gather", 2)), coverage(2, global("gather", 3)), coverage(1, global("gather", 3)))
	expectValues(t, "1/4/1 1/4/1", coverage(2, Limit{Test: pairTest, AtLeast: 1}), coverage(2, Limit{Test: latencyTest, AtMost: 1}))
}

func TestAnyIncompleteStagePassesNoNode(t *testing.T) {
	for want, stages := range map[string][]Stage{
		"pp pass false": {{Name: pairsStage, NA: true}, {Ran: true}}, "uu unknown true": {{Name: "first"}, {Ran: true}},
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
	expectValues(t, "[b:unknown a:pass]", valuesOf(PairFindings(nil, &pairs.Report{Good: []string{"a"}, Unmeasured: []string{"b"}})))
	expectValues(t, "0 0", measuredOf(&pairs.Culprit{GBps: pairs.FailedGBps}).Value, measuredOf(&pairs.Culprit{GBps: 1, Wrong: true}).Value)

	// A port that cannot use GPU memory fails, and excuses the pairs that failed with it.
	r := twoRails(1, 1)
	r.Error, r.PortFaults = "refused", []record.PortFault{{Node: 0}, {Node: 1}, {Node: 2}}
	in := Input{Results: []record.Result{r, {Error: "lost"}}, Table: &pairs.Table{Nodes: r.Hosts}, Pairs: &pairs.Report{Good: []string{"a"}}}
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
			log.Add(r)
		}
	}
	expectValues(t, "[a:pass a:pass:50/45 b:pass b:fail:40.4/45 c:pass c:unknown d:pass d:pass:1/0]", valuesOf(log.Findings()))
}

func TestConditionsOfADeviceLimit(t *testing.T) {
	p := &Profile{NICs: &NICs{Gbps: 400}, Limits: []Limit{{Test: loopbackTest},
		{Test: loopbackTest, Memory: inDevice, Bytes: 8 << 20, AtLeast: 40, Unit: "GB/s"}}}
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

// Nodes are named by their NVLink domain, and x reports none. A full domain has four.
func TestKnownDomains(t *testing.T) {
	in := Input{Profile: &Profile{GPUs: &GPUs{DomainNodes: 4}}, Nodes: strings.Fields("a1 a2 a3 b1 b2 b3 c1 c2 d1 x1")}
	for _, n := range in.Nodes {
		f := &record.Fabric{State: record.FabricCompleted, ClusterUUID: "00-0" + strings.Trim(n[:1], "x")}
		f.CliqueID = new(1)
		in.Topologies = append(in.Topologies, record.Topology{Node: n, GPUs: []record.GPU{{}, {Fabric: f}}})
	}
	for nodes, want := range map[string]string{ // by the domains, and if none is reported
		"a1": "/", "a1 a2": "inside/inside", "a1 x1": "/inside", "a1 a2 b1 b2": "/inside", "a1 a2 a3 b1 b2": "/between",
		"a1 a2 a3 b1 b2 b3": "between/between",
	} {
		g := &measurement{hosts: strings.Fields(nodes), nodes: len(strings.Fields(nodes)), result: &record.Result{}}
		expectValues(t, want, in.Profile.domainOf(g, Domains(in.Topologies))+"/"+in.Profile.domainOf(g, nil), new(Profile).domainOf(g, nil))
	}
	over := func(domain, transports string) []string {
		r := &record.Result{Effective: map[string]string{record.NCCLTransports: transports}}
		return valuesOf(in.forProfile().domainFindings([]measurement{{domain: domain, result: r}}))
	}
	expectValues(t, "[:unknown d1:warn x1:warn]", over("", "NET/IB"))
	in.Topologies, in.Nodes = nil, in.Nodes[:2]
	expectValues(t, "[:pass] [:fail] [:unknown]", over(InsideDomain, mnnvlTransport), over(InsideDomain, "NET/IB"), over(InsideDomain, ""))
	in.Nodes = in.Nodes[:1]
	expectValues(t, "[]", over("", ""))
}

// Limits share a measurement only if all their conditions are equal. Small blocks come first.
func TestKnownRequiredCollectives(t *testing.T) {
	p := &Profile{GPUs: &GPUs{DomainNodes: 4}}
	for _, l := range []Limit{{Bytes: 8}, {Bytes: 2, MaxBytes: 8, Mean: true}, {Bytes: 1, MeasureAt: 3, Memory: inDevice},
		{Bytes: 5, Engine: record.NCCLEngine}, {Bytes: 6, Domain: BetweenDomains}, {Bytes: 7, MaxNodes: 2}, {Engine: record.RCCLEngine}} {
		l.Test, l.Scope = "all_reduce", record.GlobalScope
		p.Limits = append(p.Limits, l)
	}
	required := func(domains ...int) (all []any) {
		for _, c := range p.Collectives(6, domains) {
			all = append(all, c.Nodes, c.Sizes)
		}
		return all
	}
	expectValues(t, "2 [7] 6 [2 4 8] 6 [3] 6 [5] 6 [6]", required(3, 3)...)
	expectValues(t, "2 [7] 6 [2 4 8] 6 [3] 6 [5]", required(4, 2)...)
}

func TestLeavesThatAreGivenComeFirst(t *testing.T) {
	in := Input{Profile: &Profile{MaxOversubscription: 1.05}, Pairs: &pairs.Report{Sharing: &pairs.Sharing{}}}
	in.Pairs.Sharing.Groups = []pairs.Group{{Nodes: []string{"a"}}, {Nodes: []string{"b", "c"}}}
	expectValues(t, "{1.05 map[a:1 b:2 c:2]}", in.fabric())
	in.Table, in.MaxOversubscription = &pairs.Table{Nodes: []string{"a", "b", "c", "d"}, Leaf: []string{"x", "", "y", "x"}}, 2
	expectValues(t, "{2 map[a:1 c:2 d:1]}", in.fabric())
}

// Of each group, the fastest result at the largest size meets the prediction for its shape.
func TestPredictionJudgesTheLargestSize(t *testing.T) {
	on := func(node string, bytes int64, gbps float64) measurement {
		r := &record.Result{Op: "all_reduce", Engine: record.NCCLEngine, Ranks: 2, Bytes: bytes}
		return measurement{result: r, scope: record.IntraScope, hosts: []string{node}, group: node, nodes: 1, bytes: bytes, gbps: gbps}
	}
	predict := func(s Shape) (Band, bool) {
		return Band{200, 300}, s == Shape{Bytes: 8, Nodes: 1, RanksPerNode: 2, NoRack: true}
	}
	all := []measurement{on("a", 4, 900), on("a", 8, 99), on("a", 2, 900), on("b", 8, 99), on("c", 8, 99), on("c", 8, 101), on("c", 8, 98)}
	judged := map[testKey]bool{}
	expectValues(t, "[]", new(Profile).predictedFindings(all, judged, nil))
	expectValues(t, "[a:warn b:warn c:unknown]", valuesOf(new(Profile).predictedFindings(all, judged, predict)))
	expectValues(t, "[]", new(Profile).predictedFindings(all, judged, predict))
}
