package render

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// measuredGrids is the part of a report that shows tests of several files, or on several numbers of nodes or ranks.
type measuredGrids struct {
	facts  []headerRow
	tables []*scaling.Table
}

// splitGrids returns the grids of results, or nil unless a test has several columns or they replace the tables of several files.
// runs are those that still need their own tables, such as that of NVLink against the network.
func splitGrids(results []record.Result) (grids *measuredGrids, runs [][]record.Result) {
	all := splitCounts(results)
	if len(all) < 2 {
		return nil, sliceutil.Map(all, sliceutil.Values)
	}
	var shown, failed, rest [][]*record.Result
	replacedFiles := map[string]bool{}
	for _, run := range all {
		isPlain := sliceutil.All(run, belongsInScaling)
		hasCells := isPlain && slices.ContainsFunc(run, scaling.Takes)
		if hasCells {
			shown = append(shown, run)
		}
		switch {
		case isPlain && sliceutil.All(run, isFailureWithoutTest):
			failed = append(failed, run)
			replacedFiles[fileOf(run[0])] = true
		case !isPlain || !sliceutil.All(run, needsNoTable):
			rest = append(rest, run)
		case hasCells:
			replacedFiles[fileOf(run[0])] = true
		}
	}
	tables := scaling.TablesOf(slices.Concat(shown...))
	tables = slices.DeleteFunc(tables, func(t *scaling.Table) bool { return scaling.IsOfEachNode(&t.Cells[0].Result) })
	hasSeveralColumns := slices.ContainsFunc(tables, func(t *scaling.Table) bool { return len(t.Columns) > 1 })
	if len(tables) == 0 || !hasSeveralColumns && len(replacedFiles) < 2 {
		return nil, sliceutil.Map(all, sliceutil.Values)
	}
	return &measuredGrids{facts: gridFacts(shown, failed), tables: tables}, sliceutil.Map(rest, sliceutil.Values)
}

// isFailureWithoutTest reports whether r stands for a log that failed before it showed which test it was. One line says as much.
func isFailureWithoutTest(r *record.Result) bool {
	return r.IsImported() && r.Op == record.UnknownOp && r.Error != "" && !r.HasWrongData()
}

// fileOf is equal for the tests of one log, whose runs are named "FILE#1", "FILE#2" and so on. Each busbw run has its own file.
func fileOf(r *record.Result) string {
	if i := strings.LastIndexByte(r.Run, '#'); i >= 0 {
		return r.Run[:i]
	}
	return r.Run
}

// splitCounts is like splitRuns, but each number of nodes of one busbw run stands alone.
func splitCounts(results []record.Result) [][]*record.Result {
	type part struct {
		run   string
		nodes int
	}
	return sliceutil.GroupBy(sliceutil.Pointers(results), func(r *record.Result) part {
		if r.Verb == record.RunVerb {
			return part{r.Run, r.Nodes}
		}
		return part{run: r.Run}
	})
}

// belongsInScaling reports whether r is of busbw run or of another benchmark. Acceptances, sweeps and the rest have their own reports.
func belongsInScaling(r *record.Result) bool {
	isOfRun := r.Verb == record.RunVerb || r.Verb == "" && !r.IsPairOrDeviceTest()
	return isOfRun && !r.IsPrediction() && r.Source != record.FromTraining
}

// needsNoTable reports whether a grid has r, or r moved no data and has no fault.
func needsNoTable(r *record.Result) bool {
	isEmpty := r.Ranks == 1 || r.Bytes == 0 && len(r.Seconds) > 0
	return scaling.Takes(r) && !scaling.IsOfEachNode(r) || isEmpty && !scaling.HasFault(r)
}

// maxGridNotes bounds each list of notes around the grids.
const maxGridNotes = 6

