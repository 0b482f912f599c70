package render

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// writeTable writes the default format: the run's header, a table for each operation that fits the terminal, and
// footnotes. Grids follow, and replace the runs that they cover.
func writeTable(b *bytes.Buffer, results []record.Result, term terminal.Terminal) error {
	hasRatio := false
	var intervals []string // the interval headings in use
	grids, runs := splitGrids(results)
	ports, runs := splitPortGrids(runs)
	for i, run := range runs {
		if i > 0 {
			b.WriteByte('\n')
		}
		var head bytes.Buffer
		writeRunHeader(&head, run, false)
		for line := range strings.Lines(head.String()) {
			first, rest, _ := strings.Cut(line, " ")
			term.Wrap(b, fmt.Sprintf("%-11s", first), strings.Repeat(" ", 11), rest)
		}
		varying := varyingSettings(run)
		for _, s := range resultTables(withoutNotes(run, commonNotes(run))) {
			b.WriteByte('\n')
			s.writeHeading(b, varying, term)
			notes := s.footnotes()
			g := s.singleScopeTable(notes, term)
			if s.isComparison() {
				g = s.sideBySideTable(notes, term)
			}
			if err := g.Draw(b, term); err != nil {
				return err
			}
			for _, line := range s.slowestGroupLines() {
				term.Wrap(b, "  ", "    ", line)
			}
			if len(s.engines) > 1 && s.byAlgorithm().hasAlgorithms() {
				term.Wrap(b, "  ", "  ", engineRatioMeaning+".")
			}
			notes.write(b, term)
			hasRatio = hasRatio || s.hasRatio()
			heading := s.intervalHeading()
			if slices.ContainsFunc(g.Columns, func(c terminal.Column) bool { return c.Heading == heading }) {
				intervals = textfmt.AppendUnique(intervals, heading)
			}
		}
	}
	if len(runs) > 0 {
		b.WriteByte('\n')
		term.Wrap(b, "", "", tableLegend(record.Measurements(slices.Concat(runs...)), hasRatio, intervals))
	}
	if grids != nil {
		if len(runs) > 0 {
			b.WriteByte('\n')
		}
		grids.write(b, term)
	}
	if ports != nil {
		if len(runs) > 0 || grids != nil {
			b.WriteByte('\n')
		}
		ports.write(b, term)
	}
	return nil
}

// ceilingLegend continues the legend of SHARE if a line rate allows some algorithms a higher busbw than others.
func ceilingLegend(measurements []record.Measurement) string {
	for i := range measurements {
		if _, differs := measurements[i].IdealBound(); differs || measurements[i].Ceiling().Algorithm != "" {
			return ", or how full the ports are with the algorithm that ran (if unknown, a ring)"
		}
	}
	return ""
}

// tableLegend explains the columns, once below all tables.
func tableLegend(measurements []record.Measurement, hasRatio bool, intervals []string) string {
	some := func(has func(m *record.Measurement) bool) bool {
		return slices.ContainsFunc(measurements, func(m record.Measurement) bool { return has(&m) })
	}
	text := "TIME: " + describeTiming(measurements) + "."
	for _, heading := range intervals {
		text += " " + intervalLegend(heading) + "."
	}
	text += " BUSBW: GB/s."
	if some(func(m *record.Measurement) bool { return m.Limit != nil }) {
		text += " SHARE: busbw / ceiling" + ceilingLegend(measurements)
		if some(func(m *record.Measurement) bool { return m.IsPortBandwidth() && m.IsImported() }) {
			text += ", or algbw / the port's rate"
		}
		if some(func(m *record.Measurement) bool { return m.Limit != nil && m.ReliableLimit() == nil }) {
			text += " (" + textfmt.None + " where BUSBW is far above a measured ceiling, as for sizes that stay in caches)"
		}
		text += "."
	}
	if hasRatio {
		text += " RATIO: " + ratioMeaning + "."
	}
	if some((*record.Measurement).MarkedNoisy) ||
		hasRatio && some(func(m *record.Measurement) bool { return m.IsPrediction() && m.IsNoisy() }) {
		text += " ?: " + noisyMeaning + "."
	}
	return text + " More columns: --format detail."
}

