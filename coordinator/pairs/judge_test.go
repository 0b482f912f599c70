package pairs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/stats"
)

func TestFaults(t *testing.T) {
	for _, size := range sampled([]int{4, 16, 64, 512}, 3) {
		rails := map[int]int{4: 8, 16: 8, 64: 4, 512: 2}[size]
		rounds := min(size-1, 12)
		perLeaf := max(2, size/8)
		if size == 4 {
			perLeaf = 0
		}
		for name, fault := range map[string]func(f *fakeCluster) []string{
			"healthy":           func(f *fakeCluster) []string { return nil },
			"noisy but healthy": func(f *fakeCluster) []string { f.noise, f.tail = 0.02, 0.01; return nil },
			"slow node":         func(f *fakeCluster) []string { return []string{f.slowNode(2, 0.8)} },
			"slow NIC":          func(f *fakeCluster) []string { return []string{f.slowNIC(1, 1, 0.5)} },
			"bad cable, sends":  func(f *fakeCluster) []string { return []string{f.slowCable(3, 0, sends, 0.6)} },
			"bad cable, takes":  func(f *fakeCluster) []string { return []string{f.slowCable(0, 1, receives, 0.25)} },
			"slow rail":         func(f *fakeCluster) []string { return []string{f.slowRail(1, 0.7)} },
			"slow leaf": func(f *fakeCluster) []string {
				if f.leaf == nil || size == 16 {
					return nil
				}
				return []string{f.slowLeaf("L3", 0.75)}
			},
			"slow uplink": func(f *fakeCluster) []string {
				if f.leaf == nil || size == 16 {
					return nil
				}
				return []string{f.slowUplink("L1", "L5", 0.5)}
			},
			"a leaf's uplinks": func(f *fakeCluster) []string {
				if f.leaf == nil || size == 16 {
					return nil
				}
				return []string{f.slowUplinks("L2", 0.5)}
			},
			"two in one pair": func(f *fakeCluster) []string { return []string{f.slowNode(0, 0.5), f.slowNIC(1, 0, 0.5)} },
			"all alike": func(f *fakeCluster) []string {
				f.overall = 0.58
				return []string{"every pair every pair"}
			},
			"path": func(f *fakeCluster) []string {
				p := Rounds(size, rounds)[1][0]
				return []string{f.slowPath(p[0], p[1], 1, 0.6)}
			},
		} {
			t.Run(fmt.Sprint(size, " ", name), func(t *testing.T) {
				f := newFake(uint64(size), size, rails, perLeaf)
				want := fault(f)
				slices.Sort(want)
				r := f.run(t, rounds)
				got := subjects(r)
				if strings.HasPrefix(name, "all") { // reported once for each mode
					got = slices.Compact(got)
				}
				if !slices.Equal(got, want) {
					t.Errorf("found %q, expected %q", got, want)
					for _, c := range r.Culprits {
						t.Logf("%s %s %s: %q", c.Kind, c.Subject(), c.Verdict, c.Why)
					}
				}
			})
		}
	}
}

// On very noisy machines no node fails, and none passes without an absolute limit.
func TestNoise(t *testing.T) {
	for _, size := range sampled([]int{5, 8, 16, 40}, 2) {
		for _, noise := range []float64{0.1, 0.2, 0.3, 0.5} {
			wrong := 0
			for seed := range uint64(20) {
				f := newFake(seed, size, 2, 0)
				f.noise, f.limit = noise, Limits{}
				r := f.run(t, 12)
				for _, c := range r.Culprits {
					if c.Verdict == record.Fail {
						wrong++
						t.Logf("%d nodes, noise %g: %s %s %q", size, noise, c.Kind, c.Subject(), c.Why)
					}
				}
				if noise >= 0.3 && len(r.Good()) > 0 {
					t.Errorf("%d nodes, noise %g: %v are called good", size, noise, r.Good())
				}
			}
			if wrong > 1 {
				t.Errorf("%d nodes, noise %g: %d parts of 20 healthy clusters are failed", size, noise, wrong)
			}
		}
	}
}

