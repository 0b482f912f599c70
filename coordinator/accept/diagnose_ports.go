package accept

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/straggler"
)

// These match the rate of a slow port to a cause. Package straggler decides whether it is slow.
const (
	// slotTolerance is the share by which a slot's payload rate varies with payload size and read requests.
	slotTolerance = 0.07
	// minSlotHeadroom is how many times faster than a slot the healthy ports must be, or it may be their slot too.
	minSlotHeadroom = 1.2
	// minGuessedSlotGbps keeps a rate alone from suggesting a slot so slow that hardly any NIC is in one.
	minGuessedSlotGbps = 50
	// maxPlacementShare is the most of the typical bandwidth at which a finding on placement counts as the cause. Such
	// findings are common on healthy nodes, and a smaller loss is noise.
	maxPlacementShare = 0.97
	// minLoopbackHeadroom is how many times faster than its pairs a port's loopback must be to put the cause outside
	// the node. Closer rates may have the same bottleneck.
	minLoopbackHeadroom = 1.15
)

// typical returns the typical pair bandwidth of a test, in GB/s per direction.
func (in *Input) typical(w pairs.Direction) float64 {
	for _, lv := range in.Pairs.Levels {
		if lv.Direction == w {
			return lv.Typical
		}
	}
	return 0
}

// slotFault fills in d and returns true if a degraded PCIe link explains the bandwidth. The methods below work
// likewise.
func (in *Input) slotFault(c *pairs.Culprit, d *Diagnosis, gbps float64) bool {
	found := in.problems(d.Node, findingid.PCIeLink)
	if len(found) == 0 {
		return false
	}
	best := found[0]
	for _, f := range found {
		s, ok := slotOf(f)
		if ok && matchesSlot(gbps, s.gbps) {
			d.Cause, d.Sure = fmt.Sprintf("PCIe slot: %s runs as %s, which carries %.0f Gb/s", f.Subject, s.name, s.gbps), record.ConfidenceHigh
			d.Because = append(d.Because, formatEvidence(f))
			d.Not = append(d.Not, "not the cable: the slot fully explains the bandwidth")
			d.Do = "reseat the card or move it to a full-speed slot; check the bifurcation and link speed in the BIOS"
			return true
		}
		if ok {
			best = f
		}
	}
	d.Because = append(d.Because, formatEvidence(best))
	d.Do = "reseat the card, or move it to a full-speed slot"
	if s, ok := slotOf(best); ok {
		switch {
		case gbps > s.gbps*(1+slotTolerance):
			d.Because = d.Because[:len(d.Because)-1] // the port is faster than that slot, so it is another card's
			return false
		case gbps < s.gbps*(1-slotTolerance):
			d.Cause = fmt.Sprintf("PCIe slot (%s carries %.0f Gb/s) and a second cause, because %.0f Gb/s is even less",
				s.name, s.gbps, gbps)
			d.Sure = record.ConfidenceMedium
			return true
		}
	}
	d.Cause, d.Sure = "PCIe slot: a card of this node runs below its full speed or width", record.ConfidenceMedium
	d.Not = append(d.Not, "the cable is not suspected until the slot is fixed")
	return true
}

// rateFault: the port has a low rate or a bad state.
func (in *Input) rateFault(node string, d *Diagnosis) bool {
	found := in.problems(node, findingid.RDMAPortRate, findingid.RDMAPortState)
	if len(found) == 0 {
		return false
	}
	d.Cause, d.Sure = "the port's rate or state: cable, module or firmware", record.ConfidenceHigh
	d.Because = append(d.Because, formatEvidence(found[0]))
	d.Do = cmp.Or(found[0].Remedy, "swap the cable, then the module, then compare the firmware with a healthy node's")
	return true
}

// placementFault: the NIC or the ranks are on the wrong socket, or the PCIe path or the CPU is misconfigured.
func (in *Input) placementFault(node string, d *Diagnosis, c *pairs.Culprit) bool {
	share := c.GBps / in.typical(c.Direction)
	for _, w := range []struct {
		ids   []string
		cause string
	}{
		{[]string{findingid.NUMA}, "NUMA: the NIC, its interrupts or the ranks are on the wrong socket"},
		{[]string{findingid.GPUNICDistance}, "placement: GPU and NIC are far apart"},
		{[]string{findingid.PCIeShared}, "a shared PCIe link: several cards compete for it"},
		{[]string{findingid.PCIeACS, findingid.PCIeIOMMU},
			"PCIe: peer-to-peer traffic is redirected through the root complex (ACS or IOMMU)"},
		{[]string{findingid.PCIeTransfers}, "PCIe: payload or read request size, or relaxed ordering"},
		{[]string{findingid.Governor}, "CPU frequency: the governor saves power"},
	} {
		found := in.problems(node, w.ids...)
		if len(found) == 0 || share > maxPlacementShare {
			continue
		}
		d.Cause, d.Sure, d.Do = w.cause, record.ConfidenceMedium, found[0].Remedy
		d.Because = append(d.Because, formatEvidence(found[0]))
		return true
	}
	return false
}

