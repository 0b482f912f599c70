package record

import "busbw/collectives/schedule"

// Traffic says what a collective sends between nodes, in units of its size S. The ranks are spread evenly over the nodes.
type Traffic struct {
	Op           schedule.Op
	Ranks, Nodes int
}

// MinBytes returns the minimum traffic between all k nodes.
// In all_gather and reduce_scatter each node lacks (k−1)/k of S; all_reduce is both combined.
func (t Traffic) MinBytes() float64 {
	n, k := t.Ranks, t.Nodes
	f := float64(k - 1)
	switch t.Op {
	case schedule.AllReduce:
		return 2 * f
	case schedule.AllToAll:
		return float64(n) * f / float64(k)
	case schedule.Gather, schedule.Scatter:
		return f / float64(k)
	case schedule.SendRecv:
		if k < 2 {
			return 0
		}
		return float64(k)
	default:
		return f
	}
}

// RootBytes returns what the root's node must send or receive. It is 0 for operations without a root.
func (t Traffic) RootBytes() float64 {
	switch t.Op {
	case schedule.Broadcast, schedule.Reduce:
		return 1
	case schedule.Gather, schedule.Scatter:
		return float64(t.Nodes-1) / float64(t.Nodes)
	default:
		return 0
	}
}

// UsesOneRank reports whether only one of a node's ranks receives from other nodes, so that the ports of the others are idle.
func (t Traffic) UsesOneRank() bool {
	return (t.Op == schedule.SendRecv || t.Op == schedule.Gather) && t.Nodes > 1 && t.Ranks > t.Nodes
}

// SpansNodes reports whether the group has ranks on several nodes.
func (t Traffic) SpansNodes() bool { return t.Nodes > 1 && t.Ranks >= t.Nodes }

// dependsOnAlgorithm reports whether a ring sends more between nodes than it must, if a node has several ranks.
func (t Traffic) dependsOnAlgorithm() bool {
	isRing := t.Op == schedule.AllReduce || t.Op == schedule.AllGather || t.Op == schedule.ReduceScatter
	return isRing && t.SpansNodes()
}

// gainAt returns the busbw at a line rate of 1, if the busiest node sends or receives so much.
func (t Traffic) gainAt(bytes float64) float64 {
	if factor, ok := t.Op.BusFactor(t.Ranks); ok && t.SpansNodes() {
		return factor / bytes
	}
	return 1
}

// idealGain is gainAt for the minimum traffic.
func (t Traffic) idealGain() float64 {
	return t.gainAt(max(t.MinBytes()/float64(t.Nodes), t.RootBytes()))
}

// gainOf is gainAt for an algorithm of NCCL or busbw, in lower case. An unknown one counts as a ring, which defines busbw.
func (t Traffic) gainOf(algorithm string) (gain float64, known bool) {
	switch algorithm {
	case ringAlgorithm, "rails":
		return 1, true
	case "hierarchical", "hier-halving", "pat":
		return t.idealGain(), true
	case "tree", "nvlstree": // only for all_reduce. Each of two trees carries S/2, and a node has up to four edges in them.
		if t.Op == schedule.AllReduce {
			return t.gainAt(float64(min(t.Nodes, 4)) / 2), true
		}
	case "nvls", "collnetchain", "collnetdirect": // the switches reduce, so S crosses once
		return max(t.gainAt(1), t.idealGain()), true
	}
	return 1, false
}
