package main

import (
	"fmt"
	"strings"

	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/textfmt"
	"busbw/worker/capture"
)

// unlistedChecks records the logs about which busbw check --from may say more than an import has.
type unlistedChecks struct {
	first string // why, and the command for the first such log
	logs  int
}

// check adds the problems in a file's log to its text, and records if that leaves any out.
func (u *unlistedChecks) check(file string, text *imports.Text, log *capture.BenchmarkLog) {
	var why string
	switch more := text.AddChecks(log.Problems()); {
	case more > 0:
		why = "for " + textfmt.Count(more, "more finding")
	case text.IsLog && log.TooLong():
		why = "a log over " + textfmt.Size(capture.MaxBenchmarkBytes) + " is not searched for faults of its nodes; for that"
	default:
		return
	}
	if u.logs == 0 {
		u.first = why + ", run busbw check --from " + textfmt.ShellQuote(file)
	}
	u.logs++
}

func (u *unlistedChecks) addNote(c *conclusion.Conclusion) {
	if u.logs == 0 {
		return
	}
	note := u.first
	if u.logs > 1 {
		note = fmt.Sprintf("the findings of %d logs may be incomplete: %s", u.logs, note)
	}
	c.Note = strings.TrimSuffix(note+"; "+c.Note, "; ")
}