// gridFacts says what the grids rest on. failed are the runs without a cell.
func gridFacts(runs, failed [][]*record.Result) []headerRow {
	var names, sources, gpus, failures []string
	var own []record.Result
	var hosts []headerRow
	common := scaling.Settings(runs[0][0])
	for _, run := range runs {
		r := run[0]
		names, sources = append(names, r.Run), append(sources, textfmt.SanitizeText(r.Source))
		for i := range run {
			maps.DeleteFunc(common, func(name, value string) bool { return run[i].Config[name] != value })
		}
		if !r.IsImported() {
			own = append(own, sliceutil.Values(run)...)
			hosts = append(hosts, headerRow{"nodes", strings.TrimSuffix(fmt.Sprintf("%d: %s", r.Nodes, compare.NameNodes(r.Hosts)), ": ")})
		} else if model := r.GPUModelName(); model != "" {
			gpus = append(gpus, textfmt.SanitizeCell(model))
		}
		if r.Stated != nil && (r.Stated.Cut || r.Stated.Crash != "") {
			failures = append(failures, textfmt.SanitizeText(r.Run+": "+cmp.Or(r.Stated.Crash, "the test has no summary")))
		}
	}
	for _, run := range failed {
		failures = append(failures, textfmt.SanitizeText(run[0].Run)+": "+textfmt.SanitizeText(run[0].Error))
	}
	what := "run " + textfmt.Sanitize(names[0], 80)
	if n := len(sliceutil.Distinct(names)); n > 1 {
		what = textfmt.Count(n, "run")
	}
	parts := []string{what, textfmt.Some(sliceutil.Distinct(sources)), textfmt.Some(sliceutil.Distinct(gpus))}
	facts := []headerRow{{"measured", textfmt.Clauses(parts...)}}
	facts = append(facts, sliceutil.Distinct(hosts)...)
	facts = append(facts, sliceutil.Filter(headerRows(own), func(h headerRow) bool { return h.Label != scopesLabel })...)
	if len(common) > 0 && own == nil {
		settings := sliceutil.Map(slices.Sorted(maps.Keys(common)), func(name string) string { return textfmt.Setting(name, common[name]) })
		facts = append(facts, headerRow{"settings", strings.Join(settings, " ")})
	}
	for _, text := range firstNotes(failures) {
		facts = append(facts, headerRow{"problem", text})
	}
	return facts
}

func firstNotes(notes []string) []string {
	if more := len(notes) - maxGridNotes; more > 1 {
		return append(notes[:maxGridNotes], fmt.Sprintf("%d more: see --format detail", more))
	}
	return notes
}

// Marks of a measured cell.
const (
	failedMark   = "!"
	disagreeMark = "~"
	noisyMark    = "?"
)

// CellMarks returns the reasons to doubt a cell's number.
func CellMarks(c *scaling.Cell) (marks string) {
	if c.Valid() && (len(c.Faults) > 0 || c.JobFailed) {
		marks = failedMark
	}
	switch {
	case c.Disagrees():
		marks += disagreeMark
	case c.MarkedNoisy():
		marks += noisyMark
	}
	return marks
}

func measuredText(c *scaling.Cell) string {
	gbps, hasBusbw := c.Busbw()
	switch {
	case c.HasWrongData():
		return "wrong"
	case !c.Timed:
		return "failed"
	case c.Size < GridBusbwFrom:
		return ShortTimes(c.Stats.Median)
	case hasBusbw:
		return textfmt.PreciseRate(gbps)
	}
	return textfmt.None
}

func measuredGrid(t *scaling.Table) Grid {
	return NewGrid(t.Sizes, sliceutil.Map(t.Cells, func(c *scaling.Cell) GridCell {
		return GridCell{Place: c.Place, Text: measuredText(c) + cmp.Or(CellMarks(c), " ")}
	}))
}

// columnText returns "4 nodes, 32 ranks".
func columnText(c scaling.Column) string {
	text := textfmt.Count(c.Ranks, "rank")
	if c.Groups > 1 {
		text = fmt.Sprintf("%d × %s", c.Groups, text)
	}
	if c.Nodes > 0 {
		text = textfmt.Count(c.Nodes, "node") + ", " + text
	}
	return text
}

func placeText(c *scaling.Cell) string { return textfmt.Size(c.Size) + " on " + columnText(c.Column) }

// gridNotes explains the repeats, the marks and the faults of a table.
func gridNotes(t *scaling.Table) (notes []string) {
	valid := sliceutil.Filter(t.Cells, (*scaling.Cell).Valid)
	if repeats := sliceutil.Map(valid, func(c *scaling.Cell) int { return c.Launches }); len(valid) > 0 && slices.Max(repeats) > 1 {
		notes = append(notes, "Each cell has the median time of "+rangeText(repeats)+" repeats.")
	}
	if apart := sliceutil.Filter(valid, (*scaling.Cell).Disagrees); len(apart) > 0 {
		c := slices.MaxFunc(apart, func(a, b *scaling.Cell) int { return cmp.Compare(a.Slowest/a.Fastest, b.Slowest/b.Fastest) })
		span := ShortRange(c.BusbwAt(c.Slowest), c.BusbwAt(c.Fastest)) + " GB/s"
		if c.Size < GridBusbwFrom {
			span = ShortTimes(c.Fastest, c.Slowest)
		}
		notes = append(notes, fmt.Sprintf("%s: repeats differ by over %s, most at %s: %s. Their nodes or unrecorded settings may differ.",
			disagreeMark, textfmt.Percent(scaling.MaxSpread), placeText(c), span)+slowestText(c))
	}
	for _, mark := range MarkMeanings(valid) {
		if mark.Label != disagreeMark {
			notes = append(notes, mark.Label+": "+mark.Text+".")
		}
	}
	return append(notes, firstNotes(cellProblems(t))...)
}

