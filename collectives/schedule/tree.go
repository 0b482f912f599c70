package schedule

import (
	"math/bits"
)

// topology is the shape of a tree of n ranks. A rank is identified by its distance v from the root rank (v = 0).
// which selects one of two trees. parent returns -1 at the top of the tree.
type topology interface {
	parent(v, n, which int) int
	children(v, n, which int) int
	child(v, n, which, i int) int
	depth(v, n, which int) int
}

// tree pipelines pieces up a tree (reduce), down it (broadcast), or both (all-reduce). Time is divided into slots:
// a rank at depth d handles piece q in slot q-d on the way up, and in slot q+d on the way down. Each message is
// thus received one slot after it was sent, so steps in slot order cannot deadlock. A deep pipeline keeps both
// directions of every link busy.
type tree struct {
	shape    Shape
	topo     topology
	root     int
	up, down bool
	twoTrees bool          // odd pieces use the second tree
	nodes    [][2]treeNode // indexed by distance from the root, then by tree
}

// treeNode is a rank's depth in a tree and its number of neighbours, which is its steps per piece.
type treeNode struct{ depth, steps int32 }

// placeRanks precomputes t.nodes, which every Step needs, and returns t.
func (t *tree) placeRanks() *tree {
	n := t.shape.Ranks
	t.nodes = make([][2]treeNode, n)
	for v := range t.nodes {
		for w := range t.trees() {
			steps := t.topo.children(v, n, w)
			if t.topo.parent(v, n, w) >= 0 {
				steps++
			}
			t.nodes[v][w] = treeNode{int32(t.topo.depth(v, n, w)), int32(steps)}
		}
	}
	return t
}

func (t *tree) trees() int {
	if t.twoTrees {
		return 2
	}
	return 1
}

type treeKind uint8

const (
	chain treeKind = iota
	binomial
	doubleBinary
	star
)

func treeOf(op Op, k treeKind) func(Params, Shape) (Schedule, error) {
	return func(p Params, s Shape) (Schedule, error) {
		s.Blocks = 1
		t := &tree{shape: s, root: p.Root, up: op != Broadcast, down: op != Reduce, twoTrees: s.Pieces > 1}
		switch k {
		case chain:
			t.topo, t.twoTrees, t.shape.Line = chainTree{}, s.Channels > 1, s.Channels == 1
		case binomial:
			t.topo, t.twoTrees = binomialTree{}, false
		case star:
			t.topo, t.twoTrees = starTree{}, false
		default:
			t.topo = doubleTree{rooted: op != AllReduce}
		}
		return t.placeRanks(), nil
	}
}

func (t *tree) Shape() Shape { return t.shape }

// flow is a rank's traffic in one direction of one tree. It has steps steps in each slot of [from, until).
type flow struct {
	from, until, steps int
	which              int
	up                 bool
}

func (t *tree) flows(v int) (f [4]flow, count int) {
	trees := t.trees()
	for _, up := range [...]bool{true, false} {
		if up && !t.up || !up && !t.down {
			continue
		}
		for w := range trees {
			pieces := (t.shape.Pieces + trees - 1 - w) >> (trees - 1)
			d, steps := int(t.nodes[v][w].depth), int(t.nodes[v][w].steps)
			if up {
				d = -d
			}
			x := &f[count] // copying a composite literal would take a third of Step's time
			x.from, x.until, x.steps, x.which, x.up = d, d+pieces, steps, w, up
			count++
		}
	}
	return f, count
}

func (t *tree) Len(rank int) int {
	f, count := t.flows(Mod(rank-t.root, t.shape.Ranks))
	return allSteps(f[:count])
}

func allSteps(flows []flow) (n int) {
	for _, x := range flows {
		n += (x.until - x.from) * x.steps
	}
	return n
}

func (t *tree) Step(rank, i int) Step {
	v := Mod(rank-t.root, t.shape.Ranks)
	f, count := t.flows(v)
	x, piece, i := locateInFlows(f[:count], i)
	return t.step(v, x, piece, i)
}

// locateInFlows returns the flow and piece of step i, and the step's index within that piece. It skips whole ranges
// of slots in which no flow starts or ends.
func locateInFlows(f []flow, i int) (x flow, piece, step int) {
	if len(f) == 1 {
		return f[0], i / f[0].steps, i % f[0].steps
	}
	slot := f[0].from
	for k := range f {
		slot = min(slot, f[k].from)
	}
	for {
		next, rate := int(^uint(0)>>1), 0
		for k := range f {
			switch x := &f[k]; {
			case slot < x.from:
				next = min(next, x.from)
			case slot < x.until:
				next = min(next, x.until)
				rate += x.steps
			}
		}
		if whole := (next - slot) * rate; i >= whole {
			i, slot = i-whole, next
			continue
		}
		slot, i = slot+i/rate, i%rate
		break
	}
	for _, x := range f {
		if slot < x.from || slot >= x.until {
			continue
		}
		if i < x.steps {
			return x, slot - x.from, i
		}
		i -= x.steps
	}
	panic("collectives: step number beyond the rank's program")
}

// step returns step i of one piece of a flow. Going up, a rank combines from its children and sends to its parent.
// Going down, it receives from its parent and sends to its children.
func (t *tree) step(v int, x flow, piece, i int) Step {
	n := t.shape.Ranks
	if t.twoTrees {
		piece = 2*piece + x.which
	}
	parent, children := t.topo.parent(v, n, x.which), t.topo.children(v, n, x.which)
	kind, peer := Send, parent
	switch {
	case x.up && i < children:
		// Reverse order: the last child has the smallest subtree and is ready first.
		kind, peer = Combine, t.topo.child(v, n, x.which, children-1-i)
	case !x.up && parent >= 0 && i == 0:
		kind = Recv
	case !x.up:
		if parent >= 0 {
			i--
		}
		peer = t.topo.child(v, n, x.which, i)
	}
	return Step{Kind: kind, Peer: int32(Mod(peer+t.root, n)), Chunk: int32(piece)}
}

func treeDepth(nodes, perNode int) int { return bits.Len(uint(nodes * perNode)) }

func chainDepth(nodes, perNode int) int { return max(1, nodes*perNode-1) }
