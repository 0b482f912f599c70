package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// setStatedLineRates gives tests between nodes that have no hardware limit the line rate of --network, so that
// reports show their share of it. That decides no verdict. p may be nil.
func setStatedLineRates(p *profile.Profile, results []record.Result) {
	if p == nil {
		return
	}
	fitted := p.For(profile.FoundInResults(results))
	open := sliceutil.Filter(sliceutil.Pointers(results), func(r *record.Result) bool { return r.Limit == nil && !r.IsIncident() })
	for _, run := range sliceutil.GroupBy(open, func(r *record.Result) string { return r.Run }) {
		for _, r := range run {
			r.Limit = cmp.Or(statedLineRate(fitted, r), statedPortRate(fitted, r))
		}
		if slices.ContainsFunc(run, exceedsLimit) {
			withdrawLineRate(run)
		} else {
			narrowToOwnPorts(fitted, run)
		}
	}
}

// statedLineRate returns the highest busbw that the stated ports allow a result, or nil.
func statedLineRate(p *profile.Profile, r *record.Result) *record.Limit {
	if !canHaveLineRate(r) {
		return nil
	}
	op, _ := schedule.ParseOp(r.Op)
	groups := max(1, r.Groups)
	n := p.StatedNetwork(r.Ranks * groups / r.Nodes)
	perNode := float64(n.Ports) * n.Gbps / 8
	rates := bench.Machine{Wire: perNode * float64(r.Nodes), WireName: record.LineRateLimit}
	name, _, gbps, ok := rates.Bound(op, r.Ranks, r.Nodes, groups, r.Nodes)
	if !ok {
		return nil
	}
	return &record.Limit{Name: name, GBps: gbps, Rate: perNode, Each: "node", How: fmt.Sprintf("%d × %g Gb/s of --network", n.Ports, n.Gbps)}
}

// statedPortRate returns the stated rate of a port, if r is a test of perftest that has crossed one, and otherwise nil.
func statedPortRate(p *profile.Profile, r *record.Result) *record.Limit {
	if !r.IsImported() || !r.IsPortBandwidth() || r.Scope == record.IntraScope || !p.StatesNetwork() || p.NICs.Gbps == 0 {
		return nil
	}
	return &record.Limit{Name: record.LineRateLimit, GBps: p.NICs.Gbps / 8, How: fmt.Sprintf("ports of %g Gb/s", p.NICs.Gbps)}
}

// canHaveLineRate reports whether it is known what a result sends through the ports of its nodes.
func canHaveLineRate(r *record.Result) bool {
	_, err := schedule.ParseOp(r.Op)
	avoidsPorts := r.OneMachine || ncclpath.Of(r.Effective).NVLink
	return err == nil && spansAllNodes(r) && !avoidsPorts
}

// spansAllNodes reports whether a result has several nodes, and each of its groups has ranks on all of them.
func spansAllNodes(r *record.Result) bool {
	switch {
	case r.Nodes < 2 || r.Ranks < r.Nodes:
		return false
	case r.Scope != record.GlobalScope:
		return r.Scope == record.CrossScope
	case r.Split != nil:
		return r.Split.Nodes == r.Nodes && r.Split.Ranks == nil
	}
	return r.Groups <= 1 || r.Effective[record.GroupNodes] == strconv.Itoa(r.Nodes)
}

// narrowToOwnPorts makes the shares of a run's tests those of the ports that their GPUs can use.
func narrowToOwnPorts(p *profile.Profile, run []*record.Result) {
	rated := sliceutil.Filter(run, func(r *record.Result) bool { return r.Limit != nil && !r.IsPortBandwidth() })
	for _, sizes := range sliceutil.GroupBy(rated, testOf) {
		r := sizes[0]
		op, _ := schedule.ParseOp(r.Op)
		groups, gpus := max(1, r.Groups), r.TotalRanks()/r.Nodes
		line, ports := r.LineRate(), p.OwnPorts(gpus)
		line.OneRank = record.Traffic{Op: op, Ranks: r.Ranks, Nodes: r.Nodes}.UsesOneRank()
		if line.OneRank {
			ports = min(ports, groups*((ports+gpus-1)/gpus))
		}
		part := float64(ports) / float64(p.StatedNetwork(gpus).Ports)
		share := bestShare(sizes).share
		if hasUsedMore := share > part && !isLowShare(share); hasUsedMore || part == 1 && !line.OneRank {
			continue
		}
		line.GBps *= part
		for _, r := range sizes {
			r.Limit.Line = line
		}
	}
}

func exceedsLimit(r *record.Result) bool {
	if r.Limit == nil {
		return false
	}
	if share, ok := r.PortShare(); ok {
		return share > record.LimitTolerance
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
