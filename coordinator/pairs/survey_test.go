package pairs

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// recordedSurvey is a survey whose measurements add no samples.
type recordedSurvey struct {
	survey
	rounds [][][2]int
	tests  []string // the number of pairs of each, and ">" for one way or "-" for both
}

func newRecordedSurvey(seed uint64, table *Table) *recordedSurvey {
	s := &recordedSurvey{survey: survey{t: table, rng: rand.New(rand.NewPCG(seed, 0))}}
	s.measure = func(round [][2]int, w Direction) error {
		s.rounds, s.tests = append(s.rounds, round), append(s.tests, fmt.Sprintf("%d%c", len(round), ">-"[w]))
		return nil
	}
	return s
}

// neighborsAt returns one test of the pairs 0-1, 2-3 and so on.
func neighborsAt(pairs int, gbps float64) (test string) {
	for i := range pairs {
		test += fmt.Sprintf(" %d-%d=%g", 2*i, 2*i+1, gbps)
	}
	return test + ";"
}

func TestWhatStartsASurvey(t *testing.T) {
	expect := func(rule string, table *Table, l Limits, want string) {
		s := newRecordedSurvey(0, table)
		err := Survey(table, l, s.measure)
		expectByRule(t, rule, want+" <nil>", s.tests, err)
	}
	two := func(gbps float64) *Table { return tableOf(neighborsAt(2, gbps)) }
	expect("over 10 % below the limit", two(89.9), Limits{GBps: 100}, "[1- 1-]")
	expect("10 % below", two(90), Limits{GBps: 100}, "[]")
	expect("below the bidirectional limit", two(89.9), Limits{BothGBps: 100}, "[1- 1-]")
	expect("below the fastest pairs", tableOf(neighborsAt(2, 89.9)+"0-2=100 1-3=100"), Limits{}, "[1- 1-]")
	machine := two(50)
	machine.OneMachine = true
	expect("one machine", machine, Limits{GBps: 100}, "[]")
	expect("three nodes", tableOf("0-1=50 1-2=50"), Limits{GBps: 100}, "[]")
	expect("two pairs across leaves", two(100).onLeaves("aabb"), Limits{}, "[2-]")
	expect("one pair across", two(100).onLeaves("aaab"), Limits{}, "[]")
	expect("one known leaf", two(100).onLeaves("aa.."), Limits{}, "[]")
	s := newRecordedSurvey(0, tableOf("0-6=1").onLeaves("aaaabbb"))
	err := s.loadUplinks()
	expectByRule(t, "every pair crosses", "[ab ab ab] <nil>", pairedClasses(s.rounds[0], "aaaabbb"), err)
}

func TestSurveyStopsAtTheFirstError(t *testing.T) {
	lost := errors.New("lost a node")
	for _, leavesKnown := range []bool{false, true} {
		for failing := 1; ; failing++ {
			f, calls := newLeafFabric(1, 9, 1, 3, 3, false), 0
			if leavesKnown {
				f.tellLeaves()
			}
			f.test([][2]int{{0, 3}, {1, 6}, {4, 7}, {2, 5}}, Both, 0, 1)
			err := Survey(f.table, Limits{GBps: 45}, func(round [][2]int, w Direction) error {
				if calls++; calls == failing {
					return lost
				}
				return f.measure(round, w)
			})
			if calls < failing {
				open, _ := f.table.findContention().openNodes()
				expectByRule(t, "a whole survey leaves no node open", "<nil> false", err, slices.Contains(open, true))
				break
			}
			if !errors.Is(err, lost) || calls != failing {
				t.Fatalf("test %d failed: %v after %d tests", failing, err, calls)
			}
		}
	}
}

func TestMatchTakesTheFirstSuitableNode(t *testing.T) {
	sameTens := func(a, b int) bool { return a/10 == b/10 }
	expectByRule(t, "too few", "[] []", match(nil, sameTens), match([]int{1}, sameTens))
	expectByRule(t, "the first of several", "[[3 1]]", match([]int{3, 1, 2}, sameTens))
	expectByRule(t, "one finds none", "[[1 2] [11 12]]", match([]int{20, 1, 11, 2, 12}, sameTens))
}

