package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/selftest"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// A layer is one line of a selftest. It runs ordinary cases, with the later layers switched off.
type layer struct {
	name    selftest.Layer
	needs   []selftest.Layer
	between bool // it is also tried between two nodes
	avoid   workaround
	try     func(*trial, context.Context) (verdict, error) // an error fails the layer
}

// A verdict is the status of a layer that has not failed, and what ran or why nothing did.
type verdict struct {
	status selftest.Status
	text   string
}

func passed(format string, args ...any) verdict {
	return verdict{selftest.Pass, fmt.Sprintf(format, args...)}
}
func absent(why string) verdict { return verdict{selftest.NA, why} }

// layers lists the layers in their order. A new form of a kernel needs no layer, only a row of passForms in worker/gpu.
func layers() []layer {
	needs := func(names ...selftest.Layer) []selftest.Layer { return names }
	const alone, between = false, true
	return []layer{
		{selftest.Driver, nil, alone, hostMemory, (*trial).tryDriver},
		{selftest.Kernels, needs(selftest.Driver), alone, hostMemory, (*trial).tryKernels},
		{selftest.PeerCopies, needs(selftest.Kernels), alone, noPeerAccess, (*trial).tryPeerCopies},
		{selftest.Graphs, needs(selftest.Kernels), alone, noGraph, (*trial).tryGraphs},
		{selftest.QueuePairs, nil, between, noRDMA, (*trial).tryQueuePairs},
		{selftest.GPUDirectWrite, needs(selftest.Kernels, selftest.QueuePairs), between, noGPUDirect, (*trial).tryGPUDirectWrite},
		{selftest.GPUDirectRead, needs(selftest.GPUDirectWrite), between, noGPUDirectReads, (*trial).tryGPUDirectRead},
		{selftest.NCCL, needs(selftest.Driver), between, nativeEngine, (*trial).tryNCCL},
		{selftest.DefaultRun, nil, between, "", (*trial).tryDefaultRun},
	}
}

// The sizes of a layer's cases: a message that is sent inline, and one that is sliced.
const (
	smallTrialBytes = 8
	largeTrialBytes = 1 << 20
)

// setCases sets the operations and sizes of a request, in the scope that the trial's nodes have to themselves.
func (t *trial) setCases(req *bench.Request, ops []schedule.Op, sizes ...int64) {
	req.Ops, req.Sizes, req.Scopes = ops, sizes, []string{record.IntraScope}
	if !t.alone() {
		req.Scopes = []string{record.CrossScope}
	}
}

// measureCases measures and validates the cases of a request, and returns the paths that each node took in the last.
// Wrong data, a refused size and a fallback to a slower path are errors.
func (t *trial) measureCases(ctx context.Context, b *bench.Bench, req *bench.Request) (paths []launch.PathsReply, err error) {
	cases, _, err := req.Cases(b.Nodes)
	if err == nil && !t.alone() {
		cases, err = b.FitToRails(cases)
	}
	if err != nil {
		return nil, untriedError{err}
	}
	for _, c := range cases {
		res, err := b.Measure(ctx, c)
		if err != nil {
			return nil, caseError(c, err)
		}
		t.results = append(t.results, res)
		if trouble := conclusion.Trouble(&res); trouble != "" {
			return nil, errors.New(trouble)
		}
		if !res.InGPU() || res.OnNCCL() {
			continue
		}
		if paths, err = b.Paths(ctx); err != nil {
			return nil, caseError(c, err)
		}
		for i, p := range paths {
			if p.Fallback != "" {
				return nil, caseError(c, fmt.Errorf("%s: %s", t.nodes[i].Host, textfmt.Clean(p.Fallback, 1000)))
			}
		}
	}
	return paths, nil
}

// lastResult returns the result of the last case. measureCases must have succeeded.
func (t *trial) lastResult() *record.Result { return &t.results[len(t.results)-1] }

// run launches the trial's layer, and returns the verdict of do.
func (t *trial) run(
	ctx context.Context, req *bench.Request, s shape, do func(context.Context, *bench.Bench) (verdict, error),
) (v verdict, err error) {
	err = t.launch(ctx, string(t.outcome.Layer), req, s, func(ctx context.Context, b *bench.Bench) (err error) {
		v, err = do(ctx, b)
		return err
	})
	return v, err
}

