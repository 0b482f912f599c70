package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

func addressOn(iface string, network, node int) cluster.DataAddr {
	return cluster.DataAddr{Iface: iface, Addr: netip.AddrFrom4([4]byte{10, byte(network), 0, byte(node)})}
}

// cutOffNodes answers the trial of NCCL's addresses. The listed nodes neither reach others, nor are they reached.
type cutOffNodes struct {
	nodes  int
	cutOff []int
}

func (n cutOffNodes) Do(_ context.Context, _ string, body func(int) any, _ time.Duration) (all []json.RawMessage, _ error) {
	for node := range n.nodes {
		var reply any = launch.ListenReply{Port: 4000}
		if dial, ok := body(node).(launch.DialBody); ok {
			reply = launch.DialReply{Reached: sliceutil.Filter(dial.To, func(to netip.AddrPort) bool {
				return !slices.Contains(n.cutOff, node) && !slices.Contains(n.cutOff, int(to.Addr().As4()[3]))
			})}
		}
		text, _ := json.Marshal(reply)
		all = append(all, text)
	}
	return all, nil
}

// twoNetworks returns a launch whose workers use bond0, where NCCL would take usb0, and a case on all its nodes.
func twoNetworks(nodes int, change func(node int, r *launch.OpenReply)) (*Bench, Case) {
	b, c := &Bench{req: &Request{}, session: cutOffNodes{nodes: nodes}}, Case{nccl: true, groups: [][]int{nil}}
	for node := range nodes {
		worker := addressOn("bond0", 1, node)
		r := launch.OpenReply{Machine: fmt.Sprint(node),
			Bootstrap: launch.Bootstrap{Worker: worker, Chosen: []cluster.DataAddr{addressOn("usb0", 9, node), worker}}}
		change(node, &r)
		b.opened, b.machines = append(b.opened, r), append(b.machines, r.Machine)
		b.Nodes, c.groups[0] = append(b.Nodes, launch.Node{Host: fmt.Sprint("n", node), Ranks: 1}), append(c.groups[0], node)
	}
	b.bootstrap = newBootstrap(b.opened)
	return b, c
}

func TestInterfaceIsGivenOnAllNodesOrNone(t *testing.T) {
	for name, c := range map[string]struct {
		onLast func(*launch.OpenReply)
		given  string
	}{
		"alike":       {func(*launch.OpenReply) {}, "bond0"},
		"set":         {func(r *launch.OpenReply) { r.Bootstrap.IsSet = true }, ""},
		"no RDMA":     {func(r *launch.OpenReply) { r.Bootstrap.OnRDMA = false }, ""},
		"behind NAT":  {func(r *launch.OpenReply) { r.Bootstrap.Worker = cluster.DataAddr{} }, ""},
		"one machine": {func(r *launch.OpenReply) { r.Machine = "0" }, ""},
	} {
		b, _ := twoNetworks(2, func(node int, r *launch.OpenReply) {
			if r.Bootstrap.OnRDMA = true; node == 1 {
				c.onLast(r)
			}
		})
		if first, last := b.bootstrap.given(0), b.bootstrap.given(1); first != c.given || last != c.given {
			t.Errorf("%s: given %q and %q, want %q", name, first, last, c.given)
		}
		var res record.Result
		logged := map[string]string{ncclenv.SocketIfnameName: "=bond0"}
		b.noteGivenInterface(&res, []launch.PortsReply{{Effective: logged}})
		if isGiven := c.given != ""; (len(res.Notes) == 1) != isGiven || (len(logged) == 0) != isGiven {
			t.Errorf("%s: notes %q, variables %v", name, res.Notes, logged)
		}
	}
}

