package pairs

import (
	"math/rand/v2"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// MeasureFunc tests disjoint pairs of nodes at once, on every rail, and adds the samples to the table. For OneWay it
// tests each direction in turn.
type MeasureFunc func(pairs [][2]int, w Direction) error

// Bounds on the extra tests of a survey.
const (
	maxWitnesses   = 6  // pairs that are measured alone
	maxPortPasses  = 4  // partners that a port gets without contention
	maxGroupRounds = 64 // rounds in search of the groups
)

// survey is the state of Survey.
type survey struct {
	t       *Table
	measure MeasureFunc
	rng     *rand.Rand
}

// Survey adds the measurements by which [Judge] tells shared links from slow nodes. It measures some slow pairs
// alone, and repeats their round. If they are slow only together, it measures each port and uplink without contention,
// and searches for the groups that share an uplink. If they are slow alone too, it looks for other traffic. Otherwise it repeats
// the rounds that a burst may have slowed. It returns the first error of measure or Judge.
func Survey(t *Table, l Limits, measure MeasureFunc) error {
	if t.OneMachine || len(t.Nodes) < 2*minWitnesses {
		return nil
	}
	l = t.forMeans(l)
	s := &survey{t, measure, rand.New(rand.NewPCG(1, 2))} // seeded, so that a run can be repeated
	if l.Shared != nil {
		return s.repeatSlowRounds(l)
	}
	if err := s.loadUplinks(); err != nil {
		return err
	}
	if err := s.measureWitnesses(l); err != nil {
		return err
	}
	if hasTraffic, err := s.findTraffic(l); err != nil || hasTraffic {
		return err
	}
	if err := s.repeatSlowRounds(l); err != nil {
		return err
	}
	if err := s.measurePorts(); err != nil {
		return err
	}
	if err := s.searchGroups(); err != nil {
		return err
	}
	if err := s.measurePorts(); err != nil { // the search may have refuted the groups by which a port was cleared
		return err
	}
	return s.connectSets()
}

// loadUplinks pairs every node with one of another leaf, if the leaves are known. The regular rounds may never fill
// the uplinks of large leaves.
func (s *survey) loadUplinks() error {
	if len(leavesOf(s.t.Leaf)) < 2 {
		return nil
	}
	round := match(s.rng.Perm(len(s.t.Nodes)), func(a, b int) bool { return s.t.Leaf[a] != s.t.Leaf[b] })
	if len(round) < minWitnesses {
		return nil
	}
	return s.measure(round, Both)
}

// match pairs each of the nodes with the first later one that suits it. It leaves out those that find none.
func match(nodes []int, suits func(a, b int) bool) (round [][2]int) {
	for len(nodes) > 1 {
		a := nodes[0]
		nodes = nodes[1:]
		if i := slices.IndexFunc(nodes, func(b int) bool { return suits(a, b) }); i >= 0 {
			round = append(round, [2]int{a, nodes[i]})
			nodes[i] = nodes[0]
			nodes = nodes[1:]
		}
	}
	return round
}

// slowestRound returns the bidirectional test with the most samples below level on one rail, and those samples.
func slowestRound(tests []roundTest, rails int, level float64) (round roundTest, slow []Sample) {
	for _, x := range tests {
		if x.direction != Both {
			continue
		}
		byRail := make([][]Sample, rails)
		for _, s := range x.samples {
			if s.Value < level {
				byRail[s.Rail] = append(byRail[s.Rail], s)
			}
		}
		for _, samples := range byRail {
			if len(samples) > len(slow) {
				round, slow = x, samples
			}
		}
	}
	return round, slow
}

// measureWitnesses measures slow pairs of the slowest round alone. If they are faster, it repeats the round, since
// other traffic would have had the same effect once.
func (s *survey) measureWitnesses(l Limits) error {
	tests := s.t.roundTests()
	level := straggler.SharedLink.Limit(max(peakLevel(tests, Both), l.BothGBps, l.GBps))
	slowest, slow := slowestRound(tests, s.t.Rails, level)
	if len(slow) < minWitnesses {
		return nil
	}
	s.rng.Shuffle(len(slow), func(i, j int) { slow[i], slow[j] = slow[j], slow[i] })
	faster := 0
	for i, w := range slow[:min(len(slow), maxWitnesses)] {
		if faster > minWitnesses || faster == 0 && i > maxWitnesses/2 {
			break
		}
		before := len(s.t.Bandwidth)
		if err := s.measure([][2]int{{w.A, w.B}}, Both); err != nil {
			return err
		}
		isFaster := slices.ContainsFunc(s.t.Bandwidth[before:], func(alone Sample) bool {
			return alone.Rail == w.Rail && straggler.SharedLink.Slow(w.Value, alone.Value)
		})
		faster += stats.Bit(isFaster && !s.t.usesAny(w, s.t.slowPorts(s.t.roundTests())))
	}
	if faster < minWitnesses {
		return nil
	}
	return s.measure(slowest.nodePairs(), Both)
}

// nodePairs returns the pairs of nodes that ran in the test.
func (x *roundTest) nodePairs() [][2]int {
	return sliceutil.Distinct(sliceutil.Map(x.samples, func(s Sample) [2]int { return [2]int{s.A, s.B} }))
}

// measurePorts measures without contention until each port was fast once, or slow with two fast partners.
func (s *survey) measurePorts() error {
	met := map[indexPair]bool{}
	for range maxPortPasses {
		c := s.t.findContention()
		if c == nil || c.slowAlone {
			return nil
		}
		rounds := s.lightRounds(c, met)
		if len(rounds) == 0 {
			return nil
		}
		if err := s.measureEachWay(rounds); err != nil {
			return err
		}
	}
	return nil
}

func (s *survey) measureEachWay(rounds [][][2]int) error {
	for _, round := range rounds {
		for _, w := range directions() {
			if err := s.measure(round, w); err != nil {
				return err
			}
		}
	}
	return nil
}

// openNodes reports for each node whether one of its ports lacks a verdict, and whether all of them were fast.
func (c *contention) openNodes() (open, cleared []bool) {
	view := c.withoutContention()
	fast := make([]bool, len(c.best))
	for _, s := range view.Bandwidth {
		for _, u := range c.t.units(s) {
			fast[u] = fast[u] || c.fast(s)
		}
	}
	partners := make([][]int, len(c.best)) // fast partners of the other units
	for _, s := range view.Bandwidth {
		us := c.t.units(s)
		for i, u := range us {
			if other := us[1-i]; !fast[u] && fast[other] && !slices.Contains(partners[u], other) {
				partners[u] = append(partners[u], other)
			}
		}
	}
	open, cleared = make([]bool, len(c.t.Nodes)), slices.Repeat([]bool{true}, len(c.t.Nodes))
	for u, best := range c.best {
		if n, _, _ := c.t.splitUnit(u); best > 0 && !fast[u] {
			cleared[n] = false
			open[n] = open[n] || len(partners[u]) < 2
		}
	}
	return open, cleared
}

// lightRounds gives each open node a new partner. Pairs within a group run in one round, and the others a few at a
// time. met holds the pairs of earlier calls.
func (s *survey) lightRounds(c *contention, met map[indexPair]bool) (rounds [][][2]int) {
	open, cleared := c.openNodes()
	var waiting, partners []int
	for _, n := range s.rng.Perm(len(open)) {
		switch {
		case open[n]:
			waiting = append(waiting, n)
		case cleared[n]:
			partners = append(partners, n)
		}
	}
	// Open nodes are mostly healthy at first, so they can clear each other. Those that remain are mostly slow.
	nodes := slices.Concat(waiting, partners)
	eachOther := len(met) == 0 || len(partners) < len(waiting)
	busy := make([]bool, len(open))
	pair := func(suits func(a, b int) bool) [][2]int {
		round := match(slices.DeleteFunc(slices.Clone(nodes), func(n int) bool { return busy[n] }), func(a, b int) bool {
			return (open[a] || open[b]) && (eachOther || open[a] != open[b]) && !met[pairOf(a, b)] && suits(a, b)
		})
		for _, p := range round {
			busy[p[0]], busy[p[1]], met[pairOf(p[0], p[1])] = true, true, true
		}
		return round
	}
	if g := c.groups; g != nil && g.reliable && len(waiting) > 2*c.lightPairs() {
		if round := pair(func(a, b int) bool { return g.of[a] >= 0 && g.of[a] == g.of[b] }); len(round) > 0 {
			rounds = append(rounds, round)
		}
	}
	return slices.AppendSeq(rounds, slices.Chunk(pair(func(_, _ int) bool { return true }), c.lightPairs()))
}

// searchGroups measures fully loaded rounds until each node's group is known.
func (s *survey) searchGroups() error {
	for i := range min(maxGroupRounds, len(s.t.Nodes)) {
		c := s.t.findContention()
		if c == nil || c.slowAlone || c.groups != nil && (c.groups.leaves || len(c.groups.members) == 2 && !slices.Contains(c.groups.of, -1)) {
			return nil
		}
		// Unless most pairs are slow, a fast one says nothing about its nodes.
		_, slow := slowestRound(c.tests, s.t.Rails, straggler.SharedLink.Limit(c.rate[Both]))
		if slowNodes := 2 * len(slow); !isAtLeastHalf(slowNodes, len(s.t.Nodes)) {
			return nil
		}
		round := s.newGroupRound(c).plan(i)
		if round == nil {
			return nil
		}
		if err := s.measure(round, Both); err != nil {
			return err
		}
	}
	return nil
}
