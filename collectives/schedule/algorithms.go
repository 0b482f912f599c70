package schedule

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"
	"sync"
)

// Params are the parameters of a schedule, apart from operation and algorithm.
type Params struct {
	Ranks, Root int
	Nodes       []int // node of each rank; nil means a single node
	Pieces      int   // per block; 0 means 1
	Channels    int   // 0 means 1; capped at Pieces
	// Rails has, for each NIC that a node is to use, the local index of one rank on it. With two or more, rings,
	// trees and chains give each an equal share. With one, or if the nodes have unequal numbers of ranks, they use one
	// NIC of their own choice. With none, the tree ignores which ranks share a node.
	Rails []int
	// OnDevices is set if GPUs execute the schedule. Their tasks cost more, so Pieces cuts larger pieces.
	OnDevices bool
}

// algorithm is one implementation of an operation. build receives validated parameters and a shape in which it must
// set Blocks.
type algorithm struct {
	op    Op
	name  string
	build func(p Params, s Shape) (Schedule, error)
	// depth returns the depth of the pipeline on nodes of perNode ranks. It is nil if pipelining does not help.
	depth func(nodes, perNode int) int
	// group returns the number of pieces that take different paths: only whole groups load all paths equally. It is
	// nil if all pieces take the same path.
	group     func(l Layout) int
	minGroup  int64   // bytes of a block below which its pieces are not rounded up to a group
	estimate  formula // used by auto and the planner to choose
	traits    Trait
	onRails   *algorithm // replaces the algorithm on a layout with several rails; it has no op or name
	onOneRail *algorithm // the same for one rail, on nodes with several ranks
}

// on returns the form of the algorithm that runs on a layout.
func (a algorithm) on(l Layout) algorithm {
	form := a
	switch {
	case l.Nodes < 2:
	case l.Rails > 1 && a.onRails != nil:
		form = *a.onRails
	case l.Rails == 1 && l.PerNode > 1 && a.onOneRail != nil:
		form = *a.onOneRail
	}
	form.op, form.name = a.op, a.name
	return form
}

func ringOnRails(op Op) *algorithm {
	return &algorithm{
		build: railRingOf(op), group: Layout.rails, minGroup: minRailsBlock, traits: railLocalIfEven,
		estimate: formula{blocks: blockPerRank, seconds: railsTime},
	}
}

func treeOnRails(build func(Params, Shape) (Schedule, error)) *algorithm {
	return &algorithm{build: build, depth: railTreeDepth, traits: railLocal, estimate: formula{blocks: Layout.rails, seconds: railTreeTime}}
}

func treeOnOneRail(op Op) *algorithm {
	return &algorithm{
		build: nodeTreeOf(op), depth: nodeTreeDepth, traits: railLocal,
		estimate: formula{blocks: oneBlock, seconds: nodeTreeTime},
	}
}

func chainOnRails(build func(Params, Shape) (Schedule, error)) *algorithm {
	return &algorithm{build: build, depth: railChainDepth, traits: railLocal,
		estimate: formula{blocks: Layout.rails, seconds: railChainTime}}
}

// algorithms returns the table of all algorithms. The simplest one of each operation comes first.
var algorithms = sync.OnceValue(newAlgorithms)

