package accept

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestWhichCausesTheConclusionNames(t *testing.T) {
	of := func(v record.Verdict, p *problem) Cause { return Cause{ID: p.finding.ID, Verdict: v, root: p} }
	failure := func(node, id string) Cause { return of(record.Fail, locatedProblem(failureAt(node, id))) }
	expect := func(rule, want string, all ...Cause) {
		t.Helper()
		var ids []any
		for _, c := range namedCauses(all) {
			ids = append(ids, c.ID)
		}
		expectThat(t, rule, want, ids...)
	}
	xid, soak, leaf := failure("a", findingid.GPUXid), failure("", findingid.Soak), problemOfCulprit(culpritAt14(pairs.Leaf, "a b"))
	suspects := of(record.Unknown, locatedProblem(judgedAs(record.Unknown, jointFailure(findingid.NCCL, "a b"))))
	expect("beside a node", "soak gpu-xid nccl", of(record.Warn, xid.root), failure("", findingid.Data), soak, xid, suspects)
	expect("nothing but the set", "", soak, of(record.Unknown, leaf))
	expect("a warning of the pairs", "pairs", of(record.Warn, leaf))
	expect("wrong data of a node", "data", failure("a", findingid.Data))
	expect("a failure with suspects", "soak", variantOf(soak, func(c *Cause) { c.Undecided = true }))
	expect("a cause in NCCL", "soak", variantOf(soak, func(c *Cause) { c.root = &problem{collective: new(slowCollective)} }))
}

// A culprit reaches 14 GB/s, which is 28 % of the typical 50. Its cause is the number 7.
func TestPartAndRatesOfACulprit(t *testing.T) {
	in := pairedInput()
	in.index().ports["e"] = []string{"x:1", "y:1"}
	expect := func(want string, c pairs.Culprit, change func(*pairs.Culprit)) {
		t.Helper()
		who, port, what := in.describeCulprit(new(variantOf(c, change)))
		expectValues(t, want, who, port, statedNumbers(what))
	}
	const rates = " [14 28 50]"
	port, every := culpritAt14(pairs.Port, "a", 1), culpritAt14(pairs.All, "")
	expect("a mlx5_1:1"+rates, port, nil)
	expect("z rail 2"+rates, culpritAt14(pairs.Port, "z", 2), nil)
	expect("a"+rates, culpritAt14(pairs.Port, "a"), nil)
	expect("a"+rates, culpritAt14(pairs.Node, "a", 1), nil)
	expect("a x:2 [1]", port, func(c *pairs.Culprit) { c.Down = "x:2" })
	expect("a mlx5_1:1 [0.05 0 50]", port, func(c *pairs.Culprit) { c.GBps = 0.05 })
	expect("a mlx5_1:1 [0 50]", port, func(c *pairs.Culprit) { c.GBps = 0.04999 })
	expect("a mlx5_1:1 []", port, func(c *pairs.Culprit) { c.Wrong = true })
	expect("a mlx5_1:1 [14 28 50 7]", port, func(c *pairs.Culprit) { c.Cause, c.CauseConfidence = "7", medium })
	expect("a mlx5_1:1"+rates, port, func(c *pairs.Culprit) { c.Cause, c.CauseConfidence = "7", low })
	expect("a or b mlx5_1:1"+rates, culpritAt14(pairs.Undecided, "a b", 1), nil)
	expect("a or e rail 1"+rates, culpritAt14(pairs.Undecided, "a e", 1), nil)
	expect("y or z rail 1"+rates, culpritAt14(pairs.Undecided, "y z", 1), nil)
	expect("a or b"+rates, culpritAt14(pairs.Undecided, "a b", 1, 2), nil)
	expect("a or b or c"+rates, culpritAt14(pairs.Undecided, "a b c", 1), nil)
	expect("unknown []", culpritAt14(pairs.Undecided, "a b", 1), func(c *pairs.Culprit) { c.Decide = "more" })
	expect("path a – b"+rates, culpritAt14(pairs.Path, "a b"), nil)
	expect("leaf x"+rates, culpritAt14(pairs.Leaf, "a b"), func(c *pairs.Culprit) { c.Leaf = "x" })
	for side, want := range map[string]string{"": "false false", pairs.Sending: "true false", pairs.Receiving: "false true",
		pairs.BothSides: "true true"} {
		_, _, what := in.describeCulprit(new(variantOf(port, func(c *pairs.Culprit) { c.Side = side })))
		expectThat(t, "the slow direction", want, strings.Contains(what, "send"), strings.Contains(what, "receiv"))
	}
	in.Table, in.Pairs.Culprits = nil, []pairs.Culprit{every}
	expect("every pair [14 45]", every, nil)
	expect("every pair []", every, func(c *pairs.Culprit) { c.Wrong = true })
	in.Pairs.Culprits = []pairs.Culprit{every, port}
	expect("the typical pair [14 45]", every, nil)
}

