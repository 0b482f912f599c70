package conclusion

import (
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestOnlyAPassRulesOutASetting(t *testing.T) {
	for _, acs := range record.Verdicts {
		for _, iommu := range record.Verdicts {
			s := PeerSettingsOf([]record.Finding{
				{ID: findingid.PCIeACS, Verdict: record.Pass}, {ID: findingid.PCIeACS, Verdict: acs}, {ID: findingid.PCIeIOMMU, Verdict: iommu},
			})
			want := PeerSettings{ACSOff: acs == record.Pass || acs == record.NA, IOMMUOff: iommu == record.Pass, Machine: s.Machine}
			for _, text := range []string{s.Repair(), s.Suspects()} {
				lacksNextCause := want.ACSOff && want.IOMMUOff && !strings.Contains(text, "driver")
				if strings.Contains(text, "ACS") == want.ACSOff || strings.Contains(text, "IOMMU") == want.IOMMUOff || lacksNextCause {
					t.Errorf("ACS %s, IOMMU %s: %s", acs, iommu, text)
				}
			}
		}
	}
}