func newAlgorithms() []algorithm {
	return []algorithm{
		{
			// reduce-scatter, then all-gather, around a ring: 2(n-1)/n of S per rank, 2(n-1) hops
			op: AllReduce, name: "ring", build: ringOf(AllReduce), onRails: ringOnRails(AllReduce),
			estimate: formula{blocks: blockPerRank, seconds: ringTime},
		},
		{
			// double binary tree, pipelined: each tree reduces and broadcasts every other piece
			op: AllReduce, name: "tree", build: treeOf(AllReduce, doubleBinary), depth: treeDepth, onOneRail: treeOnOneRail(AllReduce),
			onRails:  treeOnRails(railTreeOf(AllReduce, doubleBinary)),
			estimate: formula{blocks: oneBlock, seconds: treeTime},
		},
		{
			// halving, then doubling, distances: as few bytes as the ring, 2 log n hops
			op: AllReduce, name: "halving", build: circulantOf(AllReduce),
			estimate: formula{blocks: blockPerRank, seconds: halvingTime},
			traits:   IgnoresNodes,
		},
		{
			// recursive doubling of the whole buffer: log n hops, S bytes each
			op: AllReduce, name: "doubling", build: buildDoubling,
			estimate: formula{blocks: oneBlock, seconds: doublingTime},
			traits:   railLocalIfPow2 | IgnoresNodes,
		},
		{
			// reduce-scatter in the node, all-reduce across nodes, all-gather in the node
			op: AllReduce, name: "hierarchical", build: hierarchicalOf(AllReduce, ringAcrossNodes),
			estimate: formula{blocks: blockPerRank, seconds: hierarchicalTime},
			traits:   railLocal | CrossesOnce,
		},
		{
			// hierarchical, with halving, then doubling, distances across nodes: log k hops instead of 2(k-1)
			op: AllReduce, name: "hier-halving", build: hierarchicalOf(AllReduce, halvingAcrossNodes),
			estimate: formula{blocks: blockPerRank, seconds: hierHalvingTime},
			traits:   railLocal | CrossesOnce,
		},
		{
			// a ring for each rank of a node, over all ranks, so that every NIC carries an equal part between nodes
			op: AllReduce, name: "rails", build: buildRails, group: everyRail,
			estimate: formula{blocks: blockPerRank, seconds: everyRailTime},
			traits:   railLocalIfEven,
		},
		{
			// every rank sends its input to every other: one hop, (n-1)S bytes
			op: AllReduce, name: "oneshot", build: buildOneshot,
			estimate: formula{blocks: oneBlock, seconds: oneshotTime},
			traits:   uncut | Floods | IgnoresNodes,
		},
		{
			// two-shot: block r is combined at rank r from all, then sent to all
			op: AllReduce, name: "direct", build: directOf(AllReduce),
			estimate: formula{blocks: blockPerRank, seconds: directTime},
			traits:   uncut | Floods | Linear | IgnoresNodes,
		},
		{
			// pipeline through all ranks in turn
			op: Broadcast, name: "chain", build: treeOf(Broadcast, chain), depth: chainDepth,
			onRails:  chainOnRails(railTreeOf(Broadcast, chain)),
			estimate: formula{blocks: oneBlock, seconds: chainTime},
			traits:   Linear,
		},
		{
			// two complementary binary trees, pipelined, each for every other piece
			op: Broadcast, name: "tree", build: treeOf(Broadcast, doubleBinary), depth: treeDepth, onOneRail: treeOnOneRail(Broadcast),
			onRails:  treeOnRails(railTreeOf(Broadcast, doubleBinary)),
			estimate: formula{blocks: oneBlock, seconds: treeTime},
		},
		{
			// binomial tree: log n hops
			op: Broadcast, name: "binomial", build: treeOf(Broadcast, binomial),
			estimate: formula{blocks: oneBlock, seconds: binomialTime},
			traits:   IgnoresNodes,
		},
		{
			// two trees of nodes for each rank of a node: every NIC carries its share
			op: Broadcast, name: "hierarchical", build: buildMultiRailBroadcast, depth: multiRailDepth,
			estimate: formula{blocks: blockPerLocalRank, seconds: multiRailTime},
			traits:   railLocal,
		},
		{
			// the root sends to every rank
			op: Broadcast, name: "direct", build: treeOf(Broadcast, star),
			estimate: formula{blocks: oneBlock, seconds: starTime},
			traits:   uncut | Linear | IgnoresNodes,
		},
		{
			// pipeline through all ranks in turn
			op: Reduce, name: "chain", build: treeOf(Reduce, chain), depth: chainDepth,
			onRails:  chainOnRails(reversedOf(railTreeOf(Broadcast, chain))),
			estimate: formula{blocks: oneBlock, seconds: chainTime},
			traits:   Linear,
		},
		{
			// two complementary binary trees, pipelined, each for every other piece
			op: Reduce, name: "tree", build: treeOf(Reduce, doubleBinary), depth: treeDepth, onOneRail: treeOnOneRail(Reduce),
			onRails:  treeOnRails(reversedOf(railTreeOf(Broadcast, doubleBinary))),
			estimate: formula{blocks: oneBlock, seconds: treeTime},
		},
		{
			// binomial tree: log n hops
			op: Reduce, name: "binomial", build: treeOf(Reduce, binomial),
			estimate: formula{blocks: oneBlock, seconds: binomialTime},
			traits:   IgnoresNodes,
		},
		{
			// two trees of nodes for each rank of a node: every NIC carries its share
			op: Reduce, name: "hierarchical", build: reversedOf(buildMultiRailBroadcast), depth: multiRailDepth,
			estimate: formula{blocks: blockPerLocalRank, seconds: multiRailTime},
			traits:   railLocal,
		},
		{
			// every rank sends to the root
			op: Reduce, name: "direct", build: treeOf(Reduce, star),
			estimate: formula{blocks: oneBlock, seconds: starTime},
			traits:   uncut | Linear | IgnoresNodes,
		},
		{
			// every block goes around the ring
			op: AllGather, name: "ring", build: ringOf(AllGather), onRails: ringOnRails(AllGather),
			estimate: formula{blocks: blockPerRank, seconds: ringTime},
		},
		{
			// doubling distances: (n-1)/n of S per rank, log n hops
			op: AllGather, name: "halving", build: circulantOf(AllGather),
			estimate: formula{blocks: blockPerRank, seconds: halvingTime},
			traits:   IgnoresNodes,
		},
		{
			// a ring of nodes on each rail, then an exchange within each node: every NIC carries its share
			op: AllGather, name: "hierarchical", build: hierarchicalOf(AllGather, ringAcrossNodes),
			estimate: formula{blocks: blockPerRank, seconds: hierarchicalTime},
			traits:   railLocal,
		},
		{
			// hierarchical, with doubling distances across nodes: log k hops instead of k-1
			op: AllGather, name: "hier-halving", build: hierarchicalOf(AllGather, halvingAcrossNodes),
			estimate: formula{blocks: blockPerRank, seconds: hierHalvingTime},
			traits:   railLocal,
		},
		{
			// every rank sends its block to every other
			op: AllGather, name: "direct", build: directOf(AllGather),
			estimate: formula{blocks: blockPerRank, seconds: directTime},
			traits:   uncut | Linear | IgnoresNodes,
		},
		{
			// every block goes around the ring and ends at its owner
			op: ReduceScatter, name: "ring", build: ringOf(ReduceScatter), onRails: ringOnRails(ReduceScatter),
			estimate: formula{blocks: blockPerRank, seconds: ringTime},
		},
		{
			// halving distances: (n-1)/n of S per rank, log n hops
			op: ReduceScatter, name: "halving", build: circulantOf(ReduceScatter),
			estimate: formula{blocks: blockPerRank, seconds: halvingTime},
			traits:   IgnoresNodes,
		},
		{
			// reduced within each node, then a ring of nodes on each rail: every NIC carries its share
			op: ReduceScatter, name: "hierarchical", build: hierarchicalOf(ReduceScatter, ringAcrossNodes),
			estimate: formula{blocks: blockPerRank, seconds: hierarchicalTime},
			traits:   railLocal,
		},
		{
			// hierarchical, with halving distances across nodes: log k hops instead of k-1
			op: ReduceScatter, name: "hier-halving", build: hierarchicalOf(ReduceScatter, halvingAcrossNodes),
			estimate: formula{blocks: blockPerRank, seconds: hierHalvingTime},
			traits:   railLocal,
		},
		{
			// every rank sends each block to its owner
			op: ReduceScatter, name: "direct", build: directOf(ReduceScatter),
			estimate: formula{blocks: blockPerRank, seconds: directTime},
			traits:   uncut | Linear | IgnoresNodes,
		},
		{
			// pairwise exchange: step k sends to rank+k and receives from rank-k
			op: AllToAll, name: "direct", build: buildAllToAll,
			estimate: formula{blocks: blockPerPair, seconds: pairwiseTime},
			traits:   uncut | Linear,
		},
		{
			// data for another node is relayed by the local rank on the receiver's rail: no rail is crossed
			op: AllToAll, name: "hierarchical", build: buildRelay,
			estimate: formula{blocks: blockPerPair, seconds: relayTime},
			traits:   railLocal,
		},
		{
			// every rank sends to the root
			op: Gather, name: "direct", build: subtreeOf(Gather, false),
			estimate: formula{blocks: blockPerRank, seconds: starTime},
			traits:   uncut | Linear,
		},
		{
			// binomial tree: a rank forwards its subtree's blocks
			op: Gather, name: "binomial", build: subtreeOf(Gather, true),
			estimate: formula{blocks: blockPerRank, seconds: subtreeTime},
		},
		{
			// the root sends to every rank
			op: Scatter, name: "direct", build: subtreeOf(Scatter, false),
			estimate: formula{blocks: blockPerRank, seconds: starTime},
			traits:   uncut | Linear,
		},
		{
			// binomial tree: a rank forwards its subtree's blocks
			op: Scatter, name: "binomial", build: subtreeOf(Scatter, true),
			estimate: formula{blocks: blockPerRank, seconds: subtreeTime},
		},
		{
			// rank r sends to rank r+1
			op: SendRecv, name: "direct", build: buildSendRecv,
			estimate: formula{blocks: blockPerRank, seconds: sendRecvTime},
			traits:   uncut | Linear,
		},
	}
}