// writeHeading writes the settings that all rows share, and describes each scope.
func (s *resultTable) writeHeading(b *bytes.Buffer, varying []string, term terminal.Terminal) {
	m := s.measurements[0]
	text := operationTitle(m)
	if m.InPlace {
		text += ", in place"
	}
	if m.Root != nil {
		text += fmt.Sprintf(", root %d", *m.Root)
	}
	if m.Mode != "" && m.Mode != record.Barrier {
		text += ", " + textfmt.SanitizeCell(m.Mode)
	}
	if engines := s.engineNames(); engines != record.NativeEngine && engines != "" {
		text += ", " + engines
	}
	if m.InGPU() {
		text += ", GPU memory"
	} else if m.Memory != "" {
		text += ", host memory"
	}
	if m.Aggregate > 1 {
		text += fmt.Sprintf(", %d at a time", m.Aggregate)
	}
	text += variantSuffix(m)
	for _, k := range varying {
		text += ", " + textfmt.Setting(k, record.Redact(m.Config)[k])
	}
	term.Wrap(b, "", "  ", text)
	for _, scope := range s.scopes {
		for _, w := range s.scopeLines(scope) {
			if scope == "" {
				term.Wrap(b, "  ", "  ", w)
				continue
			}
			term.Wrap(b, fmt.Sprintf("  %-8s ", textfmt.SanitizeCell(scope)), strings.Repeat(" ", 11), w)
		}
	}
}

// singleScopeTable returns a row for each measurement.
func (s *resultTable) singleScopeTable(notes *footnotes, term terminal.Terminal) *terminal.Table {
	some := func(has func(m *record.Measurement) bool) bool { return slices.ContainsFunc(s.measurements, has) }
	marked := some((*record.Measurement).MarkedNoisy)
	hasAlgorithm := some(func(m *record.Measurement) bool { return m.Algorithm != "" })
	hasProtocol := some(func(m *record.Measurement) bool { return m.Effective[record.NCCLProtocol] != "" })
	hasChannels := some(func(m *record.Measurement) bool { return m.Effective[record.NCCLChannels] != "" })
	hasInterval := some(func(m *record.Measurement) bool { return m.Stats.Interval != nil })
	hasLimit := some(func(m *record.Measurement) bool { return m.Limit != nil })
	onlyPredicted := some(func(m *record.Measurement) bool { return m.Predicted != nil && !m.Timed })
	onlyAlgbw := some(func(m *record.Measurement) bool { // an import without a rank count has no busbw
		_, alg := m.Algbw()
		_, bus := m.Busbw()
		return alg && !bus
	})
	hasSplit := some(hasSlowestGroup)
	interval := s.intervalHeading()
	t := &terminal.Table{}
	for i, m := range s.measurements {
		var row []string
		add := func(show bool, column terminal.Column, text string) {
			if !show {
				return
			}
			row = append(row, text)
			if i == 0 {
				t.Columns = append(t.Columns, column)
			}
		}
		number := func(heading string, dropOrder int) terminal.Column {
			return terminal.Column{Heading: heading, AlignRight: true, DropOrder: dropOrder}
		}
		size := ""
		if i == 0 || m.RequestedBytes() != s.measurements[i-1].RequestedBytes() {
			size = m.SizeText()
		}
		c := formatCells(m, term.Colour)
		algorithm := s.algorithm(m)
		if chosen := chosenAlgorithm(&m.Result); algorithm == record.NCCLEngine && chosen != algorithm {
			algorithm += ": " + chosen
		}
		protocol := textfmt.SanitizeCell(m.Effective[record.NCCLProtocol])
		channels := textfmt.SanitizeCell(m.Effective[record.NCCLChannels])
		add(true, terminal.Column{Heading: "SIZE"}, size)
		add(hasAlgorithm, terminal.Column{Heading: "ALGORITHM"}, algorithm)
		add(hasProtocol, terminal.Column{Heading: "PROTOCOL", DropOrder: 5}, protocol)
		add(hasChannels, number("CHANNELS", 5), channels)
		add(true, number("TIME", 0), c.time)
		add(hasInterval, number(interval, 3), c.interval)
		add(onlyAlgbw, number("ALGBW", 0), c.algbw)
		add(true, number("BUSBW", 0), markNoisy(m, c.busbw, marked))
		add(hasLimit, number("SHARE", 2), c.share)
		add(onlyPredicted, number("PREDICTED", 4), c.predicted)
		add(true, number("#WRONG", 1), c.wrong)
		add(hasSplit, terminal.Column{Heading: slowestHeading}, slowestCell(m))
		add(len(notes.texts) > 0, terminal.Column{Heading: "NOTE"}, notes.letters(m))
		t.Rows = append(t.Rows, row)
	}
	return t
}

