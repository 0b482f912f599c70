package drift

import (
	"math"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats/straggler"
)

// A port that is slow at times slows the collectives in some rounds, and its own pair tests in others. Their intervals then do not
// coincide, so this file compares how much each has lost.

// These thresholds are our choice.
const (
	// edgeRounds is by how many rounds a port's spell may miss the slowdown that it explains.
	edgeRounds = 2
	// maxStandardErrors is by how much the mean losses of the collectives and of the ports can differ by chance.
	maxStandardErrors = 3
)

// portRates holds, by round, the lowest fraction of its best rate that any flagged port had in one direction.
type portRates struct {
	all      map[int]float64
	unshared map[int]float64 // only on paths that can reach that rate; a shared link would hide a loss, or look like one
}

// ratesOfPorts returns the rates of the ports among the parts, while they send or receive.
func (l *Log) ratesOfPorts(parts []slowPart, sends bool) portRates {
	worst := map[portSide]float64{} // the rate for which a port was flagged
	for _, p := range parts {
		for _, rail := range p.rails {
			if !p.ofPaths {
				keepLowest(worst, portSide{slices.Index(l.nodes, p.node), rail, sends}, lowestShare(p.intervals))
			}
		}
	}
	transfers := map[portSide][]sample{}
	for _, s := range l.samplesOf(len(l.kinds) - 1) {
		for _, port := range s.ends() {
			if worst[port] > 0 {
				s.alone, s.needsRepeat = 0, false // the collectives ran under load too
				transfers[port] = append(transfers[port], s)
			}
		}
	}
	rates := portRates{map[int]float64{}, map[int]float64{}}
	for port, samples := range transfers {
		best := quantile(sliceutil.Map(samples, func(s sample) float64 { return s.seconds }), pathQuantile)
		for i, ofPath := range relativeTimes(samples) {
			round, rate := samples[i].round, best/samples[i].seconds
			keepLowest(rates.all, round, max(rate, worst[port]))
			if usualRate := rate * ofPath; !straggler.SharedLink.Slow(usualRate, 1) {
				keepLowest(rates.unshared, round, max(rate, worst[port]))
			}
		}
	}
	return rates
}

func keepLowest[K comparable](lowest map[K]float64, key K, value float64) {
	if old, ok := lowest[key]; !ok || value < old {
		lowest[key] = value
	}
}

// lowestShare returns the fraction of its rate that something kept in the worst of the intervals.
func lowestShare(intervals []SlowInterval) float64 {
	share := 1.0
	for _, x := range intervals {
		share = min(share, 1/x.Factor)
	}
	return share
}

// explain reports whether the ports lost as much as a series of times did while it was slow: at worst, and on average. A second
// fault that is deeper, comes at another time, or lasts between the ports' spells is not explained.
func (p portRates) explain(series []float64, when []SlowInterval) bool {
	from, to, lowest := when[0].From, when[len(when)-1].To, 1.0
	for round := from - edgeRounds; round < to+edgeRounds; round++ {
		if rate, ok := p.all[round]; ok {
			lowest = min(lowest, rate)
		}
	}
	if straggler.SinglePair.Slow(lowestShare(when), lowest) {
		return false
	}
	best := quantile(slices.DeleteFunc(slices.Clone(series), math.IsNaN), pathQuantile)
	var excess []float64 // what the series lost beyond the ports, and beyond noise
	for round := from; round < to; round++ {
		if rate, ok := p.unshared[round]; ok && !math.IsNaN(series[round]) {
			excess = append(excess, rate-best/series[round]-straggler.Drift.Margin()/2)
		}
	}
	return !hasPositiveMean(excess)
}

// hasPositiveMean reports whether the mean of v is too far above 0 for chance.
func hasPositiveMean(v []float64) bool {
	n, mean, squares := float64(len(v)), 0.0, 0.0
	for _, x := range v {
		mean += x / n
	}
	for _, x := range v {
		squares += (x - mean) * (x - mean)
	}
	return n > 1 && mean > maxStandardErrors*math.Sqrt(squares/(n-1)/n)
}

// markIfOfPorts sets OfPorts in the finding of a slowdown between nodes that has no part, if ports among the parts explain it.
func (l *Log) markIfOfPorts(f *Finding, s slowdown, parts []slowPart) {
	if f.Part != "" || f.Inside || len(parts) == 0 {
		return
	}
	f.OfPorts = slices.ContainsFunc([]bool{true, false}, func(sends bool) bool {
		ports := l.ratesOfPorts(parts, sends)
		return len(ports.all) > 0 && sliceutil.All(s.what, func(group string) bool { return ports.explain(l.groupSeries(group), s.when) })
	})
}
