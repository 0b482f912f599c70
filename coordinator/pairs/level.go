package pairs

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/conclusion"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// Limits are the absolute bandwidths that every pair must reach.
type Limits struct {
	GBps     float64 // in one direction; 0 if unknown
	BothGBps float64 // per direction while both run; 0 if unknown
	Source   string  // where the limits come from
	OfPort   bool    // GBps is a share of one port's rate, so rails that use a port at the same time divide it
	// OfSmallBoard means that GBps is for a board without NVSwitch, which only the values themselves suggest.
	OfSmallBoard bool
	// OfMedians means that the limits were learned from the median time of a message.
	OfMedians bool
	// QueuePairs is the number per connection with which the source measured; 0 if it states none.
	QueuePairs int
	// Oversubscription is the highest acceptable ratio of a group's ports to its uplink; 0 if none is expected.
	Oversubscription float64
	// Tested is the path on which another test judges the ports, if any.
	Tested conclusion.Path
	// Shared has the shared links that another test has found, or is nil. The pairs avoid them, and do not survey them again.
	Shared *Sharing
	// LineGBps is the line rate of interfaces for which no source has a limit; 0 if unknown. Nodes pass by reaching it.
	LineGBps float64
	// Slots has the NICs with other limits.
	Slots []SlotLimits
	// UnlikeRails means that the port of a rail is unknown, and that the slots differ, or that GPUs share a port and may be
	// at different distances from it. No two rails are then compared.
	UnlikeRails bool
}

// limit returns the limit for the samples of direction w. Either limit applies to values without a direction. The
// bidirectional limit also applies to a table with only unidirectional samples, which should be at least as fast.
func (t *Table) limit(w Direction, l Limits) float64 {
	if rails := float64(t.railsPerPort()); l.OfPort {
		l.GBps, l.BothGBps = l.GBps/rails, l.BothGBps/rails
	}
	switch {
	case w == Both && t.Undirected:
		return cmp.Or(l.BothGBps, l.GBps)
	case w == Both:
		return l.BothGBps
	case !slices.ContainsFunc(t.Bandwidth, func(s Sample) bool { return s.Direction == Both }):
		return cmp.Or(l.GBps, l.BothGBps)
	}
	return l.GBps
}

const (
	// minNodes is the smallest cluster whose nodes can be judged against each other without an absolute limit (our choice).
	minNodes = 5
	// maxTrustedMargin is the widest margin at which a level still certifies nodes as healthy (our choice).
	maxTrustedMargin = 0.25
	// maxLevelGap is the fraction by which healthy pairs may be slower than others. It is our choice: the NCCL pair tables of
	// github.com/xxrjun/nccl-tests-cluster have two levels that are 5 to 17 % apart, probably within and between switches.
	maxLevelGap = 0.2
	// healthyShare is the fraction of the median port's best bandwidth from which a sample counts towards the level.
	healthyShare = 1 - maxLevelGap
)

// Level is the typical bandwidth of one Direction and the threshold for slow. Bandwidths are in GB/s.
type Level struct {
	Direction  Direction `json:"way"`
	Rails      []int     `json:"rails,omitempty"` // absent if all rails have the same limits
	Samples    int       `json:"samples"`
	Typical    float64   `json:"typical_gb_per_s"`           // median of the healthy samples
	Noise      float64   `json:"noise_gb_per_s"`             // robust standard deviation
	Slow       float64   `json:"slow_gb_per_s"`              // threshold for a port
	SlowPair   float64   `json:"odd_gb_per_s"`               // threshold for a single pair, whose noise must not flag a path
	Absolute   float64   `json:"limit_gb_per_s,omitempty"`   // absolute limit; 0 if there is none
	Relative   bool      `json:"relative"`                   // nodes are also judged against each other
	Below      bool      `json:"typical_is_below,omitempty"` // the typical pair is below the limit
	Noisy      bool      `json:"noisy,omitempty"`            // the samples are too noisy to judge nodes against each other
	Reasoning  string    `json:"slow_is"`                    // describes the threshold Slow
	singlePair string    // describes the threshold for one pair, if a pair lies between the two
	source     string    // of the absolute limit
	margin     float64   // fraction below Typical from which a sample is slow
	upper      float64   // median of the pairs against which Typical would be slow; NaN if there are none
	fewNodes   bool      // too few nodes were measured to tell a slow one from chance
	tentative  bool      // the level leaves out a node whose few pairs may be slow by chance
	undirected bool      // see Table.Undirected
	oneMachine bool      // see Table.OneMachine
}

