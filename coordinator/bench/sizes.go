package bench

import (
	"context"
	"slices"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// GPURoom is the memory of the rank that has the least. The zero value stands for buffers in host memory.
type GPURoom struct {
	Total   int64 // bytes of its GPU
	Buffers int64 // bytes that its buffers may take, if no other program uses that GPU
}

// FindGPURoom asks the nodes for the memory of their GPUs. Nothing can be measured after it.
func (b *Bench) FindGPURoom(ctx context.Context, session commander, req *Request) (least GPURoom, err error) {
	b.session, b.req = session, req
	nodes, err := ask[launch.OpenReply](ctx, b, launch.KindOpen, func(int) any { return b.openBody() }, commandGrace)
	if err != nil {
		return least, err
	}
	if _, err := b.chooseMemory(nodes); err != nil || !b.gpu {
		return least, err
	}
	type gpu struct{ machine, id string }
	ranks := map[gpu]int64{}
	for _, n := range nodes {
		for i, total := range n.GPUs.Memory[:min(len(n.GPUs.Memory), len(n.GPUs.IDs))] {
			g := gpu{n.Machine, n.GPUs.IDs[i]}
			ranks[g]++
			if share := launch.RoomForBuffers(total) / ranks[g]; share > 0 && (least.Buffers == 0 || share < least.Buffers) {
				least = GPURoom{Total: total, Buffers: share}
			}
		}
	}
	return least, nil
}

// SizesWithin returns the sizes at which the buffers of each rank take at most room bytes, in all cases. If there is none, it
// halves the smallest size until that fits.
func (r *Request) SizesWithin(nodes []launch.Node, room int64) ([]int64, error) {
	largest := *r
	largest.Sizes = r.Sizes[len(r.Sizes)-1:]
	cases, _, err := largest.Cases(nodes)
	if err != nil {
		return nil, err
	}
	buffers := 1.0
	for _, c := range cases {
		buffers = max(buffers, c.buffers())
	}
	exceeds := func(bytes int64) bool { return float64(bytes)*buffers > float64(room) }
	if sizes := slices.DeleteFunc(slices.Clone(r.Sizes), exceeds); len(sizes) > 0 {
		return sizes, nil
	}
	size := r.Sizes[0]
	for exceeds(size) {
		size /= 2
	}
	return []int64{size}, nil
}

// buffers returns the most memory that a rank needs, as a multiple of the case's size.
func (c Case) buffers() float64 {
	registered := c.nccl && c.engine() != record.NCCLEngine // both buffers then have the whole size
	n := 2.0
	switch {
	case c.inPlace:
		n = 1
	case c.op.Blocked() && c.op != schedule.AllToAll && !registered:
		n = 1 + 1/float64(c.minRanks())
	}
	if c.mayNeedScratch() {
		n++
	}
	return n
}

// mayNeedScratch reports whether a rank may hold data outside its input and output.
func (c Case) mayNeedScratch() bool {
	switch {
	case c.nccl, c.op == schedule.Broadcast, c.op == schedule.AllGather:
		return false
	case c.inPlace, c.op == schedule.ReduceScatter:
		return true
	}
	s, err := schedule.New(c.op, c.algo, c.params)
	return err == nil && s.Shape().Buffered && c.params.Ranks > 2
}
