package runner

import (
	"bytes"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/worker/gpu"
	"busbw/worker/topo"
)

// pathLevels lists the path types of NCCL_P2P_LEVEL and NCCL_NET_GDR_LEVEL, nearest first (NCCL 2.30,
// src/graph/topo.cc). The native engine never routes through a third GPU (NVB, PXN). As levels, those two allow
// everything nearer, and a note tells where NCCL would use NVB.
var pathLevels = []string{"LOC", "NVL", "NVB", "C2C", "PIX", "PXB", "P2C", "PXN", "PHB", "SYS"}

// levelName converts the numeric levels of older NCCL versions to names. Numbers above the last level mean the last
// (src/graph/paths.cc).
func levelName(set string) string {
	if set == "" || set[0] < '0' || set[0] > '9' {
		return set
	}
	old := []string{"LOC", "PIX", "PXB", "PHB", "SYS"}
	return old[min(int(set[0]-'0'), len(old)-1)]
}

// pathRank returns the index of a path in pathLevels. Like NCCL, it treats NODE as PHB (src/graph/paths.cc). An
// unknown path is the farthest.
func pathRank(path string) int {
	switch {
	case path == record.PathNODE:
		path = record.PathPHB
	case strings.HasPrefix(path, "NV") && path != "NVB":
		path = "NVL"
	}
	if at := slices.Index(pathLevels, path); at >= 0 {
		return at
	}
	return len(pathLevels) - 1
}

// withinLevel reports whether a path is no farther than a level.
func withinLevel(path, level string) bool { return pathRank(path) <= slices.Index(pathLevels, level) }

const unknownPath = "not known"

// gpuTopology applies NCCL's distance rules to a node's GPUs and RDMA devices.
type gpuTopology struct {
	t    record.Topology
	env  ncclenv.Config
	gpus int  // GPUs that the node's ranks use
	amd  bool // the node has AMD CPUs
}

// readTopology reads this node's topology.
func (r *runner) readTopology() gpuTopology {
	found, tree := r.readGPUs(), r.tree()
	n := gpuTopology{t: topo.Read("", tree, found.all, found.whyIncomplete), env: r.env}
	own := sliceutil.Map(r.gpus.own, func(g gpu.Info) int { return g.Ordinal })
	n.gpus = len(slices.Compact(slices.Sorted(slices.Values(own))))
	cpu, _ := fs.ReadFile(r.root, "proc/cpuinfo") // if unreadable, the rule for other vendors applies
	n.amd = bytes.Contains(cpu, []byte("AuthenticAMD"))
	for _, port := range slices.Concat(r.opened.get()...) {
		topo.ShortenPaths(n.t, tree, port.Rail.HCA.Name, port.Rail.HCA.DataDirect)
	}
	return n
}

// p2pLevel returns the maximum distance for peer access, and where it comes from. NCCL's default is PXB, which
// crosses no CPU; for two GPUs on AMD CPUs it is SYS (src/graph/paths.cc, ncclTopoCheckP2p).
func (n gpuTopology) p2pLevel() (to, origin string) {
	switch set := n.env.P2PLevel; {
	case set != "":
		return levelName(set), "NCCL_P2P_LEVEL=" + set
	case n.amd && n.gpus <= 2:
		return "SYS", "NCCL_P2P_LEVEL defaults to SYS for two GPUs on AMD CPUs"
	}
	return "PXB", "NCCL_P2P_LEVEL defaults to PXB"
}

// whyNoP2P returns why NCCL_P2P_LEVEL forbids peer access between two GPUs, or "". If the variable is unset and a
// shorter path than the known one may exist, the driver decides.
func (n gpuTopology) whyNoP2P(a, b gpu.Info) string {
	i, j := n.gpuIndex(a), n.gpuIndex(b)
	path := unknownPath
	if i >= 0 && j >= 0 {
		path = n.t.Paths[i][j]
	}
	to, origin := n.p2pLevel()
	if n.env.P2PLevel == "" && (path == record.PathUnknown || n.hasUnknownNVLinks(a) || n.hasUnknownNVLinks(b)) || withinLevel(path, to) {
		return ""
	}
	return fmt.Sprintf("%s and the path between them is %s", origin, path)
}

// hasUnknownNVLinks reports whether a GPU may have NVLinks that are not known. Only NVML reports them, so a
// container without it sees only the PCIe path.
func (n gpuTopology) hasUnknownNVLinks(g gpu.Info) bool {
	i := n.gpuIndex(g)
	return i < 0 || slices.ContainsFunc(n.t.GPUs[i].Absent, coversNVLinks) ||
		slices.ContainsFunc(n.t.GPUs[i].NVLinks, func(l record.NVLink) bool { return l.Up == nil || *l.Up && l.RemoteKind == "" })
}

