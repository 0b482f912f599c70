package nccllog

import (
	"net/netip"
	"strings"

	"busbw/reports/base/lazyregexp"
)

// Address is an interface address that a process announced to its peers.
type Address struct {
	Iface string
	Addr  netip.Addr
}

// SelectInterface is the remedy for an address that has a problem.
const SelectInterface = "select a reachable interface (NCCL_SOCKET_IFNAME, --iface)"

// localBridgePrefixes are the name prefixes of interfaces that have the same address on many machines.
var localBridgePrefixes = []string{"docker", "virbr", "br-", "cni", "podman", "lxcbr", "lxdbr", "flannel", "cali", "weave", "nerdctl"}

// Problem returns why other nodes cannot reach the address, or "" if they can. The interface name matters only for
// host-local bridges: a container's uplink may well be called veth0.
func (a Address) Problem() string {
	ip := a.Addr.Unmap()
	switch {
	case ip.IsLoopback():
		return "a loopback address, which other nodes cannot reach"
	case ip.IsLinkLocalUnicast():
		return "a link-local address, which is not routable and needs an interface name"
	case ip.IsUnspecified():
		return "no address"
	}
	for _, p := range localBridgePrefixes {
		if strings.HasPrefix(a.Iface, p) {
			return "a host-local bridge: every node has this address, so connections never leave the node"
		}
	}
	return ""
}

var (
	interfacesPattern = lazyregexp.New(`NCCL INFO (?:Bootstrap ?: ?Using|NET/Socket ?: ?Using|NET ?: ?Using interface)\s*(.*)$`)
	addressPattern    = lazyregexp.New(`(?:\[\d+\])?([A-Za-z][\w.@-]{0,31}):([0-9a-fA-F:.]+)(?:%[\w.-]+)?<\d+>`)
	loopbackPeer      = lazyregexp.New(`remote=\[?((?:::ffff:)?127(?:\.\d{1,3}){3}|::1)\]?:\d+`)
)

// ParseAddresses returns the addresses that NCCL chose for its bootstrap or its sockets on this line.
func ParseAddresses(line string) (addresses []Address) {
	list := interfacesPattern.FindStringSubmatch(line)
	if list == nil {
		return nil
	}
	for _, m := range addressPattern.FindAllStringSubmatch(list[1], maxKept) {
		if addr, err := netip.ParseAddr(m[2]); err == nil {
			addresses = append(addresses, Address{m[1], addr})
		}
	}
	return addresses
}

// IsBootstrap reports whether a line gives the address of NCCL's bootstrap.
func IsBootstrap(line string) bool { return strings.Contains(line, "NCCL INFO Bootstrap") }

// failedConnect matches the last attempt of a socket to connect (src/misc/socket.cc). Some releases do not name the address.
var failedConnect = lazyregexp.New(`[Cc]onnect to ([0-9a-fA-F:.]+)(?:%[\w.-]+)?<\d+> (?:failed|returned)|` +
	`connect returned .*exceeded|socket\w*Connect: (?:exceeded|[Cc]onnect failed)`)

// FailedConnect reports whether an error of NCCL says that a socket did not connect. to is zero if it names no address.
func FailedConnect(text string) (to netip.Addr, ok bool) {
	m := failedConnect.FindStringSubmatch(text)
	if m == nil {
		return netip.Addr{}, false
	}
	to, _ = netip.ParseAddr(m[1])
	return to, true
}
