package sim

import (
	"math"
	"math/bits"
)

// eventQueue is a min-heap of ranks, ordered by the time of their pending send, then by rank.
type eventQueue []event

// event holds the bits of a time. Times are not negative, so their bits have the same order.
type event struct{ at, rank uint64 }

// before returns 1 if a comes before b, and otherwise 0. It has no branch, which would be mispredicted half the time.
func (a event) before(b event) int {
	_, borrow := bits.Sub64(a.rank, b.rank, 0)
	_, borrow = bits.Sub64(a.at, b.at, borrow)
	return int(borrow)
}

func (t *eventQueue) push(at float64, rank int) {
	*t = append(*t, event{})
	t.raise(len(*t)-1, event{math.Float64bits(at), uint64(rank)})
}

// raise stores e at the free index i or above it.
func (t *eventQueue) raise(i int, e event) {
	h := *t
	for ; i > 0 && e.before(h[(i-1)>>1]) == 1; i = (i - 1) >> 1 {
		h[i] = h[(i-1)>>1]
	}
	h[i] = e
}

// pop removes and returns the earliest rank. The queue must not be empty.
func (t *eventQueue) pop() (rank int) {
	h := *t
	rank = int(h[0].rank)
	last := len(h) - 1
	e, free := h[last], 0
	// The last event most likely belongs near the bottom, so the free index sinks all the way first.
	for child := 1; child < last; child = 2*free + 1 {
		child += h[child+1].before(h[child])
		h[free], free = h[child], child
	}
	if free < last {
		t.raise(free, e)
	}
	*t = h[:last]
	return rank
}
