package collectives

import (
	"slices"

	"busbw/collectives/schedule"
)

// A ring has many small tasks, and on a GPU their launches would bound the time. So the tasks of a batch
// (schedule.Batched) become one task with several segments.

// markBatch records where a batch begins in the code, if access t is its first.
func (c *compiler) markBatch(t *access) {
	s := c.c.Schedule.Shape()
	batched, isRing := c.c.Schedule.(schedule.Batched)
	var batch int
	switch {
	case !c.segments:
		return
	case isRing && (s.Rails > 1 || len(c.awaited) == s.Ranks): // a single ring between nodes is bound by its NIC
		batch = batched.Batch(t.index)
	case s.Rails > 1 && c.c.Op == schedule.Reduce && c.me == c.c.Root: // it collects each rail's piece, and no rank waits for it
		batch = int(t.Chunk) % s.Pieces
	default:
		return
	}
	if len(c.batchStarts) == 0 || batch != c.batch {
		c.batch, c.batchStarts = batch, append(c.batchStarts, len(c.p.code))
	}
}

// fuseBatches rewrites all batches. The last one ends at instruction end.
func (c *compiler) fuseBatches(end int) {
	if len(c.batchStarts) == 0 {
		return
	}
	code, bounds := c.p.code, append(c.batchStarts, end)
	c.p.code = slices.Clone(code[:bounds[0]])
	for i := range c.batchStarts {
		c.p.code = append(c.p.code, c.fuseBatch(code[bounds[i]:bounds[i+1]])...)
	}
	c.p.code = append(c.p.code, code[end:]...)
}

// fuseBatch returns a batch in this order: waits, tasks, sends of their results, and the other uses of the link. The
// NIC thus works on this batch while the rank waits for the previous one to arrive.
func (c *compiler) fuseBatch(batch []instr) []instr {
	var waits, tasks, sends, rest []instr
	published := int32(0)
	for _, in := range batch {
		if in.publish {
			published, in.publish = max(published, in.steps), false
		}
		isSend := func(x instr) bool { return x.code == opLinkSend }
		sameChunk := func(x instr) bool { return x.chunk == in.chunk }
		switch {
		case in.code == opAwaitSteps: // it covers the earlier ones for this rank
			waits = append(slices.DeleteFunc(waits, func(x instr) bool { return x.code == opAwaitSteps && x.local == in.local }), in)
		case in.code == opLinkWaitSent: // it moves before the sends of this batch
			for _, x := range slices.Concat(sends, rest) {
				if isSend(x) && x.peer == in.peer {
					in.n--
				}
			}
			waits = append(waits, in)
		case in.code == opTask:
			tasks = append(tasks, in)
		case isSend(in) && !slices.ContainsFunc(rest, sameChunk) && !slices.ContainsFunc(rest, isSend): // sends keep their order
			sends = append(sends, in)
		default:
			rest = append(rest, in)
		}
	}
	fused := slices.Concat(waits, c.fuseTasks(tasks), sends, rest)
	if published > 0 {
		fused[len(fused)-1].publish, fused[len(fused)-1].steps = true, published
	}
	return fused
}

// fuseTasks joins the tasks that differ only in their operands.
func (c *compiler) fuseTasks(tasks []instr) (fused []instr) {
	p := c.p
	for len(tasks) > 0 {
		in, first := tasks[0], p.tasks[tasks[0].task]
		var src, dst []bufferRef
		segments := int32(0)
		tasks = slices.DeleteFunc(tasks, func(x instr) bool {
			t := &p.tasks[x.task]
			sameOperands := t.dst-t.src == first.dst-first.src && t.end-t.dst == first.end-first.dst
			if !sameOperands || t.size != first.size || t.finish != first.finish {
				return false
			}
			src, dst = append(src, p.refs[t.src:t.dst]...), append(dst, p.refs[t.dst:t.end]...)
			segments++
			return true
		})
		t := &p.tasks[in.task]
		t.src, t.dst, t.segments = int32(len(p.refs)), int32(len(p.refs)+len(src)), segments
		p.refs = append(append(p.refs, src...), dst...)
		t.end = int32(len(p.refs))
		p.maxOperands = max(p.maxOperands, len(src)+len(dst))
		fused = append(fused, in)
	}
	return fused
}