// Twelve rounds are too few for many groups: no node is flagged, and the report asks for the rounds that decide. If
// the leaves are known, twelve are enough.
func TestManyGroups(t *testing.T) {
	for _, size := range sampled([]int{64, 128}, 1) {
		for _, k := range []int{8, 12, 16} {
			for seed := range uint64(3) {
				f := newFake(seed, size, 1+int(seed%2), 0)
				var sizes []int
				for i := range k {
					sizes = append(sizes, (size+i)/k)
				}
				want := f.groups(sizes, 0.4+0.2*float64(seed))
				r, err := Judge(f.measured(12), f.limit)
				if err != nil {
					t.Fatal(err)
				}
				for _, c := range r.Culprits {
					if c.Kind != Undecided || !strings.Contains(c.Remedy(), "--leaves") ||
						!strings.Contains(c.Remedy(), fmt.Sprint("--rounds ", size-1)) {
						t.Errorf("%d nodes in %d groups: named %s %s, to do: %s", size, k, c.Kind, c.Subject(), c.Remedy())
					}
				}
				if len(r.Culprits) == 0 || len(r.Together) == 0 {
					t.Errorf("%d nodes in %d groups: %q is said, and %d pairs are asked for", size, k, subjects(r), len(r.Together))
				}
				r = f.run(t, 12)
				if strings.Join(subjects(r), "; ") != want || len(r.Good()) != size || f.extra > 30 {
					t.Errorf("%d nodes in %d groups: after %d more rounds found %q; expected %s", size, k, f.extra, subjects(r), want)
				}
				for _, g := range f.side {
					f.leaf = append(f.leaf, fmt.Sprintf("L%d", g))
				}
				r = f.run(t, 12)
				if len(r.Good()) != size || len(r.Culprits) != 1 || r.Culprits[0].Kind != Uplink {
					t.Errorf("%d nodes in %d known leaves: %d are good, found %q", size, k, len(r.Good()), subjects(r))
				}
			}
		}
	}
}

// The pairs of Report.Together are disjoint.
func TestTogetherDisjoint(t *testing.T) {
	for seed := range uint64(20) {
		f := newFake(seed, 64, 1, 0)
		f.groups([]int{9, 25, 5, 25}, 0.5)
		r, err := Judge(f.measured(3+int(seed%5)), f.limit)
		if err != nil {
			t.Fatal(err)
		}
		busy := map[int]bool{}
		for _, p := range r.Together {
			if busy[p.A] || busy[p.B] || p.A == p.B {
				t.Fatalf("seed %d: %+v: a node is busy", seed, r.Together)
			}
			busy[p.A], busy[p.B] = true, true
		}
	}
}

// The link between two groups is flagged even if every tenth test is disturbed, because those tests are fast when
// repeated.
func TestGroupsAmongDisturbedTests(t *testing.T) {
	found := 0
	for seed := range uint64(20) {
		f := newFake(seed, 6, 1, 0)
		f.limit, f.noise = Limits{}, 0.003
		want := f.groups([]int{2, 4}, 0.52)
		f.tail = 0.1
		got := subjects(f.run(t, 0))
		found += stats.Bit(strings.Join(got, "; ") == want)
		for _, g := range got {
			if g != want && !strings.HasPrefix(g, "undecided") {
				t.Errorf("seed %d: named %s; expected %s", seed, g, want)
			}
		}
	}
	if found < 18 {
		t.Errorf("found in %d of 20 clusters", found)
	}
}

// threeWorkers returns a table of three workers on one machine. One way, they reach 2.5 GB/s, but less with the
// third; both holds the bidirectional values.
func threeWorkers(both [3]float64) *Table {
	t := &Table{Nodes: []string{"local0", "local1", "local2"}, Rails: 1, OneMachine: true}
	for i, p := range [][2]int{{0, 1}, {0, 2}, {1, 2}} {
		v := map[int]float64{0: 2.5, 1: 1.6, 2: 1.62}[i]
		t.Bandwidth = append(t.Bandwidth, Sample{A: p[0], B: p[1], Value: v}, Sample{A: p[1], B: p[0], Value: v * 1.02},
			Sample{A: p[0], B: p[1], Direction: Both, Value: both[i]})
	}
	return t
}

