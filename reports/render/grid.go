package render

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// GridBusbwFrom is the smallest size for which a grid shows the busbw. Below it, that is near zero, and the time is shown.
const GridBusbwFrom = 1 << 20

// A Grid is a table of right-aligned cells, whose first column names the rows. Measurements and predictions share it.
type Grid struct {
	Heads, Rows [][]string
}

// A GridCell is the text for one size and one number of nodes and ranks. It ends with a mark or a space, so that digits line up.
type GridCell struct {
	scaling.Place
	Text string
}

// NewGrid returns a grid with a row for each size, and the columns of the cells in their order. It is headed by their nodes and ranks.
func NewGrid(sizes []int64, cells []GridCell) Grid {
	columns := sliceutil.Distinct(sliceutil.Map(cells, func(c GridCell) scaling.Column { return c.Column }))
	line := func(label string, text func(scaling.Column) string) []string {
		return append([]string{label}, sliceutil.Map(columns, text)...)
	}
	g := Grid{Heads: [][]string{
		line("nodes", func(c scaling.Column) string { return terminal.CountCell(c.Nodes) + " " }),
		line("ranks", func(c scaling.Column) string { return terminal.CountCell(c.Ranks) + " " }),
	}}
	if slices.ContainsFunc(columns, func(c scaling.Column) bool { return c.Groups > 1 }) {
		g.Heads = append(g.Heads, line("groups", func(c scaling.Column) string { return terminal.CountCell(c.Groups) + " " }))
	}
	texts := map[scaling.Place]string{}
	for _, c := range cells {
		texts[c.Place] = c.Text
	}
	for _, size := range sizes {
		g.Rows = append(g.Rows, line(textfmt.Size(size), func(c scaling.Column) string {
			if text, ok := texts[scaling.Place{Column: c, Size: size}]; ok {
				return text
			}
			return textfmt.None + " "
		}))
	}
	return g
}

// GridUnit says what a grid shows for sizes, which must not be empty.
func GridUnit(sizes []int64) string {
	switch {
	case slices.Max(sizes) < GridBusbwFrom:
		return "time"
	case slices.Min(sizes) < GridBusbwFrom:
		return "busbw in GB/s; time below " + textfmt.Size(GridBusbwFrom)
	}
	return "busbw in GB/s"
}

// pageTable returns the grid for the page. heads names its columns.
func (g Grid) pageTable(caption string, heads []string) *pageTable {
	t := &pageTable{Name: "Bus bandwidth", Caption: caption, Heads: append([]string{"Size"}, heads...)}
	for _, row := range g.Rows {
		t.Rows = append(t.Rows, sliceutil.Map(row, strings.TrimSpace))
	}
	return t
}

// WriteMarkdown writes the grid in GitHub's Markdown.
func (g Grid) WriteMarkdown(b *bytes.Buffer) {
	for i, row := range slices.Concat(g.Heads, g.Rows) {
		fmtutil.WriteMarkdownRow(b, sliceutil.Map(row, strings.TrimSpace))
		if i == 0 {
			b.WriteString(strings.Repeat("|--:", len(row)) + "|\n")
		}
	}
	b.WriteByte('\n') // text that follows would be a further row
}

// Write writes the grid as text. Columns that do not fit continue in further blocks below.
func (g Grid) Write(b *bytes.Buffer, term terminal.Terminal) {
	const gap = 2
	all := slices.Concat(g.Heads, g.Rows)
	widths := make([]int, len(all[0]))
	for _, row := range all {
		for i, cell := range row {
			row[i] = term.Text(cell)
			widths[i] = max(widths[i], terminal.Width(row[i]))
		}
	}
	for from := 1; from < len(widths); {
		to, width := from+1, widths[0]+gap+widths[from]
		for ; to < len(widths) && width+gap+widths[to] <= term.Width; to++ {
			width += gap + widths[to]
		}
		if from > 1 {
			b.WriteByte('\n')
		}
		for i, row := range all {
			if i == len(g.Heads) {
				b.WriteString(term.Text(strings.Repeat("─", width)) + "\n")
			}
			line := padLeft(row[0], widths[0])
			for column := from; column < to; column++ {
				line += padLeft(row[column], gap+widths[column])
			}
			b.WriteString(strings.TrimRight(line, " ") + "\n")
		}
		from = to
	}
}

func padLeft(text string, width int) string {
	return strings.Repeat(" ", width-terminal.Width(text)) + text
}

// ThreeDigits formats v with three significant digits and no exponent.
func ThreeDigits(v float64) string { return significantDigits(v, 3) }

func significantDigits(v float64, digits int) string {
	decimals := 0
	if v > 0 {
		roundsUp := 1 - 0.5*math.Pow10(-digits)
		decimals = max(0, digits-1-int(math.Floor(math.Log10(v/roundsUp))))
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}

// ShortRange formats one number, or a range without spaces.
func ShortRange(values ...float64) string {
	texts := sliceutil.Distinct(sliceutil.Map(values, ThreeDigits))
	return strings.Join(texts, "–")
}

// ShortTimes formats a time, or a range of times in the unit of the lower.
func ShortTimes(seconds ...float64) string {
	name, unit := "µs", 1e-6
	switch {
	case seconds[0] >= 0.9995:
		name, unit = "s", 1
	case seconds[0] >= 0.9995e-3:
		name, unit = "ms", 1e-3
	}
	values := sliceutil.Map(seconds, func(t float64) float64 { return t / unit })
	return ShortRange(values...) + " " + name
}
