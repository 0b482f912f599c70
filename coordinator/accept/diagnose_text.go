package accept

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/conclusion/findingmerge"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
	"busbw/reports/terminal"
)

// UnknownCause is the Cause of a diagnosis that found no explanation.
const UnknownCause = "unknown: no finding explains it"

const (
	gpuDirectCause = "GPUDirect RDMA: the path between the NIC and GPU memory"
	slotRemedy     = "reseat the card or move it to a full-speed slot; check the bifurcation and link speed in the BIOS"
	commonRemedy   = "compare settings, firmware and slots with a cluster that reaches the limit; " +
		"check that the profile matches this hardware"
	lanesRemedy = "count the NICs in use; compare the lanes of the port and slot with a healthy node's"
	lanesDown   = " of the typical bandwidth: lanes of a port or slot are down, or some NICs are unused"
)

func slowDeviceRemedy(s conclusion.PeerSettings) string {
	return "check the speed and width of the device's PCIe link and its upstream bridges, under load; " +
		"then the " + deviceSettings(s) + "; then swap the card with one from a healthy node"
}

// text returns the cause in words, and its remedy.
func (d *diagnosis) text() (cause, remedy string) {
	var slot pcieSlot
	if d.check != nil {
		slot, _ = slotOf(*d.check)
	}
	switch d.cause {
	case gpuDirectPath:
		return gpuDirectCause, gpuDirectRemedy(d.peerSettings)
	case slotLimits:
		if d.check.Slot != nil && d.check.Slot.CPULimited {
			return fmt.Sprintf("the CPU's PCIe generation: %s runs as %s, which carries %.0f Gb/s", d.check.Subject, slot.name, 8*slot.gbps),
				d.check.Remedy
		}
		return fmt.Sprintf("PCIe slot: %s runs as %s, which carries %.0f Gb/s", d.check.Subject, slot.name, 8*slot.gbps), slotRemedy
	case slotAndMore:
		return fmt.Sprintf("PCIe slot (%s carries %.0f Gb/s) and a second cause, because %.0f Gb/s is even less",
			slot.name, 8*slot.gbps, 8*d.gbps), d.remedyBeyondSlot()
	case slotDegraded:
		return "PCIe slot: " + d.check.Subject + " runs below its full speed or width", slotRemedy
	case slotByRate:
		if d.culprit != nil && !d.isSlowAlone() {
			return "probably the PCIe slot: " + d.slotsText(),
				"read current_link_speed and current_link_width of the NIC and its upstream bridges, under load"
		}
		return "probably the PCIe slot: " + d.slotsText(), d.deviceRemedy()
	case tuning:
		remedy = cmp.Or(d.check.Remedy, slowDeviceRemedy(d.peerSettings))
		return findingid.Of(d.check.ID).Nature.Tuning, d.test.withGuestRemedy(d.peerSettings, remedy)
	case insideNode:
		if d.culprit != nil {
			return "the device, its slot or its path to memory: the port is slow in loopback too", d.deviceRemedy()
		}
		return "the device, its slot or its path to memory: this test stays within the node", d.deviceRemedy()
	case gpuLinks:
		return "the GPU links that these copies use", d.test.finding.Remedy
	case noNVLink:
		return "NVLink is not used at all, because of a setting or the topology that NCCL sees",
			"run again without the overrides, and check nvidia-smi topo -m inside the container"
	case missingNVLS, ncclOrFabric, sharedUplinks:
		return d.collective.text()
	case ringsAmongNVLS:
		return "NVLS (NVLink SHARP) is switched off or not working on this node: this is the rate of rings", d.onNCCL.remedy()
	}
	return d.networkText()
}

// remedyBeyondSlot is the remedy of a part that is even slower than its slow slot.
func (d *diagnosis) remedyBeyondSlot() string {
	if d.check.Slot != nil && d.check.Slot.CPULimited {
		return d.deviceRemedy()
	}
	return slotRemedy
}

