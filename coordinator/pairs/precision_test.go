package pairs

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// randomCluster returns a cluster with up to three faults of any kind, and the culprits that a report must name.
func randomCluster(seed uint64) (f *fakeCluster, rounds int, kinds, want []string) {
	rng := rand.New(rand.NewPCG(seed, 11))
	if seed%10 == 7 {
		return sparseCluster(seed, rng)
	}
	size := []int{4, 16, 64, 512}[seed%4]
	rails := []int{1, 2, 4, 8}[rng.IntN(4)]
	if size == 512 {
		rails = min(rails, 2)
	}
	perLeaf := 0
	if size >= 16 && rng.IntN(2) == 0 {
		perLeaf = size / 4
	}
	f = newFake(seed, size, rails, perLeaf)
	f.noise, f.tail = 0.003+0.017*rng.Float64(), 0.01*rng.Float64()
	rounds = size - 1
	if size > 16 {
		rounds = 12
	}
	by := func() float64 { return 0.25 + 0.63*rng.Float64() }
	used := map[int]bool{}
	node := func() int {
		for {
			if n := rng.IntN(size); !used[n] {
				used[n] = true
				return n
			}
		}
	}
	add := func(kind, what string) { kinds, want = append(kinds, kind), append(want, what) }
	if rng.IntN(4) == 0 && size > 4 { // a tenth of the pairs are not measured
		f.missing = map[[2]int]bool{}
		for _, round := range Rounds(size, rounds) {
			for _, p := range round {
				if rng.IntN(10) == 0 {
					f.missing[p] = true
				}
			}
		}
	}
	if seed%5 == 4 { // shapes without known leaves
		rounds = addShape(f, rng, add, node, by, rounds)
		return f, rounds, kinds, want
	}
	switch rng.IntN(10) {
	case 0:
		add("healthy", "")
		f.noise, f.tail = 0.02, 0.01
		return f, rounds, kinds, nil
	case 1:
		f.overall = 0.3 + 0.5*rng.Float64()
		add("all alike", "every pair every pair")
		return f, rounds, kinds, want
	case 2:
		if f.leaf != nil {
			l := rng.IntN(4)
			switch rng.IntN(3) {
			case 0:
				add("slow leaf", f.slowLeaf(fmt.Sprintf("L%d", l), by()))
			case 1:
				add("slow uplink", f.slowUplink(fmt.Sprintf("L%d", l), fmt.Sprintf("L%d", (l+1)%4), by()))
			case 2:
				add("leaf's uplinks", f.slowUplinks(fmt.Sprintf("L%d", l), by()))
			}
			return f, rounds, kinds, want
		}
		if rails > 1 {
			add("slow rail", f.slowRail(rng.IntN(rails), by()))
			return f, rounds, kinds, want
		}
	case 3: // both nodes of one pair
		p := Rounds(size, rounds)[rng.IntN(rounds)][0]
		used[p[0]], used[p[1]] = true, true
		add("two in a pair", f.slowNode(p[0], by()))
		add("two in a pair", f.slowNIC(p[1], rng.IntN(rails), by()))
		return f, rounds, kinds, want
	}
	most := 3
	if size == 4 {
		most = 1
	}
	for range 1 + rng.IntN(most) {
		switch rng.IntN(4) {
		case 0:
			add("slow node", f.slowNode(node(), by()))
		case 1:
			add("slow NIC", f.slowNIC(node(), rng.IntN(rails), by()))
		case 2:
			add("cable one way", f.slowCable(node(), rng.IntN(rails), side(rng.IntN(2)), by()))
		case 3:
			p := Rounds(size, rounds)[rng.IntN(rounds)]
			q := p[rng.IntN(len(p))]
			if used[q[0]] || used[q[1]] || f.missing[q] {
				continue
			}
			used[q[0]], used[q[1]] = true, true
			add("path", f.slowPath(q[0], q[1], rng.IntN(rails), by()))
		}
	}
	return f, rounds, kinds, want
}

// manyGroups is the kind of cluster for which twelve rounds may be too few.
const manyGroups = "many groups"

// sparseCluster returns a cluster of 64 or 128 nodes in 3 to 16 groups that are slow with each other, measured for
// twelve rounds. In half of the cases the leaves are known.
func sparseCluster(seed uint64, rng *rand.Rand) (f *fakeCluster, rounds int, kinds, want []string) {
	size, k := 64<<(seed/10%2), 3+rng.IntN(14)
	f = newFake(seed, size, 1+rng.IntN(2), 0)
	f.noise, f.tail = 0.003+0.017*rng.Float64(), 0.01*rng.Float64()
	var sizes []int
	for i := range k {
		sizes = append(sizes, (size+i)/k)
	}
	slow := -1
	if rng.IntN(2) == 0 {
		slow = rng.IntN(size)
		kinds, want = append(kinds, "slow node"), append(want, f.slowNode(slow, 0.2))
	}
	name := f.groups(sizes, 0.25+0.63*rng.Float64(), slow)
	if rng.IntN(2) == 0 {
		var names []string
		for _, g := range f.side {
			l := fmt.Sprintf("L%d", g)
			f.leaf = append(f.leaf, l)
			if !slices.Contains(names, l) {
				names = append(names, l)
			}
		}
		if k > 4 {
			names = append(names[:4], fmt.Sprintf("%d more", k-4))
		}
		name = "uplink uplink between " + strings.Join(names, " and ")
	}
	return f, 12, append(kinds, manyGroups), append(want, name)
}

