package render

import (
	"fmt"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// variantSuffix returns the split and the options of nccl-tests as the end of a heading: ", split AND 0x7, -G 4".
func variantSuffix(m *record.Measurement) string {
	if text := m.VariantText(); text != "" {
		return ", " + text
	}
	return ""
}

// slowestHeading is the heading of the column of slowestCell.
const slowestHeading = "SLOWEST"

func hasSlowestGroup(m *record.Measurement) bool {
	_, ok := m.SlowestGroup()
	return ok
}

// slowestCell returns the slowest group of a split.
func slowestCell(m *record.Measurement) string {
	if g, ok := m.SlowestGroup(); ok {
		return fmt.Sprintf("group %d", g)
	}
	return textfmt.None
}

// slowestGroupLines names the slowest group of a split at the largest size of each engine, and compares it with the others.
func (s *resultTable) slowestGroupLines() (lines []string) {
	for _, engine := range s.engines {
		for _, m := range slices.Backward(s.measurements) {
			g, ok := m.SlowestGroup()
			if !ok || m.Engine != engine {
				continue
			}
			where := m.SizeText()
			if len(s.engines) > 1 {
				where += " on " + textfmt.SanitizeCell(engine)
			}
			others := slices.Delete(slices.Clone(m.GroupSeconds), g, g+1)
			line := fmt.Sprintf("slowest at %s: %s, %s", where, m.GroupName(g), textfmt.Time(m.GroupSeconds[g]))
			if len(others) > 0 {
				line += "; median of the others: " + textfmt.Time(stats.Median(others))
			}
			lines = append(lines, line)
			break
		}
	}
	return lines
}
