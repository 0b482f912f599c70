package pairs

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

func acrossLeavesOf(size int) func(Sample) bool {
	return func(s Sample) bool { return s.A/size != s.B/size }
}

// trafficOn takes 3 to 30 % from the samples that it selects.
func trafficOn(seed uint64, where func(Sample) bool, when func(float64) bool) func(Sample, float64) float64 {
	r := rand.New(rand.NewPCG(seed, 3))
	return func(s Sample, now float64) float64 {
		return slowWhen(0.97-0.27*r.Float64(), where, when)(s, now)
	}
}

func limitOf47() Limits { return Limits{GBps: 47} }

func expectDisjoint(t *testing.T, round [][2]int) {
	t.Helper()
	var nodes []int
	for _, p := range round {
		nodes = append(nodes, p[:]...)
	}
	if len(sliceutil.Distinct(nodes)) < len(nodes) {
		t.Errorf("pairs of one round share a node, and would slow each other: %v", round)
	}
}

// refine measures and judges as package bench does, without the long rounds. A test that it adds takes 2 s.
func (f *timedFabric) refine(t *testing.T, rounds int, l Limits) *Report {
	f.measureUsual(Rounds(len(f.Nodes), rounds)...)
	add := func(pairs []record.Pair, w Direction) {
		for _, s := range f.measure(pairs, 1, 2) {
			if s.Alone = len(pairs) == 1; s.Direction == w {
				f.Bandwidth = append(f.Bandwidth, s)
			}
		}
	}
	measure := func(round [][2]int, w Direction) error {
		expectDisjoint(t, round)
		add(f.onEveryRail(round), w)
		return nil
	}
	if err := Survey(&f.Table, l, measure); err != nil {
		t.Fatal(err)
	}
	pairOfProbe := func(p Probe) record.Pair { return record.Pair{A: p.A, B: p.B, Rail: p.Rail} }
	for range 10 {
		switch r := reportOf(t, &f.Table, l); {
		case r.HasOtherTraffic:
			if err := SurveyBesideTraffic(&f.Table, l, measure); err != nil {
				t.Fatal(err)
			}
			return reportOf(t, &f.Table, l)
		case len(r.Together) > 0:
			add(sliceutil.Map(r.Together, pairOfProbe), r.Together[0].Direction)
		default:
			for _, p := range r.Next {
				add([]record.Pair{pairOfProbe(p)}, p.Direction)
			}
		}
	}
	return reportOf(t, &f.Table, l)
}

func TestOtherTrafficFailsOnlyAPortThatIsSlowItself(t *testing.T) {
	cable := func(when func(float64) bool) func(Sample, float64) float64 {
		return slowWhen(0.85, func(s Sample) bool { return onNode1(s) && onFirstRail(s) }, when)
	}
	never := func(float64) bool { return false }
	for name, c := range map[string]struct {
		nodes, fewestRails int
		isCable            func(float64) bool
		failed             []string
	}{
		"healthy nodes":                  {8, 1, never, nil},
		"a node is alone on its leaf":    {9, 1, never, nil},
		"a leaf has two nodes":           {6, 1, never, nil},
		"a bad cable":                    {8, 1, always, []string{"n1"}},
		"a cable that was fast at first": {8, 2, after(1.05), []string{"n1"}},
	} {
		for seed := range seedsOf(20) {
			rails, l := []int{c.fewestRails, 4}[seed%2], []Limits{limitOf47(), {}}[seed/2%2]
			f := newTimedFabric(c.nodes, rails, product(trafficOn(seed, acrossLeavesOf(4), always), cable(c.isCable)))
			r := f.refine(t, 0, l)
			isFinal := len(r.Next) == 0 && r.SlowedMidway(&f.Table) == nil && (&Search{LongRounds: 48}).Next(&f.Table, r) == nil
			isOneFinding := len(r.Fabric) == 1 && r.Fabric[0].Remedy == TrafficRemedy && len(r.Culprits) == len(c.failed)
			if !r.HasOtherTraffic || !r.Found() || len(r.Good()) > 0 || !isFinal || !isOneFinding || !slices.Equal(failedAlone(r), c.failed) {
				t.Errorf("%s, seed %d: %v fail, expected %v beside other traffic: %+v", name, seed, failedAlone(r), c.failed, r.Findings())
			}
		}
	}
}

