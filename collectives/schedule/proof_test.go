package schedule_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	. "busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
	"busbw/collectives/sim"
)

// TestSchedulesAreProved checks every algorithm for all rank counts up to 64, with several pieces, channels and
// roots.
// With -short it checks all counts up to 13, and those around 16 and 32.
func TestSchedulesAreProved(t *testing.T) {
	scheduletest.Each(func(op Op, name string) {
		t.Run(fmt.Sprint(op, "/", name), func(t *testing.T) {
			t.Parallel()
			for n := 1; n <= 64; n++ {
				if testing.Short() && n > 13 && !slices.Contains([]int{16, 17, 31, 32}, n) {
					continue
				}
				cuts := []struct{ pieces, channels int }{{1, 1}, {2, 1}, {3, 2}, {4, 4}, {7, 3}}
				if op == AllToAll && n > 24 {
					cuts = cuts[:1] // n³ steps
				}
				for _, cut := range cuts {
					roots := []int{0}
					if op.Rooted() {
						roots = append(roots, n/2, n-1)
					}
					for _, root := range roots {
						p := Params{Ranks: n, Root: root, Pieces: cut.pieces, Channels: cut.channels}
						prove(t, op, name, p)
						if g := 1 + n/cut.pieces%5; scheduletest.UsesNodes(name) && n%g == 0 {
							p.Nodes = scheduletest.EvenNodes(n, g)
							prove(t, op, name, p)
						}
					}
				}
			}
		})
	})
}

// Rings, trees and chains on any set of rails are proved, and load the NICs of these rails equally and no others.
func TestRailSchedules(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	scheduletest.Each(func(op Op, name string) {
		if !slices.Contains([]string{"ring", "tree", "chain"}, name) {
			return
		}
		for range 50 {
			nodes, perNode := 2+rng.IntN(6), 2+rng.IntN(7)
			p := Params{Ranks: nodes * perNode, Nodes: scheduletest.EvenNodes(nodes*perNode, perNode), Channels: 1}
			p.Rails = rng.Perm(perNode)[:2+rng.IntN(perNode-1)]
			p.Root, p.Pieces = rng.IntN(p.Ranks), 1+rng.IntN(24)
			prove(t, op, name, p)

			p.Pieces = len(p.Rails) * (1 + rng.IntN(3))
			l := Layout{Nodes: nodes, PerNode: perNode, Rails: len(p.Rails)}
			checkRailLoads(t, scheduletest.MustNew(t, op, name, p), l, l.IsRailLocal(op, name))

			rng.Shuffle(p.Ranks, func(i, j int) { p.Nodes[i], p.Nodes[j] = p.Nodes[j], p.Nodes[i] })
			prove(t, op, name, p)

			p.Nodes[0] = nodes // unequal nodes use one NIC
			if s := scheduletest.MustNew(t, op, name, p); s.Shape().Rails > 1 {
				t.Fatalf("%s %s %+v: shape %+v", op, name, p, s.Shape())
			}
		}
	})
}

// A step receives only what its peer has sent in an earlier batch, so a batch can run as one step.
func TestBatchesWaitOnlyForEarlierOnes(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for range 200 {
		nodes, perNode := 1+rng.IntN(3), 2+rng.IntN(4)
		p := Params{Ranks: nodes * perNode, Nodes: scheduletest.EvenNodes(nodes*perNode, perNode), Pieces: 1 + rng.IntN(12)}
		p.Rails, p.Channels = rng.Perm(perNode)[:1+rng.IntN(perNode)], 1+rng.IntN(2)
		op := []Op{AllReduce, AllGather, ReduceScatter}[rng.IntN(3)]
		s := scheduletest.MustNew(t, op, "ring", p)
		sent := map[[2]int][]int{} // by sender and receiver: the batch of each send
		for rank := range p.Ranks {
			for i := range s.Len(rank) {
				if st := s.Step(rank, i); st.Kind == Send {
					sent[[2]int{rank, int(st.Peer)}] = append(sent[[2]int{rank, int(st.Peer)}], s.(Batched).Batch(i))
				}
			}
		}
		for rank := range p.Ranks {
			for i := range s.Len(rank) {
				st, batch := s.Step(rank, i), s.(Batched).Batch(i)
				if i > 0 && batch < s.(Batched).Batch(i-1) {
					t.Fatalf("%s %+v: step %d goes back to batch %d", op, p, i, batch)
				}
				if from := [2]int{int(st.Peer), rank}; st.Kind != Send {
					if sent[from][0] >= batch {
						t.Fatalf("%s %+v: step %d of rank %d, in batch %d, waits for batch %d", op, p, i, rank, batch, sent[from][0])
					}
					sent[from] = sent[from][1:]
				}
			}
		}
	}
}

func checkRailLoads(t *testing.T, s Schedule, l Layout, railLocal bool) {
	t.Helper()
	for node := range l.Nodes {
		var loads []int
		for rank := node * l.PerNode; rank < (node+1)*l.PerNode; rank++ {
			sent := 0
			for i := range s.Len(rank) {
				if st := s.Step(rank, i); st.Kind == Send && int(st.Peer)/l.PerNode != node {
					sent++
					if railLocal && int(st.Peer)%l.PerNode != rank%l.PerNode {
						t.Fatalf("%+v: rank %d sends to rank %d of another rail", l, rank, st.Peer)
					}
				}
			}
			if sent > 0 {
				loads = append(loads, sent)
			}
		}
		if len(loads) > 0 && (len(loads) != l.Rails || slices.Min(loads) != slices.Max(loads)) {
			t.Fatalf("%+v: the ranks of node %d send %v chunks", l, node, loads)
		}
	}
}

func prove(t *testing.T, op Op, name string, p Params) {
	t.Helper()
	s := scheduletest.MustNew(t, op, name, p)
	if err := sim.Check(op, s, p.Root); err != nil {
		t.Fatalf("%s %s %+v: %v", op, name, p, err)
	}
	shape := s.Shape()
	if shape.Ranks != p.Ranks || shape.Pieces != p.Pieces || shape.Channels != p.Channels {
		t.Fatalf("%s %s %+v: shape %+v", op, name, p, shape)
	}
	if p.Ranks == 1 && s.Len(0) != 0 {
		t.Fatalf("%s %s: one rank has %d steps", op, name, s.Len(0))
	}
}

// TestRandomSchedulesAreProved checks random parameters with up to 600 ranks.
func TestRandomSchedulesAreProved(t *testing.T) {
	if testing.Short() {
		t.Skip("hundreds of large schedules: not in -short")
	}
	rng := rand.New(rand.NewPCG(1, 2))
	scheduletest.Each(func(op Op, name string) {
		for range 6 {
			limit := 600
			if op == AllToAll {
				limit = 100
			}
			p := Params{Ranks: 1 + rng.IntN(limit), Pieces: 1 + rng.IntN(3)}
			if name == "oneshot" || name == "direct" && !op.Rooted() {
				p.Ranks = 1 + p.Ranks/2
			}
			p.Root = rng.IntN(p.Ranks)
			p.Channels = 1 + rng.IntN(p.Pieces)
			if g := 1 + rng.IntN(8); scheduletest.UsesNodes(name) {
				p.Ranks = (p.Ranks + g - 1) / g * g
				p.Nodes = scheduletest.EvenNodes(p.Ranks, g)
				if op != AllToAll { // alltoall needs ranks numbered node by node
					rng.Shuffle(p.Ranks, func(i, j int) { p.Nodes[i], p.Nodes[j] = p.Nodes[j], p.Nodes[i] })
				}
			}
			prove(t, op, name, p)
		}
	})
}
