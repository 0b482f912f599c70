package fleet

import (
	"fmt"
	"maps"
	"slices"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// compareLinks flags the PCIe links whose width or speed differs from the same link of most nodes, as in a slot that the
// BIOS has limited. It takes them from the nodes' findings, and leaves out those that have failed or save power.
func compareLinks(findings []record.Finding) (out []record.Finding) {
	links := map[string]map[string]record.Slot{} // by subject and node
	for _, f := range findings {
		isUp := f.Verdict == record.Pass || f.Verdict == record.Warn
		if f.ID == findingid.PCIeLink && isUp && f.Slot != nil && f.Slot.PCI != "" {
			if links[f.Subject] == nil {
				links[f.Subject] = map[string]record.Slot{}
			}
			links[f.Subject][f.Node] = *f.Slot
		}
	}
	rule := factRule{verdict: record.Warn, remedy: "compare the slot, its riser and its BIOS settings with those of the other nodes"}
	for _, subject := range slices.Sorted(maps.Keys(links)) {
		by, device := map[string][]string{}, record.Device{}
		for _, node := range slices.Sorted(maps.Keys(links[subject])) {
			slot := links[subject][node]
			text := fmt.Sprintf("%g GT/s x%d", slot.GTs, slot.Lanes)
			by[text], device.PCI = append(by[text], node), slot.PCI
		}
		if len(by) == 1 {
			continue
		}
		for _, f := range checkEqual(rule, "PCIe link of "+subject, by, len(links[subject])) {
			f.Device = device
			f.Difference.MaySlow = false // it is evidence about that one slot
			out = append(out, f)
		}
	}
	return out
}
