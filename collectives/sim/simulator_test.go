package sim

import (
	"errors"
	"sync"
	"testing"

	"busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
)

func mustSimulator(t *testing.T, op schedule.Op, s schedule.Schedule, f schedule.Fabric) *Simulator {
	t.Helper()
	x, err := NewSimulator(op, s, f)
	if err != nil {
		t.Fatal(err)
	}
	return x
}

// A program that was recorded at one size and rate gives the result of a walk at all others, to the last bit.
func TestSimulatorEqualsSimulate(t *testing.T) {
	const perNode = 4
	for _, c := range []struct {
		name   string
		nodes  int
		nic    func(int) int
		leaf   func(int) int
		uplink float64
	}{
		{"flat", 3, nil, nil, 0},
		{"shared NICs", 4, func(r int) int { return r / 2 }, nil, 0},
		{"uplinks", 6, nil, func(r int) int { return r / 8 }, 60},
		{"rails with a leaf model", 13, nil, func(r int) int { return r/12*perNode + r%perNode }, 50},
	} {
		ranks := c.nodes * perNode
		byRank := func(of func(int) int) (all []int) {
			for r := 0; of != nil && r < ranks; r++ {
				all = append(all, of(r))
			}
			return all
		}
		base := schedule.Fabric{Intra: schedule.Uniform(1e-6, 200), Cross: schedule.Uniform(5e-6, 40), CombineGBps: 900,
			UplinkGBps: c.uplink, Node: scheduletest.EvenNodes(ranks, perNode), NIC: byRank(c.nic), Leaf: byRank(c.leaf)}
		scheduletest.Each(func(op schedule.Op, name string) {
			s := scheduletest.MustNew(t, op, name, schedule.Params{Ranks: ranks, Nodes: base.Node, Pieces: 5, Channels: 2})
			x := mustSimulator(t, op, s, base)
			var wait sync.WaitGroup
			for i, block := range []int64{1, 100, 640, 1 << 20} { // the small sizes have empty pieces
				f, bytes := base, block*int64(ranks)
				f.Spine = schedule.Uniform(float64(9-i)*1e-6, float64(20+5*i))
				wait.Go(func() {
					want, errWalk := Simulate(op, s, bytes, f)
					for range 2 {
						if _, err := x.Within(bytes, f, 0.999*want); !errors.Is(err, ErrSlower) {
							t.Errorf("%s, %s %s, %d B: error %v below the time", c.name, op, name, bytes, err)
						}
					}
					if got, err := x.Within(bytes, f, want); got != want || err != nil || errWalk != nil {
						t.Errorf("%s, %s %s, %d B: %g s (%v), want %g s (%v)", c.name, op, name, bytes, got, err, want, errWalk)
					}
				})
			}
			wait.Wait()
		})
	}
}
