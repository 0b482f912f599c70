package pairs

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// Other traffic on the uplinks leaves each port fast within its leaf. Pairs across leaves are slow even alone, unlike those that share
// a link with each other. And they lose another amount each time, unlike those behind a slow link.
// Most ports must have met a partner on their own leaf, for which the 12 rounds of a large cluster may be too few.

// TrafficRemedy is what to do about other traffic.
const TrafficRemedy = "test again at a quiet hour, or the nodes of one leaf switch at a time (--nodelist); " +
	"if the network is idle, check the errors and routing of its uplinks"

// traffic is the evidence that other jobs use the links between the nodes.
type traffic struct {
	*Table
	limit   [2][]float64 // GB/s below which a sample is slow, by Direction and rail
	courses []course
	slow    []Sample // the unidirectional ones between ports that have been fast
	alone   []Sample // of those paths, slow or not, while no other nodes were tested
}

// newTraffic returns nil unless most ports were fast with some partner, and yet pairs of several nodes are slow.
func (t *Table) newTraffic(l Limits) *traffic {
	if !t.canShowUnsteady() {
		return nil
	}
	x := &traffic{Table: t, limit: t.slowLimits(l)}
	x.courses = t.courses(x.isSlow)
	measured := sliceutil.Count(x.courses, func(c course) bool { return len(c.fastWith)+len(c.slowSince) > 0 })
	if !isMost(sliceutil.Count(x.courses, func(c course) bool { return len(c.fastWith) > 0 }), measured) {
		return nil
	}
	wasSlow := map[railPath]bool{} // by each path that was measured
	for _, test := range testsOf(t.Bandwidth) {
		isAlone := isOfOnePair(test)
		for _, s := range test {
			path := railPath{nodesOf(s), s.Rail}
			if isAlone && wasSlow[path] {
				x.alone = append(x.alone, s)
			}
			isSlow := s.Direction == OneWay && x.isSlow(s) && x.endsWereFast(s)
			if isSlow {
				x.slow = append(x.slow, s)
			}
			wasSlow[path] = wasSlow[path] || isSlow
		}
	}
	const directionsOfPath = 2
	isRare := float64(len(x.slow)) <= maxSlowPathShare*float64(directionsOfPath*len(wasSlow))
	if isRare || !isOfSeveralNodes(x.slow) {
		return nil
	}
	return x
}

// slowLimits returns the GB/s below which the samples of each direction and rail are slow.
func (t *Table) slowLimits(l Limits) (limit [2][]float64) {
	limit = [2][]float64{make([]float64, t.Rails), make([]float64, t.Rails)}
	for view, l := range t.viewsOfLikeRails(l) {
		for _, w := range directions() {
			lv, ok := view.findLevel(w, l)
			if !ok {
				continue
			}
			gbps := max(lv.Slow, lv.Absolute)
			if lv.Absolute == 0 && t.streamed { // the traffic widens the level's margin, but RDMA ports have a clear peak
				gbps = max(gbps, view.limitOfPeaks(w))
			}
			for rail := range t.Rails {
				if lv.HasRail(rail) {
					limit[w][rail] = gbps
				}
			}
		}
	}
	return limit
}

// limitOfPeaks returns the GB/s below which a port's best sample would be slow against those of the others.
func (t *Table) limitOfPeaks(w Direction) float64 {
	samples := sliceutil.Filter(t.Bandwidth, func(s Sample) bool { return s.Direction == w })
	peaks := sliceutil.Filter(t.bestOfUnits([]roundTest{{samples: samples}}), func(gbps float64) bool { return gbps > 0 })
	typical := median(peaks)
	return typical * (1 - straggler.PairBandwidth.NoisyMargin(stdDev(peaks, typical)/typical))
}

func (x *traffic) isSlow(s Sample) bool { return s.Value < x.limit[s.Direction][s.Rail] }

func (x *traffic) endsWereFast(s Sample) bool {
	u := x.units(s)
	return len(x.courses[u[0]].fastWith) > 0 && len(x.courses[u[1]].fastWith) > 0
}

// isOfSeveralNodes reports whether the samples are of too many pairs for one node, or two paths, to explain them.
func isOfSeveralNodes(samples []Sample) bool {
	pairs := sliceutil.Distinct(sliceutil.Map(samples, nodesOf))
	isInAll := func(node int) bool {
		return sliceutil.All(pairs, func(p indexPair) bool { return p.a == node || p.b == node })
	}
	return len(pairs) >= minPattern && !isInAll(pairs[0].a) && !isInAll(pairs[0].b)
}

// repeats counts the slow samples that follow another of the same transfer. Those that differ from it count as slow.
func (x *traffic) repeats(samples []Sample) (differ tally) {
	for _, same := range sliceutil.GroupBy(sliceutil.Filter(samples, x.isSlow), x.units) {
		for i := 1; i < len(same); i++ {
			differ = differ.plus(!isSteady(valuesOf(same[i-1 : i+1])))
		}
	}
	return differ
}

