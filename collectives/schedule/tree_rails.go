package schedule

import (
	"math/bits"
	"slices"
)

// railTree is a tree of nodes on each rail, so that every NIC carries an equal share. Block b belongs to the ranks of
// local index Rails[b], and only they send it between nodes. On its way up the tree, a piece is first combined from
// all ranks of the node. On its way down, it is then passed on to all of them.
//
// In the root's node of a broadcast, each owner fetches its block and passes it on, so the root sends S only once.
// For the same reason the root's own block passes along a chain.
type railTree struct {
	grid
	shape Shape
	tree  *tree      // of nodes
	roles []railRole // by local index
}

// railRole is what the ranks of one local index do with each piece.
type railRole struct {
	block    int // the block that they own, or -1
	up, down nodeSteps
	// In the root's node of a broadcast, atRoot replaces down, and late follows when the chain has been passed.
	atRoot, late nodeSteps
}

// nodeSteps are the steps within a node that precede and follow those between nodes.
type nodeSteps struct{ before, after []nodeStep }

type nodeStep struct {
	kind        Kind
	peer, block int // peer is a local index
}

func railTreeOf(op Op, k treeKind) func(Params, Shape) (Schedule, error) {
	return func(p Params, s Shape) (Schedule, error) {
		g, err := gridOf(p)
		if err != nil {
			return nil, err
		}
		root := int(g.position[p.Root])
		s.Blocks, s.Rails = len(p.Rails), len(p.Rails)
		t := &tree{shape: s, topo: chainTree{}, root: root / g.perNode, up: op == AllReduce, down: true}
		if k == doubleBinary {
			t.topo, t.twoTrees = doubleTree{rooted: op != AllReduce}, s.Pieces > 1
		}
		t.shape.Ranks = g.nodes
		r := &railTree{grid: g, shape: s, tree: t.placeRanks()}
		for index := range g.perNode {
			role := roleOf(index, g.perNode, p.Rails)
			role.atRoot, role.late = rootNodeSteps(index, root%g.perNode, g.perNode, p.Rails)
			r.roles = append(r.roles, role)
		}
		return r, nil
	}
}

// withOthers returns a step with each rank of the node but self and skip, starting with self's neighbour.
func withOthers(k Kind, block, self, skip, perNode int) (steps []nodeStep) {
	for i := 1; i < perNode; i++ {
		if peer := (self + i) % perNode; peer != skip {
			steps = append(steps, nodeStep{k, peer, block})
		}
	}
	return steps
}

// withOwners returns a step with the owner of each block, other than self and skip.
func withOwners(k Kind, self, skip int, rails []int) (steps []nodeStep) {
	for i := range rails {
		if block := (self + 1 + i) % len(rails); rails[block] != self && rails[block] != skip {
			steps = append(steps, nodeStep{k, rails[block], block})
		}
	}
	return steps
}

func roleOf(index, perNode int, rails []int) railRole {
	r := railRole{block: slices.Index(rails, index)}
	r.up.before = withOwners(Send, index, -1, rails)
	if r.block >= 0 {
		r.up.before = append(r.up.before, withOthers(Combine, r.block, index, -1, perNode)...)
		r.down.after = withOthers(Send, r.block, index, -1, perNode)
	}
	r.down.after = append(r.down.after, withOwners(Recv, index, -1, rails)...)
	return r
}

// rootNodeSteps returns the steps of a rank in the node where a broadcast starts. The blocks of ranks further down the
// chain are received late, or each piece would wait for the whole chain.
func rootNodeSteps(index, root, perNode int, rails []int) (s, late nodeSteps) {
	switch own := slices.Index(rails, index); {
	case index == root:
		s.after = withOwners(Send, root, -1, rails)
	case own >= 0:
		s.before, s.after = []nodeStep{{Recv, root, own}}, withOthers(Send, own, index, root, perNode)
	}
	for _, st := range withOwners(Recv, index, root, rails) {
		switch {
		case index == root:
		case Mod(st.peer-root, perNode) < Mod(index-root, perNode):
			s.after = append(s.after, st)
		default:
			late.after = append(late.after, st)
		}
	}
	if chained := slices.Index(rails, root); chained >= 0 {
		if index != root {
			s.after = append(s.after, nodeStep{Recv, Mod(index-1, perNode), chained})
		}
		if next := (index + 1) % perNode; next != root {
			s.after = append(s.after, nodeStep{Send, next, chained})
		}
	}
	return s, late
}

func (r *railTree) Shape() Shape { return r.shape }

// place returns a rank's node, that node's distance from the root's, and the rank's role.
func (r *railTree) place(rank int) (node, v int, role *railRole) {
	at := int(r.position[rank])
	node = at / r.perNode
	return node, Mod(node-r.tree.root, r.nodes), &r.roles[at%r.perNode]
}

// inside returns a role's steps in a flow. A broadcast has no flows up the tree, so it marks the late ones as such.
func (r *railTree) inside(v int, role *railRole, up bool) *nodeSteps {
	broadcastRoot := v == 0 && !r.tree.up
	switch {
	case broadcastRoot && up:
		return &role.late
	case broadcastRoot:
		return &role.atRoot
	case up:
		return &role.up
	}
	return &role.down
}

// flows returns the flows of a node in the tree, with the steps that a rank of this role has in each.
func (r *railTree) flows(v int, role *railRole) (f [4]flow, count int) {
	f, count = r.tree.flows(v)
	if v == 0 && !r.tree.up {
		for i, x := range f[:count] {
			f[count+i] = flow{from: x.from + r.perNode, until: x.until + r.perNode, which: x.which, up: true}
		}
		count *= 2
	}
	for i := range f[:count] {
		if role.block < 0 {
			f[i].steps = 0
		}
		s := r.inside(v, role, f[i].up)
		f[i].steps += len(s.before) + len(s.after)
	}
	return f, count
}

func (r *railTree) Len(rank int) int {
	_, v, role := r.place(rank)
	f, count := r.flows(v, role)
	return allSteps(f[:count])
}

func (r *railTree) Step(rank, i int) Step {
	node, v, role := r.place(rank)
	f, count := r.flows(v, role)
	x, piece, i := locateInFlows(f[:count], i)
	s := r.inside(v, role, x.up)
	var local nodeStep
	switch firstAfter := x.steps - len(s.after); {
	case i < len(s.before):
		local = s.before[i]
	case i >= firstAfter:
		local = s.after[i-firstAfter]
	default:
		st := r.tree.step(v, x, piece, i-len(s.before))
		st.Peer = r.members[int(r.position[rank])+(int(st.Peer)-node)*r.perNode]
		st.Chunk += int32(role.block * r.shape.Pieces)
		return st
	}
	piece = piece*r.tree.trees() + x.which
	return Step{local.kind, r.members[node*r.perNode+local.peer], int32(local.block*r.shape.Pieces + piece)}
}

// The depths count a stage within the first node, the hops between nodes, and a stage within the last.

func railTreeDepth(nodes, _ int) int { return 2 + bits.Len(uint(nodes-1)) }

func railChainDepth(nodes, _ int) int { return 1 + nodes }
