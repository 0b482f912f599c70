package judge

import (
	"testing"

	"busbw/reports/record"
)

func c2cGPUAt(path string) PCI { return changed(pciAt(GPU, path), func(d *PCI) { d.C2C = true }) }
func dataDirectAt(path string) PCI {
	return changed(pciAt(NIC, path), func(d *PCI) { d.DataDirect = true })
}

func TestDataDirectFunctionOfAGPU(t *testing.T) {
	gpu, function := c2cGPUAt("r/u/a/g"), dataDirectAt("r/u/b/f")
	for _, c := range []struct {
		name          string
		gpu, function PCI
		want          string
	}{
		{"the same switch", gpu, function, "f"},
		{"a GPU further down", c2cGPUAt("r/u/a/v/c/g"), function, "f"},
		{"another switch", c2cGPUAt("r/v/a/g"), function, ""},
		{"no downstream port", c2cGPUAt("r/u/g"), function, ""},
		{"only the root port in common", gpu, dataDirectAt("r/b/f"), ""},
		{"a plain NIC", gpu, pciAt(NIC, "r/u/b/n"), ""},
		{"a GPU in a slot", pciAt(GPU, "r/u/a/g"), function, ""},
		{"no GPU", changed(gpu, func(d *PCI) { d.Kind = Bridge }), function, ""},
	} {
		if got, ok := DataDirectOf(c.gpu, []PCI{c.gpu, c.function}); got.Addr != c.want || ok != (c.want != "") {
			t.Errorf("%s: %q, %t; want %q", c.name, got.Addr, ok, c.want)
		}
	}
}

func TestACSByThePlaceOfABridge(t *testing.T) {
	tree := func(devices ...PCI) []PCI { return append(devices, pciAt(Bridge, "r"), pciAt(Bridge, "s")) }
	at := func(path string, bits uint16, devices []PCI) []record.Finding {
		return ACS([]PCI{changed(pciAt(Bridge, path), func(b *PCI) { b.ACS = &bits })}, devices, DataPaths(devices, nil))
	}
	const on = 0x1d // as Linux sets it with an IOMMU
	gpu, nic := pciAt(GPU, "r/u/a/g"), pciAt(NIC, "r/u/b/n")
	geforce := changed(pciAt(GPU, "r/u/c/h"), func(d *PCI) { d.Name = "GeForce" })
	ownBridge := changed(pciAt(Bridge, "u/b"), func(d *PCI) { d.Name = "PCI bridge: Mellanox Technologies Device 197c" })
	switched, apart := tree(gpu, nic), tree(gpu, pciAt(NIC, "s/v/b/n"))
	grace, direct := tree(c2cGPUAt("r/u/a/g"), nic), tree(c2cGPUAt("r/u/a/v/c/g"), dataDirectAt("r/u/b/f"))
	checkRules(t, "pcie-acs", []ruleCase{
		{"above the GPU", at("r/u/a", on, switched), "fail: setpci"},
		{"above the NIC", at("r/u/b", on, switched), "fail"},
		{"only source validation", at("r/u/a", 1, switched), "warn"},
		{"another port of the switch", at("r/u/c", on, switched), "pass: harmless"},
		{"its root port", at("r", on, switched), "pass"},
		{"the GPU's root port of a path through the CPU", at("r", on, apart), "warn: IOMMU"},
		{"the NIC's", at("s", on, apart), "warn"},
		{"source validation there", at("s", 1, apart), "pass"},
		{"a switch on that path", at("r/u", on, apart), "pass"},
		{"no register", ACS([]PCI{{Addr: "a"}, {Addr: "b", ACSDenied: true}}, direct, nil), "n/a | unknown"},

		{"no GPUDirect", at("r/u/c", on, tree(geforce, nic)), "n/a: harmless"},
		{"neither GPUDirect nor ACS", at("r/u/c", 0, tree(geforce, nic)), "pass"},
		{"one GPU has GPUDirect", at("r/u/a", on, tree(geforce, gpu, nic)), "fail"},

		{"no GPU is known", at("r/u/c", on, tree(nic)), "fail"},
		{"only the NICs' vendor is listed", at("u/b", on, []PCI{ownBridge, pciAt(NIC, "u/b/n")}), "unknown: lspci, !setpci"},
		{"there, ACS is off", at("u/b", 0, []PCI{ownBridge, pciAt(NIC, "u/b/n")}), "pass"},
		{"that vendor's switch with a GPU", at("u/b", on, []PCI{ownBridge, pciAt(NIC, "u/b/n"), pciAt(GPU, "u/a/g")}), "fail"},
		{"a data-direct function without its GPU", at("r/u/b", 0x19, tree(dataDirectAt("r/u/b/f"))), "unknown: lspci, !setpci"},
		{"no NIC is known", at("r/u/c", on, tree(gpu)), "fail"},
		{"a root port of such a tree", at("s", on, tree(gpu)), "warn"},
		{"a GPU's root port is unknown", at("r/u/c", on, tree(pciAt(GPU, "t/g"), nic)), "fail"},
		{"a NIC's root port is unknown", at("r/u/c", on, tree(gpu, pciAt(NIC, "t/n"))), "fail"},
		{"the highest bridge is not a root port", at("r/u/c", on, []PCI{gpu, nic, {Kind: Bridge, Addr: "r"}}), "fail"},

		{"C2C, where traffic turns", at("r/u/a", on, grace), "warn: C2C, !setpci"},
		{"C2C, elsewhere", at("r/u/c", on, grace), "pass: rdma_topo"},
		{"C2C in an unknown place", at("r/u/c", on, tree(c2cGPUAt("g"))), "warn"},
		{"a root port then", at("r", on, tree(c2cGPUAt("g"))), "pass"},

		// rdma_topo requires xx111x0 at the root port, xx101x1 above the GPU and xx110x1 above the function.
		{"data-direct: the root port", at("r", 0x1c, direct), "pass: 0x001c, 0x001c"},
		{"above the GPU", at("r/u/a", 0x15, direct), "pass"},
		{"above the function, with other bits", at("r/u/b", 0x7b, direct), "pass: 0x007b, 0x0019"},
		{"a bit too many", at("r", on, direct), "fail: 0x001d, 0x001c, write-grub-acs"},
		{"ACS is off", at("r/u/a", 0, direct), "fail: 0x0015"},
		{"the other bridges", at("r/u/a/v/c", on, direct), "pass"},
	})
}