// isRuledOut reports whether the slow pairs are fast alone, or lose the same each time. Only a clear case needs no repeats.
func (x *traffic) isRuledOut() bool {
	const enoughTests = 2 * minPattern * confirmations // in both directions
	tests := len(testsOf(x.alone))
	isFastAlone := tests >= confirmations && !isOften(sliceutil.Count(x.alone, x.isSlow), len(x.alone))
	return isFastAlone || isSteady(valuesOf(x.slow)) || tests >= enoughTests && !x.variesAlone()
}

// variesAlone reports whether half of the tests alone were slow, often by another amount than before.
func (x *traffic) variesAlone() bool {
	differ := x.repeats(x.alone)
	return isAtLeastHalf(sliceutil.Count(x.alone, x.isSlow), len(x.alone)) && isOften(differ.slow, differ.all)
}

// isShown reports whether several pairs have varied alone, for longer than a burst.
func (x *traffic) isShown() bool {
	slow := sliceutil.Filter(x.alone, x.isSlow)
	var lasted time.Duration
	for _, test := range testsOf(slow) {
		lasted += x.timeOf(test[0].Test)
	}
	return x.variesAlone() && isOfSeveralNodes(slow) && lasted > maxBurst
}

// judgeBesideTraffic returns the report of a table that other traffic has disturbed, or nil if there is none. No node passes. One
// fails only for a loss on quiet paths, and nothing more is measured: each repeat would give another value.
func (t *Table) judgeBesideTraffic(l Limits) *Report {
	if !t.hasRepeatsAlone() {
		return nil
	}
	x := t.newTraffic(l)
	if x == nil || !x.isShown() {
		return nil
	}
	view := x.undisturbed()
	r := view.judge(l)
	r.Culprits = sliceutil.Filter(r.Culprits, func(c Culprit) bool { return c.Verdict == record.Fail && c.Kind != Path })
	r.Next, r.Together, r.Open, r.Notes = nil, nil, nil, nil
	r.judged, r.HasOtherTraffic = view, true
	r.WithholdAll("other traffic may have disturbed the pair tests")
	r.Fabric = append(r.Fabric, x.finding())
	t.flagFewerPorts(r)
	return r
}

// hasRepeatsAlone spares most tables the search for traffic: it takes this many tests of one pair of nodes to outlast a burst.
func (t *Table) hasRepeatsAlone() bool {
	alone := sliceutil.Count(testsOf(t.Bandwidth), isOfOnePair)
	return time.Duration(alone)*maxTestTime > maxBurst
}

func isOfOnePair(test []Sample) bool {
	return sliceutil.All(test, func(s Sample) bool { return nodesOf(s) == nodesOf(test[0]) })
}

// undisturbed returns the table without the losses that the traffic can explain. A unit that stays slow keeps what it has reached
// since on quiet paths, and the others keep their fast samples.
func (x *traffic) undisturbed() *Table {
	isQuiet := map[indexPair]bool{}
	oneWay := sliceutil.Filter(x.Bandwidth, func(s Sample) bool { return s.Direction == OneWay })
	for _, ofPair := range sliceutil.GroupBy(oneWay, nodesOf) {
		isQuiet[nodesOf(ofPair[0])] = x.isQuiet(ofPair)
	}
	view := *x.Table
	view.uncontended = true
	view.Bandwidth = sliceutil.Filter(x.Bandwidth, func(s Sample) bool {
		for _, u := range x.units(s) {
			if c := &x.courses[u]; c.staysSlow() {
				return s.Test > c.lastFast && isQuiet[nodesOf(s)]
			}
		}
		return !x.isSlow(s)
	})
	return &view
}

// isQuiet reports whether the samples of two nodes show no traffic between them: half are fast, or their losses are steady.
func (x *traffic) isQuiet(ofPair []Sample) bool {
	if !isMost(sliceutil.Count(ofPair, x.isSlow), len(ofPair)) {
		return true
	}
	differ := x.repeats(ofPair)
	wasRepeated := len(testsOf(ofPair)) > 2*confirmations // in both directions
	return wasRepeated && !isOften(differ.slow, differ.all)
}

func (x *traffic) finding() record.Finding {
	slow := sliceutil.Filter(x.alone, x.isSlow)
	if oneWay := sliceutil.Filter(slow, func(s Sample) bool { return s.Direction == OneWay }); oneWay != nil {
		slow = oneWay
	}
	slices.SortFunc(slow, func(a, b Sample) int { return cmp.Compare(a.Value, b.Value) })
	low, high := slow[0], slow[len(slow)-1]
	return record.Finding{ID: findingid.Pairs, Verdict: record.Fail, Subject: "probably other traffic between the switches",
		Got: fmt.Sprintf("ports are fast with some partners, but other pairs vary from %s to %s, even alone",
			formatGBps(low.Value), formatGBps(high.Value)),
		Want: "at least " + formatGBps(x.limit[high.Direction][high.Rail]), Remedy: TrafficRemedy}
}
