package verdict

import (
	"fmt"
	"slices"

	"busbw/collectives"
	"busbw/coordinator/bench"
	"busbw/coordinator/profile"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
	"busbw/reports/sliceutil"
)

// SetStatedLineRates gives collectives between nodes that have no hardware limit the line rate of --network, so that
// reports show their share of it. That decides no verdict. p may be nil.
func SetStatedLineRates(p *profile.Profile, lists ...[]record.Result) {
	if p == nil {
		return
	}
	for _, results := range lists {
		fitted := p.For(profile.FoundInResults(results))
		open := sliceutil.Filter(sliceutil.Pointers(results), func(r *record.Result) bool { return r.Limit == nil && !r.IsIncident() })
		for _, run := range sliceutil.GroupBy(open, func(r *record.Result) string { return r.Run }) {
			for _, r := range run {
				r.Limit = statedLineRate(fitted, r)
			}
			if slices.ContainsFunc(run, exceedsLimit) {
				withdrawLineRate(run)
			}
		}
	}
}

// statedLineRate returns the highest busbw that the stated ports allow a result, or nil.
func statedLineRate(p *profile.Profile, r *record.Result) *record.Limit {
	op, err := collectives.ParseOp(r.Op)
	groups := max(1, r.Groups)
	spansAllNodes := r.Scope == record.CrossScope || r.Scope == record.GlobalScope && groups == 1
	avoidsPorts := r.OneMachine || ncclpath.Of(r.Effective).NVLink
	hasSeveralNodes := r.Nodes > 1 && r.Ranks >= r.Nodes
	if err != nil || !hasSeveralNodes || !spansAllNodes || avoidsPorts {
		return nil
	}
	n := p.StatedNetwork(r.Ranks * groups / r.Nodes)
	perNode := float64(n.Ports) * n.Gbps / 8
	rates := bench.Machine{Wire: perNode * float64(r.Nodes), WireName: record.LineRateLimit}
	name, _, gbps, ok := rates.Bound(op, r.Ranks, r.Nodes, groups, r.Nodes)
	if !ok {
		return nil
	}
	return &record.Limit{Name: name, GBps: gbps, Rate: perNode, Each: "node", How: fmt.Sprintf("%d × %g Gb/s of --network", n.Ports, n.Gbps)}
}

func exceedsLimit(r *record.Result) bool {
	if r.Limit == nil {
		return false
	}
	m := record.MergeLaunches([]record.Result{*r})
	return m.ExceedsRatedLimit()
}

// withdrawLineRate removes a line rate that a run has disproved. The statement is then wrong, not the results.
func withdrawLineRate(run []*record.Result) {
	for _, r := range run {
		if r.Limit != nil {
			r.Notes = append(slices.Clip(r.Notes), "no line rate: the run is faster than "+r.Limit.How+" allow")
			r.Limit = nil
		}
	}
}
