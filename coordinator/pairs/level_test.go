package pairs

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"busbw/reports/conclusion"
)

// disjointPairSamples returns the samples of pairs that share no node, from node 10 on.
func disjointPairSamples(gbps ...float64) (samples string) {
	for i, v := range gbps {
		samples += fmt.Sprintf("%d-%d=%g ", 10+2*i, 11+2*i, v)
	}
	return samples
}

// The noise shows which samples count. For 2, 3 or 4 it is their range over 1.128, 1.693 or 2.059; for more, 1.4826 times
// their median deviation.
func TestSamplesThatFormTheLevel(t *testing.T) {
	pairs := disjointPairSamples
	slow := func(n int) string { return pairs(slices.Repeat([]float64{50}, n)...) }
	const sixPorts, half = "0-1=100 2-3=100 4-5=100 ", "0-1=100 0-2=50 "
	for rule, c := range map[string]struct {
		samples               string
		limit, typical, noise float64
	}{
		"80 % of the median port":            {pairs(100, 80, 100, 100), 0, 100, 9.713},
		"less":                               {pairs(100, 79.9, 100, 100), 0, 100, 0},
		"below 1 GB/s":                       {pairs(0.5, 0.5, 0.5), 0, 0.5, 0},
		"half of the ports are fast":         {pairs(100, 50, 50, 100), 0, 100, 0},
		"fewer are fast":                     {pairs(50, 50, 100, 100, 50), 0, 50, 0},
		"most reach the upper level":         {pairs(100, 100, 100, 100, 90, 90, 90), 0, 100, 0},
		"repeats have no vote":               {pairs(100, 100, 100, 100, 90) + strings.Repeat("0-1=90 ", 5), 0, 100, 0},
		"nor have far slower pairs":          {pairs(100, 100, 100, 100, 90, 90, 90, 50), 0, 100, 0},
		"half reach it":                      {pairs(100, 100, 100, 100, 90, 90, 90, 90), 0, 90, 0},
		"the lower level is at the limit":    {pairs(100, 100, 100, 100, 90, 90, 90, 90), 90, 90, 0},
		"it misses the limit":                {pairs(100, 100, 100, 100, 90, 90, 90, 90), 90.1, 100, 0},
		"it is 20 % slower":                  {pairs(100, 100, 100, 100, 80, 80, 80, 80), 0, 80, 0},
		"it is slower still":                 {pairs(100, 100, 100, 100, 79.9, 79.9, 79.9, 79.9), 0, 100, 0},
		"a fifth of the ports at the limit":  {sixPorts + slow(12), 100, 100, 0},
		"six of 31":                          {sixPorts + slow(12) + "6-10=50", 100, 50, 0},
		"five ports at the limit":            {"0-1=100 2-3=100 3-4=100 " + slow(4), 90, 100, 0},
		"four":                               {"0-1=100 2-3=100 " + slow(4), 90, 50, 0},
		"the median of those that reach it":  {pairs(10, 10, 10, 10, 60, 78, 100), 60, 100, 19.504},
		"the median port is at the limit":    {pairs(10, 10, 10, 50, 50, 100, 100), 50, 100, 24.284},
		"few nodes: the best may be chance":  {half + "1-2=60", 0, 60, 29.533},
		"few nodes with a limit":             {half + "1-2=60", 40, 100, 0},
		"few nodes: failed tests stay out":   {half + "1-2=1e-6", 0, 100, 44.326},
		"few nodes: one test worked":         {"0-1=100 0-2=1e-6", 0, 100, 0},
		"few nodes: all tests failed":        {"0-1=1e-6 0-2=1e-6", 0, 1e-6, 0},
		"few nodes: two of three are fast":   {half + "1-2=100", 0, 100, 0},
		"few nodes: four of eight":           {strings.Repeat(half, 4), 0, 100, 74.13},
		"few nodes: five of ten":             {strings.Repeat(half, 5), 0, 100, 0},
		"few nodes: five of eleven":          {strings.Repeat(half, 5) + "1-2=50", 0, 50, 0},
		"four nodes are few":                 {half + "2-3=100 1-2=50 1-3=50", 0, 50, 0},
		"five are not":                       {half + "2-3=100 1-2=50 1-4=50", 0, 100, 0},
		"the other direction does not count": {"0>1=200 " + sixPorts, 0, 100, 0},
	} {
		table := editedTable(tableOf(c.samples), markAsOneMachine) // so that no slow node is split off
		lv, ok := table.findLevel(Both, Limits{BothGBps: c.limit})
		if !ok || lv.Typical != c.typical || math.Abs(lv.Noise-c.noise) > 0.001 {
			t.Errorf("%s: %g ± %g GB/s, want %g ± %g", rule, lv.Typical, lv.Noise, c.typical, c.noise)
		}
	}
}

