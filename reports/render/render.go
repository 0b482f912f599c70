package render

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// formats returns the table of output formats. The first is the default.
func formats() fmtutil.FormatList[[]record.Result] {
	return fmtutil.FormatList[[]record.Result]{
		{fmtutil.TableFormat, fmtutil.Buffered(writeTable)},
		{fmtutil.DetailFormat, fmtutil.Buffered(writeDetail)},
		{fmtutil.PlannerFormat, fmtutil.Buffered(writeSheet)},
		{SheetFormat, fmtutil.Buffered(writeSheet)},
		{fmtutil.NCCLFormat, fmtutil.Buffered(writeNCCLTests)},
		{fmtutil.CSVFormat, fmtutil.Buffered(writeCSV)},
		{fmtutil.JSONFormat, fmtutil.Buffered(writeJSONLines)},
		{fmtutil.HTMLFormat, fmtutil.Buffered(writeHTML)},
		{fmtutil.MarkdownFormat, fmtutil.Buffered(writeMarkdown)},
		{fmtutil.JUnitFormat, fmtutil.Buffered(writeJUnit)},
		{fmtutil.PrometheusFormat, fmtutil.Buffered(writePrometheus)},
	}
}

// Formats returns the formats that Render accepts.
func Formats() []string { return formats().Names() }

// Render writes results in one of the Formats. docs/reference/formats.md describes them.
func Render(w io.Writer, name string, results []record.Result) error {
	return formats().Write(w, name, shownIn(name, results))
}

// shownIn returns the records that a format shows. Programs select results by scope, so only their formats have the copies.
func shownIn(format string, records []record.Result) []record.Result {
	switch format {
	case fmtutil.JSONFormat:
		return records
	case fmtutil.CSVFormat, fmtutil.JUnitFormat, fmtutil.PrometheusFormat, fmtutil.NCCLFormat:
		return record.WithoutIncidents(records)
	}
	return record.WithoutCopies(record.WithoutIncidents(records))
}

func writeJSONLines(b *bytes.Buffer, results []record.Result, _ terminal.Terminal) error {
	for _, r := range results {
		line, err := store.Encode(r)
		if err != nil {
			return err
		}
		b.Write(line)
		b.WriteByte('\n')
	}
	return nil
}

// ShowsAttachments reports whether a format can show findings next to results.
func ShowsAttachments(format string) bool {
	return slices.Contains([]string{
		fmtutil.TableFormat, fmtutil.DetailFormat, fmtutil.HTMLFormat, fmtutil.MarkdownFormat, fmtutil.JUnitFormat,
	}, format)
}

// HasHeader reports whether a format says how a run was measured.
func HasHeader(format string) bool {
	return slices.Contains([]string{fmtutil.TableFormat, fmtutil.DetailFormat, fmtutil.HTMLFormat, fmtutil.MarkdownFormat}, format)
}

// ErrNoPlace is the error for a format that cannot show findings and topologies.
var ErrNoPlace = errors.New("the format cannot show findings")

// RenderWith is like Render, but also shows the attachments if the format can. Other formats show only the results,
// or else the calls of a job, and return ErrNoPlace if there are neither.
//
// junit and prom include the verdicts of acceptances and profiles, and the command's own.
func RenderWith(w io.Writer, name string, results []record.Result, a conclusion.Attachments) error {
	results = shownIn(name, results)
	concluded := a.Final != nil
	judged := len(a.Accepted) > 0 || slices.ContainsFunc(a.Findings, record.Finding.IsProfileLimit)
	isPage := name == fmtutil.HTMLFormat || name == fmtutil.MarkdownFormat
	concludesResults := concluded && (len(results) > 0 || a.Empty())
	switch {
	case name == fmtutil.JUnitFormat && (concluded || !a.Empty()):
		all := junitReport(results, &a)
		return all.write(w)
	case len(a.Calls) > 0 && len(results) == 0 && !judged && !ShowsAttachments(name):
		return writeCalls(w, name, a.Calls)
	case name == fmtutil.PrometheusFormat && (judged || concludesResults):
		return writeMetricsWith(w, results, &a)
	case a.Empty() && !(concluded && isPage), !ShowsAttachments(name) && len(results) > 0:
		return Render(w, name, results)
	case !ShowsAttachments(name):
		return fmt.Errorf("%w: use html, md, table, detail or junit instead of %s", ErrNoPlace, name)
	case isPage:
		var b bytes.Buffer
		if name == fmtutil.MarkdownFormat {
			writeMarkdownWith(&b, results, &a)
		} else if err := writePage(&b, results, a); err != nil {
			return fmt.Errorf("format html: %w", err)
		}
		_, err := w.Write(b.Bytes())
		return err
	case len(results) > 0:
		if err := Render(w, name, results); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	return writeAttachments(w, name, &a)
}

// writeAttachments writes the attachments in a format of the terminal.
func writeAttachments(w io.Writer, name string, a *conclusion.Attachments) error {
	if len(a.Calls) > 0 {
		if err := writeCalls(w, name, a.Calls); err != nil {
			return err
		}
		if len(a.Findings) > 0 {
			fmt.Fprintln(w)
		}
	}
	for i := range a.Accepted {
		fmt.Fprintln(w, acceptanceText(&a.Accepted[i]))
	}
	if len(a.Findings) > 0 {
		shown := slices.DeleteFunc(slices.Clone(a.Findings), func(f record.Finding) bool {
			return f.Verdict == record.Pass || f.Verdict == record.NA && !conclusion.IsDriverMessage(f)
		})
		fmt.Fprintf(w, "checks: %s\n", conclusion.Tally(a.Findings))
		if len(shown) > 0 {
			if err := WriteFindings(w, fmtutil.TableFormat, shown); err != nil {
				return err
			}
		}
	}
	for _, t := range a.Topologies {
		fmt.Fprintf(w, "%s: %d GPUs, %d NICs; --format html draws the topology\n", textfmt.Printable(t.Node), len(t.GPUs), len(t.NICs))
	}
	for _, odd := range a.Odd {
		fmt.Fprintf(w, "anomaly: %s\n", textfmt.Printable(strings.TrimSpace(odd)))
	}
	return nil
}

// acceptanceText returns the summary of an acceptance and its nodes by verdict.
func acceptanceText(a *conclusion.Acceptance) string {
	lines := []string{"acceptance: " + textfmt.SanitizeText(a.Conclusion.Nodes)}
	for _, v := range record.Verdicts {
		if names := a.NodesWith(v); len(names) > 0 {
			lines = append(lines, fmt.Sprintf("  %-8s %s", v, textfmt.Names(names)))
		}
	}
	return strings.Join(lines, "\n")
}
