package compare

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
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

// measuredOn names the baseline's library, and the nodes and groups of the sweep.
func (t *Tuning) measuredOn() string {
	if len(t.baseline) == 0 {
		return ""
	}
	var groups []string
	var version string
	for i := range t.baseline {
		r := &t.baseline[i]
		groups = textfmt.AppendUnique(groups, groupText(r.NodesPerGroup(), r.Ranks))
		version = cmp.Or(version, r.Effective[record.NCCLVersion])
	}
	engine := "native engine"
	if t.baseline[0].OnNCCL() {
		engine = "NCCL " + textfmt.SanitizeText(cmp.Or(version, "(version not logged)"))
	}
	return fmt.Sprintf("%s on %s; measured groups: %s", engine, textfmt.Count(t.baseline[0].Nodes, "node"), strings.Join(groups, "; "))
}

// tables returns a table for each run of bands with the same heading.
func (t *Tuning) tables(heads []string, rowsOf func(*Band) [][]string) (all []Section) {
	for _, bands := range sliceutil.Runs(t.Bands, func(a, b Band) bool { return a.Head == b.Head }) {
		table := Section{Title: bands[0].Head, Heads: heads}
		for i := range bands {
			table.Rows = append(table.Rows, rowsOf(&bands[i])...)
		}
		all = append(all, table)
	}
	return all
}

var tuningHeads = []string{"SIZES", "SETTING", "N", "CHANNELS", "BUSBW", "CHANGE", "95% CI", "P", "VERDICT"}

// allRows returns a row for each setting in a band.
func (t *Tuning) allRows(b *Band) (rows [][]string) {
	for _, e := range b.Entries {
		sizes, channels, interval, p, verdict := "", textfmt.None, textfmt.None, textfmt.None, t.verdictCell(b, &e)
		switch e.Setting {
		case 0:
			sizes, verdict = b.sizesCell(), "baseline"
			if b.Noise != nil {
				verdict += ", noise " + textfmt.Percent(*b.Noise)
			}
		case b.Winner:
			verdict += ", wins"
		}
		if e.Channels > 0 {
			channels = strconv.Itoa(e.Channels)
		}
		if e.Between != nil {
			interval = changeText(e.Between[0]) + " to " + changeText(e.Between[1])
		}
		if e.P != nil {
			p = strconv.FormatFloat(*e.P, 'g', 2, 64)
		}
		rows = append(rows, []string{sizes, t.label(e.Setting), strconv.Itoa(e.Launches), channels,
			textfmt.OptionalRate(b.busbw(e.Setting)), e.changeCell(), interval, p, verdict})
	}
	return rows
}

var bestHeads = []string{"SIZES", "BASELINE", "BEST OTHER SETTING", "BUSBW", "CHANGE", "VERDICT"}

// bestRow compares the baseline with the winner of a band, or else with the fastest other setting.
func (t *Tuning) bestRow(b *Band) [][]string {
	e := b.entry(b.Winner)
	if b.Winner == 0 && len(b.Entries) > 1 {
		e = &b.Entries[1]
	}
	return [][]string{{b.sizesCell(), textfmt.OptionalRate(b.busbw(0)), t.label(e.Setting),
		textfmt.OptionalRate(b.busbw(e.Setting)), e.changeCell(), t.verdictCell(b, e)}}
}

func (e *Entry) changeCell() string {
	if e.Change == nil || e.Setting == 0 {
		return textfmt.None
	}
	return changeText(*e.Change)
}

func (t *Tuning) verdictCell(b *Band, e *Entry) string {
	switch {
	case e.MeanLoss.isStall():
		return stallsVerdict
	case t.Settings[e.Setting].Inert && e.Change != nil:
		return "no effect"
	case b.Inconclusive && e.Verdict == Same:
		return "unknown"
	}
	return e.Verdict
}

