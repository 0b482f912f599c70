package cluster

import "net/netip"

// maxNCCLInterfaces is NCCL's MAX_IFS.
const maxNCCLInterfaces = 16

// NCCLInterfaces returns the interfaces that NCCL takes for its sockets, given NCCL_SOCKET_IFNAME and NCCL_SOCKET_FAMILY.
// Its ranks meet through the first. Unlike Pick, NCCL ignores routes (ncclFindInterfaces in src/misc/socket.cc).
func NCCLInterfaces(ifs []Interface, names, family string) []DataAddr {
	lists := []string{"ib", "^docker,lo,virbr", "docker", "lo", "virbr"}
	if len(names) > 1 {
		lists = []string{names}
	}
	for _, list := range lists {
		if found := firstAddresses(ifs, list, family); len(found) > 0 {
			return found[:min(len(found), maxNCCLInterfaces)]
		}
	}
	return nil
}

// firstAddresses returns one address of each running interface in a list. As in getifaddrs(3), all of IPv4 come first.
func firstAddresses(ifs []Interface, list, family string) (found []DataAddr) {
	match, _ := parseIfname(list)
	seen := map[string]bool{}
	collect := func(isWanted func(netip.Addr) bool) {
		for _, i := range ifs {
			for _, p := range i.Addrs {
				if i.Running && match(i.Name) && !seen[i.Name] && isWanted(p.Addr()) {
					seen[i.Name] = true
					found = append(found, DataAddr{i.Name, p.Addr()})
				}
			}
		}
	}
	if family != "AF_INET6" {
		collect(netip.Addr.Is4)
	}
	if family != "AF_INET" {
		collect(func(a netip.Addr) bool { return a.Is6() && !a.IsLoopback() })
	}
	return found
}
