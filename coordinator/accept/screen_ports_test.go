package accept

import (
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Other warnings must not push the value of NCCL_IB_HCA off the screen.
func TestPortsOfNCCLKeepTheirFixOnTheScreen(t *testing.T) {
	s := &screenBuilder{fixes: map[string]bool{}}
	s.addCauses([]Cause{
		{ID: findingid.Governor, Verdict: record.Warn, Remedy: "governor"},
		{ID: findingid.OtherPorts, Verdict: record.Warn, Remedy: "ports"},
	})
	if len(s.Entries) != 2 || s.Entries[0].Fix != "ports" || s.Entries[1].Fix != "" {
		t.Errorf("entries: %q", s.Entries)
	}
}
