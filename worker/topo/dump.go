package topo

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/worker/judge"
)

// Dump is one host in NCCL's topology XML: the output of NCCL_TOPO_DUMP_FILE, or a file for NCCL_TOPO_FILE.
type Dump struct {
	record.Topology                      // Odd omits what Links and Damage show
	Links           []judge.DeclaredLink // of the GPUs and NICs
	Damage          string               // why the text is incomplete; "" if it is complete
}

// WithAllAnomalies returns the topology, with slow links and damage among its anomalies.
func (d Dump) WithAllAnomalies() record.Topology {
	t := d.Topology
	t.Odd = slices.Clone(t.Odd)
	for _, f := range judge.DeclaredLinks(d.Links, "", "") {
		if f.Verdict == record.Fail || f.Verdict == record.Warn {
			t.Odd = append(t.Odd, f.Subject+": "+f.Got)
		}
	}
	if d.Damage != "" {
		t.Odd = append(t.Odd, "the topology XML is incomplete: "+d.Damage)
	}
	return t
}

// Limits on what is kept of a text.
const (
	maxDumps   = 1024       // hosts
	maxNVLinks = 128        // per GPU
	maxNICMbps = 10_000_000 // some Slingshot dumps have kb/s
)

var systemTag = lazyregexp.New(`^<system[\s>]`)

// ParseDumps parses every topology XML in a text, and ignores the text around them. It returns the hosts that have a GPU
// or a NIC, named name. A dump of a job whose NVLink domain spans several hosts has all of them.
func ParseDumps(name, text string) (all []Dump) {
	const tag = "<system"
	for len(all) <= maxDumps {
		start := strings.Index(text, tag)
		if start < 0 {
			break
		}
		text = text[start:]
		end := len(text)
		if next := strings.Index(text[len(tag):], tag); next >= 0 {
			end = len(tag) + next
		}
		if systemTag.MatchString(text[:min(end, len(tag)+1)]) {
			all = append(all, parseDump(name, text[:end])...)
		}
		text = text[end:]
	}
	if len(all) > maxDumps {
		all = all[:maxDumps]
		all[maxDumps-1].Damage = fmt.Sprintf("only the first %d hosts are read: give each host a file", maxDumps)
	}
	return all
}

func parseDump(name, text string) (all []Dump) {
	system, err := decodeXML(strings.NewReader(text))
	var hosts []*dumpHost
	byHash := map[string]*dumpHost{}
	for _, cpu := range system.childrenNamed("cpu") {
		hash := cpu.attr("host_hash")
		if byHash[hash] == nil {
			if len(hosts) > maxDumps {
				break
			}
			byHash[hash] = &dumpHost{links: map[string]Link{}}
			hosts = append(hosts, byHash[hash])
		}
		byHash[hash].addCPU(cpu)
	}
	for _, h := range hosts {
		if err != nil {
			h.damage = fmt.Sprintf("%.200v", err)
		}
		if len(h.gpus)+len(h.nics) > 0 {
			all = append(all, h.dump(name))
		}
	}
	return all
}

// dumpHost collects the devices of one host.
type dumpHost struct {
	gpus   []dumpGPU
	nics   []dumpNIC
	links  map[string]Link // upstream link of each switch and device, by address
	damage string
}

type dumpGPU struct {
	record.GPU
	device Device
}

type dumpNIC struct {
	record.NIC
	device   Device
	portGbps float64 // of one port, if NCCL merged several
}

func (h *dumpHost) addCPU(cpu *element) {
	root := Device{Path: []string{"pci:numa" + cpu.attr("numaid")}} // the XML has no host bridges or root ports
	if n := cpu.number("numaid"); n >= 0 {
		root.NUMA = &n
	}
	h.addNICs(cpu, Device{}) // NCCL attaches virtual NICs to any CPU
	for _, pci := range cpu.childrenNamed("pci") {
		h.addPCI(pci, root)
	}
}