func TestInterfaceOfNCCLsOwnChoiceIsNotedOnlyWithSockets(t *testing.T) {
	for channel, notes := range map[string]int{"NET/IB/0": 0, "NET/Socket/0": 1} {
		b, _ := twoNetworks(2, func(_ int, r *launch.OpenReply) {
			r.Bootstrap.OnRDMA, r.Bootstrap.Chosen = true, r.Bootstrap.Chosen[1:]
		})
		var res record.Result
		transports := ncclpath.FormatChannels(map[ncclpath.Channel]int{ncclpath.ParseChannel(channel): 2})
		b.noteGivenInterface(&res, []launch.PortsReply{{Effective: map[string]string{record.NCCLTransports: transports}}})
		if len(res.Notes) != notes {
			t.Errorf("%s: notes %q", channel, res.Notes)
		}
	}
}

// failToConnect returns the error of a case in which the last node alone reports a fault.
func failToConnect(t *testing.T, b *Bench, c Case, connect *launch.ConnectFault) (f *launch.Failure, isShared bool) {
	t.Helper()
	if err := b.tryBootstrap(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	f = &launch.Failure{Fault: launch.Fault{Node: len(b.Nodes) - 1, Peer: -1, Connect: connect}, Nodes: b.Nodes, Suspect: -1,
		During: launch.KindCase, TimedOut: connect == nil}
	return f, errors.As(b.explainUnreached(c, f), new(*UnreachedError))
}

// The error of NCCL is the same, whether one node is cut off or all are.
func TestOnlyAFailureOfMostNodesIsShared(t *testing.T) {
	root := addressOn("usb0", 9, 0).Addr
	for nodes := 3; nodes <= 9; nodes++ {
		for _, connect := range []*launch.ConnectFault{{To: root}, {}, nil} { // with the address, without it, and a time-out
			for _, count := range []int{1, nodes - 1, nodes} {
				b, c := twoNetworks(nodes, func(int, *launch.OpenReply) {})
				b.session = cutOffNodes{nodes, c.groups[0][:count]}
				f, isShared := failToConnect(t, b, c, connect)
				namesCure := strings.Contains(f.Text, root.String()) && strings.Contains(f.Remedy, "--iface bond0")
				if isShared != (count > 1) || (f.Suspect == 0) != (count == 1) || !namesCure {
					t.Errorf("%d of %d cut off: shared %t, suspect %d: %v", count, nodes, isShared, f.Suspect, f)
				}
			}
		}
	}
}

// A healthy node must not be suspected because those that try it are cut off.
func TestOnlyNodesThatAreCutOffAreUnreached(t *testing.T) {
	const nodes = 7
	for first := range nodes {
		for second := range first {
			b, c := twoNetworks(nodes, func(int, *launch.OpenReply) {})
			b.session = cutOffNodes{nodes, []int{first, second}}
			f, isShared := failToConnect(t, b, c, nil)
			if isShared || f.Suspect != first && f.Suspect != second {
				t.Errorf("%d and %d cut off: shared %t, suspect %d", first, second, isShared, f.Suspect)
			}
		}
	}
}

func TestAddressOfAllNodesIsASharedFailure(t *testing.T) {
	bmc := addressOn("usb0", 9, 1)
	for place := range 2 { // the second interface carries only data
		b, c := twoNetworks(4, func(_ int, r *launch.OpenReply) {
			r.Bootstrap.Chosen = slices.Insert(r.Bootstrap.Chosen[1:], place, bmc)
		})
		if f, isShared := failToConnect(t, b, c, &launch.ConnectFault{To: bmc.Addr}); !isShared {
			t.Errorf("as interface %d: not shared: %v", place, f)
		}
	}
}

func TestOtherHangsAreNotBlamedOnTheInterface(t *testing.T) {
	reachable, across := twoNetworks(3, func(int, *launch.OpenReply) {})
	cutOff, within := twoNetworks(3, func(int, *launch.OpenReply) {})
	cutOff.bootstrap.unreached, within.groups = []bool{true, true, true}, [][]int{{0}, {1}, {2}}
	for b, c := range map[*Bench]Case{reachable: across, cutOff: within} {
		if f, isShared := failToConnect(t, b, c, nil); isShared || f.Remedy != "" || f.Suspect >= 0 {
			t.Errorf("groups %v: shared %t: %v", c.groups, isShared, f)
		}
	}
}
