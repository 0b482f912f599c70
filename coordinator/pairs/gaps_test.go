package pairs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// partitionedLocator returns a classifiedLocator with one partition. groups has a digit for each node, or "-" for no group.
func partitionedLocator(table *Table, w Direction, rail int, groups string) *locator {
	l := classifiedLocator(table, w)
	p := &partition{rail: rail, gapByGroups: map[indexPair]*gap{}}
	for n, digit := range groups {
		g := strings.IndexRune("0123456789", digit)
		p.group = append(p.group, g)
		if g == len(p.members) {
			p.members = append(p.members, nil)
		}
		if g >= 0 {
			p.members[g] = append(p.members[g], n)
		}
	}
	p.findGaps(l)
	l.partitions = []*partition{p}
	return l
}

// gapBetween returns a table whose first nodes reach only 50 GB/s with the others, and its groups.
func gapBetween(first, others int) (*Table, string) {
	table := slowAmong(first+others, 50, func(a, b int) bool { return a < first && b >= first })
	return table, strings.Repeat("0", first) + strings.Repeat("1", others)
}

func TestGapIsNamedAfterItsLeaves(t *testing.T) {
	for rule, c := range map[string]struct{ leaves, groups, want string }{
		"one leaf each, in order":           {"b,b,a,a", "0011", "a and b [b a]"},
		"one leaf against the rest":         {"a,a,b,c", "0011", "a and all others [a]"},
		"the rest against one leaf":         {"b,c,a,a", "0011", "a and all others [a]"},
		"a further leaf is not affected":    {"a,a,c,b,d", "0011-", "a and b, c [a b c]"},
		"two leaves each":                   {"b,a,c,d", "0011", "a, b and c, d [a b c d]"},
		"a node's leaf is unknown":          {"a,,a,b,c", "00011", "b, c and {n0, n1, n2} [b c]"},
		"a leaf holds both groups":          {"a,b,b,c", "0011", "{n0, n1} and {n2, n3} []"},
		"a leaf holds a node without group": {"a,a,b,b,a", "0011-", "a and b [a b]"},
	} {
		l := partitionedLocator(slowAmong(len(c.groups), 100, hasNode1), Both, -1, c.groups)
		l.t.Leaf = strings.Split(c.leaves, ",")
		name, leaves := l.gapName(l.partitions[0], &gap{a: 0, b: 1})
		expectByRule(t, rule, c.want, name, leaves)
	}
}

// Each leaf has two nodes. "ab" means that the four pairs between leaves a and b are slow.
func TestGapsAreMergedIntoFaults(t *testing.T) {
	for rule, c := range map[string]struct {
		groups     int
		gaps       string
		fromLeaves bool
		want       string
	}{
		"two groups":              {2, "ab", false, "a and b [a b] fail medium"},
		"two known leaves":        {2, "ab", true, "a and b [a b] fail medium"},
		"one gap of three":        {3, "bc", false, "b and c [b c] fail medium"},
		"one group with all":      {3, "ab bc", false, "b and all others [b] fail high"},
		"all gaps of three":       {3, "ab ac bc", false, "a and b and c [a b c] warn medium"},
		"three known leaves":      {3, "ab", true, "a and b and c [a b c] warn medium"},
		"one group with most":     {4, "ab ac", false, "a and b [a b] fail medium a and c [a c] fail medium"},
		"a group and another gap": {4, "ab ad bd cd", false, "d and all others [d] fail high a and b [a b] fail medium"},
		"all gaps of four":        {4, "ab ac ad bc bd cd", false, "a and b and c and d [a b c d] warn medium"},
		"four of six are named":   {6, "ab", true, "a and b and c and d and 2 more [a b c d] warn medium"},
	} {
		leaves := strings.Split("aabbccddeeff", "")[:2*c.groups]
		table := slowAmong(len(leaves), 50, func(a, b int) bool { return strings.Contains(c.gaps, leaves[a]+leaves[b]) })
		l := partitionedLocator(table, Both, -1, "001122334455"[:len(leaves)])
		table.Leaf, l.partitions[0].fromLeaves = leaves, c.fromLeaves
		l.flagGaps()
		var got []any
		for _, cu := range l.report.Culprits {
			got = append(got, cu.Leaf, cu.leaves, cu.Verdict, cu.Confidence)
		}
		expectByRule(t, rule, c.want, got...)
	}
}

