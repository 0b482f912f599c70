package accept

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestWhichNodesLaterStagesLeaveOut(t *testing.T) {
	var e Excluder
	in := pairedInput()
	in.Profile = &profile.Profile{Limits: []profile.Limit{{Test: profile.LoopbackTest, AtLeast: 45, Unit: "GB/s"},
		{Test: "all_reduce", Scope: record.IntraScope, AtLeast: 330, Unit: "GB/s"}}}
	expect := func(rule, want string, more ...record.Result) {
		t.Helper()
		in.Results = append(in.Results, more...)
		excluded := e.Excluded(*in)
		got := slices.DeleteFunc(append([]string{""}, in.Nodes...), func(node string) bool { return !excluded[node] })
		expectThat(t, rule, want, got)
	}
	for _, node := range in.Nodes {
		in.Findings = append(in.Findings, failureAt(node, findingid.PCIeACS), judgedAs(record.Warn, failureAt(node, findingid.GPUXid)))
	}
	expect("none for a shared setting or a warning", "[]", loopbackResult("a", "x:1", "host", 392, 400))
	in.Findings = append(in.Findings, failureAt("a", findingid.GPUXid))
	expect("a failed check", "[a]")
	expect("a device that was measured later", "[a b]", loopbackResult("b", "x:1", "host", 100, 400))
	expect("a limit", "[a b c]", variantOf(logRow("all_reduce", 1, 8, 1<<30, 200), func(r *record.Result) { r.Hosts = []string{"c"} }))
	in.Pairs.Culprits = []pairs.Culprit{culpritAt14(pairs.Port, "d", 1)}
	expect("a slow port", "[a b c d]")
	expect("wrong data", "[a b c d e]", record.Result{Scope: record.IntraScope, Hosts: in.Nodes, Wrong: new(int64(1)), WrongNodes: []int{4}})
	expectThat(t, "only device tests are judged again", "2", e.deviceResults)
	expect("only checks after a panic", "[a]",
		record.Result{Scope: record.IntraScope, Hosts: in.Nodes, Wrong: new(int64(1)), WrongNodes: []int{9}})
}

// The failures are numbered from 11, and the last is on two nodes.
func TestEarlyFailuresAreTheEightMostCommon(t *testing.T) {
	for failures, want := range map[int]string{2: "[12 11]", 8: "[18 11 12 13 14 15 16 17]", 9: "[19 11 12 13 14 15 16 17 1]"} {
		found := []record.Finding{{Verdict: record.Warn, Node: "a", Subject: "10"}}
		for i := range failures {
			found = append(found, record.Finding{ID: fmt.Sprint("id", i), Verdict: record.Fail, Node: "east", Subject: fmt.Sprint(11 + i)})
		}
		found = append(found, variantOf(found[failures], func(f *record.Finding) { f.Node = "west" }))
		var b strings.Builder
		WriteFailures(&b, found)
		expectValues(t, fmt.Sprint(want, " ", min(failures, 8)), statedNumbers(b.String()), strings.Count(b.String(), "east"))
	}
}
