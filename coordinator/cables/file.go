package cables

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/terminal/fmtutil"
)

// A File is a map as it is stored. Users may have edited it with any program.
type File struct {
	Cables []Cable

	name     string
	comments []string
	lost     error // about the first line that Write would not keep
}

// A column is one that a user has added. Several may have the same name, or none.
type column struct {
	name string
	nth  int
}

// An addedCell is a cable's value in such a column.
type addedCell struct {
	column
	value string
}

func (c Cable) valueIn(col column) string {
	if i := slices.IndexFunc(c.added, func(x addedCell) bool { return x.column == col }); i >= 0 {
		return c.added[i].value
	}
	return ""
}

func addedColumns(cables ...Cable) (all []column) {
	for _, c := range cables {
		for _, x := range c.added {
			if !slices.Contains(all, x.column) {
				all = append(all, x.column)
			}
		}
	}
	return all
}

// rowWith returns Row, followed by the values in the added columns.
func (c Cable) rowWith(added []column) []string {
	return append(c.Row(), sliceutil.Map(added, c.valueIn)...)
}

// WriteCSV writes the map as CSV. It escapes cells that a spreadsheet would treat as formulas.
func WriteCSV(w io.Writer, cables []Cable) error {
	out, added := csv.NewWriter(w), addedColumns(cables...)
	out.Write(slices.Concat(columns, sliceutil.Map(added, func(c column) string { return fmtutil.EscapeCSV(c.name) })))
	for _, c := range cables {
		out.Write(sliceutil.Map(c.rowWith(added), fmtutil.EscapeCSV))
	}
	out.Flush()
	return out.Error()
}

// CheckWritable returns an error if Write would drop or damage a line of the file.
func (f File) CheckWritable() error {
	if f.lost == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", f.name, f.lost)
}

func (f *File) addStray(line int) {
	if f.lost == nil {
		f.lost = fmt.Errorf("line %d would be lost: expected a node, a leaf and no more cells than the header has, or a # before it", line)
	}
}

// Write writes the cables, and then the comments, where none can be taken for the header.
func (f File) Write(w io.Writer) error {
	if err := WriteCSV(w, f.Cables); err != nil || len(f.comments) == 0 {
		return err
	}
	_, err := fmt.Fprintln(w, strings.Join(f.comments, "\n"))
	return err
}

// trimFraction undoes the conversion of 1 to 1.0 by spreadsheets and data frames.
func trimFraction(s string) string { return strings.TrimSuffix(s, ".0") }

// IsMap reports whether text has the columns that identify both ends of a cable. ParseCSV also reads other lists of nodes and
// their leaf switches.
func IsMap(text []byte) bool {
	tables, _ := textio.Tables(text) // none after an error
	return slices.ContainsFunc(tables, func(t textio.Table) bool { return hasColumns(t.Columns, "node", "device", "leaf", "leaf port") })
}

func hasColumns(header []string, wanted ...string) bool {
	names := sliceutil.Map(header, func(c string) string { return strings.ToLower(strings.TrimSpace(c)) })
	return sliceutil.All(wanted, func(c string) bool { return slices.Contains(names, c) })
}

// ParseCSV parses a map that WriteCSV wrote. Its columns may be in any order.
func ParseCSV(text []byte, name string) (File, error) {
	tables, err := textio.Tables(text)
	if err = cmp.Or(err, checkFirstRow(tables)); err != nil {
		return File{}, fmt.Errorf("%s: %w", name, err)
	}
	f := File{name: name}
	for i := range tables {
		if err := f.addTable(&tables[i]); err != nil {
			return File{}, fmt.Errorf("%s: %w", name, err)
		}
	}
	if f.Cables == nil {
		return File{}, fmt.Errorf("%s: no cables found: expected a table with the columns %s", name, strings.Join(columns, ", "))
	}
	for i, line := range strings.Split(string(text), "\n") {
		f.lost = cmp.Or(f.lost, textio.CheckName(i+1, line)) // the letters of a code page have been replaced
		if isComment(line) {
			f.comments = append(f.comments, strings.TrimSpace(line))
		}
	}
	return f, nil
}

func isComment(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), "#") }

func hasText(r textio.Row) bool {
	return strings.ContainsFunc(strings.Join(r.Cells, ""), func(c rune) bool { return unicode.IsLetter(c) || unicode.IsDigit(c) })
}

// checkFirstRow refuses extra cells in the row below the header. They shift the columns, or hide the header.
func checkFirstRow(tables []textio.Table) error {
	var rows []textio.Row
	for _, t := range tables {
		if t.IsShifted {
			return textio.LongRowError(t.Rows[0].Line)
		}
		for _, line := range t.Above {
			if !isComment(line.Cells[0]) {
				rows = append(rows, textio.Row{Line: line.Line, Cells: t.Cells(line.Cells[0])})
			}
		}
		rows = append(rows, t.Rows...)
	}
	for i := 1; i < len(rows); i++ {
		names := rows[i-1].Cells
		if len(rows[i].Cells) > len(names) && hasColumns(names, "node", "leaf") {
			return textio.LongRowError(rows[i].Line)
		}
	}
	return nil
}

func (f *File) addTable(t *textio.Table) error {
	for _, line := range t.Above {
		switch text := line.Cells[0]; {
		case isComment(text) || !hasText(line):
		case f.Cables == nil: // a title
			f.comments = append(f.comments, "# "+text)
		default:
			f.addStray(line.Line)
		}
	}
	h := parseHeader(t.Columns)
	for _, r := range sliceutil.Filter(t.Rows, hasText) {
		c := h.cable(r.Cells)
		if c.Node == "" || c.Leaf == "" {
			f.addStray(r.Line)
			continue
		}
		if err := textio.CheckName(r.Line, c.Names()...); err != nil {
			return err
		}
		if f.Cables = append(f.Cables, c); len(f.Cables) > MaxCables {
			return fmt.Errorf("more than %d cables", MaxCables)
		}
	}
	return nil
}

// A header has the indexes of a table's columns.
type header struct {
	own     map[string]int
	added   []column
	addedAt []int
}

func parseHeader(names []string) header {
	h, count := header{own: map[string]int{}}, map[string]int{}
	for i, name := range names {
		key := strings.ToLower(strings.TrimSpace(name))
		if _, isRepeated := h.own[key]; slices.Contains(columns, key) && !isRepeated {
			h.own[key] = i
			continue
		}
		name = unescape(name)
		h.added, h.addedAt = append(h.added, column{name, count[name]}), append(h.addedAt, i)
		count[name]++
	}
	return h
}

// unescape undoes fmtutil.EscapeCSV.
func unescape(s string) string { return strings.TrimPrefix(s, "'") }

// cable parses a row, which has a cell for each column.
func (h header) cable(cells []string) Cable {
	value := func(name string) string {
		if i, ok := h.own[name]; ok {
			return unescape(cells[i])
		}
		return ""
	}
	c := Cable{Node: value("node"), Device: value("device"), Port: parsePort(trimFraction(value("port"))),
		PCI: value("pci"), GPU: value("gpu"), Rail: -1, Leaf: value("leaf"), LeafPort: trimFraction(value("leaf port")),
		Rate: value("rate"), Kind: value("cable"), Length: value("length"), Serial: value("serial")}
	if n, err := strconv.Atoi(trimFraction(value("rail"))); err == nil {
		c.Rail = n
	}
	for i, col := range h.added {
		c.added = append(c.added, addedCell{col, unescape(cells[h.addedAt[i]])})
	}
	return c
}
