package conclusion

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// Conclusion is the summary that ends the output of a command and begins every report. Each field is one line of
// plain text without a final period. Empty fields are not shown.
//
// Its outcome is the list Reasons, to which rules append with [Conclusion.Add]. Only that method sets Nodes, Unjudged, Found,
// Incomplete and the verdict Fail.
type Conclusion struct {
	Verdict record.Verdict `json:"verdict"`          // overall; it colors the first line
	Nodes   string         `json:"nodes,omitempty"`  // "result": the verdict and the nodes that failed
	Data    string         `json:"data,omitempty"`   // "validation": the outcome of the data checks
	Speed   string         `json:"speed,omitempty"`  // by scope, at the largest size
	Limit   string         `json:"limit,omitempty"`  // "ceiling": the hardware's maximum, and the share of it that was reached
	Behind  string         `json:"behind,omitempty"` // "findings": the straggler or other finding, or that there is none
	Change  string         `json:"change,omitempty"` // repeated measurements: what got slower, and since when
	Note    string         `json:"note,omitempty"`   // a caveat that is neither a ceiling nor a finding
	Next    string         `json:"next,omitempty"`   // a command or a manual step; see Propose
	Status  string         `json:"status,omitempty"` // checks: what a scheduler should do with the nodes
	Title   string         `json:"-"`                // the main result, which heads a page if nothing failed

	Path     string `json:"path,omitempty"`       // on NCCL: what carried the data
	Expected string `json:"expected,omitempty"`   // plain imports, and slow nodes: what such GPUs usually reach
	Faster   string `json:"faster,omitempty"`     // runs of several algorithms: which is faster at which sizes
	Advice   string `json:"advice,omitempty"`     // sweeps: what to set, and why
	Cost     string `json:"cost,omitempty"`       // sweeps and comparisons: GPU memory, start-up time and channels
	Unjudged string `json:"not_judged,omitempty"` // what the command was asked to judge, and did not

	Found      bool `json:"found,omitempty"`      // something is slow or gone; that is a failure, even if the verdict is Warn
	Incomplete bool `json:"incomplete,omitempty"` // the command did not measure all that it had to, or could not judge it
	Slow       bool `json:"-"`                    // something looks slow, but that is not a failure

	Reasons []Reason `json:"reasons,omitempty"`

	nextKind    StepKind
	nextScopes  string    // see Step.Scopes
	notes       string    // the part of Note before the inversion
	inversion   inversion // ends Note
	metMinimums []string  // the thresholds that Speed says are met
	allTests    []string  // the speeds of all tests of several runs; Speed begins with the first of them
}

// AddNote puts a note before the others, the last of which may end with a command.
func (c *Conclusion) AddNote(note string) {
	c.notes, c.Note = textfmt.Clauses(note, c.notes), textfmt.Clauses(note, c.Note)
}

// AddWarningOf puts the findings of other files before those of c, and prefers their step. It leaves the verdict as it is.
func (c *Conclusion) AddWarningOf(other *Conclusion) {
	c.Behind, c.Expected = textfmt.Clauses(other.Behind, c.Behind), textfmt.Clauses(other.Expected, c.Expected)
	c.Slow = c.Slow || other.Slow
	if step := other.Step(); step.Kind != NoStep {
		c.DropStep()
		c.Propose(step.Kind, step.Text)
	}
}

// Labels of the lines of a conclusion.
const (
	ResultLabel     = "result"
	StatusLabel     = "status"
	ValidationLabel = "validation"
	SpeedLabel      = "speed"
	ExpectedLabel   = "expected"
	PathLabel       = "path"
	FasterLabel     = "faster"
	AdviceLabel     = "advice"
	CostLabel       = "cost"
	CeilingLabel    = "ceiling"
	FindingsLabel   = "findings"
	ChangeLabel     = "change"
	UnjudgedLabel   = "not judged"
	NoteLabel       = "note"
	ReportLabel     = "report"
	RetestLabel     = "re-test"
	NextLabel       = "next"
)

// Rows returns the label and the text of each line that is not empty.
func (c *Conclusion) Rows() [][2]string {
	var rows [][2]string
	add := func(label, text string) {
		if text != "" {
			rows = append(rows, [2]string{label, text})
		}
	}
	add(ResultLabel, c.Nodes)
	add(StatusLabel, c.Status)
	add(ValidationLabel, c.Data)
	add(AdviceLabel, c.Advice)
	add(SpeedLabel, c.Speed)
	add(FasterLabel, c.Faster)
	add(CostLabel, c.Cost)
	add(CeilingLabel, c.Limit)
	add(ExpectedLabel, c.Expected)
	add(PathLabel, c.Path)
	if c.Reason() != c.Behind {
		add(FindingsLabel, c.Behind)
	}
	add(ChangeLabel, c.Change)
	add(UnjudgedLabel, c.Unjudged)
	add(NoteLabel, c.Note)
	add(NextLabel, c.Next)
	return rows
}

// HasParts reports whether the row with this label is shown as its SpeedLines.
func HasParts(label string) bool {
	return label == SpeedLabel || label == FasterLabel || label == AdviceLabel || label == CostLabel
}

// SpeedLines returns the parts of the speed line: one for each operation, and one for each threshold.
func SpeedLines(speed string) []string { return strings.Split(speed, "; ") }

// maxLines is the length of an ordinary conclusion.
const maxLines = 12

// Write prints an empty line and then the rows, wrapped to the width of the terminal. Of several runs, it lists the tests that fit.
func (c *Conclusion) Write(w io.Writer) error {
	shown := *c
	if rest, ok := strings.CutPrefix(c.Speed, firstTests(c.allTests, maxTests)); ok {
		for n := maxTests - 1; n > 0 && strings.Count(formatRows(w, c.Verdict, shown.Rows()), "\n") > maxLines; n-- {
			shown.Speed = firstTests(c.allTests, n) + rest
		}
	}
	return WriteRows(w, c.Verdict, shown.Rows())
}

// WriteRows is like Conclusion.Write, for other rows.
func WriteRows(w io.Writer, verdict record.Verdict, rows [][2]string) error {
	_, err := io.WriteString(w, "\n"+formatRows(w, verdict, rows))
	return err
}

// formatRows returns the lines of rows in the width and colors of w.
func formatRows(w io.Writer, verdict record.Verdict, rows [][2]string) string {
	const labelWidth = len(ValidationLabel) + 2
	var b bytes.Buffer
	term := terminal.For(w)
	for i, row := range rows {
		label := fmt.Sprintf("%-*s", labelWidth, row[0])
		text := textfmt.SanitizeText(row[1])
		hasParts := HasParts(row[0])
		if row[0] == NextLabel || row[0] == RetestLabel || hasParts {
			text = textfmt.Printable(row[1]) // a command must stay whole, and no operation may be cut off
		}
		if i == 0 && verdict == record.Pass {
			text = term.Verdict(record.Pass, text)
		}
		for _, word := range []string{"WRONG", "MISSED", "FAILED", "FAIL:", "INCOMPLETE:"} {
			text = strings.Replace(text, word, term.Verdict(record.Fail, word), 1)
		}
		indent := strings.Repeat(" ", labelWidth)
		if !hasParts {
			term.Wrap(&b, label, indent, text)
			continue
		}
		for _, line := range SpeedLines(text) {
			term.Wrap(&b, label, indent+"  ", line)
			label = indent
		}
	}
	return b.String()
}
