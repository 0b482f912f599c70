package runner

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"busbw/collectives/host"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/worker/gpu"
)

// dispatch executes a command where it belongs. The replies of children are merged, so the coordinator sees one node.
func (r *runner) dispatch(ctx context.Context, c launch.Command) (any, error) {
	cs := r.children.Load()
	switch {
	case r.isChild:
		return r.handleAsChild(ctx, c)
	case cs == nil:
	case c.Kind == launch.KindNCCL:
		return decodeAndCall(c.Body, r.openNCCLInChildren)
	case c.Kind == launch.KindLimits && cs.onlyNCCL:
		return decodeAndCall(c.Body, r.measureLimitsInChildren)
	case c.Kind == launch.KindGPUBurn && cs.onlyNCCL:
		return r.burnInChildren()
	case !r.onNCCL.Load():
	case c.Kind == launch.KindCheck:
		return decodeAndCall(c.Body, r.validateInChildren)
	case c.Kind == launch.KindBatch:
		return decodeAndCall(c.Body, r.runBatchInChildren)
	case c.Kind == launch.KindPorts:
		return r.reportCountersWithChildren()
	}
	return r.handle(ctx, c)
}

// leavesGPUsToChildren reports whether this process does without CUDA contexts. Its barriers then use host memory.
func (r *runner) leavesGPUsToChildren() bool {
	cs := r.children.Load()
	return cs != nil && cs.onlyNCCL
}

func hasGPU(all []gpu.Info, one gpu.Info) bool {
	return slices.ContainsFunc(all, func(g gpu.Info) bool { return g.Ordinal == one.Ordinal })
}

// firstPerGPU returns the element of the first rank on each GPU. Both slices are indexed by local rank.
func firstPerGPU[T any](gpus []gpu.Info, byRank []T) (some []T) {
	for i, x := range byRank {
		if !hasGPU(gpus[:i], gpus[i]) {
			some = append(some, x)
		}
	}
	return some
}

func (r *runner) openNCCLInChildren(b launch.NCCLBody) (any, error) {
	replies, err := askChildren[launch.NCCLReply](r, r.children.Load().all, launch.KindNCCL, b)
	if err != nil {
		return nil, err
	}
	all := replies[0]
	for _, one := range replies[1:] {
		if all.None != "" || one.None != "" {
			return launch.NCCLReply{None: cmp.Or(all.None, one.None), Absent: all.Absent}, nil
		}
		all.NoFP8 = cmp.Or(all.NoFP8, one.NoFP8)
		for group, id := range one.IDs {
			if len(id) > 0 {
				all.IDs[group] = id
			}
		}
	}
	return all, nil
}

func (r *runner) measureLimitsInChildren(b launch.LimitsBody) (any, error) {
	if !b.Measure || !b.GPU {
		return r.measureLimits(b)
	}
	replies, err := askChildren[launch.LimitsReply](r, firstPerGPU(r.gpus.own, r.children.Load().all), launch.KindLimits, b)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(replies, func(l launch.LimitsReply) bool { return l.MemoryGBps == nil }) {
		return launch.LimitsReply{Peer: r.peer}, nil
	}
	slowest := slices.MinFunc(replies, func(a, b launch.LimitsReply) int { return cmp.Compare(*a.MemoryGBps, *b.MemoryGBps) })
	slowest.Peer = r.peer
	return slowest, nil
}

// burnInChildren has each child load its own GPU: kernels of two processes would take turns instead of overlapping.
func (r *runner) burnInChildren() (any, error) {
	replies, err := askChildren[launch.GPUBurnReply](r, firstPerGPU(r.gpus.own, r.children.Load().all), launch.KindGPUBurn, nil)
	if err != nil {
		return nil, err
	}
	rest, err := r.startGPUBurn()
	var all launch.GPUBurnReply
	for _, one := range append(replies, rest) {
		all.Loads, all.None = append(all.Loads, one.Loads...), cmp.Or(all.None, one.None)
	}
	return all, err
}

// othersBurn reports whether the load on a GPU is the job of another process.
func (r *runner) othersBurn(g gpu.Info) bool {
	if r.isChild {
		return !hasGPU(r.gpus.own, g)
	}
	return r.leavesGPUsToChildren() && hasGPU(r.gpus.own, g)
}

// switchEngine frees the buffers of the engine that has run so far, if those of the next are in another process.
func (r *runner) switchEngine(toNCCL bool) (err error) {
	cs := r.children.Load()
	switch {
	case r.onNCCL.Swap(toNCCL) == toNCCL:
	case cs == nil:
		err = r.leaveIfCaptured() // the native engine replaces the buffers
	case toNCCL:
		err = r.freeBuffers()
	default:
		_, err = askChildren[struct{}](r, cs.all, kindFree, nil)
	}
	return err
}

