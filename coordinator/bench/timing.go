package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"busbw/collectives/waits"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// timeCase warms up, runs the timed iterations and stores their times in res.
func (b *Bench) timeCase(ctx context.Context, c Case, res *record.Result) error {
	b.turnOf = b.assignTurns(c)
	last, isTimed, err := b.startTiming(ctx, res)
	if err != nil {
		return err
	}
	if res.EndsOnly {
		return b.timeEnds(ctx, c, last, res)
	}
	if !isTimed {
		if err := b.markCounters(ctx, res); err != nil {
			return err
		}
	}
	ranks := make([][]float64, launch.Ranks(b.Nodes)) // each rank's median of each batch
	totals := make([]float64, len(ranks))             // each rank's seconds
	var starts []nodeStarts
	var waited waitSums
	samples := b.req.Iterations
	if b.req.GraphLaunches > 0 { // a sample is a launch of the graph
		samples = b.req.GraphLaunches
		last.mean *= float64(b.req.capturedIterations())
	}
	spent, typical := 0.0, last.median // seconds: total so far, and per iteration
	cpu := 0.0                         // the hosts' seconds per collective, summed over the samples
	addLast := func() {
		cpu += last.cpuSeconds * float64(len(last.seconds))
		res.Seconds = append(res.Seconds, last.seconds...)
		res.Start = ""
		if last.agreed {
			res.Start = startAgreed
		}
		for i, m := range last.ranks {
			ranks[i] = append(ranks[i], m)
		}
		for i, mean := range last.rankMeans {
			totals[i] += mean * float64(len(last.seconds))
		}
		starts = append(starts, last.starts...)
		waited.add(last)
		spent += last.mean * float64(len(last.seconds))
		typical = stats.Median(res.Seconds) * last.perIteration
	}
	if isTimed {
		addLast()
	}
	for {
		n := samples - len(res.Seconds)
		if samples == 0 {
			n = b.nextBatchSize(len(res.Seconds), spent, typical, last.mean, stats.IsNoisy(res.Seconds))
		}
		if n <= 0 {
			break
		}
		if last, err = b.runBatch(ctx, min(n, last.maxBatch()), last.mean, true); err != nil {
			return err
		}
		addLast()
	}
	// Workers on one machine have no port that could stall, but they wait for its CPUs.
	countsStalls := len(c.pairs) > 0 && c.bytes != latencyBytes && !res.OneMachine && len(last.rankMeans) == len(ranks)
	for _, g := range c.groups {
		for _, r := range g {
			res.RankP50 = append(res.RankP50, stats.Median(ranks[r]))
			if countsStalls {
				res.RankMean = append(res.RankMean, totals[r]/float64(len(res.Seconds)))
			}
		}
	}
	res.Skew, res.Waits = medianSkew(starts), waited.record(c.groups, b.Nodes)
	if b.req.CPUTime {
		res.CPUSeconds = new(cpu / float64(len(res.Seconds)))
	}
	return nil
}

// markCounters makes the counters of the GPUs count from now.
func (b *Bench) markCounters(ctx context.Context, res *record.Result) error {
	if res.Memory == record.MemoryHost {
		return nil
	}
	_, err := ask[struct{}](ctx, b, launch.KindMark, func(int) any { return struct{}{} }, commandGrace)
	return err
}

// defaultCaptured is the number of iterations in the graph of -G without -n: nccl-tests' default for -n.
const defaultCaptured = 20

// capturedIterations returns the number of iterations in the CUDA graph of -G, or 0 if there is none.
func (r *Request) capturedIterations() int {
	if r.GraphLaunches == 0 {
		return 0
	}
	return cmp.Or(r.Iterations, defaultCaptured)
}

// describeTiming records how a case's iterations are separated.
func (b *Bench) describeTiming(res *record.Result) {
	res.EndsOnly = queuesForMean(res) && !b.req.TimesEach
	res.Batch = b.req.capturedIterations()
	switch {
	case !b.gpu && res.Mode == record.Blocking: // in host memory, every collective is complete when it returns
		res.Mode = record.Pipelined
	case b.gpu && res.Mode == record.Pipelined:
		res.GPUWait = record.WaitPerBatch
	case b.gpu:
		res.GPUWait = record.WaitPerIteration
	}
}

