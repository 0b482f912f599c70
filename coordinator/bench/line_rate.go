package bench

import (
	"fmt"
	"slices"

	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// A limit rests on the speed of all ports that may be used, because a result above it is invalid. A line rate is less if their
// slots or cables carry less, or if some are not used.

// wiredPorts returns the single ports of some rails, with their payload rates.
func wiredPorts(rails []launch.Rail, mtu int) (ports []record.WiredPort) {
	for _, r := range rails {
		switch {
		case len(r.Members) > 0:
			ports = append(ports, wiredPorts(r.Members, mtu)...)
		case r.LineGBps != nil:
			ports = append(ports, record.WiredPort{Name: r.Name, GBps: *r.LineGBps * payloadShare(r.Layer, mtu), Wiring: r.Wiring})
		}
	}
	return ports
}

// inMemory returns a rail with the wiring that counts for a test in GPU memory, or else in host memory.
func inMemory(rail launch.Rail, inGPU bool) launch.Rail {
	if !inGPU {
		rail.Wiring = rail.Wiring.InHostMemory()
		rail.Members = sliceutil.Map(rail.Members, func(member launch.Rail) launch.Rail { return inMemory(member, inGPU) })
	}
	return rail
}

// lineRates returns the line rate of some RDMA ports of each node.
func lineRates(nodes []launch.OpenReply, ports func(launch.RDMA) []launch.Rail, mtu int) []record.LineRate {
	return sliceutil.Map(nodes, func(n launch.OpenReply) record.LineRate { return record.LineRateOf(wiredPorts(ports(n.RDMA), mtu)) })
}

func lowestRate(rates []record.LineRate) (lowest record.LineRate) {
	for _, line := range rates {
		lowest = lowest.Lower(line)
	}
	return lowest
}

// fewestPorts returns the number of ports of the node that has the fewest. Those that a rank uses together count as one.
func fewestPorts(nodes []launch.OpenReply, ports func(launch.RDMA) []launch.Rail) int {
	return slices.Min(sliceutil.Map(nodes, func(n launch.OpenReply) int {
		return len(sliceutil.GroupBy(ports(n.RDMA), func(r launch.Rail) string { return r.Name }))
	}))
}

// firstPorts returns one port of each rank.
func firstPorts(r launch.RDMA) []launch.Rail {
	return sliceutil.Map(r.Rails, func(rail launch.Rail) launch.Rail {
		if len(rail.Members) > 0 {
			return rail.Members[0]
		}
		return rail
	})
}

// likelyPortsOfNCCL returns the ports nearest to the ranks' GPUs, or in doubt all that NCCL may use. So the port of a storage
// network, or of an idle GPU, does not count.
func likelyPortsOfNCCL(r launch.RDMA) []launch.Rail {
	isAllowed := func(p record.WiredPort) bool {
		return slices.ContainsFunc(r.Ports, func(allowed launch.Rail) bool { return allowed.Name == p.Name })
	}
	if r.HasNearest && sliceutil.All(wiredPorts(r.Rails, maxMTU), isAllowed) {
		return r.Rails
	}
	return r.Ports
}

// describeLineRate returns the lowest line rate of the nodes for the header. speed is that of the slowest node's ports, and how
// its source.
func (b *Bench) describeLineRate(rates []record.LineRate, speed float64, how string) string {
	line := lowestRate(rates)
	if !record.IsLowerRate(line.GBps, speed) {
		return fmt.Sprintf("%s GB/s per node (%s)", textfmt.PreciseRate(speed), how)
	}
	why := "the ports nearest to the GPUs"
	if line.NarrowedBy != "" {
		why = textfmt.Clean(line.NarrowedBy, 20)
	}
	return fmt.Sprintf("%s GB/s per node (%s%s), of %s GB/s (%s)", textfmt.PreciseRate(line.GBps), why,
		slowestOn(b.Nodes, rates, func(l record.LineRate) float64 { return l.GBps }), textfmt.PreciseRate(speed), how)
}

// lineRateOf returns record.Limit.Line for a case whose groups span k nodes.
func (b *Bench) lineRateOf(m Machine, c Case, k int, l *record.Limit) record.LineRate {
	if k < 2 || m.WireName != record.LineRateLimit {
		return record.LineRate{}
	}
	line := record.LineRate{GBps: m.Wire / float64(len(b.Nodes))}
	usesOneRank := c.pairs == nil && record.Traffic{Op: c.op, Ranks: len(c.groups[0]), Nodes: k}.UsesOneRank()
	if record.IsLowerRate(m.Line.GBps, line.GBps) {
		line = m.Line
	} else if l.IsLineRate() && !usesOneRank {
		return record.LineRate{} // the limit shows it
	}
	if c.pairs != nil {
		return line.Among(float64(c.railsAtOnce()))
	}
	users := float64(len(c.groups)*k) / float64(len(b.Nodes))
	if usesOneRank {
		ranksPerNode := len(c.groups) * len(c.groups[0]) / len(b.Nodes)
		users, line.OneRank = max(users, float64(min(ranksPerNode, m.Ports))), true
	}
	return line.Among(users)
}

// railsAtOnce returns on how many rails a test of pairs loads a node.
func (c Case) railsAtOnce() int {
	return sliceutil.Count(c.pairs, func(p record.Pair) bool { return p.A == c.pairs[0].A })
}

// narrowedPart returns what a rail carries while the busy ones of its node, which include it, are loaded too. It is zero unless a
// slot or cable narrows that.
func narrowedPart(rail launch.Rail, busy []launch.Rail, mtu int) record.LineRate {
	own := wiredPorts([]launch.Rail{rail}, mtu)
	sharing := sliceutil.Filter(wiredPorts(busy, mtu), func(p record.WiredPort) bool { return slices.ContainsFunc(own, p.Shares) })
	if line := record.LineRateOf(sharing); line.NarrowedBy != "" {
		return line.Among(float64(len(sharing)) / float64(len(own)))
	}
	return record.LineRate{}
}

// linkLimit returns the payload rate between two rails, or nil if it is unknown. busyA and busyB are all loaded rails of their nodes.
func linkLimit(a, b launch.Rail, busyA, busyB []launch.Rail) *record.Limit {
	mtu := min(a.MTU, b.MTU)
	ga, how := railRate([]launch.Rail{a}, mtu)
	gb, _ := railRate([]launch.Rail{b}, mtu)
	if !(min(ga, gb) > 0) {
		return nil
	}
	l := &record.Limit{Name: record.LineRateLimit, GBps: min(ga, gb), How: how}
	if line := narrowedPart(a, busyA, mtu).Lower(narrowedPart(b, busyB, mtu)); record.IsLowerRate(line.GBps, l.GBps) {
		l.Line = line
	}
	return l
}
