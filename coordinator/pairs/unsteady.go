package pairs

import (
	"fmt"
	"slices"
	"time"

	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/straggler"
	"busbw/reports/textfmt"
)

// A long round repeats an earlier round with longer tests, and takes 3 s or more by default. These numbers are our choice.
const (
	// MinLongRounds miss 3 % of the faults that come back after 15 s on average.
	MinLongRounds = 16
	// MaxLongRounds let a port that is slow for a quarter of the time stand out beside only one other pair.
	MaxLongRounds = 48
	// LongPartners is the number of partners of a node in the long rounds.
	LongPartners = 3

	longRoundsStep = 8  // are measured between two judgements
	burstRounds    = 21 // outlast a minute of other load, which may have used just one port
	longTimeFactor = 20

	// maxFailChance is the significance level for a failure, over all ports. That for a warning is maxChance.
	maxFailChance = 0.001
	// minOnlyShare of a failing port's dips must have slowed no other pair.
	minOnlyShare = 0.25
	// minCompanionShare of a port's dips with one partner make another pair as unsteady as the port.
	minCompanionShare = 0.6
)

// UnsteadyRemedy is what to do about an unsteady port.
const UnsteadyRemedy = "rule out other traffic on the port; watch its pause and error counters and its temperature under load; " +
	"then swap the cable or module, the switch port, the NIC"

// LongTime returns the duration of a test in a long round, given the usual one.
func LongTime(usual time.Duration) time.Duration {
	return max(usual, min(longTimeFactor*usual, time.Second))
}

// Dips counts the tests of a part that is slow only at times.
type Dips struct {
	Slow  int  `json:"slow_tests"`
	Tests int  `json:"tests"`
	Past  bool `json:"past,omitempty"` // it was fast throughout MaxLongRounds afterwards
}

func (d *Dips) String() string { return fmt.Sprintf("in %d of %d tests", d.Slow, d.Tests) }

// IsPast reports whether the part was slow at times, but no longer is. Its node can then pass.
func (c *Culprit) IsPast() bool { return c.Unsteady != nil && c.Unsteady.Past }

// LongRounds returns how many long rounds the table should have when it is judged next, or 0 if it needs no more.
func (r *Report) LongRounds() int { return r.longRounds }

// IsUnsteady reports whether a port of the node is slow at times, and so keeps it from passing.
func (r *Report) IsUnsteady(node string) bool {
	return slices.ContainsFunc(r.Culprits, func(c Culprit) bool {
		return c.Unsteady != nil && !c.IsPast() && c.isInOneNode() && c.Nodes[0] == node
	})
}

// HasUnsteady reports whether a part is slow only at times.
func (r *Report) HasUnsteady() bool {
	return r.slowLater || slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return c.Unsteady != nil })
}

// canShowUnsteady reports whether the table has one run's tests of a network, and knows which ran together.
func (t *Table) canShowUnsteady() bool {
	return !t.OneMachine && !t.GPUs && !t.history && slices.ContainsFunc(t.Bandwidth, func(s Sample) bool { return s.Test != 0 })
}

// flagUnsteady flags the parts that dip too often for chance or become slow, and decides whether more long rounds are needed.
func (t *timeline) flagUnsteady(r *Report, l Limits) {
	var ports []portDips
	candidates := 0.0 // ports that chance could have picked
	sets := t.findLags()
	for _, p := range sliceutil.Pointers(sets) {
		ports = append(ports, p.dipsByPort()...)
		if len(p.lags) > 0 && t.hasPeersOnRail() {
			candidates += float64(len(t.Nodes))
		} else if len(p.lags) > 0 {
			candidates = float64(len(t.Nodes) * t.Rails)
		}
	}
	done, transfers := t.done, t.longTransfers(r)
	isRecovering, paths := t.withdrawRecovered(r), t.longPathsByRail(transfers)
	named := sliceutil.Filter(ports, func(d portDips) bool { return candidates*d.chance() <= maxChance })
	for _, d := range named {
		isConfirmed := candidates*d.longChance() <= maxFailChance && t.isOwnFault(d) && !d.hasCompanion(paths[d.rail])
		t.flagDips(r, d, isConfirmed)
	}
	t.clearPartners(r, l)
	t.flagSlowdowns(r, l, transfers)
	mayRecur := t.flagRecurring(r, paths) || done == 0 && t.variesBesideFlaggedPort(r)
	t.warnOfSlowTests(r, transfers)
	hasPeers := slices.ContainsFunc(sets, func(p peerRounds) bool { return len(p.shares) > 0 })
	if !hasPeers && !r.HasUnsteady() {
		t.noteVariation(r)
	}
	isUnconfirmed := func(c Culprit) bool { return c.Unsteady != nil && c.Verdict != record.Fail }
	isOpen := isRecovering || mayRecur || slices.ContainsFunc(r.Culprits, isUnconfirmed)
	if lead, ok := leadOf(ports, r.Sharing != nil && done == 0); ok && len(named) == 0 {
		isOpen = isOpen || done == 0 || len(lead.inLongRounds().dips) > 0
		t.noteDips(r, lead)
	}
	if done == 0 && len(named) > 0 || isOpen && done < MaxLongRounds {
		r.longRounds = max(MinLongRounds, min(done+longRoundsStep, MaxLongRounds))
	} else if done < MaxLongRounds+LastingRounds && t.isSlowingDown(r, transfers) {
		r.longRounds = done + longRoundsStep
	}
}

