package capture

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// ethernetDevice prints an Ethernet device at 200 Gb/s whose last port is up.
func ethernetDevice(name, chip string, adapter, ports int) string {
	text := fmt.Sprintf("CA '%s'\n CA type: %s\n System image GUID: 0x%x\n", name, chip, adapter)
	for port := 1; port <= ports; port++ {
		state := "Down\n  Physical state: Disabled"
		if port == ports {
			state = "Active\n  Physical state: LinkUp"
		}
		text += fmt.Sprintf(" Port %d:\n  State: %s\n  Rate: 200\n  Link layer: Ethernet\n", port, state)
	}
	return text
}

// Representors are not judged, and neither is the rate of their virtual function. Other ports still are.
func TestSavedOutputOfASwitchdevNIC(t *testing.T) {
	text := ethernetDevice("vf", "MT4126", 1, 1) + ethernetDevice("slow", "MT4126", 2, 1) + ethernetDevice("rep", "MT4131", 1, 72)
	var got []string
	for _, f := range Judge(text, 400) {
		if f.Verdict != record.Pass {
			got = append(got, strings.Join([]string{string(f.Verdict), f.ID, f.Subject}, " "))
		}
	}
	slices.Sort(got)
	want := []string{"fail rdma-port-rate slow port 1", "unknown other-ports planes"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
