package bench

import (
	"slices"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// costOf returns the cost of a case's communicators on the worst rank. There is none if a node that took part has
// reported none.
func (b *Bench) costOf(c Case, replies []launch.PortsReply) record.Cost {
	if !c.nccl {
		return record.Cost{}
	}
	ranks := slices.Concat(c.groups...)
	var all []record.Cost
	for _, node := range nodesOf(ranks, b.Nodes) {
		cost := replies[node].Cost
		if cost == nil || cost.Check() != nil {
			return record.Cost{}
		}
		all = append(all, *cost)
	}
	worst := record.WorstCost(all)
	if b.sharedGPU(ranks) != "" { // each rank has also counted the other's memory
		worst.Memory = nil
	}
	return worst
}
