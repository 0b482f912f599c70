package sim

import (
	"errors"
	"testing"

	"busbw/collectives/schedule"
)

// walked hides that a schedule runs in rounds.
type walked struct{ schedule.Schedule }

func (w walked) Shape() schedule.Shape {
	shape := w.Schedule.Shape()
	shape.InRounds = false
	return shape
}

func TestRoundsEqualTheWalk(t *testing.T) {
	path := func(alpha, gbps float64) schedule.Path {
		return schedule.Path{{Class: schedule.Class{Alpha: alpha, GBps: gbps}}}
	}
	inRounds := 0
	for _, c := range []struct{ nodes, perNode, pieces, perLeaf int }{
		{1, 2, 1, 0}, {1, 5, 3, 0}, {2, 1, 2, 0}, {2, 6, 6, 0}, {2, 6, 12, 1}, {3, 4, 4, 0}, {5, 3, 7, 2}, {8, 4, 8, 0}, {22, 4, 4, 3},
	} {
		ranks := c.nodes * c.perNode
		f := schedule.Fabric{Intra: path(1e-6, 300), Cross: path(5e-6, 40), Spine: path(7e-6, 30)}
		for r := range ranks {
			f.Node = append(f.Node, r/c.perNode)
			if c.perLeaf > 0 {
				f.Leaf = append(f.Leaf, r/c.perNode/c.perLeaf)
			}
		}
		s, err := schedule.New(schedule.AllReduce, "rails", schedule.Params{Ranks: ranks, Nodes: f.Node, Pieces: c.pieces, Channels: 1})
		if err != nil {
			t.Fatal(err)
		}
		for _, bytes := range []int64{100, 64 * int64(ranks), 1 << 30} { // the small sizes have empty pieces
			for _, f.CombineGBps = range []float64{0, 100} {
				if mustSimulator(t, schedule.AllReduce, s, f).newModel(bytes, f).canRunRounds(s.Shape()) {
					inRounds++
				}
				want, err := Simulate(schedule.AllReduce, walked{s}, bytes, f)
				if err != nil {
					t.Fatal(err)
				}
				if got, err := SimulateWithin(schedule.AllReduce, s, bytes, f, want); got != want || err != nil {
					t.Errorf("%+v, %d B: %g s, %v; the walk takes %g s", c, bytes, got, err, want)
				}
				if _, err := SimulateWithin(schedule.AllReduce, s, bytes, f, 0.999*want); !errors.Is(err, ErrSlower) {
					t.Errorf("%+v, %d B: error %v below the time", c, bytes, err)
				}
			}
		}
	}
	if inRounds < 36 {
		t.Errorf("%d cases ran in rounds, expected at least the 36 with equal blocks", inRounds)
	}
}