// timingNotes says where a case does less than its size or its options of nccl-tests suggest.
func (b *Bench) timingNotes(c Case) (notes []string) {
	if c.count == 0 && c.bytes > 0 {
		notes = append(notes, "no data is moved: as in nccl-tests, the size is rounded down to 0")
	}
	switch {
	case b.req.GraphLaunches == 0 || c.nccl:
	case b.gpu:
		notes = append(notes, "-G: the native engine has one CUDA graph per collective, and only inside a node; "+
			"--engine nccl captures all iterations")
	default:
		notes = append(notes, "-G: host memory has no CUDA graphs; each sample covers the iterations of one launch")
	}
	if b.req.NullStream && !b.gpu {
		notes = append(notes, "-y has no effect in host memory")
	}
	return notes
}

// startAgreed is the Start of a result whose ranks began each iteration at an agreed time.
const startAgreed = "agreed"

// Bounds on the number of iterations when it is derived from --time.
const (
	minIterations = 10
	maxIterations = 20000
	// overtime is the factor by which a size may exceed --time, while its median is not known within 10 % or some
	// iterations take far longer than most. Other load has the CPUs then, and the median needs enough undisturbed
	// iterations.
	overtime = 4
)

// iterationsInTime returns the number of iterations of so many seconds that --time asks for.
func (b *Bench) iterationsInTime(seconds float64) int {
	return min(max(int(b.req.Time.Seconds()/max(seconds, 1e-9)), minIterations), maxIterations)
}

// nextBatchSize returns the number of iterations to run next, or 0 to stop. done iterations have taken spent
// seconds; typical and mean are seconds per iteration. It is recomputed after each batch, because the warm-up's
// estimate can be far off on a busy machine.
func (b *Bench) nextBatchSize(done int, spent, typical, mean float64, scatters bool) int {
	want := b.iterationsInTime(typical)
	left := int((overtime*b.req.Time.Seconds() - spent) / max(mean, 1e-9))
	switch {
	case done < max(minIterations, want/4*3):
		return min(want-done, max(left, minIterations-done))
	case scatters:
		return max(0, min(want, left))
	}
	return 0
}

// batchTimes is a batch with the replies of all nodes merged.
type batchTimes struct {
	seconds      []float64     // per sample: the time of the slowest rank, or as Request.Average says
	perIteration float64       // collectives per iteration, times the number of turns
	median       float64       // seconds per whole iteration
	mean         float64       // seconds per whole iteration
	cpuSeconds   float64       // per collective: the slowest host's time before its final wait
	ranks        []float64     // median of each global rank
	rankMeans    []float64     // mean of each global rank
	waits        []waits.Times // of each global rank, if all nodes report them
	starts       []nodeStarts
	agreed       bool // on all nodes, the ranks started at an agreed time
}

// maxBatch returns the number of iterations like these that take about two seconds. With batches of that length, an
// interruption takes effect quickly, and ranks that wait only once still show progress.
func (m batchTimes) maxBatch() int { return max(1, int(2/max(m.mean, 1e-9))) }

// runBatch runs iterations that take about per seconds each. timed is false for the warm-up.
func (b *Bench) runBatch(ctx context.Context, iters int, per float64, timed bool) (batchTimes, error) {
	body := b.batchBody(iters)
	body.Starts, body.Replay = timed, timed && b.req.GraphLaunches > 0
	return b.runBody(ctx, body, per)
}

// batchBody returns the command for a batch of the warm-up.
func (b *Bench) batchBody(iters int) launch.BatchBody {
	return launch.BatchBody{Iterations: iters, Mode: b.req.Mode, Aggregate: b.req.Aggregate, Average: b.req.Average}
}