// nvbNote returns a note if NCCL would route between two GPUs through a third that has NVLinks to both
// (src/graph/paths.cc, PATH_NVB), or "".
func (n gpuTopology) nvbNote(a, b gpu.Info) string {
	to, _ := n.p2pLevel()
	i, j := n.gpuIndex(a), n.gpuIndex(b)
	if i < 0 || j < 0 || pathRank(n.t.Paths[i][j]) <= pathRank("NVL") || !withinLevel("NVB", to) {
		return ""
	}
	for x := range n.t.GPUs {
		if x != i && x != j && pathRank(n.t.Paths[i][x]) == pathRank("NVL") && pathRank(n.t.Paths[x][j]) == pathRank("NVL") {
			return fmt.Sprintf("NCCL would go through GPU %d, which has NVLinks to both (NVB)", x)
		}
	}
	return ""
}

func (n gpuTopology) gpuIndex(g gpu.Info) int {
	return slices.IndexFunc(n.t.GPUs, func(x record.GPU) bool { return gpu.SamePCI(x.PCI, g.PCI) })
}

// whyNoGDR returns why NCCL_NET_GDR_LEVEL forbids GDR between a GPU and an RDMA device, or "". NCCL's default is
// P2C: across PCIe switches, but across a CPU only if NVLink-C2C attaches the GPU to it. With NCCL_NET_GDR_C2C=0
// the default is PXB.
func (n gpuTopology) whyNoGDR(g gpu.Info, device string) string {
	to := levelName(n.env.GDRLevel)
	if to == "" {
		to = "P2C"
		if n.env.NoGDRC2C {
			to = "PXB"
		}
	}
	path := n.pathToNIC(g, device)
	if withinLevel(path, to) {
		return ""
	}
	return fmt.Sprintf("the path between GPU %d and %s is %s, beyond NCCL_NET_GDR_LEVEL=%s", g.Ordinal, device, path, to)
}

// whyTooFar is whyNoGDR, except that an unknown path counts only if the user has set a level.
func (n gpuTopology) whyTooFar(g gpu.Info, device string) string {
	if path := n.pathToNIC(g, device); n.env.GDRLevel == "" && (path == unknownPath || path == record.PathUnknown) {
		return ""
	}
	return n.whyNoGDR(g, device)
}

func (n gpuTopology) pathToNIC(g gpu.Info, device string) string {
	i, d := n.gpuIndex(g), slices.IndexFunc(n.t.NICs, func(x record.NIC) bool { return x.Name == device })
	if i < 0 || d < 0 {
		return unknownPath
	}
	return n.overC2C(i, n.t.Paths[i][len(n.t.GPUs)+d])
}

// overC2C turns a path through the CPU into P2C if NVLink-C2C attaches the GPU and no other NIC is nearer.
func (n gpuTopology) overC2C(g int, path string) string {
	c2c := n.t.GPUs[g].C2C
	if c2c == nil || !*c2c || pathRank(path) != slices.Index(pathLevels, "PHB") ||
		slices.ContainsFunc(n.t.Paths[g][len(n.t.GPUs):], func(w string) bool { return pathRank(w) < pathRank(path) }) {
		return path
	}
	return "P2C"
}

// whyNoGDRRead returns why NCCL_NET_GDR_READ forbids sending from GPU memory, or "". The default allows it from
// Ampere on, and before that for a single GPU or one with NVLinks (src/graph/paths.cc, ncclTopoCheckGdr).
func (n gpuTopology) whyNoGDRRead(g gpu.Info) string {
	switch set := n.env.GDRRead; {
	case set == "0":
		return "NCCL_NET_GDR_READ=0"
	case set != "" || g.Major >= 8 || n.gpus <= 1:
		return ""
	}
	if i := n.gpuIndex(g); i >= 0 && slices.ContainsFunc(n.t.Paths[i][:len(n.t.GPUs)],
		func(w string) bool { return strings.HasPrefix(w, "NV") }) {
		return ""
	}
	return "NCCL_NET_GDR_READ defaults to 0 for GPUs before Ampere without NVLink"
}

// coversNVLinks reports whether an entry of GPU.Absent, of the form "field, field: reason", lists the NVLinks.
func coversNVLinks(absent string) bool {
	list, _, _ := strings.Cut(absent, ":")
	fields := strings.Split(list, ", ")
	return slices.Contains(fields, "nvlinks") || slices.Contains(fields, "everything")
}
