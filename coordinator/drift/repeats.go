package drift

import (
	"cmp"
	"math"
	"slices"

	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/straggler"
)

// The pairs of a round can slow each other, as when their ECMP routes collide. So a transfer that lags counts against its ports only
// if a repeat alone confirms it. A round without repeats, as all before release 0.14, counts as it is.

// maxRepeats is the most transfers of a round that are repeated alone (our choice). It allows for two bad cables, and at most
// triples the two pair tests of a round.
const maxRepeats = 4

// A Transfer is one direction of a pair of nodes, on every rail.
type Transfer struct {
	Nodes   [2]int // as in record.Pair
	Reverse bool
}

// A spell is the transfers of a port's side since it last kept up.
type spell struct {
	samples []int   // in Log.samples, that no repeat has confirmed yet
	loss    float64 // the sum of their lags, as logarithms
	repeats int     // that were slow too
	alone   float64 // time per byte in the latest of those
}

type sideKey struct {
	portSide
	kind int
}

// A sideHistory is what the rounds have shown of a port's side.
type sideHistory struct {
	best float64 // time per byte; 0 before its first transfer
	spell
}

// sidesOf returns the histories of the two ends of a transfer.
func (l *Log) sidesOf(s sample) (sides [2]*sideHistory) {
	for i, end := range s.ends() {
		key := sideKey{end, s.kind}
		if l.sides[key] == nil {
			l.sides[key] = &sideHistory{}
		}
		sides[i] = l.sides[key]
	}
	return sides
}

// lagOf returns how many times as long a transfer took as both of its ports once did. It returns 0 if that is within the margin.
func (l *Log) lagOf(s sample) float64 {
	sides := l.sidesOf(s)
	if best := max(sides[0].best, sides[1].best); best > 0 && straggler.Drift.Slow(s.seconds, best) {
		return s.seconds / best
	}
	return 0
}

// lagsOf returns the lag of each transfer of a test. If all of a rail lag, no port is the cause, and a repeat alone would hide
// a loss that shows only under load. They then have none.
func (l *Log) lagsOf(test []sample) []float64 {
	lags, keptUp := sliceutil.Map(test, l.lagOf), map[int]bool{}
	for i, s := range test {
		keptUp[s.rail] = keptUp[s.rail] || lags[i] == 0
	}
	for i, s := range test {
		if !keptUp[s.rail] {
			lags[i] = 0
		}
	}
	return lags
}

// Repeats returns the transfers to measure alone after the pair tests of a round, which the log does not have yet. It prefers
// the ports that have lost most since they last kept up: a collision ends, and a fault does not.
func (l *Log) Repeats(round []record.Result) []Transfer {
	urgency := map[Transfer]float64{}
	var slow []Transfer
	for i := range round {
		r := &round[i]
		test := l.transfersOf(r)
		for k, lag := range l.lagsOf(test) {
			if lag == 0 {
				continue
			}
			t := Transfer{Nodes: [2]int{slices.Index(r.Hosts, l.nodes[test[k].a]), slices.Index(r.Hosts, l.nodes[test[k].b])}}
			if t.Reverse = *r.Root == 1; t.Reverse {
				slices.Reverse(t.Nodes[:])
			}
			if _, known := urgency[t]; !known {
				slow = append(slow, t)
			}
			for _, side := range l.sidesOf(test[k]) {
				urgency[t] = max(urgency[t], (side.loss+math.Log(lag))/float64(1+side.repeats))
			}
		}
	}
	slices.SortStableFunc(slow, func(a, b Transfer) int { return cmp.Compare(urgency[b], urgency[a]) })
	return slow[:min(len(slow), maxRepeats)]
}

// addTogether records the transfers of a test that is no repeat.
func (l *Log) addTogether(test []sample) {
	for i, lag := range l.lagsOf(test) {
		s, at, keptUp := test[i], len(l.samples), l.lagOf(test[i]) == 0
		l.samples = append(l.samples, s)
		if lag > 0 {
			l.lagging = append(l.lagging, at)
		}
		for _, side := range l.sidesOf(s) {
			side.best = min(cmp.Or(side.best, s.seconds), s.seconds)
			switch {
			case keptUp:
				side.spell = spell{}
			case lag > 0:
				side.samples, side.loss = append(side.samples, at), side.loss+math.Log(lag)
			}
		}
	}
}

// addAlone records the transfers of a repeat.
func (l *Log) addAlone(test []sample) {
	for _, i := range l.lagging {
		s := &l.samples[i]
		s.needsRepeat = true
		isSame := func(x sample) bool { return x.ends() == s.ends() && x.kind == s.kind }
		if k := slices.IndexFunc(test, isSame); k >= 0 {
			s.alone = test[k].seconds
			l.followSpells(test[k])
		}
		for _, side := range l.sidesOf(*s) {
			l.confirm(&side.spell)
		}
	}
}

// followSpells ends the spells of a repeat's ports, or counts it against them.
func (l *Log) followSpells(repeat sample) {
	for _, side := range l.sidesOf(repeat) {
		if l.lagOf(repeat) == 0 {
			side.spell = spell{}
		} else {
			side.repeats, side.alone = side.repeats+1, repeat.seconds
		}
	}
}

// confirm lets the repeats of a spell stand for its other transfers, once so many were slow that no one partner explains them.
func (l *Log) confirm(p *spell) {
	if p.repeats < minConfirmations {
		return
	}
	for _, i := range p.samples {
		l.samples[i].alone = cmp.Or(l.samples[i].alone, p.alone)
	}
	p.samples = nil
}
