package conclusion

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// findStraggler looks for a straggler in the last run. In this order, it tries the intra times of the nodes, the
// pair probe before the run, and the cross times of the rails.
//
// It only compares groups that do not wait for each other. Within one collective, all ranks take as long as the
// slowest, so their times do not identify it. Noisy results flag nothing. If it finds none, it says what it compared.
func findStraggler(results []record.Result, measurements []record.Measurement) (text string, found bool) {
	if len(results) == 0 {
		return "", false
	}
	run := results[len(results)-1].Run
	noisy := noisyCases(measurements)
	var nodes, rails evidence
	for i := range results {
		r := &results[i]
		if r.Run != run || r.Error != "" || r.HasWrongData() || r.OneMachine || r.RequestedBytes() < bandwidthBoundBytes ||
			r.Groups < 2 || len(r.Pairs) > 0 || len(r.RankP50) != r.Ranks*r.Groups || r.LinkTest() {
			continue
		}
		switch {
		case r.Scope == record.IntraScope && len(r.Hosts) == r.Groups:
			nodes.add(r, noisy[r.Key()])
		case r.Scope == record.CrossScope:
			rails.add(r, noisy[r.Key()])
		}
	}
	if g, r, ok := nodes.slowest(); ok {
		return fmt.Sprintf("straggler %s: intra takes %s, on the other nodes %s (%s %s)", textfmt.SanitizeNode(r.Hosts[g]),
			textfmt.Time(groupTime(r, g)), textfmt.Time(peerTime(r, g)), textfmt.SanitizeCell(r.Op), r.SizeText()), true
	}
	if probe := results[len(results)-1].Behind; probe != nil {
		return probe.Text, probe.Slow
	}
	if g, r, ok := rails.slowest(); ok {
		return fmt.Sprintf("slow NIC or cable for local rank %d on one of the nodes: cross takes %s, for the other ranks %s (%s %s)", g,
			textfmt.Time(groupTime(r, g)), textfmt.Time(peerTime(r, g)), textfmt.SanitizeCell(r.Op), r.SizeText()), true
	}
	if _, r, differ := nodes.all.slowest(); differ {
		if r.EndsOnly {
			return "unknown: the intra times of the nodes differ, but in too few samples; measure again with --launches 3", false
		}
		return "unknown: the intra times of the nodes differ, but they are noisy; measure again with a longer --time", false
	}
	if len(nodes.all.results) > 0 {
		return fmt.Sprintf("the %d nodes are within %.0f %% of each other in scope intra",
			nodes.all.results[0].Groups, 100*straggler.GroupTime.Margin()), false
	}
	return "", false
}

// networkCaveat says what the search for a straggler leaves open: that the network is slow, unless slow is nil, and that no
// test of pairs compared its ports.
func networkCaveat(results []record.Result, slow *record.Measurement) string {
	var parts []string
	if slow != nil {
		share, _ := slow.Utilization()
		parts = append(parts, fmt.Sprintf("reaches only %s of its line rate at %s", textfmt.Percent(share), slow.SizeText()))
	}
	last := &results[len(results)-1]
	isPairTest := func(r record.Result) bool { return r.Run == last.Run && len(r.Pairs) > 0 }
	if last.Behind == nil && !slices.ContainsFunc(results, isPairTest) {
		parts = append(parts, "was not tested port by port")
	}
	if len(parts) == 0 || last.IsPrediction() {
		return ""
	}
	return "the network " + strings.Join(parts, ", and ")
}

// noisyCases returns the keys of the measurements that tables mark with "?".
func noisyCases(measurements []record.Measurement) map[string]bool {
	noisy := map[string]bool{}
	for i := range measurements {
		if m := &measurements[i]; m.MarkedNoisy() {
			noisy[m.Key()] = true
		}
	}
	return noisy
}

// evidence compares groups twice: over all results, and over those that are not noisy.
type evidence struct {
	all, steady groupRatios
}

func (e *evidence) add(r *record.Result, noisy bool) {
	e.all.add(r)
	if !noisy {
		e.steady.add(r)
	}
}

// minBatches is the number of results with a single sample whose median one interruption cannot decide.
const minBatches = 3

// slowest returns the slowest group of the steady results, if all results together also show it to be slow.
// Otherwise a single steady result among many noisy ones would decide.
func (e *evidence) slowest() (group int, r *record.Result, ok bool) {
	group, r, ok = e.steady.slowest()
	if !ok || !sameGroups(e.all.results[0], r) || r.EndsOnly && len(e.steady.results) < minBatches {
		return 0, nil, false
	}
	_, slow := slowdown(e.all.ratios[group])
	return group, r, slow
}

// slowdown returns the median of a group's time ratios, and whether the group is a straggler. It must also be
// slower than its peers in three quarters of the results, because other load only hits a few.
func slowdown(ratios []float64) (median float64, slow bool) {
	if len(ratios) == 0 {
		return 0, false
	}
	sorted := slices.Sorted(slices.Values(ratios))
	median = stats.MedianOfSorted(sorted)
	return median, straggler.GroupTime.Slow(median, 1) && sorted[len(sorted)/4] > 1
}

// groupRatios compares the groups over several results.
type groupRatios struct {
	results []*record.Result
	ratios  [][]float64 // by group, then result: its time divided by that of its peers
}

// sameGroups reports whether an index means the same group in both results. One run can measure several sets of nodes.
func sameGroups(a, b *record.Result) bool {
	return a.Groups == b.Groups && slices.Equal(a.Hosts, b.Hosts)
}

func (s *groupRatios) add(r *record.Result) {
	if len(s.results) > 0 && !sameGroups(s.results[0], r) {
		return
	}
	if s.ratios == nil {
		s.ratios = make([][]float64, r.Groups)
	}
	times := groupTimes(r)
	sorted := slices.Sorted(slices.Values(times))
	for g, own := range times {
		if other := medianWithout(sorted, own); other > 0 {
			s.ratios[g] = append(s.ratios[g], own/other)
		}
	}
	s.results = append(s.results, r)
}

// slowest returns the group with the largest slowdown, and the result with the largest size.
func (s *groupRatios) slowest() (group int, r *record.Result, ok bool) {
	worst := 0.0
	for g, ratios := range s.ratios {
		if mid, slow := slowdown(ratios); slow && mid > worst {
			worst, group, ok = mid, g, true
		}
	}
	for _, x := range s.results {
		if r == nil || x.RequestedBytes() > r.RequestedBytes() {
			r = x
		}
	}
	return group, r, ok
}

// groupTime returns the median time of the ranks of group g, in seconds.
func groupTime(r *record.Result, g int) float64 {
	return stats.Median(r.RankP50[g*r.Ranks : (g+1)*r.Ranks])
}

func groupTimes(r *record.Result) []float64 {
	times := make([]float64, r.Groups)
	for g := range times {
		times[g] = groupTime(r, g)
	}
	return times
}

// medianWithout returns the median of sorted values without one of them, or 0 if there is no other.
func medianWithout(sorted []float64, left float64) float64 {
	gap, _ := slices.BinarySearch(sorted, left)
	at := func(i int) float64 {
		if i >= gap {
			i++
		}
		return sorted[i]
	}
	n := len(sorted) - 1
	if n == 0 {
		return 0
	}
	return (at((n-1)/2) + at(n/2)) / 2
}

// peerTime returns the median time of the groups other than g.
func peerTime(r *record.Result, g int) float64 {
	return medianWithout(slices.Sorted(slices.Values(groupTimes(r))), groupTime(r, g))
}
