package parse

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// A pair that was measured more than once is judged by its best value. Over several days, that would hide a slowdown,
// so only the latest day counts. Dates that are needed and cannot be read are an error.

// ErrDates means that the latest measurement of a pair cannot be told from an earlier one.
var ErrDates = errors.New("only the latest day of each pair counts, so write dates such as 2026-12-01")

var dateHeader = lazyregexp.New(`(?i)(?:^|[^\pL]|test|run|start|end)(?:date|day|time ?stamp|datetime|datum|fecha|дата)` +
	`(?:$|[^\pL])|日付|日期|날짜`)

// testKey identifies the measurements that repeat each other.
type testKey struct {
	from, to string // in lower case
	rail     int
	variant  string // device and test
}

func (k testKey) reversed() testKey {
	k.from, k.to = k.to, k.from
	return k
}

// datedValue is a measurement with its date as written.
type datedValue struct {
	index int // of the row or sample
	line  int
	key   testKey
	date  string
}

// outdated returns the indexes of the values whose test was repeated on a later day.
func outdated(values []datedValue) (old map[int]bool, err error) {
	repeats := repeatedTests(values)
	if len(repeats) == 0 {
		return nil, nil
	}
	dates := map[string]bool{}
	for _, v := range values {
		dates[v.date] = true
	}
	for _, order := range textio.DateOrders(slices.Collect(maps.Keys(dates))) {
		rows, err := outdatedInOrder(repeats, order)
		if err != nil {
			return nil, err
		}
		if old != nil && !maps.Equal(old, rows) {
			first := repeats[0][0]
			return nil, fmt.Errorf("line %d: ambiguous dates such as %q (day, month or year first): %w", first.line, first.date, ErrDates)
		}
		old = rows
	}
	return old, nil
}

// repeatedTests groups the values by test, and returns the groups with different or lost dates. As in inferDirection, the order of
// two nodes matters only if nearly all pairs appear in both.
func repeatedTests(values []datedValue) (groups [][]datedValue) {
	keys, twice := map[testKey]bool{}, 0
	for _, v := range values {
		if !keys[v.key] {
			twice += 2 * stats.Bit(keys[v.key.reversed()])
			keys[v.key] = true
		}
	}
	at := map[testKey]int{}
	for _, v := range values {
		if !inBothOrders(twice, len(keys)) && v.key.from > v.key.to {
			v.key = v.key.reversed()
		}
		i, ok := at[v.key]
		if !ok {
			i, at[v.key], groups = len(groups), len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], v)
	}
	anyDate := slices.ContainsFunc(values, func(v datedValue) bool { return v.date != "" })
	return slices.DeleteFunc(groups, func(g []datedValue) bool {
		// Merged cells are saved empty, and the cells of a narrow column as ####.
		lost := len(g) > 1 && anyDate && strings.Trim(g[0].date, "#") == "" && !isOneRun(g)
		return !lost && !slices.ContainsFunc(g, func(v datedValue) bool { return v.date != g[0].date })
	})
}

// isOneRun reports whether values are in consecutive rows, as the sizes of one test are.
func isOneRun(values []datedValue) bool {
	return values[len(values)-1].index-values[0].index == len(values)-1
}

func outdatedInOrder(repeats [][]datedValue, order textio.DateOrder) (map[int]bool, error) {
	old, days := map[int]bool{}, map[string]textio.Day{}
	for _, group := range repeats {
		var latest textio.Day
		for _, v := range group {
			day, ok := days[v.date]
			if !ok {
				if day, ok = textio.ParseDay(v.date, order); !ok {
					return nil, unreadableDate(v)
				}
				days[v.date] = day
			}
			latest = max(latest, day)
		}
		for _, v := range group {
			if days[v.date] < latest {
				old[v.index] = true
			}
		}
	}
	return old, nil
}

func unreadableDate(v datedValue) error {
	switch {
	case v.date == "":
		return fmt.Errorf("line %d: no date: %w", v.line, ErrDates)
	case textio.IsDate(v.date):
		return fmt.Errorf("line %d: %.40q has day and month in another order than other dates: %w", v.line, v.date, ErrDates)
	}
	return fmt.Errorf("line %d: %.40q is not a date with day, month and year: %w", v.line, v.date, ErrDates)
}

// dateColumns returns the columns that are named as dates, and then those that hold dates under any other name.
func dateColumns(t *textio.Table) []int {
	var named, others []int
	for i, name := range t.Columns {
		switch {
		case baselineColumn.MatchString(normalizeHeader(name)):
		case dateHeader.MatchString(name):
			named = append(named, i)
		case holdsDates(t, i):
			others = append(others, i)
		}
	}
	return append(named, others...)
}

