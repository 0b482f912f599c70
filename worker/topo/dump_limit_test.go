package topo

import (
	"strings"
	"testing"
)

// Hosts beyond the limit are not left out silently.
func TestTooManyDumps(t *testing.T) {
	const host = `<system><cpu numaid="0"><pci busid="0000:21:00.0" class="0x030200"><gpu dev="0" sm="90"/></pci></cpu></system>`
	for n, want := range map[int]bool{maxDumps: false, maxDumps + 1: true} {
		if all := ParseDumps("", strings.Repeat(host, n)); len(all) != maxDumps || (all[maxDumps-1].Damage != "") != want {
			t.Errorf("%d hosts: %d read; expected %d, and a remark: %v", n, len(all), maxDumps, want)
		}
	}
}