func TestWhatIsNotOtherTraffic(t *testing.T) {
	across := acrossLeavesOf(4)
	var noise *rand.Rand
	isAlone := func(f *timedFabric) bool { return sliceutil.Count(f.running, across) <= f.Rails }
	collisions := func(f *timedFabric, s Sample) float64 {
		if isAlone(f) || !across(s) {
			return 1
		}
		return []float64{1, 0.75, 0.5}[noise.IntN(3)]
	}
	of := func(share func(Sample, float64) float64) func(*timedFabric, Sample) float64 {
		return func(f *timedFabric, s Sample) float64 { return share(s, f.now) }
	}
	isUplink := func(r *Report) bool { return len(r.Culprits) == 1 && r.Culprits[0].Kind == Uplink && r.Found() }
	isShared := func(r *Report) bool { return r.Sharing != nil && len(r.Good()) == 8 }
	failsNoNode := func(r *Report) bool { return failedAlone(r) == nil }
	var seeds []uint64
	for seed := range uint64(40) {
		seeds = append(seeds, seed)
	}
	for name, c := range map[string]struct {
		share func(*timedFabric, Sample) float64
		want  func(*Report) bool
	}{
		"a slow uplink": {of(slowWhen(0.7, across, always)), isUplink},
		"a slow uplink with another rate on each rail": {func(_ *timedFabric, s Sample) float64 {
			return slowWhen(0.7+0.1*float64(s.Rail), across, always)(s, 0)
		}, isUplink},
		"oversubscription": {func(f *timedFabric, s Sample) float64 {
			return slowWhen(min(1, 2*float64(f.Rails)/float64(sliceutil.Count(f.running, across))), across, always)(s, 0)
		}, isShared},
		"colliding routes": {collisions, failsNoNode}, // not every draw shows the shared link
		"a burst":          {of(trafficOn(1, across, before(50))), failsNoNode},
		"a cable whose rate varies": {of(product(trafficOn(1, onNode1, always), slowWhen(0.7, onNode1, always))), func(r *Report) bool {
			return slices.Equal(failedAlone(r), []string{"n1"})
		}},
	} {
		for _, seed := range skiptest.First(2, seeds) {
			noise = rand.New(rand.NewPCG(seed, 4))
			f := newTimedFabric(8, 2, nil)
			f.share = func(s Sample, _ float64) float64 { return c.share(f, s) * (1 - 0.015*noise.Float64()) }
			if r := f.refine(t, 0, limitOf47()); r.HasOtherTraffic || !c.want(r) {
				t.Errorf("%s, seed %d: %d nodes pass, and the findings are %+v", name, seed, len(r.Good()), r.Findings())
			}
		}
	}
}

func TestOneNodeDoesNotShowOtherTraffic(t *testing.T) {
	for node := range 4 {
		var samples []Sample
		for partner := range 4 {
			if partner != node {
				samples = append(samples, Sample{A: node, B: partner})
			}
		}
		if isOfSeveralNodes(samples) || !isOfSeveralNodes(append(samples, Sample{A: 4, B: 5})) {
			t.Errorf("only a pair without node %d may add a second cause", node)
		}
	}
}

func TestASlowPortIsNoWitnessOfOtherTraffic(t *testing.T) {
	isOfSlowPort := func(s Sample) bool { return s.A == 1 || s.B == 6 }
	f := newTimedFabric(12, 1, product(trafficOn(1, acrossLeavesOf(4), always), slowWhen(0.6, isOfSlowPort, always)))
	f.measureUsual(Rounds(12, 0)...)
	x := f.newTraffic(Limits{GBps: 47, BothGBps: 47})
	if x == nil {
		t.Fatal("expected signs of traffic")
	}
	if wrong := sliceutil.Filter(x.slow, func(s Sample) bool { return isOfSlowPort(s) || s.Direction == Both }); wrong != nil {
		t.Errorf("these count as signs of traffic: %+v", wrong)
	}
}