func (t *trial) tryDriver(ctx context.Context) (verdict, error) {
	n := t.nodes[0]
	offered := n.ranks
	n.ranks = min(offered, maxHostRanks)
	return t.run(ctx, t.request(inHostMemory), shape{ranks: 1}, func(ctx context.Context, b *bench.Bench) (verdict, error) {
		replies, err := b.TryDriver(ctx)
		if err != nil {
			return verdict{}, err
		}
		found := replies[0]
		n.addVersions(found.Inventory)
		if found.GPUs < 1 {
			return absent(found.NoGPUs), nil
		}
		n.ranks, n.noKernels = min(offered, found.GPUs), textfmt.Clean(found.NoKernels, 400)
		v := passed("%s, CUDA %s", n.Versions[record.ItemGPU], n.Versions[record.ItemCUDA])
		if found.Missing > 0 {
			v = verdict{selftest.Warn, fmt.Sprintf("%s; CUDA does not list %d more on the PCI bus", v.text, found.Missing)}
		}
		return v, nil
	})
}

// tryKernels compares every kernel with the CPU, and then reduces every type between two ranks on each GPU.
func (t *trial) tryKernels(ctx context.Context) (verdict, error) {
	if why := t.nodes[0].noKernels; why != "" {
		return absent(why + "; " + bench.NoKernelsRemedy), nil
	}
	req := t.request(inGPUMemory)
	t.setCases(req, []schedule.Op{schedule.AllReduce}, 64<<10)
	req.AllDtypes, req.Iterations, req.Warmup = true, 1, 0
	noPeerAccess.apply(req)
	return t.run(ctx, req, shape{ranks: t.ranks(), twins: true}, func(ctx context.Context, b *bench.Bench) (verdict, error) {
		replies, err := b.TryKernels(ctx)
		if err != nil {
			return verdict{}, err
		}
		if k := replies[0]; len(k.Wrong) > 0 {
			t.outcome.FewGPUs = 2*len(k.Wrong) < k.GPUs
			return verdict{}, fmt.Errorf("WRONG data on %d of %d GPUs: %s", len(k.Wrong), k.GPUs, textfmt.Clean(k.Wrong[0], 1000))
		}
		_, err = t.measureCases(ctx, b, req)
		return passed("%s on %s", textfmt.Count(len(t.results), "type"), textfmt.Count(t.ranks(), "GPU")), err
	})
}

// tryPeerCopies uses kernels and copy engines between all pairs of GPUs.
func (t *trial) tryPeerCopies(ctx context.Context) (verdict, error) {
	if t.ranks() < 2 {
		return absent("one GPU"), nil
	}
	req := t.request(inGPUMemory)
	t.setCases(req, []schedule.Op{schedule.AllReduce, schedule.Broadcast, schedule.AllToAll}, largeTrialBytes)
	return t.run(ctx, req, shape{ranks: t.ranks()}, func(ctx context.Context, b *bench.Bench) (verdict, error) {
		copies, err := t.tryOfferedPairs(ctx, b)
		if err != nil {
			return verdict{}, err
		}
		if _, err := t.measureCases(ctx, b, req); err != nil {
			return verdict{}, err
		}
		gpus := b.Opened()[0].GPUs
		islands := slices.Max(gpus.Islands) + 1
		t.nodes[0].oneIsland = islands == 1
		switch isUsed := t.lastResult().UsesLink(record.LinkPeerAccess); {
		case !isUsed && copies > 0:
			return passed("%d copies by the driver; in collectives, %s", copies, cmp.Or(lastOf(gpus.Notes), "no peer access")), nil
		case !isUsed:
			return absent(cmp.Or(lastOf(gpus.Notes), "no peer access")), nil
		case islands > 1:
			return passed("%d GPUs in %d islands of peer access", t.ranks(), islands), nil
		}
		return passed("%d GPUs", t.ranks()), nil
	})
}

// tryOfferedPairs copies between all GPUs for which the driver offers peer access, and counts the validated copies.
// Frameworks use these pairs whatever NCCL's rules and variables say.
func (t *trial) tryOfferedPairs(ctx context.Context, b *bench.Bench) (validated int, err error) {
	results, _, err := b.Devices(ctx, launch.DevicesBody{Bytes: largeTrialBytes, CopyBytes: largeTrialBytes, OnlyPeers: true})
	for _, r := range results {
		switch pair := r.Config[record.DeviceName]; {
		case r.Op != record.GPUToGPU:
		case r.HasWrongData():
			t.outcome.ByDriver = true
			return 0, fmt.Errorf("%s: %s; frameworks such as PyTorch make these copies even with %s", pair, r.Error, noPeerAccess)
		case r.Error != "":
			return 0, fmt.Errorf("%s: %s", pair, r.Error)
		case r.Wrong != nil:
			validated++
		}
	}
	return validated, err
}

