package measure

import (
	"context"
	"slices"

	"busbw/coordinator/bench"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// A job has several operations and groups, and a setting may suit only some: NCCL fails all_gather with NCCL_ALGO=Tree, and a group
// within a node with NVLSTree. Such a setting must still be measured on the others, because a tuner file can apply it to those.

// unusableSeries holds a failed result of each series that a variant of a workload is no longer tried on. A series is all sizes of an
// operation, type and shape of group. Each failure costs a restart of all ranks. A nil *unusableSeries gives up nothing.
type unusableSeries struct{ failed []record.Result }

type seriesKey struct {
	op, dtype    string
	ranks, nodes int
}

func seriesOf(r record.Result) seriesKey { return seriesKey{r.Op, r.Dtype, r.Ranks, r.NodesPerGroup()} }

// newUnusableSeries gives up the series that have failed in maxFailedLaunches of a variant's launches, and have never worked.
func newUnusableSeries(results []record.Result) *unusableSeries {
	u := &unusableSeries{}
	for _, series := range sliceutil.GroupBy(results, seriesOf) {
		worked := slices.ContainsFunc(series, func(r record.Result) bool { return r.Error == "" })
		if !worked && len(failedLaunches(series)) >= maxFailedLaunches {
			u.failed = append(u.failed, series[0])
		}
	}
	return u
}

// measure measures a case, unless its series was given up.
func (u *unusableSeries) measure(ctx context.Context, b *bench.Bench, c bench.Case) (record.Result, error) {
	if u != nil {
		res := b.NewResult(c)
		if i := slices.IndexFunc(u.failed, func(r record.Result) bool { return seriesOf(r) == seriesOf(res) }); i >= 0 {
			res.Error, res.ErrorCause = "not tried after an earlier failure: "+u.failed[i].Error, u.failed[i].ErrorCause
			return res, nil
		}
	}
	return b.Measure(ctx, c)
}

// explains reports whether an error may only mean that the setting does not suit a series. A hang takes too long to risk it for each.
func (u *unusableSeries) explains(err error) bool { return u != nil && !isHang(err) }

// add gives up the series of a result that has failed with err.
func (u *unusableSeries) add(res record.Result, err error) {
	if u.explains(err) {
		u.failed = append(u.failed, res)
	}
}
