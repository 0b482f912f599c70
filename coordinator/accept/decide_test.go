package accept

import (
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestWhatKeepsANodeFromPassing(t *testing.T) {
	type change = func(*Input, *Report)
	expect := func(rule, want string, before record.Verdict, changes ...change) { // want: the verdict, the status and the missing test
		t.Helper()
		in, r := new(Input), &Report{Nodes: []NodeReport{{Node: "a", Findings: []record.Finding{{Verdict: record.Pass}, {Verdict: before}}}}}
		for _, change := range changes {
			change(in, r)
		}
		in.decide(r, in.findFaults(nil, r.Set))
		got := []any{r.Nodes[0].Verdict, r.Nodes[0].Status}
		for _, f := range r.Nodes[0].Findings[2:] {
			expectThat(t, rule, findingid.RequiredTest+" unknown a true", f.ID, f.Verdict, f.Node, len(r.Gaps) > 0)
			got = append(got, f.Subject)
		}
		expectThat(t, rule, want, got...)
	}
	lacks := func(skipped bool) change {
		return func(in *Input, _ *Report) { in.Untested = map[string]Untested{"a": {Test: "own", Skipped: skipped}} }
	}
	cut := func(_ *Input, r *Report) { r.Stages = []Stage{{Name: "first", Ran: true}, {Name: "second"}} }
	set := func(v record.Verdict, id string) change {
		return func(_ *Input, r *Report) { r.Set = []record.Finding{{}, {ID: id, Verdict: v, Subject: "set"}} }
	}
	flagged := func(v record.Verdict, kind pairs.Kind) change {
		return func(_ *Input, r *Report) {
			c := pairs.Culprit{Verdict: v, Kind: kind, Nodes: []string{"a"}, GBps: 30, Want: 45}
			r.Nodes[0].Findings[1] = PairFindings(nil, &pairs.Report{Culprits: []pairs.Culprit{c}})[0]
			r.Nodes[0].Findings[1].ID, r.Nodes[0].Findings[1].Subject = findingid.NCCL, pairsStage
		}
	}
	with := func(f fit) change { return func(_ *Input, r *Report) { r.fit = map[string]fit{"a": f} } }
	const pass, warn, passed, open = record.Pass, record.Warn, "pass passed", "unknown unverified "
	expect("a warning", "warn passed", warn)
	expect("a missing test", open+"own", warn, lacks(false), with(otherType))
	expect("an incomplete stage goes first", open+"second", pass, lacks(false), cut)
	expect("but not on a skipped node", open+"own", record.Unknown, lacks(true), cut)
	expect("a failure stays", "fail unverified", record.Fail, lacks(true))
	expect("wrong data", open+"set", pass, set(record.Fail, findingid.Data))
	expect("a failed soak", open+"set", pass, set(record.Fail, findingid.Soak))
	expect("a warning of the soak", passed, pass, set(warn, findingid.Soak))
	expect("a limit of the set", passed, pass, set(record.Fail, findingid.Limit))
	expect("a suspected node", open+pairsStage, pass, flagged(warn, pairs.Node))
	expect("a suspected port", open+pairsStage, pass, flagged(warn, pairs.Port))
	expect("a suspected leaf", open+pairsStage, pass, flagged(warn, pairs.Leaf))
	expect("a suspected path", "warn passed", pass, flagged(warn, pairs.Path))
	expect("a slow port without a verdict", "unknown unverified", pass, flagged(record.Unknown, pairs.Port))
	expect("one of several suspects", "unknown unverified", pass, flagged(warn, pairs.Undecided))
	expect("unusable devices", open+DeviceStage, pass, with(unusableDevices))
	expect("another type", open+"profile", pass, with(otherType))
}

func TestMissingTestKeepsItsReasonAndRemedy(t *testing.T) {
	passed := []record.Finding{{Verdict: record.Pass}}
	r := &Report{Nodes: []NodeReport{{Node: "a", Findings: passed}, {Node: "b", Findings: passed}}}
	(&Input{Untested: map[string]Untested{"b": {Test: "test", Why: "why", Remedy: "fix"}}}).decide(r, nil)
	f := r.Nodes[1].Findings[1]
	expectValues(t, "pu unknown b test why fix", statusLetters(r), r.Verdict, f.Node, f.Subject, f.Got, f.Remedy)
}

func TestVerdictOfTheSetIsTheWorst(t *testing.T) {
	for rule, c := range map[string]struct {
		nodes, set string
		report     Report
		want       string
	}{
		"no nodes":                {want: "unknown false"},
		"an unknown shared part":  {nodes: "pass", set: "unknown", want: "pass true"},
		"a warning of the set":    {nodes: "pass", set: "pass warn", want: "warn true"},
		"a failure of the set":    {nodes: "unknown", set: "fail", want: "fail false"},
		"unknown before warnings": {nodes: "warn unknown pass", want: "unknown false"},
		"a failed node":           {nodes: "unknown fail warn", want: "fail false"},
		"an incomplete stage":     {nodes: "pass", report: Report{Stages: []Stage{{}}}, want: "unknown false"},
		"a limit was not judged":  {nodes: "pass", report: Report{Coverage: new(Coverage)}, want: "warn true"},
	} {
		r := c.report
		for v := range strings.FieldsSeq(c.nodes) {
			r.Nodes = append(r.Nodes, NodeReport{Verdict: record.Verdict(v)})
		}
		for v := range strings.FieldsSeq(c.set) {
			r.Set = append(r.Set, record.Finding{Verdict: record.Verdict(v)})
		}
		r.Verdict = r.overallVerdict()
		expectThat(t, rule, c.want, r.Verdict, r.OK())
	}
}

func TestCoverageNeedsAnOpenLimitOfTheSet(t *testing.T) {
	in := slowBlocksInput()
	in.Profile.Limits = append(in.Profile.Limits, profile.Limit{Test: profile.LoopbackTest, AtLeast: 1},
		profile.Limit{Test: profile.PairTest, AtLeast: 1})
	of := func(v record.Verdict, node, id string) []float64 {
		return statedNumbers(fmt.Sprint(in.coverage(&Report{Set: []record.Finding{judgedAs(v, failureAt(node, id))}})))
	}
	expectThat(t, "a missed limit was judged", "[1 3]", of(record.Unknown, "", findingid.Limit))
	expectValues(t, "[] [] []", of(record.Fail, "", findingid.Limit), of(record.Unknown, "z", findingid.Limit),
		of(record.Unknown, "", findingid.NCCL))
	in.Profile.Limits[1].Engine, in.Results = record.RCCLEngine, append(in.Results, loopbackResult("a", "x:1", "host", 392, 400))
	expectThat(t, "a device is judged with any engine", "[2 3]", of(record.Unknown, "", findingid.Limit))
	in.Profile = nil
	expectValues(t, "[] 0", of(record.Unknown, "", findingid.Limit), in.Profile.LimitsOnNCCL())
}
