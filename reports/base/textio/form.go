package textio

import (
	"errors"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
)

// Form is the syntax of a table.
type Form struct {
	Sep   byte // cell separator: '\t', ';', '|', ',', or ' ' for any blanks
	Comma bool // numbers have a decimal comma
}

// ErrAmbiguous means that the numbers of a text can be parsed in two ways.
var ErrAmbiguous = errors.New("ambiguous")

type line struct {
	n    int
	text string
}

type row struct {
	Row
	at      int  // index in lines
	comment bool // begins with #, so it is a comment or a header
}

// bars replaces box-drawing characters with |.
var bars = strings.NewReplacer("│", "|", "┃", "|", "║", "|", "┆", "|", "┊", "|")

// splitLines returns the lines that are neither blank nor horizontal rules.
func splitLines(text string) (lines []line) {
	if strings.ContainsAny(text, "│┃║┆┊") {
		text = bars.Replace(text)
	}
	n := 0
	for t := range strings.SplitSeq(text, "\n") {
		n++
		if c := strings.TrimSpace(t); c == "" ||
			len(c) > 1 && strings.Trim(c, "|+-=_: \t─━═┼╪╬╭╮╰╯┌┐└┘├┤┬┴┏┓┗┛┣┫┳┻╋╔╗╚╝╠╣╦╩") == "" && !strings.Contains(c, "\t-") {
			continue
		}
		lines = append(lines, line{n, t})
	}
	return lines
}

// FormOf detects the syntax of a table from one of its lines. ok is false if only blanks separate its words.
func FormOf(text string) (f Form, ok bool) {
	f = detectForm([]line{{1, text}})
	return f, f.Sep != ' '
}

// detectForm returns the form whose separator appears in most lines.
func detectForm(lines []line) Form {
	best, most := byte(' '), 0
	for _, sep := range []byte("\t;|,") {
		n, decimal := 0, 0
		for _, l := range lines {
			if strings.IndexByte(l.text, sep) < 0 {
				continue
			}
			if sep == ',' && hasOnlyDecimalCommas(l.text) {
				decimal++
				continue
			}
			n++
		}
		if decimal > n {
			n = 0
		} else {
			n += decimal
		}
		if n > most {
			best, most = sep, n
		}
	}
	if 2*most < len(lines) {
		best = ' '
	}
	return Form{Sep: best}
}

