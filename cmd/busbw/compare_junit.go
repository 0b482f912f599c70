package main

import (
	"cmp"
	"errors"
	"io"

	"busbw/reports/compare"
	"busbw/reports/fmtutil"
	"busbw/reports/render"
	"busbw/reports/textfmt"
)

func compareFormats() []string {
	return append(withPage(compare.CompareFormats()), fmtutil.JUnitFormat)
}

// writeGateJUnit writes the report of a comparison that ended with end, and returns end. The conclusion follows from end, so
// that every way to fail shows in the report.
func writeGateJUnit(out io.Writer, gate *compare.Gate, end error) error {
	c := &gate.Conclusion
	switch {
	case errors.As(end, new(usageError)):
		return end
	case errors.Is(end, errFound):
		c.Fail(cmp.Or(textfmt.Some(gate.Regressions), c.Data, end.Error()))
	case end != nil:
		c.MarkIncomplete(end.Error())
	}
	return cmp.Or(render.WriteGateJUnit(out, gate), end)
}
