package pairs

import (
	"slices"
	"time"

	"busbw/reports/sliceutil"
	"busbw/reports/straggler"
)

// These numbers are our choice.
const (
	maxBurst    = time.Minute     // for which other load may slow pairs that pass
	maxTestTime = 4 * time.Second // counts for one test, so that neither a pause nor the collision of one series outlasts a burst
)

// secondsOf returns the time that a test stands for: since the one before it began.
func (t *Table) secondsOf(test []Sample) float64 {
	return min(maxTestTime, t.began[test[0].Test].Sub(t.began[test[0].Test-1]).Abs()).Seconds()
}

// longSpells returns, for each rail that has one, the first spell of over maxBurst in which several pairs were slow in every long test.
func (q *inquiry) longSpells(shared *Sharing) (spells [][]repeat) {
	withLimit := q.spellLimits(shared)
	for _, onRail := range sliceutil.GroupBy(sliceutil.Filter(q.Long, q.isOpen), railOf) {
		var spell []repeat
		var seconds float64
		for _, test := range testsOf(onRail) {
			lost := sliceutil.Filter(sliceutil.Map(test, withLimit), func(x repeat) bool { return x.Value < x.want })
			spell = append(spell, lost...)
			seconds += q.secondsOf(test)
			if len(lost) < min(minWitnesses, len(q.Nodes)/2) {
				spell, seconds = nil, 0
			} else if seconds > maxBurst.Seconds() {
				spells = append(spells, spell)
				break
			}
		}
	}
	return spells
}

// spellLimits returns what gives a long test its limit. If two pairs were slow at once in the usual rounds, they may have shared a link.
// Any pair may then be as slow, and slower with more competitors, except within a group.
func (q *inquiry) spellLimits(shared *Sharing) func(Sample) repeat {
	group, minShare := make([]int, len(q.Nodes)), straggler.SinglePair.Limit(1)
	for i, members := range shared.ReliableGroups(q.Nodes) {
		for _, node := range members {
			group[node] = i + 1
		}
	}
	for _, test := range testsOf(sliceutil.Filter(q.Bandwidth, q.isOpen)) {
		isBurst := shared == nil && sliceutil.All(test, q.isSlow)
		for _, slow := range sliceutil.GroupBy(sliceutil.Filter(test, q.isSlow), railOf) {
			if len(slow) >= minWitnesses && !isBurst {
				minShare = min(minShare, unevenShare*slices.Min(sliceutil.Map(slow, q.share)))
			}
		}
	}
	return func(s Sample) repeat {
		if group[s.A] > 0 && group[s.A] == group[s.B] {
			return repeat{Sample: s, want: straggler.SinglePair.Limit(q.fullRate(s))}
		}
		return repeat{Sample: s, want: minShare * q.fullRate(s)}
	}
}

// mayOutlastBurst reports whether more pairs of a check have lost bandwidth than collide, and burstTests in a row have not shown
// them fast: series may avoid their uplink. Unless routes can be unlucky for that long, slow tests of over maxBurst are enough.
func (c lossCheck) mayOutlastBurst(lost []repeat) bool {
	rail, want := lost[0].Rail, slices.Max(sliceutil.Map(lost, func(x repeat) float64 { return x.want }))
	pairs := sliceutil.Distinct(sliceutil.Map(lost, func(x repeat) indexPair { return nodesOf(x.Sample) }))
	isOfAll := tally{slow: len(lost), all: len(c.transfers) / c.Rails}.nearlyAllSlow() // no series avoids that
	isAffected := func(s Sample) bool { return s.Rail == rail && slices.Contains(pairs, nodesOf(s)) }
	isFast := func(s Sample) bool { return isAffected(s) && s.Value >= want }
	sinceFast := sliceutil.Runs(testsOf(c.Long), func(_, next []Sample) bool { return !slices.ContainsFunc(next, isFast) })
	isLong := func(tests [][]Sample) bool {
		slow := testsOf(sliceutil.Filter(slices.Concat(tests[1:]...), isAffected))
		wasSeen := c.hasFixedRoutes && sliceutil.Sum(sliceutil.Map(slow, c.secondsOf)) > maxBurst.Seconds()
		return wasSeen || !isOfAll && len(tests[1:]) > burstTests
	}
	return len(pairs) >= LongPartners && slices.ContainsFunc(sinceFast, isLong)
}
