package bench

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// autoChoice is the algorithm that auto chose for a case.
type autoChoice struct {
	algorithm string
	runnerUp  *record.RunnerUp
}

// crossRailPenalty multiplies the estimate of an algorithm that crosses rails, unless NCCL_CROSS_NIC is 1. The
// model omits the load on the switches between rails.
const crossRailPenalty = 1.05

// minWireBoundBytes is the size from which auto leaves out the algorithms that ignore nodes. Their estimates depend on
// the root, and on the measured number of ranks per NIC, which a burst or a busy CPU can hide.
const minWireBoundBytes = 16 << 20

// forkPenalty weighs against trees in a large broadcast from host memory. The root's two connections share its link unequally, which
// the estimates omit. make bench-wire measures up to 15 % for that, and nothing for a chain.
const forkPenalty = 1.05

// frugalCandidates returns the candidates that send no data between two nodes repeatedly, or all if none does.
func frugalCandidates(op schedule.Op, candidates []string) []string {
	repeats := func(name string) bool { return schedule.HasTrait(op, name, schedule.IgnoresNodes) }
	frugal := slices.DeleteFunc(slices.Clone(candidates), repeats)
	if len(frugal) == 0 {
		return candidates
	}
	return frugal
}

// chooseByModel returns the two candidates with the shortest estimated time on a layout.
func chooseByModel(
	l schedule.Layout, op schedule.Op, channels int, bytes, chunk int64, candidates []string, crossNIC string,
) (c autoChoice) {
	type guess struct {
		name    string
		seconds float64
		weighed float64
	}
	if l.PerNode > 1 && bytes >= minWireBoundBytes {
		candidates = frugalCandidates(op, candidates)
	}
	isWireBoundBroadcast := op == schedule.Broadcast && bytes >= minWireBoundBytes && l.Nodes > 2 && !l.OnDevices
	var all []guess
	for _, name := range candidates {
		t, ok := l.Estimate(op, name, bytes, chunk, channels)
		if !ok || !(t > 0) {
			continue
		}
		g := guess{name, t, t}
		if crossNIC != "1" && l.Rails != 1 && !l.IsRailLocal(op, name) {
			g.weighed *= crossRailPenalty
		}
		if isWireBoundBroadcast && !schedule.HasTrait(op, name, schedule.Linear) {
			g.weighed *= forkPenalty
		}
		all = append(all, g)
	}
	slices.SortStableFunc(all, func(a, b guess) int { return cmp.Compare(a.weighed, b.weighed) })
	if len(all) == 0 {
		return autoChoice{}
	}
	c.algorithm = all[0].name
	if len(all) > 1 {
		c.runnerUp = &record.RunnerUp{Algorithm: all[1].name, Slower: all[1].seconds / all[0].seconds}
	}
	return c
}

// resolveAuto sets the algorithm of an auto case to the fastest on this run's measured paths. A choice from an
// earlier launch or from a resumed file is kept.
func (b *Bench) resolveAuto(ctx context.Context, c Case) (Case, error) {
	if !c.auto || c.nccl {
		c.pieces = b.req.piecesOf(c, b.gpu) // cases are created before the memory type is known
		return c, nil
	}
	key := choiceKey(c.scope, c.op.String(), c.size(), c.params.Ranks, len(b.Nodes), b.gpu)
	had, ok := b.Calibration.chosen[key]
	if !ok || !slices.Contains(c.candidates, had.algorithm) {
		var err error
		if had, err = b.chooseAlgorithm(ctx, c); err != nil {
			return c, err
		}
		if b.Calibration.chosen == nil {
			b.Calibration.chosen = map[string]autoChoice{}
		}
		b.Calibration.chosen[key] = had
	}
	c.algo, c.runnerUp = had.algorithm, had.runnerUp
	c.pieces = b.req.piecesOf(c, b.gpu)
	return c, nil
}

func (b *Bench) chooseAlgorithm(ctx context.Context, c Case) (autoChoice, error) {
	had := autoChoice{algorithm: c.algo}
	l, ok := layoutOf(c.params)
	if c.params.OnDevices = b.gpu; c.params.OnDevices {
		had.algorithm = defaultAlgorithm(c.op, c.params, c.size(), l.Nodes == 1, c.candidates)
	}
	if l.Nodes > 1 && b.verbs == nil && !b.gpu {
		if a := schedule.AutoOverTCP(c.op, c.params, c.size()); slices.Contains(c.candidates, a) {
			had.algorithm = a
		}
	}
	if l.Nodes == 1 && b.severalIslands() { // traffic between islands is staged through host memory
		had.algorithm = defaultAlgorithm(c.op, c.params, c.size(), false, c.candidates)
	}
	loopback := l.PerNode == 1 && b.machine.Shared == len(b.Nodes) && !b.gpu
	if !ok || l.Nodes == 1 || l.Ranks() == 2 || loopback || len(c.candidates) < 2 {
		return had, nil // schedule.Auto has a measured table for these layouts
	}
	if b.Calibration.paths == nil {
		var err error
		if b.Calibration.paths, err = b.measurePaths(ctx); err != nil {
			return had, err
		}
	}
	if l, ok := b.measuredLayout(c); ok {
		if best := chooseByModel(l, c.op, c.params.Channels, c.size(),
			b.req.chunkBytes(b.gpu), c.candidates, b.req.env().CrossNIC); best.algorithm != "" {
			return best, nil
		}
	}
	return had, nil
}