// hasOnlyDecimalCommas reports whether all commas of a line are inside blank-separated numbers, such as 3,92.
func hasOnlyDecimalCommas(t string) bool {
	if strings.IndexByte(strings.TrimSpace(t), ' ') < 0 {
		return false
	}
	for w := range strings.FieldsSeq(t) {
		w = strings.Trim(w, `"`)
		a, b, comma := strings.Cut(w, ",")
		endsInDecimals := a != "" && b != "" && isDigit(a[len(a)-1]) && strings.Trim(b, "0123456789") == ""
		number, _ := CutRate(w)
		isInNumber := isNumeric(number) && !strings.Contains(w[len(number):], ",")
		if comma && !endsInDecimals && !isInNumber {
			return false
		}
	}
	return true
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// errorCell matches a row that begins with what a spreadsheet shows in place of a value. It is not a comment.
var errorCell = lazyregexp.New(`^#(?:#{2,}|N/A|NAME\?|[A-Z/0]+!)[,;\t]`)

// rows splits lines into cells. A quoted cell may span lines.
func (f Form) rows(lines []line) []row {
	rows := make([]row, 0, len(lines))
	for i := 0; i < len(lines); i++ {
		at, t := i, lines[i].text
		if f.Sep != ' ' && strings.Count(t, `"`)&1 == 1 {
			for j, whole := i+1, t; j < min(len(lines), i+maxInCell); j++ {
				whole += " " + lines[j].text
				if strings.Count(lines[j].text, `"`)&1 == 1 {
					i, t = j, whole
					break
				}
			}
		}
		named, remark := strings.CutPrefix(strings.TrimLeft(t, " \t"), "#")
		remark = remark && !(f.Sep != ' ' && errorCell.MatchString(t))
		if remark {
			t = strings.TrimLeft(named, " \t")
		}
		rows = append(rows, row{Row{lines[at].n, f.Cells(t)}, at, remark})
	}
	return rows
}

// joinRates makes one cell of a number and the unit that follows it after a blank, unless the units have a column.
func joinRates(rows []row) {
	isUnitHeader := func(c string) bool { return strings.HasSuffix(strings.TrimSuffix(strings.ToLower(c), "s"), "unit") }
	for i := range rows {
		cells := rows[i].Cells
		if slices.ContainsFunc(cells, isUnitHeader) {
			return
		}
		joined := cells[:0]
		for _, c := range cells {
			last := len(joined) - 1
			if last >= 0 && c != "" && !isDigit(c[0]) && rateCell.MatchString(c) && isNumeric(joined[last]) {
				joined[last] += " " + c
				continue
			}
			joined = append(joined, c)
		}
		rows[i].Cells = joined
	}
}

// isNumeric reports whether a cell is a number with either decimal mark.
func isNumeric(c string) bool {
	_, withPoint := Form{}.Number(c)
	_, withComma := Form{Comma: true}.Number(c)
	return withPoint || withComma
}

const maxInCell = 10 // lines of one quoted cell

// Cells splits a line into cells, and removes quotes, surrounding blanks and Markdown emphasis.
func (f Form) Cells(t string) (cells []string) {
	n := 1
	if f.Sep == ' ' {
		n = len(t)/8 + 1
	} else {
		n += strings.Count(t, string(f.Sep))
	}
	cells = make([]string, 0, n)
	if f.Sep == '|' {
		t = strings.TrimSpace(t)
		t = strings.TrimSuffix(strings.TrimPrefix(t, "|"), "|")
	}
	for {
		if f.Sep != '\t' {
			t = strings.TrimLeft(t, " \t")
		} else {
			t = strings.TrimLeft(t, " ")
		}
		if t == "" && f.Sep == ' ' {
			return cells
		}
		c, rest, more := f.cutCell(t)
		cells = append(cells, c)
		if !more {
			return cells
		}
		t = rest
	}
}

// cutCell returns the first cell and the rest of the line.
func (f Form) cutCell(t string) (c, rest string, more bool) {
	if len(t) > 0 && t[0] == '"' {
		for i := 1; i < len(t); i++ {
			if t[i] != '"' {
				continue
			}
			if i+1 < len(t) && t[i+1] == '"' {
				i++
				continue
			}
			after := strings.TrimLeft(t[i+1:], " ")
			if f.Sep == ' ' && len(after) < len(t)-i-1 || after == "" || after[0] == f.Sep {
				c = strings.TrimSpace(strings.ReplaceAll(t[1:i], `""`, `"`))
				return unquoteNumber(c), strings.TrimPrefix(after, string(f.Sep)), after != ""
			}
			break
		}
	}
	i := strings.IndexByte(t, f.Sep)
	if f.Sep == ' ' {
		i = strings.IndexAny(t, " \t")
	}
	for f.Sep == '|' && i > 0 && t[i-1] == '\\' {
		next := strings.IndexByte(t[i+1:], '|')
		if next < 0 {
			i = -1
			break
		}
		i += 1 + next
	}
	if i < 0 {
		c = t
	} else {
		c, rest, more = t[:i], t[i+1:], true
	}
	c = strings.TrimSpace(c)
	if f.Sep == '|' {
		for _, mark := range []string{"**", "`", "*"} {
			if len(c) > 2*len(mark) && strings.HasPrefix(c, mark) && strings.HasSuffix(c, mark) {
				c = c[len(mark) : len(c)-len(mark)]
			}
		}
		c = strings.ReplaceAll(c, `\|`, "|")
	}
	return unquoteNumber(c), rest, more
}

// commonWidth returns the most frequent number of cells among the rows with a number, or among all rows if none has
// one.
func (f Form) commonWidth(rows []row) int {
	for _, all := range []bool{false, true} {
		count := map[int]int{}
		best := 0
		for _, r := range rows {
			if n := len(r.Cells); !r.comment && (all || f.endsInNumber(r.Cells)) {
				count[n]++
				if count[n] > count[best] {
					best = n
				}
			}
		}
		if best > 0 {
			return best
		}
	}
	return 0
}
