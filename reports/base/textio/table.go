package textio

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"busbw/reports/base/lazyregexp"
)

// Table is a table whose cells are separated by blanks, tabs, commas, semicolons or vertical bars.
type Table struct {
	Form
	Above     []Row    // unsplit lines above it: titles, units, comments
	Columns   []string // names; "" for an unnamed column
	Units     []string // of each column, if a row below the header gives them; otherwise nil
	HasHeader bool     // the text has a header; otherwise only "time" and "index" columns are named
	IsShifted bool     // the first row has one cell more than the header, so the first column is taken to have no name
	IsMatrix  bool     // it is a matrix: rows and columns have the same names, and a cell is from row to column
	Rows      []Row    // each has one cell per column, "" if missing
}

// Row is a line, split into cells.
type Row struct {
	Line  int
	Cells []string
}

// Tables returns the tables of a clean text, in order. Text between tables goes into Above of the next one, and
// trailing text into a last table without rows. A line that begins with # is a comment or a header.
func Tables(text []byte) ([]Table, error) {
	lines := splitLines(string(text))
	form := detectForm(lines)
	rows := form.rows(lines)
	if form.Sep == ' ' {
		joinRates(rows)
	}
	if err := form.detectDecimalMark(rows); err != nil && !form.detectDecimalMarkInTables(rows) {
		return nil, err
	}
	var all []Table
	t := Table{Form: form}
	addText := func(text ...row) {
		for _, r := range text {
			t.Above = append(t.Above, Row{r.Line, []string{lines[r.at].text}})
		}
	}
	width := form.commonWidth(rows)
	for i := 0; i < len(rows); {
		first, n := i, form.headerWidth(rows, i)
		switch {
		case n > 0:
			t.setHeader(rows[i], n)
			i++
			if form.isUnitsRow(rows, i) {
				t.addUnits(rows[i].Cells)
				i++
			}
		case len(rows[i].Cells) < 2 || len(rows[i].Cells) != width || rows[i].comment:
			addText(rows[i])
			i++
			continue
		}
		if i = t.addRows(rows, i); t.HasHeader && len(t.Rows) == 0 { // then it is only text
			t = Table{Form: form, Above: t.Above}
			addText(rows[first:i]...)
			continue
		}
		t.guessColumns()
		all = append(all, t)
		t = Table{Form: form}
	}
	if len(t.Above) > 0 {
		all = append(all, t)
	}
	return all, nil
}

// Column returns the index of the first column whose name satisfies is, or -1.
func (t *Table) Column(is func(name string) bool) int { return slices.IndexFunc(t.Columns, is) }

// LongRowError is for tables without names of rows, in which nothing shows which cell of a row is the extra one.
func LongRowError(line int) error {
	return fmt.Errorf("line %d has more cells than the header: remove the extra cells, or name their columns", line)
}

// headerWidth returns the number of columns if row i is a header, and otherwise 0. The row after a header has
// numbers, or begins with one of the column names.
func (f Form) headerWidth(rows []row, i int) int {
	if i+1 >= len(rows) || len(rows[i].Cells) == 0 || rows[i+1].comment ||
		len(rows[i].Cells) == 1 && (rows[i].Cells[0] == "" || rows[i].comment) {
		return 0
	}
	h, next := rows[i].Cells, rows[i+1].Cells
	width := len(h)
	if len(next) == width+1 { // the column of row names has no name
		width++
	} else if len(next) > width || f.Sep == ' ' && len(next) < width {
		return 0
	}
	if f.isMatrixHeader(rows, i) {
		return width
	}
	if i+2 < len(rows) && f.isMatrixHeader(rows, i+1) { // a title above a matrix
		return 0
	}
	for _, c := range h {
		if f.IsValue(c) || isTime(c) {
			return 0
		}
	}
	if isFailedRow(h, next) {
		return 0
	}
	if len(h) < 2 || !f.hasNumber(next) && !f.headsFailures(rows, i) && !f.headsGaps(rows, i) {
		return 0
	}
	return width
}

func (f Form) hasNumber(cells []string) bool {
	return slices.ContainsFunc(cells, f.IsValue)
}

// headsFailures reports whether row i is followed by rows of failed tests, and then by a similar row with a number.
func (f Form) headsFailures(rows []row, i int) bool {
	h := rows[i].Cells
	if len(h) != len(rows[i+1].Cells) || slices.Contains(h, "") || slices.ContainsFunc(h, IsFailure) {
		return false
	}
	for i++; i+1 < len(rows) && slices.ContainsFunc(rows[i].Cells, IsFailure) && similarRows(rows[i].Cells, rows[i+1].Cells); i++ {
		if f.hasNumber(rows[i+1].Cells) {
			return !similarRows(h, rows[i].Cells)
		}
	}
	return false
}

