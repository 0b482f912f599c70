package accept

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/collectives/schedule"
)

// A fabric is the leaf switches of the nodes, with the stated ratio of a leaf's ports to its uplinks.
type fabric struct {
	ratio float64
	leaf  map[string]int // by node, from 1; absent if unknown
}

// fabric returns the leaves that the user gave, or else the groups that the pair tests found.
func (in *Input) fabric() fabric {
	f := fabric{ratio: cmp.Or(in.MaxOversubscription, in.Profile.MaxOversubscription), leaf: map[string]int{}}
	if f.ratio <= 1 {
		return f
	}
	if in.Table != nil {
		number := map[string]int{"": 0}
		for i, name := range in.Table.Leaf {
			if _, seen := number[name]; !seen {
				number[name] = len(number)
			}
			if name != "" {
				f.leaf[in.Table.Nodes[i]] = number[name]
			}
		}
	}
	if len(f.leaf) == 0 && in.Pairs != nil && in.Pairs.Sharing != nil {
		for i, g := range in.Pairs.Sharing.Groups {
			for _, node := range g.Nodes {
				f.leaf[node] = i + 1
			}
		}
	}
	return f
}

// stateRatioInRetests adds the measured oversubscription to the suggested commands, if a fix proposes to state it, and that would
// settle the verdict. Without the flag, a fabric that is built that way would never pass.
func (in *Input) stateRatioInRetests(r *Report) {
	if in.Pairs == nil || in.Pairs.Sharing == nil || in.Pairs.Sharing.Expected > 0 || in.Pairs.HasSlowLinks() {
		return
	}
	s := in.Pairs.Sharing
	isOfUplinks := func(c Cause) bool { return c.root.collective != nil && c.root.collective.cause == sharedUplinks }
	if slices.ContainsFunc(r.Causes, isOfUplinks) || r.OK() && len(s.Groups) > 0 {
		in.Invocation = in.withFlag(fmt.Sprintf("--max-oversubscription %g", s.RoundedRatio()))
	}
}

// slowdown returns the factor by which the uplinks slow an operation on nodes in rank order, at least 1. Other blocks run
// at the same time, so the m nodes that a block has on a leaf get uplinks for m/ratio nodes.
//
// In an alltoall of k nodes, each sends (k-m)/(k-1) of its traffic out of its leaf; a node of unknown leaf, all of it.
// The other operations run as rings, or as trees that cross less often. A ring leaves a leaf with the traffic of one node
// wherever the next node is known to be on another.
func (f fabric) slowdown(op schedule.Op, nodes []string) float64 {
	k := len(nodes)
	if f.ratio <= 1 || k < 2 {
		return 1
	}
	onLeaf, exits := map[int]int{}, map[int]int{}
	for i, node := range nodes {
		leaf, next := f.leaf[node], f.leaf[nodes[(i+1)%k]]
		onLeaf[leaf]++
		if leaf != next && leaf != 0 && next != 0 {
			exits[leaf]++
		}
	}
	worst := 1.0
	for leaf, m := range onLeaf {
		if leaf == 0 {
			m = 1
		}
		share := float64(exits[leaf]) / float64(m)
		if op == schedule.AllToAll {
			share = float64(k-m) / float64(k-1)
		}
		worst = max(worst, f.ratio*share)
	}
	return worst
}
