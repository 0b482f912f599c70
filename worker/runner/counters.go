package runner

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"busbw/collectives/ncclenv"
	"busbw/collectives/transport"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/record"
	"busbw/worker/node"
	"busbw/worker/nvml"
	"busbw/worker/topo"
)

// A watchedPort is an RDMA port that local ranks use.
type watchedPort struct {
	rail   rdma.Rail
	before rdma.Counters // at the start of the case
}

// openDevices holds all open RDMA devices of the ranks, including those that selectPort has left out.
type openDevices struct {
	mu     sync.Mutex       // held while the heartbeat reads events, so that no device is closed meanwhile
	byRank [][]*rdma.Device // by local rank
}

func (o *openDevices) set(byRank [][]*rdma.Device) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.byRank = byRank
}

func (o *openDevices) get() [][]*rdma.Device {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.byRank
}

// watchPorts starts tracking the events and counters of the open devices.
func (r *runner) watchPorts() {
	var byRank [][]*rdma.Device
	for _, k := range r.ranks {
		byRank = append(byRank, k.queues.devices)
		for _, d := range k.queues.devices {
			r.watchCounters(d.Rail)
		}
	}
	r.opened.set(byRank)
}

// watchCounters starts tracking the counters of ports, which needs no open device.
func (r *runner) watchCounters(rails ...rdma.Rail) {
	for _, rail := range rails {
		if slices.ContainsFunc(r.ports, func(p watchedPort) bool { return p.rail.Equal(rail) }) {
			continue
		}
		r.ports = append(r.ports, watchedPort{rail: rail})
		for _, g := range rail.Port.GIDs {
			r.net.watch(g.Netdev)
		}
	}
}

// readCounters reads the counters of a port. If the port is not open, the run does not need it, and they may be nil.
func (r *runner) readCounters(rail rdma.Rail) (rdma.Counters, error) {
	counters, err := rdma.ReadCounters(r.root, rail.HCA, rail.Port.Num)
	switch {
	case err == nil:
		return counters, nil
	case r.mesh == nil:
		return nil, nil
	}
	return nil, fmt.Errorf("counters of %s: %w", rail, err)
}

// fatalEvent returns a port or device event that ends the run, or nil. It may be called while the ranks are
// running.
func (r *runner) fatalEvent() error {
	r.opened.mu.Lock()
	defer r.opened.mu.Unlock()
	for i, devices := range r.opened.byRank {
		for _, d := range devices {
			if err := d.FatalEvent(); err != nil {
				return &transport.LinkError{Rank: r.first + i, Peer: -1, Link: record.LinkVerbs, Err: err}
			}
		}
	}
	return nil
}

// takeWarnings returns the non-fatal events since the last call, each once. A pending fatal event is the error.
func (r *runner) takeWarnings() ([]string, error) {
	if err := r.fatalEvent(); err != nil {
		return nil, err
	}
	var warnings []string
	for _, d := range slices.Concat(r.opened.get()...) {
		for _, e := range d.TakeWarnings() {
			warnings = append(warnings, e.Error())
		}
	}
	slices.Sort(warnings)
	return slices.Compact(warnings), nil
}

// snapshotCounters reads the counters of ports and GPUs before a case.
func (r *runner) snapshotCounters() (err error) {
	r.gpuCounters.snapshot()
	r.net.snapshot()
	for i := range r.ports {
		if r.ports[i].before, err = r.readCounters(r.ports[i].rail); err != nil {
			return err
		}
	}
	return nil
}

// reportCounters returns the counter changes of ports and GPUs since the snapshot.
func (r *runner) reportCounters() (reply launch.PortsReply, err error) {
	if reply.Moved, reply.Sent, err = r.gpuCounters.changes(); err != nil {
		reply.Unread = err.Error()
	}
	reply.Moved = append(reply.Moved, r.net.changes()...)
	traffic := r.takeTraffic()
	reply.LinkBytes, reply.StagedBytes = traffic.Bytes, traffic.Staged
	reply.Effective = r.gpuLaunchMode()
	if r.onNCCL.Load() && r.children.Load() == nil {
		reply.Effective, reply.Cost = r.ncclEffective(), r.worstCost((*rank).reportCost)
		reply.Sockets = r.nccl.log.socketInterfaces(r.root, reply.Effective)
		reply.Sockets.Narrowed = r.narrowedRate(reply.Sockets.Names)
	}
	reply.Warnings = r.congestion.takeWarnings()
	events, err := r.takeWarnings()
	if reply.Warnings = append(reply.Warnings, events...); err != nil {
		return reply, err
	}
	for _, p := range r.ports {
		after, err := r.readCounters(p.rail)
		if err != nil {
			return reply, err
		}
		for _, d := range p.before.Changed(after) {
			reply.Moved = append(reply.Moved, launch.CounterChange{Device: p.rail.String(), Name: d.Name, Add: d.Add, Saturated: d.Saturated})
		}
	}
	return reply, nil
}

