package render

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

func findingFormats() fmtutil.FormatList[[]record.Finding] {
	return fmtutil.FormatList[[]record.Finding]{
		{fmtutil.TableFormat, writeFindingsText},
		{fmtutil.JSONFormat, writeFindingsJSON},
		{fmtutil.JUnitFormat, writeFindingsJUnit},
	}
}

// WriteFindings writes findings in one of the findingFormats.
func WriteFindings(w io.Writer, format string, fs []record.Finding) error {
	return findingFormats().Write(w, format, fs)
}

func writeFindingsJSON(w io.Writer, fs []record.Finding) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	if fs == nil {
		fs = []record.Finding{}
	}
	return enc.Encode(struct {
		Verdict  record.Verdict   `json:"verdict"`
		Findings []record.Finding `json:"findings"`
	}{record.Worst(fs), fs})
}

// writeFindingsText writes each distinct finding once, with its nodes. Failures and warnings also get their
// evidence and remedy.
func writeFindingsText(w io.Writer, fs []record.Finding) error {
	term := terminal.For(w)
	var b bytes.Buffer
	for _, s := range conclusion.GroupFindings(fs) {
		text := fmt.Sprintf("%s: %s: %s", textfmt.Printable(s.ID), textfmt.Printable(s.Subject), textfmt.Printable(s.Got))
		if len(s.Nodes) > 0 {
			text = textfmt.Printable(s.Nodes[0]) + ": " + text
		}
		if s.Want != "" {
			text += "; expected " + textfmt.Printable(s.Want)
		}
		const indent = "         "
		term.Wrap(&b, term.Verdict(s.Verdict, fmt.Sprintf("%-8s", s.Verdict))+" ", indent, text)
		if n := len(s.Nodes); n > 1 {
			term.Wrap(&b, indent, indent, fmt.Sprintf("also on %d more: %s", n-1, textfmt.Printable(textfmt.Names(s.Nodes[1:]))))
		}
		if s.Verdict != record.Fail && s.Verdict != record.Warn {
			continue
		}
		var from []string
		for i, e := range s.Evidence {
			if i > 0 && e.From == s.Evidence[i-1].From {
				from = append(from, textfmt.Printable(e.Value))
				continue
			}
			from = append(from, textfmt.Printable(e.From)+": "+textfmt.Printable(e.Value))
		}
		if len(from) > 0 {
			term.Wrap(&b, indent, indent, "evidence: "+strings.Join(from, "; "))
		}
		if s.Remedy != "" {
			term.Wrap(&b, indent, indent, "fix: "+textfmt.Printable(s.Remedy))
		}
	}
	_, err := w.Write(b.Bytes())
	return err
}
