package plan

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// overlappedSeries returns logs of a rooted operation, in which a small size takes 5 µs on any number of nodes.
func overlappedSeries(op schedule.Op, counts ...int) (all []record.Result) {
	for _, nodes := range counts {
		for _, bytes := range []int64{256, 1 << 20, 4 << 30} {
			r := ncclResult(op, nodes, 4, bytes, 5e-6+float64(bytes)/80e9)
			r.Run, r.Stated = op.String(), &record.Stated{}
			all = append(all, r)
		}
	}
	return all
}

func predictOps(t *testing.T, like []record.Result, ops ...schedule.Op) (map[schedule.Op][]record.Estimate, error) {
	q := Request{Like: like, Ops: ops, Algorithms: []string{record.BestAlgorithm}, Nodes: []int{16}, Sizes: []int64{256, 4 << 30}}
	r, err := q.Run(t.Context())
	if err != nil {
		return nil, err
	}
	times := map[schedule.Op][]record.Estimate{}
	for _, s := range r.Designs[0].Series {
		times[s.Op] = sliceutil.Map(sliceutil.Pointers(s.Predictions), r.seconds)
	}
	return times, nil
}

func TestRootedOperationsPredictNoOthers(t *testing.T) {
	const allReduce = schedule.AllReduce
	for seed, rooted := range []schedule.Op{schedule.Broadcast, schedule.Reduce} {
		own, logs := loggedSeries(rand.New(rand.NewPCG(uint64(seed), 0)), "own", 80, 2, 4), overlappedSeries(rooted, 2, 4, 8)
		both := slices.Concat(logs, own)
		want, err := predictOps(t, own, allReduce)
		wantRooted, rootedErr := predictOps(t, both, rooted)
		if err != nil || rootedErr != nil {
			t.Fatal(err, rootedErr)
		}
		for _, ops := range [][]schedule.Op{{allReduce}, {rooted, allReduce}} {
			got, err := predictOps(t, both, ops...)
			if err != nil || !slices.Equal(got[allReduce], want[allReduce]) {
				t.Errorf("%v: %v, %v; without the logs of %s: %v", ops, got, err, rooted, want)
			}
			if len(ops) > 1 && !slices.Equal(got[rooted], wantRooted[rooted]) {
				t.Errorf("%v: %v; alone: %v", ops, got, wantRooted)
			}
			if _, err := predictOps(t, logs, ops...); !errors.Is(err, ErrNoMeasurements) {
				t.Errorf("%v from only %s: %v", ops, rooted, err)
			}
		}
	}
}

func TestRangeOfARootedOperationHasNoHopsAtItsFastEnd(t *testing.T) {
	got, err := predictOps(t, loggedSeries(rand.New(rand.NewPCG(0, 0)), "own", 80, 2, 4), schedule.Broadcast)
	if err != nil {
		t.Fatal(err)
	}
	if small, large := got[schedule.Broadcast][0], got[schedule.Broadcast][1]; small.Low > 10e-6 || large.Low < large.Likely/2 {
		t.Errorf("256 B: %+v, expected a range from under 10 µs; 4 GiB: %+v, expected a narrow one", small, large)
	}
}

func TestMeasuredOps(t *testing.T) {
	const allReduce, broadcast, gather = schedule.AllReduce, schedule.Broadcast, schedule.AllGather
	for _, c := range []struct{ logs, want []schedule.Op }{
		{nil, []schedule.Op{allReduce}},
		{[]schedule.Op{broadcast}, []schedule.Op{broadcast}},
		{[]schedule.Op{broadcast, allReduce}, []schedule.Op{allReduce}},
		{[]schedule.Op{broadcast, gather}, []schedule.Op{broadcast, gather}},
	} {
		var q Request
		for _, op := range c.logs {
			q.Like = append(q.Like, overlappedSeries(op, 2)...)
		}
		if got := q.MeasuredOps(); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(c.want))) {
			t.Errorf("logs of %v: %v, expected %v", c.logs, got, c.want)
		}
	}
}

func TestCheckSaysThatItSkipsRootedOperations(t *testing.T) {
	own := loggedSeries(rand.New(rand.NewPCG(1, 0)), "own", 80, 2, 4)
	for _, rooted := range [][]record.Result{nil, overlappedSeries(schedule.Broadcast, 2, 4)} {
		q := Request{Like: slices.Concat(own, rooted), Ops: []schedule.Op{schedule.AllReduce}}
		h, err := q.Check()
		var out strings.Builder
		if err := errors.Join(err, h.Write(&out)); err != nil {
			t.Fatal(err)
		}
		if says := strings.Contains(out.String(), "skipped: "+rootedSkipped); says != (rooted != nil) || h.Fitted != 3 || h.Predicted != 3 {
			t.Errorf("with %d of all_reduce and %d of broadcast:\n%s", len(own), len(rooted), &out)
		}
	}
}
