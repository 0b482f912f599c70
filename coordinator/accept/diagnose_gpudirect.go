package accept

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/straggler"
)

const (
	gpuDirectCause  = "GPUDirect RDMA: the path between the NIC and GPU memory"
	gpuDirectRemedy = "check the GPU–NIC distance, ACS on the bridges between them, and nvidia_peermem or dma-buf"
)

// gpuDirectFault fills in d and returns true if a culprit of tests in GPU memory is fast in host memory. If it is
// slow there too, it only notes that.
func (in *Input) gpuDirectFault(c *pairs.Culprit, d *Diagnosis) bool {
	host := in.hostGBps(c)
	if host == 0 {
		return false
	}
	if host < c.Want {
		if !straggler.SinglePair.Slow(c.GBps, host) {
			d.Not = append(d.Not, fmt.Sprintf("not GPUDirect: it reaches only %s Gb/s in host memory, too", formatRate(8*host)))
		}
		return false
	}
	d.Cause, d.Sure, d.Do = gpuDirectCause, record.ConfidenceHigh, gpuDirectRemedy
	d.Not = []string{fmt.Sprintf("not the cable, port or switch: it reaches %s Gb/s in host memory", formatRate(8*host))}
	for _, f := range in.problems(d.Node, findingid.GPUDirect, findingid.PCIeACS, findingid.PCIeIOMMU, findingid.GPUNICDistance) {
		d.Because = append(d.Because, formatEvidence(f))
	}
	return true
}

// hostGBps returns the best bandwidth of a culprit when it was measured again in host memory, or 0 if it was not.
func (in *Input) hostGBps(c *pairs.Culprit) (gbps float64) {
	for _, s := range in.index().inHost {
		if in.Table != nil && c.Covers(in.Table, s) {
			gbps = max(gbps, s.Value)
		}
	}
	return gbps
}

// sharedGPUDirect diagnoses the culprits of several nodes that are fast in host memory.
func (in *Input) sharedGPUDirect() (out []Diagnosis) {
	if in.Pairs == nil {
		return nil
	}
	for i := range in.Pairs.Culprits {
		c := &in.Pairs.Culprits[i]
		d := Diagnosis{Subject: c.Subject(), Because: slices.Clip(c.Why)}
		if (c.Kind == pairs.Leaf || c.Kind == pairs.Undecided) && in.gpuDirectFault(c, &d) {
			out = append(out, d)
		}
	}
	return out
}

// gpuMemoryFindings returns a failure for each port that could not use GPU memory in the pair tests. The bandwidths
// of two nodes cannot show on which one that was.
func (in *Input) gpuMemoryFindings() (out []record.Finding) {
	if in.Table == nil {
		return nil
	}
	for _, f := range pairs.GPUFaults(in.Results) {
		// A stream's error may be listed for both of its ends.
		if f.Node >= len(in.Table.Nodes) || in.Pairs != nil && slices.Contains(in.Pairs.Good, in.Table.Nodes[f.Node]) {
			continue
		}
		node := in.Table.Nodes[f.Node]
		out = append(out, record.Finding{ID: findingid.GPUDirect, Verdict: record.Fail, Node: node,
			Subject: cmp.Or(in.portName(node, f.Rail), railName(f.Rail)), Device: record.PortDevice(in.portName(node, f.Rail)),
			Got:  f.Error,
			Want: "RDMA to and from GPU memory", Remedy: gpuDirectRemedy})
	}
	return out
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
