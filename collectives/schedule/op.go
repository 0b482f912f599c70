package schedule

import (
	"fmt"
	"slices"
	"strings"
)

// Op is a collective operation.
type Op uint8

const (
	AllReduce Op = iota
	Broadcast
	Reduce
	AllGather
	ReduceScatter
	AllToAll
	Gather
	Scatter
	SendRecv
)

var opNames = [...]string{"all_reduce", "broadcast", "reduce", "all_gather", "reduce_scatter", "alltoall", "gather", "scatter", "sendrecv"}

// Ops returns all operations, in the order of the documentation.
func Ops() []Op {
	return []Op{AllReduce, Broadcast, Reduce, AllGather, ReduceScatter, AllToAll, Gather, Scatter, SendRecv}
}

// String returns the name that nccl-tests prints, for example "all_reduce".
func (o Op) String() string {
	if int(o) < len(opNames) {
		return opNames[o]
	}
	return fmt.Sprintf("op(%d)", uint8(o))
}

// ParseOp parses the name of an operation, ignoring case, underscores and dashes.
func ParseOp(s string) (Op, error) {
	if i := slices.Index(opNames[:], s); i >= 0 { // fast path: stored results have the exact name
		return Op(i), nil
	}
	plain := func(name string) string { return strings.ReplaceAll(strings.ReplaceAll(name, "_", ""), "-", "") }
	want := plain(strings.ToLower(s))
	for i, n := range opNames {
		if plain(n) == want {
			return Op(i), nil
		}
	}
	return 0, fmt.Errorf("unknown operation %q; the operations are %s", s, strings.Join(opNames[:], ", "))
}

// Rooted reports whether the operation has a root rank.
func (o Op) Rooted() bool { return o == Broadcast || o == Reduce || o == Gather || o == Scatter }

// Reduces reports whether the operation combines elements, and so has a reduction operator.
func (o Op) Reduces() bool { return o == AllReduce || o == Reduce || o == ReduceScatter }

// Blocked reports whether the buffer consists of one equal block per rank. The element count must then be a
// multiple of the number of ranks.
func (o Op) Blocked() bool {
	return o == AllGather || o == ReduceScatter || o == AllToAll || o == Gather || o == Scatter
}

// BusFactor returns busbw/algbw for n ranks, as derived in doc/PERFORMANCE.md of nccl-tests. There algbw = S/t, and
// for blocked operations S is the buffer of all n ranks. ok is false for n = 1, where no data moves.
func (o Op) BusFactor(n int) (factor float64, ok bool) {
	if n < 2 {
		return 0, false
	}
	f := float64(n)
	switch o {
	case AllReduce:
		return 2 * (f - 1) / f, true
	case AllGather, ReduceScatter, AllToAll, Gather, Scatter:
		return (f - 1) / f, true
	default:
		return 1, true
	}
}

// Busbw returns the bus bandwidth in GB/s of n ranks that take so many seconds for a size. It returns 0 and false if that
// is undefined: for one rank, or without a time.
func (o Op) Busbw(n int, bytes int64, seconds float64) (gbps float64, ok bool) {
	factor, ok := o.BusFactor(n)
	if !ok || !(seconds > 0) {
		return 0, false
	}
	return float64(bytes) / seconds / 1e9 * factor, true
}

// HasInPlace reports whether the operation gives a valid result in place. The others overwrite data that they still
// have to send, so only their time is meaningful, as in nccl-tests.
func (o Op) HasInPlace() bool { return o != AllToAll && o != SendRecv }
