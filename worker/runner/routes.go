package runner

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"

	"busbw/rdma"
	"busbw/reports/hardware/naming"
)

// isolatedNetworks returns the network of each device if the devices are on several networks without routes between
// them. Otherwise it returns nil: as far as this node can see, the rails are connected. A network is an InfiniBand
// subnet prefix or an IP subnet.
func isolatedNetworks(devices []*rdma.Device) []string {
	type on struct {
		iface string
		net   netip.Prefix
	}
	var at []on
	var names []string
	for _, d := range devices {
		if d.Rail.Port.LinkLayer == naming.InfiniBand {
			if d.GID.Raw[4]|d.GID.Raw[5] != 0 {
				return nil // the prefix holds a router's LID, so the subnets are connected
			}
			at, names = append(at, on{}), append(names, fmt.Sprintf("subnet %x", d.GID.Raw[:8]))
			continue
		}
		n := networkAt(d.GID.Netdev, d.GID.Addr)
		if !n.IsValid() {
			return nil
		}
		at, names = append(at, on{d.GID.Netdev, n}), append(names, n.Masked().String())
	}
	several := false
	for i := range at {
		for j := range at {
			if names[i] == names[j] {
				continue
			}
			several = true
			if !at[i].net.IsValid() || !at[j].net.IsValid() {
				continue
			}
			if leads, err := hasRoute(at[i].iface, at[i].net.Addr(), neighborAddr(at[j].net)); leads || err != nil {
				return nil
			}
		}
	}
	if !several {
		return nil
	}
	return names
}

// networkAt returns an interface's address with its prefix length.
func networkAt(iface string, addr netip.Addr) netip.Prefix {
	i, err := net.InterfaceByName(iface)
	if err != nil {
		return netip.Prefix{}
	}
	addrs, _ := i.Addrs()
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Unmap() == addr.Unmap() {
			return p
		}
	}
	return netip.Prefix{}
}

// neighborAddr returns another address in the same subnet.
func neighborAddr(p netip.Prefix) netip.Addr {
	b := p.Addr().AsSlice()
	b[len(b)-1] ^= 1
	a, _ := netip.AddrFromSlice(b)
	return a
}

// hasRoute reports whether the kernel has a route from an address on an interface to another address. It sends no
// packet. Connecting a socket would not do: once it is bound to an interface, Linux treats any unrouted address as
// on-link.
func hasRoute(iface string, from, to netip.Addr) (bool, error) {
	i, err := net.InterfaceByName(iface)
	if err != nil {
		return false, err
	}
	s, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return false, fmt.Errorf("route lookup: %w", err)
	}
	defer unix.Close(s)
	if err := unix.SetsockoptTimeval(s, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Sec: 1}); err != nil {
		return false, fmt.Errorf("route lookup: %w", err)
	}
	if err := unix.Sendto(s, routeRequest(i.Index, from.Unmap(), to.Unmap()), 0,
		&unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return false, fmt.Errorf("route lookup: %w", err)
	}
	b := make([]byte, 8<<10) // enough for one route
	n, _, err := unix.Recvfrom(s, b, 0)
	if err != nil {
		return false, fmt.Errorf("route lookup: %w", err)
	}
	return parseRouteReply(b[:n])
}

// routeRequest builds an RTM_GETROUTE request (rtnetlink(7)). RTM_F_FIB_MATCH excludes routes that the kernel would
// synthesize.
func routeRequest(iface int, from, to netip.Addr) []byte {
	family := byte(unix.AF_INET)
	if to.Is6() {
		family = unix.AF_INET6
	}
	bits := byte(to.BitLen())
	b := make([]byte, unix.SizeofNlMsghdr)
	b = append(b, family, bits, bits, 0, 0, 0, 0, 0)
	b = binary.NativeEndian.AppendUint32(b, unix.RTM_F_FIB_MATCH)
	for _, a := range []struct {
		kind uint16
		data []byte
	}{{unix.RTA_DST, to.AsSlice()}, {unix.RTA_SRC, from.AsSlice()}, {unix.RTA_OIF, binary.NativeEndian.AppendUint32(nil, uint32(iface))}} {
		b = binary.NativeEndian.AppendUint16(b, uint16(unix.SizeofRtAttr+len(a.data))) // all lengths are multiples of 4, so there is no padding
		b = binary.NativeEndian.AppendUint16(b, a.kind)
		b = append(b, a.data...)
	}
	binary.NativeEndian.PutUint32(b, uint32(len(b)))
	binary.NativeEndian.PutUint16(b[4:], unix.RTM_GETROUTE)
	binary.NativeEndian.PutUint16(b[6:], unix.NLM_F_REQUEST)
	return b
}

// parseRouteReply reports whether the reply holds a route.
func parseRouteReply(b []byte) (bool, error) {
	if len(b) < unix.SizeofNlMsghdr+4 {
		return false, fmt.Errorf("route lookup: short reply of %d bytes", len(b))
	}
	switch kind := binary.NativeEndian.Uint16(b[4:]); kind {
	case unix.RTM_NEWROUTE:
		return true, nil
	case unix.NLMSG_ERROR:
		err := syscall.Errno(-int32(binary.NativeEndian.Uint32(b[unix.SizeofNlMsghdr:])))
		if errors.Is(err, unix.ENETUNREACH) || errors.Is(err, unix.EHOSTUNREACH) {
			return false, nil
		}
		return false, fmt.Errorf("route lookup: %w", err)
	default:
		return false, fmt.Errorf("route lookup: unexpected message type %d", kind)
	}
}
