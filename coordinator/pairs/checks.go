package pairs

import (
	"slices"
	"time"

	"busbw/reports/sliceutil"
	"busbw/reports/straggler"
)

// A trial needs a control that stays fast, so it cannot show a loss of an uplink, of all pairs, or of the only pair. So a check follows
// each series: it repeats three usual rounds on new connections, and checks go on while they show a loss. These numbers are our choice.
const (
	maxBurst = time.Minute // for which other load may slow pairs that pass
	// A test counts for this long, so that maxBurst neither takes thousands of short tests, nor passes in one pause.
	minTestTime, maxTestTime = time.Second, 4 * time.Second

	maxChecks      = 16  // in a row; a loss that is still open then counts as noise
	collisionTests = 6   // of a check, which one collision of two pairs slows
	unevenShare    = 0.6 // what a transfer keeps of its first bandwidth on a healthy shared link, over TCP or NCCL
)

// A transfer holds the tests of two ports in one direction, beside the same pairs.
type transfer struct {
	first  Sample   // in the usual rounds
	checks []Sample // by age: the newest first
	level  *Level
	want   float64 // GB/s below which it has lost bandwidth
}

func (x transfer) rail() int { return x.first.Rail }

func (x transfer) best() float64 { return slices.Max(valuesOf(x.checks)) }

// hasGained reports whether new connections have made a slow transfer faster.
func (x transfer) hasGained() bool {
	return x.first.Value < x.level.Slow && straggler.PairBandwidth.Slow(x.first.Value, x.best())
}

// transfers returns what the checks have measured, except the pairs of the given ports. It leaves want open.
func (t *Table) transfers(levels []Level, except portSet) (all []transfer) {
	first := map[[2]int]Sample{}
	for i := len(t.Bandwidth) - 1; i >= 0 && len(t.Long) > 0; i-- {
		first[t.units(t.Bandwidth[i])] = t.Bandwidth[i]
	}
	for _, checks := range sliceutil.GroupBy(sliceutil.Filter(t.Long, func(s Sample) bool { return s.series == 0 }), t.units) {
		s, wasTested := first[t.units(checks[0])]
		i := slices.IndexFunc(levels, func(lv Level) bool { return lv.Direction == s.Direction && lv.HasRail(s.Rail) })
		if wasTested && i >= 0 && !except.hasEndOf(s) {
			slices.Reverse(checks)
			all = append(all, transfer{first: s, checks: checks, level: &levels[i]})
		}
	}
	return all
}

// worstCollision returns the lowest share of its rate that a pair kept in a usual test beside another slow pair of its rail, or 1.
func (q *inquiry) worstCollision() float64 {
	slow, worst := sliceutil.Filter(q.Bandwidth, func(s Sample) bool { return q.isSlow(s) && q.isOpen(s) }), 1.0
	for _, together := range sliceutil.GroupBy(slow, func(s Sample) [2]int { return [2]int{s.Test, s.Rail} }) {
		if len(together) >= minWitnesses {
			worst = min(worst, slices.Min(sliceutil.Map(together, q.share)))
		}
	}
	return worst
}

// setLimits sets what each transfer must reach. Long tests can be a little slower for all.
func (t *Table) setLimits(all []transfer, routesCollide bool) {
	kept := min(1, median(sliceutil.Map(all, func(x transfer) float64 { return median(valuesOf(x.checks)) / x.first.Value })))
	for _, x := range sliceutil.Pointers(all) {
		lv, first := x.level, x.first.Value
		switch wasShared, clearLoss := first < max(lv.Slow, lv.Absolute), straggler.SinglePair.Limit(first); {
		case wasShared && !t.streamed:
			x.want = unevenShare * first
		case wasShared || routesCollide:
			x.want = min(lv.Slow, clearLoss)
		default:
			x.want = max(lv.Absolute, min(lv.Slow, max(clearLoss, straggler.PairBandwidth.Limit(kept*first))))
		}
	}
}

// recoveries counts the transfers that were no longer slow, by the age of the check.
func (q *inquiry) recoveries(all []transfer) map[int]float64 {
	count := map[int]float64{}
	for _, x := range all {
		values := append(valuesOf(x.checks), x.first.Value)
		for age, now := range values[:len(x.checks)] {
			crossed := func(limit float64) bool { return values[age+1] < limit && now >= limit }
			if (crossed(x.want) || crossed(x.level.Slow)) && !q.failed.hasEndOf(x.first) {
				count[age]++
			}
		}
	}
	return count
}

// A spell holds the transfers of a rail that were slow in some consecutive checks, with only those checks.
type spell struct {
	lost             []transfer
	isLatest, isLong bool // it includes the last check; it may have lasted over maxBurst
}