func lastOf(texts []string) string {
	if len(texts) == 0 {
		return ""
	}
	return texts[len(texts)-1]
}

// tryGraphs replays one graph over all GPUs, as a run does. Without peer access, each GPU has its own.
func (t *trial) tryGraphs(ctx context.Context) (verdict, error) {
	req := t.request(inGPUMemory)
	t.setCases(req, []schedule.Op{schedule.Broadcast, schedule.AllReduce}, smallTrialBytes, 64<<10)
	req.NoGraph, req.Checks = false, 2 // the first round records
	s := shape{ranks: t.ranks(), twins: !t.nodes[0].oneIsland}
	if s.twins {
		noPeerAccess.apply(req)
	}
	return t.run(ctx, req, s, func(ctx context.Context, b *bench.Bench) (verdict, error) {
		paths, err := t.measureCases(ctx, b, req)
		if err == nil && !paths[0].Graph {
			err = errors.New("kernels were launched one by one, not as a graph")
		}
		return passed("replayed on %s", textfmt.Count(t.ranks(), "GPU")), err
	})
}

// overPorts prepares a request whose data goes through the RDMA port of each rank. On a single node each port sends to
// itself, because rails may have no route to each other. Sizes go up and down, so that buffers are registered anew.
func (t *trial) overPorts(req *bench.Request) shape {
	t.setCases(req, []schedule.Op{schedule.AllReduce, schedule.Broadcast}, smallTrialBytes, largeTrialBytes)
	req.Algorithms = []string{"ring"} // auto would first measure other paths
	noPeerAccess.apply(req)
	if t.alone() {
		setVariable(req, shmDisableName, "1")
	}
	return shape{ranks: t.ranks(), twins: t.alone()}
}

// requireRDMA returns an error unless every node has opened its ports.
func (t *trial) requireRDMA(b *bench.Bench) error {
	for i, n := range b.Opened() {
		if n.RDMA.None != "" {
			return fmt.Errorf("%s cannot use RDMA: %s", t.nodes[i].Host, textfmt.Clean(n.RDMA.None, 1000))
		}
	}
	return nil
}

// measureOverRDMA is measureCases for cases that must not fall back to TCP.
func (t *trial) measureOverRDMA(ctx context.Context, b *bench.Bench, req *bench.Request) ([]launch.PathsReply, error) {
	if err := t.requireRDMA(b); err != nil {
		return nil, err
	}
	paths, err := t.measureCases(ctx, b, req)
	if err == nil && t.lastResult().Verbs == nil {
		err = fmt.Errorf("data went over %s: %s", t.lastResult().Link, strings.Join(t.lastResult().Notes, "; "))
	}
	return paths, err
}

func (t *trial) tryQueuePairs(ctx context.Context) (verdict, error) {
	req := t.request(inHostMemory)
	return t.run(ctx, req, t.overPorts(req), func(ctx context.Context, b *bench.Bench) (verdict, error) {
		ports := b.Opened()[0].RDMA
		if ports.Absent {
			return absent(ports.None), nil
		}
		_, err := t.measureOverRDMA(ctx, b, req)
		var names []string
		for _, rail := range ports.Rails {
			names = textfmt.AppendUnique(names, strings.Split(rail.Name, "+")...)
		}
		v := passed("%s", textfmt.Count(len(names), "port"))
		if len(ports.Idle) > 0 {
			v.text += fmt.Sprintf(" (%d more have no rank)", len(ports.Idle))
		}
		return v, err
	})
}

// tryGPUDirectWrite lets the NICs write to GPU memory, while they read from host memory.
func (t *trial) tryGPUDirectWrite(ctx context.Context) (verdict, error) {
	req := t.request(inGPUMemory)
	noGPUDirectReads.apply(req)
	return t.tryGPUDirect(ctx, req, "to", func(p launch.PathsReply) launch.GPUDirectUse { return p.Writes })
}

func (t *trial) tryGPUDirectRead(ctx context.Context) (verdict, error) {
	v, err := t.tryGPUDirect(ctx, t.request(inGPUMemory), "from", func(p launch.PathsReply) launch.GPUDirectUse { return p.Reads })
	if err == nil && v.status == selftest.Pass {
		if staged := t.lastResult().Staged; staged != nil && *staged > 0 {
			err = fmt.Errorf("%s of the data was staged in host memory", textfmt.Percent(*staged))
		}
	}
	return v, err
}

