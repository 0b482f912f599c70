package accept

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func diagnose(in Input) []record.Diagnosis {
	all, _ := Explain(&in)
	return all
}

// A diagnosis is never more confident than its culprit, and compares with the same kind of pair test. There is none
// if the slowdown is inconclusive, or the nodes share a machine.
func TestDiagnosisConfidence(t *testing.T) {
	input := func(change func(*pairs.Culprit)) Input {
		c := pairs.Culprit{Kind: pairs.Port, Nodes: []string{"n2"}, Verdict: record.Warn, Confidence: "low", Direction: pairs.Both, GBps: 10, Want: 18, Latency: pairs.Late}
		change(&c)
		return Input{Nodes: []string{"n0", "n1", "n2"}, Findings: []record.Finding{finding("n2", "pcie-link", "mlx5_0", "16.0 GT/s PCIe x8")}, Pairs: &pairs.Report{
			Levels: []pairs.Level{{Direction: pairs.OneWay, Typical: 48}, {Direction: pairs.Both, Typical: 20}}, Culprits: []pairs.Culprit{c}}}
	}
	ds := diagnose(input(func(*pairs.Culprit) {}))
	if len(ds) != 1 || ds[0].Sure != "low" || !strings.Contains(ds[0].Because[0], "both ways: 80 Gb/s, while the others reach 160") {
		t.Errorf("%+v", ds)
	}
	if ds := diagnose(input(func(c *pairs.Culprit) { c.Confidence = "high" })); len(ds) != 1 || ds[0].Sure == "low" {
		t.Errorf("a sure accusation: %+v", ds)
	}
	for name, change := range map[string]func(*pairs.Culprit){
		"not established": func(c *pairs.Culprit) { c.Verdict = record.Unknown },
		"one machine":     func(c *pairs.Culprit) { c.OneMachine, c.Kind = true, pairs.Node },
	} {
		if ds := diagnose(input(change)); len(ds) != 0 {
			t.Errorf("%s: %+v", name, ds)
		}
	}
}

// Each case pairs symptoms that operators have seen with their cause.
func TestDiagnosis(t *testing.T) {
	for _, c := range []struct {
		name     string
		slow     float64
		late     bool
		findings []record.Finding
		cause    string
		sure     string
	}{
		{"flat 112 Gb/s and Gen4 x8 in sysfs",
			14, false, []record.Finding{finding("n2", "pcie-link", "mlx5_1", "16.0 GT/s PCIe x8")}, "PCIe slot: mlx5_1 runs as Gen4 x8, which carries 112 Gb/s", "high"},
		{"a slot is blamed before a cable", 14, true, []record.Finding{finding("n2", "rdma-counters", "mlx5_1 port 1", "7 symbol errors"),
			finding("n2", "pcie-link", "mlx5_1", "Gen4 x8")}, "PCIe slot: mlx5_1 runs as Gen4 x8", "high"},
		{"flat 112 Gb/s and nothing read", 14, false, nil, "probably the PCIe slot: 112 Gb/s is what Gen3 x16 or Gen4 x8 or Gen5 x4 carries", "medium"},
		{"another node's slot", 30, true, []record.Finding{finding("n3", "pcie-link", "mlx5_1", "Gen4 x8")}, "cable or module: high latency and low bandwidth", "medium"},
		{"another card's slot", 30, true, []record.Finding{finding("n2", "pcie-link", "mlx5_9", "Gen3 x8")}, "cable or module", "medium"},
		{"late, slow and counting errors", 15.1, true, []record.Finding{finding("n2", "rdma-counters", "mlx5_1 port 1", "1203 symbol errors")}, "cable, module or remote port", "high"},
		{"trained low", 24, false, []record.Finding{finding("n2", "rdma-port-rate", "mlx5_1 port 1", "200 Gb/s")}, "the port's rate or state", "high"},
		{"wrong socket", 36, false, []record.Finding{finding("n2", "numa", "mlx5_1", "interrupts on node 1")}, "NUMA", "medium"},
		{"half", 24, false, nil, "about half of the typical bandwidth", "low"},
		{"nothing", 40, false, nil, "unknown", "low"},
	} {
		var latency map[port]float64
		if c.late {
			latency = map[port]float64{{2, 1}: 5.6e-6}
		}
		in := cluster(6, 4, map[port]float64{{2, 1}: c.slow}, latency)
		in.Findings = c.findings
		ds := diagnose(in)
		if len(ds) != 1 || ds[0].Node != "n2" || !strings.HasPrefix(ds[0].Cause, c.cause) || ds[0].Sure != c.sure {
			t.Errorf("%s: %+v; want %q, %s", c.name, ds, c.cause, c.sure)
		}
	}
}

