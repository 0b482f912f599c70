package accept

import (
	"cmp"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// A reason is why a part is slow.
type reason int

const (
	unknownCause reason = iota

	gpuDirectPath // it is fast in host memory
	slotLimits    // a check found a slow slot, which carries just that rate
	slotAndMore   // that slot carries more
	slotDegraded  // its rate is unknown
	slotByRate    // no check found one, but the rate is that of a slower slot
	tuning        // a setting or the placement of the device
	insideNode
	gpuLinks
	noNVLink
	missingNVLS
	ringsAmongNVLS // the same, but shown by the node's peers and not by a limit
	ncclOrFabric
	sharedUplinks

	unsteadyPort
	portBecameSlow
	portRate
	cableWithErrors
	cableWithLatency
	cableByLoopback
	receivingSide
	sendingSide
	halfWidth
	quarterWidth
	nodeOrUplinks
	leafUplink

	oneMachine
	allWereFaster
	tcpInsteadOfRDMA
	slowerInterface
	everySlot
	halfRateOnAll
	commonToAll
)

// suspects returns the ids of the checks of the settings that the remedy of a reason tells the user to check.
func (r reason) suspects() []string {
	switch r {
	case gpuDirectPath:
		return []string{findingid.GPUDirect, findingid.PCIeACS, findingid.PCIeIOMMU, findingid.GPUNICDistance}
	case insideNode, slotByRate:
		return []string{findingid.PCIeTransfers, findingid.PCIeIOMMU, findingid.NUMA}
	case receivingSide:
		return []string{findingid.PCIeTransfers, findingid.NUMA}
	case ncclOrFabric, noNVLink:
		return []string{findingid.NCCLConf}
	}
	return nil
}

// These match a measured rate to a cause, and are our choice. Package straggler decides whether it is slow.
const (
	// Shares of the healthy rate that half and a quarter of the lanes carry, with headers and noise.
	minHalfShare, maxHalfShare       = 0.42, 0.60
	minQuarterShare, maxQuarterShare = 0.21, 0.29
	// maxShareWithoutNVLink is about what PCIe leaves of a node's NVLink bandwidth. A broken link costs at most half.
	maxShareWithoutNVLink = 1.0 / 8
	// maxTuningShare is the most of the healthy rate at which a setting counts as the cause. A smaller loss is noise.
	maxTuningShare = 0.97
	// minLoopbackHeadroom is how many times faster than its pairs a port's loopback must be to put the cause outside
	// the node. Closer rates may have the same bottleneck.
	minLoopbackHeadroom = 1.15
	// minHealthyHeadroom is the same for a healthy loopback, which has no bottleneck: half of what sets a port apart.
	minHealthyHeadroom = 1.025
)

const (
	low    = record.ConfidenceLow
	medium = record.ConfidenceMedium
	high   = record.ConfidenceHigh
)

func (d *diagnosis) hasCause() bool { return d != nil && d.cause != unknownCause }

// addsToFinding reports whether the diagnosis says more than the finding of its measurement.
func (d *diagnosis) addsToFinding() bool {
	return d.hasCause() && d.cause != gpuLinks && d.confidence != low
}

// find returns the part's first check that has one of the ids, or nil.
func (d *diagnosis) find(ids ...string) *record.Finding {
	if i := slices.IndexFunc(d.checks, func(f record.Finding) bool { return slices.Contains(ids, f.ID) }); i >= 0 {
		return &d.checks[i]
	}
	return nil
}

func (d *diagnosis) hasShare(from, to float64) bool {
	return d.gbps >= from*d.healthyGBps && d.gbps <= to*d.healthyGBps
}

// isFastInHostMemory reports whether a culprit reaches its limit for host memory, and is faster there by more than noise.
func (d *diagnosis) isFastInHostMemory() bool {
	return d.hostGBps > 0 && d.hostGBps >= cmp.Or(d.hostLimit, d.culprit.Want) && straggler.PairBandwidth.Slow(d.culprit.GBps, d.hostGBps)
}

// outruns reports whether a loopback test is so much faster than its port's pairs that their bottleneck is outside the node.
func (d *judgedDevice) outruns(c *pairs.Culprit) bool {
	if d.isHealthy() && c.Side != pairs.BothSides {
		return d.gbps > minHealthyHeadroom*c.GBps
	}
	return d != nil && d.gbps > minLoopbackHeadroom*c.GBps
}

// isHealthy reports whether a device has passed its test without lagging, or is as fast as its peers.
func (d *judgedDevice) isHealthy() bool {
	return d != nil && (d.finding.Verdict == record.Pass && !d.lags || d.keepsUp)
}

// isSlow reports whether a device has not passed its test, or lags.
func (d *judgedDevice) isSlow() bool { return d != nil && (isProblem(&d.finding) || d.lags) }

// isAsSlowAs reports whether a loopback test is slow enough to explain its port's pairs.
func (d *judgedDevice) isAsSlowAs(c *pairs.Culprit) bool { return d.isSlow() && !d.outruns(c) }

// passesSlowly reports whether d is a loopback in GPU memory that passes, but lags. It is never a cause. As a symptom, it
// links a fault of the GPU to the port's slow pairs.
func (d *judgedDevice) passesSlowly() bool {
	return d != nil && d.lags && d.finding.Verdict == record.Pass && d.finding.ID == findingid.NICLoopback && d.result.InGPU()
}

// isSlowAlone reports whether a culprit's port is as slow in loopback, so that the cause is within the node.
func (d *diagnosis) isSlowAlone() bool { return d.test.isAsSlowAs(d.culprit) }

// isFastAlone reports whether a culprit's port is healthy in loopback, so that the cause is outside the node.
func (d *diagnosis) isFastAlone() bool {
	return d.test.outruns(d.culprit) && d.test.isHealthy()
}

// causeOfPort explains a port or node that is slow with its partners. The first rule that applies decides: measurements
// that locate the fault come before checks, and checks before guesses from the rate.
func (d *diagnosis) causeOfPort() (reason, string, *record.Finding) {
	slotCause, slotConfidence, slot := d.causeInSlot()
	rate, setting := d.find(findingid.RDMAPortRate, findingid.RDMAPortState), d.setting()
	errors := d.find(findingid.RDMACounters, findingid.EthernetCounters)
	isLate := d.culprit.Latency == pairs.Late
	switch {
	case d.culprit.Unsteady != nil && (errors != nil || !d.behindUplinks):
		return unsteadyPort, high, errors
	case d.isFastInHostMemory():
		return gpuDirectPath, high, d.find(gpuDirectPath.suspects()...)
	case d.isSlowAlone():
		return d.causeInNode()
	case slot != nil && !d.isFastAlone():
		return slotCause, slotConfidence, slot
	case rate != nil:
		return portRate, high, rate
	case errors != nil && isLate:
		return cableWithErrors, high, errors
	case errors != nil:
		return cableWithErrors, medium, errors
	case d.culprit.HasLeafMate():
		return leafUplink, medium, nil
	case setting != nil && !d.isFastAlone() && !d.culprit.WasFaster():
		return tuning, medium, setting
	case d.behindUplinks:
		return nodeOrUplinks, medium, nil
	case d.culprit.WasFaster():
		return portBecameSlow, medium, nil
	}
	cause, confidence := d.causeFromRate()
	return cause, confidence, nil
}

// causeFromRate explains a port about which no check has found anything.
func (d *diagnosis) causeFromRate() (reason, string) {
	// A small loss in loopback has another cause.
	isFastAlone := d.isFastAlone() || d.test.outruns(d.culprit) && !straggler.SinglePair.Slow(d.test.gbps, d.healthyGBps)
	switch side := d.culprit.Side; {
	case d.culprit.Latency == pairs.Late:
		return cableWithLatency, medium
	case !isFastAlone && slotsMatching(d.gbps, d.healthyGBps) != nil:
		return slotByRate, medium
	case isFastAlone && side == "":
		return cableByLoopback, medium
	case side == pairs.Receiving:
		return receivingSide, low
	case side == pairs.Sending:
		return sendingSide, low
	case d.hasShare(minHalfShare, maxHalfShare):
		return halfWidth, low
	case d.hasShare(minQuarterShare, maxQuarterShare):
		return quarterWidth, low
	}
	return unknownCause, low
}

// causeInNode explains a device that is slow in a test without a cable.
func (d *diagnosis) causeInNode() (reason, string, *record.Finding) {
	if cause, confidence, slot := d.causeInSlot(); slot != nil {
		return cause, confidence, slot
	}
	if slotsMatching(d.gbps, d.healthyGBps) != nil {
		return slotByRate, medium, nil
	}
	if setting := d.setting(); setting != nil {
		return tuning, medium, setting
	}
	return insideNode, medium, nil
}

// causeInSlot returns the check of a PCIe link that explains the rate, or nil. One that carries less than was measured
// was read while it saved power.
func (d *diagnosis) causeInSlot() (c reason, confidence string, check *record.Finding) {
	for i := range d.checks {
		f := &d.checks[i]
		switch slot, isKnown := slotOf(*f); {
		case f.ID != findingid.PCIeLink:
		case isKnown && matchesSlot(d.gbps, slot.gbps):
			return slotLimits, high, f
		case isKnown && d.gbps < slot.gbps:
			c, confidence, check = slotAndMore, medium, f
		case !isKnown && f.Verdict == record.Fail && check == nil:
			c, confidence, check = slotDegraded, medium, f
		}
	}
	return c, confidence, check
}

// setting returns the part's first check of a setting or a placement, if the part is slow enough for it to matter.
func (d *diagnosis) setting() *record.Finding {
	i := slices.IndexFunc(d.checks, func(f record.Finding) bool { return isTuning(f.ID) })
	if i < 0 || !d.hasShare(0, maxTuningShare) {
		return nil
	}
	return &d.checks[i]
}

// causeOfAllPairs explains pairs that are all equally far below the limit.
func (d *diagnosis) causeOfAllPairs() (reason, string) {
	switch {
	case d.isFastInHostMemory():
		return gpuDirectPath, high
	case d.culprit.OneMachine:
		return oneMachine, low
	case d.culprit.WasFaster():
		return allWereFaster, medium
	case d.overTCP == limitForRDMA:
		return tcpInsteadOfRDMA, high
	case d.fasterInterface != "":
		return slowerInterface, medium
	case d.overTCP == doubtfulLimit:
		return tcpInsteadOfRDMA, low
	case slotsMatching(d.gbps, d.healthyGBps) != nil:
		return everySlot, medium
	case d.gbps > minHalfShare*d.lineGBps && d.gbps < maxHalfShare*d.lineGBps:
		return halfRateOnAll, low
	}
	return commonToAll, low
}
