package sim

import (
	"math"
	"sync/atomic"

	"busbw/collectives/schedule"
)

// fullSteps is the total number of steps up to which unequal blocks are simulated exactly, on all ranks.
const fullSteps = 4_000_000

// fewSteps is the number of steps that take about 10 ms to simulate.
const fewSteps = 50_000

// symmetry returns how many ranks represent all others, or 0 if all must be simulated. mixed reports whether that
// needs the leafModel approximation.
func symmetry(s schedule.Schedule, f *schedule.Fabric) (period int, mixed bool) {
	shape := s.Shape()
	steps := float64(s.Len(0))
	period = fabricPeriod(f, shape.Period, shape.Ranks)
	if f.Leaf != nil && (period == 0 || float64(period)*steps > fewSteps) {
		free := *f
		free.Leaf = nil
		if p := fabricPeriod(&free, shape.Period, shape.Ranks); p > 0 && p != period && float64(shape.Ranks)*steps > fewSteps {
			period, mixed = p, true
		}
	}
	return period, mixed
}

// periodAt returns the period for a size. It is 0 if the blocks differ and all ranks have few steps.
func (x *Simulator) periodAt(bytes int64) int {
	shape := x.s.Shape()
	if !blocksAreEqual(x.op, shape, bytes) && float64(shape.Ranks)*float64(x.s.Len(0)) <= fullSteps {
		return 0
	}
	return x.period
}

// blocksAreEqual reports whether corresponding pieces of all blocks have the same size, to within 0.1 %.
func blocksAreEqual(op schedule.Op, s schedule.Shape, bytes int64) bool {
	block := s.BlockLen(op, bytes, 1)
	return op.Blocked() || op == schedule.SendRecv || block*int64(s.Blocks) == bytes || block >= 1000*schedule.ChunkAlign
}

// fabricPeriod returns the smallest multiple of p by which the ranks can be rotated without changing which of them share
// a node, NIC or leaf. It divides the number of ranks, and is 0 if there is no smaller one. A limited uplink must
// map to a different uplink: if equivalent ranks shared it, the simulation would underestimate its load.
func fabricPeriod(f *schedule.Fabric, p, ranks int) int {
	if p == 0 || ranks%p != 0 {
		return 0
	}
	node, nic, leaf := sharingGroups(f.Node), sharingGroups(f.NIC), sharingGroups(f.Leaf)
	for k := p; k <= ranks/2; k += p {
		if ranks%k == 0 && shiftPreserves(leaf, k, f.UplinkGBps == 0) && shiftPreserves(node, k, true) && shiftPreserves(nic, k, true) {
			return k
		}
	}
	return 0
}

// sharingGroups returns the IDs of denseIDs, or nil if all ranks are in one group.
func sharingGroups(of []int) []int32 {
	if index, count := denseIDs(of); count > 1 {
		return index
	}
	return nil
}

func denseIDs(of []int) (index []int32, count int) {
	index = make([]int32, len(of))
	// Usually the IDs are dense already.
	for r, x := range of {
		if x < 0 || x > count {
			return index, renumber(index, of)
		}
		index[r], count = int32(x), max(count, x+1)
	}
	return index, count
}

func renumber(index []int32, of []int) (count int) {
	known := map[int]int32{}
	for r, x := range of {
		if r > 0 && x == of[r-1] {
			index[r] = index[r-1]
			continue
		}
		n, ok := known[x]
		if !ok {
			n = int32(len(known))
			known[x] = n
		}
		index[r] = n
	}
	return len(known)
}

// shiftPreserves reports whether rotating the ranks by k maps each group onto a group: ranks r+k and q+k share one
// exactly if r and q do. Checking that each group has a single image is enough, because the rotation is a
// bijection. stay allows a group to map onto itself.
func shiftPreserves(of []int32, k int, stay bool) bool {
	if of == nil {
		return true
	}
	var to []int32 // image of each group; groups appear in the order of their IDs
	for r, x := range of {
		y := of[schedule.Mod(r+k, len(of))]
		if int(x) == len(to) {
			to = append(to, y)
		}
		if to[x] != y || x == y && !stay {
			return false
		}
	}
	return true
}

