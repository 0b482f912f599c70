package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"busbw/coordinator/drift"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

// changeList is the changes over time of one measurement, if they are too many for its conclusion.
type changeList struct {
	heading string
	lines   []string
}

func (l changeList) write(out io.Writer) {
	if len(l.lines) == 0 {
		return
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "\n%s:\n", l.heading)
	look := terminal.For(out)
	for _, line := range l.lines {
		look.Wrap(&b, "  ", "    ", textfmt.Printable(line))
	}
	out.Write(b.Bytes())
}

// concludeTime adds the changes over time to c.
func concludeTime(c *conclusion.Conclusion, r *drift.Report) (all changeList) {
	lines := r.Lines()
	if len(lines) == 0 {
		c.Change = cmp.Or(c.Change, r.NoChangeText())
	}
	if c.OK() && !r.Found() && len(r.Findings) == 0 && !r.HasEnoughRounds() {
		c.Verdict = record.Unknown
	}
	if len(lines) == 0 {
		return all
	}
	if r.Found() || c.OK() {
		c.Change = lines[0]
	}
	if r.Shared && len(r.Gone) == 0 && len(r.Findings) > 0 {
		c.Change += "; the nodes are workers of one machine, so other load may be the cause"
	}
	c.Found = c.Found || r.Found()
	switch {
	case r.AllGone:
		c.Fail("no worker responds")
	case len(r.Gone) > 0:
		c.Fail(textfmt.Count(len(r.Gone), "node") + " gone")
	case len(r.Failed) > 0:
		c.Fail("a test failed")
	case r.Found():
		c.Fail("something became slower")
	}
	if len(lines) > 1 {
		all = changeList{fmt.Sprintf("over %s, %s", r.To.Sub(r.From).Round(time.Second), textfmt.Count(r.Rounds, "round")), lines}
		if r.Earlier > 0 {
			all.heading += fmt.Sprintf(", %d of them in the history", r.Earlier)
		}
	}
	return all
}

// nextAfterChange returns the next step for the missing or slower nodes of a joined cluster, or "".
func (f *placeFlags) nextAfterChange(r *drift.Report) string {
	switch {
	case f.cluster.join == nil:
		return ""
	case r.AllGone:
		return "check this machine's network and its key before the workers; busbw members shows whom it reaches"
	case len(r.Gone) > 0:
		return restart(r.Gone, r.Earlier > 0)
	}
	for _, x := range r.Findings {
		if x.Node != "" {
			return f.cluster.withLauncher(f.command("pairs") + " --only " + textfmt.ShellQuote(x.Node))
		}
	}
	return ""
}

// restart returns the remedy for missing nodes.
func restart(gone []drift.Absence, hasHistory bool) string {
	var names []string
	for _, a := range gone[:min(len(gone), 3)] {
		names = append(names, a.Node)
	}
	if more := len(gone) - len(names); more > 0 {
		names = append(names, textfmt.Count(more, "other"))
	}
	do := "restart busbw worker on " + strings.Join(names, ", ")
	if hasHistory {
		do += "; to continue without them, start a new history with --output FILE"
	}
	return do
}
