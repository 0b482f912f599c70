package capture

import (
	"slices"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestIOMMUWarnsOnlyIfItIsInUse(t *testing.T) {
	const (
		translated  = "[    2.1] iommu: Default domain type: Translated\n"
		passthrough = "[    2.1] iommu: Default domain type: Passthrough (set via kernel command line)\n"
		grouped     = "[    2.3] pci 0000:19:00.0: Adding to iommu group 21\n"
	)
	for log, want := range map[string]bool{
		translated: false, translated + grouped: true, passthrough + grouped: false,
		translated + passthrough + grouped: false, passthrough + grouped + translated: false,
	} {
		warns := func(f record.Finding) bool { return f.ID == findingid.IOMMU && f.Verdict == record.Warn }
		if got := slices.ContainsFunc(Judge(log, 0), warns); got != want {
			t.Errorf("warning is %t for\n%s", got, log)
		}
	}
}

func TestVirtualFunctionAtTheLowestSpeedFails(t *testing.T) {
	for rate, want := range map[string]bool{"10": true, "200": false, "400": false} {
		found := Judge("CA 'mlx5_0'\n\tCA type: MT4126\n\tPort 1:\n\t\tState: Active\n\t\tPhysical state: LinkUp\n"+
			"\t\tRate: "+rate+"\n\t\tLink layer: InfiniBand\n", 0)
		if got := record.Worst(found); (got == record.Fail) != want {
			t.Errorf("%s Gb/s: %s", rate, got)
		}
	}
}
