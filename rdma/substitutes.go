package rdma

import "slices"

// Substitutes returns, for each rank, the inactive data port in whose place it uses its rail, or "". used holds the one rail
// of each rank. A substitute is another rank's port, or is farther from the rank's GPU, so its bandwidth says nothing
// about either port.
func Substitutes(ports NodePorts, used []Rail, at []Place) []string {
	out := make([]string, len(used))
	isDown := func(r Rail) bool { return r.Port.State != PortActive && r.Port.LinkLayer == used[0].Port.LinkLayer }
	down := keep(ports.Data, isDown)
	all := keep(ports.Data, func(r Rail) bool { return isDown(r) || slices.ContainsFunc(used, r.Equal) })
	if len(down) == 0 || len(used) > len(all) { // with more ranks than ports, sharing is normal
		return out
	}
	own := AssignRails(all, at)
	isShared := func(rank int) bool {
		for other := range used {
			if other != rank && out[other] == "" && used[other].Equal(used[rank]) {
				return true
			}
		}
		return false
	}
	for _, port := range down {
		var ranks []int
		for rank, p := range at {
			gain := Affinity(port, p) - Affinity(used[rank], p)
			isNearer, isAsNear := gain > 0 && sharesRootPort(port, p), gain >= 0 && isShared(rank)
			if out[rank] == "" && (isNearer || isAsNear) {
				ranks = append(ranks, rank)
			}
		}
		if len(ranks) == 0 {
			continue
		}
		i := slices.IndexFunc(ranks, func(rank int) bool { return own[rank].Equal(port) })
		if i < 0 {
			i = len(ranks) - 1 // ports are assigned in order, so the last rank got the used one
		}
		out[ranks[i]] = port.String()
	}
	return out
}
