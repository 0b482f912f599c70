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

// An all_reduce of 363 GB/s is 10 % faster than an all_gather of 330.
func TestMissingNVLSIsToldByTheRings(t *testing.T) {
	row := func(op string, gbps float64) record.Result {
		r := logRow(op, 1, 8, 1<<30, gbps)
		r.Hosts = []string{"a"}
		return r
	}
	expect := func(rule, want string, results ...record.Result) {
		t.Helper()
		in := Input{Nodes: []string{"a", "b"}, Profile: nvlsAndRingLimits(record.IntraScope), Results: results}
		slices.Reverse(in.Profile.Limits)
		all, _ := in.diagnoses(in.explain(in.Nodes, in.forProfile().Findings()))
		expectThat(t, rule, want, outlineOfDiagnoses(all))
		found := map[collectiveKey]*slowCollective{}
		in.findMissingNVLS(found)
		expectThat(t, rule, fmt.Sprint(len(all)), len(found))
	}
	reduce, slowRings := row("all_reduce", 363), row("all_gather", 329.9)
	const unmeasured = "slow-collective a medium [1]" // 1 GiB
	expect("like the best all_gather", "slow-collective a medium [1 363 330.1]", reduce, row("all_gather", 330.1), slowRings)
	expect("faster than rings", "", reduce, slowRings)
	expect("no all_gather", unmeasured, reduce)
	expect("none on NCCL", unmeasured, reduce, variantOf(slowRings, func(r *record.Result) { r.Engine = record.NativeEngine }))
	expect("none on this node", unmeasured, reduce, variantOf(slowRings, func(r *record.Result) { r.Hosts = []string{"b"} }))
	expect("the limit's own size counts", unmeasured, reduce, variantOf(reduce, func(r *record.Result) { r.Bytes *= 2 }))
	expect("the limit is met", "", row("all_reduce", 451))
	expect("rings are slow too", "", row("all_reduce", 329))
}

// slowBlocksInput returns four nodes whose pairs pass. Together and in two blocks they reach 200 of 300 GB/s.
func slowBlocksInput() Input {
	nodes := strings.Fields("b a c d")
	limit := profile.Limit{Test: "all_reduce", Scope: record.GlobalScope, AtLeast: 300, Unit: "GB/s", MaxNodes: 4}
	return Input{Nodes: nodes, Pairs: &pairs.Report{Cleared: nodes[:1]}, Profile: &profile.Profile{Limits: []profile.Limit{limit}},
		Results: []record.Result{blockResult(nodes, 8, 1<<30, 200), blockResult(nodes, 8, 1<<30, 200, 200)}}
}

func TestSlowBlocksWithoutASlowPart(t *testing.T) {
	expect := func(rule, want string, change func(*Input), others ...record.Finding) { // the explained blocks, and how many are smallest
		t.Helper()
		in := variantOf(slowBlocksInput(), change)
		limits := slices.DeleteFunc(in.forProfile().Findings(), func(f record.Finding) bool { return f.Verdict != record.Fail })
		found := in.diagnoseCollectives(slices.Concat(limits, others))
		var got []any
		for _, f := range limits {
			if d := found[collectiveKeyOf(&f)]; d != nil && d.cause == ncclOrFabric {
				got = append(got, fmt.Sprint(strings.Join(f.Nodes, ""), ":", d.blocks))
			}
		}
		expectThat(t, rule, want, got...)
	}
	const all = "bacd:2 ba:2 cd:2"
	expect("all blocks are alike", all, nil)
	expect("a check is not a slow part", all, nil, failureAt("a", findingid.Memlock))
	for _, id := range []string{findingid.Pairs, findingid.NCCL, findingid.NICLoopback, findingid.GPUDirect, findingid.RDMAPortState,
		findingid.RDMAPortRate, findingid.Limit} {
		expect(id+" is a slow part", "cd:1", nil, failureAt("a", id))
	}
	expect("a slow path", "ba:1", nil, jointFailure(findingid.Pairs, "c d"))
	expect("a slow fabric", "", nil, failureAt("", findingid.Oversubscription), jointFailure(findingid.Pairs, "c d"))
	expect("no pairs ran", "", func(in *Input) { in.Pairs = nil })
	expect("no pairs passed", "", func(in *Input) { in.Pairs.Cleared = nil })
	expect("no profile", "", func(in *Input) { in.Profile = nil }, failureAt("a", findingid.Limit))
	expect("another engine", "bacd:1", func(in *Input) { in.Results[1].Engine = record.NativeEngine })
	expect("one block passes", "bacd:1", func(in *Input) { in.Results[1] = blockResult(in.Nodes, 8, 1<<30, 200, 400) })
	expect("a block counts for one limit", all+" ba:2 cd:2", func(in *Input) {
		in.Profile.Limits = append(in.Profile.Limits, variantOf(in.Profile.Limits[0], func(l *profile.Limit) { l.MaxNodes = 2 }))
	})
	expect("NVLS is missing", "", func(in *Input) {
		in.Profile, in.Results = nvlsAndRingLimits(record.GlobalScope), []record.Result{blockResult(in.Nodes, 8, 1<<30, 360)}
	})
}

func TestSlowBlocksGetOneSweep(t *testing.T) {
	for want, v := range map[string]Invocation{
		"busbw sweep -j --nodelist a,b": {JoinFlags: "-j"}, "given": {Sweep: "given", IsLocal: true},
	} {
		in := slowBlocksInput()
		in.Invocation = v
		in.Findings = []record.Finding{judgedAs(record.Warn, failureAt("a", findingid.NICLoopback))}
		r := Judge(in)
		command := r.Causes[0].root.collective.sweep
		expectValues(t, want+" --engine nccl --op all_reduce --sizes 1GiB"+
			" --env NCCL_IB_QPS_PER_CONNECTION=1,4 --env NCCL_MIN_CTAS=1,32", command)
		expectValues(t, "1 2 true", len(r.Diagnoses), len(r.Causes[0].symptoms), strings.Contains(r.Causes[0].Remedy, command))
		expectThat(t, "200 misses 300 by a third", "[33]", statedNumbers(r.sharedClauses()...))
	}
	expectThat(t, "missing NVLS needs none", "false", (&Cause{root: &problem{collective: &slowCollective{cause: missingNVLS}}}).sweeps())
}
