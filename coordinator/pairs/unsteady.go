package pairs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// These numbers are our choice.
const (
	maxFruitless = 2   // trials that fail no port, as a slow pair has two ends; twice as many if ports clearly lag
	maxSlowShare = 0.1 // of a rail's long tests, which rare collisions of routes can slow
)

// UnsteadyRemedy is what to do about an unsteady port.
const UnsteadyRemedy = "rule out other traffic on the port; watch its pause and error counters and its temperature under load; " +
	"then swap the cable or module, the switch port, the NIC"

// Dips counts the tests of a part that is slow only at times.
type Dips struct {
	Slow  int `json:"slow_tests"`
	Tests int `json:"tests"`
}

func (d *Dips) String() string { return fmt.Sprintf("in %d of %d tests", d.Slow, d.Tests) }

// HasUnsteady reports whether a part is slow only at times.
func (r *Report) HasUnsteady() bool {
	return r.slowLater || slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return c.Unsteady != nil })
}

// canShowUnsteady reports whether the table has one run's tests of a network, and knows which ran together.
func (t *Table) canShowUnsteady() bool {
	return !t.OneMachine && !t.GPUs && !t.history && slices.ContainsFunc(t.Bandwidth, func(s Sample) bool { return s.Test != 0 })
}

// An inquiry is what the screen and the trials have shown so far.
type inquiry struct {
	*screen
	known    portSet // flagged ports, which explain the slow tests of their pairs
	failed   portSet // those of them that are always slow, or have failed a trial
	tried    portSet // are not suspected again
	culprits []Culprit
	notes    []string
	needs    needs
}

// isOpen reports whether no flagged port would explain that s is slow.
func (q *inquiry) isOpen(s Sample) bool { return !q.known.hasEndOf(s) }

// withUnsteady returns r with the parts that are slow only at times, and with what it takes to decide about them.
func (t *Table) withUnsteady(r *Report, l Limits) *Report {
	q := &inquiry{screen: t.newScreen(r.Sharing != nil), tried: portSet{}}
	alwaysSlow := q.alwaysSlow(r)
	q.known, q.failed = maps.Clone(alwaysSlow), maps.Clone(alwaysSlow)
	mayHaveTwoLevels := !t.streamed || slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return c.Kind == Uplink })
	isOpen := func(g sign) bool { return len(q.points(g, alwaysSlow)) > 0 }
	hasLag := slices.ContainsFunc(q.signs, isOpen) || !mayHaveTwoLevels && isOpen(q.lags)
	if hasLag || r.Sharing != nil { // a shared uplink hides the lags of most usual tests
		q.needs.longRounds = MinLongRounds
	}
	q.judgeTrials()
	replayed := t.transfers(r.Levels, alwaysSlow)
	spells := q.spells(replayed, r.Sharing)
	q.judgeUntried(q.stillSlow(spells))
	if len(t.Long) > 0 && len(q.culprits) > 0 && r.Verdict() != record.Pass { // the slow spells may look like noise, or slow partners
		view := *t
		view.Bandwidth = sliceutil.Filter(t.Bandwidth, func(s Sample) bool {
			return s.Value <= FailedGBps || !straggler.PairBandwidth.Slow(q.share(s), 1) || !q.known.hasEndOf(s) || alwaysSlow.hasEndOf(s)
		})
		if again := view.judgeWithLineRate(l); len(again.Good()) >= len(r.Good()) { // fewer samples can lose the proof of a shared link
			r = again
		}
	}
	t.doubtRecovered(r)
	for _, c := range q.culprits {
		decides := func(o Culprit) bool {
			return o.includes(&c) || o.Kind == Path && o.Verdict == record.Fail && c.explains(&o)
		}
		if c.Kind == Port || !slices.ContainsFunc(slices.Concat(r.Culprits, q.culprits), decides) {
			r.replaceWith(c)
		}
	}
	r.needs = q.needs
	q.flagLasting(r, spells, replayed)
	q.stateSlowTests(r)
	return r
}

// alwaysSlow returns the ports that r flags, and that no test has shown to be fast.
func (s *screen) alwaysSlow(r *Report) portSet {
	slow := portSet{}
	for _, c := range r.Culprits {
		if !c.isInOneNode() || !c.established() {
			continue
		}
		node := slices.Index(s.Nodes, c.Nodes[0])
		for rail := range s.Rails {
			if c.hasRail(rail) && slices.ContainsFunc(sidesOf(c.Direction), func(d side) bool { return s.full[s.unit(node, rail, d)] < c.Want }) {
				slow[port{node, rail}] = true
			}
		}
	}
	return slow
}

