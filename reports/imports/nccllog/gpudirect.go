package nccllog

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware"
	"busbw/reports/record/ncclpath"
)

// GPUDirect is what NCCL's lines show about GPUDirect RDMA. The zero value is ready to use.
type GPUDirect struct {
	Used   bool // NCCL enabled it, or a channel uses it
	Staged bool // an RDMA channel does not use it
	DMABuf bool // the GPU driver exports dma-buf
	RDMA   bool // NCCL uses RDMA NICs

	disabled   []DisabledNIC
	allDirect  map[string]bool // by host: all its network channels use it
	anyStaged  bool            // like Staged, but it includes the channels of send and receive
	stagedLine int             // of the first of those

	hasSoftware, hasNIC bool // among the devices that the lines name
}

// DisabledNIC is a NIC for which NCCL disabled GPUDirect RDMA.
type DisabledNIC struct {
	Host, Index, Name string // each may be empty
	TooFar            bool   // only for a GPU beyond NCCL_NET_GDR_LEVEL
}

// Device returns the NIC's name, or else its index.
func (n DisabledNIC) Device() string { return cmp.Or(n.Name, "HCA "+n.Index) }

func (n DisabledNIC) String() string {
	if n.Name == "" {
		return strings.TrimSpace(n.Host + " " + n.Index)
	}
	return strings.TrimSpace(fmt.Sprintf("%s %s '%s'", n.Host, n.Index, n.Name))
}

var (
	gdrDisabled = lazyregexp.New(`(?i)GPU Direct RDMA Disabled for (?:GPU \S+ / )?(?:HCA|GPU)\s*(\w{0,16})\s*'?([\w.-]{0,60})'?` +
		`\s*(\(distance)?`)
	dmabufAvailable = lazyregexp.New(`(?i)(?:DMA-?BUF is (?:available|supported)|Using DMABUF)`)
)

// ParseGPUDirect parses lines of any origin, with or without NCCL's prefix.
func ParseGPUDirect(lines []string) (g GPUDirect) {
	for i, line := range lines {
		host := Host(line)
		if at := strings.Index(line, "via NET/"); at >= 0 {
			g.addChannel(host, ncclpath.ParseChannel(line[at+len("via "):]), i+1)
		}
		g.parseDecision(host, []byte(line))
		if _, ports, ok := strings.Cut(line, usingPorts); ok {
			g.notePorts(ports)
		}
		g.DMABuf = g.DMABuf || dmabufAvailable.MatchString(line)
		g.RDMA = g.RDMA || strings.Contains(line, "NCCL INFO NET/IB : Using") || strings.Contains(line, "NCCL INFO Using network IB")
	}
	return g
}

// notePorts records the kinds of devices in a list such as "[0]mlx5_0:1/IB [1]rxe0:1/RoCE".
func (g *GPUDirect) notePorts(list string) {
	for _, port := range portPattern.FindAllStringSubmatch(list, maxKept) {
		g.noteDevice(port[1])
	}
}

func (g *GPUDirect) noteDevice(name string) {
	isSoftware := hardware.IsSoftwareRDMA(name)
	g.hasSoftware, g.hasNIC = g.hasSoftware || isSoftware, g.hasNIC || !isSoftware && name != ""
}

// HasOnlySoftware reports whether all RDMA devices run on the CPU, so that no module can give them GPUDirect RDMA.
func (g *GPUDirect) HasOnlySoftware() bool { return g.hasSoftware && !g.hasNIC }

// addChannel records whether a channel uses it.
func (g *GPUDirect) addChannel(host string, c ncclpath.Channel, number int) {
	if c.Transport != ncclpath.Net {
		return
	}
	g.Used = g.Used || c.GPUDirect
	if c.Network.IsVerbs() && c.IsStaged() {
		g.Staged = g.Staged || !c.Shared
		g.anyStaged, g.stagedLine = true, cmp.Or(g.stagedLine, number)
	}
	if g.allDirect == nil {
		g.allDirect = map[string]bool{}
	}
	earlier, known := g.allDirect[host]
	if known || len(g.allDirect) < maxHosts {
		g.allDirect[host] = c.GPUDirect && (earlier || !known)
	}
}