// aliases are other common names of algorithms.
var aliases = [...]struct {
	op           Op
	alias, means string
}{
	{Broadcast, "ring", "chain"},
	{Reduce, "ring", "chain"},
}

// Algorithms returns the names of an operation's algorithms.
func Algorithms(op Op) []string {
	var names []string
	for _, a := range algorithms() {
		if a.op == op {
			names = append(names, a.name)
		}
	}
	return names
}

// Aliases returns the alternative names of an operation's algorithms, in the form "ring = chain".
func Aliases(op Op) []string {
	var names []string
	for _, a := range aliases {
		if a.op == op {
			names = append(names, a.alias+" = "+a.means)
		}
	}
	return names
}

// Resolve returns the canonical name for an algorithm's name or alias. The error lists the operation's algorithms.
func Resolve(op Op, name string) (string, error) {
	a, err := findAlgorithm(op, name)
	return a.name, err
}

func findAlgorithm(op Op, name string) (algorithm, error) {
	for _, a := range aliases {
		if a.op == op && a.alias == name {
			name = a.means
		}
	}
	var has []string
	for _, a := range algorithms() {
		if a.name != name {
			continue
		}
		if a.op == op {
			return a, nil
		}
		has = append(has, a.op.String())
	}
	own := Algorithms(op)
	switch {
	case len(own) == 0:
		return algorithm{}, fmt.Errorf("%s is not an operation", op)
	case len(has) > 0:
		return algorithm{}, fmt.Errorf("%s has no algorithm %q (only %s); it has %s",
			op, name, strings.Join(has, ", "), strings.Join(own, ", "))
	}
	return algorithm{}, fmt.Errorf("unknown algorithm %q; %s has %s", name, op, strings.Join(own, ", "))
}