// A real health check measured 15.1 of 431 GB/s. The cause was a wrong topology file, not broken links.
func TestNVLinkUnused(t *testing.T) {
	p, err := profile.Builtin("hgx-h200-ndr")
	if err != nil {
		t.Fatal(err)
	}
	seconds := 16 * (1 << 30) * 1.75 / 15.1043e9
	r := record.Result{Op: "all_reduce", Scope: "intra", Engine: "nccl", Memory: "device", Ranks: 8, Groups: 1, Nodes: 1, Bytes: 16 << 30, Hosts: []string{"n0"},
		Seconds: []float64{seconds}, Config: map[string]string{"NCCL_TOPO_FILE": "/topofiles/other.xml"}}
	for range 8 {
		r.RankP50 = append(r.RankP50, seconds)
	}
	rep := Judge(Input{Nodes: []string{"n0"}, Profile: p, Results: []record.Result{r}})
	if len(rep.Diagnoses) != 1 || rep.Diagnoses[0].Sure != "high" || !strings.Contains(strings.Join(rep.Diagnoses[0].Because, ";"), "NCCL_TOPO_FILE") {
		t.Errorf("%+v", rep.Diagnoses)
	}
	if rep.Nodes[0].Verdict != record.Fail || rep.Verdict != record.Fail {
		t.Errorf("node %s, set %s", rep.Nodes[0].Verdict, rep.Verdict)
	}
}

// A rank is flagged only if its own time is evidence.
func TestSlowRank(t *testing.T) {
	slow := func(change func(*record.Result)) []record.Diagnosis {
		r := record.Result{Op: "all_reduce", Scope: "intra", Start: "agreed", Ranks: 4, Groups: 2,
			Nodes: 2, Hosts: []string{"a", "b"}, Bytes: 1 << 20, RankP50: []float64{1, 1, 1, 1, 1, 1, 1, 2}}
		change(&r)
		return diagnose(Input{Nodes: r.Hosts, Results: []record.Result{r}})
	}
	if ds := slow(func(*record.Result) {}); len(ds) != 1 || ds[0].Node != "b" || ds[0].Subject != "rank 3 of the node" || ds[0].Sure != "low" {
		t.Errorf("%+v", ds)
	}
	for name, change := range map[string]func(*record.Result){
		"over several nodes":        func(r *record.Result) { r.Scope, r.Groups, r.Ranks = "global", 1, 8 },
		"between nodes":             func(r *record.Result) { r.Scope = "cross" },
		"each from its own start":   func(r *record.Result) { r.Start = "" },
		"a root":                    func(r *record.Result) { r.Root = new(3) },
		"one machine":               func(r *record.Result) { r.OneMachine = true },
		"groups that no host is of": func(r *record.Result) { r.Hosts = nil },
	} {
		if ds := slow(change); len(ds) != 0 {
			t.Errorf("%s: %+v", name, ds)
		}
	}
}

