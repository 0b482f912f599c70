package parse

import (
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textio"
)

// Scripts and spreadsheets add totals to their pairs. Those have the form of a pair: two words and a number.

var (
	summaryHeading = lazyregexp.New(`(?i)^\W*(?:\pL+ ){0,3}(?:summary|statistics|stats|totals)\W*$`)
	totalWord      = lazyregexp.New(`(?i)^(?:average|avg|mean|median|min|minimum|max|maximum|sum|(?:sub)?totals?|overall|std|stdd?ev` +
		`|summe|gesamt(?:ergebnis)?|mittelwert|moyenne|promedio|итого):?$`)
	partWord  = lazyregexp.New(`(?i)^(?:link|lane|port|gpu|rank|run|iteration) \d+$`)
	labelWord = lazyregexp.New(`(?i)^(?:count|number|good|bad|slow(?:est)?|fast(?:est)?|best|worst|lowest|highest|passed|failed|threshold` +
		`|expected|pairs|nodes|hosts|tests|elapsed|duration)$`)
)

func hasDigit(s string) bool { return strings.ContainsAny(s, "0123456789") }

// isSummaryLine reports whether a line that begins with the words a and b is about all pairs, such as "Bad pairs: 2".
func (p *textParser) isSummaryLine(text, a, b string) bool {
	t, labeled := p.table(""), strings.ContainsAny(text, ":=")
	newWords := p.numbered && !hasDigit(a+b) && !t.knows(a) && !t.knows(b)
	switch {
	case t.looksLikeNodes(a, b):
		return false
	case totalWord.MatchString(a) || totalWord.MatchString(b), p.inSummary && len(t.Bandwidth) > 0:
		return true
	case labeled && partWord.MatchString(a+" "+b):
		return true
	case labelWord.MatchString(a) || labelWord.MatchString(b):
		return labeled || newWords
	}
	return labeled && newWords
}

// hasNumberedPair reports whether one of the first lines names two nodes of a numbered series.
func hasNumberedPair(lines []string) bool {
	return slices.ContainsFunc(lines[:min(len(lines), maxProseLines)], func(l string) bool { return pairInLine(l) != "" })
}

// dropTotals removes the rows of a table that hold totals or no more than a heading.
func (p *textParser) dropTotals(t *textio.Table, c columns) {
	t.Rows = slices.DeleteFunc(t.Rows, func(row textio.Row) bool {
		if c.a >= 0 && c.b >= 0 && isDateHeading(row) {
			return false
		}
		a, b := cell(row, c.a), cell(row, c.b)
		total := isTotal(a) || isTotal(b)
		if c.a < 0 || c.b < 0 {
			total = isTotal(cell(row, c.pair)) ||
				!hasName(t, row, c) && (slices.ContainsFunc(row.Cells, isTotal) || cell(row, c.value) == "")
		} else if a == "" && b == "" {
			total = true
		}
		if total && cell(row, c.value) != "" {
			p.skipLine(row.Line, strings.Join(row.Cells, " "), "a total, not a pair")
		}
		return total
	})
}

// isTotal reports whether a cell begins or ends with a word of a summary: "Grand total", "gpu01 Average".
func isTotal(cell string) bool {
	first, _, _ := strings.Cut(cell, " ")
	if first == cell && hasDigit(cell) {
		return false
	}
	last := cell[strings.LastIndexByte(cell, ' ')+1:]
	return totalWord.MatchString(first) || totalWord.MatchString(last)
}

// hasName reports whether a row has a cell that may name nodes.
func hasName(t *textio.Table, row textio.Row, c columns) bool {
	words := 0
	for _, text := range row.Cells {
		if text != "" && !t.IsValue(text) && !isTotal(text) {
			words++
		}
	}
	return words > 1 || cell(row, c.pair) != ""
}
