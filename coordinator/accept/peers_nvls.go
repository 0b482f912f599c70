package accept

import (
	"fmt"

	"busbw/collectives/schedule"
	"busbw/coordinator/profile"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// A peerRate is the bandwidth of a collective within a node, and how it compares with the other nodes.
type peerRate struct {
	gbps   float64 // 0: not measured
	isSlow bool
}

// ncclRates are the best rates of a node's collectives on NCCL. They show whether it may lack NVLS, without a limit for that.
type ncclRates struct{ allReduce, allGather peerRate }

// ncclRatesByNode returns the rates of the nodes that ran either collective.
func ncclRatesByNode(results []record.Result) map[string]ncclRates {
	out := map[string]ncclRates{}
	for i := range results {
		r := &results[i]
		if !isWithinEachNode(r) || !r.OnNCCL() || r.Error != "" {
			continue
		}
		op, err := schedule.ParseOp(r.Op)
		if err != nil || op != schedule.AllReduce && op != schedule.AllGather {
			continue
		}
		peers := peersInTest(r, profile.GroupBusbw(r, op))
		for g, gbps := range peers.gbps {
			rates := out[r.Hosts[g]]
			best := &rates.allReduce
			if op == schedule.AllGather {
				best = &rates.allGather
			}
			if gbps > best.gbps {
				*best = peerRate{gbps, peers.isSlow(gbps)}
			}
			out[r.Hosts[g]] = rates
		}
	}
	return out
}

// mayLackNVLS reports whether the node's all_reduce is slower than on its peers, and has the rate of its own rings.
func (n ncclRates) mayLackNVLS() bool {
	return n.allReduce.isSlow && n.allReduce.gbps <= maxRingGain*n.allGather.gbps
}

// lacksOnlyNVLS reports whether those rings are healthy, too.
func (n ncclRates) lacksOnlyNVLS() bool { return n.mayLackNVLS() && !n.allGather.isSlow }

// remedy returns the fix for a node that is slower than its peers.
func (n ncclRates) remedy() string {
	switch {
	case n.lacksOnlyNVLS():
		return profile.NVLSRemedy
	case n.mayLackNVLS():
		return slowNodeRemedy + "; if the other nodes use NVLS, also " + profile.NVLSRemedy
	}
	return slowNodeRemedy
}

// evidence states what lacksOnlyNVLS rests on.
func (n ncclRates) evidence() []string {
	got, rings := textfmt.Distinct(n.allReduce.gbps, n.allGather.gbps)
	return []string{fmt.Sprintf("all_reduce reaches %s GB/s, and all_gather, which runs on rings, %s", got, rings),
		"the other nodes are faster in all_reduce, but not in all_gather"}
}
