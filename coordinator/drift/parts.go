package drift

import (
	"fmt"
	"math"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/stats"
	"busbw/reports/straggler"
)

// sample is the time per byte of one transfer.
type sample struct {
	round, a, b, rail int // data goes from a to b
	seconds           float64
	kind              int // index in Log.kinds
}

// portSide is one side of a port of a node.
type portSide struct {
	node, rail int
	sends      bool
}

// slowPart is a node, port or path that was slow.
type slowPart struct {
	what      string
	node      string // "" for a path
	intervals []SlowInterval
	pValue    float64 // probability of this many slow rounds for a healthy part
}

// maxSlowParts is the most slow parts that are looked for.
const maxSlowParts = 8

// findSlowParts returns the nodes, ports and paths that were slow at some time, according to find. A slow part
// makes each of its partners look slow occasionally. So the most consistently slow part is taken first, and its
// transfers are marked in gone and ignored from then on.
func findSlowParts(nodes []string, all []sample, gone []bool, rounds int, find func([]float64) []SlowInterval) (out []slowPart) {
	ratio := relativeTimes(all)
	of := map[portSide][]int{}
	var ends []portSide
	rails := 0
	for i, s := range all {
		rails = max(rails, s.rail+1)
		for _, e := range []portSide{{s.a, s.rail, true}, {s.b, s.rail, false}} {
			if of[e] == nil {
				ends = append(ends, e)
			}
			of[e] = append(of[e], i)
		}
	}
	series := func(samples []int) []float64 {
		v := make([]float64, rounds)
		for i := range v {
			v[i] = math.NaN()
		}
		for _, i := range samples {
			if r := all[i].round; !gone[i] && !(v[r] < ratio[i]) {
				v[r] = ratio[i] // the best of the round
			}
		}
		return v
	}
	found := map[portSide][]SlowInterval{} // cached until a transfer of the port is marked
	for range maxSlowParts {
		var worst portSide
		most := 0.0
		for _, e := range ends {
			if _, known := found[e]; !known {
				found[e] = find(series(of[e]))
			}
			if len(found[e]) == 0 {
				continue
			}
			if w := slownessScore(series(of[e]), found[e]); w > most {
				worst, most = e, w
			}
		}
		if most == 0 {
			break
		}
		intervals := found[worst]
		var slow []portSide // sides of the same node that were slow at the same time
		whole := true
		for _, e := range ends {
			if e.node != worst.node {
				continue
			}
			if e == worst || slowDuring(series(of[e]), intervals) {
				slow = append(slow, e)
			} else {
				whole = false
			}
		}
		pValue := poissonP(all, ratio, worst.node, series(of[worst]), intervals)
		partners := map[int]bool{}
		for _, e := range slow {
			for _, i := range of[e] {
				if within(all[i].round, intervals) && !gone[i] {
					gone[i] = true
					partners[all[i].a+all[i].b-e.node] = true
					delete(found, portSide{all[i].a, all[i].rail, true})
					delete(found, portSide{all[i].b, all[i].rail, false})
				}
			}
		}
		b := slowPart{what: partName(nodes[worst.node], slow, whole, rails), node: nodes[worst.node],
			intervals: intervals, pValue: pValue}
		if len(partners) == 1 {
			for p := range partners {
				c := pairs.Culprit{Kind: pairs.Path, Nodes: []string{nodes[min(p, worst.node)], nodes[max(p, worst.node)]}}
				b.what, b.node = string(c.Kind)+" "+c.Subject(), ""
			}
		}
		out = append(out, b)
	}
	return out
}

// relativeTimes returns the time of each transfer relative to the typical time of its path, or of all paths if its
// own has few samples.
func relativeTimes(all []sample) []float64 {
	type way struct{ a, b, rail int }
	by := map[way][]float64{}
	var every []float64
	for _, s := range all {
		k := way{s.a, s.b, s.rail}
		by[k], every = append(by[k], s.seconds), append(every, s.seconds)
	}
	typical, any := map[way]float64{}, stats.Median(every)
	for k, v := range by {
		typical[k] = any
		if len(v) >= minBaselineRounds/2 {
			slices.Sort(v)
			typical[k] = v[len(v)/10] // not the median: the path may have been slow half of the time
		}
	}
	out := make([]float64, len(all))
	for i, s := range all {
		out[i] = s.seconds / typical[way{s.a, s.b, s.rail}]
	}
	return out
}

// slownessScore rates how slow a series is in the intervals. Consistency weighs most.
func slownessScore(v []float64, intervals []SlowInterval) float64 {
	base, in := splitByIntervals(v, intervals)
	if len(in) == 0 || len(base) == 0 {
		return 0
	}
	typical, sum, slow := stats.Median(base), 0.0, 0
	for _, x := range in {
		if x > typical*(1+straggler.Drift.Margin()/2) {
			slow++
		}
		sum += math.Log(max(x/typical, 1))
	}
	share := float64(slow) / float64(len(in))
	return share * share * share * sum
}

// slowDuring reports whether v was also slow in the intervals.
func slowDuring(v []float64, intervals []SlowInterval) bool {
	base, in := splitByIntervals(v, intervals)
	return len(in) > 0 && len(base) > 0 && stats.Median(in)/stats.Median(base) > 1+(intervals[0].Factor-1)/2
}

// splitByIntervals returns the values outside and inside the intervals.
func splitByIntervals(v []float64, intervals []SlowInterval) (base, in []float64) {
	for i, x := range v {
		switch {
		case math.IsNaN(x):
		case within(i, intervals):
			in = append(in, x)
		default:
			base = append(base, x)
		}
	}
	return base, in
}

func within(round int, intervals []SlowInterval) bool {
	return slices.ContainsFunc(intervals, func(s SlowInterval) bool { return round >= s.From && round < s.To })
}

// partName names the slow part of a node as busbw pairs does.
func partName(node string, slow []portSide, whole bool, rails int) string {
	c := pairs.Culprit{Kind: pairs.Node, Nodes: []string{node}}
	if !whole {
		c.Kind = pairs.Port
		var sends, receives bool
		for _, e := range slow {
			sends = sends || e.sends
			receives = receives || !e.sends
			if rails > 1 && !slices.Contains(c.Rails, e.rail) {
				c.Rails = append(c.Rails, e.rail)
			}
		}
		slices.Sort(c.Rails)
		switch {
		case sends && !receives:
			c.Side = pairs.Sending
		case receives && !sends:
			c.Side = pairs.Receiving
		}
	}
	return fmt.Sprintf("%s %s", c.Kind, c.Subject())
}

// poissonP returns the probability of as many slow rounds as v has in the intervals, at the rate seen in pairs
// without that node. If all pairs are occasionally slow, as on busy machines, no part is flagged.
func poissonP(all []sample, ratio []float64, node int, v []float64, intervals []SlowInterval) float64 {
	least := math.Inf(1) // threshold for a slow round: at least half of the slowdown
	for _, s := range intervals {
		least = min(least, max(straggler.DriftSpike.Limit(1), 1+(s.Factor-1)/2))
	}
	slow, others := 1.0, 2.0 // a prior of one in two, so that the rate is never 0
	for i, s := range all {
		if s.a != node && s.b != node {
			others++
			if ratio[i] > least {
				slow++
			}
		}
	}
	base, in := splitByIntervals(v, intervals)
	if others == 2 {
		return 0 // nothing to compare with
	}
	mean := slow / others * float64(len(base)+len(in))
	less, term := 0.0, math.Exp(-mean)
	for k := range len(in) {
		less += term
		term *= mean / float64(k+1)
	}
	return 1 - less
}