func (t *trial) tryGPUDirect(
	ctx context.Context, req *bench.Request, preposition string, direction func(launch.PathsReply) launch.GPUDirectUse,
) (verdict, error) {
	return t.run(ctx, req, t.overPorts(req), func(ctx context.Context, b *bench.Bench) (verdict, error) {
		paths, err := t.measureOverRDMA(ctx, b, req)
		if err != nil {
			return verdict{}, err
		}
		var all launch.GPUDirectUse
		for _, p := range paths {
			use := direction(p)
			all.Ranks += use.Ranks
			all.Method, all.WhyNot = cmp.Or(all.Method, use.Method), cmp.Or(all.WhyNot, use.WhyNot)
		}
		v := passed("%s %s, as %s", preposition, textfmt.Count(all.Ranks/2, "GPU"), all.Method) // each has a twin or a peer
		switch {
		case all.Ranks == 0:
			return absent(all.WhyNot), nil
		case all.WhyNot != "":
			return verdict{selftest.Warn, v.text + "; not all: " + all.WhyNot}, nil
		}
		return v, nil
	})
}

// works reports whether an earlier layer has worked on all of the trial's nodes, and between two if it has two.
func (t *trial) works(l selftest.Layer) bool {
	if between, tried := t.between.outcomes[l]; tried && !t.alone() && !between.Status.Works() {
		return false
	}
	return !slices.ContainsFunc(t.nodes, func(n *testedNode) bool { return !n.outcomes[l].Status.Works() })
}

func (t *trial) expectsRDMA() bool { return !t.alone() && t.works(selftest.QueuePairs) }

// tryDefaultRun runs the cases of busbw run. If they fail, it switches off one working layer after another, the last
// first, to find a setting with which they pass.
func (t *trial) tryDefaultRun(ctx context.Context) (verdict, error) {
	v, failure := t.runDefault(ctx, "")
	if _, untried := errors.AsType[untriedError](failure); failure == nil || untried {
		return v, failure
	}
	for _, l := range slices.Backward(layers()) {
		unused := l.name == selftest.NCCL || l.name == selftest.Driver || l.between && t.alone()
		if unused || !t.works(l.name) || ctx.Err() != nil {
			continue
		}
		if _, err := t.runDefault(ctx, l.avoid); err == nil {
			t.outcome.Avoid, t.outcome.Path = string(l.avoid), l.name
			break
		}
	}
	return v, failure
}

// runDefault runs the default cases, and then ring and tree, with one more workaround unless that is empty.
func (t *trial) runDefault(ctx context.Context, also workaround) (verdict, error) {
	req, name, before := t.request(asDefaultRun), string(selftest.DefaultRun), len(t.results)
	t.launcher.adoptDefaults(ctx, req)
	if also != "" {
		also.apply(req)
		name += " with " + string(also)
	}
	s := shape{ranks: t.ranks()}
	req.Scopes, req.SkipDuplicateScope = []string{record.CrossScope, record.GlobalScope}, true // each node has had intra
	if t.alone() {
		req.Scopes, s.ranks = []string{record.IntraScope}, max(s.ranks, 2)
	}
	if t.works(selftest.Kernels) && req.Memory == bench.MemoryAuto {
		req.Memory = bench.MemoryGPU // auto would fall back to host memory
	}
	measure := t.measureCases
	if t.expectsRDMA() && also != noRDMA {
		measure = t.measureOverRDMA
	}
	err := t.launch(ctx, name, req, s, func(ctx context.Context, b *bench.Bench) error {
		if _, err := measure(ctx, b, req); err != nil {
			return err
		}
		_, err := t.measureCases(ctx, b, ringAndTree(*req))
		if _, untried := errors.AsType[untriedError](err); untried { // NCCL_CROSS_NIC may forbid them
			return nil
		}
		return err
	})
	if err != nil {
		return verdict{}, err
	}
	memory := "host"
	if t.lastResult().InGPU() {
		memory = "GPU"
	}
	return passed("%s in %s memory", textfmt.Count(len(t.results)-before, "case"), memory), nil
}

// ringTrialBytes is large enough for a ring to use every rail of 2 × 8 GPUs.
const ringTrialBytes = 16 << 20

// ringAndTree returns the request for those algorithms over all ranks. auto may choose neither.
func ringAndTree(req bench.Request) *bench.Request {
	req.Algorithms, req.Sizes = []string{"ring", "tree"}, []int64{min(ringTrialBytes, slices.Max(req.Sizes))}
	req.Scopes = req.Scopes[len(req.Scopes)-1:] // intra on one node, and global on two
	return &req
}
