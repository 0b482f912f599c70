package accept

import (
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
)

// Each letter is a node, named after its leaf. The leaf of x is unknown.
func TestSlowdownOfUnevenBlocks(t *testing.T) {
	for _, c := range []struct {
		rule, nodes, want string // of a ring, and of an alltoall
		ratio             float64
	}{
		{"no ratio is stated", "ab", "1 1", 0},
		{"full bisection", "ab", "1 1", 1},
		{"slightly less", "ab", "1.05 1.05", 1.05},
		{"the smaller part decides: 1 of 2 nodes, and 3 of 4 partners", "aaabb", "2 3", 4},
		{"a ring closes", "abbba", "2 3", 4},
		{"enough uplinks for a ring", "aaabbb", "1 1.2", 2},
		{"unknown leaves slow only an alltoall", "xx", "1 4", 4},
		{"only known neighbours cross", "aabx", "2 4", 4},
	} {
		f, nodes := fabric{ratio: c.ratio, leaf: map[string]int{"a": 1, "b": 2}}, strings.Split(c.nodes, "")
		expectThat(t, c.rule, c.want, f.slowdown(schedule.AllGather, nodes), f.slowdown(schedule.AllToAll, nodes))
	}
}

func TestFabricWithoutKnownLeaves(t *testing.T) {
	in := Input{Profile: &profile.Profile{MaxOversubscription: 2}}
	expectThat(t, "no pair tests", "{2 map[]}", in.fabric())
	in.Pairs, in.Table = &pairs.Report{}, &pairs.Table{Nodes: []string{"a"}, Leaf: []string{""}}
	expectThat(t, "no groups", "{2 map[]}", in.fabric())
	in.MaxOversubscription, in.Table.Leaf[0] = 1, "x"
	expectThat(t, "full bisection needs none", "{1 map[]}", in.fabric())
}
