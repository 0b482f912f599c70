package judge

import (
	"reflect"
	"testing"

	"busbw/reports/record"
)

// Sixteen lanes carry 126, 252 and 504 Gb/s at 8, 16 and 32 GT/s.
func TestLinksOfATopologyFile(t *testing.T) {
	of := func(links ...DeclaredLink) []record.Finding { return DeclaredLinks(links, "", "a") }
	nic := func(speed, port float64) DeclaredLink {
		return DeclaredLink{Kind: NIC, Addr: "n2", Name: "mlx5_2", Speed: speed, Width: 16, PortGbps: port}
	}
	gpu := func(width int) DeclaredLink { return DeclaredLink{Kind: GPU, Speed: 32, Width: width} }
	checkRules(t, "pcie-link", []ruleCase{
		{"a narrow GPU", of(gpu(16), gpu(8)), "pass | fail: x8, x16, x16"},
		{"a NIC is not a peer of a GPU", of(gpu(16), DeclaredLink{Kind: NIC, Speed: 32, Width: 8, PortGbps: 200}), "pass | pass"},
		{"an unknown port", of(nic(32, 0)), "unknown: port"},
		{"all NICs lack a generation", of(nic(16, 400), nic(16, 400)), "warn: 16 GT/s, x16, 252, 400, mlx5_2, 400, !switch | warn"},
		{"one lacks it", of(nic(32, 400), nic(16, 400)), "pass | fail"},
		{"another rate is not a peer", of(nic(32, 200), nic(16, 400)), "pass | warn"},
		{"a slow switch", of(changed(nic(8, 400), func(l *DeclaredLink) { l.Switch = "s1" })), "fail: s1, 126"},
	})
	found := of(nic(32, 400), nic(0, 400))
	expectPart(t, found, "a", "NIC n2", record.Device{PCI: "n2"})
	expectEvidence(t, found, "32 GT/s x16", "? GT/s x16")
	if !reflect.DeepEqual(found[0].Slot, &record.Slot{GTs: 32, Lanes: 16, PCI: "n2"}) || found[1].Slot != nil {
		t.Errorf("slots %+v and %+v, want 32 GT/s x16 and none", found[0].Slot, found[1].Slot)
	}
}
