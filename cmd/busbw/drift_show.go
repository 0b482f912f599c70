package main

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"busbw/coordinator/drift"
	"busbw/coordinator/verdict"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/terminal"
)

func writeChanges(out io.Writer, all []verdict.Changes) {
	var b bytes.Buffer
	look := terminal.For(out)
	for _, l := range all {
		if len(l.Lines) > 0 {
			fmt.Fprintf(&b, "\n%s:\n", l.Heading)
		}
		for _, line := range l.Lines {
			look.Wrap(&b, "  ", "    ", textfmt.Printable(line))
		}
	}
	b.WriteTo(out)
}

// nextAfterChange returns the next step for the missing or slower nodes of a joined cluster, or "". limits are the flags that a
// pair test keeps, each after a space.
func (f *placeFlags) nextAfterChange(r *drift.Report, limits string) string {
	switch {
	case f.cluster.isLocal():
		return ""
	case f.cluster.source() == fromSSH && (r.AllGone || len(r.Gone) > 0):
		return "check that the missing nodes are up; the next command with --ssh starts their workers again"
	case r.AllGone:
		return "check this machine's network and its key before the workers; busbw members shows whom it reaches"
	case len(r.Gone) > 0:
		return restart(r.Gone, r.Earlier > 0)
	case r.FellBack:
		return f.cluster.withLauncher(f.command("check") + limits)
	}
	for _, x := range r.Findings {
		if x.Node != "" {
			return f.cluster.withLauncher(f.command("pairs") + limits + " --only " + textfmt.ShellQuote(x.Node))
		}
	}
	return ""
}

// restart returns the remedy for missing nodes.
func restart(gone []drift.Absence, hasHistory bool) string {
	names := sliceutil.Map(gone[:min(len(gone), 3)], func(a drift.Absence) string { return a.Node })
	if more := len(gone) - len(names); more > 0 {
		names = append(names, textfmt.Count(more, "other"))
	}
	do := "restart busbw worker on " + strings.Join(names, ", ")
	if hasHistory {
		do += "; to continue without them, start a new history with --output FILE"
	}
	return do
}