// Node a reaches 46 GB/s in host memory, and b 20.
func TestWhichRuleDiagnosesACulprit(t *testing.T) {
	const ofPort = "slow-port medium 112 400 20"
	for rule, c := range map[string]struct {
		kind   pairs.Kind
		nodes  string
		change func(*pairs.Culprit)
		want   string // the rule, its confidence, Gb/s of the part and of its like, and GB/s in host memory
		cause  reason
	}{
		"a port":                       {pairs.Port, "b", nil, ofPort, slotByRate},
		"a node":                       {pairs.Node, "b", nil, ofPort, slotByRate},
		"no typical rate":              {pairs.Port, "b", func(c *pairs.Culprit) { c.Direction = pairs.Both }, "slow-port low 112 0 0", 0},
		"no confidence":                {pairs.Port, "b", func(c *pairs.Culprit) { c.Confidence = "" }, "slow-port low 112 400 20", slotByRate},
		"wrong data":                   {pairs.Port, "b", func(c *pairs.Culprit) { c.Wrong = true }, "", 0},
		"inconclusive":                 {pairs.Port, "b", func(c *pairs.Culprit) { c.Verdict = record.Unknown }, "", 0},
		"a GPU":                        {pairs.Node, "b", func(c *pairs.Culprit) { c.GPUs = true }, "", 0},
		"a port that is down":          {pairs.Port, "b", func(c *pairs.Culprit) { c.Down = "x" }, "", 0},
		"ports of two nodes":           {pairs.Port, "b c", nil, "", 0},
		"every pair":                   {pairs.All, "", nil, "all-alike high 112 360 46", gpuDirectPath},
		"a leaf":                       {pairs.Leaf, "b", nil, "", 0},
		"a leaf, only in GPU memory":   {pairs.Leaf, "a b", nil, "gdr high 112 400 46", gpuDirectPath},
		"suspects, only in GPU memory": {pairs.Undecided, "a b", nil, "gdr high 112 400 46", gpuDirectPath},
		"a path":                       {pairs.Path, "a b", nil, "", 0},
	} {
		in, got, gotCause := pairedInput(), "", unknownCause
		in.index().inHost = []pairs.Sample{{A: 0, B: 4, Value: 46}, {A: 1, B: 4, Value: 20}}
		if d := in.diagnoseCulprit(new(variantOf(culpritAt14(c.kind, c.nodes), c.change)), nil); d != nil {
			got, gotCause = fmt.Sprintln(d.rule, d.confidence, d.gbps/gbit, d.healthyGBps/gbit, d.hostGBps), d.cause
		}
		expectThat(t, rule, c.want, got)
		expectThat(t, rule, fmt.Sprint(c.cause), gotCause)
	}
}

func TestHostMemorySaysNothingOfALossThatComesAndGoes(t *testing.T) {
	in := pairedInput()
	in.index().inHost = []pairs.Sample{{A: 1, B: 4, Value: 46}}
	inHost := func(change func(*pairs.Culprit)) float64 {
		return in.hostGBps(new(variantOf(culpritAt14(pairs.Port, "b"), change)))
	}
	expectValues(t, "46 0 0", inHost(nil),
		inHost(func(c *pairs.Culprit) { c.Unsteady = &pairs.Dips{} }), inHost(func(c *pairs.Culprit) { c.SharedLoss = true }))
}

func TestLoopbackOfACulprit(t *testing.T) {
	in := pairedInput()
	in.index().pairKind.Memory = "cuda"
	in.index().loopbacks = map[loopback]*judgedDevice{
		{"a", "mlx5_0:1", true}: {gbps: 10}, {"a", "mlx5_2:1", true}: {gbps: 12}, {"a", "mlx5_2:1", false}: {gbps: 49},
	}
	of := func(kind pairs.Kind, rails ...int) float64 {
		return cmp.Or(in.loopbackOf(new(culpritAt14(kind, "a", rails...))), new(judgedDevice)).gbps
	}
	expectThat(t, "its rail, or the only one", "12 10", of(pairs.Port, 2), of(pairs.Port))
	expectThat(t, "several rails have none", "0 0", of(pairs.Port, 0, 2), of(pairs.Node))
}