// addShape adds a fault that no single port explains: two groups of any size, several slow paths, or several
// groups.
func addShape(f *fakeCluster, rng *rand.Rand, add func(kind, what string), node func() int, by func() float64, rounds int) int {
	size := len(f.names)
	f.leaf = nil
	kind := rng.IntN(3)
	switch {
	case size == 4:
		kind = 0
	case size == 512:
		kind = rng.IntN(2)
	}
	switch kind {
	case 0:
		a := max(2, size/4+rng.IntN(size/4+1))
		add("two groups", f.groups([]int{a, size - a}, by()))
	case 1:
		var met [][2]int
		for _, round := range Rounds(size, rounds) {
			met = append(met, round...)
		}
		for range min(6, size/4) {
			p := met[rng.IntN(len(met))]
			if f.missing[p] || slices.ContainsFunc([]int{p[0], p[1]}, func(n int) bool { return f.path[[3]int{n, n, 0}] != 0 }) {
				continue
			}
			f.path[[3]int{p[0], p[0], 0}], f.path[[3]int{p[1], p[1], 0}] = 1, 1 // marks the nodes as used; no node sends to itself
			add("several paths", f.slowPath(p[0], p[1], rng.IntN(f.rails), by()))
		}
	case 2:
		k := 3 + rng.IntN(2)
		rounds = size - 1 // twelve rounds are too few for more than two groups
		var sizes []int
		for i := range k {
			sizes = append(sizes, (size+i)/k)
		}
		slow := -1
		if rng.IntN(2) == 0 {
			slow = node()
			add("slow node", f.slowNode(slow, 0.2))
		}
		add("two levels", f.groups(sizes, by(), slow))
	}
	return rounds
}

// TestPrecision counts the faults that are named with the right kind, node, rail and direction. A report that leaves open whether nodes
// or paths are slow counts as a miss, and any other report as a false positive. docs/evidence/accuracy.md quotes this run:
//
//	go test ./coordinator/pairs -run TestPrecision -v -first 20000 -clusters 1000
func TestPrecision(t *testing.T) {
	type score struct{ hit, miss, clusters, false, open, names int }
	bySize, byKind := map[int]*score{}, map[string]*score{}
	var all, few score // few counts the sparse clusters with many groups
	n := uint64(*clusters)
	if testing.Short() {
		n = min(n, 16)
	}
	for seed := *first; seed < *first+n; seed++ {
		f, rounds, kinds, want := randomCluster(seed)
		report := f.run(t, rounds)
		got := slices.Compact(subjects(report))
		if report.Sharing != nil { // no link of these clusters is shared
			got = append(got, report.Sharing.Summary())
		}
		size := len(f.names)
		if bySize[size] == nil {
			bySize[size] = &score{}
		}
		s := bySize[size]
		s.clusters++
		all.clusters++
		for i, k := range kinds {
			if byKind[k] == nil {
				byKind[k] = &score{}
			}
			byKind[k].names++
			if i < len(want) && slices.Contains(got, want[i]) {
				byKind[k].hit++
			}
		}
		var missed, falseAlarms []string
		for _, w := range want {
			if slices.Contains(got, w) {
				s.hit++
			} else {
				missed = append(missed, w)
			}
		}
		for _, g := range got {
			switch {
			case slices.Contains(want, g):
			case g == "undecided groups of nodes, or slow nodes" && slices.Contains(kinds, manyGroups):
				s.open++ // flags no node
			default:
				falseAlarms = append(falseAlarms, g)
			}
		}
		if slices.Contains(kinds, manyGroups) {
			few.hit, few.miss, few.false = few.hit+len(want)-len(missed), few.miss+len(missed), few.false+len(falseAlarms)
		}
		s.miss += len(missed)
		s.false += len(falseAlarms)
		if kinds[0] == "healthy" && len(got) == 0 {
			byKind["healthy"].hit++
		}
		if len(missed)+len(falseAlarms) > 0 {
			t.Logf("seed %d (%d nodes, %d rails): missed %q, false %q", seed, size, f.rails, missed, falseAlarms)
		}
	}
	for _, size := range []int{4, 16, 64, 128, 512} {
		s := bySize[size]
		if s == nil {
			continue
		}
		all.open += s.open
		all.hit, all.miss, all.false = all.hit+s.hit, all.miss+s.miss, all.false+s.false
		t.Logf("%3d nodes: %3d clusters, %3d faults: %2d undecided, precision %.3f, recall %.3f",
			size, s.clusters, s.hit+s.miss, s.open, precisionOf(s.hit, s.false), precisionOf(s.hit, s.miss))
	}
	for _, k := range []string{"healthy", "slow node", "slow NIC", "cable one way", "path", "two in a pair", "slow leaf",
		"slow uplink", "leaf's uplinks", "slow rail", "all alike", "two groups", "several paths", "two levels", manyGroups} {
		if byKind[k] == nil {
			continue
		}
		t.Logf("%-14s %3d of %3d named exactly", k, byKind[k].hit, byKind[k].names)
	}
	precision, recall := precisionOf(all.hit, all.false), precisionOf(all.hit, all.miss)
	told := precisionOf(all.hit-few.hit, all.miss-few.miss)
	t.Logf("all: %d clusters, %d faults: %d undecided, precision %.3f, recall %.3f",
		all.clusters, all.hit+all.miss, all.open, precision, recall)
	t.Logf("without many groups in a dozen rounds: recall %.3f; with these: %d of %d found, %d named falsely",
		told, few.hit, few.hit+few.miss, few.false)
	if precision < 0.97 || told < 0.97 || few.false > max(1, few.hit/50) {
		t.Errorf("precision %.3f, recall %.3f without many groups, %d named falsely with these; expected 0.97 of each, and 2 %%",
			precision, told, few.false)
	}
}

func precisionOf(a, rest int) float64 {
	if a+rest == 0 {
		return 1
	}
	return float64(a) / float64(a+rest)
}
