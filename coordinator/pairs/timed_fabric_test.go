package pairs

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// A timedFabric measures rounds as package bench does. A usual test takes 0.1 s, and a long one 1 s by default.
type timedFabric struct {
	Table
	now      float64
	longTest float64 // s
	tests    int
	connects int                                 // how often the connections were replaced
	running  []Sample                            // in the current test
	share    func(s Sample, now float64) float64 // of 48 GB/s
}

func newTimedFabric(nodes, rails int, share func(Sample, float64) float64) *timedFabric {
	f := &timedFabric{Table: Table{Rails: rails, streamed: true, began: map[int]time.Time{}}, longTest: 1, share: share}
	for n := range nodes {
		f.Nodes = append(f.Nodes, fmt.Sprint("n", n))
	}
	return f
}

func (f *timedFabric) onEveryRail(round [][2]int) (pairs []record.Pair) {
	for _, p := range round {
		for rail := range f.Rails {
			pairs = append(pairs, record.Pair{A: p[0], B: p[1], Rail: rail})
		}
	}
	return pairs
}

// measure connects the pairs, and tests them for some rounds.
func (f *timedFabric) measure(pairs []record.Pair, rounds int, seconds float64) (samples []Sample) {
	f.connects++
	for i, direction := range slices.Repeat([]Direction{OneWay, OneWay, Both}, rounds) {
		f.tests, f.now = f.tests+1, f.now+seconds
		f.began[f.tests] = time.UnixMilli(int64(math.Round(1000 * f.now)))
		f.running = sliceutil.Map(pairs, func(p record.Pair) Sample {
			if isReverse := i%3 == 1; isReverse {
				p.A, p.B = p.B, p.A
			}
			return Sample{A: p.A, B: p.B, Rail: p.Rail, Direction: direction, Test: f.tests}
		})
		for _, s := range f.running {
			s.Value = 48 * f.share(s, f.now)
			samples = append(samples, s)
		}
	}
	return samples
}

func (f *timedFabric) measureUsual(rounds ...[][2]int) {
	for _, round := range rounds {
		f.Bandwidth = append(f.Bandwidth, f.measure(f.onEveryRail(round), 1, 0.1)...)
	}
}

func (f *timedFabric) measureLong(steps []LongStep) {
	for _, step := range steps {
		for _, s := range f.measure(append(f.onEveryRail(step.Nodes), step.Trial...), step.Rounds, f.longTest) {
			if s.series = step.Series; step.Trial == nil {
				f.Long = append(f.Long, s)
			} else {
				f.addToTrial(port{step.Trial[0].A, step.Trial[0].Rail}, s)
			}
		}
	}
}

func limitOf40() Limits { return Limits{GBps: 40, BothGBps: 40} }

// judgeOverTime returns the last report, and the number of long rounds.
func judgeOverTime(t *testing.T, nodes, rails int, share func(Sample, float64) float64) (r *Report, done int) {
	return newTimedFabric(nodes, rails, share).judge(t, 0, limitOf40())
}

func (f *timedFabric) judge(t *testing.T, usualRounds int, l Limits) (r *Report, done int) {
	f.measureUsual(Rounds(len(f.Nodes), usualRounds)...)
	return f.search(t, Search{UsualRounds: usualRounds, LongRounds: MinLongRounds}, l)
}

func (f *timedFabric) search(t *testing.T, s Search, l Limits) (r *Report, done int) {
	for f.now < 3600 {
		r = reportOf(t, &f.Table, l)
		steps := s.Next(&f.Table, r)
		if steps == nil {
			return r, s.done
		}
		f.measureLong(steps)
	}
	t.Fatalf("the search has not ended after an hour: %+v", r.Findings())
	return nil, 0
}

func between(from, to float64) func(float64) bool {
	return func(now float64) bool { return now > from && now < to }
}

// slowWhen gives the samples that it selects a share of their rate.
func slowWhen(share float64, where func(Sample) bool, when func(now float64) bool) func(Sample, float64) float64 {
	return func(s Sample, now float64) float64 {
		if where(s) && when(now) {
			return share
		}
		return 1
	}
}

func anyPair(Sample) bool { return true }

func onFirstRail(s Sample) bool { return s.Rail == 0 }

func onNode1(s Sample) bool { return s.A == 1 || s.B == 1 }

// failedAlone returns the nodes that fail for a fault of their own.
func failedAlone(r *Report) (nodes []string) {
	for _, c := range r.Culprits {
		if c.isInOneNode() && c.Verdict == record.Fail {
			nodes = append(nodes, c.Nodes[0])
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// product combines faults.
func product(faults ...func(Sample, float64) float64) func(Sample, float64) float64 {
	return func(s Sample, now float64) float64 {
		share := 1.0
		for _, fault := range faults {
			share *= fault(s, now)
		}
		return share
	}
}

func always(float64) bool { return true }

func after(from float64) func(float64) bool { return func(now float64) bool { return now > from } }

func before(end float64) func(float64) bool { return func(now float64) bool { return now < end } }

// spellsFrom are 5 s of every 19.
func spellsFrom(start float64) func(float64) bool {
	return func(now float64) bool { return now > start && math.Mod(now-start, 19) < 5 }
}

func slowest(faults ...func(Sample, float64) float64) func(Sample, float64) float64 {
	return func(s Sample, now float64) float64 {
		return slices.Min(sliceutil.Map(faults, func(fault func(Sample, float64) float64) float64 { return fault(s, now) }))
	}
}

// repeatSlowTests measures the slow usual tests again alone.
func (f *timedFabric) repeatSlowTests(times int) {
	for _, s := range sliceutil.Filter(f.Bandwidth, func(s Sample) bool { return s.Value < 48 }) {
		for range times {
			f.tests, f.now = f.tests+1, f.now+0.1
			s.Alone, s.Test = true, f.tests
			s.Value = 48 * f.share(s, f.now)
			f.Bandwidth = append(f.Bandwidth, s)
		}
	}
}

// seedsOf returns the number of seeds to try: a fifth with -short.
func seedsOf(all uint64) uint64 {
	if testing.Short() {
		return all / 5
	}
	return all
}
