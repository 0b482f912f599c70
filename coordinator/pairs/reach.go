package pairs

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats/straggler"
)

// A slow uplink looks like contention under load, and its nodes can clear each other within their leaf. So contention explains slow
// pairs only as far as fast pairs connect the nodes.

// reach holds the sets of nodes that fast pairs connect on one rail.
type reach struct {
	of      []int   // set of each node
	members [][]int // largest set first
	// slow holds the pairs of nodes that were slow without contention, by their two sets.
	slow map[indexPair][]indexPair
}

// reachByRail returns the reach of each rail.
func (c *contention) reachByRail() []reach {
	edges := make([][][]edge, c.t.Rails)
	for rail := range edges {
		edges[rail] = make([][]edge, len(c.t.Nodes))
	}
	for _, s := range c.t.Bandwidth {
		if s.Direction == Both && !straggler.SharedLink.Slow(s.Value, c.rate[Both]) {
			connect(edges[s.Rail], s.A, s.B, 1)
		}
	}
	rails := sliceutil.Map(edges, func(e [][]edge) reach {
		of, members := connectedSets(e)
		return reach{of, members, map[indexPair][]indexPair{}}
	})
	for _, x := range c.tests {
		if x.direction != Both || x.pairs > c.lightPairs() {
			continue
		}
		for _, s := range x.samples {
			r := rails[s.Rail]
			if sets := pairOf(r.of[s.A], r.of[s.B]); r.separates(s) && !slices.Contains(r.slow[sets], nodesOf(s)) {
				r.slow[sets] = append(r.slow[sets], nodesOf(s))
			}
		}
	}
	return rails
}

// separates reports whether the ends of s are in different sets. A single node is no such set: its own port may be slow.
func (r reach) separates(s Sample) bool {
	a, b := r.of[s.A], r.of[s.B]
	return a != b && len(r.members[a]) > 1 && len(r.members[b]) > 1
}

// areApart reports whether two sets are slow with each other even without contention.
func (r reach) areApart(a, b int) bool { return len(r.slow[pairOf(a, b)]) >= minWitnesses }

// hasGap reports whether any two sets are apart.
func (r reach) hasGap() bool {
	for sets := range r.slow {
		if r.areApart(sets.a, sets.b) {
			return true
		}
	}
	return false
}

// maxReachPasses lets a thousand leaves join in pairs, and each of them fail with two others (our choice).
const maxReachPasses = 10 + 2*minWitnesses

// connectSets measures between the sets without contention, until they have joined or are known to be apart.
func (s *survey) connectSets() error {
	for range maxReachPasses {
		c := s.t.findContention()
		if c == nil || c.slowAlone {
			return nil
		}
		var pairs [][2]int
		for rail := 0; rail < len(c.reach) && pairs == nil; rail++ { // the rails mostly have the same sets
			pairs = s.pairsBetweenSets(c.reach[rail])
		}
		if pairs == nil {
			return nil
		}
		if err := s.measureEachWay(slices.Collect(slices.Chunk(pairs, c.lightPairs()))); err != nil {
			return err
		}
	}
	return nil
}

// pairsBetweenSets takes at most one node of each set, so that no two pairs share the uplink of one.
func (s *survey) pairsBetweenSets(r reach) [][2]int {
	sets := sliceutil.Count(r.members, func(nodes []int) bool { return len(nodes) > 1 })
	anyNode := func(set int) int { return r.members[set][s.rng.IntN(len(r.members[set]))] }
	var pairs [][2]int
	for _, p := range match(s.rng.Perm(sets), func(a, b int) bool { return !r.areApart(a, b) }) {
		pairs = append(pairs, [2]int{anyNode(p[0]), anyNode(p[1])})
	}
	return pairs
}
