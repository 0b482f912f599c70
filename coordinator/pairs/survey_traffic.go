package pairs

import (
	"cmp"
	"slices"
	"time"

	"busbw/reports/base/sliceutil"
)

// Bounds on the tests for other traffic.
const (
	maxTrafficRepeats = int(maxBurst / time.Second) // of two tests each, which is twice what a burst takes
	maxQuietRounds    = 4 * minWitnesses * confirmations
)

// findTraffic measures a few slow pairs alone, in turn, until other traffic is shown or ruled out. It reports which.
func (s *survey) findTraffic(l Limits) (isShown bool, err error) {
	var witnesses []indexPair
	for i := range maxTrafficRepeats {
		x := s.t.newTraffic(l)
		switch {
		case x == nil || x.isRuledOut():
			return false, nil
		case x.isShown():
			return true, nil
		case witnesses == nil:
			witnesses = x.witnesses()
		}
		w := witnesses[i%len(witnesses)]
		if err := s.measure([][2]int{{w.a, w.b}}, OneWay); err != nil {
			return false, err
		}
	}
	return false, nil
}

// witnesses returns minPattern pairs of nodes that were often slow, and have as few nodes in common as possible.
func (x *traffic) witnesses() (pairs []indexPair) {
	candidates := sliceutil.GroupBy(x.slow, nodesOf)
	uses := make([]int, len(x.Nodes))
	for range minPattern {
		slices.SortStableFunc(candidates, func(a, b []Sample) int {
			return cmp.Or(uses[a[0].A]+uses[a[0].B]-uses[b[0].A]-uses[b[0].B], len(b)-len(a))
		})
		p := nodesOf(candidates[0][0])
		pairs, candidates = append(pairs, p), candidates[1:]
		uses[p.a]++
		uses[p.b]++
	}
	return pairs
}

// SurveyBesideTraffic adds the measurements by which [Judge] tells a slow port from other traffic. Each port that stays slow meets its
// two fastest partners again, which are the likeliest to share its leaf. A healthy one is then fast, and a faulty one loses the same
// each time.
func SurveyBesideTraffic(t *Table, l Limits, measure MeasureFunc) error {
	l = t.forMeans(l)
	repeats := map[indexPair]int{}
	for range maxQuietRounds {
		x := t.newTraffic(l)
		if x == nil {
			return nil
		}
		var round [][2]int
		busy := make([]bool, len(t.Nodes))
		for _, p := range x.fastestPairsOfSlowPorts() {
			if repeats[p] < confirmations && !busy[p.a] && !busy[p.b] {
				round, busy[p.a], busy[p.b] = append(round, [2]int{p.a, p.b}), true, true
				repeats[p]++
			}
		}
		if round == nil {
			return nil
		}
		if err := measure(round, OneWay); err != nil {
			return err
		}
	}
	return nil
}

// fastestPairsOfSlowPorts returns, for each unit that stays slow, the two pairs of nodes in which it was fastest.
func (x *traffic) fastestPairsOfSlowPorts() (pairs []indexPair) {
	ofUnit := make([][]Sample, len(x.courses))
	for _, s := range x.Bandwidth {
		for _, u := range x.units(s) {
			if s.Direction == OneWay && x.courses[u].staysSlow() {
				ofUnit[u] = append(ofUnit[u], s)
			}
		}
	}
	for _, samples := range ofUnit {
		slices.SortStableFunc(samples, func(a, b Sample) int { return cmp.Compare(b.Value, a.Value) })
		fastest := sliceutil.Distinct(sliceutil.Map(samples, nodesOf))
		pairs = append(pairs, fastest[:min(len(fastest), minWitnesses)]...)
	}
	return pairs
}