// judgeTrials flags or clears the ports whose trials are over, and continues the last one otherwise.
func (q *inquiry) judgeTrials() {
	for _, x := range q.trials {
		if q.outcomeOf(x, nil).verdict() == record.Fail {
			q.known[x.port], q.failed[x.port] = true, true
		}
	}
	for i, x := range q.trials {
		o := q.outcomeOf(x, q.failed)
		q.tried[x.port] = true
		if i == len(q.trials)-1 && !o.isOver() {
			q.needs.trial = q.lineups(x.port)
		}
		switch isLagging := q.clearlyLags(x.port, q.known); {
		case o.verdict() != record.Pass && (o.partners > 1 || !isLagging):
			q.flag(x.port, o.verdict(), o.strikes, o.tests, o.String())
		case isLagging:
			q.flagSigns(x.port, record.Warn, "it lagged while all pairs ran; "+o.String())
		case q.needs.trial != nil:
			q.flagSigns(x.port, record.Unknown, "its trial did not finish")
		default:
			c := q.culpritAt(x.port)
			q.notes = append(q.notes, fmt.Sprintf("%s had slow tests; %s", c.Subject(), o))
		}
	}
}

// judgeUntried plans the next trial, and keeps the suspects that have had none from passing.
func (q *inquiry) judgeUntried(stillSlow portSet) {
	fruitless := sliceutil.Count(q.trials, func(x trial) bool { return !q.failed[x.port] })
	for {
		p, ok := q.nextSuspect(q.known, q.tried, stillSlow)
		if !ok {
			return
		}
		q.tried[p] = true
		isLagging := q.clearlyLags(p, q.known)
		isNodeFlagged := slices.ContainsFunc(q.culprits, func(c Culprit) bool { return c.isInOneNode() && c.Nodes[0] == q.Nodes[p.node] })
		wantsTrial := len(q.Long) > 0 && !isNodeFlagged && fruitless < maxFruitless*(1+stats.Bit(isLagging))
		if wantsTrial && q.needs.trial == nil {
			if q.needs.trial = q.lineups(p); q.needs.trial == nil && !isLagging { // among too few nodes, only time can tell
				q.needs.longRounds = RetestLongRounds
			}
		}
		const why = "it lagged more often than other ports, and has had no trial of its own"
		switch {
		case isLagging:
			q.flagSigns(p, record.Warn, why)
		case wantsTrial && q.needs.trial != nil:
			q.flagSigns(p, record.Unknown, why)
		case isNodeFlagged:
			q.known[p] = true
		case !stillSlow[p]: // the other suspects are weaker
			return
		}
	}
}

func (t *Table) culpritAt(p port) Culprit {
	return Culprit{Kind: Port, Nodes: []string{t.Nodes[p.node]}, Rails: t.railsOf(p.rail), Confidence: record.ConfidenceMedium}
}

// flagSigns flags a port for its slow tests outside a trial.
func (q *inquiry) flagSigns(p port, v record.Verdict, why string) {
	if slow := q.signsOf(p, q.known); len(slow) > 0 {
		q.flag(p, v, slow, sliceutil.Count(q.Bandwidth, p.isEndOf)+sliceutil.Count(q.Long, p.isEndOf), why)
	}
}

// flag names a port that was slow in some of its tests. If those had one partner, either end may be the cause.
func (q *inquiry) flag(p port, v record.Verdict, slow []Sample, tests int, why string) {
	shown := sliceutil.Filter(slow, func(s Sample) bool { return s.Direction == OneWay })
	if len(shown) == 0 {
		shown = slow
	}
	c := q.culpritAt(p)
	c.Verdict, c.Direction, c.Unsteady, c.Why = v, shown[0].Direction, &Dips{Slow: len(slow), Tests: tests}, []string{why}
	c.GBps, c.Want = median(valuesOf(shown)), straggler.SinglePair.Limit(median(sliceutil.Map(shown, q.fullRate)))
	if v == record.Fail {
		c.Confidence = record.ConfidenceHigh
	}
	if partners := p.partnersIn(slow); len(partners) == 1 {
		c.Kind, c.Nodes = Undecided, namesOf(q.Nodes, []int{min(p.node, partners[0]), max(p.node, partners[0])})
	}
	q.known[p] = c.Kind == Port || len(q.Nodes) == 2 // otherwise a trial of the other end can decide
	q.culprits = append(q.culprits, c)
}