// settingLines returns the problems of each setting, and with effects also what it changed.
func (t *Tuning) settingLines(effects bool) (lines []string) {
	for i, s := range t.Settings {
		if i == 0 && !t.LacksBaseline() {
			continue
		}
		switch {
		case s.Out != "":
			lines = append(lines, fmt.Sprintf("disqualified: %s: %s: %s", t.label(i), s.Out, textfmt.SanitizeText(s.Why)))
		case s.Launches == 0:
			lines = append(lines, strings.TrimSuffix(fmt.Sprintf("no result: %s: %s", t.label(i), textfmt.SanitizeText(s.Why)), ": "))
		case !effects:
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

func (t *Tuning) busbwUnit() string {
	return busbwUnit(sliceutil.Map(t.Bands, func(b Band) Row { return b.firstRow }))
}

func (t *Tuning) legend() string {
	text := "BUSBW: " + t.busbwUnit() + ". CHANGE: in speed against the baseline. " +
		"For a range of sizes, both are geometric means. N: launches."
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

// notes returns what a document says below its tables.
func (t *Tuning) notes() []string {
	return slices.Concat(t.settingLines(true), []string{t.legend(), t.driftText()}, t.warningLines())
}

// warningLines returns the warnings that the conclusion does not have.
func (t *Tuning) warningLines() (lines []string) {
	for _, w := range t.Warnings {
		isCaution := t.Advice != nil && strings.Contains(t.Advice.Caution, w)
		if !isCaution && w != t.channelsWarning {
			lines = append(lines, "warning: "+textfmt.SanitizeText(w))
		}
	}
	return lines
}

// tuningTable writes the screen, up to its conclusion.
func tuningTable(b *bytes.Buffer, t *Tuning, term terminal.Terminal) error {
	term.Wrap(b, "", "  ", t.measuredOn())
	err := drawTables(b, term, t.tables(bestHeads, t.bestRow), "lrlrrl", nil)
	err = cmp.Or(err, drawTables(b, term, t.totalTables(), "lrrrl", nil))
	legend := "busbw in " + t.busbwUnit() + ". " + Same + ": no significant difference. All settings: --format md or html."
	for _, l := range slices.Concat([]string{legend}, t.settingLines(false), t.warningLines()) {
		term.Wrap(b, "", "  ", l)
	}
	lines, affects := t.instructions()
	if lines == nil {
		return err
	}
	b.WriteByte('\n')
	term.Wrap(b, "", "", affects.Title)
	if affects.Rows != nil {
		err = cmp.Or(err, terminal.NewTable(affects.Heads, "llllr", affects.Rows, nil).Draw(b, term))
	}
	b.WriteByte('\n')
	for _, l := range lines { // neither wrapped nor transliterated, because they are pasted
		b.WriteString("    " + l + "\n")
	}
	return err
}

func tuningMarkdown(b *bytes.Buffer, t *Tuning, _ terminal.Terminal) error {
	writeMarkdownConclusion(b, t.Conclude())
	fmt.Fprintf(b, "\n%s\n", fmtutil.EscapeMarkdown(t.measuredOn()))
	if lines, affects := t.instructions(); lines != nil {
		if affects.Rows != nil {
			writeMarkdownTables(b, []Section{affects}, "|---|---|---|---|--:|")
		} else {
			fmt.Fprintf(b, "\n%s\n\n", affects.Title)
		}
		fmt.Fprintf(b, "```\n%s\n```\n", strings.ReplaceAll(strings.Join(lines, "\n"), "```", "'''"))
	}
	writeMarkdownTables(b, t.totalTables(), "|---|--:|--:|--:|---|")
	writeMarkdownTables(b, t.tables(tuningHeads, t.allRows), "|---|---|--:|--:|--:|--:|--:|--:|---|")
	writeMarkdownTables(b, t.costTables(), costRule)
	for _, l := range t.notes() {
		fmt.Fprintf(b, "- %s\n", fmtutil.EscapeMarkdown(l))
	}
	return nil
}
