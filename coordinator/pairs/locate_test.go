package pairs

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

// blamedParts returns the kind, nodes, rails, side, GB/s, verdict and confidence of each culprit.
func blamedParts(culprits ...Culprit) string {
	var parts []string
	for _, c := range culprits {
		parts = append(parts, fmt.Sprintf("%s %v %v %s %g %s %s", c.Kind, c.Nodes, c.Rails, c.Side, c.GBps, c.Verdict, c.Confidence))
	}
	return strings.Join(parts, "; ")
}

// classifiedLocator returns a locator that has flagged nothing yet. Its typical pair reaches 100 GB/s; a port is slow
// below 95, and a single pair below 90.
func classifiedLocator(table *Table, w Direction) *locator {
	l := &locator{
		t: table, lv: Level{Direction: w, Typical: 100, Slow: 95, SlowPair: 90}, routes: table.routes(w), report: &Report{},
		explained: map[int]bool{}, byLeafSwitch: map[int]bool{}, observed: table.observations(w, func(*Sample) bool { return false }),
	}
	l.state = classifyUnits(l.observed, 95)
	return l
}

// editedTable returns table after the edit, if there is one.
func editedTable(table *Table, edit func(*Table)) *Table {
	if edit != nil {
		edit(table)
	}
	return table
}

func markAsGPUs(t *Table)       { t.GPUs = true }
func markAsOneMachine(t *Table) { t.OneMachine = true }
func markAsSaved(t *Table)      { t.Saved = true }

func TestFlagCompletesACulprit(t *testing.T) {
	flag := func(edit func(*Table), kind Kind) []any {
		l := classifiedLocator(editedTable(tableOf("0-1=50"), edit), Both)
		l.t.Leaf = []string{"a", "b"}
		l.flag(Culprit{Kind: kind, leaves: []string{"b"}}, []int{2})
		c := l.report.Culprits[0]
		expectValues(t, "95 both ways [5] []", c.Want, c.Direction, l.unexplained(unexplainedSlow), l.unexplained(good))
		return []any{c.OneMachine, c.GPUs, c.undirected, c.Members}
	}
	expectByRule(t, "one machine", "true false false", flag(markAsOneMachine, Node)...)
	expectByRule(t, "GPUs", "false true false", flag(markAsGPUs, Node)...)
	expectByRule(t, "no direction", "false false true", flag(func(t *Table) { t.Undirected = true }, Node)...)
	expectByRule(t, "an uplink lists its nodes", "false false false b: n1", flag(nil, Uplink)...)
}

func TestConfidenceOnAWeakLevel(t *testing.T) {
	flag := func(lv Level, gbps float64) []any {
		lv.Typical, lv.Slow = 100, 50
		l := &locator{t: &Table{}, lv: lv, report: &Report{}}
		l.flag(Culprit{Kind: Port, Verdict: record.Fail, Confidence: record.ConfidenceHigh, GBps: gbps}, nil)
		return []any{l.report.Culprits[0].Verdict, l.report.Culprits[0].Confidence}
	}
	expectByRule(t, "60 % of the threshold is beyond noise", "fail high", flag(Level{Noisy: true}, 30)...)
	expectByRule(t, "more may be noise", "unknown low", flag(Level{Noisy: true}, 30.1)...)
	expectByRule(t, "a tenth among few noisy nodes", "warn low", flag(Level{Noisy: true, fewNodes: true}, 10)...)
	expectByRule(t, "few nodes", "warn low", flag(Level{fewNodes: true}, 40)...)
	expectByRule(t, "few nodes with a limit", "fail high", flag(Level{fewNodes: true, Absolute: 50}, 40)...)
}

func TestNoisyPairsBelowTheLimit(t *testing.T) {
	flag := func(samples string, before ...Culprit) string {
		l := classifiedLocator(tableOf(samples), Both)
		l.lv.Slow, l.lv.Absolute, l.report.Culprits = 50, 40, before
		l.reportNoisyBelowLimit()
		return blamedParts(l.report.Culprits...)
	}
	expectByRule(t, "at the limit", "", flag("0-1=40"))
	expectByRule(t, "both ends are suspects", "undecided [n1 n3] [] 39 warn low", flag("0-2=40 1-3=39"))
	expectByRule(t, "a part at 60 % stays", "node [] [] 30", flag("0-1=40", Culprit{GBps: 31}, Culprit{Kind: Node, GBps: 30}))
}

func TestAllPairsBelowTheLimit(t *testing.T) {
	l := Limits{BothGBps: 120}
	r := reportOf(t, slowAmong(6, 50, hasNode1), l)
	expectByRule(t, "a slower node is named too", "every pair [] [] 100 fail high; node [n1] [] 50 fail high 120 95 []",
		blamedParts(r.Culprits...), r.Culprits[0].Want, r.Culprits[1].Want, r.Good())
	r = reportOf(t, editedTable(slowAmong(3, 100, hasNode1), markAsOneMachine), l)
	expectByRule(t, "without a good port, none is blamed", "every pair [] [] 100 fail high []", blamedParts(r.Culprits...), r.Next)
}

func TestLocateLooksForGroups(t *testing.T) {
	locate := func(table *Table, sparse bool) *locator {
		return table.locate(Level{Direction: Both, Typical: 100, Slow: 95, SlowPair: 95}, table.routes(Both), nil, sparse)
	}
	halves := slowAmong(6, 50, func(a, b int) bool { return a/3 != b/3 })
	expectByRule(t, "two groups", "1", len(locate(halves, false).partitions))
	halves.uncontended = true
	expectByRule(t, "no groups without the contended samples", "0", len(locate(halves, false).partitions))
	ring := tableOf("0-1=100 2-3=100 4-5=100 6-7=100 1-2=50 3-4=50 5-6=50 7-0=50")
	expectByRule(t, "too few pairs blame no part", "undecided [] [] 50 warn low", blamedParts(locate(ring, true).report.Culprits...))

	uplink := slowAmong(10, 50, func(a, b int) bool { return a/2 == 0 && b/2 == 1 })
	uplink.Leaf, uplink.uncontended = strings.Split("aabbccddee", ""), true
	expectByRule(t, "two of nine partners are behind a slow uplink", "7", len(locate(uplink, false).observed[uplink.unit(0, 0, duplex)]))

	leaves := slowAmong(6, 50, func(a, b int) bool { return a/2 != b/2 })
	leaves.Leaf, leaves.Bandwidth = strings.Split("aabbcc", ""), leaves.Bandwidth[1:]
	expectByRule(t, "nodes that never met within their leaf", "[0-2/0 1-3/0 0-1/0 1-0/0]", probesOf(locate(leaves, false).report.Next))
}
