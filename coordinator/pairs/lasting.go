package pairs

import (
	"maps"
	"slices"

	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/stats"
	"busbw/reports/straggler"
)

// A trial needs a control that stays fast. So some long rounds repeat usual ones, and each transfer is compared with its own first
// test. That shows a loss of an uplink, of all pairs, or of the only pair. These numbers are our choice.
const (
	// lastingRounds let the tests of every transfer outlast a minute of other load.
	lastingRounds = 24
	// unevenShare is what a transfer keeps of its first bandwidth on a healthy shared link, over TCP or NCCL.
	unevenShare = 0.6
)

// SharedSlowdownRemedy is what to do if many pairs become slow.
const SharedSlowdownRemedy = "rule out other traffic on the network; " +
	"watch the ports' pause and error counters and their temperatures under load"

// A repeat is a transfer with the best bandwidth of its last tests.
type repeat struct {
	Sample
	first float64 // GB/s in the usual rounds, beside the same pairs
	want  float64 // GB/s below which it has lost bandwidth
}

// A lossCheck is a run of long rounds that repeat usual ones.
type lossCheck struct {
	*Table
	levels    []Level
	failed    portSet
	transfers [][]Sample // the first test, and those of the run
	perCycle  int        // tests of a transfer in LongPartners rounds
	rounds    int
	isLatest  bool
	// hasFixedRoutes means that no usual test was slow, or that groups of nodes explain those that were.
	hasFixedRoutes bool
}

// lossChecks returns the runs between series and trials.
func (t *Table) lossChecks(levels []Level, alwaysSlow, failed portSet) (checks []lossCheck) {
	first := map[[2]int]Sample{}
	for _, s := range slices.Backward(t.Bandwidth) {
		first[t.units(s)] = s
	}
	trialsBefore := func(s Sample) int {
		return sliceutil.Count(t.trials, func(x trial) bool { return x.samples[0].Test < s.Test })
	}
	runs := sliceutil.Runs(t.Long, func(a, b Sample) bool { return a.series == b.series && trialsBefore(a) == trialsBefore(b) })
	for i, run := range runs {
		if run[0].series > 0 {
			continue
		}
		c := lossCheck{Table: t, levels: levels, failed: failed, perCycle: LongPartners / len(roundsToRepeat(len(t.Nodes), LongPartners))}
		c.isLatest = i == len(runs)-1 && trialsBefore(run[0]) == len(t.trials)
		for _, tests := range sliceutil.GroupBy(run, t.units) {
			if s, ok := first[t.units(tests[0])]; ok && !alwaysSlow.hasEndOf(s) {
				c.transfers, c.rounds = append(c.transfers, append([]Sample{s}, tests...)), max(c.rounds, len(tests)*LongPartners/c.perCycle)
			}
		}
		checks = append(checks, c)
	}
	return checks
}

// losses returns, for each rail that has any, the transfers that were slower than at first throughout so many rounds up to last. New
// routes make as many transfers faster as slower, so a rail must have over odds times as many losses as gains.
func (c lossCheck) losses(rounds, last, odds int) [][]repeat {
	all := sliceutil.Map(c.transfers, func(tests []Sample) repeat {
		x := repeat{Sample: tests[0], first: tests[0].Value}
		tests = tests[:min(len(tests), 1+last*c.perCycle/LongPartners)]
		x.Value = slices.Max(valuesOf(tests[max(1, len(tests)-rounds/LongPartners*c.perCycle):]))
		return x
	})
	kept := min(1, median(sliceutil.Map(all, func(x repeat) float64 { return x.Value / x.first }))) // long tests can be slower for all
	lost, gains := make([][]repeat, c.Rails), make([]int, c.Rails)
	for _, x := range all {
		gains[x.Rail] += stats.Bit(x.first < c.levelOf(x).Slow && straggler.PairBandwidth.Slow(x.first, x.Value))
	}
	usualGains := sliceutil.Sum(gains) / c.Rails
	for _, x := range all {
		if x.want = c.lossLimit(x, kept, usualGains > 0); x.Value < x.want {
			lost[x.Rail] = append(lost[x.Rail], x)
		}
	}
	return sliceutil.Filter(lost, func(onRail []repeat) bool {
		unexplained := sliceutil.Count(onRail, func(x repeat) bool { return !c.failed.hasEndOf(x.Sample) })
		return unexplained > 0 && unexplained > odds*max(gains[onRail[0].Rail], usualGains)
	})
}

func (c lossCheck) levelOf(x repeat) Level {
	for _, lv := range c.levels {
		if lv.Direction == x.Direction && lv.HasRail(x.Rail) {
			return lv
		}
	}
	return Level{}
}

// lossLimit returns the GB/s below which a transfer has lost bandwidth, if the typical one keeps the given share.
func (c lossCheck) lossLimit(x repeat, kept float64, routesMatter bool) float64 {
	lv, clearLoss := c.levelOf(x), straggler.SinglePair.Limit(x.first)
	switch wasShared := x.first < max(lv.Slow, lv.Absolute); {
	case wasShared && !c.streamed:
		return unevenShare * x.first
	case wasShared || routesMatter:
		return min(lv.Slow, clearLoss)
	}
	return max(lv.Absolute, min(lv.Slow, max(clearLoss, straggler.PairBandwidth.Limit(kept*x.first))))
}

