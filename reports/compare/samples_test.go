package compare

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/terminal/fmtutil"
	"busbw/reports/testkit/recordtest"
)

func sampleOf(r *record.Result) *Sample { return new(newSample(r)) }
func bySideOf(all []records) [][]Sample { return sliceutil.Map(all, samplesOf) }

// noisyNight returns six launches of two sizes, with every value that a launch measures.
func noisyNight(random *rand.Rand, night int, slowdown float64, edit func(*record.Result)) (all records) {
	for i := range 12 {
		r := recordtest.Sample("intra", "ring", 2, 1024<<(i%2))
		r.Run, r.Launch, r.Time = fmt.Sprint("night", night), i/2, time.Unix(int64(1e9+86400*night+i), 0)
		r.Ended, r.Nodes, r.Groups, r.Hosts = r.Time.Add(time.Second), 2, 2, []string{"a", "b"}
		r.Config = map[string]string{"NCCL_BUFFSIZE": "4194304"}
		for range 4 + random.IntN(20) {
			r.Seconds = append(r.Seconds, 1e-5*slowdown*(1+0.01*random.ExpFloat64()))
		}
		r.Warmup, r.Skew, r.Predicted = random.IntN(100), new(random.Float64()), new(random.Float64())
		r.RankP50, r.Cost.StartupSeconds = r.Seconds[:4], random.Float64()
		r.Limit = &record.Limit{Name: record.MemoryLimit, GBps: random.Float64()}
		edit(&r)
		all = append(all, r)
	}
	return all
}

func TestPooledNightsShareTheirSettingsAndCompareTheSame(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, c := range map[string]struct {
		edit     func(*record.Result)
		settings int
	}{
		"equal nights":   {func(*record.Result) {}, 2},
		"means on NCCL":  {func(r *record.Result) { r.Engine, r.Memory, r.Average = record.NCCLEngine, "cuda", record.AverageMax }, 2},
		"any of 3 hosts": {func(r *record.Result) { r.Hosts[1] = fmt.Sprint("n", r.Time.YearDay()%3) }, 2},
		"an upgrade":     {func(r *record.Result) { r.Config["NCCL_BUFFSIZE"] = fmt.Sprint(r.Run > "night3") }, 4},
		"logs": {func(r *record.Result) {
			r.Source, r.Seconds = record.ImportedSource+"nccl-tests", r.Seconds[:1]
			r.Stated = &record.Stated{Time: record.StatedMean, Busbw: new(1e-6 / r.Seconds[0]), Iterations: 20}
		}, 2},
	} {
		var pool Pool
		var whole, pooled []Sample
		history := History{}
		for night := range 9 {
			results := noisyNight(random, night, 1+0.01*float64(night), c.edit)
			whole, pooled = append(whole, samplesOf(results)...), append(pooled, pool.Samples(results)...)
			history[results[0].Run] = fmt.Sprint(night, ".jsonl")
		}
		settings := sliceutil.Distinct(sliceutil.Map(pooled, func(s Sample) *record.Result { return s.Result }))
		if len(settings) != c.settings || !sliceutil.All(pooled, func(s Sample) bool { return len(s.Seconds) <= 3 }) {
			t.Errorf("%s: %d settings, expected %d, and at most 3 iterations in each sample", name, len(settings), c.settings)
		}
		today := noisyNight(random, 9, 1.12, c.edit)
		judge := func(baseline, variant []Sample) (string, Gate) {
			sides := []Input{{Label: "a", Samples: baseline}, {Label: "b", Samples: variant}}
			c, err := Compare(sides, CompareOptions{Margin: 0.02, Gated: true, History: history})
			if err != nil {
				t.Fatal(err)
			}
			var text bytes.Buffer
			if err := c.Render(&text, fmtutil.JSONFormat); err != nil {
				t.Fatal(err)
			}
			return text.String(), ApplyGate(c, 0.05)
		}
		got, gate := judge(pooled, pool.Samples(today))
		want, wantGate := judge(whole, samplesOf(today))
		if got != want || !reflect.DeepEqual(gate, wantGate) || !gate.Conclusion.Failed() {
			t.Errorf("%s: got\n%s\n%+v\nexpected a regression, and\n%s\n%+v", name, got, gate, want, wantGate)
		}
	}
}

// The first iteration identifies a launch that is on both sides, and the calls of a training job are counted.
func TestPoolKeepsTheIterationsThatAComparisonReads(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for n := 1; n < 40; n++ {
		r := recordtest.Sample("global", "ring", 8, 1024)
		for range n {
			r.Seconds = append(r.Seconds, random.ExpFloat64())
		}
		for _, r.Average = range []string{"", record.AverageMax} {
			s := &new(Pool).Samples(records{r})[0]
			if got := launchTime([]*Sample{s}, s.byMean); got != r.LaunchTime() || s.Iterations() != int64(n) || s.Seconds[0] != r.Seconds[0] {
				t.Fatalf("%d iterations, average %q: %v s of %d, expected %v", n, r.Average, got, s.Iterations(), r.LaunchTime())
			}
		}
		r.Source = record.FromTraining
		if kept := len(new(Pool).Samples(records{r})[0].Seconds); kept != n {
			t.Fatalf("a job keeps %d of %d calls", kept, n)
		}
	}
}