// The last value is the number of pairs to measure alone.
func TestVerdictOnOneGap(t *testing.T) {
	for rule, c := range map[string]struct {
		first, others int
		more, want    string
	}{
		"six slow pairs":                {2, 3, "", "50 fail high 2"},
		"five slow pairs":               {2, 3, "0-4=100", "50 fail medium 2"},
		"four pairs, one slow alone":    {2, 2, "0-2=50!", "50 fail high 0"},
		"half are slow alone":           {4, 4, "0-4=50! 1-5=100!", "50 fail high 0"},
		"most are fast alone":           {4, 4, "0-4=50! 1-5=100! 2-6=100!", "50 warn medium 0"},
		"within 10 % of the pair alone": {2, 3, "0-2=55.5!", "50 fail high 0"},
		"the pairs shared the link":     {2, 3, "0-2=55.6! 1-3=50!", "55.6 fail high 6"},
		"32 shared pairs are repeated":  {4, 8, "0-4=70!", "70 fail high 32"},
		"33 are too many":               {3, 11, "0-4=70!", "70 fail high 0"},
	} {
		table, groups := gapBetween(c.first, c.others)
		l := partitionedLocator(table.plus(c.more), Both, -1, groups)
		l.flagGaps()
		expectByRule(t, rule, "uplink [] [] "+c.want, blamedParts(l.report.Culprits...), len(l.report.Next))
	}
	l := partitionedLocator(railsTable(5, 1, 50, func(s Sample) bool { return s.A < 2 && s.B >= 2 }, OneWay), OneWay, -1, "00111")
	l.flagGaps()
	expectByRule(t, "the evidence counts both directions", "[6 12 50 100]", printedNumbers(l.report.Culprits[0].Why...))
	for concurrent, want := range map[float64]string{0: "20 false", 0.5: "70 true"} {
		gbps, shared := l.gapBandwidth([]*gap{{slow: []*route{{concurrent: concurrent, alone: 70, timesAlone: 1}, {concurrent: 10}}},
			{slow: []*route{{concurrent: 20}}}})
		expectByRule(t, "sharing takes a measurement under load", want, gbps, shared)
	}
}

func TestDirectionAndProbesOfAGap(t *testing.T) {
	flag := func(groups, more string, isSlow func(from, to int) bool) []any {
		table := railsTable(len(groups), 2, 50, func(s Sample) bool { return isSlow(s.A/2, s.B/2) }, OneWay).plus(more)
		table.Leaf = strings.Split("aabbcc", "")[:len(groups)]
		l := partitionedLocator(table, OneWay, 1, groups)
		l.flagGaps()
		return []any{l.report.Culprits[0].Rails, l.report.Culprits[0].Side, probesOf(l.report.Next)}
	}
	fromA := func(from, to int) bool { return from == 0 && to > 0 }
	expectByRule(t, "forward", "[1] from a to b [0>2/1 1>3/1]", flag("0011", "", fromA)...)
	expectByRule(t, "backward", "[1] from b to a [2>0/1 3>1/1]", flag("0011", "", func(from, to int) bool { return from > to })...)
	expectByRule(t, "each way", "[1] [0>2/1 1>3/1]", flag("0011", "", func(from, to int) bool { return from != to })...)
	expectByRule(t, "a shared link", "[1] from a to b [0>2/1 0>3/1 1>2/1 1>3/1]", flag("0011", "0>2/1=70!", fromA)...)
	expectByRule(t, "of two gaps, the one not measured alone", "[1] [0>4/1 1>5/1]", flag("001122", "0>2/1=70!", fromA)...)
	expectByRule(t, "of all gaps, the first", "[1] [0>2/1 1>3/1]", flag("001122", "", func(from, to int) bool { return from < to })...)
}

