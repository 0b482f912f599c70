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
	inOneProcess := n > 1 && len(r.shared.ranks) == n
	if c.Op != schedule.Broadcast || !inOneProcess || r.dev != nil || r.hub.sharesCPUs() {
		return false
	}
	isDirect := c.Schedule.Shape().Chunks() == 1 && c.Schedule.Len(c.Root) == n-1
	return isDirect && c.Count*int64(c.Dtype.Size()) >= int64(n)*r.hub.sizes.slice
}

// emitSlicedBroadcast waits for all ranks, copies this rank's slice to all of them, and waits for the other slices.
func (c *compiler) emitSlicedBroadcast() {
	root, n := c.c.Root, int64(c.p.ranks)
	from, total := c.ref(root, c.localOf[root], 0, schedule.In)
	slice := roundUp((total+n-1)/n, host.CacheLineBytes)
	lo := min(int64(c.me)*slice, total)
	size := min(slice, total-lo)
	from.off += lo
	var dst []bufferRef
	for q, local := range c.localOf {
		if to, _ := c.ref(q, local, 0, schedule.Out); q != root || !c.c.InPlace {
			to.off += lo
			dst = append(dst, to)
		}
	}
	c.awaitOthers(0)
	c.emitTask(nil, []bufferRef{from}, dst, size, 1)
	c.awaitOthers(1)
	c.p.eagerOnly, c.p.sharesTasks = false, slice >= c.sizes.share
}

// minDeviceSplit is the size in bytes from which slicing helps on GPUs. Below it, the root's links carry all copies
// in less time than the ranks need to wait for each other's events.
const minDeviceSplit = 128 << 10

// slicesOnDevices reports whether the case is a large direct broadcast or reduce among GPUs with peer access.
// Unsliced, it would move (n-1)S over the root's links and nothing over the others.
func (r *Rank) slicesOnDevices(c *Case) bool {
	n := len(r.team.Global)
	arePeerGPUs := r.dev != nil && n > 2 && len(r.shared.ranks) == n
	if !arePeerGPUs || c.Op != schedule.Broadcast && c.Op != schedule.Reduce {
		return false
	}
	isDirect := c.Schedule.Len(c.Root) == (n-1)*c.Schedule.Shape().Chunks()
	return isDirect && c.Count*int64(c.Dtype.Size()) >= minDeviceSplit
}

// emitDeviceSlices gives each rank but the root a slice, so that no GPU sends or receives more than S. In a
// broadcast the rank copies its slice from the root to all others. In a reduce it combines that slice of all
// inputs.
func (c *compiler) emitDeviceSlices() {
	root := c.c.Root
	total := c.c.Count * int64(c.c.Dtype.Size())
	if c.me == root || c.c.Op == schedule.Reduce {
		c.p.need[schedule.In] = total
	}
	if c.me == root || c.c.Op == schedule.Broadcast {
		c.p.need[schedule.Out] = total
	}
	c.p.eagerOnly = false
	switch {
	case c.me != root:
		c.awaitOthers(0)
		c.emitDeviceSlice(total)
	case c.c.Op == schedule.Broadcast && !c.c.InPlace:
		c.emitTask(nil, []bufferRef{{local: c.local, where: schedule.In}}, []bufferRef{{local: c.local, where: schedule.Out}}, total, 1)
	}
	for q, local := range c.localOf {
		if q != c.me && q != root {
			c.await(&peerAccesses{rank: q, local: local}, 1, 0)
		}
	}
}

// emitDeviceSlice emits the task for this rank's slice.
func (c *compiler) emitDeviceSlice(total int64) {
	root, others := c.c.Root, int64(c.p.ranks-1)
	slice := roundUp((total+others-1)/others, host.CacheLineBytes)
	off := min(int64(schedule.Mod(c.me-root-1, c.p.ranks))*slice, total)
	src := []bufferRef{{off: off, local: c.localOf[root], where: schedule.In}} // first, because in place it is also the destination
	var dst []bufferRef
	for q, local := range c.localOf {
		switch {
		case c.c.Op == schedule.Broadcast && q != root, c.c.Op == schedule.Reduce && q == root:
			dst = append(dst, bufferRef{off: off, local: local, where: schedule.Out})
		case c.c.Op == schedule.Reduce:
			src = append(src, bufferRef{off: off, local: local, where: schedule.In})
		}
	}
	c.emitTask(nil, src, dst, min(slice, total-off), 1)
	c.p.tasks[0].finish = c.c.Op == schedule.Reduce && c.c.Redop == reduce.Avg
}

// awaitOthers emits waits until all other ranks have done want steps.
func (c *compiler) awaitOthers(want int32) {
	for q, local := range c.localOf {
		if q != c.me {
			c.await(&peerAccesses{rank: q, local: local}, want, 0)
		}
	}
}
