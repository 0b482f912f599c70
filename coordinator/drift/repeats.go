package drift

import (
	"cmp"
	"math"
	"slices"

	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// The pairs of a round can slow each other, as when their ECMP routes collide. So a transfer that lags counts against its ports only
// if a repeat alone confirms it. A round without repeats counts as it is.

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

// A laggard is a transfer of the current round that calls for a repeat.
type laggard struct {
	sample  int     // in Log.samples
	fastest float64 // the time per byte that it has missed
}

// spellsOf returns the spells of the two ends of a transfer.
func (l *Log) spellsOf(s sample) (spells [2]*spell) {
	for i, end := range s.ends() {
		key := sideKey{end, s.kind}
		if l.spells[key] == nil {
			l.spells[key] = &spell{}
		}
		spells[i] = l.spells[key]
	}
	return spells
}

// fastestByRail returns the shortest time of each rail in a test. A transfer lags if it is slower. So none lags if all have become
// slow: no port is the cause then, and a repeat alone would hide a loss that shows only under load.
func fastestByRail(test []sample) map[int]float64 {
	fastest := map[int]float64{}
	for _, s := range test {
		keepLowest(fastest, s.rail, s.seconds)
	}
	return fastest
}

// Repeats returns the transfers to measure alone after the pair tests of a round, which the log does not have yet. It prefers
// the ports that have lost most since they last kept up: a collision ends, and a fault does not.
func (l *Log) Repeats(round []record.Result) []Transfer {
	urgency := map[Transfer]float64{}
	var slow []Transfer
	for i := range round {
		r := &round[i]
		test := l.transfersOf(r)
		fastest := fastestByRail(test)
		for _, s := range test {
			if !straggler.Drift.Slow(s.seconds, fastest[s.rail]) {
				continue
			}
			t := Transfer{Nodes: [2]int{slices.Index(r.Hosts, l.nodes[s.a]), slices.Index(r.Hosts, l.nodes[s.b])}}
			if t.Reverse = *r.Root == 1; t.Reverse {
				slices.Reverse(t.Nodes[:])
			}
			if _, known := urgency[t]; !known {
				slow = append(slow, t)
			}
			for _, p := range l.spellsOf(s) {
				urgency[t] = max(urgency[t], (p.loss+math.Log(s.seconds/fastest[s.rail]))/float64(1+p.repeats))
			}
		}
	}
	slices.SortStableFunc(slow, func(a, b Transfer) int { return cmp.Compare(urgency[b], urgency[a]) })
	return slow[:min(len(slow), maxRepeats)]
}

// addTogether records the transfers of a test that is no repeat.
func (l *Log) addTogether(test []sample) {
	fastest := fastestByRail(test)
	for _, s := range test {
		at, lags := len(l.samples), straggler.Drift.Slow(s.seconds, fastest[s.rail])
		l.samples = append(l.samples, s)
		if lags {
			l.laggards = append(l.laggards, laggard{at, fastest[s.rail]})
		}
		for _, p := range l.spellsOf(s) {
			if lags {
				p.samples, p.loss = append(p.samples, at), p.loss+math.Log(s.seconds/fastest[s.rail])
			} else {
				*p = spell{}
			}
		}
	}
}

// addAlone records the transfers of a repeat. Each ends the spells of its ports, or counts against them.
func (l *Log) addAlone(test []sample) {
	for _, x := range l.laggards {
		s := &l.samples[x.sample]
		s.needsRepeat = true
		k := slices.IndexFunc(test, func(repeat sample) bool { return repeat.ends() == s.ends() && repeat.kind == s.kind })
		if k >= 0 {
			s.alone = test[k].seconds
		}
		for _, p := range l.spellsOf(*s) {
			switch {
			case k < 0:
			case straggler.Drift.Slow(s.alone, x.fastest):
				p.repeats, p.alone = p.repeats+1, s.alone
			default:
				*p = spell{}
			}
			l.confirm(p)
		}
	}
}

// confirm lets the repeats of a spell stand for its other transfers, once so many were slow that no one partner explains them.
func (l *Log) confirm(p *spell) {
	if p.repeats < minConfirmations {
		return
	}
	for _, i := range p.samples {
		l.samples[i].alone, l.samples[i].isConfirmed = cmp.Or(l.samples[i].alone, p.alone), true
	}
	p.samples = nil
}
