package judge

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestBridgesOfDataPaths(t *testing.T) {
	gpu := func(model, path string) PCI { return changed(pciAt(GPU, path), func(d *PCI) { d.Name = model }) }
	nic := func(path string) PCI { return pciAt(NIC, path) }
	for _, c := range []struct {
		name    string
		devices []PCI
		want    string // GPU, bridges, peer and switch of each path
	}{
		{"in a switch", []PCI{gpu("", "r/u/a/g"), nic("r/u/b/n"), pciAt(Bridge, "r/u")}, "g[a b]n@u"},
		{"through the CPU", []PCI{gpu("", "r/u/a/g"), nic("s/n")}, "g[r u a s]n@"},
		{"the GPU is higher", []PCI{gpu("", "r/g"), nic("r/u/a/n")}, "g[u a]n@r"},
		{"the NIC is higher", []PCI{gpu("", "r/u/a/g"), nic("r/n")}, "g[u a]n@r"},
		{"between cards", []PCI{gpu("L4", "r/u/b/h"), gpu("L4", "r/u/a/g")}, "g[a b]h@u"},
		{"modules have NVLink", []PCI{gpu("H200", "r/g"), gpu("H200", "s/h")}, ""},
		{"no GPUDirect", []PCI{gpu("GeForce", "r/g"), nic("s/n")}, ""},
		{"the nearest in nested switches", []PCI{gpu("H200", "r/u/a/v/c/g"), nic("r/u/a/v/d/m"), gpu("H200", "r/u/b/w/e/h"),
			nic("r/u/b/w/f/n")}, "g[c d]m@v h[e f]n@w"},
	} {
		var got []string
		for _, p := range DataPaths(c.devices, nil) {
			got = append(got, fmt.Sprintf("%s%s%s@%s", p.GPU.Addr, p.Bridges, p.Peer.Addr, p.Switch))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestNICsThatShareALink(t *testing.T) {
	of := func(devices ...PCI) []record.Finding { return SharedLinks(devices, DataPaths(devices, nil)) }
	nic := func(path string, gbps float64) PCI {
		return changed(pciAt(NIC, path), func(d *PCI) { d.PortGbps = gbps })
	}
	link := func(path string, speed float64) PCI {
		return changed(pciAt(Bridge, path), func(d *PCI) { d.Speed = speed })
	}
	up, first, second := link("r/u", 5), nic("r/u/a/m.0", 40), nic("r/u/b/n.0", 25) // 5 GT/s x16 carry 64 Gb/s
	over := of(up, first, second)
	checkRules(t, "pcie-shared", []ruleCase{
		{"more than the link", over, "warn: 2 NICs, (m, n), 65, 64"},
		{"as much", of(up, first, nic("r/u/b/n.0", 24)), ""},
		{"a root port", of(link("r", 5), first, second), "warn: bridge r"},
		{"an unknown link", of(link("r/u", 0), first, second), ""},
		{"functions of one card", of(up, first, nic("r/u/a/m.1", 40)), ""},
		{"traffic turns in the switch", of(link("r", 5), up, first, second, pciAt(GPU, "r/u/c/g"), pciAt(GPU, "s/h")), "pass: bridge u"},
		{"that of other NICs turns elsewhere", of(up, first, second, pciAt(GPU, "s/v/c/g"), nic("s/v/d/o.0", 40)), "warn"},
		{"only GPUs share the switch", of(up, pciAt(GPU, "r/u/a/g"), pciAt(GPU, "r/u/b/h")), ""},
	})
	expectPart(t, over, "", "PCI bridge u", record.Device{PCI: "u"})
	expectEvidence(t, over, "5 GT/s x16")
	if want := []record.Device{{PCI: "m.0"}, {PCI: "n.0"}}; !slices.Equal(over[0].Related, want) {
		t.Errorf("related devices %v, want %v", over[0].Related, want)
	}
}
