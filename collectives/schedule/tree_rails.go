package schedule

import (
	"math/bits"
	"slices"
)

// railTree is a tree of nodes on each rail, so that every NIC carries an equal share. Block b belongs to the ranks of
// local index Rails[b], and only they send it between nodes. On its way up the tree, a piece is first combined from
// all ranks of the node. On its way down, it is then passed on to all of them.
type railTree struct {
	grid
	shape Shape
	tree  *tree      // of nodes
	roles []railRole // by local index
}

// railRole is what the ranks of one local index do with each piece.
type railRole struct {
	block    int        // the block that they own, or -1
	up, down []nodeStep // within the node: before the steps up the tree, and after those down it
	atRoot   [2]cycle   // broadcast: the whole program in the root's node
}

// nodeStep is a step whose peer is a local index, or nextNode.
type nodeStep struct {
	kind        Kind
	peer, block int
}

const nextNode = -1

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
			n := nodeRank{index, g.perNode, p.Rails}
			role := n.role()
			if op != AllReduce {
				role.atRoot = n.rootNodeProgram(root%g.perNode, s.Pieces)
			}
			r.roles = append(r.roles, role)
		}
		return r, nil
	}
}

// nodeRank is a rank's place in its node.
type nodeRank struct {
	index, perNode int
	rails          []int
}

// around returns the place i steps from the rank's among so many. Sends go one way round and receives the other, so
// that a rank first receives from the peer that serves it first.
func (n nodeRank) around(k Kind, i, places int) int {
	if k != Send {
		i = -i
	}
	return Mod(n.index+i, places)
}

// withOthers returns a step with each other rank of the node but skip, starting with the neighbour.
func (n nodeRank) withOthers(k Kind, block, skip int) (steps []nodeStep) {
	for i := 1; i < n.perNode; i++ {
		if peer := n.around(k, i, n.perNode); peer != skip {
			steps = append(steps, nodeStep{k, peer, block})
		}
	}
	return steps
}

// withOwners returns a step with each other rank that owns a block, but skip.
func (n nodeRank) withOwners(k Kind, skip int) (steps []nodeStep) {
	for i := range n.rails {
		if block := n.around(k, 1+i, len(n.rails)); n.rails[block] != n.index && n.rails[block] != skip {
			steps = append(steps, nodeStep{k, n.rails[block], block})
		}
	}
	return steps
}

func (n nodeRank) role() railRole {
	r := railRole{block: slices.Index(n.rails, n.index), up: n.withOwners(Send, -1)}
	if r.block >= 0 {
		r.up = append(r.up, n.withOthers(Combine, r.block, -1)...)
		r.down = n.withOthers(Send, r.block, -1)
	}
	r.down = append(r.down, n.withOwners(Recv, -1)...)
	return r
}

// rootNodeProgram returns a rank's steps in the node where a broadcast starts. So that the root sends S only once
// within the node, each owner fetches its block and passes it on. For the pieces of the root's own block, the other
// ranks take turns as its deputy. What they pass on is received in a second phase, so that none waits for a deputy.
func (n nodeRank) rootNodeProgram(root, pieces int) (phases [2]cycle) {
	own, roots := slices.Index(n.rails, n.index), slices.Index(n.rails, root)
	for piece := range min(pieces, n.perNode-1) {
		var first, last []nodeStep
		switch {
		case n.index == root && own >= 0:
			first = append([]nodeStep{{Send, nextNode, own}}, n.withOwners(Send, -1)...)
		case n.index == root:
			first = n.withOwners(Send, -1)
		case own >= 0:
			first = append([]nodeStep{{Recv, root, own}, {Send, nextNode, own}}, n.withOthers(Send, own, root)...)
			fallthrough
		default:
			last = n.withOwners(Recv, root)
		}
		switch deputy := (root + 1 + piece) % n.perNode; {
		case roots < 0:
		case n.index == root:
			first = append(first, nodeStep{Send, deputy, roots})
		case n.index == deputy:
			first = slices.Concat(first, []nodeStep{{Recv, root, roots}}, n.withOthers(Send, roots, root))
		default:
			last = append(last, nodeStep{Recv, deputy, roots})
		}
		phases[0].add(first)
		phases[1].add(last)
	}
	return phases
}