// headsGaps reports whether row i is a header although the next row has no number: that has units or a heading, or its
// value is missing.
func (f Form) headsGaps(rows []row, i int) bool {
	const maxSparse = 8
	h, first := rows[i].Cells, i+1
	if isSparse(h) {
		return false
	}
	for f.Sep != ' ' && first < min(len(rows)-1, i+maxSparse) && (isSparse(rows[first].Cells) || f.isUnitsRow(rows, first)) {
		first++
	}
	c := rows[first].Cells
	if len(c) > len(h) || rows[i].comment && len(c) < len(h) || similarRows(h, c) {
		return false
	}
	return f.hasNumber(c) && (first+1 == len(rows) || !f.isMatrixHeader(rows, first)) ||
		first+1 < len(rows) && (len(c) < len(h) || slices.ContainsFunc(c, isBlank)) && similarRows(c, rows[first+1].Cells)
}

// isBlank reports whether a cell is empty, or says that it is.
func isBlank(cell string) bool {
	return strings.EqualFold(cell, "n/a") ||
		!strings.ContainsFunc(cell, func(c rune) bool { return unicode.IsLetter(c) || unicode.IsDigit(c) })
}

// isSparse reports whether at most one cell of a row is filled.
func isSparse(cells []string) bool {
	first := slices.IndexFunc(cells, func(c string) bool { return !isBlank(c) })
	return !slices.ContainsFunc(cells[first+1:], func(c string) bool { return !isBlank(c) })
}

var unitCell = lazyregexp.New(`(?i)^[(\[]?(?:[kmgt]?i?(?:b|bits?|bytes?)(?:/s|ps|/sec)?|[nuµμm\x{fffd}]?s|m|%)[)\]]?$`)

// isUnitsRow reports whether row i, below a header, has only units and blanks.
func (f Form) isUnitsRow(rows []row, i int) bool {
	return f.Sep != ' ' && i+1 < len(rows) && len(rows[i].Cells) > 1 && isBlank(rows[i].Cells[0]) &&
		!slices.ContainsFunc(rows[i].Cells, func(c string) bool { return !isBlank(c) && !unitCell.MatchString(c) })
}

// addUnits records the units of the columns.
func (t *Table) addUnits(cells []string) {
	t.Units = make([]string, len(t.Columns))
	copy(t.Units, cells)
}

// isMatrixHeader reports whether the rows below row i are named like its columns.
func (f Form) isMatrixHeader(rows []row, i int) bool {
	names, next := rows[i].Cells, rows[i+1].Cells
	if len(next) == 0 { // a bare #
		return false
	}
	if len(next) <= len(names) && len(names) > 1 && !strings.EqualFold(next[0], names[0]) {
		names = names[1:] // skip the corner cell
	}
	if len(names) < 2 {
		return false
	}
	n := 0
	for _, r := range rows[i+1 : min(len(rows), i+1+min(len(names), 4))] {
		if len(r.Cells) == 0 || names[n] == "" || !strings.EqualFold(r.Cells[0], names[n]) || len(r.Cells) > len(names)+1 {
			break
		}
		n++
	}
	return n >= min(len(names), 3)
}

// setHeader takes the column names from a row.
func (t *Table) setHeader(r row, width int) {
	t.HasHeader = true
	t.IsShifted = len(r.Cells) < width
	if t.IsShifted {
		t.Columns = append(t.Columns, "")
	}
	t.Columns = append(t.Columns, r.Cells...)
}

// addRows adds the rows from i on that belong to the table, and returns the index of the first that does not.
func (t *Table) addRows(rows []row, i int) int {
	width := len(t.Columns)
	if !t.HasHeader {
		width = len(rows[i].Cells)
		t.Columns = make([]string, width)
	}
	names := map[string]bool{}
	if t.HasHeader && i > 0 && i < len(rows) && t.isMatrixHeader(rows, i-1) {
		t.IsMatrix = true
		for _, c := range t.Columns {
			names[strings.ToLower(c)] = true
		}
	}
	for begin := i; i < len(rows); i++ {
		c := rows[i].Cells
		switch {
		case rows[i].comment && t.headerWidth(rows, i) == 0:
			continue
		case t.HasHeader && slices.Equal(c, t.Columns[width-min(len(c), width):]): // a header repeated on a new page
			continue
		case len(c) > width, t.IsMatrix && !names[strings.ToLower(c[0])], t.Sep == ' ' && len(c) < width,
			len(c) < 2 && !t.IsMatrix, i > begin && t.headerWidth(rows, i) > 0 &&
				(t.isMatrixHeader(rows, i) || !t.isRow(c)):
			return i
		}
		if missing := width - len(c); missing > 0 {
			c = append(slices.Clip(c), make([]string, missing)...)
		}
		t.Rows = append(t.Rows, Row{rows[i].Line, c})
	}
	return i
}

