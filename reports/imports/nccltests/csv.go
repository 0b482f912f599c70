package nccltests

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"busbw/reports/base/textio"
	"busbw/reports/imports/token"
)

// FromCells converts a line of the table, saved as CSV or Markdown, back to the form that nccl-tests prints.
// It returns any other line unchanged, and nil for an invalid row.
func (s *Reader) FromCells(t []byte) []byte {
	if len(t) > 4096 || !token.HasSeparator(t) {
		return t
	}
	if f := s.csv; f != nil && bytes.IndexByte(t, f.form.Sep) >= 0 {
		cells := f.form.Cells(string(t))
		size, dtype := f.columns[0], f.columns[2]
		if size < len(cells) && dtype < len(cells) && token.PlainInt(cells[size]) != "" {
			return f.row(s, cells)
		}
		return t
	}
	form, ok := textio.FormOf(string(t))
	if !ok {
		return t
	}
	cells := form.Cells(string(t))
	if len(cells) < 8 {
		return t
	}
	if f := parseCSVHeader(form, cells); f != nil {
		s.csv = f
		return []byte(standardColumns)
	}
	line := []byte(strings.Join(strings.Fields(strings.Join(cells, " ")), " ")) // a row without a header
	if token.TypeIndex(s.Fields(line)) >= 2 {
		return line
	}
	return t
}

// csvLayout is the table of nccl-tests saved as CSV or Markdown. Its columns may be reordered and mixed with
// others.
type csvLayout struct {
	form    textio.Form
	columns [13]int // index of each of standardColumns; -1 if missing
}

const standardColumns = "size count type redop root time algbw busbw #wrong time algbw busbw #wrong"

// parseCSVHeader returns the layout of such a table, or nil for any other header.
func parseCSVHeader(form textio.Form, cells []string) *csvLayout {
	f := &csvLayout{form: form}
	names := strings.Fields(standardColumns)
	for i := range names {
		f.columns[i] = -1
	}
	for c, name := range cells {
		name, _, _ = strings.Cut(strings.ToLower(name), " ") // drop a unit
		if name == "wrong" || name == "error" {
			name = "#wrong"
		}
		for i := range names {
			if names[i] == name && f.columns[i] < 0 {
				f.columns[i] = c
				break
			}
		}
	}
	if slices.Contains(f.columns[:3], -1) || slices.Contains(f.columns[5:8], -1) {
		return nil
	}
	return f
}

// row returns a row as nccl-tests would print it, or nil if it is invalid.
func (f *csvLayout) row(s *Reader, cells []string) []byte {
	var line []byte
	for i, at := range f.columns {
		c := ""
		if at >= 0 && at < len(cells) {
			c = cells[at]
		}
		switch {
		case i < 2 || i == 4:
			c = token.PlainInt(c)
			if c == "" && i == 4 {
				c = "-1"
			}
		case i == 2:
			c = strings.ToLower(c)
			if token.ElementSize(c) == 0 {
				s.Warn(s.LineNo, "skipped a row: %.40q is not an element type", c)
				return nil
			}
		case i == 3 && c == "":
			c = "none"
		case i > 4:
			c = cmp.Or(token.PlainDecimal(c), "N/A")
		}
		if c == "" {
			s.Warn(s.LineNo, "skipped a row without size or count")
			return nil
		}
		line = append(append(line, strings.ReplaceAll(c, " ", "_")...), ' ')
	}
	return bytes.TrimRight(line, " ")
}