// severalIslands reports whether some node has GPUs without peer access to each other.
func (b *Bench) severalIslands() bool {
	return slices.ContainsFunc(b.islands, func(node []int) bool { return slices.Min(node) != slices.Max(node) })
}

// measuredLayout returns the case's layout with the measured paths. ok is false if they were not measured or do not
// apply.
func (b *Bench) measuredLayout(c Case) (l schedule.Layout, ok bool) {
	if l, ok = layoutOf(c.params); !ok || l.Nodes == 1 || b.Calibration.paths == nil {
		return l, false
	}
	if l.OnDevices = b.gpu; l.OnDevices {
		return b.Calibration.paths.layout(l, 0), true // a kernel combines while it reads
	}
	return b.Calibration.paths.layout(l, b.machine.Memory/3/float64(max(1, l.PerNode*b.machine.Shared))), true
}

func choiceKey(scope, op string, bytes int64, ranks, nodes int, gpu bool) string {
	return fmt.Sprintf("%s %s %d %d %d %t", scope, op, bytes, ranks, nodes, gpu)
}

// Restore takes auto's choices and the straggler verdict from stored results. It discards all other choices.
func (k *Calibration) Restore(results []record.Result) {
	k.chosen = map[string]autoChoice{}
	for _, r := range results {
		k.Straggler = r.Behind
		if !r.Auto || r.Engine != record.NativeEngine {
			continue
		}
		k.chosen[choiceKey(r.Scope, r.Op, r.Bytes, r.Ranks, r.Nodes, r.Memory != record.MemoryHost)] = autoChoice{r.Algorithm, r.RunnerUp}
	}
}

// layoutOf returns the number of nodes and ranks per node of a group. ok is false if its nodes have different
// numbers of ranks.
func layoutOf(p schedule.Params) (l schedule.Layout, ok bool) {
	for i, n := range p.Nodes {
		if i == 0 || n != p.Nodes[i-1] {
			l.Nodes++
		}
	}
	l.Nodes = max(l.Nodes, 1)
	l.PerNode, l.Rails = p.Ranks/l.Nodes, len(p.Rails)
	for i := range p.Nodes {
		if p.Nodes[i] != p.Nodes[i/l.PerNode*l.PerNode] {
			return l, false
		}
	}
	return l, l.PerNode*l.Nodes == p.Ranks
}

// pathModel holds the latency and bandwidth between ranks, measured with all ranks active. Auto chooses algorithms
// by it.
type pathModel struct {
	cross, intra schedule.Path
	ranksPerNIC  int     // ranks of a node that share a NIC
	taskSeconds  float64 // of GPUs; see schedule.Layout
}

// Message sizes of the path measurement. largeMessage is the default chunk of a ring.
const (
	tinyMessage   = 8
	middleMessage = 32 << 10
	largeMessage  = 512 << 10
	// largeGPUMessage takes longer on NVLink than its kernel launch.
	largeGPUMessage = 4 << 20
)

func (b *Bench) largeBytes() int64 {
	if b.gpu {
		return largeGPUMessage
	}
	return largeMessage
}

// measurePaths times three exchanges: all ranks with the next node, one rank per node with the next node, and all
// ranks within their node.
func (b *Bench) measurePaths(ctx context.Context) (*pathModel, error) {
	p := &pathModel{ranksPerNIC: 1}
	ranks := b.Nodes[0].Ranks
	cross, err := launch.Groups(record.CrossScope, b.Nodes)
	if err != nil {
		return nil, nil // the model needs the same number of ranks on every node
	}
	all, err := b.samplePath(ctx, cross)
	if err != nil {
		return nil, err
	}
	if b.oversubscribed() { // ranks wait for a CPU, so messages do not overlap
		all.pipelined = all.tiny
	}
	var inside pathSamples
	if ranks > 1 {
		alone, err := b.timeExchange(ctx, cross[:1], b.largeBytes(), record.Barrier)
		if err != nil {
			return nil, err
		}
		free := max(alone-all.tiny, 1e-9)
		p.ranksPerNIC = min(max(int(math.Round((all.large-all.tiny)/free)), 1), ranks)
		intra, err := launch.Groups(record.IntraScope, b.Nodes)
		if err != nil {
			return nil, err
		}
		if inside, err = b.samplePath(ctx, intra); err != nil {
			return nil, err
		}
	}
	if b.gpu && !b.severalIslands() {
		// Every sample ends with a wait for the GPU. Assume that this takes as long as the launch. A hop within a node
		// has no such wait, because the streams wait for each other.
		p.taskSeconds = min(all.tiny, cmp.Or(inside.tiny, all.tiny)) / 2
		all.pipelined = p.taskSeconds
		wait := inside.tiny - p.taskSeconds
		inside = pathSamples{p.taskSeconds, p.taskSeconds, inside.middle - wait, inside.large - wait}
	}
	p.cross = all.model(b.largeBytes())
	if ranks > 1 {
		p.intra = inside.model(b.largeBytes())
	}
	return p, nil
}