func TestWhichRemedyACulpritGets(t *testing.T) {
	one, two := []string{"a"}, []string{"a", "b"}
	for rule, c := range map[string]struct {
		culprit pairs.Culprit
		want    string // after a pair test, and after an acceptance
	}{
		"a port that is down": {pairs.Culprit{Kind: pairs.Port, Nodes: one, Down: "x"}, "default default"},
		"a leaf":              {pairs.Culprit{Kind: pairs.Leaf}, "default default"},
		"an uplink":           {pairs.Culprit{Kind: pairs.Uplink}, "default default"},
		"a path":              {pairs.Culprit{Kind: pairs.Path}, "default default"},
		"groups or nodes":     {pairs.Culprit{Kind: pairs.Undecided, Decide: "decide", Fix: "fix"}, "decide decide"},
		"one of two":          {pairs.Culprit{Kind: pairs.Undecided, Nodes: two}, "none other"},
		"with a known cause":  {pairs.Culprit{Kind: pairs.Undecided, Nodes: two, Fix: "fix"}, "fix fix"},
		"every pair":          {pairs.Culprit{Kind: pairs.All, Nodes: two, Decide: "decide"}, "none default"},
		"the only pair":       {pairs.Culprit{Kind: pairs.All, Nodes: two}, "none default"},
		"no cause":            {pairs.Culprit{Kind: pairs.Node, Nodes: one, Fix: "fix"}, "none fix"},
		"a guess":             {pairs.Culprit{Kind: pairs.Port, Nodes: one, Fix: "fix", Cause: "x", CauseConfidence: low}, "none fix"},
		"a cause":             {pairs.Culprit{Kind: pairs.Port, Nodes: one, Fix: "fix", Cause: "x", CauseConfidence: medium}, "fix fix"},
		"wrong data":          {pairs.Culprit{Kind: pairs.Port, Nodes: one, Fix: "fix", Wrong: true}, "fix fix"},
	} {
		names := map[string]string{c.culprit.Remedy(): "default"}
		names[""], names["fix"], names["decide"] = "none", "fix", "decide"
		after := func(onlyPairs bool) string {
			return cmp.Or(names[(&Input{onlyPairs: onlyPairs}).remedyOf(&c.culprit)], "other")
		}
		expectThat(t, rule, c.want, after(true), after(false))
	}
}

func TestUnconfirmedNodeIsNamedInASmallSet(t *testing.T) {
	for rule, c := range map[string]struct {
		change func(*Input)
		want   string
	}{
		"a node":       {nil, "n1"},
		"a port":       {func(in *Input) { in.Pairs.Culprits[1].Kind = pairs.Port }, "n1"},
		"one machine":  {func(in *Input) { in.Pairs.Culprits[1].OneMachine = true }, "doubt"},
		"noise":        {func(in *Input) { in.Pairs.Levels[0].Noisy = true }, "doubt"},
		"with a limit": {func(in *Input) { in.Pairs.Levels[0].Absolute = 45 }, "doubt"},
		"no pairs":     {func(in *Input) { in.Pairs = nil }, "doubt"},
	} {
		in := cluster(3, 1, nil, nil)
		in.Pairs.Culprits = []pairs.Culprit{culpritAt14(pairs.Path, "n0 n2"), culpritAt14(pairs.Node, "n1")}
		in = variantOf(in, c.change)
		expectThat(t, rule, c.want, strings.Fields(in.withUnconfirmedNode("doubt"))[0])
	}
}

// The causes are numbered from 11.
func TestConclusionNamesUpToEightCauses(t *testing.T) {
	for n, want := range map[int]string{1: "[11]", 2: "[11 12]", 8: "[11 12 13 14 15 16 17 18]", 9: "[11 12 13 14 15 16 17 2]"} {
		var causes []Cause
		for i := range n {
			causes = append(causes, Cause{Text: fmt.Sprint(11 + i), who: fmt.Sprint(11 + i), root: new(problem)})
		}
		expectValues(t, want, statedNumbers(summarizeCauses(causes)))
	}
}

func TestNextStepAfterAPairTest(t *testing.T) {
	of := func(kind pairs.Kind, nodes, remedy string) Cause {
		return Cause{Nodes: strings.Fields(nodes), Remedy: remedy, root: problemOfCulprit(culpritAt14(kind, nodes))}
	}
	port, every := of(pairs.Port, "b", "repair"), of(pairs.All, "a b", "")
	expectThat(t, "the nodes of a part are suspects", "[b c d e f]", suspectsOf([]Cause{every, port, of(pairs.Leaf, "c d", ""),
		{Nodes: []string{"z"}, root: &problem{ofSeveral: true}}, {Nodes: []string{"e"}}, {Nodes: []string{"f"}, root: new(problem)}}))
	expect := func(want string, table *pairs.Table, causes ...Cause) {
		t.Helper()
		in := pairedInput()
		in.JoinFlags, in.Table, in.onlyPairs = "-j", table, true
		if got := in.nextStep(causes, in.newRetester(nil, nil)); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%q does not match %q", got, want)
		}
	}
	expect("^repair.* busbw pairs -j --only b$", new(pairs.Table), port, every)
	expect("busbw check .* busbw pairs -j --only c$", nil, of(pairs.Port, "c", ""))
	expect("^busbw pairs -j$", nil, every)
	expect("^busbw pairs -j --only b$", nil, of(pairs.Uplink, "", ""), port)
	expect("^nvidia-smi .*pcie", &pairs.Table{Host: true, GPUs: true}, port)
	expect("^nvidia-smi nvlink", &pairs.Table{GPUs: true}, port)
	expect("^busbw pairs -j --time 500ms --only b ", &pairs.Table{OneMachine: true}, port)
}