var (
	version    = lazyregexp.New(`^(?:\d\.\d+\.\d\d?|\d+\.\d\.\d\d?)$`)
	timeHeader = lazyregexp.New(`(?i)^(?:time|ts|when|epoch|unix.?time|start(?:ed)?|end(?:ed)?|finished)$`)
)

// holdsDates reports whether most of the first cells of a column are dates. A serial number is not enough, since a time in
// µs looks the same.
func holdsDates(t *textio.Table, column int) bool {
	const enough, minStamp = 16, 20000101
	cells, dates := 0, 0
	for i := 0; i < len(t.Rows) && cells < enough; i++ {
		c := t.Rows[i].Cells[column]
		cells += stats.Bit(c != "")
		if v, isNumber := t.Number(c); isNumber {
			_, ok := textio.ParseDay(c, textio.YearFirst)
			dates += stats.Bit(ok && v >= minStamp && timeHeader.MatchString(t.Columns[column]))
		} else {
			dates += stats.Bit(textio.IsDate(c) && !version.MatchString(c))
		}
	}
	return 2*dates > cells
}

// outdatedRows returns the rows whose test was repeated on a later day. All columns of dates that tell must agree.
func (p *textParser) outdatedRows(t *textio.Table, c columns, ends []entry) (old map[int]bool, failed error) {
	first := ""
	for _, column := range dateColumns(t) {
		var values []datedValue
		for i, row := range t.Rows {
			if v := ends[i]; v.from != "" && v.to != "" {
				key := testKey{strings.ToLower(v.from), strings.ToLower(v.to), v.rail, cell(row, c.rail) + "\n" + c.test(t, row)}
				values = append(values, datedValue{i, row.Line, key, row.Cells[column]})
			}
		}
		name := cmp.Or(t.Columns[column], strconv.Itoa(column+1))
		rows, err := outdated(values)
		switch {
		case err != nil:
			failed = cmp.Or(failed, fmt.Errorf("the column %s, %w", name, err))
		case len(old) == 0:
			old, first = rows, name
		case len(rows) > 0 && !maps.Equal(old, rows):
			return nil, fmt.Errorf("the columns %s and %s differ in which test is the latest; remove one: %w", first, name, ErrDates)
		}
	}
	if len(old) == 0 {
		return nil, failed
	}
	p.noteOutdated(len(old))
	return old, nil
}

// isDateHeading reports whether a row has only one cell, and a date in it.
func isDateHeading(row textio.Row) bool {
	filled := 0
	for _, c := range row.Cells {
		filled += stats.Bit(c != "")
	}
	if filled != 1 {
		return false
	}
	date, _ := textio.CutDate(strings.Join(row.Cells, ""))
	return date != ""
}

func (p *textParser) noteOutdated(rows int) {
	p.notes = append(p.notes, fmt.Sprintf("skipped %d rows from earlier days: only the latest day of each pair is used", rows))
}

// joinDated joins the parts of a table with dates that a heading, a remark or a repeated header has split, so that
// their days are compared.
func joinDated(tables []textio.Table) (joined []textio.Table) {
	for _, t := range tables {
		if n := len(joined); n > 0 && continues(&joined[n-1], &t) {
			first := &joined[n-1]
			first.Above, first.Rows = append(first.Above, t.Above...), append(first.Rows, t.Rows...)
			continue
		}
		joined = append(joined, t)
	}
	return joined
}

// continues reports whether next has more rows of first, a table with dates.
func continues(first, next *textio.Table) bool {
	if !first.HasHeader || first.IsMatrix || next.IsMatrix || len(next.Columns) != len(first.Columns) ||
		next.HasHeader && !slices.Equal(next.Columns, first.Columns) ||
		slices.ContainsFunc(next.Above, func(l textio.Row) bool {
			return railLine.MatchString(l.Cells[0]) || unitWord.MatchString(l.Cells[0])
		}) {
		return false
	}
	return slices.ContainsFunc(dateColumns(first), func(column int) bool {
		return next.HasHeader || slices.ContainsFunc(next.Rows, func(row textio.Row) bool {
			_, isNumber := textio.ParseDay(row.Cells[column], textio.YearFirst)
			return isNumber || textio.IsDate(row.Cells[column])
		})
	})
}

