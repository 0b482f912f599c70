package pairs

import (
	"fmt"
	"strings"
	"testing"
)

// forNumbers formats a sample for each number from first to last, in the notation of tableOf.
func forNumbers(format string, first, last int) (samples string) {
	for n := first; n <= last; n++ {
		samples += " " + fmt.Sprintf(format, n) + " "
	}
	return samples
}

// onLeaves gives each node the leaf of one letter. A dot is an unknown leaf.
func (t *Table) onLeaves(letters string) *Table {
	for _, letter := range letters {
		t.Leaf = append(t.Leaf, strings.Trim(string(letter), "."))
	}
	return t
}

// goodPortsLocator returns a locator whose ports are all good. The typical pair reaches 100 GB/s. A port is slow below
// 95, and a pair below 90. The direction is that of the first sample.
func goodPortsLocator(table *Table) *locator {
	w := table.Bandwidth[0].Direction
	l := &locator{
		t: table, lv: Level{Direction: w, Typical: 100, Slow: 95, SlowPair: 90, Relative: true}, report: &Report{},
		routes: table.routes(w), observed: table.observations(w, func(*Sample) bool { return false }),
		explained: map[int]bool{}, byLeafSwitch: map[int]bool{}, slowPaths: map[railPath]bool{},
	}
	for range l.observed {
		l.state = append(l.state, good)
	}
	return l
}

// withPorts sets the state of one side of some nodes' ports.
func (l *locator) withPorts(st state, rail int, s side, nodes ...int) *locator {
	for _, n := range nodes {
		l.state[l.t.unit(n, rail, s)] = st
	}
	return l
}

// withGap adds a gap between groups 0 and 1.
func (l *locator) withGap(rail int, group ...int) *locator {
	l.partitions = append(l.partitions, &partition{rail: rail, group: group, gapByGroups: map[indexPair]*gap{{0, 1}: {}}})
	return l
}

func routesBelow(l *locator, gbps float64) (routes []*route) {
	for i := range l.routes {
		if l.routes[i].value() < gbps {
			routes = append(routes, &l.routes[i])
		}
	}
	return routes
}

func routeEnds(routes []*route) (ends []string) {
	for _, r := range routes {
		ends = append(ends, fmt.Sprintf("%d:%d", r.a, r.b))
	}
	return ends
}

// flaggedParts returns the kind, leaf, nodes, rails, side, rate, verdict and confidence of each culprit.
func flaggedParts(l *locator) (parts string) {
	for _, c := range l.report.Culprits {
		parts += fmt.Sprintln(c.Kind, c.Leaf, c.Nodes, c.Rails, c.Side, c.GBps, c.Verdict, c.Confidence)
	}
	return parts
}

func TestRouteSummarizesItsSamples(t *testing.T) {
	expect := func(rule, samples, want string) {
		routes := tableOf(samples).routes(Both)
		r := routes[0]
		expectByRule(t, rule, "1 "+want, len(routes), r.concurrent, r.alone, r.timesAlone, r.value())
	}
	expect("the median under load", "0-1=70 1-0=10 0-1=20", "20 0 0 20")
	expect("the best alone", "0-1=10! 1-0=70! 0-1=20!", "0 70 3 70")
	expect("faster alone", "0-1=10 0-1=30!", "10 30 1 30")
	expect("faster under load", "0-1=40 0-1=30!", "40 30 1 40")
	expect("only its direction", "0>1=90 0-1=40", "40 0 0 40")
}

func TestSamplesSortByPairThenRailThenDirection(t *testing.T) {
	const samples = "2>1=1 3>0/1=1 0>3/1=1 3>0=1 0>3=1 1>0/2=1 3>2=1"
	table := tableOf(samples + " " + strings.ReplaceAll(samples, ">", "-"))
	expectByRule(t, "the lower sender comes first", "[5 4 3 2 1 0 6]", table.SortedIndexes(OneWay))
	expectByRule(t, "bidirectional samples keep their order", "[12 10 11 8 9 7 13]", table.SortedIndexes(Both))
}

func TestRouteConnectsItsEndsInEitherOrder(t *testing.T) {
	r := &route{a: 1, b: 2}
	expectValues(t, "true true", connects(r, 1, 2), connects(r, 2, 1))
	expectValues(t, "false false false false", connects(r, 1, 3), connects(r, 3, 1), connects(r, 2, 3), connects(r, 3, 2))
}

func TestTallyCountsSlowItems(t *testing.T) {
	n := tally{all: 7, slow: 2}
	expectValues(t, "{8 3} {8 2} {11 5} 5", n.plus(true), n.plus(false), n.sum(tally{4, 3}), n.fast())
	expectValues(t, "false true true", tally{100, 79}.nearlyAllSlow(), tally{100, 80}.nearlyAllSlow(), tally{100, 81}.nearlyAllSlow())
}
