package compare

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/fmtutil"
	"busbw/reports/stats"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

func tuningFormats() fmtutil.FormatList[*Tuning] {
	return fmtutil.FormatList[*Tuning]{
		{fmtutil.TableFormat, fmtutil.Buffered(tuningTable)},
		{fmtutil.MarkdownFormat, fmtutil.Buffered(tuningMarkdown)},
		{fmtutil.JSONFormat, fmtutil.WriteJSON[*Tuning]},
	}
}

// TuningFormats returns the formats of Tuning.Render. The first is the default.
func TuningFormats() []string { return tuningFormats().Names() }

// Render writes the report of a sweep.
func (t *Tuning) Render(w io.Writer, format string) error {
	return tuningFormats().Write(w, format, t)
}

// label returns the name of setting i for display.
func (t *Tuning) label(i int) string { return textfmt.Sanitize(t.Settings[i].Name, 100) }

var tuningHeads = []string{"SIZES", "SETTING", "N", "CHANGE", "95% CI", "P", "VERDICT"}

// tables calls draw for each table, which has all bands with the same Head.
func (t *Tuning) tables(draw func(head string, rows [][]string, foot []string) error) error {
	for at := 0; at < len(t.Bands); {
		head := t.Bands[at].Head
		var rows [][]string
		var foot []string
		for ; at < len(t.Bands) && t.Bands[at].Head == head; at++ {
			b := &t.Bands[at]
			for i, e := range b.Entries {
				row := []string{"", t.label(e.Setting), strconv.Itoa(e.Launches), textfmt.None, textfmt.None, textfmt.None, e.Verdict}
				if i == 0 {
					row[0] = b.sizes()
				}
				switch {
				case e.Setting == 0:
					row[6] = "baseline"
				case t.Settings[e.Setting].Inert && e.Verdict != "":
					row[6] += " (no effect)"
				}
				if e.Change != nil && e.Setting != 0 {
					row[3] = changeText(*e.Change)
				}
				if e.Between != nil {
					row[4] = changeText(e.Between[0]) + " to " + changeText(e.Between[1])
				}
				if e.P != nil {
					row[5] = strconv.FormatFloat(*e.P, 'g', 2, 64)
				}
				rows = append(rows, row)
			}
			foot = append(foot, t.outcome(b))
		}
		if err := draw(head, rows, foot); err != nil {
			return err
		}
	}
	return nil
}

// outcome returns a sentence on the winner of a band.
func (t *Tuning) outcome(b *Band) string {
	var tied []string
	for _, i := range b.Tied {
		tied = append(tied, t.label(i))
	}
	text := b.sizes() + ": "
	switch {
	case b.Inconclusive:
		text += "inconclusive: " + hiddenText(b.hidden())
	case b.Winner == 0:
		text += "no setting is significantly faster than the baseline"
	default:
		text += t.label(b.Winner) + " wins" + b.channelsText(b.Winner)
		if len(tied) > 0 {
			text += "; not significantly slower: " + strings.Join(tied, ", ")
		}
	}
	if b.Noise != nil {
		text += fmt.Sprintf("; noise (baseline against itself) is up to %s", textfmt.Percent(*b.Noise))
	}
	return text
}

// channelsText returns " with 8 channels (baseline: 16)", or as much of it as is known.
func (b *Band) channelsText(setting int) string {
	own, base := b.entry(setting).Channels, b.entry(0).Channels
	switch {
	case own == 0:
		return ""
	case base == 0 || base == own:
		return " with " + textfmt.Count(own, "channel")
	}
	return fmt.Sprintf(" with %s (baseline: %d)", textfmt.Count(own, "channel"), base)
}

// settingLines returns the effect of each setting, one line each.
func (t *Tuning) settingLines() (lines []string) {
	for i, s := range t.Settings {
		if i == 0 {
			continue
		}
		switch {
		case s.Out != "":
			lines = append(lines, fmt.Sprintf("disqualified: %s: %s: %s", t.label(i), s.Out, textfmt.SanitizeText(s.Why)))
		case s.Launches == 0:
			lines = append(lines, strings.TrimSuffix(fmt.Sprintf("no result: %s: %s", t.label(i), textfmt.SanitizeText(s.Why)), ": "))
		case s.Inert:
			lines = append(lines, fmt.Sprintf(
				"no evidence of effect: %s: the ranks report the same algorithm, link and parameters as for the baseline", t.label(i)))
		default:
			lines = append(lines, fmt.Sprintf("effect of %s: %s", t.label(i), textfmt.SanitizeText(strings.Join(s.Effects, "; "))))
		}
		if s.Unheard != nil {
			lines = append(lines, fmt.Sprintf("not in NCCL's log: %s: %s: NCCL may not have read it",
				t.label(i), textfmt.SanitizeText(strings.Join(s.Unheard, ", "))))
		}
	}
	return lines
}

