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
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// unevenQueues simulates nodes on NCCL whose ranks have another speed in each batch. It adds up what they do after the mark.
type unevenQueues struct {
	nodes   []launch.Node
	random  *rand.Rand
	seconds float64 // a collective takes up to a quarter longer

	isConnected, isMarked bool
	batches               []launch.BatchBody
	rankSeconds           []float64
	cpuSeconds            float64
}

func (q *unevenQueues) Do(ctx context.Context, kind string, body func(int) any, timeout time.Duration) ([]json.RawMessage, error) {
	var replies any = make([]struct{}, len(q.nodes))
	if kind == launch.KindMark {
		q.isMarked = true
	} else {
		replies = q.runBatch(body(0).(launch.BatchBody))
	}
	return (&cannedReplies{replies: replies}).Do(ctx, kind, body, timeout)
}

func (q *unevenQueues) runBatch(b launch.BatchBody) (replies []launch.BatchReply) {
	ranks := make([]float64, launch.Ranks(q.nodes))
	for i := range ranks {
		ranks[i] = q.seconds * (1 + q.random.Float64()/4)
		if !q.isConnected {
			ranks[i] += 10
		}
	}
	q.isConnected = true
	cpu := ranks[0] / 3
	if q.isMarked {
		collectives := float64(b.Iterations * b.Aggregate)
		q.batches, q.cpuSeconds = append(q.batches, b), q.cpuSeconds+cpu*collectives
		for i, s := range ranks {
			q.rankSeconds[i] += s * collectives
		}
	}
	for _, n := range q.nodes {
		own := ranks[:n.Ranks]
		mean := sliceutil.Sum(own) / float64(n.Ranks)
		replies = append(replies,
			launch.BatchReply{Seconds: slices.Repeat([]float64{mean}, b.Samples()), Ranks: n.Ranks, RankP50: own, CPUSeconds: cpu})
		ranks = ranks[n.Ranks:]
	}
	return replies
}

// However the iterations are cut into commands, the one sample is their total time divided by their number.
func TestEndsOfBatchesAddUp(t *testing.T) {
	nodes := []launch.Node{{Host: "a", Ranks: 1}, {Host: "b", Ranks: 3}}
	c := Case{nccl: true, groups: [][]int{{0, 2}, {1, 3}}}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		q := &unevenQueues{nodes: nodes, random: random, seconds: math.Pow(10, -3*random.Float64()), rankSeconds: make([]float64, 4)}
		req := &Request{Mode: record.Pipelined, Average: record.AverageMean, Time: 5 * time.Second, CPUTime: true,
			Iterations: []int{0, 1, 20, 333}[random.IntN(4)], Warmup: 1 + random.IntN(3), Aggregate: 1 + random.IntN(3)}
		res := record.Result{EndsOnly: true, Memory: "cuda"}
		if err := (&Bench{Nodes: nodes, session: q, req: req}).timeCase(t.Context(), c, &res); err != nil {
			t.Fatal(err)
		}
		done, fastest := 0, q.seconds*float64(req.Aggregate) // seconds of an iteration
		for i, b := range q.batches {
			done += b.Iterations
			isTooLong := b.Iterations > 1 && float64(b.Iterations)*fastest > 2
			isCutEarly := i < len(q.batches)-1 && float64(b.Iterations+1)*fastest*1.25 < 2
			if isWrongCut := isTooLong || isCutEarly; isWrongCut || !b.EndsOnly || b.LeadIn != (i == 0) {
				t.Fatalf("seed %d: iterations of %g s, batch %d is %+v", seed, fastest, i, b)
			}
		}
		least, most := req.Iterations, req.Iterations
		if req.Iterations == 0 {
			least, most = max(10, int(5/1.25/fastest)), max(10, int(5/fastest))
		}
		if res.Batch != done || done < least || done > most {
			t.Fatalf("seed %d: a batch of %d, and %d iterations ran; want %d to %d", seed, res.Batch, done, least, most)
		}
		each := q.rankSeconds
		totals := []float64{sliceutil.Sum(each) / 4, each[0], each[2], each[1], each[3], q.cpuSeconds}
		want := sliceutil.Map(totals, func(s float64) float64 { return s / float64(done*req.Aggregate) })
		got := slices.Concat(res.Seconds, res.RankP50, []float64{*res.CPUSeconds})
		if !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a/b-1) < 1e-9 }) {
			t.Fatalf("seed %d: the sample, the ranks and the CPU have %g s, want %g", seed, got, want)
		}
	}
}
