package render

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/terminal"
)

// detailLegend explains the columns, once below all tables.
func detailLegend(measurements []record.Measurement) string {
	lines := []string{
		"TIME: " + describeTiming(measurements) + ". " + intervalLegend(ciHeading) + ".",
		"TAIL: p99, or the maximum of fewer than 100 samples. MIN, MAX: fastest and slowest iteration.",
		"OUTLIERS: samples more than 1.5 interquartile ranges outside the quartiles. ALGBW, BUSBW: GB/s (1e9 B/s).",
	}
	if slices.ContainsFunc(measurements, func(m record.Measurement) bool { return m.IsPrediction() }) {
		lines = append(lines, intervalLegend(rangeHeading)+".")
	}
	if slices.ContainsFunc(measurements, func(m record.Measurement) bool { return m.Limit != nil }) {
		lines = append(lines, "CEILING: the most that the hardware can carry, in GB/s. SHARE: busbw / ceiling"+ceilingLegend(measurements)+".")
	}
	if slices.ContainsFunc(measurements, func(m record.Measurement) bool { return hasStaged(&m) }) {
		lines = append(lines, "STAGED: "+stagedMeaning+".")
	}
	if slices.ContainsFunc(measurements, func(m record.Measurement) bool { return hasCPUTime(&m) }) {
		lines = append(lines, "CPU TIME: the time that the host takes to queue one collective.")
	}
	if slices.ContainsFunc(measurements, func(m record.Measurement) bool { return hasWaits(&m) }) {
		lines = append(lines, waitsLegend)
	}
	lines = append(lines, "?: "+noisyMeaning+".",
		textfmt.None+": not measured, unknown, or not applicable (a single rank has no bandwidth).")
	return "\n" + strings.Join(lines, "\n") + "\n"
}

func hasCPUTime(m *record.Measurement) bool { return m.CPUSeconds != nil }

// noisyMeaning explains the mark "?".
const noisyMeaning = "noisy (the times vary, or the ranks did not start together)"

// writeDetail writes the format "detail": every measurement with all its statistics, and how the run was measured.
func writeDetail(b *bytes.Buffer, results []record.Result, term terminal.Terminal) error {
	var text bytes.Buffer
	for i, run := range splitRuns(results) {
		if i > 0 {
			text.WriteByte('\n')
		}
		writeRunHeader(&text, run, true)
		varying := varyingSettings(run)
		for _, s := range resultTables(withoutNotes(run, commonNotes(run))) {
			text.WriteByte('\n')
			s.writeDetailHeading(&text, varying)
			if s.isComparison() {
				if err := s.writeComparison(&text, term); err != nil {
					return err
				}
				text.WriteByte('\n')
			}
			if err := s.writeAllRows(&text, term); err != nil {
				return err
			}
			s.writeRemarks(&text)
			if err := s.writeWaits(&text, term); err != nil {
				return err
			}
		}
	}
	if len(results) > 0 {
		text.WriteString(detailLegend(record.Measurements(results)))
	}
	b.WriteString(term.Text(text.String()))
	return nil
}

// withoutNotes returns the measurements of a run without the given notes, which the header already shows.
func withoutNotes(run []record.Result, notes []string) []record.Measurement {
	measurements := record.Measurements(run)
	for i := range measurements {
		measurements[i].Notes = slices.DeleteFunc(measurements[i].Notes, func(n string) bool { return slices.Contains(notes, n) })
	}
	return measurements
}