// networkText is text for the causes in a port or beyond it, and those of all pairs.
func (d *diagnosis) networkText() (cause, remedy string) {
	switch d.cause {
	case unsteadyPort:
		return "an unsteady port: it was slow " + d.culprit.Unsteady.String(), pairs.UnsteadyRemedy
	case portBecameSlow:
		return "an unsteady port: it was faster in earlier tests", pairs.UnsteadyRemedy
	case portRate:
		return "the port's rate or state: cable, module or firmware",
			cmp.Or(d.check.Remedy, "swap the cable, then the module, then compare the firmware with a healthy node's")
	case cableWithErrors:
		return "cable, module or remote port: the port's error counters show errors",
			"swap the cable, then the remote port; watch the error counters at both ends"
	case cableWithLatency:
		return "cable or module: high latency and low bandwidth suggest retransmissions or error correction",
			"watch the error counters at both ends under load, then swap the cable"
	case cableByLoopback:
		return "cable, module or remote port: the port is fast in loopback and slow with every partner",
			"swap the cable, then the remote port; compare the link rate at both ends"
	case receivingSide:
		return "the receiver's PCIe or memory path: only receiving is slow",
			"check the slot, payload size, relaxed ordering and NUMA node of that NIC; then its receive errors"
	case sendingSide:
		return "the sending side of one port or cable: only sending is slow",
			"check that port's lanes and the peer's receive errors; then swap the cable"
	case halfWidth:
		return "about half" + lanesDown, lanesRemedy
	case quarterWidth:
		return "a quarter" + lanesDown, lanesRemedy
	case nodeOrUplinks:
		return "the uplinks to its partners, or its own cables: no partner is known to share its leaf switch",
			"check those uplinks, or add a partner on the same leaf switch, and name each node's switch with --leaves"
	case leafUplink:
		return "the uplink of its leaf switch: it is fast with another node that is slow with the rest",
			"check that the uplinks of that switch are up at their full rate"
	case oneMachine:
		return "the nodes are workers on one machine: they share its CPUs, memory and loopback interface",
			"measure between machines, or use a limit for one machine"
	case allWereFaster:
		return "other traffic, or a fault under load: the pairs were faster at another time", pairs.SharedSlowdownRemedy
	case tcpInsteadOfRDMA:
		return "the pairs ran over TCP, which cannot reach a limit meant for RDMA",
			"see the run's header for why RDMA was not used; busbw check examines the ports"
	case slowerInterface:
		return "the pairs ran over a slow network, perhaps the one for management", d.fasterInterface
	case everySlot:
		return "probably every node's slot: " + d.slotsText(),
			d.withQueuePairs("read the NICs' current_link_speed and width under load; a BIOS setting or an older CPU affects all nodes")
	case halfRateOnAll:
		return "half of the port rate on all nodes: a switch or speed setting of the previous generation", d.withQueuePairs(commonRemedy)
	case commonToAll:
		return "something that all nodes have in common", d.withQueuePairs(commonRemedy)
	}
	return UnknownCause, "run busbw check --watch 10s on the node under load; swap the cable with a healthy node's and measure again: " +
		"if the fault moves, it is the cable"
}

// ampleQueuePairs is the number with which NVIDIA's ngc_multinode_perf requires 90 % of a port.
const ampleQueuePairs = 4

// withQueuePairs returns the remedy for pairs that all miss a limit. It starts with the setting, which is the quickest to try.
func (d *diagnosis) withQueuePairs(remedy string) string {
	if !d.fewQueuePairs {
		return remedy
	}
	return fmt.Sprintf("try NCCL_IB_QPS_PER_CONNECTION=%d, as some NICs need several queue pairs; otherwise %s", ampleQueuePairs, remedy)
}

// slotsText names the slots that carry the part's rate.
func (d *diagnosis) slotsText() string {
	var names []string
	for _, s := range slotsMatching(d.gbps, d.healthyGBps) {
		names = append(names, s.name)
	}
	return fmt.Sprintf("%.0f Gb/s is what %s carries", 8*d.gbps, strings.Join(names, " or "))
}

func (d *diagnosis) deviceRemedy() string {
	remedy := slowDeviceRemedy(d.peerSettings)
	if d.slowAlike > 0 {
		remedy = fmt.Sprintf("all %d devices of this type are slow, so check what they have in common: "+
			"BIOS settings, the CPU's PCIe generation, PCIe speed and width under load, %s", d.slowAlike, deviceSettings(d.peerSettings))
	}
	return d.test.withGuestRemedy(d.peerSettings, remedy)
}

// measured states the measurement that was slow.
func (d *diagnosis) measured() (out []string) {
	switch d.rule {
	case slowDevice:
		return []string{formatEvidence(d.test.finding)}
	case nvlinkUnused:
		return []string{fmt.Sprintf("%s GB/s within the node, expected %s: %.0f times too slow, while a faulty link costs at most half",
			textfmt.PreciseRate(d.gbps), textfmt.PreciseRate(d.healthyGBps), d.healthyGBps/d.gbps)}
	case slowOnNCCL:
		if d.cause == ringsAmongNVLS {
			return d.onNCCL.evidence()
		}
		return d.collective.evidence()
	case slowPort:
		got, typical := formatRates(8*d.gbps, 8*d.healthyGBps)
		out = []string{fmt.Sprintf("pair tests, %s: %s Gb/s, while the others reach %s", d.culprit.Label(), got, typical)}
		if d.culprit.Steady {
			out = append(out, "the same bandwidth with every partner")
		}
		return out
	}
	return slices.Clip(d.culprit.Why)
}

// supporting states the further evidence for the cause.
func (d *diagnosis) supporting() (out []string) {
	if d.rule == slowPort && d.isSlowAlone() && d.cause != gpuDirectPath {
		out = append(out, d.test.evidence())
	}
	if d.check != nil {
		out = append(out, formatEvidence(*d.check))
	}
	if d.cause == cableWithErrors && d.culprit.Latency == pairs.Late {
		out = append(out, "latency is high, too")
	}
	for _, setting := range d.overrides {
		out = append(out, setting+" is set")
	}
	return out
}