// leadOf returns the worst port of a node that has at least half of all dips. Among few pairs, that is all the evidence
// that the usual rounds can give.
func leadOf(ports []portDips, areExplained bool) (lead portDips, ok bool) {
	all, byNode := 0, map[int]int{}
	for _, d := range ports {
		all += len(d.dips)
		byNode[d.node] += len(d.dips)
	}
	for _, d := range ports {
		if !areExplained && isAtLeastHalf(byNode[d.node], all) && len(d.dips) > len(lead.dips) {
			lead, ok = d, true
		}
	}
	return lead, ok
}

// isOwnFault reports whether the dips in the long rounds rule out the rail, a partner, a shared link and one burst of load.
func (t *Table) isOwnFault(d portDips) bool {
	d = d.inLongRounds()
	if !t.hasPeersOnRail() || len(d.partners()) < minWitnesses {
		return false
	}
	rounds, only := d.rounds(), sliceutil.Count(d.dips, func(l *lag) bool { return l.isOnly })
	return rounds[len(rounds)-1]-rounds[0] >= burstRounds && float64(only) >= minOnlyShare*float64(len(d.dips))
}

// hasCompanion reports whether another pair of the rail is slow about as often, as it would be behind the same uplink.
func (d portDips) hasCompanion(mostSlowFirst []longPath) bool {
	most := 0
	if i := slices.IndexFunc(mostSlowFirst, func(p longPath) bool { return !d.isEndOf(p.Sample) }); i >= 0 {
		most = len(mostSlowFirst[i].slow)
	}
	return float64(most) >= minCompanionShare*float64(len(d.inLongRounds().dips))/LongPartners
}

// flagDips reports a port whose dips are not chance.
func (t *timeline) flagDips(r *Report, d portDips, isConfirmed bool) {
	c := t.culpritOf(d)
	long, slow := len(t.long.of(d.node, d.isEndOf)), len(d.inLongRounds().dips)
	lags := sliceutil.Count(d.lags, func(l *lag) bool { return l.isLong })
	hasFailed := slices.ContainsFunc(r.Culprits, func(o Culprit) bool { return o.Verdict == record.Fail && o.includes(&c) })
	isFlagged := slices.ContainsFunc(r.Culprits, func(o Culprit) bool { return o.established() && c.explains(&o) })
	staysSlow := long > 0 && lags == long
	isConstant := staysSlow && (isFlagged || hasFailed)
	if isConstant || hasFailed && !isConfirmed {
		return // the rules for constant faults have it
	}
	c.Unsteady.Past = t.done >= MaxLongRounds && lags == 0
	switch {
	case isConfirmed:
		c.Verdict, c.Confidence = record.Fail, record.ConfidenceHigh
		c.Why = append(c.Why, fmt.Sprintf("confirmed: slow in %d of the %d tests of the long rounds", slow, long))
	case !t.hasPeersOnRail():
		c.Why = append(c.Why, "with fewer than four nodes, other load on that rail would look the same")
	case long > 0:
		c.Why = append(c.Why, fmt.Sprintf("not confirmed: slow in %d of the %d tests of the long rounds", slow, long))
	}
	r.replaceWith(c)
}

