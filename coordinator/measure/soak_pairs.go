package measure

import (
	"context"

	"busbw/coordinator/bench"
	"busbw/reports/record"
)

// A pairMeter measures disjoint pairs of a launch's nodes on every rail.
type pairMeter struct {
	cases   func(round [][2]int, ways ...bench.Direction) ([]bench.Case, error)
	measure func(bench.Case) ([]record.Result, error)
}

// collectivePairs returns a meter that runs collectives of two ranks, on the connections that a soak has open.
func collectivePairs(ctx context.Context, b *bench.Bench, req *bench.Request, bytes int64) pairMeter {
	return pairMeter{
		cases: func(round [][2]int, ways ...bench.Direction) (cases []bench.Case, err error) {
			for _, way := range ways {
				more, err := b.PairCases(req, b.OnEveryRail(round), way, bytes)
				if err != nil {
					return nil, err
				}
				cases = append(cases, more...)
			}
			return cases, nil
		},
		measure: func(c bench.Case) ([]record.Result, error) {
			r, err := b.Measure(ctx, c)
			return []record.Result{r}, err
		},
	}
}

// run returns the results of some pairs. After an error, it returns those of the earlier cases.
func (m pairMeter) run(round [][2]int, ways ...bench.Direction) (results []record.Result, err error) {
	cases, err := m.cases(round, ways...)
	if err != nil {
		return nil, err
	}
	for _, c := range cases {
		more, err := m.measure(c)
		if err != nil {
			return results, caseError(c, err)
		}
		results = append(results, more...)
	}
	return results, nil
}

// measurePairs measures the pairs of a round of a watch or soak in each direction, and repeats some slow ones alone. It passes the
// results to keep, also those before an error.
func (w *driftMonitor) measurePairs(round [][2]int, m pairMeter, keep func(record.Result) error) error {
	results, broken := m.run(round, bench.Forward, bench.Reverse)
	for _, slow := range w.log.Repeats(results) {
		if broken != nil {
			break
		}
		way := bench.Forward
		if slow.Reverse {
			way = bench.Reverse
		}
		var repeats []record.Result
		repeats, broken = m.run([][2]int{slow.Nodes}, way)
		for _, r := range repeats {
			r.Alone = true
			results = append(results, r)
		}
	}
	for _, r := range results {
		r.Thin(storedSamples)
		if err := keep(r); err != nil {
			return err
		}
	}
	return broken
}
