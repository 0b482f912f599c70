package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/coordinator/measure"
	"busbw/reports/conclusion"
	"busbw/reports/fmtutil"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

// exitError returns what a command returns after it has shown its conclusion. end is the error that ended it early, if any.
func exitError(c *conclusion.Conclusion, end error) error {
	if end == nil && !c.OK() {
		return errFound
	}
	if end != nil && strings.Contains(textfmt.SanitizeText(c.Nodes), end.Error()) {
		return concludedError{end}
	}
	return end
}

// A concludedError has been printed in full as part of a conclusion.
type concludedError struct{ error }

func (e concludedError) Unwrap() error { return e.error }

// markEnd adds the error that ended a command early to its conclusion. end may be nil.
func markEnd(c *conclusion.Conclusion, end error) {
	if end != nil {
		c.MarkIncomplete(measure.EndText(end))
	}
}

// concludeResults is the conclusion that all commands draw from measurements, live or stored. ends is zero unless they come
// from another benchmark's log.
func concludeResults(results []record.Result, ends imports.Ends, limits profileLimits) conclusion.Conclusion {
	c := ends.Conclude(results)
	if c.Verdict == record.Fail {
		c.Fail(ends.Reason(results))
	}
	for _, run := range runsWithMinimum(results) {
		c.CheckMinimum(run, run[len(run)-1].Minimum, "--min")
	}
	limits.conclude(&c)
	return c
}

// runsWithMinimum returns the results of each run whose latest part had a --min.
func runsWithMinimum(results []record.Result) (runs [][]record.Result) {
	var ids []string
	for i := range results {
		if results[i].Minimum > 0 {
			ids = textfmt.AppendUnique(ids, results[i].Run)
		}
	}
	for _, id := range ids {
		run := slices.DeleteFunc(slices.Clone(results), func(r record.Result) bool { return r.Run != id })
		if run[len(run)-1].Minimum > 0 {
			runs = append(runs, run)
		}
	}
	return runs
}

// concludeHistory adds what only all records of a file show: how its repetitions went, and that a command ended early.
// It returns the changes over time, if there are too many for the conclusion.
func concludeHistory(c *conclusion.Conclusion, records []record.Result) (changes []changeList) {
	for _, log := range measure.Repetitions(records) {
		changes = append(changes, concludeTime(c, log.Judge()))
	}
	markStoredEnd(c, records)
	return changes
}

func markStoredEnd(c *conclusion.Conclusion, records []record.Result) {
	for i := range records {
		if r := &records[i]; r.IsIncident() && r.Incident.Kind == record.EndedEarly {
			c.MarkIncomplete(r.Error)
		}
	}
}

// missingResults describes the first run that has fewer results than it planned, or returns "".
func missingResults(results []record.Result) string {
	have, planned := map[string]int{}, map[string]int{}
	for i := range results {
		r := &results[i]
		have[r.Run]++
		planned[r.Run] = r.Planned
	}
	for i := range results {
		if run := results[i].Run; have[run] < planned[run] {
			return fmt.Sprintf("run %s has %d of its %d results", textfmt.SanitizeCell(run), have[run], planned[run])
		}
	}
	return ""
}

// markMissing adds to c that a stored run is incomplete.
func markMissing(c *conclusion.Conclusion, results []record.Result) {
	if text := missingResults(results); text != "" {
		c.MarkIncomplete(text)
		if !record.HasWrongData(results) {
			c.Next = conclusion.NextResume
		}
	}
}

// writeConclusion ends the output of a command. Formats for programs have no place for it, so there what went wrong goes
// to errs.
func writeConclusion(out, errs io.Writer, format string, c *conclusion.Conclusion) error {
	if isTerminalFormat(format) {
		return c.Write(out)
	}
	if !c.OK() {
		terminal.Notice(errs, "busbw: "+textfmt.SanitizeText(c.Nodes))
	}
	if c.Found {
		terminal.Notice(errs, "busbw: "+textfmt.SanitizeText(cmp.Or(c.Change, c.Speed)))
	}
	return nil
}

// writeErrorAsJUnit writes a report for a command that failed before it had one. To a CI server, no report is no failure.
func writeErrorAsJUnit(out io.Writer, err error) error {
	if errors.Is(err, measure.ErrInterrupted) {
		err = context.Canceled
	}
	var c conclusion.Conclusion
	markEnd(&c, err)
	return render.RenderWith(out, fmtutil.JUnitFormat, nil, conclusion.Attachments{Final: &c})
}