// cycle holds the steps of the first pieces. The later pieces repeat them.
type cycle struct {
	steps []nodeStep
	ends  []int // by piece: the steps up to its end
}

func (c *cycle) add(steps []nodeStep) {
	c.steps = append(c.steps, steps...)
	c.ends = append(c.ends, len(c.steps))
}

func (c *cycle) len(pieces int) int {
	return (pieces-1)/len(c.ends)*len(c.steps) + c.ends[(pieces-1)%len(c.ends)]
}

func (c *cycle) step(i int) (s nodeStep, piece int) {
	piece, _ = slices.BinarySearch(c.ends, i%len(c.steps)+1)
	return c.steps[i%len(c.steps)], i/len(c.steps)*len(c.ends) + piece
}

// interleaved returns step i of two phases that take turns, a cycle at a time. The second is one cycle behind.
func interleaved(phases *[2]cycle, pieces, i int) (s nodeStep, piece int) {
	first, second := &phases[0], &phases[1]
	a, b := len(first.steps), len(second.steps)
	if i < a {
		return first.step(i)
	}
	i -= a
	turn := min(i/(a+b), max(0, (pieces-1)/len(first.ends)-1)) // the last turn has what is left of both
	i -= turn * (a + b)
	begun := (1 + turn) * a
	ofFirst := min(a, first.len(pieces)-begun)
	if i < ofFirst {
		return first.step(begun + i)
	}
	return second.step(turn*b + i - ofFirst)
}

func (r *railTree) Shape() Shape { return r.shape }

// place returns the distance of a rank's node from the root's, and the rank's local index.
func (r *railTree) place(rank int) (v, index int) {
	at := int(r.position[rank])
	return Mod(at/r.perNode-r.tree.root, r.nodes), at % r.perNode
}

// flows returns the flows of a node in the tree, with the steps that a rank of this role has in each.
func (r *railTree) flows(v int, role *railRole) (f [4]flow, count int) {
	f, count = r.tree.flows(v)
	for i := range f[:count] {
		if role.block < 0 {
			f[i].steps = 0
		}
		if f[i].up {
			f[i].steps += len(role.up)
		} else {
			f[i].steps += len(role.down)
		}
	}
	return f, count
}

func (r *railTree) Len(rank int) int {
	v, index := r.place(rank)
	role := &r.roles[index]
	if v == 0 && !r.tree.up {
		return role.atRoot[0].len(r.shape.Pieces) + role.atRoot[1].len(r.shape.Pieces)
	}
	f, count := r.flows(v, role)
	return allSteps(f[:count])
}

func (r *railTree) Step(rank, i int) Step {
	v, index := r.place(rank)
	role := &r.roles[index]
	if v == 0 && !r.tree.up {
		return r.rootNodeStep(index, i)
	}
	f, count := r.flows(v, role)
	x, turn, i := locateInFlows(f[:count], i)
	piece := turn*r.tree.trees() + x.which
	switch firstDown := x.steps - len(role.down); {
	case x.up && i < len(role.up):
		return r.stepWith(v, role.up[i], piece)
	case x.up:
		i -= len(role.up)
	case i >= firstDown:
		return r.stepWith(v, role.down[i-firstDown], piece)
	}
	st := r.tree.step(v, x, turn, i)
	return r.stepWith(Mod(int(st.Peer)-r.tree.root, r.nodes), nodeStep{st.Kind, index, role.block}, piece)
}

func (r *railTree) rootNodeStep(index, i int) Step {
	s, piece := interleaved(&r.roles[index].atRoot, r.shape.Pieces, i)
	if s.peer != nextNode {
		return r.stepWith(0, s, piece)
	}
	s.peer = index
	return r.stepWith(r.tree.topo.child(0, r.nodes, piece%r.tree.trees(), 0), s, piece) // the root has one child in each tree
}

// stepWith returns a step with a rank of the node at distance v from the root's.
func (r *railTree) stepWith(v int, s nodeStep, piece int) Step {
	return Step{s.kind, r.members[Mod(v+r.tree.root, r.nodes)*r.perNode+s.peer], int32(s.block*r.shape.Pieces + piece)}
}

// The depths count a stage within the first node, the hops between nodes, and a stage within the last.

func railTreeDepth(nodes, _ int) int { return 2 + bits.Len(uint(nodes-1)) }

func railChainDepth(nodes, _ int) int { return 1 + nodes }
