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
	var shown []*record.Result
	for _, run := range runs {
		if tests := sliceutil.Pointers(run); sliceutil.All(tests, fitsPortGrid) {
			shown = append(shown, sliceutil.Map(sliceutil.GroupBy(tests, portGridTitle), tellingSize)...)
		} else {
			rest = append(rest, run)
		}
	}
	if len(sliceutil.Distinct(sliceutil.Map(shown, fileOf))) < 2 {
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

func portGridTitle(r *record.Result) string {
	title := textfmt.SanitizeCell(r.Op) + ", " + textfmt.SanitizeCell(r.Engine)
	if r.InGPU() {
		title += ", GPU memory"
	}
	if r.Config["bidirectional"] == "true" {
		title += ", both directions at once, per direction"
	}
	return title
}

// tellingSize returns the result that stands for the sizes of a test.
func tellingSize(sizes []*record.Result) *record.Result {
	bySize := func(a, b *record.Result) int { return cmp.Compare(a.Bytes, b.Bytes) }
	if sizes[0].IsPortBandwidth() {
		return slices.MaxFunc(sizes, bySize)
	}
	return slices.MinFunc(sizes, bySize)
}

// slownessOf returns the latency of a test, or its seconds per byte.
func slownessOf(r *record.Result) float64 {
	if r.IsPortBandwidth() {
		return r.LaunchTime() / float64(max(1, r.Bytes))
	}
	return r.LaunchTime()
}

func newPortGrid(tests []*record.Result) portGrid {
	slices.SortStableFunc(tests, func(a, b *record.Result) int { return cmp.Compare(slownessOf(b), slownessOf(a)) })
	g := portGrid{Grid: Grid{Heads: make([][]string, 1), Rows: make([][]string, len(tests))}}
	g.title = fmt.Sprintf("%s: %s, the slowest first", portGridTitle(tests[0]), textfmt.Count(len(tests), "test"))
	addColumn := func(heading string, text func(*record.Result) string) {
		g.Heads[0] = append(g.Heads[0], heading)
		for i, r := range tests {
			g.Rows[i] = append(g.Rows[i], cmp.Or(text(r), textfmt.None))
		}
	}
	addColumn("test", func(r *record.Result) string { return textfmt.SanitizeText(strings.TrimSuffix(r.Run, "#1")) })
	addColumn("size", (*record.Result).SizeText)
	if tests[0].IsPortBandwidth() {
		addColumn("GB/s", func(r *record.Result) string { return textfmt.PreciseRate(1e-9 / slownessOf(r)) })
		addColumn("Gb/s", func(r *record.Result) string { return textfmt.PreciseRate(8e-9 / slownessOf(r)) })
	} else {
		addColumn("time", func(r *record.Result) string { return textfmt.Time(r.LaunchTime()) })
	}
	if slices.ContainsFunc(tests, func(r *record.Result) bool { return r.Limit != nil }) {
		addColumn("of the port", func(r *record.Result) string { return textfmt.OptionalPercent(r.PortShare()) })
	}
	settings, names := map[*record.Result]map[string]string{}, map[string]string{}
	for _, r := range tests {
		settings[r] = scaling.Settings(r)
		maps.Copy(names, settings[r])
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if sliceutil.All(tests, func(r *record.Result) bool { return settings[r][name] == names[name] }) {
			g.settings = strings.TrimSpace(g.settings + " " + textfmt.Setting(name, names[name]))
		} else {
			addColumn(textfmt.SanitizeCell(name), func(r *record.Result) string { return textfmt.SanitizeCell(settings[r][name]) })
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
		caption := strings.TrimSuffix(g.title+"; "+g.settings, "; ")
		p.Tables = append(p.Tables, &pageTable{Name: g.title, Label: g.title, Caption: caption, Heads: g.Heads[0], Rows: g.Rows})
	}
	return p
}
