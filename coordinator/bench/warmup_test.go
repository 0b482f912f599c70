package bench

import (
	"context"
	"encoding/json"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// warmingNode simulates a node with one rank. seconds gives the time of each iteration.
type warmingNode struct {
	seconds          func(iteration int) float64
	done, beforeMark int
}

func (n *warmingNode) Do(ctx context.Context, kind string, body func(int) any, timeout time.Duration) ([]json.RawMessage, error) {
	reply := launch.BatchReply{RankP50: []float64{1}}
	if kind == launch.KindMark {
		n.beforeMark = n.done
	} else {
		for range body(0).(launch.BatchBody).Samples() {
			reply.Seconds = append(reply.Seconds, n.seconds(n.done))
			n.done++
		}
	}
	return (&cannedReplies{replies: []launch.BatchReply{reply}}).Do(ctx, kind, body, timeout)
}

// timeWarming times a case with the automatic warm-up, and checks that the result and the counters account for every iteration.
func timeWarming(t *testing.T, verb string, iterations int, seconds func(iteration int) float64) record.Result {
	t.Helper()
	n, res := &warmingNode{seconds: seconds}, record.Result{Memory: "cuda"}
	req := &Request{Verb: verb, Mode: record.Barrier, Time: 100 * time.Millisecond, Warmup: -1, Iterations: iterations, Aggregate: 1}
	b := &Bench{Nodes: []launch.Node{{Host: "a", Ranks: 1}}, session: n, req: req}
	if err := b.timeCase(t.Context(), Case{groups: [][]int{{0}}}, &res); err != nil {
		t.Fatal(err)
	}
	if res.Warmup != n.beforeMark || res.Warmup+len(res.Seconds) != n.done {
		t.Fatalf("%d iterations ran, %d before the mark; the result has %d + %d", n.done, n.beforeMark, res.Warmup, len(res.Seconds))
	}
	return res
}

func TestWarmUpOfSteadyCases(t *testing.T) {
	for _, c := range []struct {
		verb          string
		iterations    int
		seconds       float64
		warmup, timed int
	}{
		{record.RunVerb, 0, 0.125, 7, 10},
		{record.SweepVerb, 0, 0.125, 1, 10},
		{record.SweepVerb, 2, 0.125, 4, 2},
		{record.RunVerb, 0, 1.0 / 1024, 21, 102},
		{record.SweepVerb, 0, 1.0 / 1024, 11, 102},
	} {
		res := timeWarming(t, c.verb, c.iterations, func(int) float64 { return c.seconds })
		if res.Warmup != c.warmup || len(res.Seconds) != c.timed || !res.Settled {
			t.Errorf("%+v: %d + %d iterations, settled: %t", c, res.Warmup, len(res.Seconds), res.Settled)
		}
	}
}

// A setting that starts slowly must not lose a sweep for that: its median is that of run, to within the default margin.
func TestSweepWaitsForSlowStart(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		steady := math.Pow(10, -4*random.Float64())
		excess, halfLife := 1+9*random.Float64(), max(1, windowSeconds/steady)*random.Float64() // iterations
		seconds := func(i int) float64 { return steady * (1 + excess*math.Exp2(-float64(i)/halfLife)) }
		run, sweep := timeWarming(t, record.RunVerb, 0, seconds), timeWarming(t, record.SweepVerb, 0, seconds)
		if ratio := stats.Median(sweep.Seconds) / stats.Median(run.Seconds); ratio > 1.02 || sweep.Settled != run.Settled {
			t.Errorf("seed %d: %.3f times the median of run, after %d iterations instead of %d", seed, ratio, sweep.Warmup, run.Warmup)
		}
	}
}

// More windows do not remove noise, so a sweep does not wait for two of them to agree by chance.
func TestSweepDoesNotWaitForNoise(t *testing.T) {
	warmups := map[string][]int{}
	for seed := range uint64(101) {
		for _, verb := range []string{record.RunVerb, record.SweepVerb} {
			random := rand.New(rand.NewPCG(seed, 0))
			res := timeWarming(t, verb, 0, func(int) float64 { return 0.02 * (1 + random.Float64()) })
			warmups[verb] = append(warmups[verb], res.Warmup)
		}
	}
	median := func(verb string) int { return slices.Sorted(slices.Values(warmups[verb]))[50] }
	if run, sweep := median(record.RunVerb), median(record.SweepVerb); sweep > 7 || run < 10 {
		t.Errorf("a sweep discards %d iterations, and run %d; expected at most two windows, and at least three", sweep, run)
	}
}
