package main

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// tableOrJSON returns the formats of a command that has no others.
func tableOrJSON() []string { return []string{fmtutil.TableFormat, fmtutil.JSONFormat} }

// resultsListing is what one directory holds. Names are relative to it.
type resultsListing struct {
	Dir         string                `json:"dir"`
	Files       []record.HistoryEntry `json:"files"`
	Sweeps      []string              `json:"sweeps"`
	Acceptances []listedAcceptance    `json:"acceptances"`
}

type listedAcceptance struct {
	Name    string         `json:"name"`
	Verdict record.Verdict `json:"verdict,omitempty"`
	Problem string         `json:"problem,omitempty"` // why its report cannot be read

	tally string
}

func readListing(dir string) (resultsListing, error) {
	files, err := store.History(dir)
	if err != nil {
		return resultsListing{}, err
	}
	sweeps, err := store.Sweeps(dir)
	if err != nil {
		return resultsListing{}, err
	}
	accepted, err := store.Acceptances(dir)
	if err != nil {
		return resultsListing{}, err
	}
	// Empty lists are [] in JSON, so that scripts can iterate over them.
	l := resultsListing{dir, append([]record.HistoryEntry{}, files...), append([]string{}, sweeps...), []listedAcceptance{}}
	for _, a := range accepted {
		listed := listedAcceptance{Name: a.Name}
		if a.Err != nil {
			listed.Problem = a.Err.Error()
		} else {
			listed.Verdict = a.Report.Verdict()
			listed.tally = record.Tally(a.Report.Findings)
		}
		l.Acceptances = append(l.Acceptances, listed)
	}
	return l, nil
}

func listResults(out io.Writer, format string, dirs ...string) error {
	var listings []resultsListing
	entries := 0
	for _, dir := range dirs {
		l, err := readListing(dir)
		if err != nil {
			return err
		}
		listings = append(listings, l)
		entries += len(l.Files) + len(l.Sweeps) + len(l.Acceptances)
	}
	if entries == 0 {
		return fmt.Errorf("%s: no results files (.jsonl, .jsonl.zst), sweeps or acceptances; "+
			"busbw run writes to results/ and busbw accept to %s/; use --dir for another directory",
			strings.Join(dirs, ", "), acceptances)
	}
	if format == fmtutil.JSONFormat {
		return fmtutil.WriteJSON(out, listings)
	}
	for _, l := range listings {
		if err := l.write(out); err != nil {
			return err
		}
	}
	return nil
}

func (l resultsListing) write(out io.Writer) error {
	var text strings.Builder
	if len(l.Files) > 0 {
		draw := terminal.HistoryTable
		if terminal.HasWidth(out) {
			draw = terminal.For(out).HistoryTable
		}
		table, err := draw(l.Files)
		if err != nil {
			return err
		}
		text.WriteString(table)
	}
	if len(l.Sweeps) > 0 {
		text.WriteString("sweeps (show one: busbw report DIR; continue it: busbw sweep --resume DIR):\n")
	}
	for _, name := range l.Sweeps {
		fmt.Fprintf(&text, "  %s\n", textfmt.ShellQuote(filepath.Join(l.Dir, name)))
	}
	if len(l.Acceptances) > 0 {
		text.WriteString("acceptances (show one: busbw report DIR; as a page: busbw report --format html DIR):\n")
	}
	for _, a := range l.Acceptances {
		verdict := "cannot be read"
		if a.Problem == "" {
			verdict = fmt.Sprintf("%s (%s)", a.Verdict, a.tally)
		}
		fmt.Fprintf(&text, "  %s: %s\n", textfmt.ShellQuote(filepath.Join(l.Dir, a.Name)), verdict)
	}
	_, err := io.WriteString(out, text.String())
	return err
}
