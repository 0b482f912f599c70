package pairs

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// halvingContention returns a contention on the last rail, in which every port can reach 100 GB/s and the witnesses get half.
func halvingContention(samples string) *contention {
	t := tableOf(samples)
	c := &contention{t: t, tests: t.roundTests(), rail: t.Rails - 1, rate: [2]float64{100, 100}, alone: 100, together: 50,
		best: slices.Repeat([]float64{100}, t.unit(len(t.Nodes), 0, sends))}
	c.reach = c.reachByRail()
	return c
}

func TestOnlyTestsOfMostRailsAreRounds(t *testing.T) {
	expect := func(rule string, table *Table, want string) { // the number of each test, its pairs and its samples
		var got []any
		for _, x := range table.roundTests() {
			got = append(got, []int{x.samples[0].Test, x.pairs, len(x.samples)})
		}
		expectByRule(t, rule, want, got...)
	}
	rails := func(n int) string { return forNumbers("0-1/%d=9 2-3/%[1]d=9", 0, n-1) + ";" }
	expect("over half of the rails", tableOf(rails(3)+rails(4)+rails(2)), "[1 2 6] [2 2 8]")
	expect("not a failed test", tableOf("0-1=1e-6; 0-1=2e-6"), "[2 1 1]")
	expect("not samples of unknown time", tableOf("0-1=9").plus("0-1=9"), "[1 1 1]")
}

func TestPeakLevelIsThatOfTheFastestPairs(t *testing.T) {
	expect := func(rule, want string, at10 int, rates ...float64) {
		x := roundTest{direction: Both, samples: slices.Repeat([]Sample{{Value: 10}}, at10)}
		for _, rate := range rates {
			x.samples = append(x.samples, Sample{Value: rate})
		}
		expectByRule(t, rule, want, peakLevel([]roundTest{{direction: OneWay, samples: []Sample{{Value: 500}}}, x}, Both))
	}
	expect("one sample has none", "0", 0, 100)
	expect("two samples", "100", 0, 100, 98)
	expect("one outlier does not count", "10", 5, 100)
	expect("the median within 10 % of the second best", "93", 5, 120, 100, 93, 91, 90)
	expect("not beyond 10 %", "100", 5, 120, 100, 93, 91, 89.9)
	expect("two of 2999", "100", 2997, 100, 100)
	expect("not two of 3000", "10", 2998, 100, 100)
}

// The values are the rail, and the witnesses' median alone, best alone and median together.
func TestWitnessesAreFastAloneAndTwiceSlowTogether(t *testing.T) {
	expect := func(rule, samples, want string) {
		c := &contention{t: tableOf(samples), tests: tableOf(samples).roundTests()}
		var got []any
		if c.findWitnesses() {
			got = []any{c.rail, c.alone, c.bestAlone, c.together}
		}
		expectByRule(t, rule, want, got...)
	}
	twice := func(test string) string { return test + ";" + test + ";" }
	const alone = "1-0=100; 2-3=100;"
	expect("over 10 % slower", alone+twice("0-1=89.9 3-2=80"), "0 100 100 89.9")
	expect("10 % slower", alone+twice("0-1=90 2-3=80"), "")
	expect("slow alone is not together", alone+twice("0-1=50; 2-3=50"), "")
	expect("fast together is not alone", "0-1=100 2-3=100;"+twice("0-1=50 2-3=50"), "")
	expect("medians of the best alone", "0-1=96; 0-1=70; 2-3=99; 4-5=92; 0-1=60 2-3=10;"+twice("0-1=40 2-3=30 4-5=70"), "0 96 99 40")
	const onRails = "0-1=100 0-1/1=98; 2-3=100 2-3/1=98; 4-5=100 4-5/1=98;"
	const onBoth = "0-1=50 2-3=50 0-1/1=40 2-3/1=40 "
	expect("the first of equal rails", onRails+twice(onBoth), "0 100 100 50")
	expect("the rail with most witnesses", onRails+twice(onBoth+"4-5=100 4-5/1=40"), "1 98 98 40")
}

func TestRatesOfAContention(t *testing.T) {
	const together = "0-1=40 2-3=40 4-5=40; 0-1=40 2-3=40 4-5=40;"
	expect := func(rule, samples, want string) {
		c := tableOf(together + samples).findContention()
		expectByRule(t, rule, want, c.rate, c.slowAlone)
	}
	expect("no less than the witnesses alone", "0-1=100; 2-3=100; 0-2=94 1-4=94 3-5=94", "[100 100] false")
	expect("the best witness is 10 % below", "0-1=90; 2-3=80; 4-5=80; 0-2=100 1-3=100; 4-0=100; 5-0=100;"+strings.Repeat("0-2=100;", 5),
		"[100 100] false")
	expect("it is further below", "0-1=89.9; 2-3=80; 0-2=100 1-3=100", "[100 100] true")
	expect("one way has its own rate", "0-1=100; 2-3=100; 0>1=120 2>3=120", "[120 100] false")
	machine, gpus := tableOf(together+"0-1=100; 2-3=100"), tableOf(together+"0-1=100; 2-3=100")
	machine.OneMachine, gpus.GPUs = true, true
	expectByRule(t, "one machine has no uplinks", "<nil> <nil>", machine.findContention(), gpus.findContention())
}

