package runner

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"time"

	"busbw/collectives"
	"busbw/collectives/host"
	"busbw/collectives/transport/tcp"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/worker/node"
)

// open listens on the node's data address and describes the node.
func (r *runner) open(b launch.OpenBody) (any, error) {
	if r.listener != nil {
		return nil, errors.New("already open")
	}
	if len(b.Token) != 32 {
		return nil, fmt.Errorf("token of %d bytes: expected 32", len(b.Token))
	}
	addr, err := netip.ParseAddr(r.spec.Nodes[r.spec.Node].Addr)
	if err != nil {
		return nil, fmt.Errorf("data address of node %d: %w", r.spec.Node, err)
	}
	locals := sliceutil.Map(r.ranks, func(k *rank) int { return k.global })
	threads, per := r.env.SocketThreads, r.env.SocketsPerThread
	cfg := tcp.Config{Source: addr, Threads: threads, Sockets: threads * per, Timeout: connectTimeout}
	if len(r.spec.Nodes[r.spec.Node].Rails) > 1 {
		cfg.Via = r.sourceAddr
	}
	local := addr
	if isBehindNAT(addr) {
		local, cfg.Source = netip.IPv4Unspecified(), netip.Addr{} // Go listens for both families
	}
	err = r.spec.Ports.Open(func(port uint16) (err error) {
		r.listener, err = tcp.Listen(netip.AddrPortFrom(local, port), [32]byte(b.Token), locals, cfg)
		return err
	})
	if err != nil {
		return nil, err
	}
	reply := launch.OpenReply{Addr: netip.AddrPortFrom(addr, r.listener.Addr().Port()).String(), Machine: cluster.MachineID(),
		Kernel: cluster.KernelID(""), CPUs: runtime.NumCPU(), Version: r.version, Protocol: cluster.Protocol}
	if err := r.openInterfaces(&reply, addr); err != nil {
		return nil, err
	}
	if reply.LineGBps != nil {
		reply.Narrowed = r.narrowedRate(reply.Iface)
	}
	reply.Faster = r.sparesFor(&reply)
	if b.GPUs {
		reply.GPUs = r.findGPUs()
	} else if b.LinkGPU != nil {
		reply.GPUs = r.findLinkGPU(*b.LinkGPU, b.Rails)
	}
	reply.Files, reply.Inventory, reply.CPUQuota = r.spec.Files, r.inventory(), host.CPUQuota(r.root)
	reply.RDMA, err = r.openOrDescribeRails(b)
	reply.Bootstrap = r.describeBootstrap(addr, len(reply.RDMA.Ports) > 0)
	if r.spec.Diagnose {
		reply.Libraries = r.loadedLibraries()
	}
	return reply, err
}

// connectTimeout limits the connection setup of one case. A peer on a busy machine may start late.
const connectTimeout = 20 * time.Second

// dial connects the rank to the peers that it is not yet connected to.
func (k *rank) dial(ctx context.Context, r *runner, peers []int, addrs []string) (err error) {
	if len(peers) == 0 && k.gpuLink != nil {
		return nil // local staging needs no connection
	}
	var to []tcp.Peer
	for _, p := range peers {
		addr, err := r.addrOf(p, addrs)
		if err != nil {
			return fmt.Errorf("rank %d: data address of rank %d: %w", k.global, p, err)
		}
		to = append(to, tcp.Peer{Rank: p, Addr: addr})
	}
	if k.link != nil {
		return k.link.Connect(ctx, to)
	}
	if k.link, err = tcp.Connect(ctx, r.listener, k.global, to, r.abort); err != nil {
		return err
	}
	if k.gpuLink != nil {
		return k.gpuLink.OverTCP(k.link, r.slotsFor(r.totalRanks()-1).Bytes)
	}
	k.wire = collectives.NewWire(k.link, r.totalRanks())
	return nil
}

