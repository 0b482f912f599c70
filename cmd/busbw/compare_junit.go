package main

import (
	"cmp"
	"errors"
	"io"

	"busbw/reports/compare"
	"busbw/reports/render"
	"busbw/reports/terminal/fmtutil"
)

func compareFormats() []string {
	return append(withPage(compare.CompareFormats()), fmtutil.JUnitFormat)
}

// writeGateJUnit writes the report of a comparison that ended with end, and returns end. The conclusion follows from end, so
// that every way to fail shows in the report.
func writeGateJUnit(out io.Writer, gate *compare.Gate, end error) error {
	if errors.As(end, new(usageError)) {
		return end
	}
	gate.End(end)
	return cmp.Or(render.WriteGateJUnit(out, gate), end)
}
