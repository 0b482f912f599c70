package pairs

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// roundTest holds the samples of one test, which were measured at the same time.
type roundTest struct {
	direction Direction
	samples   []Sample // a part of Table.Bandwidth
	pairs     int      // distinct pairs of nodes
}

// roundTests returns the tests of t that ran on all rails at once. A test of fewer rails loads the nodes less, so
// it cannot be compared with them.
func (t *Table) roundTests() (tests []roundTest) {
	seen := make([]int, len(t.Nodes)) // the last test in which a node was the A of a pair
	rails := 0
	for from, to := 0, 0; from < len(t.Bandwidth); from = to {
		first := &t.Bandwidth[from]
		pairs := 0
		for ; to < len(t.Bandwidth) && t.Bandwidth[to].Test == first.Test; to++ {
			pairs += stats.Bit(seen[t.Bandwidth[to].A] != first.Test)
			seen[t.Bandwidth[to].A] = first.Test
		}
		if first.Test != 0 && pairs > 0 && first.Value > FailedGBps {
			tests = append(tests, roundTest{first.Direction, t.Bandwidth[from:to], pairs})
			rails = max(rails, (to-from)/pairs)
		}
	}
	return slices.DeleteFunc(tests, func(x roundTest) bool { return !isMost(len(x.samples), rails*x.pairs) })
}

// pairsPerPeak is the number of pairs of an oversubscribed fabric among which one is expected to run at full speed
// (our choice).
const pairsPerPeak = 1000

// peakLevel returns the bandwidth of the fastest pairs of direction w, or 0 if there are none.
func peakLevel(tests []roundTest, w Direction) float64 {
	var values []float64
	for _, x := range tests {
		if x.direction != w {
			continue
		}
		for i := range x.samples {
			values = append(values, x.samples[i].Value)
		}
	}
	if len(values) < 2 {
		return 0
	}
	slices.Sort(values)
	high := values[len(values)-max(2, len(values)/pairsPerPeak)]
	from, _ := slices.BinarySearch(values, straggler.SharedLink.Limit(high))
	return values[(from+len(values))/2]
}

// bestOfUnits returns the highest GB/s of each unit in the tests.
func (t *Table) bestOfUnits(tests []roundTest) []float64 {
	best := make([]float64, len(t.Nodes)*t.Rails*int(numSides))
	for _, x := range tests {
		for _, s := range x.samples {
			for _, u := range t.units(s) {
				best[u] = max(best[u], s.Value)
			}
		}
	}
	return best
}

// mediansOfNodes returns, for each unit of the first node, the median GB/s of that unit on all nodes.
func (t *Table) mediansOfNodes(ofUnits []float64) (medians []float64) {
	nodes := slices.Collect(slices.Chunk(ofUnits, t.Rails*int(numSides)))
	for u := range nodes[0] {
		medians = append(medians, median(sliceutil.Map(nodes, func(units []float64) float64 { return units[u] })))
	}
	return medians
}

// minWitnesses is the least number of pairs that must be fast alone and slow together (our choice). A link that slows one pair
// slows the pairs that share it, too.
const minWitnesses = 2

// contention is the evidence that pairs share links.
type contention struct {
	t     *Table
	tests []roundTest
	rail  int        // on which the evidence is clearest
	rate  [2]float64 // GB/s of a healthy port, by Direction
	best  []float64  // highest GB/s of each unit

	alone, together float64 // GB/s of the witnesses in a bidirectional test
	bestAlone       float64 // of the fastest witness
	// slowAlone means that the witnesses miss the rate even alone. The link is then faulty, and the samples across it
	// are the evidence.
	slowAlone bool

	groups *grouping // nil if the shared links were not located
	reach  []reach   // by rail
}

// findContention returns nil unless some pairs were fast alone, and slow in two tests together with other pairs.
func (t *Table) findContention() *contention {
	if t.OneMachine || t.GPUs {
		return nil
	}
	c := &contention{t: t, tests: t.roundTests()}
	if !c.findWitnesses() {
		return nil
	}
	c.rate[Both] = max(peakLevel(c.tests, Both), c.alone)
	c.rate[OneWay] = max(peakLevel(c.tests, OneWay), c.rate[Both])
	c.slowAlone = straggler.SharedLink.Slow(c.bestAlone, c.rate[Both])
	c.best = t.bestOfUnits(c.tests)
	c.groups, c.reach = c.locate(), c.reachByRail()
	if !c.slowAlone && c.noisy() {
		return nil
	}
	return c
}

// noisy reports whether pairs are often slow even if little else runs. The witnesses may then be chance, and leaving
// out slow samples would hide the noise.
func (c *contention) noisy() bool {
	var light tally
	for _, x := range c.tests {
		if x.pairs <= c.lightPairs() {
			for _, s := range x.samples {
				if !c.reach[s.Rail].separates(s) { // a slow uplink is no noise
					light = light.plus(c.contended(s))
				}
			}
		}
	}
	if c.groups != nil { // chance hardly produces groups
		return isMost(light.slow, light.all)
	}
	return isOften(light.slow, light.all)
}