func TestSlowestRoundCountsOneRail(t *testing.T) {
	expect := func(rule, samples, want string) {
		round, slow := slowestRound(tableOf(samples).roundTests(), 2, 90)
		expectByRule(t, rule, want, round.samples[0].Test, slow[0].Rail, len(slow))
	}
	expect("below the level", "0-1=90 2-3=90; 0-1=89 2-3=90", "2 0 1")
	expect("the first of equals", "0-1=80; 0-1=50", "1 0 1")
	expect("bidirectional", "0>1=9 2>3=9; 0-1=50", "2 0 1")
	expect("rails do not add up", "0-1=9 0-1/1=9; 0-1=99 0-1/1=9 2-3=99 2-3/1=9", "2 1 2")
}

func TestRoundIsRepeatedIfItsPairsAreFasterAlone(t *testing.T) {
	expect := func(rule, alone, want string) {
		s := newRecordedSurvey(0, tableOf("0-3=45 4-1=45 2-5=100"))
		record := s.measure
		s.measure = func(round [][2]int, w Direction) error {
			s.t.plus(fmt.Sprintf("%d-%d=%s", round[0][0], round[0][1], alone))
			return record(round, w)
		}
		err := s.measureWitnesses(Limits{GBps: 90})
		expectByRule(t, rule, "<nil> [03 14] "+want, err, pairedClasses(slices.Concat(s.rounds[:2]...), "012345"), s.rounds[2:], s.tests)
	}
	expect("10 % slower together", "50", "[] [1- 1-]")
	expect("over 10 %", "50.1", "[[[0 3] [4 1] [2 5]]] [1- 1- 3-]")
}

func TestOpenPortGetsFourPartners(t *testing.T) {
	expect := func(rule, samples, want string) {
		s := newRecordedSurvey(0, tableOf(strings.Repeat(neighborsAt(4, 40), 2)+samples))
		err := s.measurePorts()
		expectByRule(t, rule, want+" <nil>", s.tests, err)
	}
	const allButOne = "0-1=100; 2-3=100; 4-5=100; 6-0=100;"
	expect("in each direction", allButOne, "[1> 1- 1> 1- 1> 1- 1> 1-]")
	expect("none once it was fast", allButOne+"7-0=100", "[]")
	expect("none without contention", "", "[]")
	expect("none if the link is slow alone", "0-1=60; 2-3=60; 0-2=100 1-3=100", "[]")
}

func TestOneOpenPortKeepsItsNodeOpen(t *testing.T) {
	c := halvingContention("0>1=100; 1>0=100; 2>0=0.5; 0>2=50; 1>2=50")
	for n := range 3 {
		c.best[c.t.unit(n, 0, duplex)] = 0 // never measured
	}
	c.best[c.t.unit(2, 0, sends)] = 0.5
	open, cleared := c.openNodes()
	expectValues(t, "[false false true] [true true false]", open, cleared)
}

