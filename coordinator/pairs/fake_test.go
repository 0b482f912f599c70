package pairs

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/stats"
)

var (
	clusters = flag.Int("clusters", 60, "random clusters of TestPrecision")
	first    = flag.Uint64("first", 0, "the seed of the first of them")
)

// fakeCluster is a simulated cluster. Each part has a speed factor, 1 if it is healthy, and a transfer is as fast
// as the slowest part on its path.
type fakeCluster struct {
	names   []string
	rails   int
	leaf    []string
	level   float64            // GB/s of a healthy pair
	noise   float64            // relative standard deviation of a sample
	tail    float64            // fraction of samples that other traffic slows down
	port    map[[3]int]float64 // node, rail, side (sends, receives)
	path    map[[3]int]float64 // from, to, rail
	uplink  map[[2]string]float64
	overall float64
	rng     *rand.Rand
	limit   Limits
	side    []int           // group of each node; nil if there are no groups
	between float64         // speed factor between groups
	missing map[[2]int]bool // pairs that are not measured
	extra   int             // extra rounds that Judge asked for
}

func newFake(seed uint64, nodes, rails, perLeaf int) *fakeCluster {
	f := &fakeCluster{rails: rails, level: 48, noise: 0.01, port: map[[3]int]float64{}, path: map[[3]int]float64{},
		uplink: map[[2]string]float64{}, overall: 1, rng: rand.New(rand.NewPCG(seed, 7))}
	for i := range nodes {
		f.names = append(f.names, fmt.Sprintf("n%d", i))
		if perLeaf > 0 {
			f.leaf = append(f.leaf, fmt.Sprintf("L%d", i/perLeaf))
		}
	}
	f.limit = Limits{GBps: 45, BothGBps: 43, Source: "test"}
	return f
}

func factor(m map[[3]int]float64, k [3]int) float64 {
	if v, ok := m[k]; ok {
		return v
	}
	return 1
}

func (f *fakeCluster) one(a, b, rail int) float64 {
	v := min(factor(f.port, [3]int{a, rail, 0}), factor(f.port, [3]int{b, rail, 1}), factor(f.path, [3]int{a, b, rail}))
	if f.side != nil && f.side[a] != f.side[b] {
		v = min(v, f.between)
	}
	if f.leaf != nil && f.leaf[a] != f.leaf[b] {
		if u, ok := f.uplink[[2]string{min(f.leaf[a], f.leaf[b]), max(f.leaf[a], f.leaf[b])}]; ok {
			v = min(v, u)
		}
	}
	return v
}

func (f *fakeCluster) sample(a, b, rail int, w Direction, alone bool) Sample {
	v := f.one(a, b, rail)
	if w == Both {
		v = 0.97 * min(v, f.one(b, a, rail))
	}
	v *= f.level * f.overall * math.Exp(-math.Abs(f.noise*f.rng.NormFloat64()))
	if !alone && f.rng.Float64() < f.tail {
		v *= 0.6 + 0.35*f.rng.Float64()
	}
	return Sample{A: a, B: b, Rail: rail, Direction: w, Value: v, Alone: alone}
}

// measured returns the table of the given number of rounds.
func (f *fakeCluster) measured(rounds int) *Table {
	table := &Table{Nodes: f.names, Rails: f.rails, Leaf: f.leaf}
	for _, round := range Rounds(len(f.names), rounds) {
		var tests [3][]Sample // forward, reverse, both
		for _, p := range slices.DeleteFunc(round, func(p [2]int) bool { return f.missing[p] }) {
			for r := range f.rails {
				tests[0] = append(tests[0], f.sample(p[0], p[1], r, OneWay, false))
				tests[1] = append(tests[1], f.sample(p[1], p[0], r, OneWay, false))
				tests[2] = append(tests[2], f.sample(p[0], p[1], r, Both, false))
			}
		}
		for _, test := range tests {
			addTest(table, test)
		}
	}
	return table
}

// addRound tests pairs at once on every rail; for OneWay, each direction in turn.
func (f *fakeCluster) addRound(table *Table, round [][2]int, w Direction) {
	for from := range 1 + stats.Bit(w == OneWay) {
		var test []Sample
		for _, p := range round {
			for r := range f.rails {
				test = append(test, f.sample(p[from], p[1-from], r, w, len(round)*f.rails == 1))
			}
		}
		addTest(table, test)
	}
}

// addTest adds samples that were measured at the same time.
func addTest(table *Table, samples []Sample) {
	number := len(table.Bandwidth) + 1
	for _, s := range samples {
		s.Test = number
		table.Bandwidth = append(table.Bandwidth, s)
	}
}