// addPCI adds a device or a switch below parent.
func (h *dumpHost) addPCI(e *element, parent Device) {
	d := Device{Address: e.address("busid"), NUMA: parent.NUMA, Path: slices.Clone(parent.Path)}
	if d.Address == "" {
		return
	}
	if parent.Address != "" {
		d.Path = append(d.Path, downstreamPort(d.Address))
	}
	d.Path = append(d.Path, d.Address)
	h.links[d.Address] = parseLink(e.attr("link_speed"), e.attr("link_width"))
	class := e.attr("class")
	switch gpus := e.childrenNamed("gpu"); {
	case len(gpus) > 0:
		h.addGPU(gpus[0], d) // further ones are ranks that share it
	case len(e.childrenNamed("nic")) > 0:
		h.addNICs(e, d)
	case strings.HasPrefix(class, "0x03"): // a file for NCCL_TOPO_FILE may have only the class
		h.addGPU(&element{}, d)
	case strings.HasPrefix(class, "0x02"):
		h.addNIC(dumpNIC{NIC: record.NIC{Name: d.Address, RDMA: true}, device: d})
	}
	for _, child := range e.childrenNamed("pci") {
		h.addPCI(child, d)
	}
}

// full reports whether the host has as many devices as a matrix may have.
func (h *dumpHost) full() bool {
	if len(h.gpus)+len(h.nics) < maxColumns {
		return false
	}
	h.damage = fmt.Sprintf("only the first %d devices were read", maxColumns)
	return true
}

func (h *dumpHost) addGPU(e *element, d Device) {
	if h.full() {
		return
	}
	g := record.GPU{Index: e.number("dev"), Vendor: record.NVIDIA, Name: "GPU", PCI: d.Address, NUMA: d.NUMA}
	if gcn := e.attr("gcn"); gcn != "" { // RCCL
		g.Vendor = record.AMD
		g.Capability = fmt.Sprintf("%.16s", gcn)
		g.Name = g.Capability
	} else if sm := e.number("sm"); sm > 0 {
		g.Capability = fmt.Sprintf("%d.%d", sm/10, sm%10)
		g.Name = "sm_" + strconv.Itoa(sm)
	}
	for _, x := range e.childrenNamed("xgmi") {
		if len(g.XGMI) < maxNVLinks {
			g.XGMI = append(g.XGMI, record.XGMI{PCI: x.address("target")})
		}
	}
	for _, x := range e.childrenNamed("nvlink") { // only active links are listed
		link := record.NVLink{Up: new(true), RemoteKind: linkEnd(x.attr("tclass")), RemotePCI: x.address("target")}
		for range min(x.number("count"), maxNVLinks-len(g.NVLinks)) {
			link.Link = len(g.NVLinks)
			g.NVLinks = append(g.NVLinks, link)
		}
	}
	h.gpus = append(h.gpus, dumpGPU{g, d})
}

// linkEnd converts the PCI class of an NVLink's target (NCCL's kvDictPciClass). It returns "" if the class is missing.
func linkEnd(class string) record.LinkEnd {
	switch {
	case class == "0x068000":
		return record.ToSwitch
	case class == "0x068001":
		return record.ToCPU
	case strings.HasPrefix(class, "0x03"):
		return record.ToGPU
	}
	return ""
}

func (h *dumpHost) addNICs(parent *element, d Device) {
	for _, nic := range parent.childrenNamed("nic") {
		for _, net := range nic.childrenNamed("net") {
			name := fmt.Sprintf("%.128s", cmp.Or(net.attr("name"), d.Address, "NIC"))
			n := dumpNIC{NIC: record.NIC{Name: name}, device: d}
			n.RDMA = net.number("port") > 0 || net.number("gdr") > 0 // sockets have neither
			if mbps := net.number("speed"); mbps > 0 && mbps <= maxNICMbps {
				n.Gbps = new(float64(mbps) / 1000)
				n.portGbps = *n.Gbps / float64(1+strings.Count(name, "+")) // "mlx5_0+mlx5_1"
			}
			h.addNIC(n)
		}
	}
}