// Label returns the direction of the level in words, or "per pair" if its values have no direction, and its rails if any.
func (lv Level) Label() string {
	if lv.Rails != nil {
		return lv.Direction.label(lv.undirected) + " on rail " + formatInts(lv.Rails)
	}
	return lv.Direction.label(lv.undirected)
}

// limitQuorum is the fraction of the ports that must reach a limit for the level to be sought among them (our choice).
const limitQuorum = 0.2

// findLevel returns the level of direction w, or false if it has no samples. The healthy samples may be a minority. A
// port's best sample shows what the port can do, so the level is sought near the median of those.
func (t *Table) findLevel(w Direction, l Limits) (Level, bool) {
	best := make([]float64, len(t.Nodes)*t.Rails*int(numSides))
	all := make([]float64, 0, len(t.Bandwidth))
	for i := range t.Bandwidth {
		s := &t.Bandwidth[i]
		if s.Direction != w {
			continue
		}
		all = append(all, s.Value)
		for _, u := range t.units(*s) {
			best[u] = max(best[u], s.Value)
		}
	}
	if len(all) == 0 {
		return Level{}, false
	}
	portBests := slices.DeleteFunc(slices.Clone(best), func(gbps float64) bool { return gbps == 0 })
	slices.Sort(portBests)
	around := portBests[len(portBests)/2]
	nodes, limit := t.measuredNodes(), t.limit(w, l)
	if at, _ := slices.BinarySearch(portBests, limit); around < limit &&
		float64(len(portBests)-at) >= max(minSamples, limitQuorum*float64(len(portBests))) {
		// the other ports are slow or had no partner in their group
		around = portBests[(at+len(portBests))/2]
	}
	healthy := slices.DeleteFunc(slices.Clone(all), func(v float64) bool { return v < healthyShare*around })
	healthy = t.standardLevel(w, topLevel(healthy, around), best, limit)
	isSmallSet := limit == 0 && nodes < minNodes
	mayBeChance := isSmallSet && !t.isWellSupported(w, healthy, len(all)) && !t.isTwoPairsOfNodes()
	if mayBeChance {
		// Among so few samples the best ones may be chance, so use all that worked.
		if worked := slices.DeleteFunc(slices.Clone(all), func(v float64) bool { return v <= FailedGBps }); len(worked) > 0 {
			healthy = worked
		}
	}
	if most := portBests[(len(portBests)-1)/2]; median(healthy) < limit && most >= limit && !t.OneMachine {
		// A third of the ports take part in most pairs. If only they miss the limit, the others are the level.
		if others := t.samplesAmong(w, best, limit); median(others) >= limit {
			healthy = others
		}
	}
	tentative := false
	if isSmallSet && !t.OneMachine { // workers that compete for CPUs differ by chance
		s, ok := t.splitSlowNode(w)
		if mayBeChance && t.hasOnlyRailsAsPeers() {
			s, ok = t.splitSlowRails(w)
		}
		if ok {
			healthy, tentative = s.others, s.couldBeChance()
		}
	}
	lv := Level{Direction: w, Rails: t.onlyRails, Samples: len(all), Typical: median(healthy), Absolute: limit}
	lv.undirected, lv.tentative = t.Undirected, tentative
	lv.Noise = stdDev(healthy, lv.Typical)
	lv.Below = lv.Absolute > 0 && lv.Typical < lv.Absolute
	lv.fewNodes, lv.oneMachine, lv.source = nodes < minNodes, t.OneMachine, l.Source
	lv.Relative = !lv.fewNodes || lv.Absolute == 0
	lv.setMargin(straggler.PairBandwidth.NoisyMargin(lv.Noise / lv.Typical))
	if t.arePortsTested(l) {
		lv.fewNodes = lv.fewNodes && t.OneMachine // the wide margin allows for chance
		lv.setMargin(max(lv.margin, maxLevelGap))
	}
	return lv, true
}

