package topo

import (
	"io/fs"
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// LocateDataDirect returns the PCI address of the data-direct function of each RDMA device that has one. It opens the devices, so
// root must be this machine's. Files do not show which function belongs to which NIC, except to root.
func LocateDataDirect(root fs.FS) map[string]string {
	if !hasDataDirect(root) {
		return nil
	}
	hcas, err := rdma.Devices(root)
	if err != nil || rdma.MarkHidden(root, hcas) != nil { // the checks report that
		return nil
	}
	rdma.LocateDataDirect(hcas, ncclenv.IB{DataDirect: 1})
	functions := map[string]string{}
	for _, h := range hcas {
		if h.DataDirect != "" {
			functions[h.Name] = h.DataDirect
		}
	}
	return functions
}

func hasDataDirect(root fs.FS) bool {
	all, _ := Addresses(root) // an unreadable bus has none
	return slices.ContainsFunc(all, func(address string) bool { return readIdentity(root, address).IsDataDirect() })
}

// PairByDataDirect gives each GPU the NIC of its data-direct function. functions is a result of LocateDataDirect. The paths stay
// those to the network functions, as in nvidia-smi.
func PairByDataDirect(t *record.Topology, tree Tree, functions map[string]string) {
	if len(functions) == 0 {
		if hasDataDirect(tree.Root) {
			for i := range t.Use {
				t.Use[i].Undecided = len(t.Use[i].NICs) > 1
			}
		}
		return
	}
	direct := *t
	direct.Paths = sliceutil.Map(t.Paths, slices.Clone)
	for i, nic := range t.NICs {
		t.NICs[i].DataDirect = functions[nic.Name]
		ShortenPaths(direct, tree, nic.Name, functions[nic.Name])
	}
	t.Use = assignNICs(direct)
	for i := range t.Use {
		if u := &t.Use[i]; len(u.NICs) > 0 {
			u.Path = t.Paths[u.GPU][len(t.GPUs)+u.NICs[0]]
		}
	}
}

// ShortenPaths shortens the paths from the GPUs to a NIC to those to its data-direct function, whose address may be "".
func ShortenPaths(t record.Topology, tree Tree, nic, function string) {
	k := slices.IndexFunc(t.NICs, func(x record.NIC) bool { return x.Name == nic })
	if k < 0 || function == "" {
		return
	}
	device := tree.Place(function)
	for i, g := range t.GPUs {
		known := &t.Paths[i][len(t.GPUs)+k]
		if path := Distance(tree.Place(g.PCI), device); Nearer(path, *known) {
			*known = path
		}
	}
}
