package terminal

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// HistoryTable formats the entries as a table with all columns.
func HistoryTable(all []record.HistoryEntry) (string, error) {
	var b bytes.Buffer
	heads, rows := historyRows(all)
	if err := DrawTo(&b, heads, "lllllrrrrrrl", rows, nil); err != nil {
		return "", err
	}
	return b.String(), nil
}

// HistoryTable formats the entries as a table with as many columns as fit.
func (l Terminal) HistoryTable(all []record.HistoryEntry) (string, error) {
	heads, rows := historyRows(all)
	return l.Table(heads, rows, 6, 3, 5, 4, 11)
}

func historyRows(all []record.HistoryEntry) (heads []string, rows [][]string) {
	heads = []string{"WHEN (UTC)", "COMMAND", "RUN", "OPERATIONS", "SIZES", "RANKS", "NODES", "RESULTS", "BEST BUSBW",
		"WRONG", "FAILED", "FILE"}
	for _, e := range all {
		run, best := textfmt.None, textfmt.None
		if len(e.Runs) > 0 {
			run = textfmt.Sanitize(e.Runs[0], 24)
			if len(e.Runs) > 1 {
				run += fmt.Sprintf(" +%d", len(e.Runs)-1)
			}
		}
		if e.Best != nil {
			best = textfmt.Rate(*e.Best) + " GB/s"
		}
		ops := textfmt.Sanitize(strings.Join(e.Ops, ","), 30)
		if e.Problem != "" {
			ops = "unreadable: " + textfmt.Sanitize(e.Problem, 60)
		}
		sizes := textfmt.None
		if e.Records > 0 && (e.Most > 0 || e.Failed < e.Records) {
			sizes = textfmt.Size(e.Least)
			if e.Most != e.Least {
				sizes += " to " + textfmt.Size(e.Most)
			}
		}
		rows = append(rows, []string{e.Time.UTC().Format("2006-01-02 15:04"),
			cmp.Or(textfmt.Sanitize(strings.Join(e.Commands, ","), 24), textfmt.None), run,
			ops, sizes, CountCell(e.Ranks), CountCell(e.Nodes), recordsText(&e), best, fmt.Sprint(e.Wrong),
			fmt.Sprint(e.Failed), textfmt.Sanitize(e.File, 60)})
	}
	return heads, rows
}

// recordsText returns the number of records, and the planned number if some are missing.
func recordsText(e *record.HistoryEntry) string {
	s := fmt.Sprint(e.Records)
	if e.Records < e.Planned {
		s += fmt.Sprintf(" of %d", e.Planned)
	}
	switch {
	case e.Running:
		s += ", running"
	case e.Cut:
		s += ", unfinished"
	}
	return s
}

// CountCell formats a count of nodes or ranks, where 0 means unknown.
func CountCell(n int) string {
	if n == 0 {
		return textfmt.None
	}
	return fmt.Sprint(n)
}
