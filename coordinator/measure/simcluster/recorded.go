package simcluster

import (
	"math/rand/v2"
	"slices"
	"time"
)

// Recorded is the noise of a Network over time. A nil Trace adds none.
type Recorded struct {
	WithinLeaf, AcrossLeaves *Trace // of pairs
	WithinNode, Collective   *Trace // the latter of groups that span leaves
	Together                 string // which pairs have the same noise at the same time
}

// The values of Recorded.Together. No source shows which is true.
const (
	OnePath    = ""       // only the two directions of a path
	AllRails   = "nodes"  // all rails of two nodes
	LeafToLeaf = "leaves" // all pairs between two leaves of a rail
)

// recordedShare returns the mean share of its rate that the noise leaves to the flow of a pair.
func (s *site) recordedShare(f flow, t *transfer) float64 {
	trace, isAcross := s.Recorded.WithinLeaf, s.LeafOf(f.from) != s.LeafOf(f.to)
	if isAcross {
		trace = s.Recorded.AcrossLeaves
	}
	if trace == nil || t.isCollective {
		return 1
	}
	const firstLeaf = 1000 // above the numbers of the nodes
	switch {
	case s.Recorded.Together == AllRails:
		f.rail = 0
	case s.Recorded.Together == LeafToLeaf && isAcross:
		f.from, f.to = firstLeaf+s.LeafOf(f.from), firstLeaf+s.LeafOf(f.to)
	}
	key := uint64((min(f.from, f.to)*2048+max(f.from, f.to))*64 + f.rail)
	shares, mean := trace.window(s.Seed, key, t.from, t.to), 0.0
	for _, share := range shares {
		mean += share / float64(len(shares))
	}
	return min(mean, maxTraceShare)
}

// recordedShareOfGroup returns the median share over at least ten iterations of so many seconds.
func (s *site) recordedShareOfGroup(nodes []int, seconds float64) float64 {
	trace := s.Recorded.WithinNode
	if slices.ContainsFunc(nodes, func(n int) bool { return s.LeafOf(n) != s.LeafOf(nodes[0]) }) {
		trace = s.Recorded.Collective
	}
	if trace == nil {
		return 1
	}
	key := uint64(1<<40 + nodes[0]*2048 + len(nodes))
	shares := trace.window(s.Seed, key, s.now(), s.now()+max(pairWindow, duration(10*seconds)))
	slices.Sort(shares)
	return min(shares[len(shares)/2], maxTraceShare)
}

// maxTraceShare keeps a port below its line rate.
const maxTraceShare = 1.01

// window returns the shares from one time to another. Each key starts at its own place, and at a new one after each pass.
func (t *Trace) window(seed, key uint64, from, to time.Duration) (shares []float64) {
	length := t.every * float64(len(t.launches))
	pass := uint64(from.Seconds() / length)
	r := rand.NewPCG(seed*0x9e3779b97f4a7c15+key*0xd1342543de82ef95, pass*0x2545f4914f6cdd1d+key)
	r.Uint64()
	at := from.Seconds() + length*float64(r.Uint64()>>11)/(1<<53)
	launch := t.launches[int(at/t.every)%len(t.launches)]
	for i := range max(1, int((to-from).Seconds()/t.step+0.5)) {
		shares = append(shares, launch[(int(at/t.step)+i)%len(launch)])
	}
	return shares
}
