package textio

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Number parses a cell. ok is false if it is not a number, or has a unit.
func (f Form) Number(c string) (v float64, ok bool) {
	if len(c) == 0 || len(c) > 40 || !isDigit(c[len(c)-1]) && c[len(c)-1] != '.' {
		return 0, false
	}
	decimal, groups := byte('.'), ",' "
	if f.Comma {
		decimal, groups = ',', ".' "
	}
	if v, ok := parsePlain(c, decimal); ok {
		return v, true
	}
	whole, rest := c, ""
	if i := strings.IndexByte(c, decimal); i >= 0 {
		whole, rest = c[:i], c[i+1:]
	}
	if strings.ContainsAny(whole, groups) {
		for _, sep := range groups {
			if g := string(sep); strings.Contains(whole, g) {
				if !isGrouped(strings.TrimLeft(whole, "+-"), g) {
					return 0, false
				}
				whole = strings.ReplaceAll(whole, g, "")
			}
		}
	}
	if strings.Trim(whole, "+-0123456789eE") != "" || strings.Trim(rest, "+-0123456789eE") != "" {
		return 0, false // including hexadecimal numbers
	}
	if len(rest) > 0 || decimal == ',' {
		whole += "." + rest
	}
	v, err := strconv.ParseFloat(whole, 64)
	return v, err == nil && !math.IsInf(v, 0)
}

// unquoteNumber removes what spreadsheets put around a number that they store as text: '48.1 and ="48.1".
func unquoteNumber(c string) string {
	if len(c) < 2 || c[0] != '\'' && c[0] != '=' && !strings.HasPrefix(c, "’") {
		return c
	}
	in := strings.Trim(strings.TrimPrefix(c, "="), `'"’`)
	if strings.Trim(in, "+-.,eE0123456789 ") != "" || !strings.ContainsAny(in, "0123456789") {
		return c
	}
	return in
}

// parsePlain is the fast path for digits with at most one decimal mark. Up to 15 digits and their power of ten are
// exact in a float64, so the quotient equals the result of strconv.ParseFloat.
func parsePlain(c string, decimal byte) (v float64, ok bool) {
	if c == "" || len(c) > 15 || !isDigit(c[0]) {
		return 0, false
	}
	var digits, scale int64 // scale is 0 before the mark
	for i := range len(c) {
		switch {
		case isDigit(c[i]):
			digits, scale = 10*digits+int64(c[i]-'0'), 10*scale
		case c[i] == decimal && scale == 0:
			scale = 1
		default:
			return 0, false
		}
	}
	return float64(digits) / float64(max(scale, 1)), true
}

// endsInNumber reports whether a row ends in a number, possibly followed by a unit.
func (f Form) endsInNumber(c []string) bool {
	for _, last := range c[max(0, len(c)-2):] {
		if _, ok := f.Number(last); ok {
			return true
		}
	}
	return false
}

// detectDecimalMark sets f.Comma from the numbers in rows.
func (f *Form) detectDecimalMark(rows []row) error {
	var comma, point, either *Row
	var one, other, doubt string
	for i := range rows {
		for _, c := range rows[i].Cells {
			if len(c) < 3 || !isDigit(c[0]) && !isDigit(c[1]) {
				continue
			}
			if _, plain := parsePlain(c, '.'); plain && (point != nil || strings.IndexByte(c, '.') < 0) {
				continue // no new evidence
			}
			switch decimalMark(c) {
			case ',':
				if comma == nil {
					comma, one = &rows[i].Row, c
				}
			case '.':
				if point == nil {
					point, other = &rows[i].Row, c
				}
			case '?':
				if either == nil {
					either, doubt = &rows[i].Row, c
				}
			}
		}
	}
	switch {
	case comma != nil && point != nil:
		return fmt.Errorf("%w: line %d has %s and line %d has %s: write all numbers with one decimal mark", ErrAmbiguous,
			comma.Line, one, point.Line, other)
	case either != nil && comma == nil && point == nil && f.Sep != ';':
		return fmt.Errorf("%w: line %d: the comma in %s could be a decimal mark or a thousands separator; write the number without a comma",
			ErrAmbiguous, either.Line, doubt)
	}
	f.Comma = comma != nil || either != nil && point == nil
	return nil
}

// detectDecimalMarkInTables retries without the prose around the tables, which may contain "nodes 1,19".
func (f *Form) detectDecimalMarkInTables(rows []row) (settled bool) {
	var data []row
	widths := map[int]int{}
	for _, r := range rows {
		widths[len(r.Cells)]++
	}
	for _, r := range rows {
		n := len(r.Cells)
		// a bar begins a row of another table on the same page
		sentence := f.Sep == ' ' && n > 3 && (widths[n] == 1 && !f.endsInNumber(r.Cells) || r.Cells[0] == "|")
		if !r.comment && !sentence {
			data = append(data, r)
		}
	}
	return len(data) > 1 && f.detectDecimalMark(data) == nil
}

// decimalMark returns the decimal mark that a number implies: ',' or '.', '?' if it is ambiguous like 48,125, and 0
// otherwise.
func decimalMark(c string) byte {
	c = strings.TrimRight(strings.TrimLeft(c, "+-"), ",") // a trailing comma is punctuation
	if strings.Trim(c, "0123456789,.") != "" {
		return 0
	}
	commas, points := strings.Count(c, ","), strings.Count(c, ".")
	switch {
	case commas == 0 && points == 0:
		return 0
	case commas > 0 && points > 0:
		if strings.LastIndexByte(c, ',') > strings.LastIndexByte(c, '.') {
			return ','
		}
		return '.'
	case commas > 1 && isGrouped(c, ","):
		return '.'
	case points > 1 && isGrouped(c, "."):
		return ','
	case commas+points > 1:
		return 0 // an address, a version or a date
	case points == 1:
		if isGrouped(c, ".") {
			return 0 // 1.048 has a decimal point unless other numbers have decimal commas
		}
		return '.'
	case isGrouped(c, ","):
		return '?'
	}
	return ','
}

// isGrouped reports whether sep splits c into groups of three digits, as in 1,048,576.
func isGrouped(c, sep string) bool {
	f := strings.Split(c, sep)
	for _, g := range f[1:] {
		if len(g) != 3 {
			return false
		}
	}
	return len(f[0]) > 0 && len(f[0]) <= 3 && f[0] != "0"
}