// Switches of up to half of the nodes give a minority of the pairs 6 to 18 % more bandwidth.
func TestFasterMinorityIsNotTheStandard(t *testing.T) {
	for seed := range uint64(60) {
		f := newFake(seed, 6+int(seed%19), 1+int(seed%2), 0)
		f.noise, f.limit, f.between = 0.005, Limits{}, 0.82+0.12*f.rng.Float64()
		size := 2 + f.rng.IntN(len(f.names)/2-1)
		for _, n := range f.rng.Perm(len(f.names)) {
			f.side = append(f.side, n/size)
		}
		lower := f.level * f.between
		saved, err := Judge(editedTable(f.measured(0), markAsSaved), f.limit)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range []*Report{saved, f.run(t, 0)} {
			if len(r.Culprits) > 0 || len(r.Good()) != len(f.names) || math.Abs(r.Levels[0].Typical/lower-1) > 0.01 {
				t.Errorf("seed %d: %q; typical %g GB/s, want %g", seed, subjects(r), r.Levels[0].Typical, lower)
			}
			if len(r.Notes) == 0 {
				t.Errorf("seed %d: no note", seed)
			}
		}
		if f.limit.GBps = 1.02 * lower; !f.run(t, 0).Found() {
			t.Errorf("seed %d: the lower level passes a limit above it", seed)
		}
		f.limit = Limits{}
		want := f.slowNIC(1, 0, 0.9*f.between)
		if got := subjects(f.run(t, 0)); !slices.Equal(got, []string{want}) {
			t.Errorf("seed %d: %q, want %q", seed, got, want)
		}
	}
}

func TestMarginalCableAmongEqualPorts(t *testing.T) {
	for seed := range uint64(96) {
		f := newFake(seed, 5+int(seed/8), 1+7*int(seed/4%2), 0)
		f.noise, f.limit = 0.005, Limits{}
		want := f.slowNIC(2, 0, 0.88+0.02*float64(seed%4))
		if got := subjects(f.run(t, 0)); !slices.Equal(got, []string{want}) {
			t.Errorf("seed %d: %q, want %q", seed, got, want)
		}
	}
}

// Three of eight nodes take part in most pairs. On NCCL, each may be alone behind a switch.
func TestSlowPortsFormNoLevelOfRDMAWrites(t *testing.T) {
	threeNodes, twoSwitches := func(a, b int) bool { return min(a, b) < 3 }, func(a, b int) bool { return a/4 != b/4 }
	typical := func(streamed bool, isSlow func(a, b int) bool) float64 {
		table := slowAmong(8, 90, isSlow)
		table.streamed = streamed
		lv, _ := table.findLevel(Both, Limits{})
		return lv.Typical
	}
	expectByRule(t, "three nodes, with writes", "100", typical(true, threeNodes))
	expectByRule(t, "three nodes, on NCCL", "90", typical(false, threeNodes))
	expectByRule(t, "two switches, with writes", "90", typical(true, twoSwitches))
}

func TestNoteGivesBothLevels(t *testing.T) {
	for _, c := range []struct {
		lower, limit            float64
		hasLevels, asksForLimit bool
	}{{90, 0, true, true}, {90, 85, true, false}, {90, 92, false, false}, {96, 0, false, false}, {79, 0, false, false}} {
		r, err := Judge(slowAmong(8, c.lower, func(a, b int) bool { return a/4 != b/4 }), Limits{BothGBps: c.limit})
		if err != nil {
			t.Fatal(err)
		}
		note := strings.Join(r.Notes, "\n")
		hasLevels := strings.Contains(note, formatGBps(100)) && strings.Contains(note, formatGBps(c.lower))
		if hasLevels != c.hasLevels || strings.Contains(note, "--min") != c.asksForLimit {
			t.Errorf("%g GB/s with a limit of %g: the note is %q", c.lower, c.limit, note)
		}
	}
}

