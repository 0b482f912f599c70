package pairs

import (
	"slices"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats/straggler"
)

// A trial needs a control that stays fast, so it cannot show a loss of an uplink, of all pairs, or of the only pair. So a replay follows
// each series: it repeats three usual rounds on new connections, and replays go on while they show a loss. These numbers are our choice.
const (
	maxBurst = time.Minute // for which other load may slow pairs that pass
	// A test counts for this long, so that maxBurst neither takes thousands of short tests, nor passes in one pause.
	minTestTime, maxTestTime = time.Second, 4 * time.Second

	maxReplays     = 16  // in a row; a loss that is still open then counts as noise
	collisionTests = 6   // of a replay, which one collision of two pairs slows
	unevenShare    = 0.6 // what a transfer keeps of its first bandwidth on a healthy shared link, over TCP or NCCL
)

// A transfer holds the tests of two ports in one direction, beside the same pairs.
type transfer struct {
	first   Sample   // in the usual rounds
	replays []Sample // by age: the newest first
	level   *Level
	want    float64 // GB/s below which it has lost bandwidth
}

func (x transfer) rail() int { return x.first.Rail }

func (x transfer) best() float64 { return slices.Max(valuesOf(x.replays)) }

// hasGained reports whether new connections have made a slow transfer faster.
func (x transfer) hasGained() bool {
	return x.first.Value < x.level.Slow && straggler.PairBandwidth.Slow(x.first.Value, x.best())
}

// transfers returns what the replays have measured, except the pairs of the given ports. It leaves want open.
func (t *Table) transfers(levels []Level, except portSet) (all []transfer) {
	first := map[[2]int]Sample{}
	for i := len(t.Bandwidth) - 1; i >= 0 && len(t.Long) > 0; i-- {
		first[t.units(t.Bandwidth[i])] = t.Bandwidth[i]
	}
	for _, replays := range sliceutil.GroupBy(sliceutil.Filter(t.Long, func(s Sample) bool { return s.series == 0 }), t.units) {
		s, wasTested := first[t.units(replays[0])]
		i := slices.IndexFunc(levels, func(lv Level) bool { return lv.Direction == s.Direction && lv.HasRail(s.Rail) })
		if wasTested && i >= 0 && !except.hasEndOf(s) {
			slices.Reverse(replays)
			all = append(all, transfer{first: s, replays: replays, level: &levels[i]})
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
	kept := min(1, median(sliceutil.Map(all, func(x transfer) float64 { return median(valuesOf(x.replays)) / x.first.Value })))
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

// recoveries counts the transfers that were no longer slow, by the age of the replay.
func (q *inquiry) recoveries(all []transfer) map[int]float64 {
	count := map[int]float64{}
	for _, x := range all {
		values := append(valuesOf(x.replays), x.first.Value)
		for age, now := range values[:len(x.replays)] {
			crossed := func(limit float64) bool { return values[age+1] < limit && now >= limit }
			if (crossed(x.want) || crossed(x.level.Slow)) && !q.failed.hasEndOf(x.first) {
				count[age]++
			}
		}
	}
	return count
}

// A spell holds the transfers of a rail that were slow in some consecutive replays, with only those replays.
type spell struct {
	lost             []transfer
	isLatest, isLong bool // it includes the last replay; it may have lasted over maxBurst
}

// A background holds what noise and colliding routes do to a rail.
type background struct {
	recoveries     map[int]float64 // by the age of the replay
	routesCollide  bool
	worstCollision float64
}

// spells returns the losses that chance does not explain.
func (q *inquiry) spells(all []transfer, shared *Sharing) (spells []spell) {
	worst := q.worstCollision()
	routesCollide := sliceutil.Count(all, transfer.hasGained) >= q.Rails || worst < 1 && shared.ReliableGroups(q.Nodes) == nil
	q.setLimits(all, routesCollide)
	anywhere := q.recoveries(all)
	for _, rail := range sliceutil.GroupBy(all, transfer.rail) {
		usual := background{recoveries: q.recoveries(rail), routesCollide: routesCollide, worstCollision: worst}
		for age, count := range anywhere {
			usual.recoveries[age] = max(usual.recoveries[age], count/float64(q.Rails))
		}
		for newest := range rail[0].replays {
			spells = append(spells, q.spellUntil(newest, rail, usual))
		}
	}
	return sliceutil.Filter(spells, func(s spell) bool { return s.lost != nil })
}

// spellUntil extends a spell from one replay into the past, until it is long. Noise and colliding routes end as many losses as they
// begin, so its slow tests must outnumber the recoveries of one replay.
func (q *inquiry) spellUntil(newest int, rail []transfer, usual background) spell {
	s, recovered := spell{isLatest: newest == 0}, 0.0
	for age := newest; age < newest+maxReplays && !s.isLong; age++ {
		during := inReplays(rail, newest, age)
		lost := sliceutil.Filter(during, func(x transfer) bool { return x.best() < x.want })
		if lost == nil {
			break
		}
		recovered += usual.recoveries[age]
		byChance, byCollision := recovered/float64(age+1-newest), 0.0
		if usual.routesCollide {
			lost, byChance = q.unlikeCollisions(lost, during, byChance, usual.worstCollision)
			byCollision = collisionTests
		}
		if q.outnumber(lost, byChance) {
			s.lost = lost
			s.isLong = q.outnumber(lost, byChance+byCollision) && q.duration(lost, rail) > maxBurst
		}
	}
	return s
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
	return unexplained > 0 && float64(unexplained*len(lost[0].replays)) > chanceFactor*byChance
}

// inReplays returns the transfers that have all replays from one age to another, with only those.
func inReplays(all []transfer, newest, oldest int) (part []transfer) {
	for _, x := range all {
		if oldest < len(x.replays) {
			x.replays = x.replays[newest : oldest+1]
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

// timeOf returns for how long a test counts.
func (t *Table) timeOf(test int) time.Duration {
	return max(minTestTime, min(maxTestTime, t.began[test].Sub(t.began[test-1])))
}

// duration returns the time around a spell in which no test showed a transfer fast that was slow during it. A series may avoid an
// uplink, so it shows only the end of a loss of all pairs, or of one that a single replay has seen.
func (t *Table) duration(lost, rail []transfer) (d time.Duration) {
	from, to, want := lost[0].replays[0].Test, 0, fastestWanted(lost)
	for _, x := range lost {
		from, to = min(from, x.replays[len(x.replays)-1].Test), max(to, x.replays[0].Test)
	}
	all, wasFast := tally{}, map[int]bool{}
	for _, x := range rail {
		during := sliceutil.Filter(x.replays, func(s Sample) bool { return from <= s.Test && s.Test <= to })
		slow := sliceutil.Count(during, func(s Sample) bool { return s.Value < x.want })
		all = all.sum(tally{all: len(during), slow: slow})
		for _, s := range x.replays {
			wasFast[s.Test] = wasFast[s.Test] || slow > 0 && s.Value >= x.want
		}
	}
	anyPairCounts := all.nearlyAllSlow() || len(lost[0].replays) == 1
	isFast := func(s Sample) bool {
		return wasFast[s.Test] || anyPairCounts && s.Rail == lost[0].rail() && s.Value >= want
	}
	for _, test := range testsOf(t.Long) {
		switch n := test[0].Test; {
		case from <= n && n <= to || !slices.ContainsFunc(test, isFast):
			d += t.timeOf(n)
		case n > to:
			return d
		default:
			d = 0
		}
	}
	return d
}
