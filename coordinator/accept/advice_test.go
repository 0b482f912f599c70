package accept

import (
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Each remedy here is the name of its origin.
func TestAdviceTakesTheMostUrgentRemedy(t *testing.T) {
	const onlyA, longer = "busbw accept -j --only a", "busbw accept -j --time 500ms --soak 2m"
	const noNCCL, broken, untested = "a:" + findingid.NCCL + ":unknown", "a:launch:unknown", "a:" + findingid.RequiredTest + ":unknown"
	type change = func(*Input, *Report)
	with := func(v record.Verdict, root problem) change {
		return func(_ *Input, r *Report) { r.Causes = []Cause{{Verdict: v, Remedy: "cause", root: &root}} }
	}
	fabric := func(v record.Verdict) change {
		return func(in *Input, _ *Report) {
			in.Pairs = &pairs.Report{Fabric: []record.Finding{{Verdict: v, Remedy: "fabric"}}}
		}
	}
	ofNode := with(record.Fail, problem{finding: record.Finding{Node: "a"}})
	ofNCCL := with(record.Fail, problem{collective: &slowCollective{cause: ncclOrFabric}})
	partly := func(_ *Input, r *Report) { r.Coverage = &Coverage{1, 2} }
	cut := func(_ *Input, r *Report) { r.Stages = []Stage{{Name: "pairs", Why: "interrupted"}} }
	skipped := func(in *Input, _ *Report) { in.Untested = map[string]Untested{"a": {Skipped: true}} }
	doubt := func(in *Input, _ *Report) { in.Pairs = &pairs.Report{Doubt: "noise"} }
	setup := func(in *Input, r *Report) { r.SetupFault, in.SetupRemedy = "x", "setup" }
	own := func(in *Input, _ *Report) { in.OwnError = "x" }
	ofDelivery := func(in *Input, _ *Report) { in.Expected = in.Nodes }
	only := func(in *Input, _ *Report) { in.Partners = []string{"f"} }
	for name, c := range map[string]struct {
		verdict         record.Verdict
		findings        string
		changes         []change
		remedy, command string
	}{
		"a pass":                  {record.Pass, "a::pass", []change{partly, fabric(record.Pass)}, "", ""},
		"a passed re-test":        {record.Pass, "a::pass", []change{only, ofDelivery}, "", "busbw accept -j --soak 2m"},
		"a soaked replacement":    {record.Pass, "a::pass", []change{only}, "", ""},
		"a failed re-test":        {record.Fail, "a::fail", []change{only, ofNode}, "cause", onlyA},
		"limits need NCCL":        {record.Warn, noNCCL, []change{partly}, findingid.NCCL, ""},
		"no limit needs it":       {record.Warn, noNCCL, []change{with(record.Warn, problem{})}, "cause", ""},
		"a failure goes first":    {record.Fail, noNCCL + " " + broken, []change{partly, ofNode}, "cause", onlyA},
		"a broken test":           {record.Unknown, "b:launch:warn " + noNCCL + " " + broken, nil, "launch", onlyA},
		"and an incomplete stage": {record.Unknown, broken, []change{cut}, "", onlyA},
		"NCCL's settings":         {record.Fail, "a::pass", []change{ofNCCL}, "cause", ""},
		"the setup":               {record.Unknown, "a::unknown", []change{setup}, "setup", retestOfCluster},
		"a failed fabric":         {record.Fail, "", []change{fabric(record.Fail)}, "fabric", retestOfCluster},
		"a slow fabric":           {record.Warn, "", []change{fabric(record.Warn)}, "fabric", retestOfCluster},
		"and a failure":           {record.Fail, "", []change{fabric(record.Warn), with(record.Fail, problem{})}, "cause", retestOfCluster},
		"a warning is no reason":  {record.Fail, "", []change{with(record.Warn, problem{})}, "", retestOfCluster},
		"noise":                   {record.Unknown, untested, []change{doubt}, "", longer},
		"noise, but cut short":    {record.Unknown, untested, []change{doubt, cut}, "", onlyA},
		"a missing test":          {record.Unknown, untested, nil, findingid.RequiredTest, onlyA},
		"a skipped node":          {record.Unknown, untested, []change{cut, skipped}, findingid.RequiredTest, onlyA},
		"busbw's own error":       {record.Unknown, "a::unknown", []change{own}, "", "busbw selftest"},
		"beside a failed node":    {record.Fail, "a::fail", []change{own}, "", retestOfCluster},
		"beside a cause":          {record.Fail, "a::unknown", []change{own, ofNode}, "cause", onlyA},
	} {
		in, r := retestInput("a b c d e f"), reportFrom(c.findings)
		r.Verdict, r.Gaps = c.verdict, []string{"a gap"}
		for _, n := range r.Nodes {
			n.Findings[0].Remedy = n.Findings[0].ID
		}
		for _, change := range c.changes {
			change(&in, r)
		}
		in.conclude(r)
		command, _, _ := strings.Cut(withoutDelivery(r.advice.command), "  #")
		if r.advice.remedy != c.remedy || command != c.command || r.Conclusion.Verdict != c.verdict {
			t.Errorf("%s: %s with %q and %q, expected %q and %q", name, r.Conclusion.Verdict, r.advice.remedy, command, c.remedy, c.command)
		}
	}
}

func TestConclusionIsIncompleteWithoutAVerdictOrAStage(t *testing.T) {
	var got []bool
	for _, r := range []Report{{Verdict: record.Fail}, {Verdict: record.Unknown}, {Verdict: record.Fail, Stages: []Stage{{Why: "x"}}}} {
		(&Input{}).conclude(&r)
		got = append(got, r.Conclusion.Incomplete)
	}
	expectValues(t, "[false true true]", got)
}