// parseDecision records a line that enables or disables GPUDirect RDMA. It reports whether that disables it for a new NIC.
func (g *GPUDirect) parseDecision(host string, message []byte) (added bool) {
	g.Used = g.Used || bytes.Contains(message, []byte("GPU Direct RDMA Enabled for"))
	m := gdrDisabled.FindSubmatch(message)
	if m == nil || bytes.Contains(message, []byte("NET/Socket")) { // NCCL logs it for TCP interfaces too
		return false
	}
	nic := DisabledNIC{Host: host, Index: string(m[1]), Name: string(m[2]), TooFar: m[3] != nil}
	g.noteDevice(nic.Name)
	if len(g.disabled) == maxKept || slices.Contains(g.disabled, nic) {
		return false
	}
	g.disabled = append(g.disabled, nic)
	return true
}

// Disabled returns the NICs without GPUDirect RDMA. It leaves out the hosts whose network channels all use it: there such
// a NIC is not in use, or only far from some GPUs.
func (g *GPUDirect) Disabled() []DisabledNIC {
	return slices.DeleteFunc(slices.Clone(g.disabled), func(n DisabledNIC) bool { return g.allDirect[n.Host] })
}

// AllDirect reports whether there are network channels, and all use GPUDirect RDMA.
func (g *GPUDirect) AllDirect() bool {
	for _, direct := range g.allDirect {
		if !direct {
			return false
		}
	}
	return len(g.allDirect) > 0
}

// hasDirectHost reports whether all network channels of some host use GPUDirect RDMA.
func (g *GPUDirect) hasDirectHost() bool {
	return slices.Contains(slices.Collect(maps.Values(g.allDirect)), true)
}

// OnlyTooFar reports whether distance is the only reason for which NCCL disabled it.
func OnlyTooFar(nics []DisabledNIC) bool {
	return len(nics) > 0 && !slices.ContainsFunc(nics, func(n DisabledNIC) bool { return !n.TooFar })
}

// The texts for GPUDirect RDMA that NCCL's log alone supports.
const (
	StagedChannels = "NCCL's RDMA channels are staged through host memory (no GDRDMA in their log lines)"
	StagedRemedy   = "check lsmod (nvidia_peermem), dma-buf support, NCCL_NET_GDR_LEVEL and the GPU–NIC distance"
	LoadedRemedy   = "nvidia_peermem is loaded, so run busbw check there: it tries to register GPU memory, and shows the GPU–NIC distance"
	distanceRemedy = "give each GPU a NIC on its PCIe switch (busbw topo), or raise NCCL_NET_GDR_LEVEL"
	SoftwareDevice = "the RDMA device is software, such as Soft-RoCE, which cannot reach GPU memory"
	SoftwareRemedy = "use an RDMA NIC; without one, compare with TCP (NCCL_IB_DISABLE=1)"
	UpgradeForGDR  = "use NCCL 2.23.4 or later"
)

// ExplainDisabled returns why NCCL disabled GPUDirect RDMA, and what to do. version is NCCL's, or "" if it is unknown.
func ExplainDisabled(tooFar bool, version string) (why, remedy string) {
	if tooFar {
		return "the NIC is too far from the GPU", distanceRemedy
	}
	remedy = "check whether nvidia_peermem is loaded (lsmod) and registered (/sys/kernel/mm/memory_peers); " +
		"if not, load it after the RDMA drivers, or use dma-buf"
	if version == "" || MissesPeermem(version) {
		remedy += "; if it is, " + UpgradeForGDR + ": earlier versions look for the module's old name"
	}
	return "the reason is not reported", remedy
}

// MissesPeermem reports whether a version of NCCL is known to look for the peer memory module only by its old name.
func MissesPeermem(version string) bool {
	var major, minor int
	n, _ := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d", &major, &minor)
	return n == 2 && (major < 2 || major == 2 && minor < 23)
}