// isWellSupported reports whether a level holds many of all samples, or most routes. Slow pairs are measured again, so
// they can have most of the samples.
func (t *Table) isWellSupported(w Direction, level []float64, samples int) bool {
	if isAtLeastHalf(len(level), samples) && len(level) >= minSamples {
		return true
	}
	routes := t.routes(w)
	return isMost(len(valuesFrom(routes, slices.Min(level))), len(routes))
}

// arePortsTested reports whether another test judges the ports of t. A pair is then slow only if its place in the fabric
// cannot explain it. A test over TCP says nothing about RDMA ports, such as those of EFA.
func (t *Table) arePortsTested(l Limits) bool {
	return l.Tested == conclusion.OverRDMA || l.Tested == conclusion.OverTCP && t.overTCP
}

// standardLevel returns the bandwidths against which pairs are judged: upper, or a second level within maxLevelGap below it.
// The upper one is the standard only if most pairs of the two reach it, or if the lower one misses the limit. It counts
// routes instead of samples, because slow pairs are measured again. best is the highest bandwidth of each unit.
func (t *Table) standardLevel(w Direction, upper, best []float64, limit float64) []float64 {
	routes, lowest, cut := t.routes(w), healthyShare*median(upper), slices.Min(upper)
	// RDMA writes keep a link full at any distance, so a port that is slow with every partner is slow itself, and forms no level.
	routes = slices.DeleteFunc(routes, func(r route) bool {
		u := t.units(Sample{A: r.a, B: r.b, Rail: r.rail, Direction: w})
		return t.streamed && min(best[u[0]], best[u[1]]) < cut
	})
	both := valuesFrom(routes, straggler.PairBandwidth.Limit(lowest)) // a level at the lowest has values below that
	lower := slices.DeleteFunc(slices.Clone(both), func(v float64) bool { return v >= cut })
	if len(lower) == 0 || isMost(len(both)-len(lower), len(both)) || median(lower) < max(lowest, limit) {
		return upper
	}
	return lower
}

// Notes gives both levels if the typical pair is the lower of two.
func (lv Level) Notes() []string {
	isLower := lv.Typical < lv.upper && lv.Typical >= healthyShare*lv.upper
	if !isLower || lv.oneMachine || lv.Below {
		return nil
	}
	typical, upper := formatDistinct(lv.Typical, lv.upper)
	note := fmt.Sprintf("%s: the typical pair reaches %s, and some reach %s, perhaps because they share a switch",
		lv.Label(), typical, upper)
	if lv.Absolute == 0 {
		note += "; it takes a limit (--min, --min-both) to judge the lower level"
	}
	return []string{note}
}

// samplesAmong returns the bandwidths of direction w between the units whose best reaches lowest.
func (t *Table) samplesAmong(w Direction, best []float64, lowest float64) (gbps []float64) {
	for _, s := range t.Bandwidth {
		if u := t.units(s); s.Direction == w && min(best[u[0]], best[u[1]]) >= lowest {
			gbps = append(gbps, s.Value)
		}
	}
	return gbps
}

// topLevel returns the upper of two clearly separated levels in v, such as pairs within and between groups. If
// there is only one level, it returns all values.
func topLevel(v []float64, around float64) []float64 {
	s := slices.Clone(v)
	slices.Sort(s)
	for i := len(s) - 1; i > 0; i-- {
		mayBeLevel := s[i] <= around && len(s)-i >= minSamples-1 // the values above the median port's best are not a level of their own
		gap := s[i] - s[i-1]
		if mayBeLevel && standsApart(gap, around, s[i:]) && standsApart(gap, around, s[:i]) {
			return s[i:]
		}
	}
	return aboveValley(s, around)
}

// aboveValley is topLevel for many values, where some always lie between the levels. It cuts at a valley of the
// histogram. s must be sorted.
func aboveValley(s []float64, around float64) []float64 {
	// These are our choice. Widths and positions are fractions of around.
	const (
		half                        = 0.0075 // half width of a histogram window
		lowestValley, highestValley = 0.82, 0.97
		highestPeak                 = 1.05
		minPeakValues               = 20
		minPeakToValley             = 10
	)
	count := func(x float64) int {
		from, _ := slices.BinarySearch(s, (x-half)*around)
		to, _ := slices.BinarySearch(s, (x+half)*around)
		return to - from
	}
	peak := func(from, to float64) (most int) {
		for x := from; x <= to; x += half {
			most = max(most, count(x))
		}
		return most
	}
	for x := highestValley; x > lowestValley; x -= half {
		if low := min(peak(x+2*half, highestPeak), peak(healthyShare, x-2*half)); low >= minPeakValues && minPeakToValley*count(x) <= low {
			cut, _ := slices.BinarySearch(s, x*around)
			return s[cut:]
		}
	}
	return s
}

