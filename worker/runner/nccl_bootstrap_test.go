package runner

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
)

func TestBootstrapOf(t *testing.T) {
	running := func(name string, addrs ...string) cluster.Interface {
		return cluster.Interface{Name: name, Running: true, Addrs: sliceutil.Map(addrs, netip.MustParsePrefix)}
	}
	unplugged := running("ib0", "10.2.0.1/24")
	unplugged.Running = false
	usual := []cluster.Interface{running("lo", "127.0.0.1/8", "10.7.0.1/32"), running("docker0", "172.17.0.1/16"), unplugged,
		running("eno1", "fe80::1/64"), running("usb0", "169.254.3.1/24"), running("bond0", "10.1.0.1/24", "fe80::2/64")}
	worker := cluster.DataAddr{Iface: "bond0", Addr: netip.MustParseAddr("10.1.0.1")}
	for _, c := range []struct {
		conf, chosen           string
		more                   []cluster.Interface
		isSet, noRDMA, noOffer bool
	}{
		{conf: "NCCL_IB_DISABLE=0", chosen: "usb0 bond0 eno1"},
		{more: []cluster.Interface{running("ib1", "fe80::3/64")}, chosen: "ib1"},
		{conf: "NCCL_SOCKET_IFNAME=bond", chosen: "bond0", isSet: true},
		{conf: "NCCL_SOCKET_FAMILY=AF_INET6", chosen: "eno1 bond0", noOffer: true},
		{conf: "NCCL_SOCKET_FAMILY=AF_INET\nNCCL_IB_DISABLE=1", chosen: "usb0 bond0", noRDMA: true},
		{conf: "NCCL_NET=socket", chosen: "usb0 bond0 eno1", noRDMA: true},
	} {
		variables := map[string]string{}
		for _, setting := range strings.Fields(c.conf) {
			name, value, _ := strings.Cut(setting, "=")
			variables[name] = value
		}
		b := bootstrapOf(slices.Concat(usual, c.more), worker, true, func(name string) string { return variables[name] })
		chosen := strings.Join(sliceutil.Map(b.Chosen, func(d cluster.DataAddr) string { return d.Iface }), " ")
		if chosen != c.chosen || b.IsSet != c.isSet || b.OnRDMA == c.noRDMA || (b.Worker == worker) == c.noOffer {
			t.Errorf("%q: chosen %q, set %t, on RDMA %t, worker's %v", c.conf, chosen, b.IsSet, b.OnRDMA, b.Worker)
		}
	}
	for _, iface := range []string{"lo", ""} {
		b := bootstrapOf(usual, cluster.DataAddr{Iface: iface, Addr: netip.MustParseAddr("10.7.0.1")}, false, func(string) string { return "" })
		if b.Worker.Iface != "" || b.OnRDMA {
			t.Errorf("a worker on %q without ports: offers %v, on RDMA %t", iface, b.Worker, b.OnRDMA)
		}
	}
}

func TestTrialReachesAListener(t *testing.T) {
	r, loopback := &runner{}, netip.MustParseAddr("127.0.0.1")
	listener, err := r.listenLikeNCCL(launch.ListenBody{At: cluster.DataAddr{Iface: "lo", Addr: loopback}})
	if err != nil {
		t.Fatal(err)
	}
	defer r.endNCCL()
	to := []netip.AddrPort{netip.AddrPortFrom(loopback, listener.(launch.ListenReply).Port)}
	if reply, err := r.dialLikeNCCL(launch.DialBody{To: to}); err != nil || !slices.Equal(reply.(launch.DialReply).Reached, to) {
		t.Errorf("reply %v, error %v", reply, err)
	}
	if _, err := r.dialLikeNCCL(launch.DialBody{To: slices.Repeat(to, launch.MaxDials+1)}); err == nil {
		t.Error("too many addresses were tried")
	}
}
