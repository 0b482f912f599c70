package pairs

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/base/sliceutil"
)

// A timedLeaves has pairs across its leaves that share uplinks, or else collide at random for as long as they are connected.
type timedLeaves struct {
	*timedFabric
	place   []int // modulo leaves, the leaf of each node
	leaves  int
	ratio   float64 // of a leaf's ports to its uplinks, unless the pairs collide
	collide bool
	seed    uint64
}

func newTwoLeaves(seed uint64) *timedLeaves {
	rng := rand.New(rand.NewPCG(seed, 12))
	nodes := 8 + 2*rng.IntN(3)
	return &timedLeaves{timedFabric: newTimedFabric(nodes, 1+rng.IntN(2), nil), place: rng.Perm(nodes), leaves: 2, ratio: 2,
		collide: seed%2 == 1, seed: seed}
}

func (f *timedLeaves) leafOf(node int) int { return f.place[node] % f.leaves }

func (f *timedLeaves) usesUplinkOf(leaf int, s Sample) bool {
	return (f.leafOf(s.A) == leaf) != (f.leafOf(s.B) == leaf)
}

// crosses reports whether s uses the uplink of the first leaf.
func (f *timedLeaves) crosses(s Sample) bool { return f.usesUplinkOf(0, s) }

// shareOfLeaf returns the share of a port's rate that the uplink of a leaf has for s. It is above 1 if the uplink is not full.
func (f *timedLeaves) shareOfLeaf(leaf int, s Sample) float64 {
	if !f.usesUplinkOf(leaf, s) {
		return math.Inf(1)
	}
	size := len(f.Nodes) / f.leaves
	spines, ports := 1, float64(size)/f.ratio
	if f.collide {
		spines, ports = size, 1
	}
	spine := func(x Sample) int {
		return rand.New(rand.NewPCG(f.seed, uint64(f.connects<<16+min(x.A, x.B)<<4+x.Rail))).IntN(spines)
	}
	competes := func(x Sample) bool { return x.Rail == s.Rail && f.usesUplinkOf(leaf, x) && spine(x) == spine(s) }
	return ports / float64(sliceutil.Count(f.running, competes))
}

func (f *timedLeaves) shareOfUplink(s Sample, _ float64) float64 {
	return min(1, f.shareOfLeaf(f.leafOf(s.A), s), f.shareOfLeaf(f.leafOf(s.B), s))
}

// judgeWith starts the clock of the fault after the survey.
func (f *timedLeaves) judgeWith(t *testing.T, longRounds int, withFault func(Sample, float64) float64) *Report {
	f.share = f.shareOfUplink
	f.measureUsual(Rounds(len(f.Nodes), 0)...)
	err := Survey(&f.Table, limitOf40(), func(round [][2]int, _ Direction) error {
		f.measureUsual(round)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	f.repeatSlowTestsAlone()
	f.now, f.share = 0, withFault
	r, _ := f.search(t, Search{LongRounds: longRounds}, limitOf40())
	return r
}

func (f *timedLeaves) repeatSlowTestsAlone() {
	f.share = product()
	f.repeatSlowTests(1)
}

func TestSharedLinksHoldNoNodeBack(t *testing.T) {
	for seed := range seedsOf(40) {
		f := newTwoLeaves(seed)
		f.longTest = float64(1 + seed%5)
		if r := f.judgeWith(t, RetestLongRounds, f.shareOfUplink); len(r.Good()) != len(f.Nodes) {
			t.Errorf("seed %d: %+v", seed, r.Findings())
		}
	}
}

func TestSharedLinksHideNoPort(t *testing.T) {
	for name, isSlow := range map[string]func(float64) bool{"from 10 s on": after(10), "at times": spellsFrom(5)} {
		for seed := range seedsOf(20) {
			f := newTwoLeaves(seed)
			r := f.judgeWith(t, 0, slowest(f.shareOfUplink, slowWhen(0.4, port{1, 0}.isEndOf, isSlow)))
			if !slices.Equal(failedAlone(r), []string{"n1"}) || len(r.Good()) != len(f.Nodes)-1 {
				t.Errorf("slow %s, seed %d: %+v", name, seed, r.Findings())
			}
		}
	}
}

func TestSharedLinksThatBecomeSlowDoNotPass(t *testing.T) {
	for seed := range seedsOf(20) {
		for _, seconds := range []float64{65, 3600} {
			f, from := newTwoLeaves(seed), float64(2*seed)
			r := f.judgeWith(t, 0, product(f.shareOfUplink, slowWhen(0.5, f.crosses, between(from, from+seconds))))
			if !r.Found() || len(r.Good()) == len(f.Nodes) || failedAlone(r) != nil {
				t.Errorf("seed %d, %g s: %+v", seed, seconds, r.Findings())
			}
		}
	}
}

func TestSharedLinkDoesNotExplainOneSlowPairOfTwo(t *testing.T) {
	f := newTimedFabric(4, 1, product())
	f.measureUsual(Rounds(4, 0)...)
	slow := Sample{A: 0, B: 1, Value: 24}
	for besideGBps, want := range map[float64][]Sample{28: nil, 29: {slow}} {
		if got := f.newScreen(true).slowestOfRails([]Sample{{A: 2, B: 3, Value: besideGBps}, slow}); !slices.Equal(got, want) {
			t.Errorf("24 GB/s beside %g: %+v stand out", besideGBps, got)
		}
	}
}
