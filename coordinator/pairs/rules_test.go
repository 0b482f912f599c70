package pairs

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// A standing is what a report means for a node. A higher one is worse.
type standing int

const (
	nodePasses standing = iota
	nodeIsHeld
	nodeFails
)

func (s standing) String() string { return []string{"passed", "held back", "failed"}[s] }

func standingOf(r *Report, node string) standing {
	switch {
	case slices.Contains(r.Good(), node):
		return nodePasses
	case slices.Contains(failedAlone(r), node):
		return nodeFails
	}
	return nodeIsHeld
}

// A timedFault slows a port for some seconds of each period.
type timedFault struct{ share, from, seconds, period float64 }

func randomTimedFault(rng *rand.Rand) timedFault {
	const forever = 1e9
	share, from := 0.1+0.7*rng.Float64(), 40*rng.Float64()
	kinds := []timedFault{
		{share, 0, forever, forever},
		{share, from, forever, forever},
		{share, 0, from, forever},
		{share, from, 1, forever},
		{share, from, 60 * rng.Float64(), forever},
		{share, from, 1 + 7*rng.Float64(), 10 + 30*rng.Float64()},
	}
	return kinds[rng.IntN(len(kinds))]
}

func (f timedFault) on(p port) func(Sample, float64) float64 {
	return slowWhen(f.share, p.isEndOf, func(now float64) bool { return now > f.from && math.Mod(now-f.from, f.period) < f.seconds })
}

func TestSecondFaultOfAPortNeverImprovesItsNode(t *testing.T) {
	seen := map[standing]bool{}
	for seed := range seedsOf(200) {
		rng := rand.New(rand.NewPCG(seed, 13))
		nodes, rails := 2+rng.IntN(9), 1+rng.IntN(3)
		p, a, b := port{rng.IntN(nodes), rng.IntN(rails)}, randomTimedFault(rng), randomTimedFault(rng)
		with := func(fault func(Sample, float64) float64) standing {
			r, _ := judgeOverTime(t, nodes, rails, fault)
			return standingOf(r, fmt.Sprint("n", p.node))
		}
		first, second, both := with(a.on(p)), with(b.on(p)), with(slowest(a.on(p), b.on(p)))
		if both < max(first, second) {
			t.Errorf("seed %d, %d × %d ports: %s with %+v, %s with %+v, but %s with both", seed, nodes, rails, first, a, second, b, both)
		}
		seen[first] = true
	}
	if len(seen) != 3 {
		t.Errorf("the faults give only %v", seen)
	}
}

// Any long test is slow with the same chance, so a larger fabric has more ports with bad luck.
func TestMoreHealthyPortsBringNoMoreFalseAlarms(t *testing.T) {
	const usualRounds, maxAlarms = 3, 1
	for _, size := range []struct{ nodes, rails int }{{6, 1}, {6, 4}, {32, 1}} {
		alarms := 0
		for seed := range seedsOf(15) {
			rng := rand.New(rand.NewPCG(seed, 14))
			f := newTimedFabric(size.nodes, size.rails, slowWhen(0.5, func(Sample) bool { return rng.Float64() < 0.04 }, after(1)))
			r, _ := f.judge(t, usualRounds, limitOf40())
			if len(r.Good()) < size.nodes {
				alarms++
			}
			if failedAlone(r) != nil || len(f.trials) > 2*maxFruitless { // each trial is another chance of an alarm
				t.Errorf("%d × %d ports, seed %d: %v fail after %d trials", size.nodes, size.rails, seed, failedAlone(r), len(f.trials))
			}
		}
		if alarms > maxAlarms {
			t.Errorf("%d × %d ports: %d fabrics hold a node back", size.nodes, size.rails, alarms)
		}
	}
}
