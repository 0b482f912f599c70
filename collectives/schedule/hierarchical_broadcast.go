package schedule

import (
	"math/bits"
)

// multiRailBroadcast is a broadcast that uses all NICs of each node. Block l travels between the ranks of local
// index l, down a double tree of nodes, and each rank passes its block on to the other ranks of its node. In the
// root's node all blocks pass along a chain of ranks, so the root sends them only once.
type multiRailBroadcast struct {
	grid
	shape Shape
	tree  *tree // of nodes, rooted at the root's node
	index int   // local index of the root
}

func buildMultiRailBroadcast(p Params, s Shape) (Schedule, error) {
	g, err := gridOf(p)
	if err != nil {
		return nil, err
	}
	at := int(g.position[p.Root])
	s.Blocks = g.perNode
	t := tree{shape: s, topo: doubleTree{rooted: true}, root: at / g.perNode, down: true, twoTrees: s.Pieces > 1}
	t.shape.Ranks = g.nodes
	return multiRailBroadcast{grid: g, shape: s, tree: t.placeRanks(), index: at % g.perNode}, nil
}

func (s multiRailBroadcast) Shape() Shape { return s.shape }

// place returns a rank's distance from the root: in nodes, and along the chain within a node.
func (s multiRailBroadcast) place(rank int) (node, line int) {
	at := int(s.position[rank])
	return Mod(at/s.perNode-s.tree.root, s.nodes), Mod(at%s.perNode-s.index, s.perNode)
}

// flows returns the flows of the tree, extended by the steps within the node.
func (s multiRailBroadcast) flows(node, line int) (f [4]flow, count int) {
	f, count = s.tree.flows(node)
	inside := 2 * (s.perNode - 1)
	if node == 0 {
		inside = s.perNode * s.chainSteps(line)
	}
	for i := range f[:count] {
		f[i].steps += inside
	}
	return f, count
}

// chainSteps returns the number of steps per chunk at a position in the root node's chain.
func (s multiRailBroadcast) chainSteps(line int) int { return min(line, 1) + min(s.perNode-1-line, 1) }

func (s multiRailBroadcast) Len(rank int) int {
	f, count := s.flows(s.place(rank))
	return allSteps(f[:count])
}

func (s multiRailBroadcast) Step(rank, i int) Step {
	node, line := s.place(rank)
	f, count := s.flows(node, line)
	x, piece, i := locateInFlows(f[:count], i)
	index := Mod(s.index+line, s.perNode)
	step := func(k Kind, node, index, block int) Step {
		q := piece
		if s.tree.twoTrees {
			q = 2*piece + x.which
		}
		return Step{k, s.members[Mod(node+s.tree.root, s.nodes)*s.perNode+index], int32(block*s.shape.Pieces + q)}
	}
	across := s.tree.topo.children(node, s.nodes, x.which)
	child := func(i int) Step {
		return step(Send, s.tree.topo.child(node, s.nodes, x.which, i), index, index)
	}
	if node == 0 {
		// The block of the last rank in the chain goes first, because it has the longest path.
		each := s.chainSteps(line)
		before := (s.perNode - line) * each // steps up to and including this rank's own block
		if i >= before && i < before+across {
			return child(i - before)
		}
		if i >= before {
			i -= across
		}
		block := Mod(s.index-1-i/each, s.perNode)
		if line > 0 && i%each == 0 {
			return step(Recv, 0, Mod(index-1, s.perNode), block)
		}
		return step(Send, 0, Mod(index+1, s.perNode), block)
	}
	if i == 0 {
		return step(Recv, s.tree.topo.parent(node, s.nodes, x.which), index, index)
	}
	i--
	if i < across {
		return child(i)
	}
	i -= across
	if i < s.perNode-1 {
		return step(Send, node, Mod(index+1+i, s.perNode), index)
	}
	peer := Mod(index-1-(i-(s.perNode-1)), s.perNode)
	return step(Recv, node, peer, peer)
}

// multiRailDepth returns the number of ranks that a piece passes: the chain plus the tree of nodes.
func multiRailDepth(nodes, perNode int) int { return perNode + bits.Len(uint(nodes)) }

// reversed turns a copying schedule into a reducing one by running it backwards: receives become sends, and sends
// become combines. If every rank receives each chunk once or starts with it, every input is combined exactly once.
type reversed struct{ Schedule }

func reversedOf(build func(Params, Shape) (Schedule, error)) func(Params, Shape) (Schedule, error) {
	return func(p Params, s Shape) (Schedule, error) {
		forwards, err := build(p, s)
		if err != nil {
			return nil, err
		}
		return reversed{forwards}, nil
	}
}

// Step also reverses the order of the pieces, so that piece 0 still goes first.
func (b reversed) Step(rank, i int) Step {
	st, pieces := b.Schedule.Step(rank, b.Len(rank)-1-i), int32(b.Shape().Pieces)
	st.Chunk += pieces - 1 - 2*(st.Chunk%pieces)
	if st.Kind == Send {
		st.Kind = Combine
	} else {
		st.Kind = Send
	}
	return st
}