// markNoisy appends "?" to the text of a noisy measurement. If some are noisy, the others get a space to keep the
// digits aligned.
func markNoisy(m *record.Measurement, text string, some bool) string {
	switch {
	case !some:
		return text
	case m != nil && m.MarkedNoisy():
		return text + "?"
	}
	return text + " "
}

// The order in which a narrow terminal loses the columns of sideBySideTable, last first.
const (
	dropTime  = iota + 1
	dropRatio // only beside the names of algorithms: the ratio follows from other columns, and a time does not
	dropShare
	dropGlobalAlgo
	dropAlgo
	dropGlobalShare // makes room for the ratio
)

// sideBySideColumns returns the columns of sideBySideTable.
func (s *resultTable) sideBySideColumns(all seriesList, notes *footnotes) []terminal.Column {
	columns := []terminal.Column{{Heading: "SIZE"}}
	if len(all) > 1 {
		columns = append(columns, terminal.Column{Heading: strings.ToUpper(all.heading())})
	}
	ratio := terminal.Column{Heading: "RATIO", AlignRight: true}
	if all.hasAlgorithms() {
		ratio.DropOrder = dropRatio
	}
	for _, scope := range s.scopes {
		group := textfmt.SanitizeCell(scope)
		share := terminal.Column{Heading: "SHARE", Group: group, AlignRight: true, DropOrder: dropShare}
		algo := terminal.Column{Heading: "ALGO", Group: group, DropOrder: dropAlgo}
		if scope == record.GlobalScope && s.hasRatio() {
			share.DropOrder, algo.DropOrder = dropGlobalShare, dropGlobalAlgo
		}
		columns = append(columns,
			terminal.Column{Heading: "TIME", Group: group, AlignRight: true, DropOrder: dropTime},
			terminal.Column{Heading: "BUSBW", Group: group, AlignRight: true},
			share)
		if slices.ContainsFunc(all, tableSeries.chooses) {
			columns = append(columns, algo)
		}
		if s.ratioFollows(scope) {
			columns = append(columns, ratio)
		}
	}
	if len(notes.texts) > 0 {
		columns = append(columns, terminal.Column{Heading: "NOTE"})
	}
	return columns
}

// scopeCells are the cells of one scope in a row of sideBySideTable.
type scopeCells struct{ time, busbw, share, algorithm string }

// sideBySideTable has the scopes side by side. Each size has a row for each series, and then the ratios of the engines.
func (s *resultTable) sideBySideTable(notes *footnotes, term terminal.Terminal) *terminal.Table {
	marked := slices.ContainsFunc(s.measurements, (*record.Measurement).MarkedNoisy)
	all := s.byAlgorithm()
	g := &terminal.Table{Columns: s.sideBySideColumns(all, notes)}
	add := func(size, label, ratio, letters string, cellsOf func(scope string) scopeCells) {
		row := []string{size}
		if len(all) > 1 {
			row = append(row, label)
		}
		for _, scope := range s.scopes {
			c := cellsOf(scope)
			row = append(row, c.time, c.busbw, c.share)
			if slices.ContainsFunc(all, tableSeries.chooses) {
				row = append(row, c.algorithm)
			}
			if s.ratioFollows(scope) {
				row = append(row, ratio)
			}
		}
		if len(notes.texts) > 0 {
			row = append(row, letters)
		}
		g.Rows = append(g.Rows, row)
	}
	for _, ofSize := range s.bySize() {
		size := ofSize[0].SizeText()
		for _, v := range all {
			rows, best := sliceutil.Filter(ofSize, v.has), v.fastest(ofSize)
			add(size, all.label(v), alignRatio(scopeRatio(best), marked), notes.letters(rows...), func(scope string) scopeCells {
				m := cmp.Or(best[scope], firstOfScope(rows, scope)) // one without a bandwidth still has a time or a failure
				if m == nil {
					return scopeCells{time: textfmt.None, busbw: markNoisy(nil, textfmt.None, marked), share: textfmt.None}
				}
				c := formatCells(m, term.Colour)
				return scopeCells{c.time, markNoisy(m, c.busbw, marked), c.share, chosenAlgorithm(&m.Result)}
			})
			size = ""
		}
		for i := 1; i < len(s.engines); i++ {
			add("", s.engineRatioLabel(i), "", "", func(scope string) scopeCells {
				return scopeCells{busbw: alignRatio(s.engineRatio(ofSize, i, scope), marked)}
			})
		}
	}
	return g
}