// slowPorts returns the units that were slower than most of their rail in all bidirectional tests, also with two partners that
// are not. Their pairs are no witnesses: the port explains them, and the rate of a faulty link varies.
func (t *Table) slowPorts(tests []roundTest) map[int]bool {
	tests = sliceutil.Filter(tests, func(x roundTest) bool { return x.direction == Both })
	best := t.bestOfUnits(tests)
	typical := t.mediansOfNodes(best)
	isSlow := func(node, rail int) bool {
		return best[t.unit(node, rail, duplex)] < healthyShare*typical[t.unit(0, rail, duplex)]
	}
	slow, fastPartner := map[int]bool{}, map[int]int{}
	note := func(node, partner, rail int) {
		if u := t.unit(node, rail, duplex); isSlow(node, rail) && !isSlow(partner, rail) {
			earlier, hasMet := fastPartner[u]
			slow[u], fastPartner[u] = slow[u] || hasMet && earlier != partner, partner
		}
	}
	for _, x := range tests {
		for _, s := range x.samples {
			note(s.A, s.B, s.Rail)
			note(s.B, s.A, s.Rail)
		}
	}
	return slow
}

// usesAny reports whether a sample tests one of the units.
func (t *Table) usesAny(s Sample, units map[int]bool) bool {
	u := t.units(s)
	return units[u[0]] || units[u[1]]
}

// findWitnesses sets rail, alone and together, and reports whether there are enough witnesses.
func (c *contention) findWitnesses() bool {
	alone := map[railPath]float64{}
	for _, x := range c.tests {
		if x.direction == Both && x.pairs == 1 {
			for _, s := range x.samples {
				path := railPath{pairOf(s.A, s.B), s.Rail}
				alone[path] = max(alone[path], s.Value)
			}
		}
	}
	if len(alone) < minWitnesses {
		return false
	}
	slow, slowPorts := map[railPath][]float64{}, c.t.slowPorts(c.tests)
	for _, x := range c.tests {
		if x.direction != Both || x.pairs == 1 {
			continue
		}
		for _, s := range x.samples {
			path := railPath{pairOf(s.A, s.B), s.Rail}
			if straggler.SharedLink.Slow(s.Value, alone[path]) && !c.t.usesAny(s, slowPorts) {
				slow[path] = append(slow[path], s.Value)
			}
		}
	}
	fastByRail, slowByRail := make([][]float64, c.t.Rails), make([][]float64, c.t.Rails)
	for path, values := range slow {
		if len(values) > 1 {
			fastByRail[path.rail] = append(fastByRail[path.rail], alone[path])
			slowByRail[path.rail] = append(slowByRail[path.rail], median(values))
		}
	}
	for rail := range fastByRail {
		if len(fastByRail[rail]) > len(fastByRail[c.rail]) {
			c.rail = rail
		}
	}
	if len(fastByRail[c.rail]) < minWitnesses {
		return false
	}
	c.alone, c.bestAlone, c.together = median(fastByRail[c.rail]), slices.Max(fastByRail[c.rail]), median(slowByRail[c.rail])
	return true
}

// contended reports whether s is slow although both of its ports were faster in another test.
func (c *contention) contended(s Sample) bool {
	u := c.t.units(s)
	return straggler.SharedLink.Slow(s.Value, min(c.best[u[0]], c.best[u[1]], c.rate[s.Direction]))
}

// fast reports whether s is as fast as a healthy port.
func (c *contention) fast(s Sample) bool {
	return !straggler.PairBandwidth.Slow(s.Value, c.rate[s.Direction])
}

// lightLoadShare is the fraction of what the links carry that causes no contention, although pairs do not spread evenly over
// them (our choice).
const lightLoadShare = 0.25

// lightPairs returns how many pairs can run at once without contention.
func (c *contention) lightPairs() int {
	return max(1, int(float64(len(c.t.Nodes)/2)*c.together/c.alone*lightLoadShare+0.5))
}

// starvedShare is the fraction of its fair share of an uplink below which contention does not explain a slow pair (our choice).
const starvedShare = 0.5

// counts reports whether a sample of test x shows what its ports can do, whatever else ran.
func (c *contention) counts(x *roundTest, s Sample) bool {
	// Half of the margin keeps mild contention out of the level.
	if x.pairs <= c.lightPairs() || s.Value >= (1-sameLevelShare*straggler.PairBandwidth.Margin())*c.rate[s.Direction] {
		return true
	}
	if r := c.reach[s.Rail]; r.areApart(r.of[s.A], r.of[s.B]) {
		return true
	}
	if c.groups == nil || !c.groups.reliable {
		return false
	}
	a, b := c.groups.of[s.A], c.groups.of[s.B]
	if a < 0 || b < 0 {
		return false
	}
	return a == b || s.Value < min(c.groups.fairShare(a, s.Rail), c.groups.fairShare(b, s.Rail))*c.rate[s.Direction]*starvedShare
}

// withoutContention returns the table by which the nodes are judged: t without the samples that a shared link may
// have slowed.
func (c *contention) withoutContention() *Table {
	if c.slowAlone {
		return c.t
	}
	byNumber := map[int]*roundTest{}
	for i := range c.tests {
		byNumber[c.tests[i].samples[0].Test] = &c.tests[i]
	}
	view := *c.t
	view.uncontended, view.keepsGap = true, slices.ContainsFunc(c.reach, reach.hasGap)
	view.Bandwidth = slices.DeleteFunc(slices.Clone(c.t.Bandwidth), func(s Sample) bool {
		x := byNumber[s.Test]
		return x != nil && !c.counts(x, s)
	})
	return &view
}
