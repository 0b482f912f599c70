package pairs

import (
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// leafFabric is a fakeCluster whose leaves have uplinks of limited capacity. The pairs of a test share them fairly.
type leafFabric struct {
	*fakeCluster
	leafOf   []int
	capacity []float64 // of each leaf's uplink on each rail, in ports
	table    *Table
	tests    int
}

// newLeafFabric returns leaves of perLeaf nodes with the given oversubscription. If shuffled is set, the order of the
// nodes says nothing about their leaves.
func newLeafFabric(seed uint64, nodes, rails, perLeaf int, ratio float64, shuffled bool) *leafFabric {
	f := &leafFabric{fakeCluster: newFake(seed, nodes, rails, 0)}
	f.limit = Limits{}
	for n := range nodes {
		f.leafOf = append(f.leafOf, n/perLeaf)
	}
	f.capacity = slices.Repeat([]float64{float64(perLeaf) / ratio}, f.leafOf[nodes-1]+1)
	if shuffled {
		f.rng.Shuffle(nodes, func(i, j int) { f.leafOf[i], f.leafOf[j] = f.leafOf[j], f.leafOf[i] })
	}
	f.table = &Table{Nodes: f.names, Rails: rails}
	return f
}

func (f *leafFabric) tellLeaves() {
	for _, l := range f.leafOf {
		f.table.Leaf = append(f.table.Leaf, fmt.Sprint("L", l))
	}
}

// shares returns the max-min fair rates of flows on a rail, in ports.
func (f *leafFabric) shares(flows [][2]int, rail int) []float64 {
	rates := make([]float64, len(flows))
	left := slices.Concat(f.capacity, f.capacity) // up, then down
	links := func(i int) []int {
		if a, b := f.leafOf[flows[i][0]], f.leafOf[flows[i][1]]; a != b {
			return []int{a, len(f.capacity) + b}
		}
		return nil
	}
	for slices.Contains(rates, 0) {
		users := make([]float64, len(left))
		for i := range flows {
			for _, l := range links(i) {
				users[l] += float64(stats.Bit(rates[i] == 0))
			}
		}
		offers := slices.Repeat([]float64{math.Inf(1)}, len(flows))
		for i, flow := range flows {
			if rates[i] == 0 {
				offers[i] = f.one(flow[0], flow[1], rail)
				for _, l := range links(i) {
					offers[i] = min(offers[i], left[l]/users[l])
				}
			}
		}
		lowest := slices.Min(offers)
		for i, offer := range offers {
			if offer <= lowest*1.0001 {
				rates[i] = offer
				for _, l := range links(i) {
					left[l] -= offer
				}
			}
		}
	}
	return rates
}

// test measures the pairs at once on the rails from first up to end.
func (f *leafFabric) test(pairs [][2]int, w Direction, first, end int) {
	f.tests++
	flows := slices.Clone(pairs)
	if w == Both {
		flows = append(flows, reversed(pairs)...)
	}
	for rail := first; rail < end; rail++ {
		rates := f.shares(flows, rail)
		for i, p := range pairs {
			s := f.sample(p[0], p[1], rail, w, len(pairs) == 1 && end-first == 1)
			share, free := rates[i], f.one(p[0], p[1], rail)
			if w == Both {
				share, free = min(share, rates[len(pairs)+i]), min(free, f.one(p[1], p[0], rail))
			}
			s.Value, s.Test = s.Value*share/free, f.tests
			f.table.Bandwidth = append(f.table.Bandwidth, s)
		}
	}
}

func reversed(pairs [][2]int) (out [][2]int) {
	for _, p := range pairs {
		out = append(out, [2]int{p[1], p[0]})
	}
	return out
}

func (f *leafFabric) measure(pairs [][2]int, w Direction) error {
	f.test(pairs, w, 0, f.rails)
	if w == OneWay {
		f.test(reversed(pairs), w, 0, f.rails)
	}
	return nil
}

// run measures as busbw pairs does. It returns the report and the number of tests after the regular rounds.
func (f *leafFabric) run(t *testing.T) (r *Report, extra int) {
	t.Helper()
	for _, round := range Rounds(len(f.names), 12*stats.Bit(len(f.names) > 32)) {
		for _, w := range directions() {
			_ = f.measure(round, w)
		}
	}
	regular := f.tests
	err := Survey(f.table, f.limit, f.measure)
	for range 10 {
		if err == nil {
			r, err = Judge(f.table, f.limit)
		}
		if err != nil {
			t.Fatal(err)
		}
		if len(r.Next) == 0 {
			break
		}
		for _, p := range r.Next {
			f.test([][2]int{{p.A, p.B}}, p.Direction, p.Rail, p.Rail+1)
		}
	}
	return r, f.tests - regular
}

// problem returns what is wrong with a report on f, or "".
func (f *leafFabric) problem(r *Report, ratio float64, want []string) string {
	if got := slices.Compact(subjects(r)); !slices.Equal(got, want) || len(r.Good()) != len(f.names)-len(want) {
		return fmt.Sprintf("culprits %q and %d good nodes, expected %q", got, len(r.Good()), want)
	}
	s := r.Sharing
	if s == nil {
		return "no shared link"
	}
	if len(s.Groups) != len(f.capacity) || len(s.Ungrouped) > len(want)+len(f.names)/100 {
		return fmt.Sprintf("%d groups and %d nodes without one, expected %d groups", len(s.Groups), len(s.Ungrouped), len(f.capacity))
	}
	for _, g := range s.Groups {
		leaf := func(name string) int { return f.leafOf[slices.Index(f.names, name)] }
		if slices.ContainsFunc(g.Nodes, func(n string) bool { return leaf(n) != leaf(g.Nodes[0]) }) {
			return fmt.Sprintf("group %v spans leaves", g.Nodes)
		}
	}
	bisection := f.capacity[0] * f.level * float64(f.rails*(len(f.capacity)/2))
	if math.Abs(s.Ratio/ratio-1) > 0.07 || math.Abs(s.BisectionGBps/bisection-1) > 0.07 {
		return fmt.Sprintf("%s; expected %g:1 and %.0f GB/s", s.Summary(), ratio, bisection)
	}
	return ""
}

// TestOversubscription checks the verdicts, groups, ratio and bisection bandwidth of oversubscribed clusters. Without known leaves, many
// nodes in random order can be grouped wrongly, or become suspects. So 2 of the 72 clusters of this run fail the test:
//
//	go test ./coordinator/pairs -run 'TestOversubscription$' -v -first 20000
func TestOversubscription(t *testing.T) {
	shapes := []struct{ nodes, rails, perLeaf, maxExtra int }{{6, 1, 3, 30}, {24, 2, 8, 40}, {64, 2, 8, 130}, {512, 8, 32, 150}}
	if testing.Short() {
		shapes = shapes[:2]
	}
	for _, shape := range shapes {
		for _, layout := range []string{"known leaves", "in order", "shuffled"} {
			var extras []int
			for i, ratio := range []float64{1.5, 2, 3, 1.5, 2, 3} {
				if shape.nodes == 512 && i != 4 && *first == 0 { // each takes seconds
					continue
				}
				f := newLeafFabric(*first+uint64(i), shape.nodes, shape.rails, shape.perLeaf, ratio, layout != "in order")
				if layout == "known leaves" {
					f.tellLeaves()
				}
				var want []string
				if i >= 3 { // faster than its share of the uplink, so that the load hides it
					want = []string{f.slowCable(f.rng.IntN(shape.nodes), f.rng.IntN(shape.rails), sends, 0.75)}
				}
				r, extra := f.run(t)
				extras = append(extras, extra)
				if p := f.problem(r, ratio, want); p != "" || extra > shape.maxExtra {
					t.Errorf("%d nodes, %s, %g:1, %d extra tests: %.400s", shape.nodes, layout, ratio, extra, p)
				}
			}
			t.Logf("%3d nodes, %-12s: extra tests %v", shape.nodes, layout, extras)
		}
	}
}

func TestOversubscriptionFailsOnlyAgainstAnExpectation(t *testing.T) {
	for expected, want := range map[float64]record.Verdict{0: record.Warn, 3: record.Pass, 4: record.Pass, 2: record.Fail} {
		f := newLeafFabric(1, 6, 1, 3, 3, false)
		f.limit = Limits{GBps: 45, BothGBps: 43, Oversubscription: expected}
		r, _ := f.run(t)
		if r.Verdict() != want || r.Found() != (want == record.Fail) || len(r.Good()) != 6 {
			t.Errorf("at most %g:1: %s, %d good nodes; expected %s and 6", expected, r.Verdict(), len(r.Good()), want)
		}
		var text strings.Builder
		const summary = "3:1 oversubscribed: the uplink between {n0, n1, n2} and {n3, n4, n5} carries "
		if err := r.WriteText(&text, f.table, false); err != nil || !strings.Contains(text.String(), summary) ||
			math.Abs(r.Sharing.Groups[0].UplinkGBps/f.level-1) > 0.02 {
			t.Errorf("%v, expected %q in\n%s", err, summary, &text)
		}
	}
}

// A pause of the machine slows all pairs of a test, but not their median messages.
func TestPausesHideNoOversubscription(t *testing.T) {
	for seed := range uint64(20) {
		f := newLeafFabric(seed, 6, 1, 3, 2, true)
		f.limit.Oversubscription = 1.6
		f.run(t)
		paused := map[int]bool{}
		for _, s := range f.table.Bandwidth {
			if len(paused) < 3 && f.leafOf[s.A] == f.leafOf[s.B] && !s.Alone && s.Direction == OneWay {
				paused[s.Test] = true
			}
		}
		for i := range f.table.Bandwidth {
			s := &f.table.Bandwidth[i]
			if s.medianGBps = s.Value; paused[s.Test] {
				s.Value *= 0.8
			}
		}
		r := reportOf(t, f.table, f.limit)
		if s := r.Sharing; s == nil || len(s.Groups) != 2 || math.Abs(s.Ratio-2) > 0.15 || s.Verdict != record.Fail {
			t.Errorf("seed %d: %+v", seed, s)
		}
	}
}

// Once a pair has finished, the others on its uplink speed up, which raises their means. Stalls of an uplink lower only those.
func TestRatioIsTheHigherOfMeansAndMedians(t *testing.T) {
	for _, c := range []struct{ meanShare, ratio float64 }{{1.15, 2}, {0.8, 2.5}} {
		for seed := range uint64(20) {
			f := newLeafFabric(seed, 6, 1, 3, 2, true)
			f.limit.Oversubscription = 1.6
			r, _ := f.run(t)
			for i := range f.table.Bandwidth {
				s := &f.table.Bandwidth[i]
				if s.medianGBps = s.Value; s.Value < 0.6*r.Sharing.AloneGBps {
					s.Value *= c.meanShare
				}
			}
			if s := reportOf(t, f.table, f.limit).Sharing; s == nil || math.Abs(s.Ratio-c.ratio) > 0.15 || s.Verdict != record.Fail {
				t.Errorf("means at %g of the medians, seed %d: %+v", c.meanShare, seed, s)
			}
		}
	}
}

func TestAdviceWithoutGroupsAsksForLeavesOnce(t *testing.T) {
	for leaves, asks := range map[string]bool{"": true, "aabb": false} {
		c := &contention{t: tableOf("0-3=1"), alone: 45, together: 20}
		c.t.Leaf = strings.Split(leaves, "")
		if remedy := c.sharing(0).finding().Remedy; strings.Contains(remedy, "--leaves") != asks {
			t.Errorf("leaves %q: %s", leaves, remedy)
		}
	}
}

func TestPassOfAnUplinkSaysIfItsRatioCanBeTooLow(t *testing.T) {
	for rule, c := range map[string]struct {
		isStreamed bool
		expected   float64
		want       string
	}{
		"single messages": {false, 2, "pass true"},
		"RDMA streams":    {true, 2, "pass false"},
		"a failure":       {false, 1.5, "fail false"},
	} {
		f := newLeafFabric(1, 6, 1, 3, 2, true)
		f.table.streamed, f.limit.Oversubscription = c.isStreamed, c.expected
		r, _ := f.run(t)
		isSaid := slices.ContainsFunc(r.Fabric[0].Evidence, func(e record.Evidence) bool { return strings.Contains(e.Value, "--bytes") })
		expectByRule(t, rule, c.want, r.Fabric[0].Verdict, isSaid)
	}
}

// If the budget runs out, a port that was only ever contended may be slow.
func TestContendedPortsDoNotPass(t *testing.T) {
	f := newLeafFabric(1, 64, 1, 8, 2, true)
	for _, round := range Rounds(64, 4) {
		_ = f.measure(round, Both)
	}
	left := 4
	err := Survey(f.table, f.limit, func(pairs [][2]int, w Direction) error {
		left--
		if left < 0 {
			return io.EOF
		}
		return f.measure(pairs, w)
	})
	r, _ := Judge(f.table, f.limit)
	if !errors.Is(err, io.EOF) || r.Sharing == nil || r.Verdict() != record.Unknown || r.Found() || len(r.Good()) > 48 {
		t.Errorf("%v: %s with %d good nodes and culprits %q", err, r.Verdict(), len(r.Good()), subjects(r))
	}
}

func TestHalfRateUplinkIsReportedAsHalf(t *testing.T) {
	f := newLeafFabric(1, 6, 1, 3, 6, false)
	r, _ := f.run(t)
	if len(r.Culprits) != 1 || r.Culprits[0].Kind != Uplink || r.Verdict() != record.Fail || len(r.Good()) != 6 ||
		math.Abs(r.Culprits[0].GBps/f.level-0.5) > 0.02 {
		t.Fatalf("%+v, expected an uplink at half of the rate", r)
	}
	for _, route := range f.table.routes(OneWay) {
		if route.value() < 0.45*f.level {
			t.Errorf("the matrix shows a contended value: %+v", route)
		}
	}
}

// One leaf of a non-blocking fabric has lost half of its uplinks.
func TestOneOversubscribedLeaf(t *testing.T) {
	for _, known := range []bool{false, true} {
		f := newLeafFabric(2, 64, 1, 8, 1, true)
		f.capacity[3] = 4
		if known {
			f.tellLeaves()
		}
		r, _ := f.run(t)
		if r.Sharing == nil || len(r.Sharing.Groups) == 0 || len(r.Good()) != 64 {
			t.Fatalf("leaves known: %v: %+v", known, r)
		}
		g := r.Sharing.worstGroups()[0]
		if !known { // the other leaves form one group
			g = slices.MinFunc(r.Sharing.Groups, func(a, b Group) int { return len(a.Nodes) - len(b.Nodes) })
		}
		if len(g.Nodes) != 8 || f.leafOf[slices.Index(f.names, g.Nodes[0])] != 3 || math.Abs(g.Ratio-2) > 0.1 {
			t.Errorf("leaves known: %v: %s; expected the 8 nodes of leaf 3 at 2:1", known, r.Sharing.Summary())
		}
	}
}

// Slow nodes and disturbed tests are not a shared link, and cost few extra tests.
func TestNonBlockingFabricSharesNothing(t *testing.T) {
	for seed := range uint64(8) {
		f := newLeafFabric(seed, 16, 2, 4, 1, true)
		f.tail = 0.02
		want := []string{f.slowNode(1, 0.5), f.slowNode(6, 0.6)}
		r, extra := f.run(t)
		if got := slices.Compact(subjects(r)); r.Sharing != nil || !slices.Equal(got, want) || extra > 60 {
			t.Errorf("seed %d: %q and %+v after %d extra tests, expected %q", seed, got, r.Sharing, extra, want)
		}
	}
}

func TestFarBelowLineRate(t *testing.T) {
	for _, c := range []struct {
		line, limit float64
		want        record.Verdict
	}{{50, 0, record.Pass}, {0, 0, record.Pass}, {2400, 0, record.Warn}, {100, 0, record.Warn}, {2400, 45, record.Pass}} {
		table := newFake(1, 6, 1, 0).measured(0)
		table.LineGBps = c.line
		r, err := Judge(table, Limits{GBps: c.limit})
		if err != nil {
			t.Fatal(err)
		}
		warned := slices.ContainsFunc(r.Findings(), func(f record.Finding) bool { return f.ID == findingid.LineRate })
		if r.Verdict() != c.want || warned != (c.want == record.Warn) || r.Found() || len(r.Good()) != 6 {
			t.Errorf("%+v: %s, %+v", c, r.Verdict(), r.Findings())
		}
	}
}

// sharingOfLeaves returns the report on leaves of the given sizes, whose full uplinks carry 1, 2, 3 … ports of 50 GB/s.
func sharingOfLeaves(expected float64, ungrouped int, sizes ...int) *Sharing {
	table, g := &Table{}, &grouping{leaves: true, members: make([][]int, len(sizes))}
	for i, size := range sizes {
		g.of = append(g.of, slices.Repeat([]int{i}, size)...)
		g.capacity, g.full = append(g.capacity, []float64{float64(i + 1)}), append(g.full, []bool{true})
	}
	g.of = append(g.of, slices.Repeat([]int{-1}, ungrouped)...)
	for n, i := range g.of {
		table.Nodes, table.Leaf = append(table.Nodes, fmt.Sprint("n", n)), append(table.Leaf, fmt.Sprint("L", i))
		if i >= 0 {
			g.members[i] = append(g.members[i], n)
		}
	}
	return (&contention{t: table, rate: [2]float64{50, 45}, alone: 45, together: 5, groups: g}).sharing(expected)
}

func TestBisectionNeedsAThirdOfTheNodes(t *testing.T) {
	bisection := func(ungrouped int, sizes ...int) float64 {
		return sharingOfLeaves(0, ungrouped, sizes...).BisectionGBps
	}
	expectByRule(t, "two of seven, but not of eight", "50 0", bisection(0, 2, 5), bisection(0, 2, 6))
	expectByRule(t, "nodes without a group do not count", "50 0", bisection(3, 2, 5), bisection(3, 2, 6))
	expectByRule(t, "the weaker half, rounded down", "150 150", bisection(0, 4, 4, 4, 4), bisection(0, 4, 4, 4, 4, 4))
	expectByRule(t, "all fields", "{pass 45 5 1.5 2 50 [{L0 [n0] 50 1} {L1 [n1 n2 n3] 100 1.5}] [n4 n5] false 1 true true}",
		*sharingOfLeaves(2, 2, 1, 3))
}

func TestFindingAboutOversubscription(t *testing.T) {
	term := regexp.MustCompile(`\bL\d|\bn\d|[\d.]+:1|--leaves|--max-oversubscription [\d.]+|full rate`)
	facts := func(texts ...string) string {
		return fmt.Sprint(term.FindAllString(strings.Join(texts, " "), -1), printedNumbers(texts...))
	}
	for rule, c := range map[string]struct {
		sharing *Sharing
		want    string
	}{
		"two groups":         {sharingOfLeaves(4, 0, 4, 4), "pass [4:1 L0 L1] [50 50] [4:1 4:1 4.44:1] [] 4"},
		"the worst of three": {sharingOfLeaves(2, 0, 1, 5, 5), "fail [2.5:1 L1] [100 3] [2:1 2:1 2.22:1 full rate] [] 4"},
		"no expectation":     {sharingOfLeaves(0, 1, 4, 4), "warn [4:1 L0 L1] [50 50] [--max-oversubscription 4] [] 4"},
		"no groups": {&Sharing{Verdict: record.Fail, Ratio: 2.67, AloneGBps: 48, TogetherGBps: 18, Expected: 1},
			"fail [2.7:1] [48 18] [1:1 1:1 1.11:1 --leaves] [] 1"},
	} {
		f := c.sharing.finding()
		expectByRule(t, rule, "oversubscription "+c.want, f.ID, f.Verdict, facts(f.Got), facts(f.BareWant, f.Want, f.Remedy), len(f.Evidence))
	}
	s := &Sharing{AloneGBps: 48, TogetherGBps: 18, Groups: slices.Repeat([]Group{{Nodes: []string{"n0"}, UplinkGBps: 70}}, 10)}
	s.Groups[3] = Group{Nodes: []string{"n3"}, UplinkGBps: 50, Ratio: 1}
	e := s.finding().Evidence
	expectByRule(t, "eight groups, the worst first", "10 [n3 1:1 n0] [48 18 1 50 1 70 2]",
		len(e), facts(e[0].Value, e[1].Value, e[2].Value, e[9].Value))
}

func TestSharedLinksAreReportedApartFromNodes(t *testing.T) {
	const together = "0-1=50 2-3=50 4-5=50;"
	r := tableOf(together + together + "0-1=100; 2-3=100; 4-5=100").judgeFabric(Limits{Oversubscription: 1.5})
	expectByRule(t, "fast alone", "fail 2 6 3 0", r.Verdict(), r.Sharing.Ratio, len(r.Good()), len(r.judged.Bandwidth), len(r.Culprits))
	r = tableOf(together + together + "0-2=50 1-3=50; 0-3=50 1-2=50; 0-1=70; 2-3=70; 4-6=100; 5-19=100").judgeFabric(Limits{})
	expectByRule(t, "slow even alone, and no groups explain it", "true 0", r.Sharing == nil, len(r.Fabric))
	r = tableOf(together + together + "0-1=70; 2-3=70; 4-6=100; 5-7=100").judgeFabric(Limits{})
	expectByRule(t, "slow even alone, with groups", "70 50 1", r.Sharing.AloneGBps, r.Sharing.TogetherGBps, len(r.Fabric))
	r = tableOf(together + together + "0-1=100; 2-3=100; 5-19=100").judgeFabric(Limits{})
	expectByRule(t, "fast alone, without groups", "2 []", r.Sharing.Ratio, r.Sharing.Groups)

	table := tableOf("0-1=1 2-3=1")
	c := &contention{t: table, best: make([]float64, 12)}
	c.best[table.unit(0, 0, duplex)], c.best[table.unit(2, 0, duplex)] = 50, 0.5
	r = &Report{Cleared: slices.Clone(table.Nodes)}
	c.withholdUnjudged(r, tableOf("0-1=1"))
	expectByRule(t, "measured only under contention", "[n0 n1 n3] unknown true", r.Good(), r.Verdict(), r.Doubt != "")
}

func TestRailsThatShareAPort(t *testing.T) {
	for rule, c := range map[string]struct{ ports, samples, want string }{
		"a port each":            {"a,b,c,a,b,c", "0>1=1 0>1/1=1 0>1/2=1", "1"},
		"the busiest port":       {"a,a,b,a,b,c", "0>1=1 0>1/1=1 0>1/2=1", "2"},
		"one rail after another": {"a,a,a,a", "0>1=1; 0>1/1=1", "1"},
		"ports of other nodes":   {"a,a,a,a", "0>1=1 2>3=1 2>1=1", "1"},
		"ports without a name":   {",,,", "0>1=1 0>1/1=1", "1"},
	} {
		table := tableOf(c.samples)
		table.ports = strings.Split(c.ports, ",")
		expectByRule(t, rule, c.want, table.railsPerPort())
	}
}

func TestTypicalPairAgainstTheLineRate(t *testing.T) {
	warnings := func(lv Level, edit func(*Table)) (got []any) {
		table, r := tableOf("0>1=1 0>1/1=1"), &Report{Levels: []Level{lv}}
		table.LineGBps = 50
		editedTable(table, edit).warnFarBelowLineRate(r)
		for _, f := range r.Fabric {
			got = append(got, f.ID, f.Verdict, printedNumbers(f.Got, f.Want))
		}
		return got
	}
	onePort := func(t *Table) { t.ports = []string{"a", "a", "a", "a"} }
	expectByRule(t, "60 %", "[] [line-rate warn [29.5 59 50 60]]", warnings(Level{Typical: 30}, nil), warnings(Level{Typical: 29.5}, nil))
	expectByRule(t, "two rails on a port", "[] line-rate", warnings(Level{Typical: 15}, onePort), warnings(Level{Typical: 14.9}, onePort)[0])
	expectByRule(t, "a limit replaces it", "[]", warnings(Level{Typical: 1, Absolute: 0.5}, nil))
	expectByRule(t, "one machine has no line", "[]", warnings(Level{Typical: 1}, markAsOneMachine))
}
