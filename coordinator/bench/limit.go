package bench

import (
	"fmt"
	"strings"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// A lower bound on time gives an upper bound on busbw. Three bounds hold for any algorithm, provided that ranks
// reduce and switches do not (see record.AboveWire):
//   - memory traffic: each input is read once and each output is written once;
//   - the traffic on a GPU's links within its node;
//   - the bytes that must cross between nodes.
//
// The tightest one is reported as the limit. S is the size of the collective in bytes.

// memoryBytes returns the minimum memory traffic of a group of n ranks, in units of S.
func memoryBytes(op schedule.Op, n int) float64 {
	f := float64(n)
	switch op {
	case schedule.AllReduce, schedule.AllToAll, schedule.SendRecv:
		return 2 * f
	case schedule.Broadcast, schedule.Scatter, schedule.Gather:
		if op == schedule.Broadcast {
			return f // one read, n−1 writes
		}
		return 2
	default: // reduce, reduce_scatter, all_gather: S on one side, n·S on the other
		return f + 1
	}
}

// Machine holds the rates from which limits are computed, in GB/s; 0 means unknown. The How fields describe where a
// rate comes from.
type Machine struct {
	Memory    float64 // reads plus writes of one machine
	MemoryHow string
	Wire      float64 // between nodes, summed over all nodes
	WireName  string  // record.LoopbackLimit or record.LineRateLimit
	WireHow   string
	Peer      float64 // from one GPU to the others of its node: NVLink, XGMI or PCIe
	PeerName  string
	PeerHow   string
	Shared    int // number of nodes that share one machine's memory

	// The line rate of the slowest node, with all ports of its ranks and with one of each. Bound does not use them.
	Line, LineOfOnePort record.LineRate
	Ports               int // the RDMA ports of Line
}

// Bound returns the limit of busbw in GB/s per rank, with its name and source. A group has n ranks on k nodes, and
// groups of them run at once on a cluster of nodes. ok is false if the limit is unknown or n is 1.
func (m Machine) Bound(op schedule.Op, n, k, groups, nodes int) (name, how string, gbps float64, ok bool) {
	factor, ok := op.BusFactor(n)
	if !ok {
		return "", "", 0, false
	}
	var worst float64 // seconds for S = 1 GB
	if m.Memory > 0 {
		machines := float64(nodes) / float64(max(1, m.Shared))
		worst, name, how = memoryBytes(op, n)*float64(groups)/(m.Memory*machines), record.MemoryLimit, m.MemoryHow
	}
	// In every operation some rank sends or receives the bytes that busbw counts. So busbw is at most the rate of a
	// rank's links: those within its node, plus its share of the wire if the group spans nodes.
	if m.Peer > 0 && n > k {
		rate := m.Peer
		if k > 1 {
			rate += m.Wire / float64(groups*n)
		}
		if t := factor / rate; t > worst {
			worst, name, how = t, m.PeerName, m.PeerHow
		}
	}
	traffic := record.Traffic{Op: op, Ranks: n, Nodes: k}
	if cross := traffic.MinBytes() * float64(groups); cross > 0 {
		if m.Wire == 0 {
			return "", "", 0, false // the wire may be the limit, and its rate is unknown
		}
		t := cross / m.Wire
		if m.WireName == record.LineRateLimit { // loopback is bound by CPU time, regardless of direction
			t = max(t, traffic.RootBytes()*float64(groups*k)/m.Wire)
		}
		if t > worst {
			worst, name, how = t, m.WireName, m.WireHow
		}
	}
	if worst == 0 {
		return "", "", 0, false
	}
	return name, how, factor / worst, true
}

// railRate returns the total payload rate of a node's rails in GB/s, and its derivation. If a rate is unknown, it
// returns 0 and the name of the port.
func railRate(rails []launch.Rail, mtu int) (gbps float64, how string) {
	if len(rails) == 0 {
		return 0, "an RDMA port"
	}
	seen, count := map[string]bool{}, 0
	for _, r := range rails {
		if seen[r.Name] {
			continue
		}
		seen[r.Name] = true
		count += 1 + strings.Count(r.Name, "+")
		if r.LineGBps == nil {
			return 0, textfmt.Clean(r.Name, 64)
		}
		gbps += *r.LineGBps * payloadShare(r.Layer, mtu)
	}
	ports := "one RDMA port"
	if count != 1 {
		ports = fmt.Sprintf("%d RDMA ports", count)
	}
	return gbps, fmt.Sprintf("rate of %s × %.1f %% payload at MTU %d", ports, 100*payloadShare(rails[0].Layer, mtu), mtu)
}

// payloadShare returns the fraction of the line rate that long RC writes get as payload. The bytes of overhead per
// packet are:
//   - InfiniBand: LRH 8, BTH 12, both CRCs 6;
//   - RoCE v2: preamble and gap 20, Ethernet and FCS 18, IPv4 20, UDP 8, BTH 12, ICRC 4.
func payloadShare(layer string, mtu int) float64 {
	over := 26
	if layer != naming.InfiniBand {
		over = 82
	}
	return float64(mtu) / float64(mtu+over)
}