// isRow reports whether cells without a number belong to the table, and are not the header of another.
func (t *Table) isRow(cells []string) bool {
	if t.HasHeader && t.Sep != ' ' && isSparse(cells) {
		return true
	}
	for _, r := range slices.Backward(t.Rows[max(0, len(t.Rows)-3):]) { // the last may be a heading or a total
		if similarRows(cells, r.Cells) {
			return true
		}
	}
	return false
}

// guessColumns names the time and index columns of a table without a header.
func (t *Table) guessColumns() {
	if t.HasHeader || len(t.Rows) == 0 {
		return
	}
	for i := range t.Columns {
		if !slices.ContainsFunc(t.Rows, func(r Row) bool { return !isTime(r.Cells[i]) }) {
			t.Columns[i] = "time"
		}
	}
	if len(t.Columns) < 3 {
		return
	}
	last := 0.0
	for n, r := range t.Rows {
		v, ok := t.Number(r.Cells[0])
		if _, number := t.Number(r.Cells[1]); !ok || number || n == 0 && v > 1 || n > 0 && v != last+1 {
			return
		}
		last = v
	}
	t.Columns[0] = "index"
}

// isTime reports whether a cell is a date, a time of day, or both.
func isTime(c string) bool {
	day, clock, both := strings.Cut(strings.Replace(c, "T", " ", 1), " ")
	if both {
		return isTime(day) && isTime(strings.TrimSpace(clock))
	}
	day = strings.TrimSuffix(strings.TrimSuffix(day, "Z"), "+00:00")
	for _, mark := range []string{"-", "/", ".", ":"} {
		f := strings.Split(day, mark)
		if len(f) != 3 && (mark != ":" || len(f) != 2) {
			continue
		}
		if mark == ":" {
			f[len(f)-1], _, _ = strings.Cut(strings.Replace(f[len(f)-1], ",", ".", 1), ".")
		}
		long := 0
		for _, d := range f {
			if len(d) == 0 || len(d) > 4 || strings.Trim(d, "0123456789") != "" {
				return false
			}
			long = max(long, len(d))
		}
		return mark == ":" && long <= 2 || mark != ":" && long == 4
	}
	return false
}

var failurePattern = lazyregexp.New(`(?i)^\W*(?:fail(?:ed|ure)?|err(?:or)?|time[d -]*out|hang|hung|crash(?:ed)?|killed` +
	`|abort(?:ed)?|unreachable|refused|dead|down)\b`)

// IsFailure reports whether a cell that should hold a number marks a failed test. Blanks, dashes and N/A do not.
func IsFailure(cell string) bool { return failurePattern.MatchString(cell) }

// NamePattern returns the pattern that the names of a series share: "gpu#" for gpu01 and gpu12.
func NamePattern(s string) string {
	var b strings.Builder
	for i := range len(s) {
		switch c := s[i]; {
		case c >= '0' && c <= '9':
			if i == 0 || s[i-1] < '0' || s[i-1] > '9' {
				b.WriteByte('#')
			}
		default:
			b.WriteByte(c)
		}
	}
	return b.String()
}

// similarRows reports whether two rows have equal cells, or names of one series, in some column. Then both are
// data, even if one has no number.
func similarRows(a, b []string) bool {
	for i := range min(len(a), len(b)) {
		if sameKind(a[i], b[i]) {
			return true
		}
	}
	return false
}

func sameKind(a, b string) bool {
	if a == b {
		return a != ""
	}
	m := NamePattern(a)
	return strings.Contains(m, "#") && m == NamePattern(b)
}

// isFailedRow reports whether row is like next, except for a failure in place of a number. Such a row is not a
// header.
func isFailedRow(row, next []string) bool {
	failed := false
	for i := range min(len(row), len(next)) {
		switch {
		case IsFailure(row[i]):
			failed = true
		case !sameKind(row[i], next[i]):
			return false
		}
	}
	return failed
}