// setMargin sets the fraction below the typical value from which a sample is slow, and derives the thresholds.
func (lv *Level) setMargin(share float64) {
	share = min(share, maxMargin)
	lv.margin = share
	relative := lv.Typical * (1 - share)
	lv.SlowPair, lv.Slow = relative, relative
	lv.Reasoning = fmt.Sprintf("more than %.0f %% below the typical %s", 100*share, formatGBps(lv.Typical))
	switch {
	case !lv.Relative && lv.Below && !lv.oneMachine: // all miss the limit, so only a large loss sets a port apart
		loss := max(share, maxTrustedMargin)
		lv.SlowPair, lv.Slow = lv.Typical*(1-loss), lv.Typical*(1-loss)
		lv.Reasoning = fmt.Sprintf("more than %.0f %% below the typical %s", 100*loss, formatGBps(lv.Typical))
	case !lv.Relative:
		lv.SlowPair, lv.Slow = lv.Absolute, lv.Absolute
		lv.Reasoning = fmt.Sprintf("below the limit of %s (%s); fewer than %d nodes cannot be judged against each other",
			formatGBps(lv.Absolute), lv.source, minNodes)
	case lv.Below: // nodes are judged against each other; a separate culprit says that all are below the limit
	case lv.Absolute > 0 && lv.Absolute > relative:
		lv.Slow = lv.Absolute
		lv.Reasoning = fmt.Sprintf("below the limit of %s (%s)", formatGBps(lv.Absolute), lv.source)
	}
	lv.Noisy = lv.Relative && share > maxTrustedMargin
	if lv.Noisy && lv.Absolute > 0 && !lv.Below {
		lv.SlowPair, lv.Slow = lv.Absolute, lv.Absolute
		lv.Reasoning = fmt.Sprintf("below the limit of %s (%s); the measurements are too noisy to compare nodes",
			formatGBps(lv.Absolute), lv.source)
	}
}

// TooFewNodes reports whether the level rests on fewer than five nodes and has no absolute limit.
func (lv *Level) TooFewNodes() bool { return lv.Absolute == 0 && lv.fewNodes }

// measuredNodes returns the number of nodes that have samples.
func (t *Table) measuredNodes() (n int) {
	seen := make([]bool, len(t.Nodes))
	for i := range t.Bandwidth {
		for _, k := range [2]int{t.Bandwidth[i].A, t.Bandwidth[i].B} {
			n += stats.Bit(!seen[k])
			seen[k] = true
		}
	}
	return n
}

// median returns the upper median of v (see [straggler.Upper]). It does not modify v.
func median(v []float64) float64 { return straggler.PairBandwidth.Typical(v) }

// sameLevelShare is the fraction of the margin for a straggler within which two bandwidths belong to one level (our choice).
const sameLevelShare = 0.5

// standsApart reports whether a gap between two sets of bandwidths makes them two levels: it is wide against the noise
// of one set, and at least half of the margin for a straggler.
func standsApart(gap, typical float64, set []float64) bool {
	e := straggler.PairBandwidth
	return gap > sameLevelShare*e.Margin()*typical && gap > e.Deviations()*stdDev(set, median(set))
}

// minSamples is the least number of samples whose median absolute deviation estimates their noise (our choice). That of three
// samples with one outlier is almost 0.
const minSamples = 5

// stdDev returns a robust standard deviation. For fewer than minSamples values it divides their range by the
// expected range of as many standard normal values (d2 of control charts).
func stdDev(v []float64, middle float64) float64 {
	if len(v) < minSamples {
		d2 := [minSamples]float64{1, 1, 1.128, 1.693, 2.059}
		return (slices.Max(v) - slices.Min(v)) / d2[len(v)]
	}
	return straggler.PairBandwidth.Noise(v, middle)
}

// Source returns where the limit Absolute comes from.
func (lv *Level) Source() string { return lv.source }
