package pairs

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// exactTable returns one sample without noise for each pair of nodes in each of the directions.
func exactTable(nodes int, gbps func(a, b int, w Direction) float64, ways ...Direction) *Table {
	t := &Table{Rails: 1}
	for a := range nodes {
		t.Nodes = append(t.Nodes, fmt.Sprint("n", a))
		for b := range nodes {
			for _, w := range ways {
				if a < b || a > b && w == OneWay {
					t.Bandwidth = append(t.Bandwidth, Sample{A: a, B: b, Direction: w, Value: gbps(a, b, w)})
				}
			}
		}
	}
	return t
}

// slowAmong returns the table of pairs that reach 100 GB/s, unless both or one of their nodes are slow.
func slowAmong(nodes int, gbps float64, isSlow func(a, b int) bool) *Table {
	return exactTable(nodes, func(a, b int, _ Direction) float64 {
		if isSlow(a, b) {
			return gbps
		}
		return 100
	}, Both)
}

func hasNode1(a, b int) bool { return a == 1 || b == 1 }
func isPair12(a, b int) bool { return a == 1 && b == 2 }

// outcomeOf returns the verdict of a table, and the nodes and verdict of each culprit.
func outcomeOf(t *testing.T, table *Table, l Limits) string {
	t.Helper()
	r, err := Judge(table, l)
	if err != nil {
		t.Fatal(err)
	}
	words := []string{string(r.Verdict())}
	for _, c := range r.Culprits {
		words = append(words, fmt.Sprintf("%s:%s", strings.Join(c.Nodes, ","), c.Verdict))
	}
	return strings.Join(words, " ")
}

