package topo

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"busbw/rdma"
)

// virtualTopology is NCCL's default topology file (src/graph/topo.cc).
const virtualTopology = "var/run/nvidia-topologyd/virtualTopology.xml"

// DeclaredHostBridge, with the number of a NUMA node, names a host bridge of NCCL's topology file.
const DeclaredHostBridge = "pci:numa"

// TopologyFile returns the path of NCCL's topology file: NCCL_TOPO_FILE from /etc/nccl.conf, or else the default
// file if it exists, or else "".
func TopologyFile(root fs.FS) string {
	for line := range strings.Lines(rdma.ReadAttr(root, "etc", "nccl.conf")) {
		if v, ok := strings.CutPrefix(line, "NCCL_TOPO_FILE="); ok {
			return strings.Trim(path.Clean(strings.TrimSpace(v)), "/")
		}
	}
	if _, err := fs.Stat(root, virtualTopology); err == nil {
		return virtualTopology
	}
	return ""
}

// ReadTopologyFile returns, by PCI address, the path of each device in NCCL's topology file. A hypervisor may show
// a flat PCI tree. NCCL then trusts the vendor's file, and so does busbw.
func ReadTopologyFile(root fs.FS) map[string][]string {
	name := TopologyFile(root)
	if name == "" {
		return nil
	}
	f, err := root.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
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

// applyDeclared replaces the paths of devices with those of the topology file.
func applyDeclared(root fs.FS, devices []Device) {
	declared := ReadTopologyFile(root)
	for i, d := range devices {
		if chain := declared[d.Address]; chain != nil {
			devices[i].Path = chain
		}
	}
}
