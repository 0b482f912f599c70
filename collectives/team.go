package collectives

import (
	"fmt"
	"slices"

	"busbw/collectives/schedule"
)

// Team is a group of ranks that run collectives together, as seen by one member. Team ranks are 0 … n-1. Links
// and hubs use global ranks.
type Team struct {
	Global []int // global rank of each member; all distinct
	// Node identifies the process of each member, by arbitrary numbers. Members with equal numbers communicate
	// through memory, and all others over links. nil means a single process.
	Node []int
	Me   int // this member's team rank
}

func (t Team) validate() error {
	n := len(t.Global)
	if n == 0 || t.Me < 0 || t.Me >= n {
		return fmt.Errorf("team: member %d of %d does not exist", t.Me, n)
	}
	if t.Node != nil && len(t.Node) != n {
		return fmt.Errorf("team: %d members but nodes for %d", n, len(t.Node))
	}
	sorted := slices.Sorted(slices.Values(t.Global))
	for i, g := range sorted {
		if g < 0 {
			return fmt.Errorf("team: global rank %d is negative", g)
		}
		if i > 0 && g == sorted[i-1] {
			return fmt.Errorf("team: global rank %d appears twice", g)
		}
	}
	return nil
}

// sameProcess reports whether members a and b are in the same process.
func (t Team) sameProcess(a, b int) bool { return t.Node == nil || t.Node[a] == t.Node[b] }

// Apart reports whether any member is in another process.
func (t Team) Apart() bool { return len(t.locals(t.Me)) < len(t.Global) }

// Together reports whether another member is in this process.
func (t Team) Together() bool { return len(t.locals(t.Me)) > 1 }

// locals returns the members in rank's process, including rank, in order.
func (t Team) locals(rank int) []int {
	var out []int
	for q := range t.Global {
		if t.sameProcess(rank, q) {
			out = append(out, q)
		}
	}
	return out
}

// leaders returns the first member of each process, in order.
func (t Team) leaders() []int {
	var out []int
	seen := make(map[int]bool, len(t.Global))
	for q := range t.Global {
		node := 0
		if t.Node != nil {
			node = t.Node[q]
		}
		if !seen[node] {
			seen[node] = true
			out = append(out, q)
		}
	}
	return out
}

// Peers returns the global ranks to which t.Me needs a connection to run s and barriers. s may be nil. The relation
// is symmetric: b is a peer of a exactly if a is a peer of b.
func (t Team) Peers(s schedule.Schedule) []int {
	var peers []int
	seen := make([]bool, len(t.Global))
	add := func(q int) {
		if !seen[q] && !t.sameProcess(t.Me, q) {
			seen[q] = true
			peers = append(peers, t.Global[q])
		}
	}
	if s != nil {
		for i := range s.Len(t.Me) {
			add(int(s.Step(t.Me, i).Peer))
		}
	}
	if leaders := t.leaders(); slices.Contains(leaders, t.Me) {
		me := slices.Index(leaders, t.Me)
		for d := 1; d < len(leaders); d *= 2 {
			add(leaders[(me+d)%len(leaders)])
			add(leaders[(me-d+len(leaders))%len(leaders)])
		}
	}
	slices.Sort(peers)
	return peers
}