// oversubscribed reports whether the first node's machine has more ranks than CPUs, counting all nodes on it.
func (b *Bench) oversubscribed() bool {
	first, ranks := b.opened[0], 0
	for i, n := range b.opened {
		if cmp.Or(n.Kernel, n.Machine) == cmp.Or(first.Kernel, first.Machine) {
			ranks += b.Nodes[i].Ranks
		}
	}
	return ranks > first.CPUs
}

// pathSamples holds exchange times in seconds. pipelined is the time per tiny message when they are sent back to
// back.
type pathSamples struct{ tiny, pipelined, middle, large float64 }

func (b *Bench) samplePath(ctx context.Context, groups [][]int) (x pathSamples, err error) {
	for _, m := range []struct {
		to    *float64
		bytes int64
		mode  string
	}{
		{&x.tiny, tinyMessage, record.Barrier},
		{&x.pipelined, tinyMessage, record.Blocking},
		{&x.middle, middleMessage, record.Barrier},
		{&x.large, b.largeBytes(), record.Barrier},
	} {
		if *m.to, err = b.timeExchange(ctx, groups, m.bytes, m.mode); err != nil {
			return x, err
		}
	}
	return x, nil
}

// model fits a path to the samples. A message takes the latency alpha, plus a per-message overhead, plus a time per
// byte.
func (x pathSamples) model(largeBytes int64) (p schedule.Path) {
	each := min(x.pipelined, x.tiny)
	middle, large := max(x.middle-x.tiny, 1e-9), max(x.large-x.tiny, 1e-9)
	for size := int64(64); size <= largeBytes; size *= 2 {
		b := float64(size)
		bytes := middle * b / middleMessage
		if size > middleMessage {
			bytes = middle + (large-middle)*(b-middleMessage)/float64(largeBytes-middleMessage)
		}
		p = append(p, schedule.Segment{UpTo: size,
			Class: schedule.Class{Alpha: x.tiny - each, GBps: b / max(each+bytes, 1e-9) / 1e9}})
	}
	return p
}

// timeExchange returns the median time for every rank to send a message to the next rank of its group, over about
// 20 ms of iterations.
func (b *Bench) timeExchange(ctx context.Context, groups [][]int, bytes int64, mode string) (seconds float64, err error) {
	c := Case{scope: "paths", op: schedule.SendRecv, algo: "direct", dtype: b.req.Dtype, redop: b.req.Redop,
		groups: groups, customGroups: true, params: schedule.Params{Ranks: len(groups[0]), Channels: 1}, pieces: 1}
	c.bytes = bytes
	c.count = bytes / int64(b.req.Dtype.Size())
	body := b.caseBody(c)
	body.Rotate, body.HugePages, body.Redop, body.Captured = false, false, reduce.Sum.String(), 0
	replies, err := b.prepare(ctx, c, body, commandGrace)
	if err != nil {
		return 0, fmt.Errorf("measuring the paths between ranks: %w", err)
	}
	for i, r := range replies {
		if r.Refused != "" {
			return 0, fmt.Errorf("measuring the paths between ranks: node %s: %s", b.Nodes[i].Host, r.Refused)
		}
	}
	const budget = 20 * time.Millisecond
	times := []float64{math.Inf(1)}
	for n := 1; len(times) < 100; {
		replies, err := ask[launch.BatchReply](ctx, b, launch.KindBatch,
			func(int) any { return launch.BatchBody{Iterations: n, Mode: mode, Aggregate: 1} }, commandGrace)
		if err != nil {
			return 0, fmt.Errorf("measuring the paths between ranks: %w", err)
		}
		times = make([]float64, n)
		for i, r := range replies {
			if len(r.Seconds) != n {
				return 0, fmt.Errorf("node %s replied with %d samples, expected %d", b.Nodes[i].Host, len(r.Seconds), n)
			}
			for j, t := range r.Seconds {
				times[j] = max(times[j], t)
			}
		}
		if n > 2 {
			break
		}
		n = min(max(int(budget.Seconds()/max(slices.Min(times), 1e-7)), 3), 100)
	}
	return stats.Median(times), nil
}

// layout returns l with the measured paths. memory is the reduction rate in GB/s.
func (p *pathModel) layout(l schedule.Layout, memory float64) schedule.Layout {
	l.Cross, l.Intra, l.TaskSeconds = p.cross, p.intra, p.taskSeconds
	if l.PerNode == 1 {
		l.Intra = l.Cross
		return l
	}
	// The paths were measured with all ranks active, so a shared NIC's rate is the sum of its ranks' rates.
	l.NICs = (l.PerNode + p.ranksPerNIC - 1) / p.ranksPerNIC
	l.Cross = slices.Clone(p.cross)
	for i := range l.Cross {
		l.Cross[i].GBps *= float64(p.ranksPerNIC)
	}
	l.CombineGBps = memory
	return l
}
