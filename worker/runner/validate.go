package runner

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/coordinator/launch"
)

// poison fills the outputs before validation, so that the result of an earlier run cannot pass.
const poison = 0xa5

// validate runs the case on fresh inputs and compares every output element with its expected value.
func (r *runner) validate(b launch.CheckBody) (any, error) {
	if err := r.requireCase(); err != nil {
		return nil, err
	}
	if b.Rounds < 1 || b.Rounds > 1000 {
		return nil, errors.New("validation rounds: expected 1 to 1000")
	}
	var reply launch.CheckReply
	wrong := make([]int64, len(r.ranks))
	first := make([]string, len(r.ranks))
	for i := range b.Rounds {
		err := r.onWaitingRanks(func(k *rank) error {
			bufs := k.slots.at(i % k.slots.count)
			if err := k.fill(r.active.inGroup(k.group), bufs); err != nil {
				return err
			}
			if err := k.barriers().Barrier(); err != nil {
				return err
			}
			if err := k.runValidated(r.active, r.abort, bufs); err != nil {
				return err
			}
			n, at, err := k.compare(r.active.inGroup(k.group), bufs.Out)
			if err != nil {
				return err
			}
			if l := k.global - r.first; n > 0 {
				if wrong[l] == 0 {
					first[l] = fmt.Sprintf("rank %d element %d of %d", k.global, at, r.active.inGroup(k.group).Count)
				}
				wrong[l] += n
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	for i, n := range wrong {
		reply.Wrong += n
		reply.First = cmp.Or(reply.First, first[i])
	}
	return reply, nil
}

// runValidated runs the collective that is validated. With -G, NCCL's runs in a CUDA graph, as the timed ones do.
func (k *rank) runValidated(c *activeCase, abort *transport.Abort, b collectives.Buffers) error {
	if !c.nccl || c.captured == 0 {
		return k.runIteration(c, abort, b, 1)
	}
	graph, err := k.captureNCCL(abort, func() error { return k.queueNCCL(c, abort, b, 1) })
	if err != nil {
		return err
	}
	// As for the timed graph, no rank launches until all have instantiated: that allocates, which can wait for a peer's kernel.
	if err = k.barriers().Barrier(); err == nil {
		err = k.ncclError(abort, graph.Replay())
	}
	if err == nil {
		err = k.wait(c, abort)
	}
	return errors.Join(err, graph.Close())
}

// block returns the elements per rank of an operation that splits its buffer.
func (c groupCase) block() int64 { return c.Count / int64(c.ranks) }

// fill writes a rank's input and poisons its output.
func (k *rank) fill(c groupCase, b collectives.Buffers) error {
	n := c.ranks
	if in, _ := c.sizes(k.me); in == 0 {
		b.In = nil // on NCCL it exists all the same, and in place it would replace the poison
	}
	if k.gpuCtx != nil {
		period := reduce.Source(c.Dtype, k.me, 0, len(b.In))
		if c.Op.Reduces() {
			period = reduce.Input(c.Dtype, c.Redop, n, k.me, 0, len(b.In))
		}
		return errors.Join(k.gpuCtx.Set(b.Out, poison), k.gpuCtx.Fill(b.In, period))
	}
	poisonBlock := bytes.Repeat([]byte{poison}, 4096) // a loop over single bytes takes longer than the collective
	for out := range slices.Chunk(b.Out, len(poisonBlock)) {
		copy(out, poisonBlock)
	}
	if c.Op.Reduces() {
		reduce.Fill(b.In, c.Dtype, c.Redop, n, k.me, 0)
		return nil
	}
	reduce.FillSource(b.In, c.Dtype, k.me, 0)
	return nil
}

// compare counts the wrong elements in a rank's output, and returns the index of the first.
func (k *rank) compare(c groupCase, out []byte) (wrong, first int64, err error) {
	n := c.ranks
	if _, size := c.sizes(k.me); size == 0 {
		return 0, 0, nil // on NCCL, the rank has an output all the same
	}
	switch c.Op {
	case schedule.AllToAll, schedule.AllGather, schedule.Gather:
		return k.compareBlocks(c, out)
	case schedule.AllReduce, schedule.Reduce:
		return k.compareResult(c, out, 0)
	case schedule.ReduceScatter:
		return k.compareResult(c, out, int64(k.me)*c.block())
	case schedule.Broadcast:
		return k.compareSource(c, out, c.Root, 0)
	case schedule.Scatter:
		return k.compareSource(c, out, c.Root, int64(k.me)*c.block())
	default: // sendrecv: from the previous rank
		return k.compareSource(c, out, (k.me+n-1)%n, 0)
	}
}

// compareBlocks checks an output that has one block per rank. Block i is rank i's input or, in alltoall, its block
// for this rank.
func (k *rank) compareBlocks(c groupCase, out []byte) (wrong, first int64, err error) {
	bytes := c.block() * int64(c.Dtype.Size())
	at := int64(0)
	if c.Op == schedule.AllToAll {
		at = int64(k.me) * c.block()
	}
	for i := range c.ranks {
		n, f, err := k.compareSource(c, out[int64(i)*bytes:int64(i+1)*bytes], i, at)
		if err != nil {
			return wrong, first, err
		}
		if n > 0 && wrong == 0 {
			first = int64(i)*c.block() + f - at
		}
		wrong += n
	}
	return wrong, first, nil
}

// compareResult compares out with the expected reduction from element from on, and compareSource with a rank's
// input. Both run where the buffers are.
func (k *rank) compareResult(c groupCase, out []byte, from int64) (wrong, first int64, err error) {
	if k.gpuCtx == nil {
		wrong, first = reduce.Check(out, c.Dtype, c.Redop, c.ranks, from)
		return wrong, first, nil
	}
	wrong, first, err = k.gpuCtx.Check(out, reduce.Result(c.Dtype, c.Redop, c.ranks, from, len(out)), c.Dtype.Size())
	return wrong, from + first, err
}

func (k *rank) compareSource(c groupCase, out []byte, source int, from int64) (wrong, first int64, err error) {
	if k.gpuCtx == nil {
		wrong, first = reduce.CheckSource(out, c.Dtype, source, from)
		return wrong, first, nil
	}
	wrong, first, err = k.gpuCtx.Check(out, reduce.Source(c.Dtype, source, from, len(out)), c.Dtype.Size())
	return wrong, from + first, err
}
