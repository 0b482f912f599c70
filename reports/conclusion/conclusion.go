package conclusion

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

// Conclusion is the summary that ends the output of a command and begins every report. Each field is one line of
// plain text without a final period. Empty fields are not shown.
type Conclusion struct {
	Verdict record.Verdict `json:"verdict"`          // overall; it colors the first line
	Nodes   string         `json:"nodes,omitempty"`  // "result": the verdict and the nodes that failed
	Data    string         `json:"data,omitempty"`   // "validation": the outcome of the data checks
	Speed   string         `json:"speed,omitempty"`  // by scope, at the largest size
	Limit   string         `json:"limit,omitempty"`  // the hardware limit, and the share of it that was reached
	Behind  string         `json:"behind,omitempty"` // "findings": the straggler or other finding, or that there is none
	Change  string         `json:"change,omitempty"` // repeated measurements: what got slower, and since when
	Note    string         `json:"note,omitempty"`   // a caveat that is neither a limit nor a finding
	Next    string         `json:"next,omitempty"`   // a command or a manual step
	Status  string         `json:"status,omitempty"` // checks: what a scheduler should do with the nodes

	Slow bool `json:"-"` // something is slow, although no test failed
}

// Labels of the lines of a conclusion, as Rows returns them.
const (
	ResultLabel     = "result"
	StatusLabel     = "status"
	ValidationLabel = "validation"
	SpeedLabel      = "speed"
	LimitLabel      = "limit"
	FindingsLabel   = "findings"
	ChangeLabel     = "change"
	NoteLabel       = "note"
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
	add(SpeedLabel, c.Speed)
	add(LimitLabel, c.Limit)
	add(FindingsLabel, c.Behind)
	add(ChangeLabel, c.Change)
	add(NoteLabel, c.Note)
	add(NextLabel, c.Next)
	return rows
}

// Write prints an empty line and then the rows, wrapped to the width of the terminal.
func (c *Conclusion) Write(w io.Writer) error {
	const labelWidth = len(ValidationLabel) + 2
	var b bytes.Buffer
	b.WriteByte('\n')
	term := terminal.For(w)
	for i, row := range c.Rows() {
		label := fmt.Sprintf("%-*s", labelWidth, row[0])
		text := textfmt.SanitizeText(row[1])
		if row[0] == NextLabel {
			text = textfmt.Printable(row[1]) // a command must stay whole
		}
		if i == 0 && c.Verdict == record.Pass {
			text = term.Verdict(record.Pass, text)
		}
		for _, word := range []string{"WRONG", "MISSED", "FAILED", "FAIL:"} {
			text = strings.Replace(text, word, term.Verdict(record.Fail, word), 1)
		}
		term.Wrap(&b, label, strings.Repeat(" ", labelWidth), text)
	}
	_, err := w.Write(b.Bytes())
	return err
}
