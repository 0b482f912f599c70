package pairs

import (
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// groupQuorum is the fraction of a group's ports or routes that must be slow for the group to be flagged as a whole (our choice).
const groupQuorum = 0.8

// beyondNoise is the fraction of the threshold below which noise is not an explanation (our choice).
const beyondNoise = 0.6

// severeShare is the fraction of the typical bandwidth below which a part is flagged even among few, noisy nodes (our choice). An
// example is a port that fell back to a hundredth of its rate.
const severeShare = 0.1

// locator holds the state of the analysis of one Direction.
type locator struct {
	t             *Table
	lv            Level
	onlyApart     bool // a port is slow only if it stands out, whatever the limit is
	state         []state
	observed      [][]observation
	explained     map[int]bool      // units that a culprit explains
	byLeafSwitch  map[int]bool      // units that a slow leaf switch explains
	slowPaths     map[railPath]bool // slow paths between good ports
	slowUplinks   []leafPair
	routes        []route
	partitions    []*partition
	earlier       []*partition // from the unidirectional samples; pairs across their gaps are left out here
	slowUnderLoad int          // routes that were slow while other pairs ran, whatever they reached alone
	goodRoutes    int          // routes between good ports
	bimodal       bool         // the slow ones among those form a level of their own
	slowRoutes    []*route     // slow routes between good ports that no uplink explains
	openRoutes    []*route     // routes between good ports that are below Level.Slow, and that no culprit explains
	sparse        bool         // too few pairs were measured for groups to be evident
	ambiguous     bool         // slow groups and slow nodes cannot be told apart
	report        *Report
}

// locate finds the culprits that stand out among the routes of one Direction.
func (t *Table) locate(lv Level, routes []route, before []*partition, few bool) *locator {
	c := &locator{
		t: t, sparse: few, earlier: before, lv: lv, onlyApart: true, routes: routes, report: &Report{},
		explained: map[int]bool{}, byLeafSwitch: map[int]bool{}, slowPaths: map[railPath]bool{},
	}
	if !t.uncontended || t.keepsGap {
		c.findPartitions()
	}
	if !t.uncontended && c.flagIfTooSparse() {
		return c
	}
	slow := c.slowLeafPairs()
	c.observed = t.observations(lv.Direction, func(s *Sample) bool {
		a, b := t.leaf(s.A), t.leaf(s.B)
		return gapOf(c.partitions, s.A, s.B, s.Rail) != nil || len(slow) > 0 && slow[leafPairOf(a, b)]
	})
	c.state = c.classify()
	if !lv.Relative {
		c.markPortsAtTheLimit()
	}
	if lv.Below {
		c.flagAllPairs()
		if len(c.unexplained(good)) == 0 {
			return c // no part is slower than the others
		}
	}
	c.flagGaps()
	c.flagLeaves()
	c.flagPorts()
	c.flagUndecided()
	c.flagPaths()
	c.proposeConfirmations()
	c.proposeWithinLeaves()
	if t.uncontended {
		c.proposeMeetingsAlone()
	}
	return c
}

// markPortsAtTheLimit marks the ports that miss the limit with one partner, and reach it with the others only through noise.
// Those partners are faster elsewhere, so no path is to blame. Unless repeats settle it, reportNoisyBelowLimit says so.
func (l *locator) markPortsAtTheLimit() {
	isFaster := func(m observation) bool { return m.value > (1+maxSideGap)*l.slow() }
	for u, met := range l.observed {
		misses, partners := false, map[int32]bool{}
		for _, m := range met {
			if slices.ContainsFunc(l.observed[m.partner], isFaster) {
				misses, partners[m.partner] = misses || m.value < l.slow() && m.value > (1-maxSideGap)*l.slow(), true
			}
		}
		if l.state[u] == good && misses && len(partners) > 1 && !slices.ContainsFunc(met, isFaster) {
			l.state[u] = bad
		}
	}
}

// flagNarrowMisses flags the ports that miss the limit, but are like the others. They are not measured again: a limit that
// lies among the healthy ports is missed by many, and no repeat finds a fault in them.
func (l *locator) flagNarrowMisses() {
	if l.lv.SlowPair == l.lv.Slow || l.ambiguous { // flagIfTooSparse has applied the limit
		return
	}
	l.onlyApart = false
	for u, s := range l.classify() {
		if l.state[u] == good {
			l.state[u] = s
		}
	}
	apart, next := len(l.report.Culprits), l.report.Next
	l.flagLeaves()
	l.flagPorts()
	l.flagUndecided()
	l.report.Next = next
	for i := range l.report.Culprits[apart:] {
		c := &l.report.Culprits[apart+i]
		c.Try, c.likeOthers = nil, true
	}
	l.openRoutes = slices.DeleteFunc(l.openRoutes, func(r *route) bool {
		ends := l.t.units(Sample{A: r.a, B: r.b, Rail: r.rail, Direction: l.lv.Direction})
		return l.state[ends[0]] != good || l.state[ends[1]] != good
	})
}

// slow returns the GB/s by which the units are classified.
func (l *locator) slow() float64 {
	if l.onlyApart {
		return l.lv.SlowPair
	}
	return l.lv.Slow
}

// minPattern is the least number of slow pairs, partners or nodes that form a pattern rather than separate faults (our choice).
const minPattern = 3

// maxSlowPathShare is the fraction of the routes between good ports that may be slow before noise is the likelier cause
// (our choice).
const maxSlowPathShare = 0.05

// isOften reports whether over a fifth of all measurements are exceptions, which is more than occasional interference
// explains (our choice).
func isOften(exceptions, all int) bool { return 5*exceptions > all }

// consistent reports whether a set of slow parts explains the samples. If many routes between good ports are slow,
// or slow ports are often fast, the noise is larger than estimated.
func (l *locator) consistent() bool {
	distinct := map[indexPair]bool{}
	for _, r := range l.slowRoutes {
		distinct[pairOf(r.a, r.b)] = true
	}
	if len(distinct) >= minPattern && float64(len(l.slowRoutes)) > maxSlowPathShare*float64(l.goodRoutes) && !l.bimodal {
		return false
	}
	// so much interference that repeating proves little
	if l.slowUnderLoad >= minPattern && isOften(l.slowUnderLoad, l.goodRoutes) && !l.bimodal && len(l.partitions) == 0 {
		return false
	}
	flagged, erratic := 0, 0
	for u, s := range l.state {
		if s != bad {
			continue
		}
		flagged++
		together := sliceutil.Filter(l.withGoodPartners([]int{u}), func(m observation) bool { return !m.alone })
		fast := sliceutil.Count(together, func(m observation) bool { return m.value >= l.slow() })
		erratic += stats.Bit(isOften(fast, len(together)))
	}
	return !isMost(erratic, flagged)
}

// reportNoisyBelowLimit is for ports with samples both above and below the limit. It replaces their culprits by the
// one certain fact: some pairs are below the limit.
func (l *locator) reportNoisyBelowLimit() {
	l.report.Culprits = slices.DeleteFunc(l.report.Culprits, func(cu Culprit) bool { return cu.GBps > beyondNoise*l.lv.Slow })
	var vs []float64
	in := make([]bool, len(l.t.Nodes))
	for i := range l.routes {
		if r := &l.routes[i]; r.value() < l.lv.Absolute {
			vs = append(vs, r.value())
			in[r.a], in[r.b] = true, true
		}
	}
	if len(vs) == 0 {
		return
	}
	cu := Culprit{Kind: Undecided, Verdict: record.Warn, Confidence: record.ConfidenceLow, GBps: median(vs), Why: []string{
		fmt.Sprintf("%d of %d pairs are below the limit of %s, but the same nodes reach it with other partners",
			len(vs), len(l.routes), formatGBps(l.lv.Absolute)),
		"the measurements are noisy: there is other traffic or load, or the tests are too short",
	}}
	for n, is := range in {
		if is {
			cu.Nodes = append(cu.Nodes, l.t.Nodes[n])
		}
	}
	l.flag(cu, nil)
}

// unexplained returns the units in one of the given states that no culprit explains yet.
func (l *locator) unexplained(states ...state) (us []int) {
	for u, s := range l.state {
		if slices.Contains(states, s) && !l.explained[u] {
			us = append(us, u)
		}
	}
	return us
}

// flag adds a culprit that explains units. It lowers the verdict if the level is noisy or rests on few nodes.
func (l *locator) flag(cu Culprit, units []int) {
	for _, u := range units {
		l.explained[u] = true
	}
	cu.Want, cu.Direction, cu.OneMachine, cu.GPUs = l.lv.Slow, l.lv.Direction, l.t.OneMachine, l.t.GPUs
	cu.undirected = l.t.Undirected
	if l.lv.Noisy && (l.lv.Absolute == 0 || l.lv.Below) && cu.Kind != All &&
		(cu.GBps > beyondNoise*l.lv.Slow || l.lv.TooFewNodes() && cu.GBps > severeShare*l.lv.Typical) {
		cu.downgrade("the measurements of all nodes are too noisy for a verdict")
	}
	if l.lv.tentative {
		cu.downgrade("so few pairs can differ this much by chance")
	}
	if l.lv.TooFewNodes() {
		cu.Confidence = record.ConfidenceLow
		if cu.Verdict != record.Unknown {
			cu.Verdict = record.Warn
		}
		if l.t.OneMachine {
			cu.Verdict = record.Unknown // the workers compete for CPUs, so such differences come and go
		}
		cu.Why = append(cu.Why, fmt.Sprintf("a comparison among fewer than %d nodes is weak evidence; set a limit with --min",
			minNodes))
	}
	if cu.Kind == Uplink {
		cu.Members = l.leafMembers(cu.leaves)
	}
	l.report.Culprits = append(l.report.Culprits, cu)
}

// flagAllPairs reports that the whole cluster is below its limit.
func (l *locator) flagAllPairs() {
	typical, limit := formatDistinct(l.lv.Typical, l.lv.Absolute)
	if l.lv.source != "" {
		limit += " (" + l.lv.source + ")"
	}
	l.flag(Culprit{Kind: All, Verdict: record.Fail, Confidence: record.ConfidenceHigh, GBps: l.lv.Typical, Why: []string{
		fmt.Sprintf("the typical pair reaches %s %s, and the limit is %s", typical, l.lv.Label(), limit),
	}}, nil)
	l.report.Culprits[len(l.report.Culprits)-1].Want = l.lv.Absolute
}

// nodesOf returns the distinct nodes of the units.
func (l *locator) nodesOf(us []int) (ns []int) {
	for _, u := range us {
		if n, _, _ := l.t.splitUnit(u); !slices.Contains(ns, n) {
			ns = append(ns, n)
		}
	}
	return ns
}
