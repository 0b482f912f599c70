package check

import (
	"testing"
	"testing/fstest"

	"busbw/reports/conclusion"
	"busbw/worker/judge"
	"busbw/worker/node"
)

func TestChecksShowAVirtualMachine(t *testing.T) {
	for guest, want := range map[bool]conclusion.MachineKind{true: conclusion.VirtualMachine, false: conclusion.PhysicalMachine} {
		s := &snapshot{Node: &node.Node{Root: fstest.MapFS{}}, guest: guest, pci: []judge.PCI{{Kind: judge.NIC}}}
		if got := conclusion.PeerSettingsOf(checkIOMMU(s)).Machine; got != want {
			t.Errorf("guest %t: kind %d, expected %d", guest, got, want)
		}
	}
}