// measureLimits measures this machine's memory and loopback bandwidth.
func (r *runner) measureLimits(b launch.LimitsBody) (any, error) {
	reply := launch.LimitsReply{Peer: r.peer}
	if !b.Measure {
		return reply, nil
	}
	if b.Threads < 1 || b.Threads > cluster.MaxRanks || !(b.Seconds > 0) || b.Seconds > 60 {
		return nil, fmt.Errorf("invalid limits request: %d threads for %v s", b.Threads, b.Seconds)
	}
	d := time.Duration(b.Seconds * float64(time.Second))
	if b.GPU {
		rate, how, err := r.gpuBandwidth(d)
		reply.MemoryGBps, reply.MemoryHow = rate, how
		return reply, err
	}
	bytes, d := hostLimitEffort(b.Threads, d)
	mem, err := host.CopyBandwidth(b.Threads, bytes, d)
	if err != nil {
		return nil, fmt.Errorf("memory bandwidth: %w", err)
	}
	reply.MemoryGBps, reply.MemoryHow = &mem.GBps, mem.How
	if !b.Loopback {
		return reply, nil
	}
	addr, err := netip.ParseAddr(r.spec.Nodes[r.spec.Node].Addr)
	if err != nil {
		return nil, err
	}
	loop, err := tcp.MeasureLoopback(addr, d)
	if err != nil {
		return nil, fmt.Errorf("loopback stream: %w", err)
	}
	reply.LoopbackGBps, reply.LoopbackHow = &loop.GBps, loop.How
	return reply, nil
}

// ifaceOf returns the name of the interface that has an address.
func ifaceOf(addr netip.Addr) string {
	ifs, _ := net.Interfaces()
	for _, i := range ifs {
		addrs, _ := i.Addrs()
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().WithZone("") == addr.WithZone("") {
				return i.Name
			}
		}
	}
	return ""
}

// openInterfaces reports the interfaces that the node's sockets use. If there are several, it listens on each.
func (r *runner) openInterfaces(reply *launch.OpenReply, addr netip.Addr) error {
	rails := r.spec.Nodes[r.spec.Node].Rails
	if len(rails) < 2 {
		reply.Iface = ifaceOf(addr)
		reply.LineGBps = node.LineRate(r.root, reply.Iface)
		r.net.watch(reply.Iface)
		if isBehindNAT(addr) { // its speed is not that of the host's NIC
			reply.Iface = onlyInterface()
		}
		return nil
	}
	var names []string
	sum := 0.0
	for _, rail := range rails[:min(len(rails), len(r.ranks))] {
		at := r.listener.Addr()
		if rail.Addr != addr {
			err := r.spec.Ports.Open(func(port uint16) (err error) {
				at, err = r.listener.Also(netip.AddrPortFrom(rail.Addr, port))
				return err
			})
			if err != nil {
				return err
			}
		}
		reply.Addrs, names = append(reply.Addrs, at.String()), append(names, rail.Iface)
		r.net.watch(rail.Iface)
		rate := node.LineRate(r.root, rail.Iface)
		if rate == nil || sum < 0 {
			sum = -1 // one unknown rate makes the sum unknown
			continue
		}
		sum += *rate
	}
	reply.Iface = strings.Join(names, ",")
	if sum > 0 {
		reply.LineGBps = &sum
	}
	return nil
}

// addrOf returns the data address of a rank. The ranks of a node use its addresses round-robin.
func (r *runner) addrOf(rank int, addrs []string) (netip.AddrPort, error) {
	node := launch.NodeOf(r.spec.Nodes, rank)
	own := strings.Split(addrs[node], ",")
	return netip.ParseAddrPort(own[(rank-r.firstOf(node))%len(own)])
}

// sourceAddr returns the local address from which a rank on a multi-homed node connects to a peer. That is the
// rank's own address if both use the same rail. Otherwise the kernel's routes decide, because the two networks may
// not be connected.
func (r *runner) sourceAddr(rank, peer int) netip.Addr {
	node, own := launch.NodeOf(r.spec.Nodes, peer), r.addrCount(r.spec.Node)
	turn := (rank - r.first) % own
	if r.addrCount(node) != own || (peer-r.firstOf(node))%own != turn {
		return netip.Addr{}
	}
	return r.spec.Nodes[r.spec.Node].Rails[turn].Addr
}

// addrCount returns the number of data addresses of a node.
func (r *runner) addrCount(node int) int { return strings.Count(r.addrs[node], ",") + 1 }