// The best of three samples is not the typical value, and their range gives the noise.
func TestNoiseOfFewSamples(t *testing.T) {
	r, err := Judge(threeWorkers([3]float64{2.27, 1.50, 1.57}), Limits{})
	if err != nil {
		t.Fatal(err)
	}
	lv := r.Levels[1]
	if lv.Direction != Both || lv.Typical != 1.57 || lv.Noise < 0.3 || !lv.Noisy {
		t.Errorf("%+v; expected 1.57 GB/s as typical, scattering by their range", lv)
	}
}

// Workers of one machine do not fail without a limit, and no cable is blamed.
func TestFewOnOneMachine(t *testing.T) {
	for _, l := range []Limits{{}, {GBps: 2, BothGBps: 1, Source: "test"}} {
		table := threeWorkers([3]float64{2.27, 2.20, 2.25})
		table.Latency = []Sample{{A: 0, B: 1, Value: 1e-6}, {A: 0, B: 2, Value: 9e-6}, {A: 1, B: 2, Value: 1e-6}}
		r, err := Judge(table, l)
		if err != nil {
			t.Fatal(err)
		}
		if r.Found() != (l.GBps > 0) {
			t.Errorf("limit %g: found %t: %+v", l.GBps, r.Found(), r.Culprits)
		}
		if l.GBps > 0 && len(r.Culprits) == 0 {
			t.Error("nothing is below the limit")
		}
		for _, c := range r.Culprits {
			text := strings.Join(append(c.Why, c.Remedy(), string(c.Kind)), "; ")
			if strings.Contains(text, "cable") || strings.Contains(text, "NIC or") && !strings.Contains(text, "no NIC") ||
				c.Kind == Port {
				t.Errorf("%s %s: %s", c.Kind, c.Subject(), text)
			}
			if l.GBps == 0 && (c.Verdict != record.Unknown || c.Confidence != "low") {
				t.Errorf("%s %s: %s, %s", c.Kind, c.Subject(), c.Verdict, c.Confidence)
			}
		}
	}
}

// A port at a thousandth of the others' bandwidth is flagged, however noisy they are.
func TestSevereSlowdownAmongFewNodes(t *testing.T) {
	table := &Table{Nodes: []string{"a", "b", "c", "d"}, Rails: 1}
	v := []float64{5.1, 9.3, 3.2, 7.7, 4.4, 8.8}
	for a := range 4 {
		for b := range 4 {
			if a == b {
				continue
			}
			rate := v[(3*a+b)%len(v)]
			if a == 3 || b == 3 {
				rate = 0.00125
			}
			table.Bandwidth = append(table.Bandwidth, Sample{A: a, B: b, Value: rate})
		}
	}
	r, err := Judge(table, Limits{})
	if err != nil || !r.Found() || len(r.Culprits) != 1 || r.Culprits[0].Nodes[0] != "d" || r.Culprits[0].Verdict != record.Warn {
		t.Errorf("%+v, %v", r, err)
	}
}

func emptyJudgement(table *Table) *judgement {
	return &judgement{t: table, r: &Report{}, explained: map[int]bool{}, slowPaths: map[railPath]bool{}, uplinks: map[leafPair]bool{},
		open: map[indexPair]bool{}, healthy: make([]bool, len(table.Nodes))}
}

