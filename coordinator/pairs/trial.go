package pairs

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// In a trial, only two pairs of ports run in the whole fabric: the suspect's, and a control. A link that they share slows both, and
// other load slows either as often. A strike is a test in which the suspect is slow beside a control at its usual rate.
// These numbers are our choice.
const (
	trialTests    = 90 // twice as many after a strike
	burstTests    = 60 // outlast a minute of other load, which may have used just one port
	maxFailChance = 0.001
	maxWarnChance = 0.02
)

// A trial holds the tests of one suspect.
type trial struct {
	port
	samples []Sample
}

func (t *Table) addToTrial(suspect port, s Sample) {
	if len(t.trials) == 0 || t.trials[len(t.trials)-1].port != suspect {
		t.trials = append(t.trials, trial{port: suspect})
	}
	last := &t.trials[len(t.trials)-1]
	last.samples = append(last.samples, s)
}

// bandwidths returns the samples of the trials, and of the usual and the long rounds.
func (t *Table) bandwidths() [][]Sample {
	return append(sliceutil.Map(t.trials, func(x trial) []Sample { return x.samples }), t.Bandwidth, t.Long)
}

// A score counts the tests in which only the suspect was slow, and those in which only the control was.
type score struct{ strikes, ofControl int }

// chance is the sign test: the probability that a port like the control has as many strikes.
func (c score) chance() (p float64) {
	n := c.strikes + c.ofControl
	for k, term := 0, math.Pow(0.5, float64(n)); k <= c.ofControl; k++ {
		p, term = p+term, term*float64(n-k)/float64(k+1)
	}
	return p
}

// An outcome is what a trial has shown so far.
type outcome struct {
	tests      int
	strikes    []Sample
	partners   int   // with a strike
	all, worst score // the latter with the partner that speaks most against the suspect
}

// outcomeOf counts the tests of a trial. A pair with another of the failed ports shows nothing by being slow.
func (s *screen) outcomeOf(x trial, failed portSet) (o outcome) {
	best := map[[2]int]float64{} // a path across an uplink may always be a little slower
	for _, y := range x.samples {
		best[s.units(y)] = max(best[s.units(y)], s.share(y))
	}
	isOnlySlow := func(a, beside Sample) bool {
		isExplained := failed.hasEndOf(a) && !failed[x.port]
		isAsUsual := !s.isSlow(beside) && !straggler.SharedLink.Slow(s.share(beside), best[s.units(beside)])
		return !isExplained && isAsUsual && straggler.SinglePair.Slow(s.share(a), s.share(beside))
	}
	byPartner := map[int]score{}
	for _, test := range testsOf(x.samples) {
		o.tests++
		i := slices.IndexFunc(test, x.isEndOf)
		if i < 0 || len(test) != 2 {
			continue
		}
		own, control := test[i], test[1-i]
		partner := own.A + own.B - x.node
		c := byPartner[partner]
		switch {
		case isOnlySlow(own, control):
			o.strikes = append(o.strikes, own)
			c.strikes++
		case isOnlySlow(control, own):
			c.ofControl++
		}
		byPartner[partner] = c
	}
	for _, partner := range slices.Sorted(maps.Keys(byPartner)) {
		c := byPartner[partner]
		o.all = score{o.all.strikes + c.strikes, o.all.ofControl + c.ofControl}
		o.partners += stats.Bit(c.strikes > 0)
		if c.chance() < o.worst.chance() {
			o.worst = c
		}
	}
	return o
}

// verdict allows for one more unsteady port. As a partner it must not fail the suspect, and as a control not excuse it.
func (o outcome) verdict() record.Verdict {
	withOthers := score{o.all.strikes - o.worst.strikes, o.all.ofControl - o.worst.ofControl}
	isOwn := o.partners >= LongPartners && withOthers.chance() <= maxWarnChance && o.all.chance() <= maxFailChance
	switch {
	case isOwn && o.strikes[len(o.strikes)-1].Test-o.strikes[0].Test >= burstTests:
		return record.Fail
	case o.all.chance() <= maxWarnChance || o.worst.chance() <= maxFailChance:
		return record.Warn
	}
	return record.Pass
}

