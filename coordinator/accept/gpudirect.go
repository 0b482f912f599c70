package accept

import (
	"cmp"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
)

// guestRemedy follows NCCL's troubleshooting guide: a host needs ACS for its guests, so full speed needs ATS in the NICs.
const guestRemedy = "ask the host's owner about what a virtual machine cannot see: the host's ACS slows GPUDirect unless the NICs use ATS"

func gpuDirectRemedy(s conclusion.PeerSettings) string {
	if s.Machine == conclusion.VirtualMachine {
		return guestRemedy + "; then check the GPU–NIC distance, and nvidia_peermem or dma-buf"
	}
	remedy := "check the GPU–NIC distance, " + s.Suspects() + ", and nvidia_peermem or dma-buf"
	if s.Machine == conclusion.UnknownMachine {
		remedy += "; in a virtual machine, the host's ACS and ATS"
	}
	return remedy
}

// withGuestRemedy puts the host's settings before a remedy, if d is a loopback through GPUDirect in a virtual machine. d may be nil.
func (d *judgedDevice) withGuestRemedy(s conclusion.PeerSettings, remedy string) string {
	if s.Machine != conclusion.VirtualMachine || d == nil || d.result.Op != record.NICLoopback || !d.result.InGPU() {
		return remedy
	}
	return guestRemedy + "; otherwise, " + remedy
}

// inHostMemory returns a diagnosis that has only the evidence of a culprit's test in host memory.
func (in *Input) inHostMemory(c *pairs.Culprit) *diagnosis {
	d := &diagnosis{culprit: new(*c), hostGBps: in.hostGBps(c)}
	if d.hostGBps > 0 {
		d.hostLimit = in.hostLimit(c)
	}
	return d
}

// hostLimit returns a culprit's limit in host memory, if the link to the CPU makes that lower than in GPU memory, as on GB300.
// Otherwise it returns 0.
func (in *Input) hostLimit(c *pairs.Culprit) float64 {
	p, kind := in.Profile, in.index().pairKind
	if p == nil {
		p = profile.NewAuto().For(profile.FoundInResults(in.Results))
	}
	limitIn := func(memory string) float64 {
		l := p.PairLimits(kind.Link, memory, record.PairMessageBytes(in.Results))
		if c.Direction == pairs.Both {
			return cmp.Or(l.BothGBps, l.GBps)
		}
		return l.GBps
	}
	if inHost := limitIn(record.MemoryHost); inHost < min(c.Want, limitIn(kind.Memory)) {
		return inHost
	}
	return 0
}

// hostGBps returns the best bandwidth of a culprit when it was measured again in host memory, or 0 if it was not.
// A test does not count if its repeat in GPU memory was fast too, as after a burst of other load.
func (in *Input) hostGBps(c *pairs.Culprit) (gbps float64) {
	if c.Unsteady != nil || c.SharedLoss { // a test at another time says nothing about it
		return 0
	}
	for _, s := range in.index().inHost {
		if in.Table != nil && c.Covers(in.Table, s) && in.lastGBps(s) < c.Want {
			gbps = max(gbps, s.Value)
		}
	}
	return gbps
}

// lastGBps returns the latest bandwidth that the table has for the transfer of a sample, or 0.
func (in *Input) lastGBps(like pairs.Sample) float64 {
	for _, s := range slices.Backward(in.Table.Bandwidth) {
		if s.A == like.A && s.B == like.B && s.Rail == like.Rail && s.Direction == like.Direction {
			return s.Value
		}
	}
	return 0
}

// gpuMemoryFindings returns a failure for each port that could not use GPU memory in the pair tests. The bandwidths
// of two nodes cannot show on which one that was.
func (in *Input) gpuMemoryFindings() (out []record.Finding) {
	if in.Table == nil {
		return nil
	}
	for _, f := range pairs.GPUFaults(in.Results) {
		// A stream's error may be listed for both of its ends.
		if f.Node >= len(in.Table.Nodes) || in.Pairs != nil && slices.Contains(in.Pairs.Good(), in.Table.Nodes[f.Node]) {
			continue
		}
		node := in.Table.Nodes[f.Node]
		out = append(out, record.Finding{ID: findingid.GPUDirect, Verdict: record.Fail, Node: node,
			Subject: cmp.Or(in.portName(node, f.Rail), pairs.RailName(f.Rail)), Device: record.PortDevice(in.portName(node, f.Rail)),
			Got:  f.Error,
			Want: "RDMA to and from GPU memory", Remedy: gpuDirectRemedy(in.index().peerSettings[node])})
	}
	return out
}

// stagedFindings returns a warning for each node on which NCCL has not used GPUDirect RDMA.
func (in *Input) stagedFindings() (out []record.Finding) {
	for _, node := range in.Nodes {
		if in.StagedOnNCCL[node] {
			out = append(out, record.Finding{ID: findingid.NCCLGDR, Verdict: record.Warn, Node: node, Subject: "GPUDirect RDMA on NCCL",
				Got: nccllog.StagedChannels, Want: "enabled", Remedy: nccllog.StagedRemedy})
		}
	}
	return out
}

// stagedLink is the cause of a slow test on NCCL, if a node of it lacks GPUDirect RDMA.
func stagedLink() *wrongLink {
	return &wrongLink{used: "host memory", wanted: "GPUDirect RDMA", remedy: nccllog.StagedRemedy}
}

// isSlowWithoutGPUDirect reports whether p is a node that is slow with others on NCCL, and has not used GPUDirect RDMA.
func (in *Input) isSlowWithoutGPUDirect(p *problem) bool {
	f := &p.finding
	isOnNCCL := f.ID == findingid.NCCL || f.ID == findingid.Limit && f.Measured.Network
	return isOnNCCL && hasValue(f.Measured) && in.StagedOnNCCL[f.Node] && !in.hasSlowLinks()
}

// pairsWithoutGPUFaults returns the report of the pair tests. If ports that could not use GPU memory made most pairs
// fail, that leaves their partners unknown: gpuMemoryFindings fails the ports themselves.
func (in *Input) pairsWithoutGPUFaults() *pairs.Report {
	if len(pairs.GPUFaults(in.Results)) == 0 {
		return in.Pairs
	}
	r := *in.Pairs
	r.Culprits = slices.Clone(r.Culprits)
	for i := range r.Culprits {
		if c := &r.Culprits[i]; (c.Kind == pairs.All || c.Kind == pairs.Leaf) && c.GBps <= pairs.FailedGBps && !c.Wrong {
			c.Verdict, c.Fix = record.Unknown, "repair the ports that cannot use GPU memory, and measure again"
		}
	}
	return &r
}
