package runner

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"busbw/collectives"
	"busbw/collectives/host"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/worker/gpu"
	"busbw/worker/nccl"
)

// slots holds a rank's buffers. There are several of each kind, used in rotation, so that an iteration's data is
// not still cached from the previous one.
type slots struct {
	in, out, work region
	strideIn      int64 // bytes from one slot to the next
	strideOut     int64
	strideWork    int64
	needIn        int64
	needOut       int64
	needWork      int64
	count         int
	inAt, outAt   int64 // offsets of input and output in their slots; in place, they share one
	inPlace       bool
	source        memorySource
	reserve       int64 // bytes that in and out get at least, unless the case does not use them
}

// A memorySource says who allocates GPU memory.
type memorySource int

const (
	fromDriver       memorySource = iota
	fromNCCL                      // as in nccl-tests; only then can NCCL register a graph's buffers
	fromNCCLRegister              // never reused from fromNCCL, because it must have the same size on all ranks
)

func (c *activeCase) memorySource() memorySource {
	switch {
	case c.register != "":
		return fromNCCLRegister
	case c.nccl && nccl.CanAlloc():
		return fromNCCL
	}
	return fromDriver
}

// All local ranks together rotate through about rotateBytes of each kind of buffer, or two slots if that is more.
// This exceeds the caches that one machine has to itself.
const (
	rotateBytes = 128 << 20
	rotateNodes = 4 // nodes on one machine share its caches; together they use at most this many rotations
	maxSlots    = 4096
	slotAlign   = 4096 // slots start on a page boundary
)

// plan computes the buffer sizes for a rank's program.
func (s *slots) plan(k *rank, c *activeCase, rotate bool, ranks int) {
	_, _, s.needWork = k.program.Needs()
	own := c.inGroup(k.group)
	s.needIn, s.needOut = own.sizes(k.me)
	if c.nccl { // a rank that lacks a buffer registers neither, and its peers wait for it (src/register/coll_reg.cc)
		s.needIn, s.needOut = own.sizes(c.Root)
		s.needWork = 0
	}
	s.inPlace, s.inAt, s.outAt = c.InPlace, 0, 0
	if s.inPlace {
		block := own.block() * int64(c.Dtype.Size())
		switch c.Op {
		case schedule.AllGather, schedule.Gather:
			s.inAt = int64(k.me) * block
		case schedule.ReduceScatter, schedule.Scatter:
			s.outAt = int64(k.me) * block
		}
	}
	if s.needIn > 0 {
		s.inAt += c.unalign
	}
	if s.needOut > 0 {
		s.outAt += c.unalign
	}
	s.strideIn, s.strideOut, s.strideWork = stride(s.inAt+s.needIn), stride(s.outAt+s.needOut), stride(s.needWork)
	if s.inPlace {
		s.strideOut, s.strideIn = stride(max(s.inAt+s.needIn, s.outAt+s.needOut)), 0
	}
	s.count, s.source, s.reserve = 1, c.memorySource(), 0
	if s.source == fromNCCLRegister { // sizes must be equal on all ranks
		all := stride(c.unalign + own.Count*int64(c.Dtype.Size()))
		s.strideOut = all
		if !s.inPlace {
			s.strideIn = all
		}
		if rotate && all > 0 {
			s.count = int(min(graphSets, max(1, rotateBytes/all)))
		}
		return
	}
	if largest := max(s.strideIn, s.strideOut, s.strideWork); rotate && largest > 0 {
		s.count = min(maxSlots, max(2, int(rotateBytes/int64(ranks)/largest)))
		if c.graphSets > 0 {
			s.count = min(s.count, c.graphSets)
		}
	}
}

// sizes returns the bytes of a rank's input and output (collectives/schedule/placement.go). A program may touch
// less: in place, a rank's own block is already there.
func (c groupCase) sizes(me int) (in, out int64) {
	all := c.Count * int64(c.Dtype.Size())
	block := c.block() * int64(c.Dtype.Size())
	at := func(root bool, n int64) int64 {
		if root {
			return n
		}
		return 0
	}
	root := me == c.Root
	switch c.Op {
	case schedule.Broadcast:
		return at(root, all), all
	case schedule.Reduce:
		return all, at(root, all)
	case schedule.AllGather:
		return block, all
	case schedule.ReduceScatter:
		return all, block
	case schedule.Gather:
		return block, at(root, all)
	case schedule.Scatter:
		return at(root, all), block
	default: // all_reduce, alltoall, sendrecv
		return all, all
	}
}