// recommendation returns the best single setting, its cost, and the shell lines of all winners, unless the advice is refuted.
func (t *Tuning) recommendation() (lines []string) {
	shown := map[int]bool{}
	switch {
	case t.AllFailed():
		return []string{nothingToCompare}
	case t.Tests == 0:
		return []string{"no result yet: no setting has the 6 launches that a significance test needs"}
	case len(t.One) == 1 && t.One[0].Setting == 0 && t.inconclusiveText() != "":
		return []string{"best single setting: unknown; " + t.inconclusiveText() + "; " + t.noiseAdvice()}
	case len(t.One) == 1 && t.One[0].Setting == 0:
		lines = append(lines, "best single setting: the baseline; no other is significantly faster in any size range")
		shown[0] = true
	case len(t.One) > 0:
		best := t.One[0]
		lines = append(lines,
			fmt.Sprintf("best single setting: %s; against each size range's winner it loses %s on average, %s at worst (%s)",
				t.label(best.Setting), textfmt.Percent(best.Mean), textfmt.Percent(best.Worst), best.Where))
		for _, c := range t.One[1:] {
			if c.Setting == 0 {
				lines = append(lines, fmt.Sprintf("the baseline loses %s on average, %s at worst (%s)",
					textfmt.Percent(c.Mean), textfmt.Percent(c.Worst), c.Where))
			}
		}
		lines = append(lines, "these losses compare medians; ignore a loss that is smaller than the noise")
		shown[best.Setting] = true
	}
	if a := t.Advice; a != nil {
		lines = append(lines, t.adviceText())
		if a.Outcome == Refuted {
			return lines
		}
		if a.Setting == 0 && a.Outcome == Confirmed {
			return append(lines, indented(a.Lines)...)
		}
	}
	for i := range t.Bands {
		shown[t.Bands[i].Winner] = true
	}
	for i := range t.Settings {
		if shown[i] {
			lines = append(lines, t.label(i)+":")
			if len(t.Settings[i].Lines) == 0 {
				lines = append(lines, "    # nothing to set: the defaults")
			}
			lines = append(lines, indented(t.Settings[i].Lines)...)
		}
	}
	return lines
}

func indented(shell []string) (lines []string) {
	for _, l := range shell {
		lines = append(lines, "    "+textfmt.Printable(l))
	}
	return lines
}

func (t *Tuning) legend() string {
	text := "CHANGE: in speed against the baseline, geometric mean over the sizes. N: launches."
	tests := textfmt.Count(t.Tests, "test")
	if t.Tests > 0 {
		text += fmt.Sprintf(" A setting is faster or slower only if P is below %g, "+
			"adjusted for %s, and the whole 95%% CI is beyond both %s and the noise. %s: no significant difference.",
			significanceLevel, tests, textfmt.Percent(t.Margin), Same)
	}
	if slices.ContainsFunc(t.Bands, func(b Band) bool {
		return slices.ContainsFunc(b.Entries, func(e Entry) bool { return e.Verdict == TooFew })
	}) {
		text += fmt.Sprintf(" %s: fewer than %d launches of the setting or the baseline, too few for a confidence interval.",
			TooFew, stats.MinSamplesForInterval)
	}
	return text
}

// driftText returns the line on drift.
func (t *Tuning) driftText() string {
	if t.Drift == nil {
		return "drift: too few launches to test"
	}
	return fmt.Sprintf("drift: speed in the second half of the launches is %s, p = %.2g", changeText(t.Drift.Change), t.Drift.P)
}

func tuningTable(b *bytes.Buffer, t *Tuning, term terminal.Terminal) error {
	for _, l := range t.settingLines() {
		term.Wrap(b, "", "  ", l)
	}
	spare := map[string]int{"P": 3, "N": 2, "95% CI": 1}
	err := t.tables(verdictTables(b, term, tuningHeads, "llrrrrl", spare))
	b.WriteByte('\n')
	term.Wrap(b, "", "", t.legend())
	term.Wrap(b, "", "  ", t.driftText())
	for _, w := range t.Warnings {
		term.Wrap(b, "warning: ", "  ", textfmt.SanitizeText(w))
	}
	b.WriteByte('\n')
	for _, l := range t.recommendation() {
		if strings.HasPrefix(l, "    ") { // a shell line, which must not be wrapped
			b.WriteString(term.Text(l) + "\n")
			continue
		}
		term.Wrap(b, "", "  ", l)
	}
	return err
}

func tuningMarkdown(b *bytes.Buffer, t *Tuning, _ terminal.Terminal) error {
	if t.Incomplete != "" {
		fmt.Fprintf(b, "**INCOMPLETE**: %s\n\n", fmtutil.EscapeMarkdown(textfmt.Printable(t.Incomplete)))
	}
	list := func(lines []string) {
		for _, l := range lines {
			fmt.Fprintf(b, "- %s\n", fmtutil.EscapeMarkdown(l))
		}
	}
	list(t.settingLines())
	err := t.tables(func(head string, rows [][]string, foot []string) error {
		fmt.Fprintf(b, "\n### %s\n\n", fmtutil.EscapeMarkdown(head))
		fmtutil.WriteMarkdownRow(b, tuningHeads)
		b.WriteString("|---|---|--:|--:|--:|--:|---|\n")
		for _, r := range rows {
			fmtutil.WriteMarkdownRow(b, r)
		}
		b.WriteByte('\n')
		list(foot)
		return nil
	})
	fmt.Fprintf(b, "\n%s\n\n", fmtutil.EscapeMarkdown(t.legend()))
	list(append([]string{t.driftText()}, t.Warnings...))
	fmt.Fprintf(b, "\n```\n%s\n```\n", strings.ReplaceAll(strings.Join(t.recommendation(), "\n"), "```", "'''"))
	return err
}
