package collectives

import (
	"busbw/collectives/host"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
)

// A direct broadcast within one process is a single copy for which all ranks wait. Claiming its blocks dynamically
// (see runTask) costs three more cache-line transfers. So if every rank has a CPU, each gets a fixed slice at
// compile time.

// slicesBroadcast reports whether the case is such a broadcast, and large enough to slice.
func (r *Rank) slicesBroadcast(c *Case) bool {
	n := len(r.team.Global)
	return c.Op == Broadcast && n > 1 && len(r.shared.ranks) == n && r.dev == nil && !r.hub.oversubscribed && !r.hub.Beside &&
		c.Schedule.Shape().Chunks() == 1 && c.Schedule.Len(c.Root) == n-1 &&
		c.Count*int64(c.Dtype.Size()) >= int64(n)*r.hub.sizes.slice
}

// emitSlicedBroadcast waits for all ranks, copies this rank's slice to all of them, and waits for the other slices.
func (b *compiler) emitSlicedBroadcast() {
	root, n := b.c.Root, int64(b.p.ranks)
	from, total := b.ref(root, b.localOf[root], 0, In)
	slice := roundUp((total+n-1)/n, host.CacheLineBytes)
	lo := min(int64(b.me)*slice, total)
	size := min(slice, total-lo)
	from.off += lo
	var dst []bufferRef
	for q, local := range b.localOf {
		if to, _ := b.ref(q, local, 0, Out); q != root || !b.c.InPlace {
			to.off += lo
			dst = append(dst, to)
		}
	}
	b.awaitOthers(0)
	b.emitTask(nil, []bufferRef{from}, dst, size, 1)
	b.awaitOthers(1)
	b.p.eagerOnly, b.p.sharesTasks = false, slice >= b.sizes.share
}

// minDeviceSplit is the size in bytes from which slicing helps on GPUs. Below it, the root's links carry all copies
// in less time than the ranks need to wait for each other's events.
const minDeviceSplit = 128 << 10

// slicesOnDevices reports whether the case is a large direct broadcast or reduce among GPUs with peer access.
// Unsliced, it would move (n-1)S over the root's links and nothing over the others.
func (r *Rank) slicesOnDevices(c *Case) bool {
	n := len(r.team.Global)
	return r.dev != nil && (c.Op == Broadcast || c.Op == Reduce) && n > 2 && len(r.shared.ranks) == n &&
		c.Schedule.Len(c.Root) == (n-1)*c.Schedule.Shape().Chunks() &&
		c.Count*int64(c.Dtype.Size()) >= minDeviceSplit
}

// emitDeviceSlices gives each rank but the root a slice, so that no GPU sends or receives more than S. In a
// broadcast the rank copies its slice from the root to all others. In a reduce it combines that slice of all
// inputs.
func (b *compiler) emitDeviceSlices() {
	root := b.c.Root
	total := b.c.Count * int64(b.c.Dtype.Size())
	if b.me == root || b.c.Op == Reduce {
		b.p.need[In] = total
	}
	if b.me == root || b.c.Op == Broadcast {
		b.p.need[Out] = total
	}
	b.p.eagerOnly = false
	switch {
	case b.me != root:
		b.awaitOthers(0)
		b.emitDeviceSlice(total)
	case b.c.Op == Broadcast && !b.c.InPlace:
		b.emitTask(nil, []bufferRef{{local: b.local, where: In}}, []bufferRef{{local: b.local, where: Out}}, total, 1)
	}
	for q, local := range b.localOf {
		if q != b.me && q != root {
			b.await(&peerAccesses{rank: q, local: local}, 1, 0)
		}
	}
}

// emitDeviceSlice emits the task for this rank's slice.
func (b *compiler) emitDeviceSlice(total int64) {
	root, others := b.c.Root, int64(b.p.ranks-1)
	slice := roundUp((total+others-1)/others, host.CacheLineBytes)
	off := min(int64(schedule.Mod(b.me-root-1, b.p.ranks))*slice, total)
	src := []bufferRef{{off: off, local: b.localOf[root], where: In}} // first, because in place it is also the destination
	var dst []bufferRef
	for q, local := range b.localOf {
		switch {
		case b.c.Op == Broadcast && q != root, b.c.Op == Reduce && q == root:
			dst = append(dst, bufferRef{off: off, local: local, where: Out})
		case b.c.Op == Reduce:
			src = append(src, bufferRef{off: off, local: local, where: In})
		}
	}
	b.emitTask(nil, src, dst, min(slice, total-off), 1)
	b.p.tasks[0].finish = b.c.Op == Reduce && b.c.Redop == reduce.Avg
}

// awaitOthers emits waits until all other ranks have done want steps.
func (b *compiler) awaitOthers(want int32) {
	for q, local := range b.localOf {
		if q != b.me {
			b.await(&peerAccesses{rank: q, local: local}, want, 0)
		}
	}
}