// spells returns the losses that chance does not explain. Noise and colliding routes end as many losses as they begin, so a spell's
// slow tests must outnumber the recoveries of one check.
func (q *inquiry) spells(all []transfer, shared *Sharing) (spells []spell) {
	worst := q.worstCollision()
	routesCollide := sliceutil.Count(all, transfer.hasGained) >= q.Rails || worst < 1 && shared.ReliableGroups(q.Nodes) == nil
	q.setLimits(all, routesCollide)
	anywhere := q.recoveries(all)
	for _, rail := range sliceutil.GroupBy(all, transfer.rail) {
		onRail := q.recoveries(rail)
		for newest := range rail[0].checks {
			s, recovered := spell{isLatest: newest == 0}, 0.0
			for age := newest; age < newest+maxChecks && !s.isLong; age++ {
				during, checks := inChecks(rail, newest, age), float64(age+1-newest)
				lost := sliceutil.Filter(during, func(x transfer) bool { return x.best() < x.want })
				if lost == nil {
					break
				}
				recovered += max(onRail[age], anywhere[age]/float64(q.Rails))
				byChance, byCollision := recovered/checks, 0.0
				if routesCollide {
					lost, byChance = q.unlikeCollisions(lost, during, byChance, worst)
					byCollision = collisionTests
				}
				if q.outnumber(lost, byChance) {
					s.lost, s.isLong = lost, q.outnumber(lost, byChance+byCollision) && q.duration(lost, rail) > maxBurst
				}
			}
			if s.lost != nil {
				spells = append(spells, s)
			}
		}
	}
	return spells
}

// unlikeCollisions returns the lost transfers that cut some nodes off, with their chance. If those are too few, it returns the ones
// that are clearly slower than the worst collision, which have none.
func (q *inquiry) unlikeCollisions(lost, rail []transfer, byChance, worst float64) ([]transfer, float64) {
	deeper := sliceutil.Filter(lost, func(x transfer) bool { return straggler.SinglePair.Slow(x.best()/q.fullRate(x.first), worst) })
	if lost = q.cutOff(lost, rail); q.outnumber(lost, byChance) || len(deeper) < minWitnesses {
		return lost, byChance
	}
	return deeper, 0
}

// outnumber reports whether the tests of the lost transfers, except those of failed ports, are clearly more than chance gives.
func (q *inquiry) outnumber(lost []transfer, byChance float64) bool {
	unexplained := sliceutil.Count(lost, func(x transfer) bool { return !q.failed.hasEndOf(x.first) })
	return unexplained > 0 && float64(unexplained*len(lost[0].checks)) > chanceFactor*byChance
}

// inChecks returns the transfers that have all checks from one age to another, with only those.
func inChecks(all []transfer, newest, oldest int) (part []transfer) {
	for _, x := range all {
		if oldest < len(x.checks) {
			x.checks = x.checks[newest : oldest+1]
			part = append(part, x)
		}
	}
	return part
}

// fastestWanted returns the GB/s that would have been no loss for any of the transfers.
func fastestWanted(lost []transfer) float64 {
	return slices.Max(sliceutil.Map(lost, func(x transfer) float64 { return x.want }))
}

// cutOff returns the lost transfers whose ends are not connected through fast pairs of their rail, as those of a port or uplink.
func (t *Table) cutOff(lost, rail []transfer) []transfer {
	isLost, want, fast := map[indexPair]bool{}, fastestWanted(lost), make([][]edge, len(t.Nodes))
	for _, x := range lost {
		isLost[nodesOf(x.first)] = true
	}
	for _, x := range rail {
		if a, b := x.first.A, x.first.B; x.best() >= want && !isLost[pairOf(a, b)] {
			connect(fast, a, b, 1)
		}
	}
	part := newComponents(fast).of
	return sliceutil.Filter(lost, func(x transfer) bool { return part[x.first.A] != part[x.first.B] })
}

// duration returns the time around a spell in which no test showed a transfer fast that was slow during it. A series may avoid an
// uplink, so it shows only the end of a loss of all pairs, or of one that a single check has seen.
func (t *Table) duration(lost, rail []transfer) (d time.Duration) {
	from, to, want := lost[0].checks[0].Test, 0, fastestWanted(lost)
	for _, x := range lost {
		from, to = min(from, x.checks[len(x.checks)-1].Test), max(to, x.checks[0].Test)
	}
	all, wasFast := tally{}, map[int]bool{}
	for _, x := range rail {
		during := sliceutil.Filter(x.checks, func(s Sample) bool { return from <= s.Test && s.Test <= to })
		slow := sliceutil.Count(during, func(s Sample) bool { return s.Value < x.want })
		all = all.sum(tally{all: len(during), slow: slow})
		for _, s := range x.checks {
			wasFast[s.Test] = wasFast[s.Test] || slow > 0 && s.Value >= x.want
		}
	}
	anyPairCounts := all.nearlyAllSlow() || len(lost[0].checks) == 1
	isFast := func(s Sample) bool {
		return wasFast[s.Test] || anyPairCounts && s.Rail == lost[0].rail() && s.Value >= want
	}
	for _, test := range testsOf(t.Long) {
		switch n := test[0].Test; {
		case from <= n && n <= to || !slices.ContainsFunc(test, isFast):
			d += max(minTestTime, min(maxTestTime, t.began[n].Sub(t.began[n-1])))
		case n > to:
			return d
		default:
			d = 0
		}
	}
	return d
}