func TestGapsAgainstALimit(t *testing.T) {
	for rule, c := range map[string]struct {
		groups string
		gpus   bool
		limit  float64
		want   string
	}{
		"all gaps at the limit":     {"001122", false, 0.5, "warn medium"},
		"all gaps below the limit":  {"001122", false, 0.51, "fail high"},
		"two groups of GPUs":        {"0011", true, 0, "unknown low"},
		"three groups of GPUs":      {"001122", true, 0, "unknown low"},
		"GPUs of a connected board": {"0011", true, 90, "fail medium"},
	} {
		table := slowAmong(len(c.groups), 0.5, func(a, b int) bool { return a/2 != b/2 })
		l := partitionedLocator(table, Both, -1, c.groups)
		table.GPUs, table.Limit.GBps, l.lv.Absolute = c.gpus, c.limit, c.limit
		l.partitions = append(l.partitions, l.partitions[0]) // each partition has its culprit
		l.flagGaps()
		expectByRule(t, rule, "uplink [] [] 0.5 "+c.want, blamedParts(l.report.Culprits[1:]...))
	}
}

func TestTooFewPairsToTellGroupsFromNodes(t *testing.T) {
	const (
		fast   = "0-1=90 2-3=90 4-5=90 "
		slow   = "1-2=40 3-4=50 0-5=89.9 "
		eight  = "0-2=90 0-3=90 0-4=90 1-3=90 1-4=90 1-5=90 2-4=90 2-5=90 "
		unsure = "undecided [] [] 50 warn low"
	)
	uncertain := func(l *locator) { l.partitions[0].uncertain = true }
	limit95 := func(l *locator) { l.lv.Slow = 95 }
	for rule, c := range map[string]struct {
		samples string
		edit    func(*locator)
		want    string
	}{
		"three slow paths between good ports": {fast + slow, nil, unsure},
		"two":                                 {fast + "1-2=40 3-4=50", nil, ""},
		"three of 14":                         {fast + slow + eight, nil, unsure},
		"three of 15":                         {fast + slow + eight + "3-5=90", nil, ""},
		"another rail is healthy":             {fast + slow + "0-1/1=90", nil, unsure},
		"only on the second rail":             {strings.ReplaceAll(fast+slow, "=", "/1="), nil, unsure},
		"the last node is slow":               {fast + "0-6=50 2-6=50 4-6=50", nil, ""},
		"the first node is slow":              {"1-2=90 3-4=90 0-1=50 0-2=50 0-3=50", nil, ""},
		"nodes that were never fast":          {fast + slow + "6-7=45", nil, "undecided [n6 n7] [] 50 warn low"},
		"nodes just below the limit":          {"0-1=95 2-3=95 4-5=94.9 " + slow, limit95, "undecided [n4 n5] [] 50 warn low"},
		"a gap explains them":                 {fast + "0-2=50 0-3=50 1-2=50 1-3=50", nil, ""},
		"the leaves are known":                {fast + slow, func(l *locator) { l.t.Leaf = strings.Split("aabbcc", "") }, ""},
		"most pairs were measured":            {fast + slow, func(l *locator) { l.sparse = false }, ""},
		"uncertain groups":                    {fast + "1-2=50", uncertain, unsure},
		"uncertain groups, nothing slow":      {fast, uncertain, ""},
	} {
		l := partitionedLocator(tableOf(c.samples), Both, -1, "0011----")
		l.sparse, l.state, l.lv.Slow = true, nil, l.lv.SlowPair
		if c.edit != nil {
			c.edit(l)
		}
		flagged, want := l.flagIfTooSparse(), c.want != ""
		expectByRule(t, rule, c.want, blamedParts(l.report.Culprits...))
		expectByRule(t, rule, fmt.Sprint(want, want, want, want), flagged, l.ambiguous, l.partitions == nil, l.state != nil)
	}
}

