package pairs

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/record"
	"busbw/reports/stats"
)

// confirmations is how often a path must be slow when measured alone before it fails (our choice). Interference may hit one test,
// but hardly three.
const confirmations = 3

// maxUnconfirmedPaths is the most paths that are flagged after a single slow measurement each (our choice).
const maxUnconfirmedPaths = 4

// flagPaths flags slow routes between ports that are good with other partners.
func (l *locator) flagPaths() {
	var slow []*route
	routes := make([]*route, 0, len(l.routes))
	for i := range l.routes {
		r := &l.routes[i]
		if gapOf(l.partitions, r.a, r.b, r.rail) != nil {
			continue
		}
		us := l.t.units(Sample{A: r.a, B: r.b, Rail: r.rail, Direction: l.lv.Direction})
		if l.state[us[0]] != good || l.state[us[1]] != good {
			continue
		}
		routes = append(routes, r)
		if r.value() < l.lv.SlowPair {
			slow = append(slow, r)
			l.slowPaths[railPath{pairOf(r.a, r.b), r.rail}] = true
		}
	}
	slices.SortFunc(slow, func(x, y *route) int {
		return slices.Compare([]int{x.rail, x.a, x.b}, []int{y.rail, y.a, y.b})
	})
	before := map[*route]bool{}
	for _, r := range slow {
		before[r] = true
	}
	slow = l.flagUplinks(routes, slow)
	for _, r := range slow {
		delete(before, r)
	}
	l.goodRoutes = len(routes)
	for _, r := range routes {
		if r.value() < l.lv.SlowPair && !before[r] { // no uplink explains it
			l.slowRoutes = append(l.slowRoutes, r)
		}
		l.slowUnderLoad += stats.Bit(r.concurrent > 0 && r.concurrent < l.lv.SlowPair && !before[r])
	}
	l.bimodal = isBimodal(routes, l.lv.SlowPair)
	slow = l.flagPartlySlowPorts(routes, slow)
	// Both directions and all rails of a pair count as one path.
	flagged := map[indexPair]bool{}
	open := slices.Clone(slow)
	for _, r := range routes {
		if v := r.value(); v >= l.lv.SlowPair && v < l.lv.Slow { // below the limit, but close to the typical pair
			open = append(open, r)
		}
	}
	slow = slices.DeleteFunc(slow, l.hasEndAsSlow)
	once := slices.DeleteFunc(slices.Clone(slow), func(r *route) bool { return r.timesAlone > 0 })
	if len(once) > maxUnconfirmedPaths {
		// Chance may explain this many. Report only their number until they are measured again.
		l.report.Notes = append(l.report.Notes, fmt.Sprintf("%d paths were slow (%s) in a single measurement that was not repeated",
			len(once), l.lv.Label()))
		named := l.slowestSaved(once)
		slow = append(slices.DeleteFunc(slow, func(r *route) bool { return r.timesAlone == 0 }), named...)
		for _, r := range slices.DeleteFunc(once, func(r *route) bool { return slices.Contains(named, r) }) {
			l.report.Next = append(l.report.Next, l.t.probe(r.a, r.b, r.rail, l.lv.Direction))
		}
	}
	for _, r := range slow {
		p := pairOf(r.a, r.b)
		if _, done := flagged[p]; !done {
			flagged[p] = l.flagPath(p, slow)
		}
	}
	l.openRoutes = slices.DeleteFunc(open, func(r *route) bool { return flagged[pairOf(r.a, r.b)] })
}

// hasEndAsSlow reports whether one of a route's ports is no faster with any partner. That port lies at the threshold of the
// comparison, and the path is not to blame. For an absolute limit, see markPortsAtTheLimit.
func (l *locator) hasEndAsSlow(r *route) bool {
	ends := l.t.units(Sample{A: r.a, B: r.b, Rail: r.rail, Direction: l.lv.Direction})
	isFaster := func(m observation) bool { return m.value > (1+maxSideGap)*r.value() }
	isAsSlow := func(u int) bool { return len(l.observed[u]) > 1 && !slices.ContainsFunc(l.observed[u], isFaster) }
	return l.lv.SlowPair != l.lv.Absolute && slices.ContainsFunc(ends[:], isAsSlow)
}

// isBimodal reports whether the routes below odd form a level of their own, separated from the rest by a clear gap.
// They are then slow, however many they are, and not the tail of the noise.
func isBimodal(routes []*route, odd float64) bool {
	var fast []float64
	best := 0.0 // of the slow routes
	for _, r := range routes {
		if r.value() >= odd {
			fast = append(fast, r.value())
		} else {
			best = max(best, r.value())
		}
	}
	if len(fast) < minSamples || best == 0 {
		return false
	}
	return standsApart(slices.Min(fast)-best, median(fast), fast)
}

