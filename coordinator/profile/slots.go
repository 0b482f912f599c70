package profile

import (
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// unequalSlots returns the slot that each data NIC has on most nodes, or nil if those are alike, or if none limits its ports.
func (found *Found) unequalSlots(nodes []record.Topology) (slots []record.NICSlot) {
	for _, ofNIC := range sliceutil.GroupBy(slotsOf(nodes, found.down), func(s record.NICSlot) string { return s.NIC }) {
		if 2*len(ofNIC) > len(nodes) {
			slots = append(slots, typical(ofNIC, func(s record.NICSlot) float64 { return s.PathGbps + s.HostGbps }))
		}
	}
	card := totalGbps(found.Network) / float64(max(1, found.Network.Cards))
	isLikeFirst := func(s record.NICSlot) bool {
		return min(s.PathGbps, card) == min(slots[0].PathGbps, card) && min(s.HostGbps, card) == min(slots[0].HostGbps, card)
	}
	if sliceutil.All(slots, isLikeFirst) {
		return nil
	}
	return slots
}

// slotsOf returns the known slots of the nodes' working data NICs. One that has trained down counts as the fastest, so that it
// does not lower its own limit.
func slotsOf(nodes []record.Topology, downOnAll []string) (slots []record.NICSlot) {
	var trainedDown []string
	var fastest record.NICSlot
	for i := range nodes {
		data := dataNICs(&nodes[i], downOnAll)
		for _, x := range sliceutil.Filter(data, func(x record.NIC) bool { return x.Works() && x.PathGbps > 0 }) {
			s := record.NICSlot{NIC: x.Name, PathGbps: portOf(x).PathGbps}
			s.HostGbps, _ = hostPath(&nodes[i], x, data)
			fastest.PathGbps, fastest.HostGbps = max(fastest.PathGbps, s.PathGbps), max(fastest.HostGbps, s.HostGbps)
			if x.TrainedDown {
				trainedDown = append(trainedDown, x.Name)
			} else {
				slots = append(slots, s)
			}
		}
	}
	for _, name := range trainedDown {
		fastest.NIC = name
		slots = append(slots, fastest)
	}
	return slots
}

// inSlot returns a limit for the ports of one NIC, tested in some memory. Only hardware as found has a limit for each slot.
func (p *Profile) inSlot(l Limit, nic, memory string) Limit {
	at := slices.IndexFunc(p.found.Slots, func(s record.NICSlot) bool { return s.NIC == nic })
	if at < 0 || !p.AsFound || l.Percent.Port == 0 {
		return l
	}
	n, inMemory := p.found.Network, l
	n.PathGbps, n.HostGbps = p.found.Slots[at].PathGbps, p.found.Slots[at].HostGbps
	if inMemory.Memory = record.MemoryHost; InGPU(memory) {
		inMemory.Memory = inDevice
	}
	l.AtLeast, l.terms = p.product(&inMemory, p.networkFor(n))
	return l
}

// PairLimits returns the profile's limits for pair tests with the given link, memory and message size. Those that
// it lacks are zero. Of several that apply, the last counts.
func (p *Profile) PairLimits(link, memory string, bytes int64) pairs.Limits {
	if p == nil {
		return pairs.Limits{}
	}
	l := p.pairLimitsOf("", link, memory, bytes)
	for _, s := range p.found.Slots {
		if own := p.pairLimitsOf(s.NIC, link, memory, bytes); own.GBps != l.GBps || own.BothGBps != l.BothGBps {
			l.Slots = append(l.Slots, pairs.SlotLimits{NIC: s.NIC, GBps: own.GBps, BothGBps: own.BothGBps, Source: own.Source})
		}
	}
	return l
}