func (h *dumpHost) addNIC(n dumpNIC) {
	// A NIC is listed again for another port or plugin.
	if slices.ContainsFunc(h.nics, func(other dumpNIC) bool { return other.Name == n.Name }) || h.full() {
		return
	}
	n.PCI, n.NUMA = n.device.Address, n.device.NUMA
	h.nics = append(h.nics, n)
}

func (h *dumpHost) dump(name string) Dump {
	if slices.ContainsFunc(h.nics, func(n dumpNIC) bool { return n.RDMA }) {
		h.nics = slices.DeleteFunc(h.nics, func(n dumpNIC) bool { return !n.RDMA })
	}
	slices.SortStableFunc(h.gpus, func(a, b dumpGPU) int { return cmp.Compare(a.Index, b.Index) })
	slices.SortStableFunc(h.nics, func(a, b dumpNIC) int { return textfmt.CompareNatural(a.Name, b.Name) })
	t := record.Topology{Node: name}
	var devices []Device
	for i, g := range h.gpus {
		g.Index = i
		t.GPUs = append(t.GPUs, g.GPU)
		devices = append(devices, g.device)
	}
	for _, n := range h.nics {
		t.NICs = append(t.NICs, n.NIC)
		devices = append(devices, n.device)
	}
	resolveLinkEnds(t.GPUs)
	t.Bonds = findBonds(t.GPUs)
	t.Paths = buildMatrix(devices, t.Bonds)
	t.Shared = findSharedBridges(devices, deviceNames(t), func(bridge string) Link { return h.links[bridge] })
	t.Use = assignNICs(t)
	if h.damage == "" { // otherwise what is missing would look like a fault
		t.Odd = findAnomalies(t)
	}
	for i, n := range t.NICs {
		setLink(&t.NICs[i], h.links[n.PCI])
	}
	for i := range t.GPUs { // after findAnomalies, because Links has the widths
		if l := h.links[t.GPUs[i].PCI]; l.Lanes > 0 {
			t.GPUs[i].PCIeGen, t.GPUs[i].PCIeWidth = new(l.Gen()), new(l.Lanes)
			t.GPUs[i].PCIeGenMax, t.GPUs[i].PCIeWidthMax = new(l.Gen()), new(l.Lanes) // NCCL dumps the highest that both ends support
		}
	}
	return Dump{Topology: t, Links: h.declaredLinks(), Damage: h.damage}
}

func (h *dumpHost) declaredLinks() (out []judge.DeclaredLink) {
	aboveGPU := map[string]bool{}
	for _, g := range h.gpus {
		l := h.links[g.PCI]
		out = append(out, judge.DeclaredLink{Kind: judge.GPU, Addr: g.PCI, Name: g.Name, Speed: l.GTs, Width: l.Lanes})
		for _, bridge := range g.device.Bridges() {
			aboveGPU[bridge] = true
		}
	}
	for _, n := range h.nics {
		if n.PCI == "" || !n.RDMA { // onboard Ethernet may show a link that it does not use
			continue
		}
		link := judge.DeclaredLink{Kind: judge.NIC, Addr: n.PCI, Name: n.Name, PortGbps: n.portGbps}
		slowest := h.links[n.PCI]
		for _, bridge := range n.device.Bridges() {
			// GPUDirect traffic stays below a switch that has a GPU, so the link above it may be slower.
			if l := h.links[bridge]; !aboveGPU[bridge] && l.Lanes > 0 && l.GBps() < slowest.GBps() {
				slowest, link.Switch = l, bridge
			}
		}
		link.Speed, link.Width = slowest.GTs, slowest.Lanes
		out = append(out, link)
	}
	return out
}
