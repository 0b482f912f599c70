package render

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// A portGrid shows one kind of perftest's tests, with a row for each run.
type portGrid struct {
	Grid
	title    string
	settings string // those that all runs have; the others are columns
}

type portGrids []portGrid

const portGridLegend = "Each test is shown at one size: bandwidth at its largest, latency at its smallest. --format detail has all sizes."

// splitPortGrids returns grids of the runs of perftest, if these come from several files, and the runs that need their own tables.
func splitPortGrids(runs [][]record.Result) (grids portGrids, rest [][]record.Result) {
	var shown []*record.Measurement
	for _, run := range runs {
		if sliceutil.All(sliceutil.Pointers(run), fitsPortGrid) {
			tests := sliceutil.Pointers(record.Measurements(run))
			shown = append(shown, sliceutil.Map(sliceutil.GroupBy(tests, portGridTitle), tellingSize)...)
		} else {
			rest = append(rest, run)
		}
	}
	files := sliceutil.Map(shown, func(m *record.Measurement) string { return fileOf(&m.Result) })
	if len(sliceutil.Distinct(files)) < 2 {
		return nil, runs
	}
	return sliceutil.Map(sliceutil.GroupBy(shown, portGridTitle), newPortGrid), rest
}

// fitsPortGrid reports whether r is a sound result of perftest. A run with a fault keeps its table, which explains it.
func fitsPortGrid(r *record.Result) bool {
	isOfPort := r.IsPortBandwidth() || strings.HasSuffix(r.Op, naming.Latency)
	isWhole := r.Stated != nil && !r.Stated.Cut && r.Stated.Crash == ""
	return r.IsImported() && isOfPort && isWhole && len(r.Seconds) > 0 && !scaling.HasFault(r)
}

func portGridTitle(m *record.Measurement) string {
	title := textfmt.SanitizeCell(m.Op) + ", " + textfmt.SanitizeCell(m.Engine)
	if m.InGPU() {
		title += ", GPU memory"
	}
	if m.Config["bidirectional"] == "true" {
		title += ", both directions at once, per direction"
	}
	return title
}

// tellingSize returns the result that stands for the sizes of a test.
func tellingSize(sizes []*record.Measurement) *record.Measurement {
	bySize := func(a, b *record.Measurement) int { return cmp.Compare(a.Bytes, b.Bytes) }
	if sizes[0].IsPortBandwidth() {
		return slices.MaxFunc(sizes, bySize)
	}
	return slices.MinFunc(sizes, bySize)
}

// slownessOf returns the latency of a test, or its seconds per byte.
func slownessOf(m *record.Measurement) float64 {
	if m.IsPortBandwidth() {
		return m.Stats.Median / float64(max(1, m.Bytes))
	}
	return m.Stats.Median
}

func newPortGrid(tests []*record.Measurement) portGrid {
	slices.SortStableFunc(tests, func(a, b *record.Measurement) int { return cmp.Compare(slownessOf(b), slownessOf(a)) })
	g := portGrid{Grid: Grid{Heads: make([][]string, 1), Rows: make([][]string, len(tests))}}
	g.title = fmt.Sprintf("%s: %s, the slowest first", portGridTitle(tests[0]), textfmt.Count(len(tests), "test"))
	addColumn := func(heading string, text func(*record.Measurement) string) {
		g.Heads[0] = append(g.Heads[0], heading)
		for i, m := range tests {
			g.Rows[i] = append(g.Rows[i], cmp.Or(text(m), textfmt.None))
		}
	}
	addColumn("test", func(m *record.Measurement) string { return textfmt.SanitizeText(strings.TrimSuffix(m.Run, "#1")) })
	addColumn("size", (*record.Measurement).SizeText)
	if tests[0].IsPortBandwidth() {
		addColumn("GB/s", func(m *record.Measurement) string { return textfmt.PreciseRate(1e-9 / slownessOf(m)) })
		addColumn("Gb/s", func(m *record.Measurement) string { return textfmt.PreciseRate(8e-9 / slownessOf(m)) })
	} else {
		addColumn("time", func(m *record.Measurement) string { return textfmt.Time(m.Stats.Median) })
	}
	if slices.ContainsFunc(tests, func(m *record.Measurement) bool { return m.Limit != nil }) {
		addColumn("of the port", func(m *record.Measurement) string { return textfmt.OptionalPercent(m.PortShare()) })
	}
	settings, names := map[*record.Measurement]map[string]string{}, map[string]string{}
	for _, m := range tests {
		settings[m] = scaling.Settings(&m.Result)
		maps.Copy(names, settings[m])
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if sliceutil.All(tests, func(m *record.Measurement) bool { return settings[m][name] == names[name] }) {
			g.settings = strings.TrimSpace(g.settings + " " + textfmt.Setting(name, names[name]))
		} else {
			addColumn(textfmt.SanitizeCell(name), func(m *record.Measurement) string { return textfmt.SanitizeCell(settings[m][name]) })
		}
	}
	return g
}

func (grids portGrids) write(b *bytes.Buffer, term terminal.Terminal) {
	for _, g := range grids {
		term.Wrap(b, "", "  ", g.title)
		g.Write(b, term)
		if g.settings != "" {
			term.Wrap(b, "  ", "  ", g.settings)
		}
		b.WriteByte('\n')
	}
	term.Wrap(b, "", "", portGridLegend)
}

func (grids portGrids) writeMarkdown(b *bytes.Buffer) {
	for _, g := range grids {
		fmt.Fprintf(b, "\n## %s\n\n%s\n\n", fmtutil.EscapeMarkdown(g.title), fmtutil.EscapeMarkdown(g.settings))
		g.WriteMarkdown(b)
	}
	fmt.Fprintln(b, fmtutil.EscapeMarkdown(portGridLegend))
}

func (grids portGrids) page() pagePlan {
	p := pagePlan{Name: "Tests of ports", IsMeasured: true, Basis: []headerRow{{"note", portGridLegend}}}
	for _, g := range grids {
		caption := textfmt.Clauses(g.title, g.settings)
		p.Tables = append(p.Tables, &pageTable{Name: g.title, Label: g.title, Caption: caption, Heads: g.Heads[0], Rows: g.Rows})
	}
	return p
}