// dateMark is a date in a line or a heading. It applies to the samples from first onward, until the next mark.
type dateMark struct {
	first, line int
	date        string
}

// markDate marks what follows with the date in line n, which is outside of tables with a header, or in the comments above it.
// It reports whether line n has a date.
func (p *textParser) markDate(n int) (found bool) {
	if p.gpus || n < 1 {
		return false
	}
	first := n
	for first > p.lastMarked+1 && (p.lines[first-2] == "" || strings.HasPrefix(p.lines[first-2], "#")) {
		first--
	}
	p.lastMarked = n
	for i := first; i <= n; i++ {
		body, _, _ := strings.Cut(strings.TrimLeft(p.rawLines[i-1], "# "), "#") // a date in a remark is not that of the value
		date, _ := textio.CutDate(body)
		if found = date != ""; !found {
			continue
		}
		p.table("").addDate(i, date)
	}
	return found
}

// addDate sets the date of the samples that follow.
func (t *draft) addDate(line int, date string) {
	if len(t.dates) == 0 || t.dates[len(t.dates)-1].date != date {
		t.dates = append(t.dates, dateMark{len(t.Bandwidth), line, date})
	}
}

// dropOutdated removes the samples that were repeated under a later date mark.
func (p *textParser) dropOutdated(t *draft) error {
	if len(t.dates) < 2 {
		return nil
	}
	var values []datedValue
	for k, mark := range t.dates {
		end := len(t.Bandwidth)
		if k+1 < len(t.dates) {
			end = t.dates[k+1].first
		}
		for i := mark.first; i < end; i++ {
			s := &t.Bandwidth[i]
			values = append(values, datedValue{i, mark.line, testKey{from: t.Nodes[s.A], to: t.Nodes[s.B], rail: s.Rail}, mark.date})
		}
	}
	old, err := outdated(values)
	if len(old) == 0 {
		return err
	}
	for i := range old {
		t.Bandwidth[i].Value = 0
	}
	t.Bandwidth = slices.DeleteFunc(t.Bandwidth, func(s pairs.Sample) bool { return s.Value == 0 })
	p.noteOutdated(len(old))
	return nil
}

// hiddenValues returns a note if the best value of a pair hides a much slower one, which may be the current one. If that
// applies to half of the repeated pairs of a port, its node is unsteady.
func (t *draft) hiddenValues() (notes []string) {
	repeated, hidden := make([]int, len(t.Nodes)*t.Rails), make([]int, len(t.Nodes)*t.Rails)
	var slow, fast *pairs.Sample // of the pair that differs most
	n := 0
	for _, direction := range []pairs.Direction{pairs.OneWay, pairs.Both} {
		order := t.SortedIndexes(direction)
		for from, to := 0, 0; from < len(order); from = to {
			low, high := &t.Bandwidth[order[from]], &t.Bandwidth[order[from]]
			for ; to < len(order) && samePair(low, &t.Bandwidth[order[to]]); to++ {
				if s := &t.Bandwidth[order[to]]; s.Value < low.Value {
					low = s
				} else if s.Value > high.Value {
					high = s
				}
			}
			hides := low.Value < straggler.SinglePair.Limit(high.Value)
			for _, node := range []int{low.A, low.B} {
				repeated[node*t.Rails+low.Rail] += stats.Bit(to-from > 1)
				hidden[node*t.Rails+low.Rail] += stats.Bit(hides)
			}
			if !hides {
				continue
			}
			if n++; slow == nil || low.Value/high.Value < slow.Value/fast.Value {
				slow, fast = low, high
			}
		}
	}
	if n == 0 {
		return nil
	}
	partners := 2 // one partner may be the slow end
	if !t.Undirected {
		partners++ // it counts in both directions
	}
	for port, k := range hidden {
		if k >= partners && 2*k >= repeated[port] {
			t.Unsteady = append(t.Unsteady, t.Nodes[port/t.Rails])
		}
	}
	t.Unsteady = slices.Compact(t.Unsteady)
	return []string{fmt.Sprintf("of repeated tests the best counts, which hides a much slower value of %s, such as "+
		"%s with %s (%.4g and %.4g GB/s); remove the results that are out of date",
		textfmt.Count(n, "pair"), t.Nodes[slow.A], t.Nodes[slow.B], fast.Value, math.Round(100*slow.Value)/100)}
}

func samePair(a, b *pairs.Sample) bool {
	return a.Rail == b.Rail && (a.A == b.A && a.B == b.B || a.Direction == pairs.Both && a.A == b.B && a.B == b.A)
}