func (o outcome) isOver() bool {
	return o.verdict() == record.Fail || o.tests >= trialTests*min(2, 1+len(o.strikes))
}

func (o outcome) String() string {
	if len(o.strikes) == 0 {
		return fmt.Sprintf("in a trial without competing flows, it kept up with the control pair in %d tests", o.tests)
	}
	return fmt.Sprintf("in a trial without competing flows, it was over %g %% slower than the control pair in %d of %d tests, with %s; "+
		"the control was the slow one in %d",
		100*straggler.SinglePair.Margin(), len(o.strikes), o.tests, textfmt.Count(o.partners, "partner"), o.all.ofControl)
}

// lineups returns the pairs of a trial, or nil if the rail has too few ports. Each gets the partners with which it was fastest, so
// that the pairs do not compete. But one control is the rail's next worst pair, which a fault of a switch or uplink would slow too.
func (q *inquiry) lineups(p port) (lineups [][]record.Pair) {
	worst := q.worstPairBeside(p)
	isInWorst := func(x port) bool { return worst != nil && x.isEndOf(*worst) }
	partners := q.partnersFor(p, isInWorst)
	if len(partners) < LongPartners {
		return nil
	}
	besideWorst := slices.IndexFunc(partners, func(x port) bool { return !isInWorst(x) })
	for i, partner := range partners[:LongPartners] {
		rest := slices.Delete(slices.Clone(partners), i, i+1)
		control := record.Pair{A: rest[0].node, B: q.fastestWith(rest[0], rest)[0].node, Rail: p.rail}
		if i == besideWorst && worst != nil {
			control.A, control.B = worst.A, worst.B
		}
		lineups = append(lineups, []record.Pair{{A: p.node, B: partner.node, Rail: p.rail}, control})
	}
	return lineups
}

// partnersFor returns the ports that can take part in the trial of p, with those last that may be unsteady themselves. The fastest
// partner comes first in any case, even if it is a suspect: it may be the only other port on the leaf.
func (q *inquiry) partnersFor(p port, mayBeUnsteady func(port) bool) []port {
	isFit := func(x port) bool { return x.rail == p.rail && q.full[q.unit(x.node, x.rail, duplex)] > FailedGBps }
	ports := q.fastestWith(p, sliceutil.Filter(q.portsExcept(q.failed), isFit))
	if len(ports) == 0 {
		return nil
	}
	others := sliceutil.Filter(ports[1:], func(x port) bool { return !q.known[x] })
	slices.SortStableFunc(others, func(a, b port) int { return stats.Bit(mayBeUnsteady(a)) - stats.Bit(mayBeUnsteady(b)) })
	return append(ports[:1], others...)
}

// worstPairBeside returns a sample of the pair on the rail of p that was slow most often without it or a failed port, or nil.
func (q *inquiry) worstPairBeside(p port) *Sample {
	slow := q.signsWhere(func(x Sample) bool { return x.Rail == p.rail && !p.isEndOf(x) && !q.failed.hasEndOf(x) })
	if len(slow) == 0 {
		return nil
	}
	return &slices.MaxFunc(sliceutil.GroupBy(slow, nodesOf), func(a, b []Sample) int { return len(a) - len(b) })[0]
}

// fastestWith returns the other ports in the order of how often their nodes lost bandwidth with that of p. A small loss counts: it may
// be all that shows an uplink between them.
func (s *screen) fastestWith(p port, ports []port) []port {
	with := make([]tally, len(s.Nodes))
	for _, samples := range [][]Sample{s.Bandwidth, s.Long} {
		for _, x := range samples {
			if other := x.A + x.B - p.node; x.A == p.node || x.B == p.node {
				with[other] = with[other].plus(straggler.PairBandwidth.Slow(s.share(x), 1))
			}
		}
	}
	risk := func(q port) float64 { return float64(with[q.node].slow+1) / float64(with[q.node].all+2) } // Laplace's rule
	others := sliceutil.Filter(ports, func(q port) bool { return q != p })
	slices.SortStableFunc(others, func(a, b port) int { return cmp.Compare(risk(a), risk(b)) })
	return others
}
