package record

import (
	"maps"

	"busbw/reports/base/textfmt"
)

// A Gap is something that the nodes have, or that the user asked for, and that a result does not cover.
type Gap string

// The keys of Gaps.
const (
	GapRDMA      Gap = "rdma"      // data went over TCP, although a node has RDMA devices
	GapGPUDirect Gap = "gpudirect" // pairs used host memory, because no port can use GPU memory
	GapFarPorts  Gap = "far_ports" // pairs used host memory, as jobs do where the ports are far from the GPUs
	GapPorts     Gap = "ports"     // ranks used fewer RDMA ports than their GPUs have
	GapScopes    Gap = "scopes"    // the run skipped a scope that the user named

	GapGPUs       Gap = "gpus"           // buffers were in host memory, although a node has GPUs
	GapSharedGPUs Gap = "shared_gpus"    // several ranks used one GPU
	GapInterface  Gap = "slow_interface" // TCP used a slower interface than all nodes have
)

// Gaps holds the gaps of a result, each with a text for people. Only the keys decide anything. Results may share one map.
type Gaps map[Gap]string

// Lookup returns the text of a gap, fit for printing.
func (g Gaps) Lookup(gap Gap) (text string, found bool) {
	text, found = g[gap]
	return textfmt.Sanitize(text, 320), found
}

// With returns the gaps of both, and changes neither.
func (g Gaps) With(more Gaps) Gaps {
	if len(more) == 0 {
		return g
	}
	all := maps.Clone(more)
	maps.Copy(all, g)
	return all
}
