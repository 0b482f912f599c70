package pairs

import (
	"maps"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// SharedSlowdownRemedy is what to do if many pairs become slow.
const SharedSlowdownRemedy = "rule out other traffic on the network; " +
	"watch the ports' pause and error counters and their temperatures under load"

// flagLasting keeps the nodes of a loss of over maxBurst from passing, and asks for more replays while a loss may last.
func (q *inquiry) flagLasting(r *Report, spells []spell, all []transfer) {
	long := sliceutil.Filter(spells, func(s spell) bool { return s.isLong })
	isNew := func(s spell) bool { return !r.explainsLoss(q.culpritOfLoss(s.lost)) }
	for _, s := range long {
		if c := q.culpritOfLoss(s.lost); c.isInOneNode() && isNew(s) {
			r.addLaterCulprit(c)
		}
	}
	if shared := sliceutil.Filter(long, isNew); shared != nil {
		q.flagShared(r, shared, all)
	}
	r.HasOpenLoss = slices.ContainsFunc(spells, func(s spell) bool { return s.isLatest && !s.isLong && isNew(s) })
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

// flagShared reports spells that no one node explains. A loss of nearly all transfers fails if it has not ended.
func (t *Table) flagShared(r *Report, spells []spell, all []transfer) {
	var lost, lasting []transfer
	for _, s := range spells {
		lost = append(lost, s.lost...)
		if s.isLatest {
			lasting = append(lasting, s.lost...)
		}
	}
	part := t.culpritOfLoss(lost)
	isAlike := func(x transfer) bool { return x.first.Direction == part.Direction }
	isOfAll := tally{all: sliceutil.Count(all, isAlike), slow: sliceutil.Count(lasting, isAlike)}.nearlyAllSlow()
	hasSymptoms := !isOfAll && part.SharedLoss && canMakeDips(lost)
	isSymptom := func(c Culprit) bool { // its advice would mislead
		isSuspect := c.Unsteady != nil && c.Verdict != record.Fail && part.hasRailsOf(&c)
		return isSuspect && hasSymptoms && slices.ContainsFunc(c.Nodes, part.implicates)
	}
	for _, c := range sliceutil.Filter(r.Culprits, isSymptom) {
		part.Nodes = sliceutil.Distinct(slices.Concat(part.Nodes, c.Nodes))
	}
	r.Culprits = slices.DeleteFunc(r.Culprits, isSymptom)
	t.doubtFailures(r, &part, lost)
	if isOfAll {
		part.Kind, part.Nodes, part.Verdict, part.Decide, part.Fix = All, nil, record.Fail, "", SharedSlowdownRemedy
		part.SharedLoss = false
	}
	r.addLaterCulprit(part)
}

// canMakeDips reports whether a loss is deep enough to make a port look unsteady.
func canMakeDips(lost []transfer) bool {
	kept := sliceutil.Map(lost, func(x transfer) float64 { return slices.Min(valuesOf(x.replays)) / x.first.Value })
	return straggler.SinglePair.Slow(median(kept), 1)
}

func (t *Table) culpritOfLoss(lost []transfer) Culprit {
	shown := sliceutil.Filter(lost, func(x transfer) bool { return x.first.Direction == lost[0].first.Direction })
	c := Culprit{
		Kind: Undecided, Verdict: record.Warn, Confidence: record.ConfidenceMedium, Direction: lost[0].first.Direction, wasFaster: true,
		GBps: median(sliceutil.Map(shown, transfer.best)),
		Want: median(sliceutil.Map(shown, func(x transfer) float64 { return x.want })),
		Why:  []string{"it became slower, and no repeated round was fast for over a minute"}, Decide: SharedSlowdownRemedy,

		SharedLoss: true,
	}
	if rails := sliceutil.Distinct(sliceutil.Map(lost, transfer.rail)); len(rails) < t.Rails {
		c.Rails = rails
	}
	if c.Nodes = namesOf(t.Nodes, suspectedNodes(lost)); len(c.Nodes) == 1 {
		c.Kind, c.Decide, c.SharedLoss = Port, "", false
	}
	return c
}

// suspectedNodes returns the one node that all the transfers have, or else all their ends.
func suspectedNodes(lost []transfer) []int {
	count := map[int]int{}
	for _, x := range lost {
		count[x.first.A]++
		count[x.first.B]++
	}
	ends := slices.Sorted(maps.Keys(count))
	if common := sliceutil.Filter(ends, func(n int) bool { return count[n] == len(lost) }); len(common) == 1 {
		return common
	}
	return ends
}

// stillSlow returns the ports that alone explain a spell that has not ended, and is deep enough for a trial.
func (q *inquiry) stillSlow(spells []spell) portSet {
	ports := portSet{}
	for _, s := range spells {
		if nodes := suspectedNodes(s.lost); s.isLatest && len(nodes) == 1 && q.isSlow(s.lost[0].replays[0]) {
			ports[port{nodes[0], s.lost[0].rail()}] = true
		}
	}
	return ports
}

// doubtFailures leaves only a warning for the ports that may have been the first to show a shared loss: they are no slower, and were
// not slow while its transfers were still fast.
func (t *Table) doubtFailures(r *Report, shared *Culprit, lost []transfer) {
	lastFast := slices.Max(sliceutil.Map(lost, func(x transfer) int { return x.first.Test }))
	for _, c := range sliceutil.Pointers(r.Culprits) {
		if !c.isInOneNode() || c.Verdict != record.Fail || !shared.hasRailsOf(c) {
			continue
		}
		wasSlowBefore := func(s Sample) bool { return s.Test <= lastFast && s.Value < c.Want && c.Covers(t, s) }
		isOwn := straggler.PairBandwidth.Slow(c.GBps, shared.GBps) || sliceutil.Count(t.Bandwidth, wasSlowBefore) >= minWitnesses
		if mayBeItsDips := c.Unsteady != nil && canMakeDips(lost); mayBeItsDips || !isOwn {
			c.weaken("other pairs of its rail have become slow too")
		}
	}
}
