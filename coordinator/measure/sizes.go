package measure

import (
	"context"
	"fmt"
	"slices"

	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// fitsEveryGPU is the largest default size of busbw run. Up to it, the nodes are not asked for their memory.
const fitsEveryGPU = 16 << 20

// fitSizes lowers the largest size of all workloads to what the GPUs' total memory holds, as nccl-tests does. The cases depend on
// that, so a short launch asks the nodes first. stored are the results of the run that is resumed, if any.
func (l *launcher) fitSizes(ctx context.Context, nodes []launch.Node, stored []record.Result, loads []workload) error {
	first := loads[0].req
	if first.Workload != nil {
		return l.fitWorkload(ctx, nodes, loads)
	}
	keepsSizes := len(stored) > 0 && stored[0].LoweredFrom == 0
	if !first.MayLowerSizes || first.Memory == record.MemoryHost || keepsSizes || slices.Max(first.Sizes) <= fitsEveryGPU {
		return nil
	}
	room, err := l.findGPURoom(ctx, nodes, first)
	if err != nil || room.Buffers == 0 {
		return err
	}
	sizes, asked := first.Sizes, slices.Max(first.Sizes)
	for _, w := range loads {
		// newWorkload reports a request that has no cases.
		if own, err := w.req.SizesWithin(w.nodes, room.Buffers); err == nil && slices.Max(own) < slices.Max(sizes) {
			sizes = own
		}
	}
	if slices.Max(sizes) == asked {
		return nil
	}
	for _, w := range loads {
		w.req.Sizes, w.req.LoweredFrom = sizes, asked
	}
	l.printNotes([]string{fmt.Sprintf("lowering -e from %s to %s: the buffers of larger sizes do not fit in %d MiB of GPU memory",
		textfmt.Size(asked), textfmt.Size(slices.Max(sizes)), room.Total>>20)})
	return nil
}

// fitWorkload refuses a job whose groups the nodes cannot form, before any launch. It then leaves out the cases that are too large.
func (l *launcher) fitWorkload(ctx context.Context, nodes []launch.Node, loads []workload) error {
	first := loads[0].req
	if _, err := newWorkload(first, nodes); err != nil || slices.Max(first.Sizes) <= fitsEveryGPU {
		return err
	}
	room, err := l.findGPURoom(ctx, nodes, first)
	for _, w := range loads {
		w.req.Room = room.Buffers
	}
	return err
}

func (l *launcher) findGPURoom(ctx context.Context, nodes []launch.Node, req *bench.Request) (room bench.GPURoom, err error) {
	session, b, err := l.start(ctx, l.members, nodes, req)
	l.nextLaunch = 0
	if err != nil {
		return room, err
	}
	defer closeKeepingError(session, &err)
	return b.FindGPURoom(ctx, session, req)
}