func TestWhatAllPairsAreComparedWith(t *testing.T) {
	limit := func(test, link string) *profile.Profile {
		return &profile.Profile{Limits: []profile.Limit{{Test: test, Link: link}}}
	}
	ndr := &profile.Profile{NICs: &profile.NICs{Gbps: 400}}
	const tcp, verbs = record.LinkTCP, record.LinkVerbs
	for rule, c := range map[string]struct {
		stated   *profile.Profile
		table    *pairs.Table
		link     string
		lineGbps float64
		limit    tcpLimit
	}{
		"the profile's rate":     {ndr, &pairs.Table{LineGBps: 25}, verbs, 400, suitableLimit},
		"faster ports":           {ndr, &pairs.Table{LineGBps: 100}, verbs, 800, suitableLimit},
		"TCP without a profile":  {nil, nil, tcp, 0, doubtfulLimit},
		"a limit for TCP":        {limit(profile.PairTest, tcp), nil, tcp, 0, suitableLimit},
		"one for both ways":      {limit(profile.BothWaysTest, tcp), nil, tcp, 0, suitableLimit},
		"one for another test":   {limit(profile.LatencyTest, tcp), nil, tcp, 0, limitForRDMA},
		"one that names no link": {limit(profile.PairTest, ""), nil, tcp, 0, limitForRDMA},
	} {
		in := pairedInput()
		in.Profile, in.Table, in.index().pairKind.Link = c.stated, c.table, c.link
		d := in.diagnoseCulprit(new(culpritAt14(pairs.All, "")), nil)
		expectThat(t, rule, fmt.Sprint(c.lineGbps, c.limit), d.lineGBps/gbit, d.overTCP)
	}
}

// The peers reach 100 GB/s, and a loss of over 7 % has a cause.
func TestWhichDeviceIsDiagnosed(t *testing.T) {
	host, peer, port := hostToDeviceResult("a", 0, 1), record.Result{Op: record.GPUToGPU}, loopbackResult("a", "x:1", "host", 1, 400)
	for rule, c := range map[string]struct {
		result      record.Result
		verdict     record.Verdict
		gbps, limit float64
		want        string // the cause, and Gb/s of the device and of its like
	}{
		"slow":                    {host, record.Warn, 92.9, 95, fmt.Sprint(insideNode, 743.2, 800)},
		"hardly slow":             {host, record.Fail, 93.1, 95, ""},
		"a limit above its peers": {host, record.Fail, 100, 110, fmt.Sprint(insideNode, 800, 880)},
		"a slot's rate":           {host, record.Fail, 28, 95, fmt.Sprint(slotByRate, 224, 800)},
		"it passed":               {host, record.Pass, 50, 0, ""},
		"not measured":            {port, record.Fail, 0, 0, ""},
		"any loss of a port":      {port, record.Fail, 49, 0, fmt.Sprint(insideNode, 392, 400)},
		"between GPUs":            {peer, record.Fail, 28, 0, fmt.Sprint(gpuLinks, 224, 800)},
		"a warning between GPUs":  {peer, record.Warn, 28, 0, ""},
	} {
		in, got := Input{Profile: &profile.Profile{Limits: []profile.Limit{{Test: "host to device", AtLeast: c.limit, Unit: "GB/s"}}}}, ""
		test := &judgedDevice{result: &c.result, gbps: c.gbps, peerGBps: 100, finding: record.Finding{Verdict: c.verdict}}
		if d := in.diagnoseDevice(test, nil, 3); d != nil {
			got = fmt.Sprint(d.cause, d.gbps/gbit, d.healthyGBps/gbit)
			expectThat(t, rule, "slow-device medium 3", d.rule, d.confidence, d.slowAlike)
		}
		expectThat(t, rule, c.want, got)
	}
}

func TestTypesWhoseDevicesAreAllSlow(t *testing.T) {
	x := new(index)
	for kind, rates := range map[string][]float64{"one": {0.2}, "two": {0.2, 0, 0.3}, "three": {0.2, 0.2, 0.2}, "mixed": {0.2, 0.5, 0.2}} {
		r := &record.Result{Config: map[string]string{record.DeviceKind: kind}}
		for _, gbps := range rates {
			x.devices = append(x.devices, judgedDevice{result: r, gbps: gbps, peerGBps: 0.5, finding: failureAt("a", findingid.GPUCopy)})
		}
	}
	got := map[string]int{}
	for key, n := range (&Input{indexed: x}).slowDeviceTypes() {
		got[key.Kind] = n
	}
	expectValues(t, "map[three:3 two:2]", got)
}

