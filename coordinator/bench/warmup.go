package bench

import (
	"context"
	"iter"
	"time"

	"busbw/reports/record"
	"busbw/reports/stats"
)

// startTiming warms up a case, and returns the last batch. If isTimed, that is the first timed one, and the counters were marked
// before it.
func (b *Bench) startTiming(ctx context.Context, res *record.Result) (last batchTimes, isTimed bool, err error) {
	if b.req.Verb == record.SweepVerb && b.req.Warmup < 0 {
		return b.warmUpInSweep(ctx, res)
	}
	last, err = b.warmUp(ctx, res)
	return last, false, err
}

// warmUp runs untimed iterations and returns the last batch. It runs as many as requested or, by default, until the
// medians of two consecutive batches agree within 5 % or the time is up. The result also counts as settled if the
// last two batches do not differ significantly.
func (b *Bench) warmUp(ctx context.Context, res *record.Result) (last batchTimes, err error) {
	if last, err = b.runBatch(ctx, 1, 0, false); err != nil {
		return last, err
	}
	res.Warmup = 1
	if b.req.Warmup >= 0 { // a fixed count, which includes the first iteration
		for res.Warmup < b.req.Warmup {
			n := min((b.req.Warmup+1)/2, b.req.Warmup-res.Warmup, last.maxBatch())
			next, err := b.runBatch(ctx, n, last.mean, false)
			if err != nil {
				return next, err
			}
			res.Settled = res.Warmup > 1 && (stats.Settled(last.median, next.median) || intervalsOverlap(last, next))
			res.Warmup += n
			last = next
		}
		return last, nil
	}
	for i := range b.warmUpWindows() {
		next, err := b.runBatch(ctx, last.windowSize(), last.mean, false)
		if err != nil {
			return next, err
		}
		res.Warmup += len(next.seconds)
		steady := i > 0 && stats.Settled(last.median, next.median)
		res.Settled = steady || i > 0 && intervalsOverlap(last, next)
		last = next
		if steady {
			break
		}
	}
	return last, nil
}

// warmUpInSweep is the automatic warm-up of a sweep, which pays for it in every launch of every setting. It stops as soon as two
// windows do not differ significantly. If they agree within 5 %, the second was warm already, and becomes the first timed batch.
//
// It uses nothing from other launches, so all settings are treated alike, and one that is slow to warm up gets more windows.
func (b *Bench) warmUpInSweep(ctx context.Context, res *record.Result) (last batchTimes, isTimed bool, err error) {
	if last, err = b.runBatch(ctx, 1, 0, false); err != nil {
		return last, false, err
	}
	res.Warmup = 1
	timesLikeWindows := !res.EndsOnly && b.req.GraphLaunches == 0 && b.req.Iterations == 0
	for i := range b.warmUpWindows() {
		compares := i > 0 || last.median >= windowSeconds // a long iteration is a window by itself
		mayKeep := compares && timesLikeWindows
		if mayKeep {
			if err := b.markCounters(ctx, res); err != nil {
				return last, false, err
			}
		}
		next, err := b.runBatch(ctx, last.windowSize(), last.mean, mayKeep)
		if err != nil {
			return next, false, err
		}
		steady := compares && stats.Settled(last.median, next.median)
		res.Settled = steady || compares && intervalsOverlap(last, next)
		if steady && mayKeep {
			return next, true, nil
		}
		res.Warmup += len(next.seconds)
		last = next
		if res.Settled {
			break
		}
	}
	return last, false, nil
}

// windowSeconds is the length of a window, which is a batch of the automatic warm-up.
const windowSeconds = 0.01

// windowSize returns the number of iterations like these in a window.
func (m batchTimes) windowSize() int {
	return min(max(int(windowSeconds/max(m.median, 1e-9)), 3), 1000)
}

// warmUpWindows counts the windows of an automatic warm-up: at least two, and more until the time is up.
func (b *Bench) warmUpWindows() iter.Seq[int] {
	return func(yield func(int) bool) {
		deadline := time.Now().Add(max(4*b.req.Time, time.Second))
		for i := 0; i < 12 && (i < 2 || time.Now().Before(deadline)); i++ {
			if !yield(i) {
				return
			}
		}
	}
}

// intervalsOverlap reports whether the confidence intervals of two batches' medians overlap.
func intervalsOverlap(a, b batchTimes) bool {
	x, y := medianInterval(a.seconds), medianInterval(b.seconds)
	return x[0] <= y[1] && y[0] <= x[1]
}

// medianInterval returns the 95 % confidence interval of the median, or the range of a sample that is too small for
// one.
func medianInterval(sample []float64) [2]float64 {
	s, _ := stats.Describe(sample)
	if s.Interval != nil {
		return *s.Interval
	}
	return [2]float64{s.Min, s.Max}
}
