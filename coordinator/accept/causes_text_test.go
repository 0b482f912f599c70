package accept

import (
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestHowCausesAreMerged(t *testing.T) {
	type findings = []record.Finding
	in := pairedInput()
	for _, node := range in.Nodes {
		for rail := range 5 {
			in.Cables = append(in.Cables, record.Cable{Node: node, Device: nicOf(rail).Name, Port: 1})
		}
	}
	expect := func(rule, want string, lists ...findings) { // NODES/PART/CABLES/SYMPTOMS of each cause
		t.Helper()
		var got []any
		for _, c := range in.causes(in.findFaults(in.Nodes, lists...)) {
			got = append(got, fmt.Sprintf("%s/%s/%d/%d", strings.Join(c.Nodes, ""), c.Part, len(c.Cables), len(c.symptoms)))
			namesPart := c.root.ofSeveral || strings.HasPrefix(c.Text, textfmt.Hostlist(c.Nodes)) && strings.Contains(c.Text, c.root.finding.Subject)
			if !namesPart || len(c.Symptoms) != min(1, len(c.symptoms)) {
				t.Errorf("%s: %q with the symptoms %q", rule, c.Text, c.Symptoms)
			}
		}
		expectThat(t, rule, want, got...)
	}
	on := func(id, nodes string, rails int) (found findings) {
		for rail := range rails {
			found = append(found, copiesOnNodes(failureAt("", id, nicOf(rail)), nodes)...)
		}
		return found
	}
	lastWith := func(found findings, change func(*record.Finding)) findings {
		change(&found[len(found)-1])
		return found
	}
	value := func(f *record.Finding) { f.Got = "other" }
	warning := func(f *record.Finding) { f.Verdict = record.Warn }
	const four = "mlx5_0, mlx5_1, mlx5_2, mlx5_3"
	const errors, symptom, apart = findingid.RDMACounters, findingid.Hardware, "a/mlx5_0/1/0 b/mlx5_0/1/0"
	expect("three devices", "a/mlx5_0/1/0 a/mlx5_1/1/0 a/mlx5_2/1/0", on(errors, "a", 3))
	expect("four devices", "a/"+four+"/4/2 b/mlx5_0/1/0", on(errors, "a", 4), on(symptom, "a", 2), on(errors, "b", 1))
	expect("and a warning", "a/"+four+"/4/0 a/mlx5_4/0/0", lastWith(on(errors, "a", 5), warning))
	expect("two devices", "a/mlx5_0/1/0 a/mlx5_1/1/0", on(errors, "a", 2))
	expect("one has no name", "a//3/0", lastWith(on(errors, "a", 4), func(f *record.Finding) { f.Device = record.Device{} }))
	expect("four devices of two nodes", "ab/"+four+"/8/2", on(errors, "a b", 4), on(symptom, "a b", 1))
	expect("equal values", "ac/mlx5_0/2/0 b/mlx5_0/0/0", on(errors, "a c", 1), on(findingid.PCIeLink, "b", 1))
	expect("three nodes with other values", apart+" c/mlx5_0/1/0", lastWith(on(errors, "a b c", 1), value))
	expect("four such nodes", "abcd/mlx5_0/4/0", lastWith(on(errors, "a b c d", 1), value))
	expect("another part", "a/mlx5_0/1/0 b/mlx5_1/1/0", lastWith(on(errors, "a b", 1), func(f *record.Finding) { f.Device = nicOf(1) }))
	expect("other words", "abcd/mlx5_0/4/0",
		lastWith(on(errors, "a b c d", 1), func(f *record.Finding) { f.Subject, f.Remedy = "other", "other" }))
	expect("another state", "abc/mlx5_0/3/0 d/mlx5_0/1/0", lastWith(on(errors, "a b c d", 1), func(f *record.Finding) { f.State = "other" }))
	expect("another fact", "abc/mlx5_0/3/0 d/mlx5_0/1/0",
		lastWith(on(errors, "a b c d", 1), func(f *record.Finding) { f.Difference = &record.Difference{Fact: "other"} }))
	expect("another remedy", apart, lastWith(on(errors, "a b", 1), func(f *record.Finding) { f.Remedy = "other" }))
	expect("another verdict", "a/mlx5_0/1/0 b/mlx5_0/0/0", lastWith(on(errors, "a b", 1), warning))
	expect("a repair, a shared setting, a warning", "d/mlx5_0/1/0 abc/mlx5_0/0/0 e/mlx5_0/0/0",
		on(findingid.PCIeACS, "a b c", 1), lastWith(on(errors, "d e", 1), warning))
	var ofSet findings
	for i, node := range in.Nodes[:4] {
		ofSet = append(ofSet, record.Finding{ID: findingid.NCCL, Verdict: record.Fail, Nodes: []string{node}, Got: fmt.Sprint(i)})
	}
	expect("causes of the set stay apart", "a//0/0 b//0/0 c//0/0 d//0/0", ofSet)
	expect("also on four devices", "//0/0 //0/0 //0/0 //0/0", on(errors, "stranger", 4))
	in.Nodes = in.Nodes[:2]
	expect("all nodes with other values", "ab/mlx5_0/2/0", lastWith(on(errors, "a b", 1), value))
	in.Partners = []string{"b"}
	expect("a partner's fault is left out", "a/mlx5_0/1/0", on(errors, "a b", 1))
	expect("but not one that it shares", "ab//0/0", copiesOnNodes(jointFailure(findingid.NCCL, "a b"), "b"))
}

func TestPartAndSuspectsOfACause(t *testing.T) {
	on := func(id string, d ...record.Device) *problem { return locatedProblem(failureAt("a", id, d...)) }
	block := func(nodes int) *problem {
		return locatedProblem(jointFailure(findingid.Limit, strings.Repeat("n ", nodes)))
	}
	for rule, c := range map[string]struct {
		root *problem
		want string // the nodes, the part, whether they are suspects, and the cause in brief
	}{
		"a port":         {problemOfCulprit(culpritAt14(pairs.Port, "a", 1)), "[a] mlx5_1 false a mlx5_1:1"},
		"two ports":      {problemOfCulprit(culpritAt14(pairs.Node, "a", 0, 1)), "[a] false a"},
		"one of two":     {problemOfCulprit(culpritAt14(pairs.Undecided, "a b")), "[a b] true a or b"},
		"a link of GPUs": {on(findingid.GPUPeerCopy, gpuOf(2), gpuOf(5)), "[a] GPU 2 or GPU 5 false a GPU 2 or GPU 5"},
		"a GPU":          {on(findingid.GPUPeerCopy, gpuOf(2)), "[a] GPU 2 false a GPU 2"},
		"a loopback":     {on(findingid.NICLoopback, nicOf(1), gpuOf(2)), "[a] mlx5_1 false a mlx5_1"},
		"a bridge":       {on(findingid.PCIeAER, record.Device{PCI: "ff"}), "[a] ff false a ff"},
		"a block":        {locatedProblem(jointFailure(findingid.Limit, "a b")), "[a b] true a or b: a b"},
		"another test":   {locatedProblem(jointFailure(findingid.Soak, "a b")), "[a b] false a b"},
		"a broken link":  {locatedProblem(judgedAs(record.Unknown, jointFailure(findingid.Launch, "a b"))), "[a b] true a or b: a b"},
	} {
		got := pairedInput().describe(&fault{root: c.root, verdict: record.Fail})
		expectThat(t, rule, c.want, got.Nodes, got.Part, got.Undecided, got.brief())
		expectThat(t, rule, c.root.finding.ID+" fail", got.ID, got.Verdict)
	}
	among := func(nodes int, p *problem) bool { return (&Input{Nodes: make([]string, nodes)}).hasSuspects(p) }
	expectThat(t, "two to eight nodes", "false true false", among(16, block(1)), among(16, block(8)), among(16, block(9)))
	expectThat(t, "not all, unless they are two", "true false true", among(4, block(3)), among(3, block(3)), among(2, block(2)))
	explained := block(2)
	explained.collective = new(slowCollective)
	expectThat(t, "a cause in NCCL clears the nodes of a larger set", "true false", among(2, explained), among(3, explained))
}

func TestCauseNamesADeviceThatItsSubjectLacks(t *testing.T) {
	address := record.Device{PCI: "ff"}
	for rule, c := range map[string]struct {
		node, id     string
		given, known record.Device
		want         string
	}{
		"a GPU by address": {"a", findingid.GPUXid, address, gpuOf(3), "GPU 3"},
		"a port by rail":   {"a", findingid.Pairs, nicOf(1), record.PortDevice("mlx5_1:1"), "mlx5_1:1"},
		"only a rail":      {"a", findingid.Pairs, address, record.Device{Name: "rail 1"}, ""},
		"a named GPU":      {"a", findingid.GPUXid, gpuOf(3), gpuOf(3), ""},
		"a bridge":         {"a", findingid.PCIeAER, address, address, ""},
		"no single node":   {"", findingid.GPUXid, address, gpuOf(3), ""},
	} {
		p := locatedProblem(failureAt(c.node, c.id, c.given))
		p.places[0].Device = c.known
		name, _, _ := strings.Cut(new(Input).describe(&fault{root: p}).what, ": ")
		expectThat(t, rule, c.want, name)
	}
}

func TestSlotTakesTheDiagnosisOfThePortThatItLimits(t *testing.T) {
	const ofPort, ofSlot = "reseat narrow high [pairs]", "check [sysfs: x4]"
	for rule, c := range map[string]struct {
		change func(slot, port *problem)
		want   string
	}{
		"its port":        {func(_, _ *problem) {}, ofPort},
		"an unnamed slot": {func(s, _ *problem) { s.places[0] = place{} }, ofPort},
		"another port":    {func(_, p *problem) { p.places[0].Device = nicOf(2) }, ofSlot},
		"several ports":   {func(s, p *problem) { s.places[0], p.places = place{}, make([]place, 2) }, ofSlot},
		"several nodes":   {func(_, p *problem) { p.ofSeveral = true }, ofSlot},
		"another rate":    {func(_, p *problem) { p.culprit.GBps = 10 }, ofSlot},
		"less confidence": {func(_, p *problem) { p.culprit.CauseConfidence = medium }, ofSlot},
		"a loopback":      {func(_, p *problem) { p.culprit, p.test = nil, &judgedDevice{gbps: 14} }, ofSlot},
	} {
		f := fault{root: locatedProblem(gen5SlotOf(nicOf(1), 4))}
		f.root.finding.Remedy, f.root.finding.Evidence = "check", []record.Evidence{{From: "sysfs", Value: "x4"}}
		for _, fix := range []string{"reseat", "of the other direction"} {
			port := problemOfCulprit(variantOf(culpritAt14(pairs.Port, "a", 1), func(c *pairs.Culprit) {
				c.Fix, c.Cause, c.CauseConfidence, c.Why = fix, "narrow", high, []string{"pairs"}
			}))
			c.change(f.root, port)
			f.symptoms = append(f.symptoms, port)
		}
		got := pairedInput().describe(&f)
		cause, confidence, evidence := got.likelyCause()
		expectThat(t, rule, c.want, got.Remedy, cause, confidence, evidence)
	}
}

func TestCauseOfADeviceHasItsDiagnosis(t *testing.T) {
	p := locatedProblem(record.Finding{ID: findingid.NICLoopback, Node: "a", Got: "14", Want: "45"})
	p.diagnosis = &diagnosis{rule: slowDevice, cause: slotByRate, confidence: medium, gbps: 112 * gbit,
		test: &judgedDevice{finding: p.finding}}
	c := new(Input).causes([]*fault{{root: p}})[0]
	cause, confidence, evidence := c.likelyCause()
	expectValues(t, "[14 45 112] true [112] medium 2", statedNumbers(c.Text), c.Remedy == p.diagnosis.deviceRemedy(),
		statedNumbers(cause), confidence, len(evidence))
}

func TestSymptomsAreCountedByID(t *testing.T) {
	of := func(id, got string) *problem { return locatedProblem(record.Finding{ID: id, Subject: "10", Got: got}) }
	var got []any
	for _, text := range describeSymptoms([]*problem{of(findingid.Limit, "11"), of(findingid.GPUCount, "12"), of(findingid.Limit, "13")}) {
		got = append(got, statedNumbers(text))
	}
	expectValues(t, "[10 11 1] [10]", got...)
	subject := func(kind pairs.Kind, rails ...int) []float64 {
		return statedNumbers((&problem{finding: record.Finding{Subject: "10"}, culprit: new(culpritAt14(kind, "a", rails...))}).subject())
	}
	expectThat(t, "a single port is named by its rail", "[2] [10] [10]", subject(pairs.Port, 2), subject(pairs.Port, 1, 2),
		subject(pairs.Leaf, 2))
}

func TestOnlyWarningsOfChecksAreMinor(t *testing.T) {
	name := func(v record.Verdict, id string) string { return (&Cause{ID: id, Verdict: v}).checkName() }
	expectValues(t, "(numa)", name(record.Warn, findingid.NUMA), name(record.Fail, findingid.Shm), name(record.Warn, findingid.Pairs),
		name(record.Warn, findingid.GPUProcesses))
}

// The texts are numbered: 1 is that of the cause, 2 its expectation, 3 its heading, 4 its test and 5 its side.
func TestLineOfASlowPartHasItsRate(t *testing.T) {
	for rule, c := range map[string]struct {
		change func(*Cause)
		want   string
	}{
		"a port":               {nil, "[14 45 3]"},
		"one side of it":       {func(c *Cause) { c.root.culprit.Side = "5" }, "[14 45 5]"},
		"a device":             {func(c *Cause) { c.root.culprit, c.root.finding.Measured.Heading = nil, "" }, "[14 45 4]"},
		"several nodes":        {func(c *Cause) { c.Nodes = []string{"a", "b"} }, "[1 2]"},
		"no part":              {func(c *Cause) { c.Part = "" }, "[1 2]"},
		"no limit":             {func(c *Cause) { c.root.finding.Measured.Limit = 0 }, "[1 2]"},
		"no value":             {func(c *Cause) { c.root.finding.Measured.Value = 0 }, "[1]"},
		"every pair":           {func(c *Cause) { c.Part, c.root.culprit.Kind = "", pairs.All }, "[1]"},
		"a limit of the whole": {func(c *Cause) { c.Part, c.root.culprit = "", nil }, "[1]"},
	} {
		p := problemOfCulprit(culpritAt14(pairs.Port, "a", 1))
		p.finding.Want, p.finding.Measured.Heading, p.finding.Measured.Test = "2", "3", "4"
		cause := variantOf(Cause{Text: "1", Nodes: []string{"a"}, Part: "x", root: p, shown: p}, c.change)
		expectThat(t, rule, c.want, statedNumbers(cause.line()))
	}
}

// Node a has 10 to 13 errors on its four ports, b has 20 to 23, and so on.
func TestValuesOfAMergedCause(t *testing.T) {
	merged := func(nodes, rails int) Cause {
		in := pairedInput()
		for n, node := range in.Nodes[:nodes] {
			for rail := range rails {
				f := failureAt(node, findingid.RDMACounters, nicOf(rail))
				f.Got = fmt.Sprint(10*(n+1)+rail, " errors")
				in.Findings = append(in.Findings, f)
			}
		}
		return in.causes(in.findFaults(in.Nodes, in.Findings))[0]
	}
	expectThat(t, "nodes have the value of the first", "[10]", statedNumbers(merged(4, 1).Text))
	c := merged(2, 4)
	expectThat(t, "devices have the range of all nodes", "[10 23] mlx5_0",
		statedNumbers(strings.ReplaceAll(c.Text, "–", " ")), c.shown.part())
}

func TestMergedCauseKeepsEachFix(t *testing.T) {
	in := passingNodes(5)
	for i, fix := range []string{"reset it", "reset it", "replace it", "reset it"} {
		f := failureAt(in.Nodes[i], findingid.GPUXid, gpuOf(0))
		f.Remedy = fix
		in.Findings = append(in.Findings, f)
	}
	if got := Judge(in).Causes; len(got) != 1 || got[0].Remedy != "reset it; on n2, replace it" {
		t.Errorf("%d causes, the first with the fix %q", len(got), got[0].Remedy)
	}
}