func stride(n int64) int64 { return (n + slotAlign - 1) / slotAlign * slotAlign }

// bytes returns the total size of the slots.
func (s *slots) bytes() int64 {
	return (s.strideIn + s.strideOut + s.strideWork) * int64(s.count)
}

// at returns the buffers of slot i.
func (s *slots) at(i int) collectives.Buffers {
	n := int64(i)
	b := collectives.Buffers{Work: s.work.Span(n*s.strideWork, s.needWork)}
	if s.inPlace {
		b.In = s.out.Span(n*s.strideOut+s.inAt, s.needIn)
		b.Out = s.out.Span(n*s.strideOut+s.outAt, s.needOut)
		return b
	}
	b.In, b.Out = s.in.Span(n*s.strideIn+s.inAt, s.needIn), s.out.Span(n*s.strideOut+s.outAt, s.needOut)
	return b
}

// A region is memory that successive cases reuse. It owns its registration.
type region struct {
	host           *host.Buffer
	dev            *gpu.Memory      // used instead of host
	gpuCtx         *gpu.RankContext // owns dev
	size           int64
	huge           bool
	source         memorySource
	registeredWith *rdma.Bundle
	registration   io.Closer // of host; dev has its own
}

// Span returns n bytes at offset off.
func (g *region) Span(off, n int64) []byte {
	if g.dev != nil {
		return g.dev.Span(off, n)
	}
	return g.host.Span(off, n)
}

// free deregisters and frees the memory.
func (g *region) free() error {
	err := g.deregister()
	switch {
	case err != nil: // leaked: memory that is still registered must not be reused
	case g.dev != nil:
		err = g.gpuCtx.Free(g.dev)
	default:
		g.host.Free()
	}
	*g = region{}
	return err
}

// register registers a region in host memory with a link.
func (g *region) register(l *rdma.Bundle) error {
	if l == nil || g.registeredWith == l || g.size == 0 {
		return nil
	}
	registration, err := l.Register(g.Span(0, g.size))
	if err == nil {
		g.registeredWith, g.registration = l, registration
	}
	return err
}

func (g *region) deregister() (err error) {
	switch {
	case g.dev != nil:
		err = g.dev.Deregister()
	case g.registration != nil:
		err = g.registration.Close()
	}
	g.registeredWith, g.registration = nil, nil
	return err
}

// suffices reports whether grow would keep the region's memory.
func (g *region) suffices(size int64, huge bool, source memorySource, gpuCtx *gpu.RankContext) bool {
	return size <= g.size && huge == g.huge && source == g.source && gpuCtx == g.gpuCtx
}

// grow makes the region at least size bytes large. It uses GPU memory if gpuCtx is not nil.
func (g *region) grow(size int64, huge bool, source memorySource, gpuCtx *gpu.RankContext) (err error) {
	if g.suffices(size, huge, source, gpuCtx) {
		return nil
	}
	if err := g.free(); err != nil {
		return err
	}
	switch {
	case gpuCtx == nil:
		g.host, err = host.AllocData(size, huge)
	case source != fromDriver && size > 0:
		g.dev, err = allocNCCL(gpuCtx, size)
	default:
		g.dev, err = gpuCtx.Alloc(size)
	}
	if err == nil {
		g.huge, g.source, g.size, g.gpuCtx = huge, source, size, gpuCtx
	}
	return err
}

func (s *slots) regions() []*region { return []*region{&s.in, &s.out, &s.work} }

func (s *slots) free() error { return errors.Join(s.in.free(), s.out.free(), s.work.free()) }

