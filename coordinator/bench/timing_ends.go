package bench

import (
	"cmp"
	"context"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// queuesForMean reports whether a result needs only the total time of its queued iterations. The launches of a graph are
// timed one by one.
func queuesForMean(r *record.Result) bool {
	return r.OnNCCL() && r.Mode == record.Pipelined && r.Average != "" && r.GraphLaunches == 0
}

// timeEnds times all iterations of a case as one sample. last is the end of the warm-up.
//
// Iterations that take longer than batchTimes.maxBatch allows are cut into several commands. Each cut costs about 10 µs
// in two seconds.
func (b *Bench) timeEnds(ctx context.Context, c Case, last batchTimes, res *record.Result) (err error) {
	run := func(iterations int, leadIn bool) (batchTimes, error) {
		body := b.batchBody(iterations)
		body.EndsOnly, body.LeadIn = true, leadIn
		return b.runBody(ctx, body, last.mean)
	}
	needsEstimate := b.req.Iterations == 0 || b.req.Iterations > last.maxBatch()
	if needsEstimate && res.Warmup == 1 { // NCCL may have connected in that iteration
		if last, err = run(1, false); err != nil {
			return err
		}
	}
	if err := b.markCounters(ctx, res); err != nil {
		return err
	}
	total := cmp.Or(b.req.Iterations, b.iterationsInTime(last.mean))
	ranks := make([]float64, launch.Ranks(b.Nodes))
	seconds, cpu := 0.0, 0.0
	for done := 0; done < total; {
		n := min(total-done, last.maxBatch())
		if last, err = run(n, done == 0); err != nil {
			return err
		}
		share := float64(n) / float64(total)
		seconds += share * last.seconds[0]
		cpu += share * last.cpuSeconds
		for i, own := range last.ranks {
			ranks[i] += share * own
		}
		done += n
	}
	res.Seconds, res.Batch = []float64{seconds}, total
	for _, group := range c.groups {
		for _, rank := range group {
			res.RankP50 = append(res.RankP50, ranks[rank])
		}
	}
	if b.req.CPUTime {
		res.CPUSeconds = &cpu
	}
	return nil
}