// flagLasting keeps the ends of lasting losses from passing, and asks for more rounds while a loss may last.
func (q *inquiry) flagLasting(r *Report, alwaysSlow portSet) {
	spells, hadSlowTest := q.longSpells(r.Sharing), slices.ContainsFunc(sliceutil.Filter(q.Bandwidth, q.isSlow), q.isOpen)
	isNew := func(lost []repeat) bool { return !r.explainsLoss(q.culpritOfLoss(lost)) }
	for _, c := range q.lossChecks(r.Levels, alwaysSlow, q.failed) {
		c.hasFixedRoutes = !hadSlowTest || r.Sharing.ReliableGroups(q.Nodes) != nil
		throughout, lately := c.losses(lastingRounds, c.rounds, 1), c.losses(LongPartners, c.rounds, chanceFactor)
		if c.rounds > lastingRounds { // the loss may have begun during the first rounds
			c.flag(r, sliceutil.Filter(throughout, isNew))
		}
		r.HasOpenLoss = c.isLatest && c.rounds < 2*lastingRounds && slices.ContainsFunc(slices.Concat(throughout, lately), isNew)
		spells = append(spells, sliceutil.Filter(c.losses(LongPartners, 2*LongPartners, chanceFactor), c.mayOutlastBurst)...)
	}
	if lost := slices.Concat(sliceutil.Filter(spells, isNew)...); len(lost) > 0 {
		r.addLaterCulprit(q.culpritOfLoss(lost))
	}
}

// explainsLoss reports whether the report already keeps the nodes of a loss from passing. Suspects do not explain a shared one.
func (r *Report) explainsLoss(loss Culprit) bool {
	return slices.ContainsFunc(r.Culprits, func(c Culprit) bool {
		if c.isInOneNode() {
			return c.established() && len(loss.Nodes) <= 2 && c.includes(&loss)
		}
		return c.wasFaster && sliceutil.All(loss.Nodes, c.implicates)
	})
}

// flag reports the losses of some rails.
func (c lossCheck) flag(r *Report, byRail [][]repeat) {
	var shared []repeat
	for _, lost := range byRail {
		if part := c.culpritOfLoss(lost); part.isInOneNode() {
			r.addLaterCulprit(part)
		} else {
			shared = append(shared, lost...)
		}
	}
	if len(shared) == 0 {
		return
	}
	part := c.culpritOfLoss(shared)
	c.doubtFailures(r, &part, shared)
	alike := tally{
		all:  sliceutil.Count(c.transfers, func(tests []Sample) bool { return tests[0].Direction == part.Direction }),
		slow: sliceutil.Count(shared, func(x repeat) bool { return x.Direction == part.Direction }),
	}
	if alike.nearlyAllSlow() {
		part.Kind, part.Nodes, part.Verdict, part.Decide, part.Fix = All, nil, record.Fail, "", SharedSlowdownRemedy
	}
	r.addLaterCulprit(part)
}

// culpritOfLoss suspects the one node that all the transfers have, or else all their ends.
func (t *Table) culpritOfLoss(lost []repeat) Culprit {
	shown := sliceutil.Filter(lost, func(x repeat) bool { return x.Direction == lost[0].Direction })
	c := Culprit{
		Kind: Undecided, Verdict: record.Warn, Confidence: record.ConfidenceMedium, Direction: lost[0].Direction, wasFaster: true,
		GBps: median(sliceutil.Map(shown, func(x repeat) float64 { return x.Value })),
		Want: median(sliceutil.Map(shown, func(x repeat) float64 { return x.want })),
		Why:  []string{"it became slower, and no long test showed it fast for over a minute"},
	}
	if rails := sliceutil.Distinct(sliceutil.Map(lost, func(x repeat) int { return x.Rail })); len(rails) < t.Rails {
		c.Rails = rails
	}
	count := map[int]int{}
	for _, x := range lost {
		count[x.A]++
		count[x.B]++
	}
	ends := slices.Sorted(maps.Keys(count))
	if common := sliceutil.Filter(ends, func(n int) bool { return count[n] == len(lost) }); len(common) == 1 {
		c.Kind, ends = Port, common
	} else {
		c.Decide = SharedSlowdownRemedy
	}
	c.Nodes = namesOf(t.Nodes, ends)
	return c
}

// doubtFailures leaves only a warning for the ports that may have been the first to show a shared loss: they are no slower, and were
// not slow while its transfers were still fast.
func (t *Table) doubtFailures(r *Report, shared *Culprit, lost []repeat) {
	lastFast := slices.Max(sliceutil.Map(lost, func(x repeat) int { return x.Test }))
	for _, c := range sliceutil.Pointers(r.Culprits) {
		if !c.isInOneNode() || c.Verdict != record.Fail || !shared.hasRailsOf(c) {
			continue
		}
		wasSlowBefore := func(s Sample) bool { return s.Test <= lastFast && s.Value < c.Want && c.Covers(t, s) }
		isOwn := straggler.PairBandwidth.Slow(c.GBps, shared.GBps) || sliceutil.Count(t.Bandwidth, wasSlowBefore) >= minWitnesses
		if c.Unsteady != nil || !isOwn {
			c.weaken("other pairs of its rail have become slow too")
		}
	}
}