// slotByRate: the bandwidth matches a slower slot, although no finding confirms it.
func (in *Input) slotByRate(d *Diagnosis, c *pairs.Culprit) bool {
	gbps := c.GBps * 8
	name := slotsMatching(gbps, in.typical(c.Direction)*8)
	if name == "" {
		return false
	}
	d.Cause, d.Sure = fmt.Sprintf("probably the PCIe slot: %.0f Gb/s is what %s carries", gbps, name), record.ConfidenceMedium
	d.Not = append(d.Not, "probably not the cable: a slot explains this bandwidth")
	d.Do = "read current_link_speed and current_link_width of the NIC and its upstream bridges, under load"
	return true
}

// slotsMatching names the slots whose payload rate matches gbps and is well below the typical rate.
func slotsMatching(gbps, typical float64) string {
	var names []string
	for _, s := range pcieSlots() {
		if s.gbps >= minGuessedSlotGbps && matchesSlot(gbps, s.gbps) && typical > minSlotHeadroom*s.gbps {
			names = append(names, s.name)
		}
	}
	return strings.Join(names, " or ")
}

// partialWidth: the bandwidth is half or a quarter of the typical one.
func (in *Input) partialWidth(d *Diagnosis, c *pairs.Culprit) bool {
	for _, p := range []struct {
		from, to float64
		name     string
	}{{0.42, 0.60, "about half"}, {0.21, 0.29, "a quarter"}} {
		if s := c.GBps / in.typical(c.Direction); s >= p.from && s <= p.to {
			d.Cause = fmt.Sprintf("%s of the typical bandwidth: lanes of a port or slot are down, or some NICs are unused", p.name)
			d.Sure = record.ConfidenceLow
			d.Do = "count the NICs in use; compare the lanes of the port and slot with a healthy node's"
			return true
		}
	}
	return false
}

// loopbackOf returns the loopback test of a culprit's port. It is nil if the culprit is not a single port, or was not
// tested.
func (in *Input) loopbackOf(c *pairs.Culprit) *judgedDevice {
	rail := 0
	if len(c.Rails) == 1 {
		rail = c.Rails[0]
	} else if len(c.Rails) > 1 || c.Kind != pairs.Port {
		return nil
	}
	if c.Down != "" {
		return nil
	}
	return in.index().loopbacks[loopback{c.Nodes[0], in.portName(c.Nodes[0], rail), inGPU(in.memory())}]
}

// loopbacksBehind returns the loopback tests that the diagnosis of a slow port covers: if the port is slow in the
// memory of the pair tests, those in both kinds of memory.
func (in *Input) loopbacksBehind(c *pairs.Culprit) []*judgedDevice {
	own := in.loopbackOf(c)
	if own == nil || !isProblem(&own.finding) {
		return nil
	}
	other := loopback{own.finding.Node, own.result.Config[record.DeviceName], !own.result.InGPU()}
	return []*judgedDevice{own, in.index().loopbacks[other]}
}

// outruns reports whether a loopback test is so much faster than its port's pairs that their bottleneck is outside the node.
func (d *judgedDevice) outruns(c *pairs.Culprit) bool {
	return d != nil && d.gbps > minLoopbackHeadroom*c.GBps
}

// loopbackFault fills in d and returns true if the port is as slow in loopback, so that the cause is within the node.
func (in *Input) loopbackFault(d *Diagnosis, own *judgedDevice, c *pairs.Culprit) bool {
	if own == nil || !isProblem(&own.finding) || own.outruns(c) {
		return false
	}
	d.Because = append(d.Because, formatEvidence(own.finding))
	d.Not = append(d.Not, "not the cable, peer or switch: the port is slow in loopback, too")
	if in.slotFault(c, d, c.GBps*8) {
		return true
	}
	d.Cause, d.Sure, d.Do = in.deviceCause(own, slowDeviceRemedy)
	return true
}

const slowDeviceRemedy = "check the speed and width of the device's PCIe link and its upstream bridges, under load; " +
	"then the payload size, IOMMU and NUMA node; then swap the card with one from a healthy node"