// evidence states that a device is slow in its own test. If it has passed, its limit would not show that.
func (d *judgedDevice) evidence() string {
	f := d.finding
	if !isProblem(&f) {
		f.Got, f.Want = fmt.Sprintf("%s, while such devices reach %s GB/s", f.Got, textfmt.PreciseRate(d.peerGBps)), ""
	}
	return formatEvidence(f)
}

// ruledOut states the causes that the evidence excludes.
func (d *diagnosis) ruledOut() (out []string) {
	switch {
	case d.cause == unsteadyPort: // its loopback may have run at a good time
		return nil
	case d.cause == gpuLinks:
		return []string{"not a NIC or a network cable: the test uses none"}
	case d.cause == noNVLink:
		return []string{"not a faulty link"}
	case d.cause == gpuDirectPath:
		return []string{fmt.Sprintf("not the cable, port or switch: it reaches %s Gb/s in host memory", textfmt.ShortRate(8*d.hostGBps))}
	case d.rule == slowDevice:
		return []string{"not a cable, peer or switch: the test uses none"}
	case d.rule == allAlike:
		out = []string{"not a single node, NIC or cable: all are equally slow"}
	case d.isFastAlone():
		out = []string{fmt.Sprintf("not the slot, NIC or memory: the port reaches %s Gb/s in loopback", textfmt.ShortRate(8*d.test.gbps))}
	case d.isSlowAlone():
		out = []string{"not the cable, peer or switch: the port is slow in loopback, too"}
	case d.cause == slotLimits:
		out = []string{"not the cable: the slot fully explains the bandwidth"}
	case d.cause == slotByRate:
		out = []string{"probably not the cable: a slot explains this bandwidth"}
	}
	isAtHostLimit := d.hostLimit > 0 && d.hostGBps >= d.hostLimit // so the test cannot show what the cable carries beyond that
	if d.hostGBps > 0 && !isAtHostLimit && !straggler.SinglePair.Slow(d.culprit.GBps, d.hostGBps) {
		out = append(out, fmt.Sprintf("not GPUDirect: it reaches only %s Gb/s in host memory, too", textfmt.ShortRate(8*d.hostGBps)))
	}
	return out
}

// record returns the diagnosis of a problem for printing.
func (d *diagnosis) record(p *problem) record.Diagnosis {
	out := record.Diagnosis{ID: d.rule, Node: p.finding.Node, Subject: p.finding.Subject, Sure: d.confidence,
		Because: append(d.measured(), d.supporting()...), Not: d.ruledOut()}
	out.Cause, out.Do = d.text()
	switch {
	case d.rule == nvlinkUnused:
		out.Subject = "NVLink"
	case d.culprit != nil:
		out.Subject = d.culprit.Subject()
	}
	if d.rule == slowPort && len(d.culprit.Rails) == 1 && p.places[0].Port > 0 {
		out.Port = p.places[0].String()
	}
	return out
}

// annotate gives a culprit the diagnosis as its cause, remedy and further evidence.
func (d *diagnosis) annotate(c *pairs.Culprit) {
	c.Cause, c.Fix = d.text()
	c.CauseConfidence, c.Why = d.confidence, slices.Concat(c.Why, d.supporting(), d.ruledOut())
}

// formatEvidence formats a finding as a reason for a diagnosis.
func formatEvidence(f record.Finding) string {
	s := fmt.Sprintf("%s: %s: %s", f.ID, f.Subject, f.Got)
	if f.Want != "" {
		s += ", expected " + f.Want
	}
	for _, e := range f.Evidence[:min(1, len(f.Evidence))] {
		s += fmt.Sprintf(" (%s: %s)", e.From, e.Value)
	}
	return s
}

// WriteDiagnoses writes each diagnosis with its evidence and remedy.
func WriteDiagnoses(out io.Writer, ds []record.Diagnosis) error {
	var b bytes.Buffer
	writeDiagnoses(&b, terminal.For(out), ds)
	_, err := out.Write(b.Bytes())
	return err
}

func writeDiagnoses(b *bytes.Buffer, look terminal.Terminal, ds []record.Diagnosis) {
	for _, d := range findingmerge.Diagnoses(ds) {
		b.WriteByte('\n')
		look.Wrap(b, "", "  ", textfmt.OneLine(fmt.Sprintf("diagnosis, %s: %s (confidence: %s)", diagnosedPart(d), d.Cause, d.Sure)))
		for _, x := range slices.Concat(d.Because, d.Not) {
			look.Wrap(b, "  evidence: ", "    ", textfmt.OneLine(x))
		}
		look.Wrap(b, "  fix: ", "    ", textfmt.OneLine(d.Do))
	}
}

// diagnosedPart returns the node and the subject of a diagnosis.
func diagnosedPart(d record.Diagnosis) string {
	if d.ID == slowPort { // the subject of a culprit names its node
		return d.Subject
	}
	return strings.TrimSpace(d.Node + " " + d.Subject)
}