// allocate allocates every rank's buffers on its own thread, so that they are NUMA-local. It disables rotation if
// that does not fit. A size that still does not fit is refused before anything is allocated.
func (r *runner) allocate(c *activeCase, b launch.CaseBody) (refused string, err error) {
	if r.gpus.islands != nil {
		return r.allocateGPU(c, b)
	}
	have, err := host.MemoryAvailable()
	if err != nil {
		return "", err
	}
	have = have / 10 * 9 / int64(len(r.colocatedNodes()))
	for _, k := range r.activeRanks() {
		have += k.slots.heldBytes() // is freed before more is allocated
	}
	need := r.planSlots(c, b.Rotate)
	if need > have && b.Rotate {
		need = r.planSlots(c, false)
	}
	if need > have {
		r.active = nil
		return fmt.Sprintf("%d ranks need %.2f GiB for %s of %d bytes and %.2f GiB are available to them",
			len(r.ranks), toGiB(need), c.Op, c.Count*int64(c.Dtype.Size()), toGiB(have)), nil
	}
	if err := r.onActiveRanks(func(k *rank) error { return k.slots.allocate(b.HugePages, nil) }); err != nil {
		return "", err
	}
	cached, err := r.caches.useCaches(need*int64(r.rotationSharers()), r.copyTime)
	if err != nil {
		return "", err
	}
	for _, k := range r.activeRanks() {
		k.program.StayCached(cached)
	}
	return r.registerBuffers(need)
}

// rotationSharers returns how many nodes of this machine share one rotation.
func (r *runner) rotationSharers() int { return max(1, len(r.colocatedNodes())/rotateNodes) }

func (r *runner) planSlots(c *activeCase, rotate bool) (need int64) {
	active := r.activeRanks()
	sharers := len(active) * r.rotationSharers()
	for _, k := range active {
		k.next = 0
		k.slots.plan(k, c, rotate, sharers)
		need += k.slots.bytes()
	}
	return need
}

// heldBytes returns the current size of the regions.
func (s *slots) heldBytes() int64 { return s.in.size + s.out.size + s.work.size }

// regionBytes returns the size that a region with this stride must have.
func (s *slots) regionBytes(stride int64) int64 {
	if stride == 0 {
		return 0
	}
	return max(int64(s.count)*stride, s.reserve)
}

func (s *slots) allocate(huge bool, gpuCtx *gpu.RankContext) error {
	return errors.Join(s.in.grow(s.regionBytes(s.strideIn), huge, s.source, gpuCtx),
		s.out.grow(s.regionBytes(s.strideOut), huge, s.source, gpuCtx), s.work.grow(int64(s.count)*s.strideWork, huge, s.source, gpuCtx))
}

func toGiB(n int64) float64 { return float64(n) / (1 << 30) }

// At small sizes, launching kernels takes longer than running them. The work is then captured as a CUDA graph for
// each of a few buffer sets.
const (
	graphBytes = 4 << 20 // a few µs at a GPU's memory bandwidth
	graphSets  = 16      // the nccl engine uses as many, so that both see the same cache behaviour
)

// freeGraphs frees the rank's CUDA graphs.
func (k *rank) freeGraphs() error {
	k.recorded = false
	if k.exec == nil {
		return nil
	}
	return k.exec.Forget()
}

// gpuLaunchMode returns the effective setting that tells how the case's kernels were launched.
func (r *runner) gpuLaunchMode() map[string]string {
	if r.active == nil || r.gpus.islands == nil || r.active.nccl {
		return nil
	}
	for _, k := range r.activeRanks() {
		switch n, why := k.exec.Replays(); {
		case n > 0:
			return map[string]string{"gpu launch": "graph"}
		case why != nil:
			return map[string]string{"gpu launch": "each pass: " + why.Error()}
		}
	}
	return map[string]string{"gpu launch": "each pass"}
}