// deviceCause diagnoses a slow device from its bandwidth and the node's PCIe findings. fallback is the remedy if no
// finding supplies one.
func (in *Input) deviceCause(d *judgedDevice, fallback string) (cause, sure, remedy string) {
	gbps, f := 8*d.gbps, &d.finding
	card := in.identify(f.Node, f.Device).Card()
	for _, x := range in.problems(f.Node, findingid.PCIeLink) {
		s, ok := slotOf(x)
		if ok && (card != "" && card == (record.Device{PCI: x.Slot.PCI}).Card() || matchesSlot(gbps, s.gbps)) {
			return fmt.Sprintf("PCIe slot: %s runs as %s, which carries %.0f Gb/s", x.Subject, s.name, s.gbps), record.ConfidenceHigh, x.Remedy
		}
	}
	if name := slotsMatching(gbps, in.expectedGbps(d)); name != "" {
		return fmt.Sprintf("probably the PCIe slot: %.0f Gb/s is what %s carries", gbps, name), record.ConfidenceMedium, fallback
	}
	for _, id := range []string{findingid.PCIeShared, findingid.PCIeIOMMU, findingid.PCIeTransfers, findingid.NUMA} {
		if xs := in.problems(f.Node, id); len(xs) > 0 {
			return "within the node: " + xs[0].Subject + ": " + xs[0].Got, record.ConfidenceMedium, xs[0].Remedy
		}
	}
	return "the device, its slot or its path to memory: this test stays within the node", record.ConfidenceMedium, fallback
}

// expectedGbps returns the rate that a device should reach: its line rate if known, otherwise the higher of its
// peers' median and the profile's limit.
func (in *Input) expectedGbps(d *judgedDevice) float64 {
	if d.result.Limit != nil {
		return 8 * d.result.Limit.GBps
	}
	want := d.peerGBps
	if l := deviceLimit(in.Profile, d.result); l != nil {
		want = max(want, l.value())
	}
	return 8 * want
}

// slowDevices diagnoses the devices that are slow in their own tests, except the ports that slowPorts covers.
func (in *Input) slowDevices() (out []Diagnosis) {
	covered := map[*judgedDevice]bool{}
	if in.Pairs != nil {
		for i := range in.Pairs.Culprits {
			if c := &in.Pairs.Culprits[i]; isPortOrNode(c) && !c.OneMachine && c.Verdict != record.Unknown {
				for _, d := range in.loopbacksBehind(c) {
					covered[d] = true
				}
			}
		}
	}
	all := in.index().devices
	var slow []*judgedDevice
	numMeasured, numSlow := map[peerKey]int{}, map[peerKey]int{}
	for i := range all {
		d := &all[i]
		if d.result.Op == record.GPUToGPU || d.gbps == 0 {
			continue
		}
		numMeasured[peerKeyOf(d.result)]++
		if !isProblem(&d.finding) || covered[d] {
			continue
		}
		if d.result.Limit != nil || straggler.DeviceDiagnosis.Slow(d.gbps, in.expectedGbps(d)/8) {
			numSlow[peerKeyOf(d.result)]++
			slow = append(slow, d)
		}
	}
	for _, s := range slow {
		f, key := s.finding, peerKeyOf(s.result)
		fallback := slowDeviceRemedy
		if n := numSlow[key]; n > 1 && n == numMeasured[key] {
			fallback = fmt.Sprintf("all %d devices of this type are slow, so check what they have in common: "+
				"BIOS settings, PCIe speed and width under load, payload size and IOMMU", n)
		}
		d := Diagnosis{Node: f.Node, Subject: f.Subject, Because: []string{formatEvidence(f)}}
		d.Not = []string{"not a cable, peer or switch: the test uses none"}
		d.Cause, d.Sure, d.Do = in.deviceCause(s, fallback)
		out = append(out, d)
	}
	return append(out, peerCopyDiagnoses(shownFindings(all))...)
}

// isPortOrNode reports whether a culprit is within one node.
func isPortOrNode(c *pairs.Culprit) bool {
	return len(c.Nodes) == 1 && (c.Kind == pairs.Port || c.Kind == pairs.Node)
}

// pcieSlot is a PCIe link and its RDMA payload rate in Gb/s, after 24 B of overhead per 256 B packet and 3 % for
// link management.
type pcieSlot struct {
	name  string
	gts   float64
	lanes int
	gbps  float64
}

