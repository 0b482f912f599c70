package ncclpath

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// HostNetworks holds the network that NCCL chose on each host of one job. Each host chooses alone, and a plugin need not
// understand another one, or NCCL's own network: the job then hangs without a message (NVIDIA/nccl#1634).
type HostNetworks map[string]Network

// Add records a host's first network. Sockets count only if it has no other, because a communicator can ask for them.
func (h HostNetworks) Add(host string, n Network) {
	if earlier := h[host]; earlier == "" || earlier == Socket {
		h[host] = n
	}
}

// Differences returns entries for a record's Effective map, which name the hosts that do not use the most common network.
// It returns nil if there are none.
func (h HostNetworks) Differences() map[string]string {
	hosts := map[Network][]string{}
	for _, host := range slices.Sorted(maps.Keys(h)) {
		hosts[h[host]] = append(hosts[h[host]], host)
	}
	if len(hosts) < 2 {
		return nil
	}
	fallbacks := []Network{IB, Socket} // in NCCL's order; in a tie, the hosts that fell back are named
	networks := slices.SortedFunc(maps.Keys(hosts), func(a, b Network) int {
		return cmp.Or(len(hosts[b])-len(hosts[a]), slices.Index(fallbacks, a)-slices.Index(fallbacks, b), cmp.Compare(a, b))
	})
	usual := networks[0]
	var others, names []string
	for _, n := range networks[1:] {
		others, names = append(others, hosts[n]...), append(names, string(n))
	}
	text := fmt.Sprintf("%s, but %s on %s", textfmt.Some(names), usual, textfmt.Hostlist(hosts[usual]))
	return map[string]string{
		record.HostsOnOtherNetwork: textfmt.Sanitize(textfmt.Hostlist(others), maxListLength),
		record.NetworksOfHosts:     textfmt.Sanitize(text, maxListLength),
	}
}