// allocateGPU is allocate for GPU memory. The ranks on a GPU share its free memory equally.
func (r *runner) allocateGPU(c *activeCase, b launch.CaseBody) (refused string, err error) {
	active := r.activeRanks()
	on := map[int]int64{} // ranks per GPU
	for _, k := range active {
		on[k.gpuCtx.Device.Ordinal]++
	}
	for _, k := range active {
		free, err := k.gpuCtx.Device.FreeMemory()
		if err != nil {
			return "", err
		}
		have := free/10*9/on[k.gpuCtx.Device.Ordinal] + k.slots.heldBytes()
		k.next = 0
		k.slots.plan(k, c, b.Rotate, 1) // each GPU has its own caches
		if k.slots.bytes() > have && b.Rotate {
			k.slots.plan(k, c, false, 1)
		}
		if need := k.slots.bytes(); need > have {
			r.active = nil
			return fmt.Sprintf("rank %d needs %.2f GiB for %s of %d bytes and %s has %.2f GiB for it",
				k.global, toGiB(need), c.Op, c.Count*int64(c.Dtype.Size()), k.gpuCtx.Device, toGiB(have)), nil
		}
		switch {
		case k.hasCaptured && !k.slots.suffice(b.HugePages, k.gpuCtx):
			r.active = nil
			return c.askForCommunicators(), nil
		case !k.hasCaptured && c.nccl && c.captured > 0:
			k.slots.reserveFor(b.Largest+c.unalign, b.Rotate, have)
		}
	}
	err = r.onActiveRanks(func(k *rank) error {
		if k.hasCaptured {
			return nil
		}
		if k.slots.grownBytes() > k.slots.bytes() || k.slots.reserve > 0 { // the buffers of an earlier case may not leave enough room
			if err := k.slots.free(); err != nil {
				return err
			}
		}
		return k.slots.allocate(b.HugePages, k.gpuCtx)
	})
	if errors.Is(err, gpu.OutOfMemory) {
		r.active = nil
		return err.Error(), nil
	}
	if err != nil {
		return "", err
	}
	return "", r.registerGPUs()
}

// fitIdleGPUs reports whether the buffers of ranks for a refused case fit their GPUs, without rotation and without other programs.
func fitIdleGPUs(ranks []*rank, c *activeCase) bool {
	need := map[int]int64{} // by GPU
	for _, k := range ranks {
		d := k.gpuCtx.Device
		var single slots // allocateGPU has not planned those of the ranks after a refused one
		single.plan(k, c, false, 1)
		need[d.Ordinal] += single.bytes()
		if need[d.Ordinal] > launch.RoomForBuffers(d.Memory) {
			return false
		}
	}
	return true
}

// grownBytes returns the size of the regions after each has grown as needed.
func (s *slots) grownBytes() int64 {
	n := int64(s.count)
	return max(s.in.size, n*s.strideIn) + max(s.out.size, n*s.strideOut) + max(s.work.size, n*s.strideWork)
}

// alwaysCachedBytes fits into the caches of every server.
const alwaysCachedBytes = 2 << 20

// A cachePolicy decides between cached and non-temporal stores.
type cachePolicy struct {
	maxBytes       int64          // upper bound on the cache size; 0 until first use
	cachedIsFaster map[int64]bool // results of trials, by total buffer size
}

// useCaches reports whether results should stay in the caches when all buffers total this many bytes. The wrong
// choice is up to three times slower. A virtual machine does not know its share of the caches, and estimates vary
// between launches, so both ways are timed. Ranks that share a CPU run in turn, which makes the caches appear
// larger.
func (c *cachePolicy) useCaches(bytes int64, try func(stream bool) (time.Duration, error)) (bool, error) {
	if c.maxBytes == 0 {
		c.maxBytes, c.cachedIsFaster = max(host.CacheBytes(), host.MaxAssumedCache), map[int64]bool{}
	}
	if bytes <= alwaysCachedBytes || bytes > c.maxBytes {
		return bytes <= alwaysCachedBytes, nil
	}
	if faster, ok := c.cachedIsFaster[bytes]; ok {
		return faster, nil
	}
	past, err := try(true)
	if err != nil {
		return false, err
	}
	through, err := try(false)
	c.cachedIsFaster[bytes] = through <= past
	return c.cachedIsFaster[bytes], err
}

// copyTime makes all active ranks copy within their buffers at once, and returns the sum of their times.
func (r *runner) copyTime(stream bool) (time.Duration, error) {
	var sum atomic.Int64
	err := r.onActiveRanks(func(k *rank) error {
		s, n := &k.slots, int64(k.slots.count)
		spans := [][]byte{s.in.Span(0, n*s.strideIn), s.out.Span(0, n*s.strideOut), s.work.Span(0, n*s.strideWork)}
		sum.Add(int64(host.CopyTime(spans, stream)))
		return nil
	})
	return time.Duration(sum.Load()), err
}