// New returns the schedule of an algorithm.
func New(op Op, name string, p Params) (Schedule, error) {
	a, err := findAlgorithm(op, name)
	if err != nil {
		return nil, err
	}
	if p, err = p.withDefaults(op); err != nil {
		return nil, fmt.Errorf("%s %s: %w", op, name, err)
	}
	if len(p.Rails) > 0 {
		l := p.layout()
		if l.Rails == len(p.Rails) && !distinctBelow(p.Rails, l.PerNode) {
			return nil, fmt.Errorf("%s %s: rails %v: expected different local ranks from 0 to %d", op, name, p.Rails, l.PerNode-1)
		}
		a = a.on(l)
	}
	s, err := a.build(p, Shape{Ranks: p.Ranks, Pieces: p.Pieces, Channels: p.Channels})
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", op, name, err)
	}
	if shape := s.Shape(); shape.Blocks > math.MaxInt32/shape.Pieces {
		return nil, fmt.Errorf("%s %s: %d blocks of %d pieces exceed the limit of 2^31 chunks", op, name, shape.Blocks, shape.Pieces)
	}
	return s, nil
}

func (p Params) withDefaults(op Op) (Params, error) {
	switch {
	case p.Ranks < 1 || p.Ranks > maxRanks:
		return p, fmt.Errorf("%d ranks: expected 1 to %d", p.Ranks, maxRanks)
	case op.Rooted() && (p.Root < 0 || p.Root >= p.Ranks):
		return p, fmt.Errorf("root %d is not one of the ranks 0 to %d", p.Root, p.Ranks-1)
	case p.Nodes != nil && len(p.Nodes) != p.Ranks:
		return p, fmt.Errorf("nodes are given for %d ranks, expected %d", len(p.Nodes), p.Ranks)
	case p.Pieces < 0 || p.Pieces > math.MaxInt32:
		return p, fmt.Errorf("invalid count of %d pieces", p.Pieces)
	case p.Channels < 0:
		return p, fmt.Errorf("invalid count of %d channels", p.Channels)
	}
	if !op.Rooted() {
		p.Root = 0
	}
	p.Pieces = max(1, p.Pieces)
	p.Channels = min(max(1, p.Channels), p.Pieces)
	return p, nil
}