// Each node is open (o, p), cleared (c) or slow (s). Each row has all possible lists of rounds.
func TestPartnersOfOpenNodes(t *testing.T) {
	expect := func(rule, nodes string, groups *grouping, met []indexPair, want string) {
		samples := ""
		for n, class := range nodes {
			samples += strings.ReplaceAll(map[rune]string{'c': "N-0=100;", 's': "N-0=50; N-1=50;"}[class], "N", fmt.Sprint(n))
		}
		c := halvingContention(samples + fmt.Sprintf("0-%d=50", len(nodes)-1))
		c.groups = groups
		for n := range nodes {
			c.best[c.t.unit(n, 0, sends)], c.best[c.t.unit(n, 0, receives)] = 0, 0
		}
		expectByRule(t, rule, want, outcomesOfSeeds(func(seed uint64) any {
			earlier := map[indexPair]bool{}
			for _, p := range met {
				earlier[p] = true
			}
			rounds := newRecordedSurvey(seed, c.t).lightRounds(c, earlier)
			all := slices.Concat(rounds...)
			expectDisjointPairs(t, all)
			if slices.ContainsFunc(all, func(p [2]int) bool { return !earlier[pairOf(p[0], p[1])] }) {
				t.Errorf("%s: %v are not all remembered", rule, all)
			}
			var names [][]string
			for _, round := range rounds {
				names = append(names, pairedClasses(round, nodes))
			}
			return names
		}))
	}
	later := []indexPair{{0, 1}}
	expect("each other at first", "ccoo", nil, nil, "[[[oo]]]")
	expect("cleared nodes later", "ccoo", nil, later, "[[[co] [co]]]")
	expect("unless those are too few", "ccooo", nil, later, "[[[oo] [co]]]")
	expect("no slow node or earlier partner", "ccso", nil, []indexPair{{0, 3}, {1, 3}}, "[[]]")
	expect("24 nodes bear two pairs", strings.Repeat("c", 18)+"oooooo", nil, nil, "[[[oo oo] [oo]]]")
	reliable := func(of ...int) *grouping { return &grouping{of: of, reliable: true} }
	expect("within groups at once", "ccoopp", reliable(0, 1, 0, 0, 1, 1), []indexPair{{0, 2}, {0, 3}, {1, 4}, {1, 5}}, "[[[oo pp]]]")
	expect("those without a group afterwards", "ccoopp", reliable(2, 2, 0, 0, -1, -1), nil, "[[[oo] [pp]]]")
	expect("no pair within a group", "ccoooo", reliable(0, 0, 1, 2, 3, 4), nil, "[[[oo] [oo]]]")
	expect("unreliable groups", "ccoooo", &grouping{of: []int{2, 2, 0, 0, 1, 1}}, nil, "[[[oo] [oo]]]")
	expect("two open nodes need no groups", "ccop", reliable(0, 1, 0, 1), nil, "[[[op]]]")
	expect("three do", "ccoop", reliable(1, 1, 0, 0, 1), nil, "[[[cp oo]]]")
	expect("four of 24 need none", strings.Repeat("c", 20)+"oooo", reliable(slices.Concat(make([]int, 22), []int{1, 2})...),
		nil, "[[[oo oo]]]")
}

// The rounds add no evidence, so a search that starts runs to its limit.
func TestWhenGroupsAreSearched(t *testing.T) {
	expect := func(rule, leaves, samples, want string) {
		s := newRecordedSurvey(0, tableOf(samples).onLeaves(leaves))
		err := s.searchGroups()
		expectByRule(t, rule, want+" false <nil>", len(s.rounds), strings.Contains(fmt.Sprint(s.tests), ">"), err)
	}
	const alone = "0-1=100; 2-3=100;"
	together := strings.Repeat(neighborsAt(2, 50), 2)
	const triangle = "0-2=50 1-3=50; 0-3=50 1-2=50;" // with these, no two groups fit
	expect("no contention", "", together, "0")
	expect("two groups are found", "", alone+together, "0")
	expect("the leaves fit", "abac", alone+together, "0")
	expect("all nodes are apart", "", alone+together+triangle, "0")
	expect("one round per node", "", alone+together+triangle+"6-7=100", "8")
	expect("under half of the pairs are slow", "", alone+together+triangle+"7-8=100", "0")
	expect("the link is slow alone", "", "0-1=60; 2-3=60;"+together+triangle+"0-4=100 1-5=100 2-6=100 3-7=100", "0")
	const three = "4-5=100 0-1=50 2-3=50; 0-2=100 1-4=50 3-5=50; 1-3=100 0-4=50 2-5=50;"
	expect("three groups and a node without one", "", alone+three+three+"0-6=100", "7")
	expect("three groups with an unchecked member", "", alone+three+three+strings.Repeat("0-6=100 1-4=50 3-5=50;", 2), "7")
}

func TestSearchForGroupsEndsAfter64Rounds(t *testing.T) {
	s := newRecordedSurvey(0, tableOf(strings.Repeat(neighborsAt(17, 50), 2)+"0-1=100; 2-3=100; 64-65=100"))
	err := s.searchGroups()
	expectValues(t, "64 <nil>", len(s.rounds), err)
}

func TestAnySlowPairCanBeAWitness(t *testing.T) {
	expectValues(t, "[[0 1] [2 3] [4 5]]", outcomesOfSeeds(func(seed uint64) any {
		s := newRecordedSurvey(seed, tableOf(neighborsAt(3, 50)))
		if err := s.measureWitnesses(Limits{GBps: 90}); err != nil {
			t.Fatal(err)
		}
		return s.rounds[0][0]
	}))
}
