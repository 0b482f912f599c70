package pairs

import (
	"cmp"
	"slices"

	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// A Baseline holds what a pair test has measured one way, to find out whether anything has become slower since.
type Baseline struct {
	levels []Level
	lowest map[namedTransfer]float64 // GB/s
}

// A namedTransfer is the same in tests of different sets of nodes.
type namedTransfer struct {
	from, to string
	rail     int
}

// Baseline returns that of a report and its table.
func (r *Report) Baseline(t *Table) *Baseline {
	b := &Baseline{levels: r.Levels, lowest: map[namedTransfer]float64{}}
	for _, s := range t.Bandwidth {
		if k := (namedTransfer{t.Nodes[s.A], t.Nodes[s.B], s.Rail}); s.Direction == OneWay {
			b.lowest[k] = min(cmp.Or(b.lowest[k], s.Value), s.Value)
		}
	}
	return b
}

// OfPorts returns b for pairs that share no link, and must therefore reach the level of a healthy port.
func (b *Baseline) OfPorts() *Baseline { return &Baseline{levels: b.levels} }

// KeptUp returns the pairs of a later test of one direction that are not slow. One that was slow before may be as slow again.
func (b *Baseline) KeptUp(test record.Result) (fast []record.Pair) {
	if test.Error != "" || test.HasWrongData() || len(test.RankP50) != 2*len(test.Pairs) {
		return nil
	}
	for _, s := range samplesOf(test) {
		i := slices.IndexFunc(b.levels, func(lv Level) bool {
			return lv.Direction == OneWay && (lv.Rails == nil || slices.Contains(lv.Rails, s.Rail))
		})
		if i < 0 {
			continue
		}
		least := b.levels[i].Slow
		if before, ok := b.lowest[namedTransfer{test.Hosts[s.A], test.Hosts[s.B], s.Rail}]; ok && before < least {
			least = straggler.SharedLink.Limit(before)
		}
		if *test.Root == 1 {
			s.A, s.B = s.B, s.A
		}
		if s.Value >= least {
			fast = append(fast, record.Pair{A: s.A, B: s.B, Rail: s.Rail})
		}
	}
	return fast
}