// prepareInChildren is the rest of prepareCase, once the barriers are connected.
func (r *runner) prepareInChildren(cs *children, b launch.CaseBody) (any, error) {
	digest := digest(b)
	if !cs.hasAddrs {
		b.Addrs, b.Machines, cs.hasAddrs = r.addrs, r.machines, true
	}
	if key := ncclKey(b); key != r.nccl.key {
		if r.nccl.key != "" { // memory is free only when the last peer has unmapped it, which must not fall into the next join's cost
			if _, err := askChildren[struct{}](r, cs.all, kindLeave, nil); err != nil {
				return nil, err
			}
		}
		r.nccl.key = key
		if err := r.nccl.log.markJoin(); err != nil {
			return nil, err
		}
	}
	cs.hasTimed = false
	replies, err := askChildren[launch.CaseReply](r, cs.all, launch.KindCase, b)
	if err != nil {
		return nil, err
	}
	all := replies[0]
	for _, one := range replies {
		all.Refused = cmp.Or(all.Refused, one.Refused)
		all.Occupied = all.Occupied || one.Occupied
		all.NeedsCommunicators = all.NeedsCommunicators || one.NeedsCommunicators
	}
	all.Digest, all.Join = digest, r.mesh != nil && r.mesh.needsJoin
	return all, cmp.Or(r.nccl.log.markCase(), r.snapshotCounters())
}

// runInChildren is askChildren for a command with barriers.
func runInChildren[T any](r *runner, kind string, body any) ([]T, error) {
	if err := r.requireCase(); err != nil {
		return nil, err
	}
	all := r.children.Load().all
	r.collectGarbage()
	for _, c := range all {
		c.barrier.spin = r.spinFor(runnerSpin)
		c.send(kind, body)
	}
	err := r.onRanks(r.ranks, func(k *rank) error {
		host.Unpin(r.cpus, k.place.CPUs...) // so that it can make way for its child
		err := all[k.global-r.first].barrier.serve(k.barriers())
		r.abort.Set(err)
		return err
	})
	if err != nil {
		return nil, err
	}
	return awaitReplies[T](r, all)
}

func (r *runner) validateInChildren(b launch.CheckBody) (any, error) {
	replies, err := runInChildren[launch.CheckReply](r, launch.KindCheck, b)
	var all launch.CheckReply
	for _, one := range replies {
		all.Wrong, all.First = all.Wrong+one.Wrong, cmp.Or(all.First, one.First)
	}
	return all, err
}

func (r *runner) runBatchInChildren(b launch.BatchBody) (any, error) {
	if cs := r.children.Load(); !cs.hasTimed { // see runMuting
		cs.hasTimed = true
		if err := r.nccl.log.markCase(); err != nil {
			return nil, err
		}
	}
	replies, err := runInChildren[launch.BatchReply](r, launch.KindBatch, b)
	if err != nil {
		return nil, err
	}
	all := replies[0]
	for _, one := range replies[1:] {
		all.Add(b.Average, one.Seconds, one.Ranks)
		all.CPUSeconds = max(all.CPUSeconds, one.CPUSeconds)
		all.RankP50, all.RankMin = append(all.RankP50, one.RankP50...), append(all.RankMin, one.RankMin...)
		all.RankMean = append(all.RankMean, one.RankMean...)
		for _, g := range one.Starts {
			all.Starts = addStarts(all.Starts, g.Group, g.First)
		}
	}
	return all, nil
}

func (r *runner) reportCountersWithChildren() (any, error) {
	replies, err := askChildren[launch.PortsReply](r, r.children.Load().all, launch.KindPorts, nil)
	if err != nil {
		return nil, err
	}
	all, err := r.reportCounters()
	if err != nil {
		return nil, err
	}
	all.Effective = replies[0].Effective // it names the library
	maps.Copy(all.Effective, r.nccl.log.effectiveSettings())
	all.Cost = r.worstCost(func(k *rank) *record.Cost { return replies[k.global-r.first].Cost })
	all.Sockets = r.nccl.log.socketInterfaces(r.root, all.Effective)
	all.Sockets.Narrowed = r.narrowedRate(all.Sockets.Names)
	for _, one := range replies {
		all.Warnings = sliceutil.Distinct(append(all.Warnings, one.Warnings...))
		for _, more := range one.Moved {
			i := slices.IndexFunc(all.Moved, func(c launch.CounterChange) bool { return c.Name == record.CounterTCPRetransmits })
			if i < 0 {
				all.Moved = append(all.Moved, more)
				continue
			}
			all.Moved[i].Add += more.Add
		}
	}
	return all, nil
}