// The gap carries 50 GB/s and the margin is 25 %, so a node between 37.5 and 62.5 GB/s may be a group of its own.
func TestNodeThatMayBeAloneInItsGroup(t *testing.T) {
	lone := func(samples, groups string, rails ...int) (slowRails []int) {
		table := railsTable(6, 2, 50, func(s Sample) bool { return s.A/3 != s.B/3 }, Both).plus(samples)
		l := classifiedLocator(table, Both)
		l.lv.margin = 0.25
		l.state = classifyUnits(table.observations(Both, func(s *Sample) bool { return s.A < 3 && s.B >= 3 }), 95)
		for i, of := range strings.Fields(groups) {
			l.partitions = append(l.partitions, partitionedLocator(table, Both, rails[i], of).partitions...)
		}
		for _, u := range l.possibleLoneMember(6) {
			_, rail, _ := table.splitUnit(u)
			slowRails = append(slowRails, rail)
		}
		return slowRails
	}
	const outside, inside, twoRails = "000111-- ", "0001110- ", "6-0=50 6-3=50 6-0/1=50"
	expectByRule(t, "lower bound", "[] [0]", lone("6-0=37.5", outside, -1), lone("6-0=37.6", outside, -1))
	expectByRule(t, "upper bound", "[0] []", lone("6-0=62.4", outside, -1), lone("6-0=62.5", outside, -1))
	expectByRule(t, "the rails of the gap", "[0 1] [0] [1]",
		lone(twoRails, outside, -1), lone(twoRails, outside, 0), lone(twoRails, outside, 1))
	expectByRule(t, "another node is slow", "[]", lone("7-0=50", outside, -1))
	expectByRule(t, "it has a group on the first rail", "[1]", lone(twoRails, inside+outside, 0, 1))
	expectByRule(t, "it is much slower on the first rail", "[1]", lone("6-0=10 6-0/1=50", outside+outside, 0, 1))
}

// All pairs take n-1 rounds, or n if one node sits out in each.
func TestOptionsThatTellGroupsFromNodes(t *testing.T) {
	option := regexp.MustCompile(`--leaves|--rounds \d+|nvidia-smi`)
	for rule, c := range map[string]struct {
		nodes        int
		leaves       []string
		sparse, gpus bool
		want         string
	}{
		"an even number of nodes": {8, nil, true, false, "[--leaves --rounds 7]"},
		"an odd number":           {3, []string{"a", "a", "b"}, true, false, "[--rounds 3]"},
		"a leaf is unknown":       {3, []string{"a", "", "b"}, false, false, "[--leaves]"},
		"all is known":            {3, []string{"a", "a", "b"}, false, false, "[]"},
		"GPUs":                    {8, nil, true, true, "[nvidia-smi]"},
	} {
		l := classifiedLocator(slowAmong(c.nodes, 50, hasNode1), Both)
		l.t.Leaf, l.t.GPUs, l.sparse = c.leaves, c.gpus, c.sparse
		l.flagLoneMembers(l.unexplained(bad))
		expectByRule(t, rule, "undecided [n1] [] 50 warn low [] "+c.want,
			blamedParts(l.report.Culprits...), l.unexplained(bad), option.FindAllString(l.report.Culprits[0].Decide, -1))
	}
}

// Few rounds among many groups leave a table undecided. A node that narrowly misses the limit with every partner is still not good.
func TestNarrowMissAmongUndecidedGroups(t *testing.T) {
	const nodes, groups, rounds = 64, 16, 12
	for rails := 1; rails <= 2; rails++ {
		undecided := 0
		for seed := range uint64(8) {
			f := newFake(seed, nodes, rails, 0)
			f.noise, f.limit = 0.003, Limits{GBps: 47.5, Source: "test"} // healthy pairs reach 48 GB/s
			f.groups(slices.Repeat([]int{nodes / groups}, groups), 0.5, -1)
			for n := range 8 {
				f.slowNode(8*n, 0.975)
			}
			report, err := Judge(f.measured(rounds), f.limit)
			if err != nil {
				t.Errorf("%d rails, seed %d: %v", rails, seed, err)
				continue
			}
			if !slices.ContainsFunc(report.Culprits, func(c Culprit) bool { return c.Kind == Undecided }) {
				continue
			}
			undecided++
			for n := range 8 {
				if slices.Contains(report.Good(), f.names[8*n]) {
					t.Errorf("%d rails, seed %d: %s is good at 46.8 GB/s, below the limit of 47.5", rails, seed, f.names[8*n])
				}
			}
			if len(report.Good()) == 0 {
				t.Errorf("%d rails, seed %d: no node is good, although some reach the limit in their own group", rails, seed)
			}
		}
		if undecided == 0 {
			t.Errorf("%d rails: no table was undecided", rails)
		}
	}
}