func TestEachDirectionHasItsLimit(t *testing.T) {
	h100 := Limits{GBps: 47.5, BothGBps: 45}
	for _, c := range []struct {
		oneWay, both float64 // 0: not measured
		undirected   bool
		limits       Limits
		want         string
	}{
		{47.6, 45.1, false, h100, "pass"}, {47.4, 45.1, false, h100, "fail :fail"}, {47.6, 44.9, false, h100, "fail :fail"},
		{47.6, 30, false, Limits{GBps: 47.5}, "pass"}, {30, 45.1, false, Limits{BothGBps: 45}, "pass"},
		{47.4, 0, false, h100, "fail :fail"},
		{45.1, 0, false, Limits{BothGBps: 45}, "pass"}, {44.9, 0, false, Limits{BothGBps: 45}, "fail :fail"},
		{0, 45.1, true, h100, "pass"}, {0, 44.9, true, h100, "fail :fail"},
		{0, 47.6, true, Limits{GBps: 47.5}, "pass"}, {0, 47.4, true, Limits{GBps: 47.5}, "fail :fail"},
	} {
		table := exactTable(6, func(_, _ int, w Direction) float64 { return []float64{OneWay: c.oneWay, Both: c.both}[w] }, OneWay, Both)
		table.Bandwidth = slices.DeleteFunc(table.Bandwidth, func(s Sample) bool { return s.Value == 0 })
		table.Undirected = c.undirected
		if got := outcomeOf(t, table, c.limits); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestThresholdsOfNodesAndPaths(t *testing.T) {
	repeated := func(table *Table, times int, gbps float64) *Table {
		table.Bandwidth = append(table.Bandwidth, slices.Repeat([]Sample{{A: 1, B: 2, Direction: Both, Alone: true, Value: gbps}}, times)...)
		return table
	}
	saved := func(table *Table) *Table {
		table.Saved = true
		return table
	}
	atTheLimit := exactTable(3, func(a, b int, _ Direction) float64 { return map[int]float64{1: 60.1, 2: 100, 3: 59.9}[a+b] }, Both)
	for name, c := range map[string]struct {
		table *Table
		limit float64
		want  string
	}{
		"one of three, at the limit":   {repeated(atTheLimit, 3, 59.9), 60, "warn n1,n2:warn"},
		"a node within 5 %":            {slowAmong(8, 95.1, hasNode1), 0, "pass"},
		"a node beyond 5 %":            {slowAmong(8, 94.9, hasNode1), 0, "fail n1:fail"},
		"a node above the limit":       {slowAmong(8, 98.1, hasNode1), 98, "pass"},
		"a node below the limit":       {slowAmong(8, 97.9, hasNode1), 98, "fail n1:fail"},
		"a node that is fast alone":    {repeated(slowAmong(8, 50, hasNode1), 1, 100), 0, "warn n1:warn"},
		"five healthy nodes":           {slowAmong(5, 100, hasNode1), 0, "pass"},
		"four healthy nodes":           {slowAmong(4, 100, hasNode1), 0, "unknown"},
		"one of five, above the limit": {slowAmong(5, 70, hasNode1), 60, "fail n1:fail"},
		"one of four, above the limit": {slowAmong(4, 70, hasNode1), 60, "pass"},
		"one of four, below the limit": {slowAmong(4, 59.9, hasNode1), 60, "fail n1:fail"},
		"one of four, without a limit": {slowAmong(4, 50, hasNode1), 0, "warn n1:warn"},
		"a path within 15 %":           {slowAmong(8, 85.1, isPair12), 0, "pass"},
		"a path beyond 15 %":           {slowAmong(8, 84.9, isPair12), 0, "warn n1,n2:warn"},
		"a saved path within 10 %":     {saved(slowAmong(8, 90.1, isPair12)), 0, "pass"},
		"a saved path beyond 10 %":     {saved(slowAmong(8, 89.9, isPair12)), 0, "warn n1,n2:warn"},
		"a path twice alone":           {repeated(slowAmong(8, 94.9, isPair12), 2, 94.9), 0, "pass"},
		"a path three times alone":     {repeated(slowAmong(8, 94.9, isPair12), 3, 94.9), 0, "fail n1,n2:fail"},
		"a path within 5 % alone":      {repeated(slowAmong(8, 95.1, isPair12), 3, 95.1), 0, "pass"},
		"a path that is fast alone":    {repeated(slowAmong(8, 50, isPair12), 1, 100), 0, "pass"},
		"four paths, once each":        {slowAmong(10, 50, func(a, b int) bool { return a < 8 && a%2 == 0 && b == a+1 }), 0, "warn n0,n1:warn n2,n3:warn n4,n5:warn n6,n7:warn"},
		"five paths, once each":        {slowAmong(10, 50, func(a, b int) bool { return a%2 == 0 && b == a+1 }), 0, "pass"},
	} {
		if got := outcomeOf(t, c.table, Limits{BothGBps: c.limit}); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestThresholdsOfGPUs(t *testing.T) {
	copies := func(gbps float64) *Table {
		table := slowAmong(9, gbps, hasNode1)
		table.Bandwidth, table.Host, table.GPUs = table.Bandwidth[:8], true, true
		return table
	}
	bridged := func(gpus int, first, others, unbridged float64) *Table {
		table := exactTable(gpus, func(a, b int, _ Direction) float64 {
			switch {
			case a/2 != b/2:
				return unbridged
			case a == 0:
				return first
			}
			return others
		}, Both)
		table.GPUs = true
		return table
	}
	for table, want := range map[*Table]string{
		copies(85.1): "pass", copies(84.9): "warn n1:warn", copies(70.1): "warn n1:warn", copies(69.9): "fail n1:fail",
	} {
		if got := outcomeOf(t, table, Limits{}); got != want {
			t.Errorf("a copy at %g %%: %s, want %s", table.Bandwidth[0].Value, got, want)
		}
	}
	for table, want := range map[*Table]string{
		bridged(8, 80.1, 100, 10): "", bridged(8, 79.9, 100, 10): "n0,n1:fail", bridged(4, 79.9, 100, 10): "n0,n1:warn",
		// What is too slow or too even to be a bridge is a path that was slow once.
		bridged(8, 30, 40, 10): "n0,n1:fail", bridged(8, 30, 39.9, 10): "n0,n1:warn", bridged(8, 70, 100, 35): "n0,n1:fail", bridged(8, 70, 100, 35.1): "n0,n1:warn",
	} {
		got := outcomeOf(t, table, Limits{})
		if bridge := slices.DeleteFunc(strings.Fields(got), func(w string) bool { return !strings.HasPrefix(w, "n0,n1:") }); strings.Join(bridge, " ") != want {
			t.Errorf("%d GPUs, bridges at %g and %g GB/s: %s, want %q", len(table.Nodes), table.Bandwidth[0].Value, table.Bandwidth[len(table.Bandwidth)-1].Value, got, want)
		}
	}
}

func TestLimitsOfGPUMatrices(t *testing.T) {
	h100 := PlatformIn([]byte("NVIDIA H100 80GB HBM3"))
	for _, c := range []struct {
		platform    *Platform
		gpus        int
		gbps, limit float64
	}{{h100, 4, 150, 335.0 / 3}, {h100, 4, 151, 335}, {h100, 5, 150, 335}, {nil, 4, 49.9, 50}, {nil, 4, 50, 0}} {
		table := slowAmong(c.gpus, c.gbps, func(_, _ int) bool { return true })
		table.Platform, table.Test = c.platform, UnidirectionalCopy
		if l := table.GPULimit(slowAmong(4, 100, hasNode1)); l.GBps != c.limit || l.BothGBps != c.limit {
			t.Errorf("%d GPUs at %g GB/s: %+v, want %g", c.gpus, c.gbps, l, c.limit)
		}
	}
}

func TestMarginOfALevel(t *testing.T) {
	for _, c := range []struct {
		margin, limit, slow, slowPair float64
		noisy                         bool
	}{
		{0.25, 0, 75, 75, false}, {0.26, 0, 74, 74, true}, {0.59, 0, 41, 41, true}, {0.7, 0, 40, 40, true},
		{0.1, 89, 90, 90, false}, {0.1, 91, 91, 90, false}, {0.1, 101, 90, 90, false}, {0.26, 50, 50, 50, true}, {0.26, 101, 74, 74, true},
	} {
		lv := Level{Typical: 100, Absolute: c.limit, Below: c.limit > 100, Relative: true}
		if lv.setMargin(c.margin); math.Abs(lv.Slow-c.slow) > 1e-9 || math.Abs(lv.SlowPair-c.slowPair) > 1e-9 || lv.Noisy != c.noisy {
			t.Errorf("%+v: %+v", c, lv)
		}
	}
}

func TestStdDevOfFewSamples(t *testing.T) {
	for n, want := range []float64{1: 0, 2: 1 / 1.128, 3: 2 / 1.693, 4: 3 / 2.059, 5: 1.4826} {
		if v := []float64{1, 2, 3, 4, 5}[:n]; n > 0 && math.Abs(stdDev(v, 3)-want) > 1e-9 {
			t.Errorf("%g: %g, want %g", v, stdDev(v, 3), want)
		}
	}
}

// Each predicate holds for the first value, and not for the second.
func TestThresholdsOfPredicates(t *testing.T) {
	split := func(own float64, others ...float64) slowNodeSplit { return slowNodeSplit{[]float64{own, own}, others} }
	for name, c := range map[string]struct {
		holds   func(float64) bool
		yes, no float64
	}{
		"steady":              {func(x float64) bool { return isSteady([]float64{100, x}) }, 102.9, 103.1},
		"severe":              {func(x float64) bool { return split(x, 100).isSevere() }, 9.9, 10.1},
		"far":                 {func(x float64) bool { return split(x, 100).isFar() }, 69.9, 70.1},
		"two levels":          {func(x float64) bool { return split(x, 100, 100).hasTwoLevels() }, 94.9, 95.1},
		"others form a level": {func(x float64) bool { return split(1, x, 100).hasTwoLevels() }, 92, 91.9},
		"chance, one pair":    {func(x float64) bool { return split(x, 100).couldBeChance() }, 10.1, 9.9},
		"chance, steady":      {func(x float64) bool { return split(x, 100, 100).couldBeChance() }, 85.1, 84.9},
		"chance, unsteady":    {func(x float64) bool { return split(x, 100, 104).couldBeChance() }, 70.1, 69.9},
		"chance, many pairs":  {func(x float64) bool { return split(90, slices.Repeat([]float64{100}, int(x))...).couldBeChance() }, 4, 5},
		"gap":                 {func(x float64) bool { return standsApart(x, 100, []float64{100}) }, 2.6, 2.4},
		"gap in noise":        {func(x float64) bool { return standsApart(x, 100, []float64{100, 101.128}) }, 3.6, 3.4},
		"quorum":              {func(x float64) bool { return tally{100, int(x)}.nearlyAllSlow() }, 80, 79},
		"sparse":              {func(x float64) bool { return isSparse(slowAmong(8, 100, hasNode1).routes(Both)[:int(x)], 8) }, 20, 21},
		"slowed midway": {func(x float64) bool {
			table := slowAmong(3, 100, hasNode1)
			table.Bandwidth = append(table.Bandwidth, slowAmong(3, x, hasNode1).Bandwidth...)
			return slices.Equal(new(Report).SlowedMidway(table), []string{"n1"})
		}, 79.9, 80.1},
	} {
		if !c.holds(c.yes) || c.holds(c.no) {
			t.Errorf("%s: %t for %g, and %t for %g", name, c.holds(c.yes), c.yes, c.holds(c.no), c.no)
		}
	}
}

func TestVerdictOfAReport(t *testing.T) {
	good := []string{"n0"}
	culprits := func(verdicts ...record.Verdict) (all []Culprit) {
		for _, v := range verdicts {
			all = append(all, Culprit{Verdict: v})
		}
		return all
	}
	fabric := func(v record.Verdict) []record.Finding { return []record.Finding{{Verdict: v}} }
	for _, c := range []struct {
		report Report
		want   record.Verdict
	}{
		{Report{Cleared: good}, record.Pass}, {Report{}, record.Unknown},
		{Report{Cleared: good, Unmeasured: []string{"n1"}}, record.Unknown}, {Report{Cleared: good, withheld: []withholding{{}}}, record.Unknown},
		{Report{Cleared: good, Culprits: culprits(record.Unknown)}, record.Unknown},
		{Report{Culprits: culprits(record.Warn, record.Unknown)}, record.Warn}, {Report{Culprits: culprits(record.Unknown, record.Warn)}, record.Warn},
		{Report{Culprits: culprits(record.Fail, record.Warn)}, record.Fail},
		{Report{Cleared: good, Fabric: fabric(record.Warn)}, record.Warn}, {Report{Fabric: fabric(record.Warn)}, record.Unknown},
		{Report{Fabric: fabric(record.Fail)}, record.Fail},
	} {
		if got := c.report.Verdict(); got != c.want {
			t.Errorf("%+v: %s, want %s", c.report, got, c.want)
		}
	}
}

// A switch is flagged if it has at least three nodes, of which four in five are slow.
func TestThresholdsOfALeaf(t *testing.T) {
	for _, c := range []struct {
		onLeaf, slow int
		want         []Kind
	}{{5, 4, []Kind{Leaf}}, {4, 3, []Kind{Node, Node, Node}}, {3, 3, []Kind{Leaf}}, {2, 2, []Kind{Node, Node}}} {
		table := slowAmong(16, 50, func(a, _ int) bool { return a < c.slow })
		table.Leaf = append(slices.Repeat([]string{"A"}, c.onLeaf), slices.Repeat([]string{"B"}, 16-c.onLeaf)...)
		r, err := Judge(table, Limits{})
		if err != nil {
			t.Fatal(err)
		}
		var kinds []Kind
		for _, culprit := range r.Culprits {
			kinds = append(kinds, culprit.Kind)
			if culprit.GBps != 50 || culprit.Want != 95 || culprit.Verdict != record.Fail || culprit.Confidence != record.ConfidenceHigh {
				t.Errorf("%+v: %+v", c, culprit)
			}
		}
		if !slices.Equal(kinds, c.want) || len(r.Good()) != 16-c.slow {
			t.Errorf("%+v: %s, and %d good nodes", c, kinds, len(r.Good()))
		}
	}
}

// Groups that are all slow with each other may be so by design, unless they miss the limit.
func TestThresholdsOfGroups(t *testing.T) {
	for _, c := range []struct {
		groups        int
		across, limit float64
		want          string
	}{
		{2, 80.1, 0, "pass"}, {2, 79.9, 0, "fail :fail"}, {2, 94.9, 94.8, "pass"}, {2, 94.9, 95, "fail :fail"},
		{3, 60, 0, "warn :warn"}, {3, 60, 59.9, "warn :warn"}, {3, 60, 60.1, "fail :fail"},
	} {
		table := slowAmong(4*c.groups, c.across, func(a, b int) bool { return a/4 != b/4 })
		if got := outcomeOf(t, table, Limits{BothGBps: c.limit}); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestThresholdsOfSharedLinks(t *testing.T) {
	for _, c := range []struct {
		expected float64
		located  bool
		want     record.Verdict
	}{{0, true, record.Warn}, {1.79, true, record.Fail}, {1.81, true, record.Pass}, {1.79, false, record.Fail}, {1.81, false, record.Warn}} {
		shared := &contention{t: slowAmong(8, 100, hasNode1), rate: [2]float64{50, 48}, alone: 48, together: 24}
		if c.located { // the second uplink carries two of its four ports
			shared.groups = &grouping{members: [][]int{{0, 1, 2, 3}, {4, 5, 6, 7}}, capacity: [][]float64{{3}, {2}}, full: [][]bool{{true}, {true}}}
		}
		if s := shared.sharing(c.expected); s.Verdict != c.want || s.Ratio != 2 || c.located && s.BisectionGBps != 100 {
			t.Errorf("%+v: %+v", c, s)
		}
	}
}

func TestCapacityOfAnUplink(t *testing.T) {
	full := func(ports float64, flows int) linkLoad { return linkLoad{ports: ports, flows: tally{flows, flows}} }
	free := func(ports float64) linkLoad { return linkLoad{ports: ports, flows: tally{all: int(ports)}} }
	for name, c := range map[string]struct {
		loads []linkLoad
		ports float64
		full  bool
	}{
		"never full":                 {[]linkLoad{free(2), free(3)}, 3, false},
		"one slow pair":              {[]linkLoad{full(0.5, 1)}, 0.5, false},
		"the lower quartile":         {[]linkLoad{full(4.4, 8), full(4, 8), full(4.1, 8), full(4.2, 8), full(4.3, 8)}, 4.1, true},
		"only the busiest tests":     {[]linkLoad{full(5, 10), full(4.5, 9), full(4, 8)}, 4.5, true},
		"with a slow port":           {[]linkLoad{full(4, 8), {ports: 3, flows: tally{8, 8}, understated: true}}, 4, true},
		"nearly what it has carried": {[]linkLoad{free(5), full(4.01, 8)}, 5, true},
		"less than it has carried":   {[]linkLoad{free(5), full(3.99, 8)}, 5, false},
	} {
		if ports, isFull := capacityOf(c.loads); ports != c.ports || isFull != c.full {
			t.Errorf("%s: %g ports, full %t", name, ports, isFull)
		}
	}
}

// The first value makes the culprits of a saved table inconclusive, and the second does not.
func TestThresholdsOfKnownPatterns(t *testing.T) {
	isDowngraded := func(table *Table, gbps float64, downgrade func(*Table, *Report)) bool {
		r := &Report{Levels: []Level{{Typical: 100}}, Culprits: []Culprit{{Kind: Path, Verdict: record.Fail, GBps: gbps}}}
		downgrade(table, r)
		return r.Culprits[0].Verdict == record.Unknown
	}
	a100 := &Table{Test: BidirectionalCopy, Platform: PlatformIn([]byte("A100-SXM4-80GB"))}
	for name, c := range map[string]struct {
		holds   func(float64) bool
		yes, no float64
	}{
		"copies through the host": {func(x float64) bool {
			return isDowngraded(&Table{Test: StagedCopy}, x, (*Table).downgradeKnownPatterns)
		}, 40.1, 39.9},
		"the dip of an A100": {func(x float64) bool { return isDowngraded(a100, x, (*Table).downgradeKnownPatterns) }, 75.1, 74.9},
		"every GPU is alike": {func(x float64) bool {
			table := slowAmong(4, 50, func(a, b int) bool { return a/2 != b/2 })
			table.Bandwidth[0].Value = x
			return isDowngraded(table, 50, (*Table).downgradeIfSymmetric)
		}, 90.1, 89.9},
	} {
		if !c.holds(c.yes) || c.holds(c.no) {
			t.Errorf("%s: %t for %g, and %t for %g", name, c.holds(c.yes), c.yes, c.holds(c.no), c.no)
		}
	}
}
