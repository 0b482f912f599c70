package pairs

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestSetsAreApartIfTwoPairsAreSlowWithoutContention(t *testing.T) {
	const sets = "0-1=100 2-3=100 4-5=10;"
	expect := func(rule, samples, want string) {
		r := halvingContention(sets + samples).reach[0]
		expectByRule(t, rule, want, len(r.members), r.hasGap())
	}
	expect("two pairs", "0-2=89.9; 1-3=89.9", "4 true")
	expect("within 10 %", "0-2=89.9; 1-3=90", "3 false")
	expect("one pair twice", "0-2=70; 2-0=70", "4 false")
	expect("under load", "0-2=70 1-3=70; 0-3=70 1-2=70", "4 false")
	expect("a single node", "0-4=70; 1-4=70", "4 false")
	expect("fast in one direction only", "0-2=70; 1-3=70; 0>2=100", "4 true")
}

// At 2:1, a pair across gets half of its rate under load. So only a test without load shows an uplink that allows it more than that.
func TestSlowUplinkAmongOversubscribedOnes(t *testing.T) {
	for seed := range uint64(12) {
		f := newLeafFabric(seed, 24, 1+int(seed%2), 4, 2, seed%3 == 0)
		share, slowLeaf := 0.55+0.3*f.rng.Float64(), f.rng.IntN(len(f.capacity))
		var behind []string
		for n, leaf := range f.leafOf {
			f.leaf = append(f.leaf, fmt.Sprint("L", leaf))
			if leaf == slowLeaf {
				behind = append(behind, f.names[n])
			}
		}
		f.slowUplinks(fmt.Sprint("L", slowLeaf), share)
		r, _ := f.run(t)
		isTheUplink := func(c Culprit) bool {
			return c.Kind == Uplink && c.Verdict == record.Fail && strings.Contains(c.Leaf, "{"+strings.Join(behind, ", ")+"}") &&
				math.Abs(c.GBps/f.level/share-1) < 0.1
		}
		if len(r.Culprits) != 1 || !slices.ContainsFunc(r.Culprits, isTheUplink) {
			t.Errorf("seed %d: the uplink of %v runs at %.1f GB/s, but the culprits are %+v", seed, behind, share*f.level, r.Culprits)
		}
	}
}
