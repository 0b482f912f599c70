package drift

import (
	"cmp"
	"math/rand/v2"
	"slices"
)

// Turns chooses the next pairs to test: the nodes measured least recently, each with the partner that it had least
// recently.
type Turns struct {
	turn  int
	last  map[string]int    // last turn of each node
	count map[string]int    // number of turns of each node
	met   map[[2]string]int // last turn of each pair
}

// NewTurns returns a Turns in which no node has been measured.
func NewTurns() *Turns {
	return &Turns{last: map[string]int{}, count: map[string]int{}, met: map[[2]string]int{}}
}

// Next returns up to limit disjoint pairs, as indexes into free.
func (t *Turns) Next(free []string, limit int) (out [][2]int) {
	t.turn++
	// Neighbors in the list often share a leaf. In that order, the first tests would avoid the uplinks, and later ones would seem slow.
	order := rand.New(rand.NewPCG(0, 0)).Perm(len(free))
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Or(t.last[free[a]]-t.last[free[b]], t.count[free[a]]-t.count[free[b]])
	})
	order = order[:min(2*limit, len(order)-len(order)%2)]
	taken := make([]bool, len(free))
	for _, a := range order {
		if taken[a] {
			continue
		}
		best := -1
		for _, b := range order {
			if b != a && !taken[b] && (best < 0 || t.met[pairKey(free[a], free[b])] < t.met[pairKey(free[a], free[best])]) {
				best = b
			}
		}
		taken[a], taken[best] = true, true
		t.last[free[a]], t.last[free[best]], t.met[pairKey(free[a], free[best])] = t.turn, t.turn, t.turn
		t.count[free[a]]++
		t.count[free[best]]++
		out = append(out, [2]int{a, best})
	}
	return out
}

func pairKey(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }
