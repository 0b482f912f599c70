package schedule

import (
	"math"
)

// autoRule is a row of Auto's table. The first row that matches the operation, rank count and size wins.
type autoRule struct {
	op        Op
	local     bool // all ranks share memory
	maxRanks  int
	maxBytes  int64
	algorithm string
}

const anySize = math.MaxInt64

// autoRules returns Auto's table. In shared memory a chunk is read directly from its owner, so memory traffic
// matters, and direct schedules have the least. Over a network, hops matter for small sizes and bytes per rank for
// large ones.
func autoRules() []autoRule {
	return []autoRule{
		// Up to a page, the second rendezvous of two-shot costs more than the smaller traffic saves.
		{AllReduce, true, math.MaxInt, 4 << 10, "oneshot"},
		{AllReduce, true, math.MaxInt, anySize, "direct"},
		// Two ranks: one hop of S bytes against two of S/2. Above this size, combining S instead of S/2 costs more
		// than a hop.
		{AllReduce, false, 2, 256 << 10, "oneshot"},
		{AllReduce, false, 2, anySize, "ring"},
		// The double tree sends as few bytes as the ring in fewer hops, and is shallow with few ranks.
		{AllReduce, false, math.MaxInt, 32 << 10, "doubling"},
		{AllReduce, false, 8, 128 << 10, "tree"},
		// log n hops win while sending S bytes per hop costs less than the ring's extra hops.
		{AllReduce, false, math.MaxInt, 64 << 10, "doubling"},
		// As few bytes as the ring in log n hops, for sizes where chunks of S/n are too small to keep the ring
		// busy.
		{AllReduce, false, math.MaxInt, 1 << 20, "halving"},
		{AllReduce, false, math.MaxInt, anySize, "ring"},

		{Broadcast, true, math.MaxInt, anySize, "direct"},
		{Broadcast, false, 2, anySize, "direct"},
		// The root sends three messages in less time than a second hop takes.
		{Broadcast, false, 4, 4 << 10, "direct"},
		// log n hops of S bytes beat a pipeline that has to fill first.
		{Broadcast, false, math.MaxInt, 64 << 10, "binomial"},
		{Broadcast, false, math.MaxInt, anySize, "chain"},

		{Reduce, true, math.MaxInt, anySize, "direct"},
		{Reduce, false, 2, anySize, "direct"},
		{Reduce, false, 4, 4 << 10, "direct"},
		{Reduce, false, math.MaxInt, 64 << 10, "binomial"},
		{Reduce, false, math.MaxInt, anySize, "chain"},

		{AllGather, true, math.MaxInt, anySize, "direct"},
		// With four ranks, halving saves only one hop.
		{AllGather, false, 4, 256 << 10, "halving"},
		{AllGather, false, 4, anySize, "ring"},
		{AllGather, false, math.MaxInt, 1 << 20, "halving"},
		{AllGather, false, math.MaxInt, anySize, "ring"},
		{ReduceScatter, true, math.MaxInt, anySize, "direct"},
		{ReduceScatter, false, math.MaxInt, 1 << 20, "halving"},
		{ReduceScatter, false, math.MaxInt, anySize, "ring"},

		{AllToAll, true, math.MaxInt, anySize, "direct"},
		{AllToAll, false, math.MaxInt, anySize, "direct"},
		// The root's link carries (n-1)/n of S either way, but the tree needs fewer hops.
		{Gather, true, math.MaxInt, anySize, "direct"},
		{Gather, false, math.MaxInt, 64 << 10, "binomial"},
		{Gather, false, math.MaxInt, anySize, "direct"},
		{Scatter, true, math.MaxInt, anySize, "direct"},
		{Scatter, false, math.MaxInt, 64 << 10, "binomial"},
		{Scatter, false, math.MaxInt, anySize, "direct"},
		{SendRecv, true, math.MaxInt, anySize, "direct"},
		{SendRecv, false, math.MaxInt, anySize, "direct"},
	}
}

// Auto returns the algorithm to use for S = bytes. local means that all ranks share memory. The result is one of
// Algorithms(op), or "" if op is not an operation.
func Auto(op Op, p Params, bytes int64, local bool) string {
	// Two GPUs send as many bytes in one hop as the ring does in two. At 8 MiB, the second still takes 5 % (modelled).
	if twoGPUs := p.OnDevices && !local && p.Ranks == 2; twoGPUs && op == AllReduce && bytes <= 8<<20 {
		return "oneshot"
	}
	for _, c := range autoRules() {
		if c.op == op && c.local == local && p.Ranks <= c.maxRanks && bytes <= c.maxBytes {
			return c.algorithm
		}
	}
	return ""
}

// AutoOverTCP is Auto for host buffers connected only by TCP. With two ranks, the ring's second hop then costs more
// than combining twice the data: 10 % at 512 KiB, nothing from 4 MiB. RDMA is fast enough that this does not apply.
func AutoOverTCP(op Op, p Params, bytes int64) string {
	if op == AllReduce && p.Ranks == 2 && bytes <= 2<<20 {
		return "oneshot"
	}
	return Auto(op, p, bytes, false)
}
