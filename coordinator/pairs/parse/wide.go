package parse

import (
	"fmt"
	"slices"
	"strconv"

	"busbw/coordinator/pairs"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textio"
)

// A spreadsheet often has a row for each pair, and a column for each day, rail or test. Each of those columns counts.

var (
	railHeader    = lazyregexp.New(`(?i)(?:^|[\W_])(?:rail|nic|hca|mlx5|ib|port)[ _-]?(\d\d?)(?:$|[\W_])`)
	derivedHeader = lazyregexp.New(`(?i)%|pct|percent|ratio\b|delta|diff|change|eff|util|gap|drop|loss|target|line.?rate|ok$|pass|rank|unit`)
)

// maxBandwidthColumns bounds the passes over a table. It allows a column for each day of a year.
const maxBandwidthColumns = 366

// isSeriesHeader reports whether a column is named after a day or a rail, and nothing else.
func isSeriesHeader(name string) bool {
	date, rest := textio.CutDate(name)
	return date != "" && normalizeHeader(rest) == "" || railHeader.MatchString(name) && railHeader.FindString(name) == name
}

// takeDateHeader makes the first row the header of a table without one, if it ends with dates and has no number.
func takeDateHeader(t *textio.Table) {
	const minColumns = 3
	if t.HasHeader || len(t.Rows) < 2 || len(t.Columns) < minColumns {
		return
	}
	names, next, last := t.Rows[0].Cells, t.Rows[1].Cells, len(t.Columns)-1
	if textio.IsDate(names[last]) && !textio.IsDate(next[last]) && !slices.ContainsFunc(names, t.IsValue) {
		t.Columns, t.Rows, t.HasHeader = names, t.Rows[1:], true
	}
}

// bandwidthColumns returns c.value, and the later columns that are as likely to be measured bandwidths.
func (p *textParser) bandwidthColumns(t *textio.Table, c columns) []int {
	found, rank := []int{c.value}, bandwidthRank(t.Columns[c.value])
	for i := c.value + 1; i < len(t.Columns); i++ {
		name := t.Columns[i]
		if i == c.reverse || bandwidthRank(name) != rank || derivedHeader.MatchString(name) || rank == 1 ||
			rank == 0 && !isSeriesHeader(name) {
			continue
		}
		date, _ := textio.CutDate(name)
		if date != "" || railHeader.MatchString(name) || p.addsValues(t, c.value, i) {
			found = append(found, i)
		}
	}
	return found
}

// addsValues reports whether a column has values of its own: it is neither a constant, such as a limit, nor a copy of first.
func (p *textParser) addsValues(t *textio.Table, first, column int) bool {
	const rounding = 0.01
	scale := p.columnUnit(t, column) / p.columnUnit(t, first)
	varies, differs, numbers := false, false, false
	for _, row := range t.Rows {
		a, _ := p.cellBandwidth(row.Cells[first], "")
		b, ok := p.cellBandwidth(row.Cells[column], "")
		numbers, varies = numbers || ok && b > 0, varies || row.Cells[column] != t.Rows[0].Cells[column]
		differs = differs || ok && (b*scale < a*(1-rounding) || b*scale > a*(1+rounding))
	}
	return numbers && varies && differs
}

// columnUnit returns the factor that converts the numbers of a column to GB/s.
func (p *textParser) columnUnit(t *textio.Table, column int) float64 {
	name := t.Columns[column]
	if t.Units != nil {
		name += " " + t.Units[column]
	}
	if f, ok := unitOf("x " + name); ok {
		p.hasUnit = true
		return f
	}
	return p.unit
}

// parseBandwidthColumns parses the rows once for each bandwidth column. Several are days, rails, or else tests.
func (p *textParser) parseBandwidthColumns(t *textio.Table, first columns) error {
	all := p.bandwidthColumns(t, first)
	if len(all) > maxBandwidthColumns {
		return fmt.Errorf("line %d: %d columns of bandwidths: expected at most %d", max(1, t.Rows[0].Line-1), len(all), maxBandwidthColumns)
	}
	days, rails := map[string]bool{}, map[int]bool{}
	for _, column := range all {
		date, _ := textio.CutDate(t.Columns[column])
		days[date], rails[railOf(t.Columns[column])] = true, true
	}
	byDay := len(days) == len(all) && !days[""] && first.op < 0 && first.gpus < 0
	byRail := len(rails) == len(all) && !rails[-1] && first.rail < 0
	unit, rail := p.unit, p.rail
	defer func() { p.unit, p.rail = unit, rail }()
	for _, column := range all {
		c, name := first, t.Columns[column]
		if column != first.value {
			c.value, c.reverse, c.a, c.b = column, -1, nearestLike(t, first.a, column), nearestLike(t, first.b, column)
		}
		switch {
		case len(all) == 1:
		case byDay:
			date, _ := textio.CutDate(name)
			p.table("").addDate(max(1, t.Rows[0].Line-1), date)
		case byRail:
			p.rail = railOf(name)
		case slices.Index(t.Columns, name) < column:
			c.title = name + " (column " + strconv.Itoa(column+1) + ")"
		default:
			c.title = name
		}
		p.unit = unit
		p.unit = p.columnUnit(t, column)
		if err := p.parseRows(t, c); err != nil {
			return err
		}
	}
	return nil
}

// railOf returns the rail in a column's name, or -1.
func railOf(name string) int {
	if m := railHeader.FindStringSubmatch(name); m != nil {
		if n, _ := strconv.Atoi(m[1]); n < pairs.MaxRails { // at most two digits
			return n
		}
	}
	return -1
}

// nearestLike returns the last column before end that has the name of column. Tables side by side repeat their names.
func nearestLike(t *textio.Table, column, end int) int {
	for i := end - 1; i > column && t.Columns[column] != ""; i-- {
		if t.Columns[i] == t.Columns[column] {
			return i
		}
	}
	return column
}