// runBody runs a batch whose iterations take about per seconds each, and merges the replies.
func (b *Bench) runBody(ctx context.Context, body launch.BatchBody, per float64) (m batchTimes, err error) {
	samples := body.Samples()
	timeout := b.req.Timeout
	if timeout == 0 {
		timeout = -commandGrace - time.Duration(20*per*float64(time.Second)) // negative: counted from the last progress of any rank
	}
	replies, turns, err := b.runInTurns(ctx, body, timeout)
	if err != nil {
		return m, err
	}
	all := launch.BatchReply{Seconds: make([]float64, samples)}
	m.seconds, m.agreed = all.Seconds, true
	for i, r := range replies {
		if len(r.Seconds) != samples || len(r.RankP50) != b.Nodes[i].Ranks {
			return m, fmt.Errorf("node %s replied with %d samples of %d ranks, expected %d of %d",
				b.Nodes[i].Host, len(r.Seconds), len(r.RankP50), samples, b.Nodes[i].Ranks)
		}
		if body.Average == "" {
			r.Ranks = 1 // the maximum needs no weights
		}
		all.Add(body.Average, r.Seconds, r.Ranks)
		m.cpuSeconds = max(m.cpuSeconds, r.CPUSeconds)
		m.ranks = append(m.ranks, r.RankP50...)
		if len(r.RankMean) == len(r.RankP50) {
			m.rankMeans = append(m.rankMeans, r.RankMean...)
		}
		if len(r.Waits) == len(r.RankP50) {
			m.waits = append(m.waits, r.Waits...)
		}
		m.agreed = m.agreed && r.Agreed
		for _, g := range r.Starts {
			m.starts = append(m.starts, nodeStarts{node: i, GroupStarts: g})
		}
	}
	m.perIteration = float64(b.req.Aggregate * turns)
	if body.Replay {
		m.perIteration *= float64(b.req.capturedIterations())
	}
	m.median = stats.Median(m.seconds) * m.perIteration
	for _, t := range m.seconds {
		m.mean += t * m.perIteration / float64(samples)
	}
	return m, nil
}

// assignTurns returns the turn in which each node measures a case, or nil if all measure at once. Intra-node groups
// are independent, but workers on one machine compete for CPUs if they have more ranks than it has CPUs. Their
// times then vary by a factor of ten, so they take turns.
func (b *Bench) assignTurns(c Case) []int {
	k := len(slices.Compact(slices.Clone(c.params.Nodes)))
	if k > 1 || c.nccl || len(b.opened) != len(b.Nodes) || b.concurrentGroups(c, k) == len(c.groups) {
		return nil
	}
	most := max(1, b.opened[0].CPUs/len(c.groups[0])) // groups per machine
	turns, on := make([]int, len(b.Nodes)), map[string]int{}
	for i, r := range b.opened {
		turns[i] = on[r.Machine] / most
		on[r.Machine]++
	}
	return turns
}

// runInTurns runs a batch on all nodes, at once or in turns. It also returns the number of turns.
func (b *Bench) runInTurns(
	ctx context.Context, body launch.BatchBody, timeout time.Duration,
) (replies []launch.BatchReply, turns int, err error) {
	if b.turnOf == nil {
		replies, err = ask[launch.BatchReply](ctx, b, launch.KindBatch, func(int) any { return body }, timeout)
		return replies, 1, err
	}
	replies, turns = make([]launch.BatchReply, len(b.Nodes)), slices.Max(b.turnOf)+1
	for turn := range turns {
		got, err := ask[launch.BatchReply](ctx, b, launch.KindBatch, func(node int) any {
			own := body
			own.Skip = b.turnOf[node] != turn
			return own
		}, timeout)
		if err != nil {
			return nil, turns, err
		}
		for i, r := range got {
			if b.turnOf[i] == turn {
				replies[i] = r
			}
		}
	}
	return replies, turns, nil
}

// nodeStarts holds the start times of one node's ranks of a group, for each iteration of a batch.
type nodeStarts struct {
	node int
	launch.GroupStarts
}

// medianSkew returns the median, over iterations and groups, of the seconds between a group's first and last start.
// It returns nil if there are no start times or they are inconsistent. starts holds whole batches in order; within
// a batch, a node appears at most once per group.
func medianSkew(starts []nodeStarts) *float64 {
	var all []float64
	open := map[int][]nodeStarts{} // the current batch, by group
	flush := func() bool {
		for _, g := range open {
			for i := range g[0].First {
				first, last := g[0].First[i], g[0].Last[i]
				for _, s := range g[1:] {
					if i >= len(s.First) || i >= len(s.Last) {
						return false
					}
					first, last = min(first, s.First[i]), max(last, s.Last[i])
				}
				all = append(all, last-first)
			}
		}
		clear(open)
		return true
	}
	for _, s := range starts {
		if len(s.First) != len(s.Last) {
			return nil
		}
		if slices.ContainsFunc(open[s.Group], func(o nodeStarts) bool { return o.node == s.node }) && !flush() {
			return nil
		}
		open[s.Group] = append(open[s.Group], s)
	}
	if !flush() || len(all) == 0 {
		return nil
	}
	m := stats.Median(all)
	return &m
}