func TestJudgeAppliesTheRulesOfItsTable(t *testing.T) {
	gpus := func() *Table { return editedTable(railsTable(6, 1, 0, never, OneWay), markAsGPUs) }
	expectByRule(t, "either limit applies to GPUs", "pass fail :fail fail :fail",
		outcomeOf(t, gpus(), Limits{}), outcomeOf(t, gpus(), Limits{GBps: 101}), outcomeOf(t, gpus(), Limits{BothGBps: 101}))
	symmetric := slowAmong(6, 50, func(a, b int) bool { return a/2 == b/2 })
	expectByRule(t, "symmetric nodes", "warn", reportOf(t, symmetric, Limits{}).Verdict())
	expectByRule(t, "symmetric GPUs", "unknown", reportOf(t, editedTable(symmetric, markAsGPUs), Limits{}).Verdict())
	staged := slowAmong(6, 50, isPair12)
	staged.GPUs, staged.Test = true, StagedCopy
	expectByRule(t, "staged copies", "unknown n1,n2:unknown", outcomeOf(t, staged, Limits{}))
	neighbors := editedTable(slowAmong(8, 90, func(a, b int) bool { return a/2 != b/2 }), markAsSaved)
	expectByRule(t, "few are faster", "pass", outcomeOf(t, neighbors, Limits{}))

	wrong := slowAmong(6, FailedGBps, hasNode1)
	wrong.WrongData = [][2]string{{"n0", "n1"}, {"n2", "n3"}}
	expectByRule(t, "wrong data", "true", reportOf(t, wrong, Limits{}).Culprits[0].Wrong)
	r := &Report{Culprits: []Culprit{{Kind: Port, Steady: true}, {Kind: All, Steady: true}}}
	wrong.markWrongData(r)
	expectByRule(t, "wrong data is not a bottleneck", "true false [2 0]",
		r.Culprits[0].Steady, r.Culprits[1].Steady, printedNumbers(r.Culprits[1].Why...))

	c := reportOf(t, &Table{CorruptLine: 7}, Limits{}).Culprits[0]
	expectByRule(t, "a corrupt copy", "every pair [] [] 0 fail high true true", blamedParts(c), c.Wrong, c.GPUs)
	c = reportOf(t, editedTable(tableOf("0-1=1e-6 0>1=1e-6"), markAsGPUs), Limits{GBps: 40, BothGBps: 30}).Culprits[0]
	expectByRule(t, "all tests failed", "every pair [] [] 0 fail high both ways 30 true false",
		blamedParts(c), c.Direction, c.Want, c.GPUs, c.OneMachine)
	expectByRule(t, "no samples", "unknown", outcomeOf(t, railsTable(2, 1, 0, never), Limits{}))
	if _, err := Judge(tableOf("1-1=50"), Limits{}); err == nil {
		t.Error("a malformed table is judged")
	}
}

func TestSamplesThatAnEarlierDirectionExplains(t *testing.T) {
	table := railsTable(8, 3, 50, func(s Sample) bool { return s.A/2 == 0 && s.B/2 == 1 }, Both)
	table.Leaf = strings.Split("aabbccdd", "")
	l := partitionedLocator(table, Both, 0, "0011----")
	l.state[table.unit(5, 2, sends)] = bad
	l.slowPaths, l.slowUplinks = map[railPath]bool{{pairOf(0, 4), 1}: true}, []leafPair{leafPairOf("b", "d")}
	j := emptyJudgement(table)
	j.remember(l)
	for rule, c := range map[string]struct{ samples, want string }{
		"a port":    {"5-0/2=1 0-5/2=1 5-0/1=1 5>0/2=1", "[true true false false]"},
		"a path":    {"4-0/1=1 4-0/2=1", "[true false]"},
		"a gap":     {"0-2=1 0-2/1=1 0-1=1", "[true false false]"},
		"an uplink": {"6-2=1 6-0=1", "[true false]"},
	} {
		var explained []bool
		for _, s := range tableOf(c.samples).Bandwidth {
			explained = append(explained, j.isExplained(s))
		}
		expectByRule(t, rule, c.want, explained)
	}
}

