package compare

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats"
)

// The names of hosts are no setting: a scheduler picks the nodes, and each container has a new name. But hosts may differ in
// speed, so a variant is compared with the baseline's launches on the same hosts wherever those are enough for a test.

const hostsDimension = "hosts"

// byHosts is a set of cases whose records are matched by their hosts.
type byHosts struct {
	cases  map[string][][]Sample
	order  []string
	labels map[string]string // by case: the hosts in its title, unless it pools those of the variants

	tests  int  // the most rows that the cases can give, which decides how many launches are enough
	gated  bool // see CompareOptions.Gated
	pooled bool // some case has a side with several sets of hosts

	inPools [][][]Sample // by side: one case on hosts that the baseline has too, but with too few launches
}

// matchHosts divides the cases in which a side has several sets of hosts. The cases must be separated by everything else that
// varies, such as the number of nodes. If the hosts vary with such a thing, the titles name them too.
func matchHosts(cases map[string][][]Sample, order []string, hostsVary, gated bool) *byHosts {
	if !hostsVary && !slices.ContainsFunc(order, func(k string) bool { return slices.ContainsFunc(cases[k], hasSeveralHostSets) }) {
		return &byHosts{cases: cases, order: order}
	}
	m := &byHosts{cases: map[string][][]Sample{}, labels: map[string]string{}, gated: gated}
	for _, k := range order {
		m.tests += maxTests(cases[k])
	}
	for _, k := range order {
		m.divide(k, cases[k])
	}
	return m
}

// divide adds the rows of one case.
func (m *byHosts) divide(key string, bySide [][]Sample) {
	base, variants := bySide[0], slices.Concat(bySide[1:]...)
	switch {
	case slices.ContainsFunc(bySide, hasTestPerHost), !m.gated && isSurvey(bySide):
		for _, on := range hostGroups(bySide) {
			m.add(key, on, hostsOf(slices.Concat(on...)))
		}
		return
	case len(base) == 0 || len(variants) == 0:
		m.add(key, bySide, "")
		return
	}
	isSpread := slices.ContainsFunc(bySide[1:], hasSeveralHostSets)
	rest := make([][]Sample, len(bySide))
	for _, on := range hostGroups(bySide) {
		mine := slices.Concat(on[1:]...)
		launches, ownLaunches := fewestLaunches(on[1:]), countLaunches(on[0])
		gainsNothing := !isSpread && (len(on[0]) == len(base) || ownLaunches >= LeastLaunches(m.tests)) // from pooling
		switch {
		case len(mine) == 0:
		case isTestable(ownLaunches, launches, m.tests) || gainsNothing:
			m.add(key, on, hostsOf(mine))
		case isSpread && isTestable(countLaunches(base), launches, m.tests): // other hosts would hide a loss on these
			on[0] = base
			m.add(key, on, hostsOf(mine))
		default:
			if ownLaunches > 0 {
				m.inPools = append(m.inPools, on)
			}
			for side := 1; side < len(on); side++ {
				rest[side] = append(rest[side], on[side]...)
			}
		}
	}
	m.addPool(key, rest, bySide)
}

// addPool adds a row for the rest of the variants' launches, if there is any. If they are too few, it has all launches.
func (m *byHosts) addPool(key string, rest, all [][]Sample) {
	if len(slices.Concat(rest...)) == 0 {
		return
	}
	rest[0] = all[0]
	for side := 1; side < len(rest); side++ {
		if len(rest[side]) > 0 && !isTestable(countLaunches(all[0]), countLaunches(rest[side]), m.tests) {
			rest[side] = all[side]
		}
	}
	m.add(key, rest, "")
}

func (m *byHosts) add(key string, bySide [][]Sample, hosts string) {
	key += "\x00" + strconv.Itoa(len(m.order))
	m.cases[key], m.labels[key], m.order = bySide, hosts, append(m.order, key)
	isCompared := len(bySide[0]) > 0 && slices.ContainsFunc(bySide[1:], func(rs []Sample) bool { return len(rs) > 0 })
	m.pooled = m.pooled || isCompared && slices.ContainsFunc(bySide, hasSeveralHostSets)
}

// newRow returns the row of a case, with its hosts in the title.
func (m *byHosts) newRow(key string, apart []string, o CompareOptions) Row {
	row := newRow(m.cases[key], apart, o)
	row.key = key
	if hosts := m.labels[key]; hosts != "" {
		if row.With == nil {
			row.With = map[string]string{}
		}
		row.With[hostsDimension] = hosts
	}
	return row
}