// ratioFollows reports whether the RATIO column comes after a scope's columns.
func (s *resultTable) ratioFollows(scope string) bool {
	return scope == record.CrossScope && s.hasRatio()
}

// alignRatio pads a ratio that has no "?" if others in the table may have one, so that the digits line up.
func alignRatio(ratio string, marked bool) string {
	if marked && !strings.HasSuffix(ratio, "?") {
		return ratio + " "
	}
	return ratio
}

// firstOfScope returns the first of the measurements that has a scope, or nil.
func firstOfScope(measurements []*record.Measurement, scope string) *record.Measurement {
	for _, m := range measurements {
		if m.Scope == scope {
			return m
		}
	}
	return nil
}

// footnotes are the remarks on the rows of a table. A row shows letters, and each text appears once below the
// table.
type footnotes struct {
	texts    []string
	subjects []([]string) // by text: the scopes and algorithms that it concerns
	byRow    map[*record.Measurement][]int
	common   []string // remarks on every row, which need no letter
}

// maxFootnotes bounds the footnotes of a table. --format detail shows all.
const maxFootnotes = 6

func (s *resultTable) footnotes() *footnotes {
	out := &footnotes{byRow: map[*record.Measurement][]int{}}
	times := map[string]int{}
	for _, m := range s.measurements {
		for _, text := range rowNotes(m) {
			times[text]++
			if times[text] == len(s.measurements) && len(s.measurements) > 1 {
				out.common = append(out.common, text)
			}
		}
	}
	for _, m := range s.measurements {
		for _, text := range rowNotes(m) {
			if slices.Contains(out.common, text) {
				continue
			}
			i := slices.Index(out.texts, text)
			if i < 0 {
				i = len(out.texts)
				out.texts, out.subjects = append(out.texts, text), append(out.subjects, nil)
			}
			out.byRow[m] = append(out.byRow[m], i)
			out.subjects[i] = textfmt.AppendUnique(out.subjects[i], textfmt.Words(m.Scope, chosenAlgorithm(&m.Result)))
		}
	}
	return out
}

func footnoteLetter(i int) string {
	if i >= maxFootnotes {
		return "+"
	}
	return string(rune('a' + i))
}

// letters returns the footnote letters of a row that stands for these measurements.
func (s *footnotes) letters(measurements ...*record.Measurement) string {
	var indices []int
	for _, m := range measurements {
		indices = append(indices, s.byRow[m]...)
	}
	slices.Sort(indices)
	letters := slices.Compact(sliceutil.Map(indices, footnoteLetter))
	return strings.Join(letters, "")
}

func (s *footnotes) write(b *bytes.Buffer, term terminal.Terminal) {
	for _, text := range s.common[:min(len(s.common), maxFootnotes)] {
		term.Wrap(b, "  ", "  ", text)
	}
	for i, text := range s.texts {
		if i == maxFootnotes {
			term.Wrap(b, "  +  ", "     ", fmt.Sprintf("%d more notes: see --format detail", len(s.texts)-i))
			return
		}
		where := s.subjects[i]
		if !slices.Contains(s.subjects[i], "") { // "" is a row with neither scope nor algorithm
			text += " (" + textfmt.List(where, 2) + ")"
		}
		term.Wrap(b, "  "+footnoteLetter(i)+"  ", "     ", text)
	}
}