// The values are the number of samples of the bidirectional level, its threshold, the routes left, and whether they are sparse.
func TestLevelOfTheSecondDirection(t *testing.T) {
	second := func(table *Table, margin float64) []any {
		j := emptyJudgement(table)
		first := j.locate(OneWay, Limits{})
		first.lv.margin = margin
		j.report(first)
		j.remember(first)
		l := j.locate(Both, Limits{})
		if l == nil {
			return nil
		}
		return []any{l.lv.Samples, l.lv.Slow, len(l.routes), l.sparse}
	}
	table := func(nodes int, isSlow func(Sample) bool) *Table {
		return railsTable(nodes, 1, 50, isSlow, OneWay, Both)
	}
	expectByRule(t, "noise carries over", "10 75 10 false", second(table(5, never), 0.25)...)
	expectByRule(t, "a slow node of five stays in", "10 95 6 false", second(table(5, onNode2), 0)...)
	expectByRule(t, "one of four is left out", "3 95 3 false", second(table(4, onNode2), 0)...)
	expectByRule(t, "a path among four stays in", "6 95 5 false", second(table(4, func(s Sample) bool { return s.A*s.B == 6 }), 0)...)
	expectByRule(t, "a gap is left out", "6 95 6 false", second(table(6, func(s Sample) bool { return s.A/3 != s.B/3 }), 0)...)
	expectByRule(t, "nothing is left", "", second(railsTable(4, 1, 50, onNode2, OneWay).plus("0-2=50"), 0)...)
	expectByRule(t, "one pair of ten is sparse", "1 95 1 true", second(railsTable(5, 1, 0, never, OneWay).plus("0-2=100"), 0)...)

	const ring = "0>1=100 1>0=100 2>3=100 3>2=100 4>5=100 5>4=100 6>7=100 7>6=100 1>2=50 3>4=50 5>6=50 7>0=50 0-1=100"
	expectByRule(t, "none after an ambiguous direction", "1", len(tableOf(ring).judge(Limits{}).Levels))
}

// Three slow paths without a gap to the others are noise. The margin grows by half until it covers them: 5, 7.5, 11.25 %.
func TestMarginWidensUntilTheSamplesAgree(t *testing.T) {
	locate := func(limit float64, alone string, paths ...float64) []any {
		table := exactTable(10, func(a, b int, _ Direction) float64 {
			if a/2 == b/2 && a/2 < len(paths) {
				return paths[a/2]
			}
			return 100
		}, Both)
		j := emptyJudgement(table.plus(alone))
		l := j.locate(Both, Limits{BothGBps: limit})
		return []any{float32(l.lv.SlowPair), probesOf(j.r.Next), blamedParts(l.report.Culprits...)}
	}
	expectByRule(t, "two paths", "95 []", locate(0, "", 94, 94, 96)...)
	expectByRule(t, "once", "92.5 [0-1/0 2-3/0 4-5/0]", locate(0, "", 94, 94, 94, 96)...)
	expectByRule(t, "twice", "88.75 [0-1/0 4-5/0 6-7/0]", locate(0, "2-3=92!", 92, 92, 92, 94, 96)...)
	expectByRule(t, "a limit does not stop it", "92.5 [0-1/0 2-3/0 4-5/0]", locate(95, "", 94, 94, 94, 96)...)

	// Three of six pairs are slow only under load, which no margin covers.
	disturbed := tableOf("0-1=10 1-2=10 2-3=10 0-1=100! 1-2=100! 2-3=100! 0-2=100 0-3=100 1-3=100")
	expectByRule(t, "up to 60 %", "0.6", emptyJudgement(disturbed).locate(Both, Limits{}).lv.margin)
	expectByRule(t, "not if only the limit counts", "0.05", emptyJudgement(disturbed).locate(Both, Limits{BothGBps: 90}).lv.margin)
}

func TestNoisyDirectionAgainstALimit(t *testing.T) {
	locate := func(table *Table, limit, margin float64) string {
		j := emptyJudgement(table)
		j.margin = margin
		return blamedParts(j.locate(Both, Limits{BothGBps: limit}).report.Culprits...)
	}
	table := slowAmong(6, 60, isPair12)
	expectByRule(t, "no noise", "path [n1 n2] [] 60 warn medium", locate(table, 80, 0))
	expectByRule(t, "noise blames no part", "undecided [n1 n2] [] 60 warn low", locate(table, 80, 0.3))
	expectByRule(t, "noise without a limit", "path [n1 n2] [] 60 unknown low", locate(table, 0, 0.3))
	expectByRule(t, "all miss the limit", "every pair [] [] 100 fail high; path [n1 n2] [] 60 unknown low", locate(table, 120, 0.3))
	erratic := tableOf("0-1=0.9 1-2=0.9 2-3=0.9 0-2=0.7 0-3=0.7 1-3=0.7")
	erratic.uncontended = true
	expectByRule(t, "few nodes on both sides of the limit", "undecided [n0 n1 n2 n3] [] 0.7 warn low", locate(erratic, 0.8, 0))
}