// writeAllRows writes a row for each measurement.
func (s *resultTable) writeAllRows(b *bytes.Buffer, term terminal.Terminal) error {
	heads := []string{"SIZE", "SCOPE", "ALGORITHM", "TIME", s.intervalHeading(), "TAIL", "MIN", "MAX",
		"OUTLIERS", "ALGBW", "BUSBW", "CEILING", "SHARE", "INTRA/CROSS", "PREDICTED", "#WRONG", "STAGED",
		"CPU TIME", slowestHeading, "NETWORK"}
	align := strings.Split("lllrrrrrrrrrrrrrrrll", "")
	some := func(has func(m *record.Measurement) bool) bool { return slices.ContainsFunc(s.measurements, has) }
	show := map[string]bool{
		"INTRA/CROSS": len(s.scopes) > 1, "ALGORITHM": some(func(m *record.Measurement) bool { return m.Algorithm != "" }),
		"CEILING":      some(func(m *record.Measurement) bool { return m.Limit != nil }),
		"SHARE":        some(func(m *record.Measurement) bool { return m.Limit != nil }),
		"NETWORK":      some(func(m *record.Measurement) bool { return congestionText(&m.Result) != "" }),
		"STAGED":       some(hasStaged),
		"CPU TIME":     some(hasCPUTime),
		slowestHeading: some(hasSlowestGroup),
		"PREDICTED":    some(func(m *record.Measurement) bool { return m.Predicted != nil }),
	}
	keep := func(row []string) (out []string) {
		for i, c := range row {
			if shown, optional := show[heads[i]]; !optional || shown {
				out = append(out, c)
			}
		}
		return out
	}
	intra := s.intraCounterparts()
	var rows [][]string
	size := int64(-1)
	for _, m := range s.measurements {
		first := ""
		if m.RequestedBytes() != size {
			size = m.RequestedBytes()
			first = m.SizeText()
		}
		c := formatCells(m, term.Colour)
		rows = append(rows, keep([]string{first, c.scope, s.algorithm(m), c.time, c.interval, c.tail, c.min, c.max,
			c.outliers, c.algbw, c.busbw, c.limit, c.share, intraCrossCell(m, intra), c.predicted, c.wrong, stagedCell(m),
			optionalTime(m.CPUSeconds), slowestCell(m), congestionText(&m.Result)}))
	}
	return terminal.NewTable(keep(heads), strings.Join(keep(align), ""), rows, nil).Draw(b, term)
}

// counterpartKey matches a measurement with its counterpart in another scope.
type counterpartKey struct {
	size      int64
	algorithm string
}

func counterpartOf(m *record.Measurement) counterpartKey {
	return counterpartKey{m.RequestedBytes(), m.RequestedAlgorithm()}
}

// intraCounterparts returns the first measurement in scope intra of each size and algorithm.
func (s *resultTable) intraCounterparts() map[counterpartKey]*record.Measurement {
	intra := map[counterpartKey]*record.Measurement{}
	for _, m := range s.measurements {
		if m.Scope == record.IntraScope && intra[counterpartOf(m)] == nil {
			intra[counterpartOf(m)] = m
		}
	}
	return intra
}

// intraCrossCell returns the busbw of the intra counterpart divided by that of m. It returns "" unless m has the
// scope cross.
func intraCrossCell(m *record.Measurement, intra map[counterpartKey]*record.Measurement) string {
	if m.Scope != record.CrossScope {
		return ""
	}
	if g := intra[counterpartOf(m)]; g != nil {
		return record.RatioText(g, m)
	}
	return textfmt.None
}

// isComparison reports whether the table has several scopes or engines.
func (s *resultTable) isComparison() bool { return len(s.scopes) > 1 || len(s.engines) > 1 }

// ratioMeaning explains scopeRatio.
const ratioMeaning = "intra busbw / cross busbw"

// hasRatio reports whether the table has both intra and cross.
func (s *resultTable) hasRatio() bool {
	return slices.Contains(s.scopes, record.IntraScope) && slices.Contains(s.scopes, record.CrossScope)
}

// scopeRatio returns the intra busbw divided by the cross busbw, given the best measurement of each scope at one
// size. Times are not comparable, because the groups differ in their number of ranks.
func scopeRatio(best map[string]*record.Measurement) string {
	return optionalRatio(best[record.IntraScope], best[record.CrossScope])
}

// writeComparison writes the scopes side by side. There is a row for each size and engine, with the best algorithm
// of each scope.
func (s *resultTable) writeComparison(b *bytes.Buffer, term terminal.Terminal) error {
	heads, align := []string{"SIZE"}, "l"
	title := "scopes side by side"
	if len(s.engines) > 1 {
		heads, align, title = append(heads, "ENGINE"), "ll", s.engineNames()+" side by side"
	}
	for _, scope := range s.scopes {
		heads = append(heads, strings.ToUpper(textfmt.SanitizeCell(scope)), "TIME", "BUSBW", "SHARE")
		align += "lrrr"
	}
	if len(s.scopes) > 1 {
		heads, align = append(heads, "INTRA/CROSS"), align+"r"
	}
	var rows [][]string
	sums := make([]totals, len(s.engines))
	for _, ofSize := range s.bySize() {
		more, best := s.comparisonRows(ofSize, s.byEngine(), term.Colour)
		rows = append(rows, more...)
		if slices.ContainsFunc(best, func(byScope map[string]*record.Measurement) bool { return len(byScope) < len(s.scopes) }) {
			continue
		}
		for i, byScope := range best {
			sums[i].add(byScope)
		}
	}
	total := s.totalRows(sums)
	var foot []string
	if len(s.engines) == 1 {
		foot, total = total[0], nil
	}
	fmt.Fprintf(b, "%s, %s: the best algorithm of each scope\n", title, textfmt.SanitizeCell(s.measurements[0].Op))
	if err := terminal.NewTable(heads, align, append(rows, total...), foot).Draw(b, term); err != nil {
		return err
	}
	b.WriteString("  all: total bytes / total time, over the sizes that every scope has\n")
	return nil
}

