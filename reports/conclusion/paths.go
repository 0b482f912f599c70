package conclusion

import (
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// A Path is what carried the data of a result between nodes.
type Path int

// The paths. NCCL's are those that its log shows.
const (
	NoPath     Path = iota // the data stayed within the nodes, or the result does not say
	OverTCP                // at least a part of it
	OverRDMA               // or through a network plugin of NCCL
	OverNVLink             // all of it, between the trays of a rack
)

// PathOf returns the path of a result.
func PathOf(r *record.Result) Path {
	channels := ncclpath.Of(r.Effective)
	switch {
	case r.NodesPerGroup() < 2:
		return NoPath
	case r.UsesLink(record.LinkTCP) || channels.Sockets:
		return OverTCP
	case r.UsesLink(record.LinkVerbs) || channels.RDMA:
		return OverRDMA
	case channels.OnlyNVLink():
		return OverNVLink
	}
	return NoPath
}

// String returns the path as the end of a sentence, or "".
func (p Path) String() string {
	return [...]string{"", "over TCP", "over RDMA", "over multi-node NVLink"}[p]
}

// pathText names the path of a result on NCCL, unless it is the one that a reader assumes.
func pathText(m *record.Measurement) string {
	if p := PathOf(&m.Result); m.OnNCCL() && p != OverRDMA {
		return p.String()
	}
	return ""
}

// AsksForTCP reports whether the settings of a result turn RDMA off.
func AsksForTCP(r *record.Result) bool { return ncclenv.DisablesRDMA(r.Config[ncclenv.IBDisableName]) }

// TCPFallback returns why a result went over TCP, if a node has RDMA devices and nobody has turned them off.
func TCPFallback(r *record.Result) (why string, fellBack bool) {
	why, fellBack = r.Gaps.Lookup(record.GapRDMA)
	return why, fellBack && PathOf(r) == OverTCP && !AsksForTCP(r)
}

// RDMAGap is what a test over TCP leaves unjudged on nodes that have RDMA ports.
const RDMAGap = "the RDMA ports, because the data went over TCP"

// MNNVLVariable is the variable that keeps NCCL from using NVLink between nodes if it is 0 (NCCL's src/init.cc).
const MNNVLVariable = "NCCL_MNNVL_ENABLE"

// WithoutMNNVL is the setting that makes NCCL use the network between the trays of a rack.
const WithoutMNNVL = MNNVLVariable + "=0"

// PathGaps holds the paths that nodes have, and that their results did not take. A result proves only what carried it.
// Each field is a text for [Conclusion.AddUnjudged], or "".
type PathGaps struct {
	RDMA, GPUDirect, Ports string

	overNVLink, overNetwork bool // some result on NCCL
}

// PathGapsOf returns the gaps of results.
func PathGapsOf(results []record.Result) (g PathGaps) {
	for i := range results {
		g.Add(&results[i])
	}
	return g
}

// Add takes a result into account. Of a watch only the latest test counts, because the nodes may have been repaired.
func (g *PathGaps) Add(r *record.Result) {
	path := PathOf(r)
	if path == NoPath || r.Error != "" {
		return
	}
	if r.Verb == record.WatchVerb {
		*g = PathGaps{}
	}
	if why, fellBack := TCPFallback(r); fellBack {
		g.RDMA = RDMAGap + " (" + why + ")"
	} else if path == OverTCP && r.Network.Ports > 0 && g.RDMA == "" {
		g.RDMA = RDMAGap
	}
	if why, ok := r.Gaps.Lookup(record.GapGPUDirect); ok {
		g.GPUDirect = "GPUDirect RDMA, because no port can use GPU memory (" + why + ")"
	}
	if rest, ok := r.Gaps.Lookup(record.GapPorts); ok {
		g.Ports = "some RDMA ports, because " + rest
	}
	if r.OnNCCL() {
		g.overNVLink, g.overNetwork = g.overNVLink || path == OverNVLink, g.overNetwork || path != OverNVLink
	}
}

// OnlyNVLink reports whether NCCL crossed nodes, and never used the network for that.
func (g PathGaps) OnlyNVLink() bool { return g.overNVLink && !g.overNetwork }

// List returns the texts of the gaps.
func (g PathGaps) List() []string {
	all := []string{g.RDMA, g.GPUDirect, g.Ports}
	if g.OnlyNVLink() {
		all = append(all, "NCCL over the network, because it used only multi-node NVLink between the nodes ("+WithoutMNNVL+" measures it)")
	}
	return slices.DeleteFunc(all, func(text string) bool { return text == "" })
}

// GPUGap returns what results leave unjudged because their ranks had no GPU of their own, or "".
func GPUGap(results []record.Result) string {
	for i := range results {
		if why, ok := results[i].Gaps.Lookup(record.GapGPUs); ok {
			return "the GPUs, because the buffers were in host memory: " + why
		}
		if how, ok := results[i].Gaps.Lookup(record.GapSharedGPUs); ok {
			return "the speed with one rank per GPU, because " + how
		}
	}
	return ""
}
