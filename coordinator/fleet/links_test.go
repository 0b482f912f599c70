package fleet

import (
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestSlowerLinkWarnsUnlessItIsIdleOrHasFailed(t *testing.T) {
	link := func(node string, verdict record.Verdict, gts float64) record.Finding {
		return record.Finding{ID: findingid.PCIeLink, Node: node, Subject: "GPU 0", Verdict: verdict,
			Slot: &record.Slot{GTs: gts, Lanes: 16, PCI: "0000:41:00.0"}}
	}
	isWarning := func(f record.Finding) bool {
		return f.ID == findingid.NodesEqual && f.Node == "c" && f.Verdict == record.Warn
	}
	for verdict, want := range map[record.Verdict]int{record.Pass: 1, record.Warn: 1, record.Unknown: 0, record.Fail: 0} {
		links := []record.Finding{link("a", record.Pass, 32), link("b", record.Pass, 32), link("c", verdict, 16)}
		if got := sliceutil.Count(Judge(Input{Checks: record.Checks{Findings: links}}), isWarning); got != want {
			t.Errorf("a link with the verdict %s: %d warnings, expected %d", verdict, got, want)
		}
	}
}