// railsSymmetric reports whether rank 0 can also represent the other ranks of its node. They must do the same steps
// (Shape.OnRails), on identical rails that share nothing.
func (x *Simulator) railsSymmetric(f *schedule.Fabric) bool {
	shape := x.s.Shape()
	perNode := shape.Period
	if !shape.OnRails || x.period == 0 || x.period != perNode || x.nics.shared() {
		return false
	}
	for r := range shape.Ranks {
		if near := pathKind(f, 0, r) == intra; near != (r < perNode) {
			return false
		}
	}
	// Leaves are numbered in order of appearance, so those of one node must be consecutive.
	for r := 0; r < len(x.leaves.of); r += perNode {
		first := int(x.leaves.of[r])
		for i, leaf := range x.leaves.of[r : r+perNode] {
			if first%perNode != 0 || int(leaf) != first+i {
				return false
			}
		}
	}
	return true
}

// oneRail presents rank 0 of a rail-symmetric schedule as if the period were 1. Local indices wrap at the end of a
// node, but the walker wraps at the end of all ranks. So messages from the same node are relabelled as coming from
// the last node.
type oneRail struct {
	schedule.Schedule
	perNode, lastNode int32 // lastNode is the first rank of the last node
}

func (o *oneRail) Step(rank, i int) schedule.Step {
	st := o.Schedule.Step(rank, i)
	if st.Kind != schedule.Send && st.Peer < o.perNode {
		st.Peer += o.lastNode
	}
	return st
}

// keepToOneRail makes w walk rank 0 alone. It shares nothing, so sends need no ordering by time.
func (w *walker[P]) keepToOneRail() {
	o, receive := &oneRail{w.s, int32(w.period), int32(w.s.Shape().Ranks - w.period)}, w.receive
	w.s, w.period = o, 1
	w.receive = func(rank int, st schedule.Step, p P) error {
		if st.Peer > o.lastNode {
			st.Peer -= o.lastNode
		}
		return receive(rank, st, p)
	}
}

// leafModel estimates the load on leaf uplinks when only one node is simulated. A simulated message represents one
// from each equivalent rank, and only a share of those leave their leaf switch. That share pays for the longer
// path, and loads the uplink once for each equivalent rank under the leaf.
type leafModel struct {
	leaf    []int // by rank
	period  int
	members []float64       // by simulated rank: equivalent ranks per leaf
	span    int             // ranks further apart than this are on different leaves
	shares  []atomic.Uint32 // cache of uplinkShare by rank and distance: 1 + its bits, or 0 if not computed yet
}

// leafSamples is the number of equivalent ranks that uplinkShare samples, enough for an error of a few thousandths.
const leafSamples = 1 << 10

func newLeafModel(leaf []int, period int) *leafModel {
	n := len(leaf)
	x := &leafModel{leaf: leaf, period: period, members: make([]float64, period)}
	leafOf, leaves := denseIDs(leaf)
	first := make([]int, 0, leaves) // first rank of each leaf
	for r, leaf := range leafOf {
		if int(leaf) == len(first) {
			first = append(first, r)
		}
		x.span = max(x.span, r-first[leaf]+1)
	}
	count := make([]float64, leaves)
	for rep := range period {
		clear(count)
		for r := rep; r < n; r += period {
			count[leafOf[r]]++
			x.members[rep] = max(x.members[rep], count[leafOf[r]])
		}
	}
	x.span = min(x.span, n/2+1)
	x.shares = make([]atomic.Uint32, period*(2*x.span+1))
	return x
}

// uplinkShare returns the share of the messages equivalent to rank → peer that leave their leaf switch.
func (x *leafModel) uplinkShare(rank, peer int) float32 {
	n := len(x.leaf)
	far := schedule.Mod(peer-rank, n)
	if far > n/2 {
		far -= n
	}
	if far > x.span || far < -x.span {
		return 1
	}
	share := &x.shares[rank*(2*x.span+1)+far+x.span]
	if known := share.Load(); known > 0 {
		return math.Float32frombits(known - 1)
	}
	equivalents := n / x.period
	sampled := min(equivalents, leafSamples)
	leave := 0
	for i := range sampled {
		if equivalents > leafSamples {
			i = i * 7919 % equivalents // a prime stride does not align with the leaves
		}
		r := rank + i*x.period
		if x.leaf[r] != x.leaf[schedule.Mod(r+far, n)] {
			leave++
		}
	}
	leaving := float32(leave) / float32(sampled)
	share.Store(1 + math.Float32bits(leaving))
	return leaving
}
