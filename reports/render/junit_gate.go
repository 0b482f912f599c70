package render

import (
	"fmt"
	"io"

	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
)

// WriteGateJUnit writes a test case for the conclusion of a gate, and one for each of its cases.
func WriteGateJUnit(w io.Writer, gate *compare.Gate) error {
	all := junitSuites{Name: "busbw"}
	all.add(junitConclusion(&gate.Conclusion))
	suite := junitSuite{Name: "busbw comparison"}
	for _, c := range gate.Cases {
		test := junitCase{Class: "busbw.compare", Name: textfmt.Printable(c.Test + ", " + c.Size), Out: c.Change}
		if c.Variant > 1 {
			test.Class += fmt.Sprint(".variant", c.Variant)
		}
		switch {
		case c.Regression != "":
			test.Failure = &junitMsg{Type: "regression", Message: textfmt.Printable(c.Subject + ": " + c.Regression)}
		case c.Untested != "":
			test.Skipped = &junitMsg{Message: textfmt.Printable(c.Subject + ": " + c.Untested)}
		}
		suite.Cases = append(suite.Cases, test)
	}
	if suite.Cases != nil {
		all.add(suite)
	}
	return all.write(w)
}
