package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// loggedSeries returns both placements of a run on each count, at about gbps. The run's name is that of its file.
func loggedSeries(random *rand.Rand, name string, gbps float64, counts ...int) (all []record.Result) {
	for _, nodes := range counts {
		for _, bytes := range []int64{1 << 20, 64 << 20, 4 << 30} {
			r := ncclResult(schedule.AllReduce, nodes, 4, bytes, (50e-6+2*float64(bytes)/gbps/1e9)*(1+random.Float64()/10))
			r.Run, r.Stated = fmt.Sprint(name, nodes), &record.Stated{}
			inPlace := r
			inPlace.InPlace, inPlace.Seconds = true, []float64{r.Seconds[0] * 0.8}
			all = append(all, r, inPlace)
		}
	}
	return all
}

func mustExtend(t *testing.T, results []record.Result) *Report {
	t.Helper()
	q := Request{
		Like: results, LikeFiles: sliceutil.Map(results, func(r record.Result) string { return r.Run }), AsMeasured: true,
		Ops: []schedule.Op{schedule.AllReduce}, Algorithms: []string{record.BestAlgorithm},
	}
	r, err := q.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func secondsOf(r *Report) []float64 {
	return sliceutil.Map(r.Designs[0].Series[0].Predictions, func(p Prediction) float64 { return p.Seconds })
}

// A plan has the cells of its table, and nothing else in the directory changes a prediction.
func TestPlanExtendsOneTable(t *testing.T) {
	changes := []func(*record.Result){
		func(r *record.Result) { r.Config = map[string]string{"NCCL_IB_QPS_PER_CONNECTION": "4"} },
		func(r *record.Result) { r.Effective = map[string]string{record.GPUModel: "NVIDIA A100-SXM4-80GB"} },
		func(r *record.Result) { r.InPlace = true },
		func(r *record.Result) { r.Dtype = "half" },
	}
	for seed, change := range changes {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		own, other := loggedSeries(random, "own", 80, 2, 4, 8), loggedSeries(random, "other", 30, 4, 16)
		for i := range other {
			change(&other[i])
		}
		alone := mustExtend(t, own)
		predictions := alone.Designs[0].Series[0].Predictions
		got := sliceutil.Distinct(sliceutil.Map(predictions, func(p Prediction) int { return p.Nodes }))
		if !slices.Equal(got, []int{2, 4, 8, 16, 32}) {
			t.Fatalf("counts %v", got)
		}
		for i, c := range scaling.Tables(own)[0].Cells {
			if p := predictions[i]; p.place() != c.Place || p.Seconds != c.Stats.Median || p.mark() != measuredMark {
				t.Errorf("%v took %g s: %+v", c.Place, c.Stats.Median, p)
			}
		}
		outOfPlace := mustExtend(t, sliceutil.Filter(own, func(r record.Result) bool { return !r.InPlace }))
		both := mustExtend(t, slices.Concat(other, own))
		if !slices.Equal(secondsOf(both), secondsOf(alone)) || !slices.Equal(secondsOf(outOfPlace), secondsOf(alone)) {
			t.Errorf("change %d: %v and %v, want %v", seed, secondsOf(both), secondsOf(outOfPlace), secondsOf(alone))
		}
		if a := both.Alternatives; len(a) != 1 || !slices.Equal(a[0].Files, []string{"other4", "other16"}) {
			t.Errorf("change %d: alternatives %+v", seed, a)
		}
	}
}

func TestNoCommandForATableInTheSameFile(t *testing.T) {
	results := loggedSeries(rand.New(rand.NewPCG(1, 0)), "a", 80, 2, 4)
	for _, r := range results {
		r.Dtype = "half"
		results = append(results, r)
	}
	if a := mustExtend(t, results).Alternatives; len(a) != 1 || a[0].Files != nil {
		t.Errorf("%+v", a)
	}
}

func TestFaultsAreShownAndNotFitted(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	good := loggedSeries(random, "good", 80, 2, 4)
	want := secondsOf(mustExtend(t, good))[6:9] // on 8 nodes
	for text, spoil := range map[string]func(*record.Result){
		"wrong": func(r *record.Result) { r.Wrong = new(int64(1)) },
		"1=!":   func(r *record.Result) { r.Stated = &record.Stated{Crash: "segmentation fault"} },
	} {
		bad := loggedSeries(random, "bad", 10, 3)
		for i := range bad {
			spoil(&bad[i])
		}
		r := mustExtend(t, slices.Concat(good, bad))
		shown := r.Designs[0].Series[0].Predictions[3].marked("1", "")
		if got := secondsOf(r)[9:12]; shown != text || !slices.Equal(got, want) {
			t.Errorf("%s: 3 nodes show %q, and 8 take %v, want %v", text, shown, got, want)
		}
	}
}

// On two nodes of two ranks, the groups of scope intra and cross have the same shape.
func TestScopesAndAlgorithmsOfARunFeedOneFit(t *testing.T) {
	var results []record.Result
	for _, algorithm := range []string{"ring", "tree"} {
		for scope, ranks := range map[string]int{record.IntraScope: 2, record.CrossScope: 2, record.GlobalScope: 4} {
			r := ncclResult(schedule.AllReduce, 2, 2, 1<<20, 1e-3)
			r.Engine, r.Algorithm, r.Scope, r.Ranks, r.Groups = record.NativeEngine, algorithm, scope, ranks, 4/ranks
			if scope != record.IntraScope {
				r.Link = record.LinkTCP
			}
			results = append(results, r)
		}
	}
	if s := newSample(results, record.NativeEngine, nil); len(s.cells) != len(results) || s.others != nil {
		t.Errorf("%d cells of %d results, and %d other tables", len(s.cells), len(results), len(s.others))
	}
}

// Runs with --as give the plan that logs of the same times give.
func TestRunsAsNCCLTestsServeLikeLogs(t *testing.T) {
	logs := loggedSeries(rand.New(rand.NewPCG(1, 0)), "log", 80, 2, 4, 8)
	runs := slices.Clone(logs)
	for i := range runs {
		r := &runs[i]
		r.Stated, r.Source, r.Mode, r.Average, r.EndsOnly, r.Batch = nil, "busbw test", record.Pipelined, record.AverageMean, true, 20
	}
	if got, want := secondsOf(mustExtend(t, runs)), secondsOf(mustExtend(t, logs)); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// The report has a grid for each algorithm of the native engine. A plan of the best algorithm shows the fastest of their cells.
func TestAMeasuredCellIsTheBestOfTheReport(t *testing.T) {
	for _, seed := range skiptest.First(1, []uint64{0, 1, 2}) {
		random := rand.New(rand.NewPCG(seed, 0))
		var results []record.Result
		for _, algorithm := range []string{"ring", "tree", "double_tree"} {
			for _, r := range loggedSeries(random, "run", 80, 2, 4) {
				r.Engine, r.Algorithm, r.Stated = record.NativeEngine, algorithm, nil
				results = append(results, r)
			}
		}
		best := map[scaling.Place]*scaling.Cell{}
		for _, table := range scaling.Tables(results) {
			for _, c := range table.Cells {
				if other := best[c.Place]; other == nil || c.Stats.Median < other.Stats.Median {
					best[c.Place] = c
				}
			}
		}
		measured := sliceutil.Filter(mustExtend(t, results).Designs[0].Series[0].Predictions, func(p Prediction) bool { return p.cell != nil })
		if len(measured) != len(best) {
			t.Fatalf("seed %d: %d measured cells, want %d", seed, len(measured), len(best))
		}
		for _, p := range measured {
			if c := best[p.place()]; p.Seconds != c.Stats.Median || p.Algorithm != c.Algorithm {
				t.Errorf("seed %d: %v has %g s with %s, want %g s with %s",
					seed, c.Place, p.Seconds, p.Algorithm, c.Stats.Median, c.Algorithm)
			}
		}
	}
}
