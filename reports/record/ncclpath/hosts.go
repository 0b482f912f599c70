package ncclpath

import (
	"maps"
	"slices"
	"strconv"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// maxListLength bounds a list of hosts that each record repeats, in bytes.
const maxListLength = 200

// A Host is what NCCL logged on one host.
type Host struct {
	path   Path
	staged bool // a channel of RDMA with buffers of its own
	Ports  int  // the RDMA ports that NCCL found; 0 if unknown
}

// HostOf returns the host in the effective settings of one node.
func HostOf(effective map[string]string) (h Host) {
	for c := range ParseChannels(effective[record.NCCLTransports]) {
		h.Add(c, effective[record.LibfabricProvider])
	}
	h.Ports, _ = strconv.Atoi(effective[record.NCCLPorts])
	return h
}

// Add records a channel. provider is libfabric's, or "".
func (h *Host) Add(c Channel, provider string) {
	h.path.add(c, provider)
	h.staged = h.staged || c.IsStaged() && !c.Shared && !c.Network.isOnSockets(provider)
}

// IsStaged reports whether the host's RDMA channels copy through host memory, and none uses GPUDirect.
func (h Host) IsStaged() bool { return h.staged && !h.path.GPUDirect }

// Differences returns entries for a record's Effective map, which name the hosts that took a slower path than others. Both
// paths must be in the log: a host that logged nothing does not differ.
func Differences(hosts map[string]Host) map[string]string {
	names, ports := slices.Sorted(maps.Keys(hosts)), usualPorts(hosts)
	found := map[string]string{}
	compare := func(key string, isSlow, isFast func(Host) bool) {
		slow := sliceutil.Filter(names, func(name string) bool { return isSlow(hosts[name]) && !isFast(hosts[name]) })
		if len(slow) > 0 && slices.ContainsFunc(names, func(name string) bool { return isFast(hosts[name]) }) {
			found[key] = textfmt.Sanitize(textfmt.Hostlist(slow), maxListLength)
		}
	}
	compare(record.HostsOnSockets, func(h Host) bool { return h.path.Sockets }, func(h Host) bool { return h.path.RDMA })
	compare(record.HostsWithoutGPUDirect, func(h Host) bool { return h.staged }, func(h Host) bool { return h.path.GPUDirect })
	compare(record.HostsOnSharedMemory,
		func(h Host) bool { return h.path.SharedMemory }, func(h Host) bool { return h.path.Peer && !h.path.SharedMemory })
	compare(record.HostsWithFewerPorts, func(h Host) bool { return h.Ports > 0 && h.path.RDMA }, func(h Host) bool { return h.Ports >= ports })
	return found
}

// usualPorts returns the upper median of the known numbers of ports, so that one host with an extra port flags no other.
func usualPorts(hosts map[string]Host) int {
	var counts []int
	for _, h := range hosts {
		if h.Ports > 0 {
			counts = append(counts, h.Ports)
		}
	}
	if counts == nil {
		return 0
	}
	slices.Sort(counts)
	return counts[len(counts)/2]
}