// comparisonRows returns the rows of one size. The row of a series has the algorithm, time, busbw and share of each
// scope, and the intra/cross ratio. Further rows have the ratios between engines.
func (s *resultTable) comparisonRows(ofSize []*record.Measurement, all seriesList,
	color bool) (rows [][]string, best []map[string]*record.Measurement) {
	for _, v := range all {
		byScope := v.fastest(ofSize)
		best = append(best, byScope)
		var row []string
		for _, scope := range s.scopes {
			m := byScope[scope]
			if m == nil {
				row = append(row, textfmt.None, textfmt.None, textfmt.None, textfmt.None)
				continue
			}
			c := formatCells(m, color)
			row = append(row, chosenAlgorithm(&m.Result), c.time, c.busbw, c.share)
		}
		rows = append(rows, append(row, scopeRatio(byScope)))
	}
	return s.labelRows(textfmt.Size(ofSize[0].NominalBytes()), all, rows,
		func(i int, scope string) string { return s.engineRatio(ofSize, i, scope) }), best
}

// optionalRatio is like record.RatioText, but accepts nil.
func optionalRatio(m, g *record.Measurement) string {
	if m == nil || g == nil {
		return textfmt.None
	}
	return record.RatioText(m, g)
}

// labelRows prefixes the size and the series to each row, and appends the ratios to the first engine. With a single
// scope, it drops the intra/cross cell.
func (s *resultTable) labelRows(size string, all seriesList, rows [][]string,
	quotient func(engine int, scope string) string) (out [][]string) {
	add := func(label string, row []string) {
		head := []string{size}
		if len(all) > 1 {
			head = append(head, label)
		}
		if len(s.scopes) == 1 {
			row = row[:len(row)-1]
		}
		out, size = append(out, append(head, row...)), ""
	}
	for i, row := range rows {
		add(all.label(all[i]), row)
	}
	for i := 1; i < len(s.engines); i++ {
		var row []string
		for _, scope := range s.scopes {
			row = append(row, "", "", quotient(i, scope), "")
		}
		add(s.engineRatioLabel(i), append(row, ""))
	}
	return out
}

// totals accumulates one engine's results over the sizes that every scope has.
type totals struct {
	rates, work     map[string][]float64 // by scope: GB/s, bytes
	time, noisyTime float64              // seconds of cross and intra
}

func (t *totals) add(best map[string]*record.Measurement) {
	if t.rates == nil {
		t.rates, t.work = map[string][]float64{}, map[string][]float64{}
	}
	for scope, m := range best {
		bus, _ := m.Busbw()
		if scope != record.GlobalScope {
			t.time += m.Stats.Median
			if m.IsNoisy() {
				t.noisyTime += m.Stats.Median
			}
		}
		t.rates[scope] = append(t.rates[scope], bus)
		t.work[scope] = append(t.work[scope], float64(m.Bytes))
	}
}

func (t *totals) rate(scope string) (gbps float64, ok bool) {
	return stats.MeanRate(t.rates[scope], t.work[scope])
}

// totalRows returns the rows labeled "all".
func (s *resultTable) totalRows(sums []totals) [][]string {
	ratio := func(a, b *totals, byScope, to string) string {
		x, ok1 := a.rate(byScope)
		y, ok2 := b.rate(to)
		text := textfmt.OptionalRate(x/y, ok1 && ok2)
		if text != textfmt.None && (a.noisyTime > stats.NoiseThreshold*a.time || b.noisyTime > stats.NoiseThreshold*b.time) {
			text += "?"
		}
		return text
	}
	var rows [][]string
	for i := range sums {
		var row []string
		for _, scope := range s.scopes {
			row = append(row, "", "", textfmt.OptionalRate(sums[i].rate(scope)), "")
		}
		rows = append(rows, append(row, ratio(&sums[i], &sums[i], record.IntraScope, record.CrossScope)))
	}
	return s.labelRows("all", s.byEngine(), rows, func(i int, scope string) string { return ratio(&sums[i], &sums[0], scope, scope) })
}