func TestEvidenceOfUnusedNVLink(t *testing.T) {
	nvlinks, gpus := &profile.Profile{GPUs: &profile.GPUs{NVLinks: 18}}, record.Device{Class: record.GPUs}
	intra := failureAt("a", findingid.Limit, gpus)
	of := func(p *profile.Profile, f record.Finding, results ...record.Result) string {
		d := (&Input{Profile: p, Results: results}).diagnoseLimit(locatedProblem(missingLimitAt(25, f)))
		if d == nil {
			return ""
		}
		return fmt.Sprintln(d.rule, d.cause == noNVLink, d.gbps/gbit, d.healthyGBps/gbit, d.confidence, d.overrides)
	}
	run := func(scope, engine, name string) record.Result {
		return record.Result{Scope: scope, Engine: engine, Config: map[string]string{name: "1"}}
	}
	expectThat(t, "an eighth, and overrides only in other tests", "nvlink-unused true 200 1600 medium []", of(nvlinks, intra,
		run(record.GlobalScope, record.NCCLEngine, "NCCL_TOPO_FILE"), run(record.IntraScope, record.NativeEngine, "NCCL_TOPO_FILE")))
	for name := range strings.FieldsSeq("NCCL_TOPO_FILE NCCL_P2P_DISABLE NCCL_P2P_LEVEL NCCL_GRAPH_FILE NCCL_SHM_DISABLE NCCL_NVLS_ENABLE") {
		expectValues(t, "nvlink-unused true 200 1600 high ["+name+"=1]", of(nvlinks, intra, run(record.IntraScope, record.NCCLEngine, name)))
	}
	ofImage := run(record.IntraScope, record.NCCLEngine, "NCCL_TOPO_FILE")
	ofImage.Defaults = record.NodeSettings{{Name: "NCCL_TOPO_FILE", Value: "1", From: "/etc/nccl.conf"}}
	expectThat(t, "the image's own topology file", "nvlink-unused true 200 1600 medium []", of(nvlinks, intra, ofImage))
	expectThat(t, "no NVLinks are expected", "", of(nil, intra), of(new(profile.Profile), intra))
	expectThat(t, "other tests", "", of(nvlinks, failureAt("a", findingid.Limit)), of(nvlinks, failureAt("a", findingid.NodeSpeed)))
}

func TestChecksThatExplainAMeasurement(t *testing.T) {
	port, ports := problemOfCulprit(culpritAt14(pairs.Port, "a", 1)), problemOfCulprit(culpritAt14(pairs.Port, "a", 0, 1))
	on := func(id string, rail int) record.Finding { return failureAt("a", id, nicOf(rail)) }
	expect := func(rule, want string, p *problem, found ...record.Finding) {
		t.Helper()
		f := &fault{root: p}
		for _, check := range found {
			f.symptoms = append(f.symptoms, locatedProblem(check))
		}
		var ids []any
		for _, check := range f.checksOf(p, map[string]bool{findingid.NUMA: true}) {
			ids = append(ids, check.ID)
		}
		expectThat(t, rule, want, ids...)
	}
	numa, acs := on(findingid.NUMA, 1), on(findingid.PCIeACS, 1)
	expect("no harmless hint", "pcie-acs", port, judgedAs(record.Warn, numa), judgedAs(record.Warn, acs))
	expect("a failure is never harmless", "numa", port, numa)
	expect("one port takes any check of its fault", "pcie-link", port, gen5SlotOf(gpuOf(0), 8))
	expect("so does a loopback", "pcie-link", locatedProblem(failureAt("a", findingid.NICLoopback, nicOf(0), gpuOf(0))),
		gen5SlotOf(gpuOf(0), 8))
	expect("several ports need the same check", "pcie-acs pcie-acs", ports, numa, acs, on(acs.ID, 0))
	expect("or a slot of their rate", "pcie-link", ports, gen5SlotOf(nicOf(0), 4))
	expectValues(t, "map[numa:true]", harmlessHints([]*fault{{root: locatedProblem(acs)},
		{root: locatedProblem(judgedAs(record.Warn, numa))}}))
}