func TestSlowPairsUnderLightLoadAreNoise(t *testing.T) {
	expect := func(rule string, slow, fast int, groups *grouping, want string) {
		c := halvingContention("0-1=50 2-3=50;" + strings.Repeat("0-1=50;", slow) + strings.Repeat("0-1=100;", fast))
		c.groups = groups
		expectByRule(t, rule, want, c.noisy())
	}
	expect("a fifth", 2, 8, nil, "false")
	expect("over a fifth", 2, 7, nil, "true")
	expect("half, with groups", 3, 3, &grouping{}, "false")
	expect("over half, with groups", 3, 2, &grouping{}, "true")
}

func TestContendedAndFastSamples(t *testing.T) {
	c := halvingContention("0-2=1")
	c.rate[OneWay], c.best[c.t.unit(2, 0, duplex)] = 80, 50
	expect := func(rule string, is func(Sample) bool, yes, no string) {
		expectByRule(t, rule, "true false", is(tableOf(yes).Bandwidth[0]), is(tableOf(no).Bandwidth[0]))
	}
	expect("10 % below the first port", c.contended, "2-0=44.9", "2-0=45")
	expect("10 % below the second port", c.contended, "0-2=44.9", "0-2=45")
	expect("10 % below the rate", c.contended, "0>1=71.9", "0>1=72")
	expect("within 5 % both ways", c.fast, "0-2=95", "0-2=94.9")
	expect("within 5 % one way", c.fast, "0>1=76", "0>1=75.9")
}

// At half of the rate, the links carry one pair for every four nodes.
func TestLightLoadIsAQuarterOfTheLinks(t *testing.T) {
	for nodes, want := range map[int]string{4: "1", 23: "1", 24: "2", 39: "2", 40: "3", 160: "10"} {
		expectByRule(t, fmt.Sprint(nodes, " nodes"), want, halvingContention(fmt.Sprintf("0-%d=1", nodes-1)).lightPairs())
	}
}

func TestContendedSamplesAreLeftOut(t *testing.T) {
	c := halvingContention("0-2=97.5 0-2/1=97.4 1-3=12.5 1-3/1=12.5; 2-0=12.4 2-0/1=25 4-5=1 4-5/1=2; 0-2=60 0-2/1=61; 0-2=62 1-3=63")
	kept := func() (rates []float64) {
		for _, s := range c.withoutContention().Bandwidth {
			rates = append(rates, s.Value)
		}
		return rates
	}
	expectByRule(t, "within 2.5 %, light, or on few rails", "[97.5 60 61 62 63]", kept())
	// The fair share is 25 GB/s on rail 0, and 50 on rail 1.
	c.groups = &grouping{of: []int{0, 0, 1, 1, -1, -1}, members: [][]int{{0, 1}, {2, 3}}, capacity: [][]float64{{0.5, 2}, {2, 1}},
		reliable: true}
	expectByRule(t, "also below half of the fair share", "[97.5 12.5 12.4 60 61 62 63]", kept())
	expectByRule(t, "the table is unchanged", "true false 12", c.withoutContention().uncontended, c.t.uncontended, len(c.t.Bandwidth))
}

// The link of n0 has half speed, and its results vary. That is no evidence of a shared link, but the same loss of healthy nodes is.
func TestSlowNodeIsNoWitness(t *testing.T) {
	const alone = "0-1=%g; 2-3=100;"
	const rounds = "0-1=42 2-3=88 4-5=100; 0-1=42 2-3=88 4-5=100; 0-2=49 1-4=100 3-5=100; 0-3=50 1-5=100 2-4=100;" +
		"0-4=49 1-3=100 2-5=100; 0-5=50 1-2=100 3-4=100"
	for gbps, isShared := range map[float64]bool{50: false, 100: true} {
		r, err := Judge(tableOf(fmt.Sprintf(alone, gbps)+rounds), Limits{})
		if err != nil {
			t.Fatal(err)
		}
		isNamed := slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return c.Kind == Node && c.Nodes[0] == "n0" })
		if (r.Sharing != nil) != isShared || isNamed == isShared {
			t.Errorf("n0 reaches %g GB/s alone: shared links %+v, culprits %+v", gbps, r.Sharing, r.Culprits)
		}
	}
}