// The values are the good nodes, whether there is a doubt, and the number of notes.
func TestNodesPassOnAConclusiveLevel(t *testing.T) {
	finish := func(levels ...Level) []any {
		j := emptyJudgement(tableOf("0-1=100"))
		for _, lv := range levels {
			l := classifiedLocator(j.t, Both)
			l.lv = lv
			j.report(l)
			j.remember(l)
		}
		r := j.finish()
		return []any{r.Good(), r.Doubt != "", len(r.Notes)}
	}
	expectByRule(t, "quiet", "[n0 n1] false 0", finish(Level{})...)
	expectByRule(t, "noisy", "[] true 1", finish(Level{Noisy: true})...)
	expectByRule(t, "noisy with a limit", "[n0 n1] false 1", finish(Level{Noisy: true, Absolute: 0.5})...)
	expectByRule(t, "few nodes", "[] true 0", finish(Level{fewNodes: true})...)
	expectByRule(t, "one direction is enough", "[n0 n1] false 1", finish(Level{}, Level{Noisy: true})...)
}

func TestDirectionsAddUpToAReport(t *testing.T) {
	j := emptyJudgement(tableOf("0-1=100 2-3/1=100"))
	for i, found := range [][]Kind{{Undecided, Port, Leaf}, {Path, Node, Uplink}} {
		l := classifiedLocator(j.t, Both)
		l.lv.Noisy, l.lv.Absolute = i == 1, float64(i)
		l.state[j.t.unit(2, 0, duplex)], l.openRoutes = suspect, []*route{&l.routes[i]}
		l.report = &Report{Together: []Probe{{A: i, B: 2}}, Next: []Probe{{A: i, B: 3}}, Notes: []string{"a note"}}
		for _, kind := range found {
			l.report.Culprits = append(l.report.Culprits, Culprit{Kind: kind, Nodes: []string{"n1"}})
		}
		j.report(l)
		j.remember(l)
	}
	r := j.finish()
	var order []Kind
	for _, c := range r.Culprits {
		order = append(order, c.Kind)
	}
	expectByRule(t, "the largest parts first", fmt.Sprint([]Kind{Leaf, Uplink, Node, Port, Path, Undecided}), order)
	expectByRule(t, "neither blamed nor suspect", "[n0 n3]", r.Good(), r.Doubt)
	expectByRule(t, "rounds only for the first direction", "[0>2/0] [0>3/0 1>3/0]", probesOf(r.Together), probesOf(r.Next))
	expectByRule(t, "notes and open pairs", "3 2 true", len(r.Notes), r.Open.Count, r.Levels[0].singlePair != "")
}

// Rail 1 has the annotation. A note cites the samples that speak against it as the cause.
func TestAnnotationAsACause(t *testing.T) {
	for rule, c := range map[string]struct{ samples, want string }{
		"nothing is slow":           {"0-1/1=95 0-2=95", "0 []"},
		"exactly the marked pairs":  {"0-1/1=94 0-2=95", "1 []"},
		"others are slow too":       {"0>1/1=99 0-1/1=50 0-3/1=50 0-2=94", "1 [94]"},
		"fast with, slow without":   {"0-1/1=95 0-2=60", "1 [95 60]"},
		"only some marked are slow": {"0-1/1=95 0-2/1=60", "0 []"},
		"marked in one direction":   {"0>1/1=50 0-2=60", "0 []"},
	} {
		table := tableOf(c.samples)
		for i, s := range table.Bandwidth {
			table.Bandwidth[i].Annotation = strings.Repeat("x", s.Rail)
		}
		notes := table.annotationNotes(Level{Direction: Both, Slow: 95})
		expectByRule(t, rule, c.want, len(notes), printedNumbers(notes...))
	}
	table := slowAmong(6, 100, hasNode1)
	for i := range table.Bandwidth {
		table.Bandwidth[i].Annotation = fmt.Sprint(i)
	}
	expectByRule(t, "at most ten", "10", len(table.annotationNotes(Level{Direction: Both, Slow: 101})))
}
