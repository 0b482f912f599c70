package accept

import (
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// ownFaults returns, by node, the first failure of a fault that only the node can explain. A node has the status Failed
// exactly if it has one.
func (c *census) ownFaults(faults []*fault) map[string]*record.Finding {
	var failures []*record.Finding
	alike := map[testedPart]map[string]float64{} // the nodes whose part is slow for no known reason, and its Kept
	for _, fault := range faults {
		for _, f := range c.decisive(fault) {
			failures = append(failures, f)
			if part := testedPartOf(f); c.fit[f.Node] == measurable && !c.shared.has(f) {
				if alike[part] == nil {
					alike[part] = map[string]float64{}
				}
				alike[part][f.Node] = f.Measured.Kept
			}
		}
	}
	own := map[string]*record.Finding{}
	for _, f := range failures {
		if own[f.Node] == nil && c.isOwn(f, countAsSlow(alike[testedPartOf(f)], f.Measured.Kept)) {
			own[f.Node] = f
		}
	}
	return own
}

// countAsSlow counts the nodes that kept about as little of their rate in the soak, or less. For other tests it counts all.
// If three of five nodes slow down by 12, 30 and 50 %, they count 3, 2 and 1, so only the last two are blamed.
func countAsSlow(keptByNode map[string]float64, kept float64) (nodes int) {
	if kept == 0 {
		return len(keptByNode)
	}
	for _, other := range keptByNode {
		nodes += stats.Bit(!straggler.SinglePair.Slow(kept, other))
	}
	return nodes
}

// A testedPart is equal for one test of the same device on several nodes. Different devices have no common cause.
type testedPart struct{ id, device string }

func testedPartOf(f *record.Finding) testedPart { return testedPart{f.ID, f.Device.Name} }

// decisive returns the failures of single nodes that say whose fault it is: the checks, and the first test unless a check
// explains it. A group has none.
func (c *census) decisive(fault *fault) (out []*record.Finding) {
	if fault.group != nil {
		return nil
	}
	isExplained := false
	for _, p := range fault.problems() {
		f := &p.finding
		basis, isFailureOfOne := findingid.Of(f.ID).Basis, f.Verdict == record.Fail && len(f.Nodes) <= 1
		if !isFailureOfOne || isExplained && basis == findingid.Measured {
			continue
		}
		isCommonError := isPortError(f) && c.isCentral(f) // the port's speed may still set it apart
		out, isExplained = append(out, f), isExplained || basis != findingid.Circumstantial && !isCommonError
	}
	return out
}

func isPortError(f *record.Finding) bool {
	return f.ID == findingid.RDMACounters || f.ID == findingid.EthernetCounters
}

// isOwn reports whether only its node can explain a failure. nodes counts those that have it on the same device.
func (c *census) isOwn(f *record.Finding, nodes int) bool {
	id := findingid.Of(f.ID)
	switch {
	case id.Basis == findingid.Circumstantial:
		// Healthy nodes have such findings too, for example a log line about an unplugged cable.
		return false
	case isRegistering(*f), id.Basis == findingid.Measured && c.starting[f.Node]:
		// A GPU that has just started has yet to train its links and to join its fabric. Until then, no test of its node is fair.
		return false
	case f.State == record.IdleFunction:
		// Its cables have a link. Under Kubernetes, it is down until a pod takes it.
		return false
	case f.State == record.CUDAUnavailable:
		// A stub library in the environment causes that too, and so does a job that holds the GPU.
		return false
	case id.Kind == findingid.Fabric:
		// A link has two ends, and the fault may be at the switch.
		return c.isOwnLink(f)
	case id.Kind != findingid.Node:
		// The finding is not about the node's hardware, or its id is from a later release.
		return false
	case f.State == record.WrongCopy:
		// Wrong data needs no comparison, and no other job causes it. If every node has it, the cause is their image or firmware.
		return isOneOrNotAll(max(1, nodes), c.tested.nodes)
	case id.Basis == findingid.Measured:
		// A test that fails on the same device of most nodes points to their design or their settings.
		return c.isSlowItself(f) && isOneOrAtMostHalf(nodes, c.measured)
	case f.ID == findingid.RDMAPortRate && c.trainedDown[nodeDevice{f.Node, f.Device.Name}]:
		// Whatever the type of the node, its other ports show what this one should reach.
		return true
	case id.Basis == findingid.Counted && c.hasProfile:
		// The node has fewer devices than the profile expects. If most nodes do, the profile may be wrong.
		return c.fit[f.Node] != otherType && c.ofType.isRare(f.ID)
	case f.ID == findingid.GPUDriver && f.Device == record.Device{} && c.fit[f.Node] != unusableDevices:
		// The driver works, and its complaint names no GPU. Any container with mismatched libraries causes that.
		return false
	}
	// A hardware check has failed. If it fails on every node, the cause is their image or firmware.
	return isOneOrNotAll(c.tested.failures[f.ID], c.tested.nodes)
}

// isOneOrAtMostHalf reports whether n nodes are few enough to be blamed for a failed test. The share is our choice.
func isOneOrAtMostHalf(n, of int) bool { return 2*n <= max(2, of) }

// isOneOrNotAll reports whether n nodes are few enough to be blamed for a failed hardware check. The share is our choice.
func isOneOrNotAll(n, of int) bool { return n == 1 || n < of }

// isOwnLink reports whether a failure of the fabric is in the node's own link to it.
func (c *census) isOwnLink(f *record.Finding) bool {
	switch {
	case f.State == record.PortInit && c.tested.nodes == 1: // no other node shows that a subnet manager runs
		return false
	case f.MayBeUncabled && c.tested.nodes == 1: // no other node shows that the port should have a cable
		return false
	case isPortError(f) && c.busy[f.Node]: // they also rise when a job's peer fails
		return false
	}
	return !c.isCentral(f)
}

// isSlowItself reports whether neither the limit, nor the set-up, nor a switch explains a failed test.
func (c *census) isSlowItself(f *record.Finding) bool {
	switch {
	case c.shared.has(f), f.Measured.OfPaths:
		// The part is as fast as its peers, or the paths to its partners can explain it, as behind a slow uplink.
		return false
	case c.fit[f.Node] != measurable, c.busy[f.Node]:
		// The test was not fair: the node is of another type, lacks a library, or runs another job.
		return false
	case c.badSetup[f.Node] && !isSpeed(f):
		// A wrong setting, such as too little locked memory, can keep any test from running.
		return false
	case c.noStandard[f.Measured.Heading]:
		// No ports nearly pass, and among so few nodes, one may stand out by chance.
		return false
	case f.ID == findingid.GPUDirect && c.tested.nodes == 1:
		// GPUDirect either works or does not, so a single node needs no comparison.
		return true
	case isSpeed(f):
		// A slow part is at fault if it stands out from the others, however few the nodes are.
		return c.shared.standsOut(f)
	}
	// The test did not work, or the part slowed down. A node that passes shows that the set-up is not the cause.
	return c.anyPassed
}

// isRegistering reports whether a failure may end when a GPU has registered with its fabric.
func isRegistering(f record.Finding) bool { return f.State == record.Registering }

// IsBusy reports whether a finding says that other processes use a GPU.
func IsBusy(f record.Finding) bool {
	return f.ID == findingid.GPUProcesses && f.Verdict == record.Warn
}
