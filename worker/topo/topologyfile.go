package topo

import (
	"cmp"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// DefaultTopologyFile is the file that NCCL reads, if it exists, without NCCL_TOPO_FILE (src/graph/topo.cc).
const DefaultTopologyFile = "/var/run/nvidia-topologyd/virtualTopology.xml"

// DeclaredHostBridge, with the number of a NUMA node, names a host bridge of NCCL's topology file.
const DeclaredHostBridge = "pci:numa"

// A Tree is a machine's PCI tree as NCCL sees it. A hypervisor may show a flat one. NCCL then trusts the vendor's topology
// file, and so does whatever depends on nearness here. Links and ACS belong to the real bridges, which ReadDevice gives.
type Tree struct {
	Root     fs.FS
	Declared map[string][]string // by PCI address: the elements of the file down to each device; nil without a file
}

// ReadTree returns the tree of a machine. file is its NCCL_TOPO_FILE, which may be "".
func ReadTree(root fs.FS, file string) Tree {
	return Tree{Root: root, Declared: readTopologyFile(root, cmp.Or(file, DefaultTopologyFile))}
}

func readTopologyFile(root fs.FS, file string) map[string][]string {
	f, err := root.Open(ncclenv.PathIn(file))
	if err != nil {
		return nil
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.IsDir() {
		return nil
	}
	system, _ := decodeXML(f) // of invalid XML, keep what was parsed
	out := map[string][]string{}
	var walk func(e *element, above []string)
	walk = func(e *element, above []string) {
		for _, pci := range e.childrenNamed("pci") {
			chain := append(slices.Clone(above), strings.ToLower(pci.attr("busid")))
			if address := pci.address("busid"); address != "" {
				out[address] = chain
			}
			walk(pci, chain)
		}
	}
	for _, cpu := range system.childrenNamed("cpu") {
		walk(cpu, []string{DeclaredHostBridge + cpu.attr("numaid")}) // one host bridge per CPU
	}
	return out
}

// Place returns a device with the path and the NUMA node that it has for NCCL.
func (t Tree) Place(address string) Device {
	d := ReadDevice(t.Root, address)
	chain, below := t.declaredAbove(d)
	if chain == nil {
		return d
	}
	d.Path = []string{chain[0], chain[1]}
	for _, element := range chain[2:] {
		d.Path = append(d.Path, downstreamPort(element), element)
	}
	d.Path = append(d.Path, below...)
	if numa, err := strconv.Atoi(strings.TrimPrefix(chain[0], DeclaredHostBridge)); err == nil && numa >= 0 {
		d.NUMA = &numa
	}
	return d
}

// declaredAbove returns the file's elements down to a device. As in NCCL (ncclTopoGetXmlFromSys in src/graph/xml.cc), one that
// the file lacks stays below the nearest of its real bridges that the file has, and below is the rest of its real path.
func (t Tree) declaredAbove(d Device) (chain, below []string) {
	if chain = t.Declared[d.Address]; chain != nil {
		return chain, nil
	}
	card, _, _ := strings.Cut(d.Address, ".")
	if chain = t.Declared[card+".0"]; chain != nil { // NCCL takes the functions of a NIC for its first
		return append(slices.Clone(chain[:len(chain)-1]), d.Address), nil
	}
	for i, bridge := range slices.Backward(d.ancestors()) {
		if chain = t.Declared[bridge]; chain != nil {
			return chain, d.Path[i+1:]
		}
	}
	return nil, nil
}

// downstreamPort names the port of a switch that leads to an element. NCCL's XML omits these ports, which Distance counts.
func downstreamPort(element string) string { return "port of " + element }

// PlacesOf returns the locations of PCI devices, or nil if one is unknown.
func (t Tree) PlacesOf(addresses []string) (out []rdma.Place) {
	for _, a := range addresses {
		d := t.Place(a)
		if d.Path == nil {
			return nil
		}
		out = append(out, rdma.Place{Path: strings.Join(d.Path, "/"), NUMA: d.NUMA})
	}
	return out
}

// GPUPlaces returns the locations of all GPUs on the PCI bus, or nil if they are not known.
func (t Tree) GPUPlaces() []rdma.Place {
	gpus, _ := GPUs(t.Root) // an unreadable bus has none
	return t.PlacesOf(sliceutil.Map(gpus, func(g record.GPU) string { return g.PCI }))
}

// PlaceHCAs returns the RDMA devices with the locations that the topology file gives them.
func (t Tree) PlaceHCAs(hcas []rdma.HCA) []rdma.HCA {
	if t.Declared == nil {
		return hcas
	}
	return sliceutil.Map(hcas, func(h rdma.HCA) rdma.HCA {
		if at := t.PlacesOf([]string{cmp.Or(h.DataDirect, h.PCI)}); at != nil {
			h.Path, h.NUMA = at[0].Path, at[0].NUMA
		}
		return h
	})
}
