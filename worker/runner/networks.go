package runner

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/hardware/naming"
)

// describeDataPorts tells the coordinator on which network each port is, and how near to each rank.
func describeDataPorts(rails []rdma.Rail, at []rdma.Place, s ncclenv.IB) (ports []launch.DataPort) {
	var table []syscall.NetlinkMessage
	if slices.ContainsFunc(rails, func(r rdma.Rail) bool { return r.Port.LinkLayer == naming.Ethernet }) {
		table = readRoutes()
	}
	for _, rail := range rails {
		gid, err := rdma.PickGID(rail.HCA.Name, rail.Port, s)
		if err != nil {
			continue // it cannot be opened
		}
		port := launch.DataPort{Name: rail.String(), Addr: gid.Addr}
		for _, place := range at {
			port.Nearness = append(port.Nearness, rdma.Affinity(rail, place))
		}
		switch subnet := networkAt(gid.Netdev, gid.Addr); {
		case rail.Port.LinkLayer == naming.InfiniBand: // bytes 4 and 5 are the LID of a router, which differs between leaves
			port.Subnet = fmt.Sprintf("subnet %x", slices.Concat(gid.Raw[:4], []byte{0, 0}, gid.Raw[6:8]))
		case subnet.IsValid():
			port.Subnet, port.Routes = subnet.Masked().String(), routesOf(table, gid.Netdev)
		case gid.Addr.Is4(): // in another network namespace; without routes, a wrong guess refuses nothing
			port.Subnet = netip.PrefixFrom(gid.Addr, 24).Masked().String()
		default:
			port.Subnet = netip.PrefixFrom(gid.Addr, 64).Masked().String()
		}
		ports = append(ports, port)
	}
	return ports
}

// readRoutes returns the routes of all tables (rtnetlink(7)), or nil if they cannot be read.
func readRoutes() []syscall.NetlinkMessage {
	dump, err := syscall.NetlinkRIB(syscall.RTM_GETROUTE, syscall.AF_UNSPEC)
	if err != nil {
		return nil
	}
	table, _ := syscall.ParseNetlinkMessage(dump) // nil on failure
	return table
}

// maxRoutes bounds the routes that a port reports. One with more is on a routed fabric.
const maxRoutes = 64

// routesOf returns the destinations that an interface may lead to, or nil if they are not known. A route with several
// next hops names no interface, and counts for all.
func routesOf(table []syscall.NetlinkMessage, name string) (routes []netip.Prefix) {
	iface, err := net.InterfaceByName(name)
	if err != nil {
		return nil
	}
	const family, prefixBits, kind = 0, 1, 7 // offsets in struct rtmsg
	for _, m := range table {
		if m.Header.Type != syscall.RTM_NEWROUTE || len(m.Data) < syscall.SizeofRtMsg || m.Data[kind] != syscall.RTN_UNICAST {
			continue
		}
		attributes, err := syscall.ParseNetlinkRouteAttr(&m)
		if err != nil {
			return nil
		}
		to, own := netip.IPv4Unspecified(), true
		if m.Data[family] != syscall.AF_INET {
			to = netip.IPv6Unspecified()
		}
		for _, a := range attributes {
			switch {
			case a.Attr.Type == syscall.RTA_DST:
				to, _ = netip.AddrFromSlice(a.Value) // invalid for families other than IP
			case a.Attr.Type == syscall.RTA_OIF && len(a.Value) == 4:
				own = int(binary.NativeEndian.Uint32(a.Value)) == iface.Index
			}
		}
		if p := netip.PrefixFrom(to, int(m.Data[prefixBits])); own && p.IsValid() {
			routes = append(routes, p)
		}
	}
	if len(routes) > maxRoutes {
		return nil
	}
	return routes
}
