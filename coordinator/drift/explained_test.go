package drift

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// The port of n1 has half its rate in a quarter of its tests. The second fault slows only the collective.
func TestUnsteadyPortExplainsOnlyItsOwnLoss(t *testing.T) {
	for _, c := range []struct {
		second    string
		factor    func(round int) float64
		portUntil int
	}{
		{"none", func(int) float64 { return 1 }, 240},
		{"deeper", func(round int) float64 { return from(round, 0, round%50 == 9, 2.6) }, 240},
		{"milder, but lasting", func(round int) float64 { return from(round, 100, true, 1.3) }, 240},
		{"as deep, but lasting", func(round int) float64 { return from(round, 200, true, 2) }, 240},
		{"as deep, but later", func(round int) float64 { return from(round, 180, round < 200, 2) }, 120},
	} {
		for seed := range uint64(5) {
			r := rand.New(rand.NewPCG(seed, 2))
			s := soak{nodes: 6, rounds: 240, inside: func(int, int) float64 { return 1 }, global: c.factor}
			s.port = func(round, node, rail int) float64 {
				return from(round, 0, node == 1 && rail == 0 && round < c.portUntil && r.IntN(4) == 0, 2)
			}
			want := []string{" ", "n1 mlx5_0:1"}
			if c.second == "none" {
				want = want[1:]
			}
			if got := s.slowParts(); !slices.Equal(got, want) {
				t.Errorf("second fault: %s; seed %d: %q, expected %q", c.second, seed, got, want)
			}
		}
	}
}
