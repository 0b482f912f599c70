package cluster

import (
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"
)

// Whoever leaves is known to all as having left. Dead members use up memberlist's few transmissions of that news.
func TestDepartureIsNeverADeath(t *testing.T) {
	for _, count := range []int{3, 6, 9} {
		onFakeNetwork(t, func(t *testing.T, n *fakeNetwork) {
			r := rand.New(rand.NewPCG(uint64(count), 0))
			n.workers(count)
			for i := 100; i < 120; i++ {
				n.command(i+100, 1)
				n.kill(i + 100)
				if i%2 == 0 {
					n.command(i, 1)
				} else {
					n.worker(i, 1)
				}
				time.Sleep(time.Duration(r.IntN(3000)) * time.Millisecond)
				id := n.processes[i].Self().ID
				n.stop(i)
				time.Sleep(5 * time.Second)
				for machine, p := range n.processes {
					for _, m := range p.Members() {
						if m.ID == id && m.State != StateLeft {
							t.Errorf("%d workers: gpu%d takes the %s on machine %d for %s", count, machine, m.Role, i, m.State)
						}
					}
				}
			}
		})
	}
}

// No packet makes a member take itself for gone, or adds a member that is not.
func FuzzDeparture(f *testing.F) {
	f.Add([]byte(`{"id":"other","addr":"198.18.0.2:7946","meta":{"v":1,"h":"gpu2","r":"worker","l":true}}`))
	f.Add([]byte(`{"id":"other","meta":{"v":1,"h":"gpu2","r":"worker"}}`))
	f.Add([]byte(`{"id":"self","meta":{"v":1,"l":true}}`))
	f.Fuzz(func(t *testing.T, packet []byte) {
		g := &Gossip{self: Member{ID: "self"}, log: slog.New(slog.DiscardHandler), members: map[string]*memberEntry{}, roster: roster{},
			changed: make(chan struct{})}
		g.NotifyMsg(packet)
		for id, m := range g.members {
			if id == "self" || m.State != StateLeft {
				t.Errorf("member %q is %s", id, m.State)
			}
		}
	})
}
