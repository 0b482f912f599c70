package launch

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// Retransmits counts what a node sent and retransmitted on its open TCP connections between two addresses.
type Retransmits struct {
	Local         netip.Addr `json:"local,omitzero"`
	Peer          netip.Addr `json:"peer"`
	Bytes         uint64     `json:"bytes,omitempty"` // that the peer has acknowledged
	Segments      uint64     `json:"segments"`
	Retransmitted uint64     `json:"again"`
	Spurious      uint64     `json:"spurious,omitempty"` // retransmitted, although the original had arrived
	Stalled       bool       `json:"stalled,omitempty"`  // a connection retransmits one segment again and again
}

// A flow is the TCP traffic from one node to another.
type flow struct{ from, to int }

// link returns the same value for both directions.
func (f flow) link() flow { return flow{min(f.from, f.to), max(f.from, f.to)} }

func (f flow) compare(g flow) int { return cmp.Or(f.from-g.from, f.to-g.to) }

// traffic counts the data of a flow.
type traffic struct {
	bytes, segments, lost uint64
	stalled               bool
}

func (t traffic) plus(u traffic) traffic {
	return traffic{t.bytes + u.bytes, t.segments + u.segments, t.lost + u.lost, t.stalled || u.stalled}
}

func (t traffic) lostShare() float64 { return float64(t.lost) / float64(max(1, t.segments)) }

// currentFlows returns the traffic between the nodes, from their latest reports.
func (j *Job) currentFlows() map[flow]traffic {
	owners, flows := j.addressOwners(), map[flow]traffic{}
	for from, peers := range j.retransmits {
		for _, r := range peers {
			if to, ok := owners[r.Peer]; ok && to >= 0 && to != from {
				f, lost := flow{from, to}, r.Retransmitted-min(r.Spurious, r.Retransmitted)
				flows[f] = flows[f].plus(traffic{r.Bytes, r.Segments, lost, r.Stalled})
			}
		}
	}
	return flows
}

// addressOwners returns the node of each data address, or -1 if several nodes share it.
func (j *Job) addressOwners() map[netip.Addr]int {
	owners := map[netip.Addr]int{}
	claim := func(addr netip.Addr, node int) {
		if other, taken := owners[addr]; taken && other != node {
			node = -1
		}
		owners[addr] = node
	}
	for i, n := range j.nodes {
		if addr, err := netip.ParseAddr(n.Addr); err == nil {
			claim(addr, i)
		}
		for _, r := range j.retransmits[i] {
			claim(r.Local, i)
		}
	}
	return owners
}

// stalledLinks returns the links on which TCP no longer gets its data through, in order.
func (j *Job) stalledLinks() []flow {
	links := map[flow]bool{}
	for f, t := range j.currentFlows() {
		if t.stalled {
			links[f.link()] = true
		}
	}
	return slices.SortedFunc(maps.Keys(links), flow.compare)
}

// commonEnd returns the node that two or more links all share, or -1.
func commonEnd(links []flow) int {
	if len(links) < 2 {
		return -1
	}
	for _, node := range []int{links[0].from, links[0].to} {
		if sliceutil.All(links, func(f flow) bool { return f.from == node || f.to == node }) {
			return node
		}
	}
	return -1
}

// maxNamedLinks limits the links that a message lists.
const maxNamedLinks = 4

func (j *Job) listLinks(links []flow) string {
	ends := func(f flow) string { return NodeName(j.nodes, f.from) + " and " + NodeName(j.nodes, f.to) }
	return textfmt.List(sliceutil.Map(links, ends), maxNamedLinks)
}