// Witnesses with a common node could not show traffic, because that node would explain them.
func TestWitnessesOfTrafficShareNoNode(t *testing.T) {
	for _, common := range []int{0, 7} {
		x := traffic{Table: &newTimedFabric(8, 1, nil).Table, slow: []Sample{{A: 3, B: 4}, {A: 5, B: 6}}}
		for partner := 1; partner <= 3; partner++ {
			x.slow = append(x.slow, slices.Repeat([]Sample{{A: common, B: partner}}, 2)...)
		}
		expectDisjoint(t, sliceutil.Map(x.witnesses(), func(p indexPair) [2]int { return [2]int{p.a, p.b} }))
	}
}

func TestPairsMustBeSlowAndVaryAlone(t *testing.T) {
	for name, c := range map[string]struct {
		gbps             []float64 // of one pair, alone
		varies, ruledOut bool
	}{
		"varying losses":          {[]float64{30, 40, 35, 44}, true, false},
		"in half of the tests":    {[]float64{30, 48, 40, 48}, true, false},
		"in less than half":       {[]float64{30, 48, 40, 48, 48}, false, false},
		"the same loss":           {[]float64{30, 30, 30, 30}, false, false},
		"the same loss, 17 times": {slices.Repeat([]float64{30}, 17), false, false},
		"the same loss, 18 times": {slices.Repeat([]float64{30}, 18), false, true},
		"varying, 18 times":       {slices.Repeat([]float64{30, 40}, 9), true, false},
		"fast twice":              {[]float64{48, 48}, false, false},
		"fast as often as needed": {[]float64{48, 48, 48}, false, true},
	} {
		x := traffic{Table: &newTimedFabric(2, 1, nil).Table, limit: [2][]float64{{47}, {47}}, slow: []Sample{{Value: 30}, {Value: 40}}}
		for i, gbps := range c.gbps {
			x.alone = append(x.alone, Sample{B: 1, Test: i + 1, Value: gbps})
		}
		if x.variesAlone() != c.varies || x.isRuledOut() != c.ruledOut {
			t.Errorf("%s: varies is %t, and ruled out is %t", name, x.variesAlone(), x.isRuledOut())
		}
	}
}

// Two nodes have no other partner, and no switch between them is known.
func TestVaryingPairOfTwoNodesIsNotOtherTraffic(t *testing.T) {
	f := newTimedFabric(2, 1, trafficOn(1, anyPair, always))
	f.measureUsual(slices.Repeat(Rounds(2, 0), 40)...)
	if r := reportOf(t, &f.Table, limitOf47()); r.HasOtherTraffic || !r.Found() {
		t.Errorf("expected a slow pair: %+v", r.Findings())
	}
}

func TestPortThatWasFastWithTwoPartners(t *testing.T) {
	for name, c := range map[string]struct {
		partners []int // the last ones of node 0
		fastWith []int
		fast     float64
		slow     float64
		fails    bool
	}{
		"is not outvoted":                      {[]int{1, 3, 4, 5, 6, 7, 2}, []int{1, 2}, 1, 0.7, false},
		"one later partner is not everyone":    {[]int{1, 3, 4, 5, 6, 2, 7}, []int{1, 2}, 1, 0.7, false},
		"fails if it has been slow since":      {[]int{1, 3, 4, 5, 2, 6, 7}, []int{1, 2}, 1, 0.7, true},
		"one fast partner is not enough":       {[]int{1, 3, 4, 5, 6, 7, 2}, []int{2}, 1, 0.7, true},
		"fails if only noise has lifted those": {[]int{1, 3, 4, 5, 6, 7, 2}, []int{1, 2}, 0.955, 0.945, true},
	} {
		f := newTimedFabric(16, 1, func(s Sample, _ float64) float64 {
			switch {
			case min(s.A, s.B) > 0:
				return 1
			case slices.Contains(c.fastWith, s.A+s.B):
				return c.fast
			}
			return c.slow
		})
		for _, round := range Rounds(16, 0) {
			f.measureUsual(sliceutil.Filter(round, func(p [2]int) bool { return min(p[0], p[1]) > 0 }))
		}
		for _, partner := range append([]int{8, 9, 10, 11, 12, 13, 14, 15}, c.partners...) {
			f.measureUsual([][2]int{{0, partner}})
		}
		r := reportOf(t, &f.Table, limitOf40())
		if fails := slices.Equal(failedAlone(r), []string{"n0"}); fails != c.fails || !r.Found() {
			t.Errorf("%s: %+v", name, r.Findings())
		}
		for i := range f.Bandwidth {
			f.Bandwidth[i].Test = 0
		}
		if r = reportOf(t, &f.Table, limitOf40()); !slices.Equal(failedAlone(r), []string{"n0"}) {
			t.Errorf("%s: without the order of the tests, n0 must be outvoted: %+v", name, r.Findings())
		}
	}
}