func TestFieldsOfALevel(t *testing.T) {
	level := func(table *Table, limit float64) []any {
		lv, _ := table.findLevel(Both, Limits{BothGBps: limit, Source: "--min"})
		expectValues(t, fmt.Sprint("both ways --min ", limit), lv.Direction, lv.source, lv.Absolute)
		return []any{lv.Samples, lv.Typical, float32(lv.Slow), float32(lv.SlowPair), lv.Relative, lv.Below, lv.tentative}
	}
	healthy := func(nodes int) *Table { return slowAmong(nodes, 100, hasNode1) }
	expectByRule(t, "five nodes at the limit", "10 100 100 95 true false false", level(healthy(5), 100)...)
	expectByRule(t, "five below it", "10 100 95 95 true true false", level(healthy(5), 100.1)...)
	expectByRule(t, "four above it", "6 100 60 60 false false false", level(healthy(4), 60)...)
	expectByRule(t, "four below it differ by 25 %", "6 100 75 75 false true false", level(healthy(4), 101)...)
	expectByRule(t, "except on one machine", "6 100 101 101 false true false", level(editedTable(healthy(4), markAsOneMachine), 101)...)
	expectByRule(t, "a limit below 1 GB/s", "1 0.4 0.3 0.3 false true false", level(tableOf("0-1=0.4"), 0.5)...)
	expectByRule(t, "3.5 deviations of 2 %", "2 200 186 186 true false false", level(tableOf("0-1=200 2-3=195.488"), 0)...)
	expectByRule(t, "a slow node of three", "3 100 95 95 true false true", level(slowAmong(3, 90, hasNode1), 0)...)
	expectByRule(t, "with a limit, it counts", "3 90 60 60 false false false", level(slowAmong(3, 90, hasNode1), 60)...)
	expectByRule(t, "and of five nodes", "5 90 85.5 85.5 true false false", level(tableOf("0-1=90 0-2=90 0-3=90 0-4=90 1-2=100"), 0)...)
	twoPairs := editedTable(slowAmong(4, 50, func(a, b int) bool { return a/2 != b/2 }), markAsSaved)
	expectByRule(t, "two saved pairs of nodes", "6 100 95 95 true false false", level(twoPairs, 0)...)
	_, ok := healthy(5).findLevel(OneWay, Limits{})
	expectByRule(t, "no samples", "false", ok)
}

func TestMarginAgainstASmallLimit(t *testing.T) {
	thresholds := func(lv Level, margin float64) []any {
		lv.Typical = 1
		lv.setMargin(margin)
		return []any{lv.margin, lv.Slow, lv.SlowPair, lv.Noisy}
	}
	expectByRule(t, "the higher threshold holds", "0.25 0.8 0.75 false", thresholds(Level{Relative: true, Absolute: 0.8}, 0.25)...)
	expectByRule(t, "with noise, only the limit", "0.6 0.2 0.2 true", thresholds(Level{Relative: true, Absolute: 0.2}, 0.7)...)
	expectByRule(t, "few noisy nodes below the limit", "0.5 0.5 0.5 false", thresholds(Level{Below: true, Absolute: 2}, 0.5)...)
}

func TestRailsOfOnePortDivideItsLimit(t *testing.T) {
	table := tableOf("0>1=1 0>1/1=1; 0-1=1")
	table.ports, table.Undirected = []string{"a", "a", "b", "b"}, true
	for ofPort, want := range map[bool]string{false: "48 44", true: "24 22"} {
		l := Limits{GBps: 48, BothGBps: 44, OfPort: ofPort}
		expectValues(t, want, table.limit(OneWay, l), table.limit(Both, l))
	}
}