// gpuCounters tracks the counters of the GPUs that hold the ranks' buffers.
type gpuCounters struct {
	read       func() (map[string]map[string]uint64, error) // keyed like "GPU3"; nil without NVML
	nvlinkGBps map[string]float64                           // NVLink capacity per GPU and direction; 0 if unknown
	before     map[string]map[string]uint64                 // at the start of the case
	marked     map[string]map[string]uint64                 // at the start of timing
	since      time.Time
	failed     error // first failed reading since the snapshot
}

// watchGPUs takes the PCI address of each rank's GPU, and whether the GPUs have peer access. It derives the
// interconnect's bandwidth limit and starts tracking NVML's counters, as far as either is available.
func (r *runner) watchGPUs(addresses []string, direct bool) {
	found := r.readGPUs()
	r.describeGPUs(&node.Node{Root: r.root, GPUs: found.all}, addresses, direct)
	if found.nvml != nil && r.gpuCounters != nil {
		r.gpuCounters.read = found.nvml.Counters
	}
}

// gpuInventory lists all GPUs of the node.
type gpuInventory struct {
	nvml          *nvml.Driver // open until the process exits; nil if unavailable
	all           []record.GPU
	whyIncomplete string
}

// readGPUs queries the driver only once, because eight GPUs with their NVLinks take over a thousand calls.
func (r *runner) readGPUs() *gpuInventory {
	if r.nodeGPUs == nil {
		d, all, why := node.OpenLocalGPUs(r.root)
		r.nodeGPUs = &gpuInventory{d, all, why}
	}
	return r.nodeGPUs
}

// describeGPUs is watchGPUs for a node that has already been read.
func (r *runner) describeGPUs(n *node.Node, addresses []string, direct bool) {
	c := &gpuCounters{nvlinkGBps: map[string]float64{}}
	var mine []int
	for _, a := range addresses {
		i := slices.IndexFunc(n.GPUs, func(g record.GPU) bool { return g.PCI == a })
		if i < 0 {
			return
		}
		if !slices.Contains(mine, i) {
			mine = append(mine, i)
		}
		c.nvlinkGBps[fmt.Sprintf("GPU%d", n.GPUs[i].Index)] = topo.NVLinkBandwidth(n.GPUs[i])
	}
	r.gpuCounters = c
	t := n.TopologyWith(map[string]string{ncclenv.TopoFileName: r.spec.Variables()[ncclenv.TopoFileName]})
	if !direct {
		t.Bonds = nil // data goes through host memory, over PCIe
	}
	if len(mine) < len(addresses) {
		return // ranks that share a GPU need no link
	}
	if name, gbps, how, ok := topo.PeerBandwidth(t, mine); ok {
		r.peer = &launch.PeerLink{Name: name, GBps: gbps, How: how}
	}
}

// snapshot reads the counters before a case. If the driver fails, changes returns the error.
func (c *gpuCounters) snapshot() {
	if c != nil && c.read != nil {
		c.before, c.failed = c.read()
		c.marked = nil
	}
}

// mark reads the counters at the start of timing.
func (c *gpuCounters) mark() {
	if c != nil && c.read != nil {
		var err error
		c.marked, err = c.read()
		c.failed = cmp.Or(c.failed, err)
		c.since = time.Now()
	}
}

// changes returns the counter changes since the snapshot, and the NVLink traffic since the mark. An error means
// that they are unknown.
func (c *gpuCounters) changes() (moved []launch.CounterChange, sent []launch.NVLinkTraffic, err error) {
	if c == nil || c.read == nil {
		return nil, nil, nil
	}
	took := time.Since(c.since).Seconds()
	after, err := c.read()
	if err = cmp.Or(c.failed, err); err != nil {
		return nil, nil, err
	}
	for _, g := range slices.Sorted(maps.Keys(c.nvlinkGBps)) {
		for _, d := range rdma.Counters(c.before[g]).Changed(after[g]) {
			moved = append(moved, launch.CounterChange{Device: g, Name: d.Name, Add: d.Add, Saturated: d.Saturated})
		}
		const tx = "nvlink_tx_bytes"
		was, ok1 := c.marked[g][tx]
		is, ok2 := after[g][tx]
		if ok1 && ok2 && is >= was && took > 0 {
			sent = append(sent, launch.NVLinkTraffic{Device: g, Bytes: is - was, Seconds: took, Carries: c.nvlinkGBps[g]})
		}
	}
	return moved, sent, nil
}