func TestNodesThatWereSlowWithEveryoneMeet(t *testing.T) {
	const nodes, rounds = 34, 12
	isLast := func(n int) bool { return n >= nodes-2 }
	uplink := newTimedFabric(nodes, 1, slowWhen(0.6, func(s Sample) bool { return isLast(s.A) != isLast(s.B) }, always))
	if r := uplink.refine(t, rounds, limitOf40()); len(r.Culprits) != 1 || r.Culprits[0].Kind != Uplink || len(r.Good()) != nodes {
		t.Errorf("expected only an uplink: %+v", r.Findings())
	}
	cables := newTimedFabric(nodes, 1, slowWhen(0.6, func(s Sample) bool { return isLast(s.A) || isLast(s.B) }, always))
	r := cables.refine(t, rounds, limitOf40())
	haveMet := slices.ContainsFunc(cables.Bandwidth, func(s Sample) bool { return isLast(s.A) && isLast(s.B) })
	if !haveMet || !slices.Equal(failedAlone(r), []string{"n32", "n33"}) {
		t.Errorf("expected two faulty nodes that have met (%t): %+v", haveMet, r.Findings())
	}
}

// Without a bound, 60 nodes would meet for 60 rounds or more, and a large fault would use up the time budget.
func TestMeetingsOfManySlowNodesEnd(t *testing.T) {
	const nodes, slow = 160, 60
	f := newFake(1, nodes, 1, 0)
	var want []string
	for n := range slow {
		want = append(want, f.slowNode(n, 0.5))
	}
	slices.Sort(want)
	if got := subjects(f.run(t, 12)); !slices.Equal(got, want) || f.extra > 40 {
		t.Errorf("%q after %d more rounds", got, f.extra)
	}
}

func TestNodesThatSlowDownTogetherAreMeasuredAgain(t *testing.T) {
	for _, slowed := range [][]string{{"n1"}, {"n1", "n2"}} {
		f := newTimedFabric(12, 1, slowWhen(0.6, func(s Sample) bool {
			return onNode1(s) || len(slowed) > 1 && (s.A == 2 || s.B == 2)
		}, after(0.35)))
		r := f.refine(t, 0, limitOf40())
		if again := r.SlowedMidway(&f.Table); !slices.Equal(failedAlone(r), slowed) || (again != nil) != (len(slowed) > 1) {
			t.Errorf("%v slowed down: %v fail, and the rounds start again for %v", slowed, failedAlone(r), again)
		}
	}
}

func TestOnlyTheNodesThatSlowedDownFailTogether(t *testing.T) {
	r := Report{Culprits: []Culprit{{Kind: Node, Nodes: []string{"n1"}}, {Kind: Node, Nodes: []string{"n2"}}}}
	expectValues(t, "true false", r.haveFailedTogether([]string{"n1", "n2"}), r.haveFailedTogether([]string{"n1", "n3"}))
}

