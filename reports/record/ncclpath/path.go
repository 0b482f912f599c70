// Package ncclpath says what carried the data of a result on NCCL. It is the only place that interprets NCCL's channels.
//
// Since 2.22, NCCL connects an algorithm when it first uses it. NVLS then logs no channel, and NVLSTree only those of the
// network (src/transport/nvls.cc). So a channel that is missing proves nothing.
package ncclpath

import (
	"cmp"
	"strconv"
	"strings"

	"busbw/reports/record"
)

// A Path is what NCCL's log shows of the links that it used. A field is false if the log does not show it.
type Path struct {
	// Between the GPUs of a node, or of an NVLink domain.
	Peer         bool // channels with peer access
	Multicast    bool // NVLS or NVLSTree ran
	SharedMemory bool

	// NVLink means that the communicator may use NVLink between nodes. Its nodes may still be in different domains.
	// NoNVLink means that it may not. Both can be true for a result with several communicators.
	NVLink, NoNVLink bool
	// The fewest and the most NVLink domains of a communicator; 0 if unknown. A node outside a rack is a domain of its own.
	MinDomains, MaxDomains int

	// Channels of a network.
	Sockets   bool
	RDMA      bool // any other network
	Plugin    bool // RDMA, but busbw does not know which ports it uses
	GPUDirect bool // on some channel of RDMA
	Staged    bool // likewise
}

// Of returns the path in the effective settings of a result, or of one of its nodes.
func Of(effective map[string]string) Path {
	mnnvl := effective[record.NCCLMNNVL]
	p := Path{NVLink: strings.Contains(mnnvl, "1"), NoNVLink: strings.Contains(mnnvl, "0")}
	p.Multicast = effective[record.NCCLRanNVLS] != "" || strings.Contains(effective[record.NCCLAlgorithm], "NVLS")
	for text := range strings.SplitSeq(effective[record.NCCLNodes], "/") {
		if text == "" {
			continue
		}
		if n, err := strconv.Atoi(text); err == nil && n > 0 {
			p.MinDomains, p.MaxDomains = min(cmp.Or(p.MinDomains, n), n), max(p.MaxDomains, n)
		}
	}
	for c := range ParseChannels(effective[record.NCCLTransports]) {
		p.add(c, effective[record.LibfabricProvider])
	}
	return p
}

// Presumed is Of for a result, except that an imported log without channels of a network is taken to have used the one that
// NCCL chose. That can explain a difference, but is no evidence for a pass.
func Presumed(r *record.Result) Path {
	p := Of(r.Effective)
	if p.UsesNetwork() || p.OnlyNVLink() {
		return p
	}
	for link := range strings.SplitSeq(r.Link, "+") {
		if strings.HasPrefix(link, "net/") {
			p.add(ParseChannel(strings.ToUpper(link)), r.Effective[record.LibfabricProvider])
		}
	}
	return p
}

func (p *Path) add(c Channel, providers string) {
	switch {
	case c.Transport == P2P:
		// With NVLink between nodes, all channels between processes are MNNVL, also within a node (src/transport/p2p.cc).
		method, _, _ := strings.Cut(c.Method, "/")
		p.Peer = true
		p.NVLink = p.NVLink || method == "MNNVL"
		p.NoNVLink = p.NoNVLink || method == "CUMEM" || method == "IPC"
	case c.Transport == SHM:
		p.SharedMemory = true
	case c.Transport != Net:
	case c.Network.isOnSockets(providers):
		p.Sockets = true
	default:
		p.RDMA = true
		p.Plugin = p.Plugin || !c.Network.IsVerbs()
		p.GPUDirect = p.GPUDirect || c.GPUDirect
		p.Staged = p.Staged || c.IsStaged()
	}
}

// UsesNetwork reports whether any channel is one of a network.
func (p Path) UsesNetwork() bool { return p.RDMA || p.Sockets }

// LeavesDomain reports whether data is known to have left an NVLink domain. A rank inside one may log no channel for that.
func (p Path) LeavesDomain() bool { return p.UsesNetwork() || p.MaxDomains > 1 }

// OnlyNVLink reports whether NCCL has reached other nodes by NVLink alone.
func (p Path) OnlyNVLink() bool { return p.NVLink && !p.LeavesDomain() }

// OnlyRDMA reports whether NCCL has reached other nodes by their RDMA ports alone.
func (p Path) OnlyRDMA() bool { return p.RDMA && !p.Sockets && !p.NVLink }

// OnlyVerbs is OnlyRDMA for ports whose line rate is known; see [Network.IsVerbs].
func (p Path) OnlyVerbs() bool { return p.OnlyRDMA() && !p.Plugin }

// OnlySockets reports whether NCCL has reached other nodes by sockets alone.
func (p Path) OnlySockets() bool { return p.Sockets && !p.RDMA && !p.NVLink }
