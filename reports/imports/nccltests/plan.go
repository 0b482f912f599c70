package nccltests

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
)

// shortfall returns the values of Stated that say how a run fell short of its plan. They are zero for a whole run.
func (w *testRun) shortfall(blk *block, run *runRows) (s record.Stated) {
	plan := blk.plan()
	timed := sliceutil.Count(run.rows, func(r row) bool {
		return !slices.ContainsFunc(r.halves[:], func(h half) bool { return h.present && !h.time.OK })
	})
	s.Cut = w.State == parser.NoSummary || w.State == parser.Hang || w.State == parser.Failed
	s.Crash, s.Silent, s.WrongSummary = w.crash, w.isSilent, w.hasWrongSummary
	lacksRows := w.State == parser.Partial || w.State == parser.Complete && int64(timed) < plan.sizeCount()
	if (s.Cut || lacksRows) && plan.max > 0 {
		s.MinBytes, s.MaxBytes, s.StepBytes, s.StepFactor = max(plan.min, 0), plan.max, max(plan.step, 0), max(plan.factor, 0)
	}
	return s
}

// plan returns the sizes that a test was to measure.
func (blk *block) plan() banner {
	plan := banner{min: blk.cmd.min, max: blk.cmd.max}
	if len(blk.banners) > 0 {
		plan = blk.banners[0]
	}
	if blk.reducedMax > 0 { // nccl-tests has changed its plan
		plan.max = min(plan.max, blk.reducedMax)
	}
	return plan
}

// stopsEarly reports whether a run's table ends before the last size that its banner announces. A table that lacks only its summary,
// or has no banner, may be an excerpt.
func (blk *block) stopsEarly(run *runRows) bool {
	plan := blk.plan()
	if len(run.rows) == 0 || plan.sizeCount() == 0 {
		return false
	}
	last := &run.rows[len(run.rows)-1]
	endsWithinSweep := int64(len(run.rows))%plan.sizeCount() != 0 && last.size < plan.max
	endsWithinRow := blk.layout.lacksHalf(last) && !blk.layout.lacksHalf(&run.rows[0])
	return endsWithinSweep || endsWithinRow
}

// sizeCount returns the number of sizes that a banner announces, or 0 if it does not say.
func (b banner) sizeCount() (n int64) {
	switch {
	case b.min <= 0 || b.max < b.min:
	case b.factor > 1:
		for ratio := b.max / b.min; ratio > 0; ratio /= b.factor {
			n++
		}
	case b.step > 0:
		n = (b.max-b.min)/b.step + 1
	}
	return n
}