// run measures as busbw pairs does: first the rounds, then what each report proposes.
func (f *fakeCluster) run(t testing.TB, rounds int) *Report {
	table := f.measured(rounds)
	err := Survey(table, f.limit, func(round [][2]int, w Direction) error {
		f.addRound(table, round, w)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return f.settle(t, table)
}

// settle adds to a table what each report proposes.
func (f *fakeCluster) settle(t testing.TB, table *Table) *Report {
	var rep *Report
	var err error
	for settled := 0; settled < 8; {
		if rep, err = Judge(table, f.limit); err != nil {
			t.Fatal(err)
		}
		if len(rep.Together) > 0 {
			for _, p := range rep.Together {
				table.Bandwidth = append(table.Bandwidth, f.sample(p.A, p.B, p.Rail, p.Direction, false))
				if p.Direction == OneWay {
					table.Bandwidth = append(table.Bandwidth, f.sample(p.B, p.A, p.Rail, p.Direction, false))
				}
			}
			f.extra++
			if f.extra > 200 {
				t.Fatalf("%d rounds more, and %d pairs are asked for still", f.extra, len(rep.Together))
			}
			continue
		}
		settled++
		if len(rep.Next) == 0 {
			break
		}
		for _, p := range rep.Next {
			table.Bandwidth = append(table.Bandwidth, f.sample(p.A, p.B, p.Rail, p.Direction, true))
		}
	}
	return rep
}

// slowNode slows all ports of a node. Like the other faults, it returns the expected culprit.
func (f *fakeCluster) slowNode(n int, by float64) string {
	for r := range f.rails {
		f.port[[3]int{n, r, 0}], f.port[[3]int{n, r, 1}] = by, by
	}
	return "node " + f.names[n]
}

func (f *fakeCluster) slowNIC(n, rail int, by float64) string {
	if f.rails == 1 {
		return f.slowNode(n, by)
	}
	f.port[[3]int{n, rail, 0}], f.port[[3]int{n, rail, 1}] = by, by
	return fmt.Sprintf("NIC or cable %s rail %d", f.names[n], rail)
}

func (f *fakeCluster) slowCable(n, rail int, s side, by float64) string {
	f.port[[3]int{n, rail, int(s)}] = by
	if f.rails == 1 {
		return fmt.Sprintf("NIC or cable %s, %s", f.names[n], s)
	}
	return fmt.Sprintf("NIC or cable %s rail %d, %s", f.names[n], rail, s)
}

func (f *fakeCluster) slowLeaf(leaf string, by float64) string {
	for n, l := range f.leaf {
		if l == leaf {
			f.slowNode(n, by)
		}
	}
	return "leaf leaf " + leaf
}

// slowUplink slows the traffic between two leaves. slowUplinks slows that between one leaf and all others, as a
// lost spine link does.
func (f *fakeCluster) slowUplink(a, b string, by float64) string {
	f.uplink[[2]string{min(a, b), max(a, b)}] = by
	return fmt.Sprintf("uplink uplink between %s and %s", min(a, b), max(a, b))
}

func (f *fakeCluster) slowUplinks(leaf string, by float64) string {
	for _, l := range f.leaf {
		if l != leaf {
			f.slowUplink(leaf, l, by)
		}
	}
	return "uplink uplink between " + leaf + " and all others"
}

func (f *fakeCluster) slowRail(rail int, by float64) string {
	for n := range f.names {
		f.port[[3]int{n, rail, 0}], f.port[[3]int{n, rail, 1}] = by, by
	}
	return fmt.Sprintf("leaf the leaf of rail %d", rail)
}

func (f *fakeCluster) slowPath(a, b, rail int, by float64) string {
	f.path[[3]int{a, b, rail}], f.path[[3]int{b, a, rail}] = by, by
	s := fmt.Sprintf("path %s – %s", f.names[min(a, b)], f.names[max(a, b)])
	if f.rails > 1 {
		s += fmt.Sprintf(" rail %d", rail)
	}
	return s
}

// groups divides the nodes at random into groups that are slow with each other, without telling their leaves.
func (f *fakeCluster) groups(sizes []int, by float64, slow ...int) string {
	f.side, f.between = make([]int, len(f.names)), by
	order := f.rng.Perm(len(f.names))
	member := make([][]int, len(sizes))
	for g, n := range sizes {
		for _, i := range order[:n] {
			f.side[i] = g
			if !slices.Contains(slow, i) { // a slow node cannot be placed in a group
				member[g] = append(member[g], i)
			}
		}
		slices.Sort(member[g])
		order = order[n:]
	}
	var names []string
	slices.SortFunc(member, func(a, b []int) int { return a[0] - b[0] })
	for _, ns := range member {
		names = append(names, fmt.Sprintf("{%s}", listNodes(f.names, ns)))
	}
	if len(names) == 2 {
		slices.Sort(names)
	} else if len(names) > 4 {
		names = append(names[:4], fmt.Sprintf("%d more", len(names)-4))
	}
	return "uplink uplink between " + strings.Join(names, " and ")
}

func subjects(r *Report) (out []string) {
	for i := range r.Culprits {
		c := &r.Culprits[i]
		if c.Verdict == record.Fail || c.Verdict == record.Warn {
			out = append(out, string(c.Kind)+" "+c.Subject())
		}
	}
	slices.Sort(out)
	return out
}

// sampled returns sizes, or only the first n under -short.
func sampled(sizes []int, n int) []int {
	if testing.Short() {
		return sizes[:n]
	}
	return sizes
}
