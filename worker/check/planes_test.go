package check

import (
	"testing"

	"busbw/rdma"
	"busbw/rdma/naming"
	"busbw/reports/record"
	"busbw/worker/judge"
)

func TestDisabledPortBesideAPlane(t *testing.T) {
	for _, c := range []struct {
		name       string
		gids       []rdma.GID // of the disabled port
		interfaces []string
		spare      bool
	}{
		{"it has no interface", nil, []string{"p0"}, true},
		{"its plane lost the carrier", []rdma.GID{{Netdev: "p1"}}, []string{"p0", "p1"}, false},
		{"its interface is down and has no GIDs", nil, []string{"p0", "p1"}, false},
		{"the interfaces are not visible", nil, nil, false},
	} {
		h := rdma.HCA{Ports: []rdma.Port{{Num: 1, GIDs: c.gids}, {Num: 3, GIDs: []rdma.GID{{Netdev: "p0"}}}}}
		f := judge.PortStates([]judge.Port{
			{Device: "r0", Num: 1, State: 1, Phys: 3, Layer: naming.Ethernet, NoNetdev: hasNoNetdev(h, h.Ports[0], c.interfaces)},
			{Device: "r0", Num: 3, State: rdma.PortActive, Phys: rdma.PhysUp, Layer: naming.Ethernet},
		})[0]
		want := record.Warn
		if c.spare {
			want = record.NA
		}
		if f.Verdict != want {
			t.Errorf("%s: got %v (%s), expected %v", c.name, f.Verdict, f.Got, want)
		}
	}
}
