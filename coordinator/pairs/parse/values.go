package parse

import (
	"fmt"
	"strings"

	"busbw/reports/base/textio"
	"busbw/reports/stats"
)

// Every value is parsed by textio.Form.Number, after its unit has been cut off.

// parseGBps parses a cell that holds a number with an optional unit, and returns GB/s.
func (p *textParser) parseGBps(cell string) (float64, bool) { return p.parseRate(p.form, cell, p.unit) }

// wordGBps is parseGBps for an element of words.
func (p *textParser) wordGBps(word string) (float64, bool) {
	return p.parseRate(textio.Form{}, word, p.unit)
}

// parseRate returns the GB/s of a value. factor converts a value without a unit.
func (p *textParser) parseRate(form textio.Form, value string, factor float64) (gbps float64, ok bool) {
	number, unit := textio.CutRate(value)
	v, ok := form.Number(number)
	if ok && unit != "" {
		factor, ok = unitOf(unit)
		p.hasUnit = p.hasUnit || ok
	}
	return v * factor, ok
}

// words splits a line into words. A number stays one word, and gets a decimal point and no digit grouping.
func (p *textParser) words(line string) (words []string) {
	isGap := func(c rune) bool { return strings.ContainsRune(" \t;|=:()[]", c) }
	for _, cell := range p.form.Cells(line) {
		if p.form.IsValue(cell) {
			cell = p.form.Normalize(cell)
		} else if strings.ContainsAny(cell, ",'.") {
			for _, part := range strings.FieldsFunc(cell, isGap) { // as in "busbw=45,6"
				part = strings.TrimRight(part, ",")
				cell = strings.Replace(cell, part, p.form.Normalize(part), 1)
			}
		}
		for w := range strings.FieldsSeq(separators.Replace(cell)) {
			if w = strings.TrimRight(w, ":"); w != "" {
				words = append(words, w)
			}
		}
	}
	return words
}

// pickBandwidth finds the bandwidth among the words after two nodes: the first number with a unit, else the first
// with decimals, else the first. at is its index, or -1.
func (p *textParser) pickBandwidth(words []string) (gbps float64, at int) {
	at, rank := -1, 0
	for i, w := range words {
		if !numberWithUnit.MatchString(w) {
			continue
		}
		factor, hasUnit := p.unitAt(words, i)
		v, ok := p.parseRate(textio.Form{}, w, factor)
		k := 1 + stats.Bit(strings.Contains(w, "."))
		if hasUnit {
			k = 3
		}
		if ok && k > rank {
			gbps, at, rank = v, i, k
		}
	}
	return gbps, at
}

// unitAt returns the factor that converts word i to GB/s, and whether that word or the next states a unit.
func (p *textParser) unitAt(words []string, i int) (factor float64, stated bool) {
	_, unit := textio.CutRate(words[i])
	if unit == "" && i+1 < len(words) && !numberWithUnit.MatchString(words[i+1]) {
		unit = words[i+1]
	}
	if factor, ok := unitOf(unit); ok {
		p.hasUnit = true
		return factor, true
	}
	return p.unit, false
}

// ambiguousNumber returns the text of a line that is either one bandwidth or two numbers, such as 45,6 in
// "a,b,45,6", or "". rest are the words after the nodes, and gbps is what was read from them.
func (p *textParser) ambiguousNumber(line string, rest []string, gbps float64) string {
	const maxGroupedFactor = 0.01 // only MB/s and smaller units reach thousands, so 1 390 Gb/s is a rail and a value
	picked, at := p.pickBandwidth(rest)
	if at < 0 || picked != gbps {
		return ""
	}
	factor, _ := p.unitAt(rest, at)
	gaps := []string{","}
	if factor < maxGroupedFactor {
		gaps = append(gaps, " ")
	}
	for left := max(0, at-1); left <= at && left+1 < len(rest); left++ {
		if left == at && !isInteger(rest[left]) || !numberWithUnit.MatchString(rest[left+1]) {
			continue
		}
		for _, gap := range gaps {
			joined := rest[left] + gap + rest[left+1]
			written := strings.Contains(line, rest[left][len(rest[left])-1:]+gap+rest[left+1][:1])
			for _, form := range []textio.Form{{}, {Comma: true}} {
				if v, ok := p.parseRate(form, joined, factor); ok && written && v <= maxPlausibleGBps {
					return joined
				}
			}
		}
	}
	return ""
}

func errAmbiguous(line int, number string) error {
	return fmt.Errorf("%w: line %d: %.40q could be one number or two: write numbers with a decimal point and no digit grouping, "+
		"or give each column a name in a header", textio.ErrAmbiguous, line, number)
}

// checkShiftedColumns refuses a table whose numbers were split by its separator. Its rows are then longer than its
// header, like those of a table with an unnamed index, and a number stands in the place of the second node.
func checkShiftedColumns(t *textio.Table, c columns) error {
	if t.Columns[0] != "" || c.value == 0 {
		return nil
	}
	for _, row := range t.Rows {
		a, b := row.Cells[c.a], row.Cells[c.b]
		if a != "" && !t.IsValue(a) && t.IsValue(b) && strings.Count(b, ".") <= 1 {
			return errAmbiguous(row.Line, row.Cells[c.value-1]+string(t.Sep)+row.Cells[c.value])
		}
	}
	return nil
}
