package cluster

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"
)

func TestProbeTellsFirewallFromExit(t *testing.T) {
	t.Parallel()
	secret := newSecret(t)
	own, running, stopping := gossip(t, secret, RoleRun, "c"), gossip(t, secret, RoleWorker, "a"), gossip(t, secret, RoleWorker, "b")
	defer own.Leave()
	defer running.Leave()
	frozen, err := net.Listen("tcp", loopback.String()) // never accepts
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()

	rejected := running.Members()[0] // its job port refuses connections
	suspended, exited, restarted := rejected, rejected, rejected
	suspended.API = netip.MustParseAddrPort(frozen.Addr().String())
	exited.gossipAddr = refusingAddr(t)
	restarted.ID = "its predecessor"
	members := append([]Member{rejected, exited, restarted, stopping.Members()[0]}, slices.Repeat([]Member{suspended}, 1024)...)
	time.AfterFunc(leaveTimeout, func() { stopping.Leave() })

	for i, m := range (&Cluster{gossip: own}).Probe(t.Context(), members) {
		if blocked, dead := i == 0, i >= 1 && i <= 3; m.Blocked != blocked || (m.State == StateDead) != dead {
			t.Errorf("member %d: blocked %t, state %s", i, m.Blocked, m.State)
		}
	}
}