func TestEachSlowPartIsDiagnosedOnce(t *testing.T) {
	outline := func(ds []record.Diagnosis) (words []string) {
		for _, d := range ds {
			words = append(words, d.Node+":"+d.ID+":"+d.Sure)
		}
		return words
	}
	expect := func(rule, want string, in *Input) {
		t.Helper()
		given := in.Pairs
		all, left := Explain(in)
		var confidences []string
		for i, c := range in.Pairs.Culprits {
			confidences = append(confidences, cmp.Or(c.CauseConfidence, "none"))
			expectThat(t, "the caller's report stays", "", given.Culprits[i].Cause)
		}
		expectThat(t, rule, want, outline(all), outline(left), confidences)
	}
	port, every := culpritAt14(pairs.Port, "a", 1), culpritAt14(pairs.All, "")
	bothWays := variantOf(every, func(c *pairs.Culprit) { c.Direction, c.GBps = pairs.Both, 40 })
	expect("both directions have one cause", "[a:slow-port:medium :all-alike:medium] [] [medium medium medium]",
		pairedInput(every, bothWays, port))
	weak := variantOf(port, func(c *pairs.Culprit) { c.Verdict, c.GBps = record.Warn, 40 })
	expect("an unknown cause is not attached", "[:all-alike:medium a:slow-port:low] [] [medium none]", pairedInput(every, weak))

	in := pairedInput(port)
	in.Results = append(in.Results, loopbackResult("a", "mlx5_1:1", "host", 112, 400), loopbackResult("b", "mlx5_0:1", "host", 112, 400))
	expect("a port covers its loopback", "[a:slow-port:medium b:slow-device:medium] [b:slow-device:medium] [medium]", in)
	in = pairedInput()
	in.Results = append(in.Results, rankTimesResult(1, 1, 1, 2))
	expect("results have diagnoses too", "[a:slow-rank:low] [a:slow-rank:low] []", in)

	in = pairedInput()
	in.Profile = &profile.Profile{GPUs: &profile.GPUs{NVLinks: 18}}
	intra := missingLimitAt(20, failureAt("a", findingid.Limit, record.Device{Class: record.GPUs}))
	in.Findings = []record.Finding{intra, intra, intra}
	expect("a limit that is a symptom has none", "[a:nvlink-unused:medium] [a:nvlink-unused:medium] []", in)

	in = pairedInput()
	in.Findings = []record.Finding{failureAt("a", findingid.GPUCopy), failureAt("b", findingid.Pairs),
		failureAt("lost", findingid.Launch), failureAt("lost", findingid.GPUXid)}
	expectThat(t, "repeated tests are dropped, and lost nodes kept", "fail:lost:gpu-xid+1", outlineOfFaults(in.explainPairs()))
}

func TestWhichLoopbackRepeatsACulprit(t *testing.T) {
	own := failureAt("a", findingid.NICLoopback, nicOf(1))
	repeats := func(f record.Finding, gbps float64) bool {
		port, undiagnosed := problemOfCulprit(culpritAt14(pairs.Port, "a", 1)), problemOfCulprit(culpritAt14(pairs.Path, "a b"))
		port.diagnosis = &diagnosis{culprit: port.culprit, test: &judgedDevice{finding: own, gbps: gbps}}
		return (&fault{root: undiagnosed, symptoms: []*problem{port}}).repeatsCulprit(locatedProblem(f))
	}
	expectThat(t, "only one that is as slow", "true false", repeats(own, 14), repeats(own, 20))
	expectThat(t, "no other port or test", "false false",
		repeats(failureAt("a", own.ID, nicOf(0)), 14), repeats(failureAt("a", findingid.Pairs, nicOf(1)), 14))
}
