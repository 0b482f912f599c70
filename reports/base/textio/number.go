package textio

import (
	"fmt"
	"math"
	"net/netip"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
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

const ratePattern = `[kmg]i?(?:b|bits?|bytes?)(?: ?/ ?s(?:ec)?|ps)`

var (
	rateAfterNumber = lazyregexp.New(`(?i)^(.*?[\d.]) *[(\[]?(` + ratePattern + `)\b`)
	rateCell        = lazyregexp.New(`(?i)^` + ratePattern + `$`)
)

// CutRate splits a cell such as "45,6 GB/s" into the text of its number and its unit. A cell without a unit of
// bandwidth is returned whole.
func CutRate(cell string) (number, unit string) {
	if !strings.ContainsAny(cell, "sS") || !isDigit(cell[0]) && !strings.ContainsAny(cell[:1], "+-.,") {
		return cell, "" // the usual case
	}
	m := rateAfterNumber.FindStringSubmatch(cell)
	if m == nil {
		return cell, ""
	}
	return m[1], strings.ReplaceAll(m[2], " ", "")
}

// IsValue reports whether a cell is a number, with or without a unit of bandwidth.
func (f Form) IsValue(cell string) bool {
	number, _ := CutRate(cell)
	_, ok := f.Number(number)
	return ok
}

// Normalize rewrites a value with a decimal point and without digit grouping. Any other cell is returned unchanged.
func (f Form) Normalize(cell string) string {
	number, _ := CutRate(cell)
	if _, ok := f.Number(number); !ok || isAddress(number) {
		return cell
	}
	return strings.Map(func(c rune) rune {
		switch {
		case c == ',' && f.Comma:
			return '.'
		case c == ',', c == '\'', c == ' ', c == '.' && f.Comma:
			return -1
		}
		return c
	}, number) + cell[len(number):]
}

// isAddress reports whether a cell is an IPv4 address, which may look like a grouped number.
func isAddress(cell string) bool {
	if strings.Count(cell, ".") != 3 {
		return false
	}
	_, err := netip.ParseAddr(cell)
	return err == nil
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
		if f.IsValue(last) {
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

// decimalMark returns the decimal mark that a value implies: ',' or '.', '?' if it is ambiguous like 48,125, and 0
// otherwise. 1.048 has a decimal point unless other numbers have decimal commas.
func decimalMark(c string) byte {
	c, _, _ = strings.Cut(c, "#")
	c, _ = CutRate(strings.TrimRight(c, ", ")) // a trailing comma is punctuation
	_, withPoint := Form{}.Number(c)
	_, withComma := Form{Comma: true}.Number(c)
	switch {
	case isAddress(c):
		return 0
	case withPoint && withComma && strings.Contains(c, ","):
		return '?'
	case withPoint == withComma:
		return 0
	case withComma:
		return ','
	}
	return '.'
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
