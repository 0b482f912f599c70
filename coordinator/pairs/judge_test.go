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
				if noise >= 0.3 && len(r.Good) > 0 {
					t.Errorf("%d nodes, noise %g: %v are called good", size, noise, r.Good)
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
				if strings.Join(subjects(r), "; ") != want || len(r.Good) != size || f.extra > 30 {
					t.Errorf("%d nodes in %d groups: after %d more rounds found %q; expected %s", size, k, f.extra, subjects(r), want)
				}
				for _, g := range f.side {
					f.leaf = append(f.leaf, fmt.Sprintf("L%d", g))
				}
				r = f.run(t, 12)
				if len(r.Good) != size || len(r.Culprits) != 1 || r.Culprits[0].Kind != Uplink {
					t.Errorf("%d nodes in %d known leaves: %d are good, found %q", size, k, len(r.Good), subjects(r))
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
