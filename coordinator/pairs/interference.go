package pairs

import (
	"cmp"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats/straggler"
)

// maxRepeatedRounds bounds the rounds that are repeated (our choice). Slow uplinks can slow every round.
const maxRepeatedRounds = 4

// slowRound is a round in which most pairs were slow.
type slowRound struct {
	pairs [][2]int
	share float64 // of its samples that were slow
}

// repeatSlowRounds measures the rounds again in which most pairs were slow, if a part would be flagged. A burst of other load
// slows a whole round, and a node with few good partners can fail by that. The pairs run together again, because
// tests of single pairs would also clear the ports that are slow only under load.
//
// It repeats only unidirectional tests: a second slow bidirectional one would count as evidence of a shared link.
func (s *survey) repeatSlowRounds(l Limits) error {
	rounds := s.t.slowRounds()
	if len(rounds) == 0 || s.t.findContention() != nil {
		return nil
	}
	if r, err := Judge(s.t, l); err != nil || !r.Found() {
		return err
	}
	for _, round := range rounds[:min(len(rounds), maxRepeatedRounds)] {
		if err := s.measure(round.pairs, OneWay); err != nil {
			return err
		}
	}
	return nil
}

// slowRounds returns the unidirectional rounds in which most pairs were slow, those with the largest share first. It leaves out
// the rounds that slow ports explain.
func (t *Table) slowRounds() (rounds []slowRound) {
	tests := t.roundTests()
	peak, best := peakLevel(tests, OneWay), t.bestOfUnits(tests)
	isSlow := func(s Sample) bool { return straggler.PairBandwidth.Slow(s.Value, peak) }
	isBelowItsPorts := func(s Sample) bool {
		u := t.units(s)
		return straggler.PairBandwidth.Slow(s.Value, min(best[u[0]], best[u[1]]))
	}
	for _, x := range tests {
		if x.direction != OneWay || x.pairs < minWitnesses {
			continue
		}
		slow, unexplained := sliceutil.Count(x.samples, isSlow), sliceutil.Count(x.samples, isBelowItsPorts)
		if !isMost(slow, len(x.samples)) || !isAtLeastHalf(unexplained, slow) {
			continue
		}
		round := slowRound{x.nodePairs(), float64(slow) / float64(len(x.samples))}
		if i := slices.IndexFunc(rounds, round.hasSamePairs); i >= 0 { // the reverse test, or other rails
			rounds[i].share = max(rounds[i].share, round.share)
		} else {
			rounds = append(rounds, round)
		}
	}
	slices.SortStableFunc(rounds, func(a, b slowRound) int { return cmp.Compare(b.share, a.share) })
	return rounds
}

func (r slowRound) hasSamePairs(other slowRound) bool {
	return slices.EqualFunc(r.pairs, other.pairs, func(a, b [2]int) bool { return pairOf(a[0], a[1]) == pairOf(b[0], b[1]) })
}