func TestRoundsOfOpenPairsHaveOneDirectionAndNoCommonNode(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		var ofRails [2]Report
		for rail := range ofRails {
			ofRails[rail].Open = &OpenPairs{}
			for range 4 {
				nodes := rng.Perm(8)
				probe := Probe{A: nodes[0], B: nodes[1], Rail: rail, Direction: directions()[rng.IntN(2)]}
				ofRails[rail].Open.ToRepeat = append(ofRails[rail].Open.ToRepeat, probe)
			}
		}
		ofRails[0].merge(&ofRails[1])
		rounds := ofRails[0].OpenRounds(true)
		expectValues(t, "8", len(slices.Concat(rounds...)))
		for _, round := range rounds {
			expectDisjoint(t, sliceutil.Map(round, func(p Probe) [2]int { return [2]int{p.A, p.B} }))
			if slices.ContainsFunc(round, func(p Probe) bool { return p.Direction != round[0].Direction }) {
				t.Errorf("a round has both directions: %+v", round)
			}
		}
	}
}

func TestOpenPairsAreRepeatedTogetherAndThenAlone(t *testing.T) {
	open := []Probe{{A: 0, B: 1}, {A: 2, B: 3}, {A: 1, B: 4}, {A: 5, B: 6, Direction: Both}}
	f := newTimedFabric(8, 1, slowWhen(0.97, func(s Sample) bool {
		return slices.Contains(open, Probe{A: min(s.A, s.B), B: max(s.A, s.B), Direction: s.Direction}) && (s.A < s.B || s.Direction == Both)
	}, always))
	l := Limits{GBps: 47, BothGBps: 47}
	r := f.refine(t, 0, l)
	sizes := func(isFirst bool) []int {
		return sliceutil.Map(r.OpenRounds(isFirst), func(round []Probe) int { return len(round) })
	}
	if !slices.Equal(sizes(true), []int{2, 1, 1}) || !slices.Equal(sizes(false), []int{1, 1, 1, 1}) {
		t.Errorf("rounds of %v and then %v pairs", sizes(true), sizes(false))
	}
	f.repeatSlowTests(confirmations)
	if r = reportOf(t, &f.Table, l); r.Open == nil || r.OpenRounds(false) != nil {
		t.Errorf("pairs that stay just below the limit must be stated, and not repeated forever: %+v", r.Open)
	}
}

func TestExampleOfThePackageComment(t *testing.T) {
	behindUplink := func(s Sample) bool { return s.A >= 4 != (s.B >= 4) }
	for want, where := range map[string]func(Sample) bool{
		"[node n5]":         func(s Sample) bool { return max(s.A, s.B) == 5 },
		"[node n4 node n5]": func(s Sample) bool { return max(s.A, s.B) >= 4 },
		"[uplink uplink between {n0, n1, n2, n3} and {n4, n5}]": behindUplink,
	} {
		r := newTimedFabric(6, 1, slowWhen(30./48, where, always)).refine(t, 0, Limits{GBps: 45})
		if got := fmt.Sprint(subjects(r)); got != want || math.Abs(r.Levels[0].Slow-45.6) > 1e-9 {
			t.Errorf("%s below %g GB/s, expected %s", got, r.Levels[0].Slow, want)
		}
	}
}

func TestLaterSearchBesideASlowUplinkFailsAPortOnlyByItsTrial(t *testing.T) {
	uplink := &Report{Culprits: []Culprit{{Kind: Uplink, Verdict: record.Fail, GBps: 30, Want: 45}}}
	for name, c := range map[string]struct {
		first *Report
		dips  *Dips
		fails bool
	}{
		"healthy links": {&Report{}, nil, true},
		"a slow uplink": {uplink, nil, false},
		"a trial":       {uplink, &Dips{Slow: 20, Tests: 90}, true},
	} {
		port := Culprit{Kind: Port, Nodes: []string{"n1"}, Verdict: record.Fail, GBps: 24, Want: 45, Unsteady: c.dips}
		both := c.first.WithFindingsOf(&Report{Culprits: []Culprit{port}})
		if fails := failedAlone(both) != nil; fails != c.fails || both.Suspects("n1") == c.fails {
			t.Errorf("%s: %+v", name, both.Findings())
		}
	}
}