func TestUpperOfTwoLevels(t *testing.T) {
	for rule, c := range map[string]struct {
		values []float64
		want   int
	}{
		"four values form a level":     {[]float64{100, 100, 90, 100, 100}, 4},
		"three do not":                 {[]float64{100, 90, 90, 100, 100}, 5},
		"a gap of over 2.5 %":          {[]float64{97.4, 100, 100, 100, 100}, 4},
		"a gap of 2.5 %":               {[]float64{97.5, 100, 100, 100, 100}, 5},
		"within the upper one's noise": {[]float64{90, 100, 102, 104, 106}, 5}, // 3.5 × 6 / 2.059 = 10.2
		"within the lower one's noise": {[]float64{84, 86, 88, 90, 100, 100, 100, 100}, 8},
		"above the median port":        {[]float64{100, 110, 110, 110, 110}, 5},
		"some are above that port":     {[]float64{90, 100, 100, 101, 101}, 4},
	} {
		expectByRule(t, rule, fmt.Sprint(c.want), len(topLevel(c.values, 100)))
	}
}

// The histogram has windows of ±0.75 %, whose centers lie between 80 and 105 % of the median port.
func TestValleyBetweenTwoLevels(t *testing.T) {
	for rule, c := range map[string]struct {
		counts map[float64]int // by GB/s
		floor  int             // further values at every 0.75 GB/s from 80.3; a window has twice as many
		lowest float32
	}{
		"two peaks of 20":             {map[float64]int{85: 20, 100: 20}, 0, 100},
		"a lower peak of 19":          {map[float64]int{85: 19, 100: 30}, 0, 85},
		"an upper peak of 19":         {map[float64]int{85: 30, 100: 19}, 0, 85},
		"a valley of 4 between 40":    {map[float64]int{85: 36, 100: 36}, 2, 97.55},
		"a valley of 4 between 39":    {map[float64]int{85: 35, 100: 35}, 2, 80.3},
		"the outermost peaks":         {map[float64]int{79.3: 20, 105.2: 20}, 0, 105.2},
		"too low for a peak":          {map[float64]int{79.2: 20, 100: 20}, 0, 79.2},
		"too high for a peak":         {map[float64]int{85: 20, 106: 20}, 0, 85},
		"the highest valley, at 97 %": {map[float64]int{95.7: 20, 97.8: 20}, 0, 97.8},
		"no room above it":            {map[float64]int{95.7: 20, 97.7: 20, 96.5: 3}, 0, 95.7},
		"no room below it":            {map[float64]int{96: 20, 100: 20}, 0, 96},
		"the lowest valley":           {map[float64]int{80: 20, 83.6: 20}, 0, 83.6},
		"no valley below 82 %":        {map[float64]int{80: 20, 82.5: 20}, 0, 80},
	} {
		var values []float64
		for gbps, n := range c.counts {
			values = append(values, slices.Repeat([]float64{gbps}, n)...)
		}
		for i := range 30 * c.floor {
			values = append(values, 80.3+0.75*float64(i%30))
		}
		slices.Sort(values)
		expectByRule(t, rule, fmt.Sprint(c.lowest), float32(aboveValley(values, 100)[0]))
	}
}

// NCCL's pairs differ by more than ports do. That excuses them only on the path whose ports another test has judged.
func TestWideMarginNeedsPortsTestedOnTheSamePath(t *testing.T) {
	for _, c := range []struct {
		tested          conclusion.Path
		overTCP, isWide bool
	}{
		{conclusion.OverRDMA, false, true}, {conclusion.OverRDMA, true, true}, {conclusion.OverTCP, true, true},
		{conclusion.OverTCP, false, false}, {conclusion.NoPath, true, false}, {conclusion.NoPath, false, false},
	} {
		for seed := range uint64(14) {
			for share, isFound := range map[float64]bool{0.88: !c.isWide, 0.6: true} {
				f := newFake(seed, 2+int(seed/2), 8, 0)
				f.noise = 0.005
				f.slowNIC(1, 3, share)
				table := f.measured(0)
				table.overTCP = c.overTCP
				r, err := Judge(table, Limits{Tested: c.tested})
				if err != nil {
					t.Fatal(err)
				}
				if got := subjects(r); len(got) > 0 != isFound {
					t.Errorf("%+v, seed %d, a port at %v of its rate: %q", c, seed, share, got)
				}
			}
		}
	}
}
