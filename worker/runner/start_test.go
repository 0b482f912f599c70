package runner

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"busbw/collectives"
	"busbw/collectives/transport/tcp"
	"busbw/coordinator/launch"
)

// The test is rank 0, with a clock of its own. The runner has rank 2 on machine b. Package collectives tests the precision.
func TestClocksAreComparedOnlyBetweenMachines(t *testing.T) {
	for machine, ahead := range map[string]time.Duration{"a": 5 * time.Hour, "b": 0} {
		r, apart := secondNode(t, 1, false), machine != "b"
		stuck := time.AfterFunc(time.Minute, func() { r.abort.Set(errors.New("only one rank compares clocks")) })
		defer stuck.Stop()
		listener, err := tcp.Listen(netip.MustParseAddrPort("127.0.0.1:0"), [32]byte{}, []int{0}, tcp.Config{})
		must(t, err)
		defer listener.Close()
		var link *tcp.Link
		done := make(chan error, 1)
		go func() {
			var err error
			link, err = tcp.Connect(t.Context(), listener, 0, []tcp.Peer{{Rank: 2, Addr: r.listener.Addr()}}, r.abort)
			done <- err
		}()
		b := groupsBody(r, []int{0, 2})
		b.Addrs, b.Machines = []string{listener.Addr().String(), r.listener.Addr().String()}, []string{machine, "b"}
		replyTo[launch.CaseReply](t, r, launch.KindCase, b)
		must(t, <-done)
		defer link.Close()
		first, err := collectives.NewRank(collectives.Team{Global: []int{0, 2}, Node: []int{0, 1}}, nil, collectives.NewWire(link, 3), r.abort)
		must(t, err)
		first.KeepTime(func() time.Duration { return machineClock() + ahead }, apart)

		began := machineClock()
		var there time.Duration
		go func() {
			var err error
			there, _, err = first.StartTogether(-1)
			done <- err
		}()
		here, _, err := r.ranks[0].exec.StartTogether(-1)
		must(t, errors.Join(err, <-done))
		var tolerance time.Duration
		if apart {
			tolerance = (machineClock() - began) / 16 // half of the fastest of eight round trips
		}
		if off := there - ahead - here; off.Abs() > tolerance {
			t.Errorf("rank 0 on machine %s: the starts differ by %v, want at most %v", machine, off, tolerance)
		}
	}
}