func TestSlowLinksExcuseOnlyAPortThatWasFastWithTwoPartners(t *testing.T) {
	path := Culprit{Kind: Path, Nodes: []string{"n4", "n5"}, Verdict: record.Fail, GBps: 24, Want: 45}
	for name, c := range map[string]struct {
		fastWith     []int // on each rail
		fast, gbps   float64
		hasSlowLinks bool
		want         record.Verdict
	}{
		"fast with two":             {[]int{2, 2}, 48, 24, true, record.Warn},
		"no slow link":              {[]int{2, 2}, 48, 24, false, record.Fail},
		"always slow":               {[]int{0, 0}, 48, 24, true, record.Fail},
		"fast with one":             {[]int{1, 1}, 48, 24, true, record.Fail},
		"one rail is always slow":   {[]int{2, 0}, 48, 24, true, record.Fail},
		"only noise has lifted it":  {[]int{2, 2}, 45.1, 44.5, true, record.Fail},
		"faster, below the limit":   {[]int{2, 2}, 40, 24, true, record.Fail},
		"it no longer carries data": {[]int{2, 2}, 48, 0, true, record.Fail},
	} {
		f := newTimedFabric(6, 2, func(s Sample, _ float64) float64 {
			switch {
			case min(s.A, s.B) > 0:
				return 1
			case s.A+s.B <= c.fastWith[s.Rail]:
				return c.fast / 48
			}
			return c.gbps / 48
		})
		f.measureUsual(Rounds(6, 0)...)
		r := Report{Culprits: []Culprit{{Kind: Node, Nodes: []string{"n0"}, Verdict: record.Fail, GBps: c.gbps, Want: 45}}}
		if c.hasSlowLinks {
			r.Culprits = append(r.Culprits, path)
		}
		if f.doubtPortsThatWereFast(&r); r.Culprits[0].Verdict != c.want {
			t.Errorf("%s: %s, want %s", name, r.Culprits[0].Verdict, c.want)
		}
	}
}

func TestSlowLinksExcuseNeitherATrialNorThemselves(t *testing.T) {
	f := newTimedFabric(6, 1, slowWhen(1, anyPair, always))
	f.measureUsual(Rounds(6, 0)...)
	r := Report{Culprits: []Culprit{
		{Kind: Port, Nodes: []string{"n0"}, Verdict: record.Fail, GBps: 24, Want: 45, Unsteady: &Dips{Slow: 20, Tests: 90}},
		{Kind: Path, Nodes: []string{"n4", "n5"}, Verdict: record.Fail, GBps: 24, Want: 45},
	}}
	f.doubtPortsThatWereFast(&r)
	expectValues(t, "fail fail", r.Culprits[0].Verdict, r.Culprits[1].Verdict)
}

func TestALinkIsSlowAgainstTheTypicalPair(t *testing.T) {
	for typical, want := range map[float64]bool{48: true, 42.5: false} {
		r := Report{Levels: []Level{{Typical: typical}}, Culprits: []Culprit{{Kind: Uplink, Verdict: record.Fail, GBps: 42, Want: 43}}}
		if r.HasSlowLinks() != want {
			t.Errorf("42 GB/s beside pairs of %g: slow is %t", typical, !want)
		}
	}
}

// The pairs across a shared uplink are left out, so they form no groups.
func TestSlowPortsMeetOnSharedLinks(t *testing.T) {
	f := newTimedFabric(8, 1, slowWhen(0.6, func(s Sample) bool { return max(s.A, s.B) >= 6 }, always))
	for _, round := range Rounds(8, 0) {
		f.measureUsual(sliceutil.Filter(round, func(p [2]int) bool { return min(p[0], p[1]) < 6 }))
	}
	f.uncontended = true
	if r := f.Table.judge(limitOf40()); !slices.Contains(r.Next, f.probe(6, 7, 0, OneWay)) {
		t.Errorf("n6 and n7 do not meet: %+v", r.Next)
	}
}

func TestOtherTrafficWithTwoNodesPerLeaf(t *testing.T) {
	for seed := range seedsOf(20) {
		f := newTimedFabric([]int{4, 6}[seed%2], 4, trafficOn(seed, acrossLeavesOf(2), always))
		if r := f.refine(t, 0, limitOf47()); !r.HasOtherTraffic || len(failedAlone(r)) > 0 {
			t.Errorf("seed %d: expected other traffic, and no failed node: %+v", seed, r.Findings())
		}
	}
}