// flagPath flags one pair of nodes with all its slow routes. It returns false if the evidence is too weak.
func (l *locator) flagPath(p indexPair, slow []*route) bool {
	cu := Culprit{Kind: Path, Verdict: record.Warn, Confidence: record.ConfidenceMedium}
	dirs := map[indexPair]bool{}
	var vs []float64
	alone, clearlySlow := 0, false
	for _, r := range slow {
		if pairOf(r.a, r.b) != p {
			continue
		}
		dirs[indexPair{r.a, r.b}] = true
		vs = append(vs, r.value())
		alone = max(alone, r.timesAlone)
		clearlySlow = clearlySlow || l.singlePairEvidence().Slow(r.value(), l.lv.Typical)
		cu.Rails = l.t.railsOf(append(cu.Rails, r.rail)...)
		p := l.t.probe(r.a, r.b, r.rail, l.lv.Direction)
		p.repeat = r.timesAlone > 0 && r.timesAlone < confirmations
		cu.Try = append(cu.Try, p)
	}
	if alone < confirmations && !clearlySlow {
		// Among many pairs, some are slightly below the level by chance.
		l.report.Next = append(l.report.Next, cu.Try...)
		return false
	}
	from, to := p.a, p.b
	if len(dirs) == 1 && l.lv.Direction == OneWay {
		cu.Side = sends.String()
		for d := range dirs {
			from, to = d.a, d.b
		}
	}
	cu.Nodes = []string{l.t.Nodes[from], l.t.Nodes[to]}
	cu.GBps = median(vs)
	got, _ := formatDistinct(cu.GBps, l.lv.Slow)
	cu.Why = []string{fmt.Sprintf("%s (%.0f %% of the typical %s) between them, and both are fast with other nodes; slow means %s",
		got, 100*cu.GBps/l.lv.Typical, formatGBps(l.lv.Typical), l.lv.Reasoning)}
	if alone >= confirmations {
		cu.Verdict, cu.Confidence, cu.Try = record.Fail, record.ConfidenceHigh, nil
		cu.Why = append(cu.Why, fmt.Sprintf("also slow in %d measurements alone", alone))
	}
	l.flag(cu, nil)
	return true
}

// partlySlowShare is the fraction of its partners with which a port must be slow to be flagged instead of its paths
// (our choice).
const partlySlowShare = 0.2

// flagPartlySlowPorts flags ports that are slow with several partners and fast with others, as with one bad link of
// a bundle or one bad route. It returns the slow routes that remain.
func (l *locator) flagPartlySlowPorts(routes, slow []*route) []*route {
	if len(slow) < minPattern {
		return slow
	}
	measured, bad := map[port]map[int]bool{}, map[port]map[int]bool{}
	note := func(m map[port]map[int]bool, r *route) {
		for _, p := range []port{{r.a, r.rail}, {r.b, r.rail}} {
			if m[p] == nil {
				m[p] = map[int]bool{}
			}
			m[p][r.a+r.b-p.node] = true // the other end
		}
	}
	before := slow
	for _, r := range slow {
		note(bad, r)
	}
	for _, r := range routes {
		if len(bad[port{r.a, r.rail}]) >= minPattern || len(bad[port{r.b, r.rail}]) >= minPattern {
			note(measured, r)
		}
	}
	for n := range l.t.Nodes {
		for rail := range l.t.Rails {
			p := port{n, rail}
			if len(bad[p]) < minPattern || float64(len(bad[p])) < partlySlowShare*float64(len(measured[p])) {
				continue
			}
			var mine, rest []*route
			var vs []float64
			var try []Probe
			for _, r := range slow {
				if (r.a == n || r.b == n) && r.rail == rail {
					mine, vs = append(mine, r), append(vs, r.value())
					p := l.t.probe(r.a, r.b, r.rail, l.lv.Direction)
					p.repeat = r.timesAlone > 0
					if r.timesAlone < confirmations {
						try = append(try, p)
					}
				} else {
					rest = append(rest, r)
				}
			}
			if len(mine) < minPattern { // another port has explained them
				continue
			}
			if len(try) == len(mine) && l.couldBeChance(len(bad[p]), len(measured[p]), len(before)-len(mine),
				len(routes)-len(measured[p])) {
				continue
			}
			slow = rest
			cu := Culprit{Kind: l.t.portKind(), Nodes: []string{l.t.Nodes[n]}, Verdict: record.Warn, Confidence: record.ConfidenceLow,
				Rails: l.t.railsOf(rail), GBps: median(vs), Try: try, Why: []string{
					fmt.Sprintf("slow (%s, typical %s) with %d of %d partners and fast with the rest: "+
						"a bad route, one link of a bundle, or an intermittent fault",
						formatGBps(median(vs)), formatGBps(l.lv.Typical), len(bad[p]), len(measured[p])),
				}}
			l.flag(cu, nil)
		}
	}
	return slow
}

// maxChance is the significance level for a port that is slow with some partners (our choice).
const maxChance = 0.01

// couldBeChance reports whether some port of the cluster could be slow with this many partners by chance, given how
// many of the other routes are slow.
func (l *locator) couldBeChance(slow, partners, others, routes int) bool {
	p := float64(len(sidesOf(l.lv.Direction))*others) / float64(max(1, routes)) // a partner is slow if either direction is
	likely := float64(len(l.t.Nodes) * l.t.Rails)
	for i := range slow {
		likely *= p * float64(partners-i) / float64(i+1)
	}
	return likely > maxChance
}

// maxSavedPaths is the most paths that are flagged in measurements that cannot be repeated.
const maxSavedPaths = 12

// maxPCIeGBps is the bidirectional bandwidth of PCIe 5.0 x16. GPUs below it may be connected by a PCIe tree, whose
// paths differ by design.
const maxPCIeGBps = 128

// slowestSaved returns the routes of once that are flagged after one measurement although there are many. Saved
// measurements cannot be repeated, and must not pass for that reason.
func (l *locator) slowestSaved(once []*route) []*route {
	if !l.t.Saved || l.t.GPUs && l.lv.Absolute == 0 && l.lv.Typical < maxPCIeGBps {
		return nil
	}
	once = slices.DeleteFunc(slices.Clone(once), func(r *route) bool {
		return !l.singlePairEvidence().Slow(r.value(), l.lv.Typical)
	})
	slices.SortStableFunc(once, func(a, b *route) int { return cmp.Compare(a.value(), b.value()) })
	return once[:min(len(once), maxSavedPaths)]
}