// comparePooled compares each pooled set of hosts with its own launches in the baseline, because a pool hides one that is slow.
func (m *byHosts) comparePooled(sides []Input, apart []string, o CompareOptions) *Comparison {
	c, own := &Comparison{Margin: o.Margin}, &byHosts{cases: map[string][][]Sample{}, labels: map[string]string{}}
	for _, on := range m.inPools {
		own.add("", on, hostsOf(on[0]))
	}
	for _, k := range own.order {
		c.Rows = append(c.Rows, own.newRow(k, apart, o))
	}
	c.judgeRows(sides, own.cases)
	return c
}

// withoutUnusedRuns returns the sides without the baseline's runs that no case has, because they were on other hosts.
func (m *byHosts) withoutUnusedRuns(sides []Input) []Input {
	if m.labels == nil {
		return sides
	}
	used := map[string]bool{}
	for _, bySide := range m.cases {
		for i := range bySide[0] {
			used[bySide[0][i].Run] = true
		}
	}
	sides = slices.Clone(sides)
	sides[0].Samples = sliceutil.Filter(sides[0].Samples, func(r Sample) bool { return used[r.Run] })
	return sides
}

// poolingNote says that hosts were pooled, or returns "".
func (m *byHosts) poolingNote() string {
	if !m.pooled {
		return ""
	}
	return fmt.Sprintf("the hosts are pooled, because the inputs lack %d launches on the same ones: "+
		"a difference between hosts would look like a change", LeastLaunches(m.tests))
}

// hostSet is equal for records of the same hosts, in any order.
func hostSet(r *Sample) string {
	return strings.Join(slices.Sorted(slices.Values(r.Hosts)), " ")
}

// hostsOf returns the title of records that have the same hosts.
func hostsOf(results []Sample) string { return dimension(&results[0], hostsDimension) }

func hasSeveralHostSets(results []Sample) bool {
	for i := 1; i < len(results); i++ {
		if a, b := &results[0], &results[i]; !slices.Equal(a.Hosts, b.Hosts) && hostSet(a) != hostSet(b) {
			return true
		}
	}
	return false
}

// hostGroups groups the records of one case by their hosts, then by side.
func hostGroups(bySide [][]Sample) (groups [][][]Sample) {
	at := map[string]int{}
	for side, results := range bySide {
		for _, r := range results {
			hosts := hostSet(&r)
			if _, ok := at[hosts]; !ok {
				at[hosts] = len(groups)
				groups = append(groups, make([][]Sample, len(bySide)))
			}
			groups[at[hosts]][side] = append(groups[at[hosts]][side], r)
		}
	}
	return groups
}

// hasTestPerHost reports whether one run measured a case on several sets of hosts, as an acceptance tests the devices of each
// node. Those are different tests.
func hasTestPerHost(results []Sample) bool {
	return slices.ContainsFunc(sliceutil.GroupBy(results, func(r Sample) string { return r.Run }), hasSeveralHostSets)
}

// isSurvey reports whether the sides went through the same hosts, with one launch on each. A pool would hide the one that changed.
func isSurvey(bySide [][]Sample) bool {
	isOnceEach := func(on [][]Sample) bool {
		return len(on[0]) > 0 && sliceutil.All(on, func(rs []Sample) bool { return countLaunches(rs) <= 1 })
	}
	return slices.ContainsFunc(bySide[1:], hasSeveralHostSets) && sliceutil.All(hostGroups(bySide), isOnceEach)
}

// maxTests returns the most rows with a test that a case can give.
func maxTests(bySide [][]Sample) int {
	if len(bySide[0]) == 0 {
		return 0
	}
	own, pools := 0, 0
	for _, on := range hostGroups(bySide) {
		switch launches := fewestLaunches(on[1:]); {
		case launches >= stats.MinSamplesForInterval:
			own++
		case launches > 0:
			pools = 1
		}
	}
	return own + pools
}

// countLaunches returns the number of launches that have a speed.
func countLaunches(results []Sample) int {
	launches := map[launchID]bool{}
	for i := range results {
		if r := &results[i]; isMeasured(r) {
			launches[launchID{r.Run, r.Launch}] = true
		}
	}
	return len(launches)
}

// fewestLaunches returns the smallest countLaunches of the sides that have records, or 0.
func fewestLaunches(bySide [][]Sample) int {
	present := sliceutil.Filter(bySide, func(rs []Sample) bool { return len(rs) > 0 })
	if len(present) == 0 {
		return 0
	}
	return slices.Min(sliceutil.Map(present, countLaunches))
}