func pcieSlots() []pcieSlot {
	return []pcieSlot{
		{"Gen3 x4", 8, 4, 28}, {"Gen3 x8", 8, 8, 56}, {"Gen3 x16", 8, 16, 112}, {"Gen4 x4", 16, 4, 56},
		{"Gen4 x8", 16, 8, 112}, {"Gen4 x16", 16, 16, 223},
		{"Gen5 x4", 32, 4, 112}, {"Gen5 x8", 32, 8, 223}, {"Gen5 x16", 32, 16, 447},
	}
}

// matchesSlot reports whether a rate is close to a slot's payload rate.
func matchesSlot(gbps, slot float64) bool { return math.Abs(gbps-slot) <= slotTolerance*slot }

// slotOf returns the slot of a pcie-link finding.
func slotOf(f record.Finding) (pcieSlot, bool) {
	for _, s := range pcieSlots() {
		if f.Slot != nil && s.gts == f.Slot.GTs && s.lanes == f.Slot.Lanes {
			return s, true
		}
	}
	return pcieSlot{}, false
}

// slowPorts diagnoses each node or port that the pair tests flag. Slots are considered before cables: if a narrow
// slot explains the bandwidth, it is the cause.
func (in *Input) slowPorts() (out []Diagnosis) {
	if in.Pairs == nil {
		return nil
	}
	for i := range in.Pairs.Culprits {
		c := &in.Pairs.Culprits[i]
		if !isPortOrNode(c) {
			continue
		}
		if c.OneMachine || c.GPUs || c.Verdict == record.Unknown || c.Down != "" {
			continue // no NIC or cable is involved, or it is not known to be slow
		}
		d := in.diagnosePort(c)
		if len(c.Rails) == 1 {
			d.Port = in.portName(c.Nodes[0], c.Rails[0])
		}
		d.Sure = minConfidence(d.Sure, c.Confidence)
		out = append(out, d)
	}
	return out
}

func (in *Input) diagnosePort(c *pairs.Culprit) Diagnosis {
	node := c.Nodes[0]
	gbps := c.GBps * 8
	got, typical := formatRates(gbps, in.typical(c.Direction)*8)
	d := Diagnosis{Node: node, Subject: c.Subject()}
	d.Because = []string{fmt.Sprintf("pair tests, %s: %s Gb/s, while the others reach %s", c.Label(), got, typical)}
	late := c.Latency == pairs.Late
	if c.Steady {
		d.Because = append(d.Because, "the same bandwidth with every partner")
	}
	errors := in.problems(node, findingid.RDMACounters)
	own := in.loopbackOf(c)
	good := own.outruns(c) && own.finding.Verdict == record.Pass
	if good {
		d.Not = append(d.Not, fmt.Sprintf("not the slot, NIC or memory: the port reaches %s Gb/s in loopback",
			formatRate(8*own.gbps)))
	}
	switch {
	case in.gpuDirectFault(c, &d):
	case in.loopbackFault(&d, own, c):
	case !good && in.slotFault(c, &d, gbps):
	case in.rateFault(node, &d):
	case len(errors) > 0:
		d.Cause, d.Sure = "cable, module or remote port: the port's error counters show errors", record.ConfidenceMedium
		d.Because = append(d.Because, formatEvidence(errors[0]))
		d.Do = "swap the cable, then the remote port; watch the error counters at both ends"
		if late {
			d.Sure = record.ConfidenceHigh
			d.Because = append(d.Because, "latency is high, too")
		}
	case in.placementFault(node, &d, c):
	case late:
		d.Cause, d.Sure = "cable or module: high latency and low bandwidth suggest retransmissions or error correction", record.ConfidenceMedium
		d.Do = "watch the error counters at both ends under load, then swap the cable"
	case !good && in.slotByRate(&d, c):
	case good && c.Side == "":
		d.Cause, d.Sure = "cable, module or remote port: the port is fast in loopback and slow with every partner", record.ConfidenceMedium
		d.Do = "swap the cable, then the remote port; compare the link rate at both ends"
	case c.Side == pairs.Receiving:
		d.Cause, d.Sure = "the receiver's PCIe or memory path: only receiving is slow", record.ConfidenceLow
		d.Do = "check the slot, payload size, relaxed ordering and NUMA node of that NIC; then its receive errors"
	case c.Side == pairs.Sending:
		d.Cause, d.Sure = "the sending side of one port or cable: only sending is slow", record.ConfidenceLow
		d.Do = "check that port's lanes and the peer's receive errors; then swap the cable"
	case in.partialWidth(&d, c):
	default:
		d.Cause, d.Sure = UnknownCause, record.ConfidenceLow
		d.Do = "run busbw check --watch 10s on the node under load; swap the cable with a healthy node's and measure again: " +
			"if the fault moves, it is the cable"
	}
	return d
}