// netCounters tracks the counters of the interfaces that carry a launch's data, and TCP retransmits.
type netCounters struct {
	names             []string                                 // interfaces
	read              func(name string) (rdma.Counters, error) // nil disables tracking
	retransmits       func() uint64
	before            map[string]rdma.Counters
	retransmitsBefore uint64
}

// watch adds an interface.
func (c *netCounters) watch(name string) {
	if c.read != nil && name != "" && name != "lo" && !slices.Contains(c.names, name) {
		c.names = append(c.names, name)
	}
}

// snapshot reads the counters before a case. Counters that are missing or not readable by this user are left out.
func (c *netCounters) snapshot() {
	c.before = map[string]rdma.Counters{}
	for _, n := range c.names {
		if got, err := c.read(n); err == nil {
			c.before[n] = got
		}
	}
	if len(c.names) > 0 {
		c.retransmitsBefore = c.retransmits()
	}
}

// changes returns the counter changes since the snapshot.
func (c *netCounters) changes() (out []launch.CounterChange) {
	for _, n := range slices.Sorted(maps.Keys(c.before)) {
		after, err := c.read(n)
		if err != nil {
			continue
		}
		for _, d := range c.before[n].Changed(after) {
			out = append(out, launch.CounterChange{Device: n, Name: d.Name, Add: d.Add})
		}
	}
	if len(c.names) == 0 {
		return out
	}
	if now := c.retransmits(); now > c.retransmitsBefore { // the total drops when connections close
		out = append(out, launch.CounterChange{Device: "TCP", Name: record.CounterTCPRetransmits, Add: now - c.retransmitsBefore})
	}
	return out
}

// totalRetransmits returns the segments that this process's TCP connections have retransmitted.
func totalRetransmits() (n uint64) {
	for _, r := range tcpRetransmits() {
		n += r.Retransmitted
	}
	return n
}

// maxReportedPeers limits the connections that a heartbeat reports.
const maxReportedPeers = 256

// stalledTimeouts is the number of retransmission time-outs in a row after which a connection counts as stalled. They double from
// Linux's minimum of 0.2 s, so these take 3 s.
const stalledTimeouts = 4

// socketAddr returns the IP address of a socket's end. It is invalid after an error.
func socketAddr(at unix.Sockaddr, _ error) netip.Addr {
	switch a := at.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrFrom4(a.Addr)
	case *unix.SockaddrInet6:
		return netip.AddrFrom16(a.Addr).Unmap()
	}
	return netip.Addr{}
}

// tcpRetransmits returns the segments that this process's TCP connections have sent and retransmitted, by peer
// address (tcp(7), TCP_INFO). Peers with the most retransmits come first.
func tcpRetransmits() []launch.Retransmits {
	fds, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return nil
	}
	type ends struct{ local, peer netip.Addr }
	by := map[ends]*launch.Retransmits{}
	for _, f := range fds {
		fd, err := strconv.Atoi(f.Name())
		if err != nil {
			continue
		}
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil || info.Segs_out == 0 {
			continue // not a TCP connection
		}
		key := ends{socketAddr(unix.Getsockname(fd)), socketAddr(unix.Getpeername(fd))}
		if !key.peer.IsValid() || key.peer.IsLoopback() {
			continue
		}
		if by[key] == nil {
			by[key] = &launch.Retransmits{Local: key.local, Peer: key.peer}
		}
		r := by[key]
		r.Bytes += info.Bytes_acked
		r.Segments += uint64(info.Segs_out)
		r.Retransmitted += uint64(info.Total_retrans)
		r.Spurious += uint64(info.Dsack_dups)
		r.Stalled = r.Stalled || info.Retransmits >= stalledTimeouts
	}
	var all []launch.Retransmits
	for _, r := range by {
		all = append(all, *r)
	}
	slices.SortFunc(all, func(a, b launch.Retransmits) int {
		return cmp.Or(cmp.Compare(b.Retransmitted, a.Retransmitted), a.Peer.Compare(b.Peer))
	})
	return all[:min(len(all), maxReportedPeers)]
}
