package runner

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"syscall"
	"testing"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/rdma"
)

// railWithGID returns port 1 of a device with one GID.
func railWithGID(name, layer, gid, netdev string) rdma.Rail {
	addr := netip.MustParseAddr(gid)
	return rdma.Rail{HCA: rdma.HCA{Name: name},
		Port: rdma.Port{Num: 1, LinkLayer: layer, GIDs: []rdma.GID{{Addr: addr, Raw: addr.As16(), Netdev: netdev}}}}
}

func TestSubnetsOfDataPorts(t *testing.T) {
	for _, c := range []struct{ rule, layer, gid, netdev, want string }{
		{"a router's LID is left out", "InfiniBand", "fec0:102:304:506:708::1", "", "subnet fec0010200000506"},
		{"the interface's network", "Ethernet", "127.0.0.1", "lo", "127.0.0.0/8"},
		{"IPv4 in another namespace", "Ethernet", "127.3.5.200", "nowhere0", "127.3.5.0/24"},
		{"IPv6 in another namespace", "Ethernet", "2001:db8:1:3:8000::1", "nowhere0", "2001:db8:1:3::/64"},
	} {
		rail := railWithGID("mlx5_1", c.layer, c.gid, c.netdev)
		rail.HCA.NUMA = new(1)
		rails := []rdma.Rail{{}, rail} // the first has no GID
		got := describeDataPorts(rails, []rdma.Place{{NUMA: new(0)}, {NUMA: new(1)}}, ncclenv.IB{})
		got[0].Routes = nil // those of this machine
		expectWhole(t, c.rule, got,
			[]launch.DataPort{{Name: "mlx5_1:1", Addr: netip.MustParseAddr(c.gid), Subnet: c.want, Nearness: []int{0, 1}}})
	}
}

// routeMessage returns a unicast route as rtnetlink(7) describes it. Interface 0 is none.
func routeMessage(to string, iface uint32) syscall.NetlinkMessage {
	p := netip.MustParsePrefix(to)
	data := []byte{0: syscall.AF_INET, 1: byte(p.Bits()), 7: syscall.RTN_UNICAST, 11: 0}
	if p.Addr().Is6() {
		data[0] = syscall.AF_INET6
	}
	add := func(kind uint16, value []byte) {
		data, _ = binary.Append(data, binary.NativeEndian, syscall.RtAttr{Len: uint16(4 + len(value)), Type: kind})
		data = append(data, value...)
	}
	if p.Bits() > 0 {
		add(syscall.RTA_DST, p.Addr().AsSlice())
	}
	if iface > 0 {
		add(syscall.RTA_OIF, binary.NativeEndian.AppendUint32(nil, iface))
		add(syscall.RTA_PRIORITY, []byte{9, 9, 9, 9})
	}
	return syscall.NetlinkMessage{Header: syscall.NlMsghdr{Type: syscall.RTM_NEWROUTE}, Data: data}
}

func TestRoutesOfAnInterface(t *testing.T) {
	type table = []syscall.NetlinkMessage
	const lo = 1
	own := routeMessage("127.1.0.0/16", lo)
	local, done, short, invalid := routeMessage("127.2.0.0/16", lo), own, own, routeMessage("127.3.0.0/16", lo)
	local.Data[7], done.Header.Type, short.Data, invalid.Data[1] = syscall.RTN_LOCAL, syscall.NLMSG_DONE, own.Data[:11], 33
	for _, c := range []struct {
		rule   string
		routes table
		want   string
	}{
		{"not those of another interface", table{routeMessage("127.4.0.0/16", 2), own}, "[127.1.0.0/16]"},
		{"default routes, one with several hops", table{routeMessage("0.0.0.0/0", 0), routeMessage("::/0", lo)}, "[0.0.0.0/0 ::/0]"},
		{"only unicast IP routes", table{local, done, short, invalid, own}, "[127.1.0.0/16]"},
	} {
		expectPrinted(t, c.rule, c.want, routesOf(c.routes, "lo"))
	}
	count := func(n int, iface string) int { return len(routesOf(slices.Repeat(table{own}, n), iface)) }
	expectPrinted(t, "at most 64, of a known interface", "64 0 0", count(64, "lo"), count(65, "lo"), count(1, "nowhere0"))
}