// doubtRecovered rules out a constant cause for the parts that are fast in their last long tests. A shared part keeps its verdict, because
// its slow spell may have hidden a slow port.
func (t *Table) doubtRecovered(r *Report) {
	for _, c := range sliceutil.Pointers(r.Culprits) {
		long := sliceutil.Filter(t.Long, func(s Sample) bool {
			isOnPath := c.Kind != Path || slices.Contains(c.Nodes, t.Nodes[s.A]) && slices.Contains(c.Nodes, t.Nodes[s.B])
			return isOnPath && c.Covers(t, s)
		})
		last := testsOf(long)
		gbps := median(valuesOf(slices.Concat(last[max(0, len(last)-2*LongPartners):]...)))
		hasRecovered := c.GBps > FailedGBps && gbps >= c.Want && straggler.SharedLink.Slow(c.GBps, gbps)
		if !hasRecovered || !c.established() || c.Kind == Undecided {
			continue
		}
		c.wasFaster, r.slowLater = true, true
		if why := "it reached " + formatGBps(gbps) + " in the long rounds"; c.Kind == All || c.Kind == Leaf {
			c.Why = append(c.Why, why)
		} else {
			c.weaken(why)
		}
	}
}

// weaken leaves only a warning of c, for the given reason.
func (c *Culprit) weaken(why string) {
	c.Verdict, c.Confidence, c.Steady, c.Why = record.Warn, record.ConfidenceMedium, false, append(c.Why, "not confirmed: "+why)
}

// stateSlowTests counts the slow tests that neither a culprit nor a shared link explains. It warns if a rail has many.
func (q *inquiry) stateSlowTests(r *Report) {
	isExplained := r.Sharing != nil || slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return !c.isInOneNode() })
	testsOnRail := func(slow []Sample) int {
		return sliceutil.Count(q.Long, func(s Sample) bool { return s.Rail == slow[0].Rail && q.isOpen(s) })
	}
	slower := q.slowerThanIn([][]Sample{q.Bandwidth, q.Long}, q.Bandwidth, q.Long)
	disturbed := sliceutil.Filter(sliceutil.GroupBy(sliceutil.Filter(slower[1], q.isOpen), railOf), func(slow []Sample) bool {
		return float64(len(slow)) > maxSlowShare*float64(testsOnRail(slow))
	})
	switch slow, percent := sliceutil.Filter(slices.Concat(slower...), q.isOpen), 100*straggler.SinglePair.Margin(); {
	case isExplained || len(slow) == 0:
	case len(disturbed) > 0:
		slow, subject := slices.Concat(disturbed...), "pairs"
		if len(disturbed) < q.Rails {
			subject += " of rail " + formatInts(sliceutil.Distinct(sliceutil.Map(slow, railOf)))
		}
		count := &Dips{Slow: len(slow), Tests: sliceutil.Sum(sliceutil.Map(disturbed, testsOnRail))}
		r.slowLater = true
		r.Fabric = append(r.Fabric, record.Finding{ID: findingid.Pairs, Verdict: record.Warn, Subject: subject, Remedy: SharedSlowdownRemedy,
			Got:  fmt.Sprintf("about %s %s", formatGBps(median(valuesOf(slow))), count),
			Want: fmt.Sprintf("a loss of over %g %% in at most %g %% of the tests", percent, 100*maxSlowShare)})
	default:
		s := slices.MinFunc(slow, func(a, b Sample) int { return cmp.Compare(q.share(a), q.share(b)) })
		q.notes = append(q.notes, fmt.Sprintf("pairs lost over %g %% %s, down to %s (%s), which can be chance", percent,
			&Dips{Slow: len(slow), Tests: len(q.Bandwidth) + len(q.Long)}, formatGBps(s.Value), q.probe(s.A, s.B, s.Rail, s.Direction).Name))
	}
	r.Notes, r.SlowTests = append(r.Notes, q.notes...), q.notes
}
