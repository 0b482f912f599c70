package drift

import (
	"maps"
	"math"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// insideSeries holds each node's time in every round, for the largest collective within the nodes.
type insideSeries struct {
	test    insideTest
	group   string
	seconds map[string][]float64 // by node; NaN if not measured
}

type insideTest struct {
	op, algorithm, engine, memory string
	bytes                         int64
}

// add records a result if it is of that collective, or of a larger one.
func (s *insideSeries) add(round int, r *record.Result) {
	isByNode := r.Scope == record.IntraScope && r.Groups == len(r.Hosts) && r.Ranks > 0 && len(r.RankP50) == r.Ranks*r.Groups
	if !isByNode || r.Bytes <= maxSmallBytes || r.OneMachine { // workers of one machine slow each other down
		return
	}
	test := insideTest{r.Op, r.Algorithm, r.Engine, r.Memory, r.Bytes}
	if r.Bytes > s.test.bytes {
		*s = insideSeries{test: test, group: groupOf(*r), seconds: map[string][]float64{}}
	}
	if test != s.test {
		return
	}
	for g, node := range r.Hosts {
		series := s.seconds[node]
		setRound(&series, round, slices.Max(r.RankP50[g*r.Ranks:(g+1)*r.Ranks]))
		s.seconds[node] = series
	}
}

// typical returns the time of the median node in each round. Of two, it is the faster.
func (s *insideSeries) typical(rounds int) []float64 {
	out := slices.Repeat([]float64{math.NaN()}, rounds)
	var times []float64
	for round := range out {
		times = times[:0]
		for _, series := range s.seconds {
			if round < len(series) && series[round] > 0 {
				times = append(times, series[round])
			}
		}
		if slices.Sort(times); len(times) > 0 {
			out[round] = times[(len(times)-1)/2]
		}
	}
	return out
}

// slowNodes returns the nodes that became slower according to find, also against the others.
func (s *insideSeries) slowNodes(rounds int, find func([]float64) []SlowInterval) (nodes []slowPart) {
	typical := s.typical(rounds)
	for _, node := range slices.Sorted(maps.Keys(s.seconds)) {
		intervals := find(s.seconds[node])
		if len(intervals) == 0 {
			continue
		}
		relative := slices.Clone(s.seconds[node])
		for round := range relative {
			relative[round] /= typical[round]
		}
		apart := find(relative)
		intervals = slices.DeleteFunc(intervals, func(own SlowInterval) bool {
			return !slices.ContainsFunc(apart, func(x SlowInterval) bool { return isMost(overlap(own, x), x.To-x.From) })
		})
		if len(intervals) > 0 {
			nodes = append(nodes, slowPart{what: string(pairs.Node) + " " + node, node: node, inside: true, intervals: intervals})
		}
	}
	return nodes
}

// judge returns the nodes that became slower, and the intervals in which most nodes were slow.
func (s *insideSeries) judge(rounds int) (nodes []slowPart, ofMost []SlowInterval) {
	if len(s.seconds) < 2 {
		return nil, nil
	}
	nodes = s.slowNodes(rounds, func(v []float64) []SlowInterval {
		return findIntervals(v, straggler.GroupTime.Margin()) // the other nodes are a control, so a few rounds suffice
	})
	for node, seconds := range s.seconds {
		isNamed := slices.ContainsFunc(nodes, func(p slowPart) bool { return p.node == node })
		if !isNamed && len(sharedIntervals(seconds)) > 0 {
			return nodes, sharedIntervals(s.typical(rounds))
		}
	}
	return nodes, nil // each slow node stands out, however many they are
}

// sharedIntervals finds a slowdown for which no other node is a control. If it is small, it must last, and not be a warm-up.
func sharedIntervals(v []float64) []SlowInterval {
	if found := slowOrAbruptIntervals(v); found != nil {
		return found
	}
	return slices.DeleteFunc(findIntervals(v, straggler.GroupTime.Margin()), func(x SlowInterval) bool { return x.From == 0 || x.isBrief() })
}
