package bench

import (
	"fmt"
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// nicOf returns a number for the NIC of a node's rank. Ranks that share a NIC, or a bundle of them, have the same.
func (b *Bench) nicOf(node, local int) int {
	n := &b.opened[node]
	if b.verbs == nil {
		return local % max(1, len(n.Addrs))
	}
	return slices.IndexFunc(n.RDMA.Rails, func(r launch.Rail) bool { return r.Name == n.RDMA.Rails[local].Name })
}

// nicsOf returns the NIC of each rank of a group.
func (b *Bench) nicsOf(group []int) (nics []int) {
	node, first := 0, 0 // a group's ranks ascend
	for _, rank := range group {
		for ; rank >= first+b.Nodes[node].Ranks; node++ {
			first += b.Nodes[node].Ranks
		}
		nics = append(nics, b.nicOf(node, rank-first))
	}
	return nics
}

// mayUseRails reports whether the rings and trees of a case may have a channel for each NIC.
func mayUseRails(c Case) bool {
	l, even := layoutOf(c.params)
	hasRails := even && l.Nodes > 1 && l.PerNode > 1
	return hasRails && !c.unlike
}

// withEveryRail gives a case that must stay on its rails one for each rank of a node, until the NICs are known.
func (r *Request) withEveryRail(c Case) Case {
	if l, _ := layoutOf(c.params); mayUseRails(c) && r.crossRailForbidden(c) != nil {
		c.params.Rails = launch.RankRange(0, min(l.PerNode, r.env().MaxCTAs))
	}
	return c
}

// withRails gives a case a rail for each NIC, up to NCCL_MAX_CTAS: local ranks that share a NIC on no node.
func (b *Bench) withRails(c Case) Case {
	if c.params.Rails == nil && !c.nccl {
		c.params.Rails = []int{0} // fits every group, whatever its nodes
	}
	if c.nccl || !mayUseRails(c) || b.opened == nil {
		return c
	}
	l, _ := layoutOf(c.params)
	var nodes [][]int // the NICs of each node of each group
	for _, group := range c.groups {
		nodes = slices.AppendSeq(nodes, slices.Chunk(b.nicsOf(group), l.PerNode))
	}
	var rails []int
	for index := range l.PerNode {
		shared := slices.ContainsFunc(nodes, func(nics []int) bool {
			return slices.ContainsFunc(rails, func(rail int) bool { return nics[rail] == nics[index] })
		})
		if !shared && len(rails) < b.req.env().MaxCTAs {
			rails = append(rails, index)
		}
	}
	if len(rails) > 1 {
		c.params.Rails = rails
	}
	return c
}

// nicUse returns how many NICs a schedule uses in the direction that has the fewest. The first two nodes stand for all.
// It is nil unless the group spans nodes and has several NICs on one.
func (b *Bench) nicUse(c Case, sched schedule.Schedule) (use *record.NICUse) {
	nodeOf := c.params.Nodes
	if b.opened == nil || !spansRails(c.params) {
		return nil
	}
	nics, shape := b.nicsOf(c.groups[0]), sched.Shape()
	for rank, nodes := 0, 0; rank < len(nodeOf) && nodes < 2; nodes++ {
		all, sending, receiving := map[int]bool{}, map[int]bool{}, map[int]bool{}
		for node := nodeOf[rank]; rank < len(nodeOf) && nodeOf[rank] == node; rank++ {
			nic := nics[rank]
			all[nic] = true
			for i := 0; i < sched.Len(rank) && !(sending[nic] && receiving[nic]); i++ {
				st := sched.Step(rank, i)
				if _, n := shape.Span(c.op, int(st.Chunk), c.count, c.dtype.Size()); n == 0 || nodeOf[st.Peer] == node {
					continue
				}
				if st.Kind == schedule.Send {
					sending[nic] = true
				} else {
					receiving[nic] = true
				}
			}
		}
		for _, used := range []int{len(sending), len(receiving)} {
			if used > 0 && len(all) > 1 && (use == nil || used < use.Used) {
				use = &record.NICUse{Used: used, Available: len(all), Rails: shape.Rails}
			}
		}
	}
	return use
}

// minIdleNoteBytes is the size from which idle NICs get a note. Below it, latency decides the time.
const minIdleNoteBytes = 1 << 20

// idleNICNotes returns the note of a result whose schedule leaves NICs idle.
func (b *Bench) idleNICNotes(c Case, use *record.NICUse) []string {
	if use == nil || use.Used == use.Available || c.size() < minIdleNoteBytes {
		return nil
	}
	note := fmt.Sprintf("%s %s uses %d of a node's %d NICs", c.op, c.algo, use.Used, use.Available)
	_, even := layoutOf(c.params)
	switch most := b.req.env().MaxCTAs; {
	case !schedule.TakesRails(c.op, c.algo):
	case !even || c.unlike:
		note += ", because the nodes have different numbers of ranks"
	case most < use.Available:
		note += fmt.Sprintf(", because %s is %d", ncclenv.MaxCTAsName, most)
	case max(1, use.Rails) < len(c.params.Rails):
		note += " at sizes too small to divide among them"
	}
	return []string{note}
}