func distinctBelow(list []int, limit int) bool {
	sorted := slices.Sorted(slices.Values(list))
	return sorted[0] >= 0 && sorted[len(sorted)-1] < limit && len(slices.Compact(sorted)) == len(list)
}

// layout returns the ranks' nodes and rails. Unequal nodes count as large as the largest, with at most one rail.
func (p Params) layout() Layout {
	nodes := ranksByNode(p)
	l := Layout{Nodes: len(nodes), OnDevices: p.OnDevices}
	for _, ranks := range nodes {
		l.PerNode = max(l.PerNode, len(ranks))
	}
	switch {
	case l.Ranks() != p.Ranks:
		l.Rails = min(len(p.Rails), 1)
	case l.Nodes > 1:
		l.Rails = len(p.Rails)
	}
	return l
}

// Trait is a property of an algorithm. Callers test traits instead of comparing names.
type Trait uint8

// Traits of algorithms.
const (
	Floods          Trait = 1 << iota // sends n times the bytes, or from all to all: unsuitable for large networks
	Linear                            // time is linear in the number of nodes, not logarithmic
	CrossesOnce                       // between two nodes the buffer crosses once each way; a ring sends nearly twice that
	uncut                             // blocks go directly to their destination and are not split into pieces
	railLocal                         // across nodes, only ranks of the same local index communicate
	railLocalIfEven                   // railLocal if the number of nodes is even
	railLocalIfPow2                   // railLocal if the ranks of a node are a power of two
	IgnoresNodes                      // may send the same data to another node once for each rank, so a shared NIC carries it repeatedly
)

// HasTrait reports whether an algorithm has a trait. It is false if the operation does not have the algorithm.
func HasTrait(op Op, name string, t Trait) bool {
	a, _ := findAlgorithm(op, name)
	return a.traits&t != 0
}

// TakesRails reports whether Params.Rails changes an algorithm's schedule.
func TakesRails(op Op, name string) bool {
	a, _ := findAlgorithm(op, name)
	return a.onRails != nil
}

// IsRailLocal reports whether an algorithm, in the form that it has on the layout's rails, sends across nodes only between
// ranks of the same local index. Such an algorithm works even if the rails are not connected to each other.
func (l Layout) IsRailLocal(op Op, name string) bool {
	a, err := findAlgorithm(op, name)
	if err != nil {
		return false
	}
	traits := a.on(l).traits
	suffice := railLocal
	if l.Nodes%2 == 0 {
		suffice |= railLocalIfEven
	}
	if bits.OnesCount(uint(l.PerNode)) == 1 {
		suffice |= railLocalIfPow2
	}
	return l.Nodes == 1 || l.PerNode == 1 || traits&suffice != 0
}