// MarkMeanings explains the [CellMarks] that valid cells have.
func MarkMeanings(valid []*scaling.Cell) []record.ModelFact {
	return sliceutil.Filter([]record.ModelFact{
		{Label: disagreeMark, Text: "repeats differ by over " + textfmt.Percent(scaling.MaxSpread)},
		{Label: failedMark, Text: "a job failed, at this size or another"},
		{Label: noisyMark, Text: noisyMeaning},
	}, func(mark record.ModelFact) bool {
		return slices.ContainsFunc(valid, func(c *scaling.Cell) bool { return strings.Contains(CellMarks(c), mark.Label) })
	})
}

// slowestText names the slowest repeat of a cell, if the repeats are of several runs: by its node, or else by its run.
func slowestText(c *scaling.Cell) string {
	r := c.SlowestRepeat()
	switch {
	case sliceutil.All(c.Repeats, func(other *record.Result) bool { return other.Run == r.Run }):
		return ""
	case len(r.Hosts) == 1:
		return " The slowest is " + textfmt.SanitizeText(r.Run) + ", on " + textfmt.SanitizeNode(r.Hosts[0]) + "."
	}
	return " The slowest is " + textfmt.SanitizeText(r.Run) + "."
}

// cellProblems returns each problem of the cells once, with its places. Those of cells without a number come first.
func cellProblems(t *scaling.Table) []string {
	var texts []string
	cells := map[string][]*scaling.Cell{}
	invalid := sliceutil.Filter(t.Cells, func(c *scaling.Cell) bool { return !c.Valid() })
	for _, c := range append(invalid, sliceutil.Filter(t.Cells, (*scaling.Cell).Valid)...) {
		m := c.Measurement
		if m.IsImported() {
			m.Notes = nil                               // they say how the log was read, as its warnings do
			m.Faults = m.Faults[:min(len(m.Faults), 1)] // each log words its error differently
		}
		for _, text := range rowNotes(&m) {
			if cells[text] == nil {
				texts = append(texts, text)
			}
			cells[text] = append(cells[text], c)
		}
	}
	return sliceutil.Map(texts, func(text string) string {
		switch at := cells[text]; len(at) {
		case len(t.Cells):
			return text
		case 1:
			return placeText(at[0]) + ": " + text
		default:
			return fmt.Sprintf("%s, and %d more: %s", placeText(at[0]), len(at)-1, text)
		}
	})
}

// legend returns the text below all grids.
func (g *measuredGrids) legend() string {
	var timings []string
	onTwoNodes := ""
	for _, t := range g.tables {
		for _, c := range sliceutil.Filter(t.Cells, (*scaling.Cell).Valid) {
			timings = append(timings, c.Timing())
			if t.Op == schedule.AllReduce.String() && c.Nodes == 2 && c.Ranks > 2 {
				onTwoNodes = "On 2 nodes, the busbw of all_reduce can exceed the network's rate. "
			}
		}
	}
	timing := cmp.Or(strings.Join(sliceutil.Distinct(timings), "; or "), "none")
	return "Time: " + timing + ". " + onTwoNodes + "--format detail has each test."
}

func (g *measuredGrids) write(b *bytes.Buffer, term terminal.Terminal) {
	for _, f := range g.facts {
		term.Wrap(b, fmt.Sprintf("%-11s", f.Label), strings.Repeat(" ", 11), f.Text)
	}
	for _, t := range g.tables {
		b.WriteByte('\n')
		term.Wrap(b, "", "  ", t.Title+": "+GridUnit(t.Sizes))
		measuredGrid(t).Write(b, term)
		for _, note := range gridNotes(t) {
			term.Wrap(b, "  ", "    ", note)
		}
	}
	b.WriteByte('\n')
	term.Wrap(b, "", "", g.legend())
}

func (g *measuredGrids) writeMarkdown(b *bytes.Buffer) {
	writeMarkdownList(b, "Measured by size and nodes", sliceutil.Map(g.facts, func(f headerRow) string { return f.Label + ": " + f.Text }))
	b.WriteByte('\n')
	for _, t := range g.tables {
		fmt.Fprintf(b, "### %s\n\n%s\n\n", fmtutil.EscapeMarkdown(t.Title), GridUnit(t.Sizes))
		measuredGrid(t).WriteMarkdown(b)
		for _, note := range gridNotes(t) {
			fmt.Fprintf(b, "%s\n\n", fmtutil.EscapeMarkdown(note))
		}
	}
	fmt.Fprintln(b, fmtutil.EscapeMarkdown(g.legend()))
}