// culpritOf returns a warning about the part that has the dips.
func (t *timeline) culpritOf(d portDips) Culprit {
	shown := sliceutil.Filter(d.dips, func(l *lag) bool { return l.Direction == OneWay })
	if len(shown) == 0 {
		shown = d.dips
	}
	c := Culprit{
		Kind: Port, Nodes: []string{t.Nodes[d.node]}, Verdict: record.Warn, Confidence: record.ConfidenceMedium,
		Direction: shown[0].Direction,
		GBps:      median(sliceutil.Map(shown, func(l *lag) float64 { return l.Value })),
		Want:      straggler.SinglePair.Limit(median(sliceutil.Map(shown, func(l *lag) float64 { return l.typical }))),
		Unsteady:  &Dips{Slow: len(d.dips), Tests: len(t.usual.of(d.node, d.isEndOf)) + len(t.long.of(d.node, d.isEndOf))},
	}
	if t.Rails > 1 {
		c.Rails = []int{d.rail}
	}
	partners := d.partners()
	if len(partners) == 1 {
		c.Kind, c.Nodes = Path, append(c.Nodes, t.Nodes[partners[0]])
		if len(t.Nodes) == 2 {
			c.Kind = Undecided
		}
	}
	others := len(d.peers.lags) - len(d.lags)
	c.Why = []string{fmt.Sprintf("over %g %% slower than the pairs beside it %s, with %s; those pairs had %s",
		100*straggler.SinglePair.Margin(), c.Unsteady, textfmt.Count(len(partners), "partner"), textfmt.Count(others, "such test"))}
	return c
}

// noteDips states dips that are too few for a warning.
func (t *timeline) noteDips(r *Report, d portDips) {
	if c := t.culpritOf(d); !slices.ContainsFunc(r.Culprits, func(o Culprit) bool { return c.explains(&o) }) {
		r.noteSlowTests(fmt.Sprintf("%s reached only %s, which can be chance", c.Subject(), c.got()))
	}
}

// noteVariation counts the slow repeats of a table without peers, such as that of two nodes with one port each, if no finding has.
func (t *Table) noteVariation(r *Report) {
	all := slices.Concat(t.Bandwidth, t.Long)
	if slow := t.countSlowRepeats(all); slow > 0 {
		r.noteSlowTests(fmt.Sprintf("in %d of %d tests, a pair was over %g %% slower than at another time; "+
			"without a second pair, an unsteady port looks like other load", slow, len(all), 100*straggler.SinglePair.Margin()))
	}
}

func (r *Report) noteSlowTests(note string) {
	r.Notes, r.SlowTests = append(r.Notes, note), append(r.SlowTests, note)
}

// countSlowRepeats counts the samples that are clearly slower than another of the same transfer.
func (t *Table) countSlowRepeats(samples []Sample) (slow int) {
	for _, repeats := range sliceutil.GroupBy(samples, t.units) {
		best := slices.Max(valuesOf(repeats))
		slow += sliceutil.Count(repeats, func(s Sample) bool { return straggler.SinglePair.Slow(s.Value, best) })
	}
	return slow
}

func (c *Culprit) isInOneNode() bool { return len(c.Nodes) == 1 && (c.Kind == Port || c.Kind == Node) }

// hasRailsOf reports whether all rails of other are among those of c.
func (c *Culprit) hasRailsOf(other *Culprit) bool {
	return c.Rails == nil || other.Rails != nil && sliceutil.All(other.Rails, c.hasRail)
}

// includes reports whether c is a node or port that has an end of other.
func (c *Culprit) includes(other *Culprit) bool {
	return c.isInOneNode() && slices.Contains(other.Nodes, c.Nodes[0]) && c.hasRailsOf(other)
}

// explains reports whether other is what the rules for constant faults make of a slow spell of c.
func (c *Culprit) explains(other *Culprit) bool {
	isSmall := other.isInOneNode() || other.Kind == Path || other.Kind == Undecided && len(other.Nodes) <= 2
	hasItsNodes := sliceutil.All(c.Nodes, func(node string) bool { return slices.Contains(other.Nodes, node) })
	return isSmall && hasItsNodes && c.hasRailsOf(other) && other.GBps > FailedGBps
}

// replaceWith adds c in the place of the culprits that it explains. A warning replaces no failure.
func (r *Report) replaceWith(c Culprit) {
	r.Culprits = slices.DeleteFunc(r.Culprits, func(o Culprit) bool {
		return c.explains(&o) && (c.Verdict == record.Fail || o.Verdict != record.Fail)
	})
	r.add(c)
}

func (r *Report) add(c Culprit) {
	r.Culprits, r.Good = append(r.Culprits, c), slices.DeleteFunc(r.Good, c.implicates)
	r.sortCulprits()
}
