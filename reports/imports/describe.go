package imports

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"unicode"

	"busbw/reports/base/textfmt"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// Bad reports whether a run failed, hung or found wrong data, or the ranks did not form one communicator.
func (t *Text) Bad() bool {
	for i := range t.Runs {
		if t.Runs[i].Bad() {
			return true
		}
	}
	return record.Worst(t.Findings) == record.Fail
}

// Describe writes a summary for people: the number of runs and their ranks, each run, and the findings.
func (t *Text) Describe(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s\n", t.Name, t.headline())
	count := map[string]int{} // runs with each note
	for i := range t.Runs {
		for _, n := range t.Runs[i].Notes {
			count[n]++
		}
	}
	var common []string
	for i := range t.Runs {
		describeRun(&b, &t.Runs[i], i+1, func(note string) bool {
			if count[note] <= maxRepeated {
				return false
			}
			common = textfmt.AppendUnique(common, note)
			return true
		})
	}
	if t.More > 0 {
		fmt.Fprintf(&b, "  and %d more\n", t.More)
	}
	for _, n := range common {
		fmt.Fprintf(&b, "  %d of these runs: %s\n", count[n], n)
	}
	for _, f := range t.Findings {
		fmt.Fprintf(&b, "%s  %s: %s", strings.ToUpper(string(f.Verdict)), f.Subject, f.Got)
		if f.Want != "" {
			fmt.Fprintf(&b, " (expected %s)", f.Want)
		}
		for _, e := range f.Evidence {
			fmt.Fprintf(&b, " [%s]", e.From)
		}
		b.WriteByte('\n')
		if f.Remedy != "" {
			fmt.Fprintf(&b, "      %s\n", f.Remedy)
		}
	}
	_, err := io.WriteString(w, terminal.OnScreen(w).WrapLongLines(printable(b.String())))
	return err
}

// headline returns the first line of the summary.
func (t *Text) headline() string {
	n := len(t.Runs) + t.More
	switch {
	case t.Own:
		return fmt.Sprintf("a results file of busbw with %d result%s", t.Records, textfmt.Plural(t.Records))
	case n == 0 && t.Lines == 0:
		return "empty"
	case t.Workload != nil:
		return "calls of NCCL in " + textfmt.Count(t.Lines, "line")
	case n == 0:
		return fmt.Sprintf("no test in %d line%s, %d result%s", t.Lines, textfmt.Plural(t.Lines), t.Records, textfmt.Plural(t.Records))
	}
	s := "1 run (communicator)"
	if n > 1 {
		s = fmt.Sprintf("%d runs (communicators)", n)
	}
	var tools, sizes []string
	for _, w := range t.Runs {
		tools = textfmt.AppendUnique(tools, w.Tool)
		sizes = textfmt.AppendUnique(sizes, describeRanks(&w))
	}
	if len(sizes) == 1 && n == 1 {
		s += " of " + sizes[0]
	} else if len(sizes) == 1 {
		s += " of " + sizes[0] + " each"
	} else if len(sizes) <= 8 {
		s += " of " + strings.Join(sizes, ", ")
	}
	if len(tools) <= 3 {
		s += "; " + strings.Join(tools, ", ")
	}
	return fmt.Sprintf("%s; %d result%s in %d line%s", s, t.Records, textfmt.Plural(t.Records), t.Lines, textfmt.Plural(t.Lines))
}

// describeRanks returns the size of a run in words.
func describeRanks(w *parser.TestRun) string {
	s := parser.FormatRanks("", w.Ranks[0], w.Ranks[1])
	if s == "" {
		return "an unknown number of ranks"
	}
	if w.Groups > 1 {
		s += fmt.Sprintf(" in %d groups at once", w.Groups)
	}
	return s
}

// maxRepeated is the number of runs with the same note above which the note is printed only once.
const maxRepeated = 4

// describeRun writes the lines of a run, without the notes that are printed elsewhere.
func describeRun(b *strings.Builder, w *parser.TestRun, number int, elsewhere func(note string) bool) {
	op := cmp.Or(w.Op, "operation unknown")
	fmt.Fprintf(b, "  %d  %s, %s", number, op, describeRanks(w))
	if w.RanksFrom != "" && w.RanksFrom != parser.Listed {
		fmt.Fprintf(b, " (%s)", w.RanksFrom)
	}
	if n := len(w.Hosts); n > 0 && n <= 4 {
		fmt.Fprintf(b, " on %s", strings.Join(w.Hosts, ", "))
	} else if n > 4 {
		fmt.Fprintf(b, " on %d hosts, %s …", n, strings.Join(w.Hosts[:3], ", "))
	}
	fmt.Fprintf(b, ", %d row%s", w.Rows, textfmt.Plural(w.Rows))
	if w.Average != nil {
		fmt.Fprintf(b, ", average busbw %.6g GB/s as printed", *w.Average)
	}
	if w.Wrong != nil {
		fmt.Fprintf(b, ", %d out-of-bounds values", *w.Wrong)
	}
	fmt.Fprintf(b, ": %s\n", w.State)
	if w.Error != "" {
		fmt.Fprintf(b, "      %s\n", w.Error)
	}
	for _, n := range w.Says {
		fmt.Fprintf(b, "      %s\n", n)
	}
	for _, n := range w.Notes {
		if !elsewhere(n) {
			fmt.Fprintf(b, "      %s\n", n)
		}
	}
}

// printable replaces control characters, so that a log cannot send escape sequences to the terminal.
func printable(s string) string {
	return strings.Map(func(c rune) rune {
		if c != '\n' && !unicode.IsPrint(c) {
			return '?'
		}
		return c
	}, s)
}
