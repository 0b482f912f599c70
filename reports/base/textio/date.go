package textio

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/reports/base/lazyregexp"
)

// DateOrder is the order of the numbers in a date. A single date such as 01/02/26 does not show it.
type DateOrder int

// The orders of dates. They matter only to dates of three numbers that do not begin with a year of four digits.
const (
	DayFirst DateOrder = iota
	MonthFirst
	YearFirst
)

// Day is a date, in days since 1970.
type Day int32

const (
	secondsPerDay = 24 * 60 * 60
	serialOf1970  = 25569 // spreadsheets count days from 1899-12-30
	// Numbers are dates only in these years. Others are versions, ports or measurements.
	firstYear, lastYear = 2000, 2099
)

var (
	clock       = lazyregexp.New(`(?i)T?\d{1,2}:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[ap]\.?m\b\.?)?(?: ?(?:Z|[+-]\d\d:?(?:\d\d)?)(?: |$))?`)
	compactDate = lazyregexp.New(`^(20\d\d)(\d\d)(\d\d)(?:[T_ -]?\d{4}(?:\d\d)?Z?|\.0+)?$`)
	numericDate = lazyregexp.New(`(?:^|[^\w./-])(\d{4}|\d\d?) ?([-/.年년]) ?(\d\d?) ?([-/.月월]) ?(\d{4}|\d\d?)` +
		`(?:$|[^\w./-]|[T_]|\.(?:\D|$))`)
	datePart = lazyregexp.New(`\d+|\pL+`)
	// dateInLine is stricter than a cell's syntax, since a line also has versions, addresses and switch ports.
	dateInLine = lazyregexp.New(`(?:^|[^\w./-])(20\d\d[-/.]\d\d?[-/.]\d\d?|\d\d?[-/.]\d\d?[-/.]20\d\d|\d\d?/\d\d?/[2-9]\d` +
		`|\d\d\.\d\d\.[2-9]\d` +
		`|\d\d?\.?[ -]\pL{3,9}\.?[ -]20\d\d|\d\d?-\pL{3}-\d\d|\pL{3,9}\.? +\d\d?,? (?:[\d:]{8} (?:[A-Z]+ )?)?20\d\d)` +
		`(?:[T_ ]\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?:Z|[+-]\d\d:\d\d| [AP]M\b)?)?(?:$|[^\w./-])`)
)

// ParseDay parses a date as spreadsheets and scripts write it: in numbers, with the name of a month, as a spreadsheet's
// serial number, or as Unix time. It ignores a time of day and its zone.
func ParseDay(cell string, order DateOrder) (day Day, ok bool) {
	const maxBytes = 80
	if len(cell) > maxBytes {
		return 0, false
	}
	cell = strings.Trim(cell, `'"= `)
	if m := compactDate.FindStringSubmatch(cell); m != nil {
		return dayOf(m[1], m[2], m[3])
	}
	if v, err := strconv.ParseFloat(strings.Replace(cell, ",", ".", 1), 64); err == nil {
		return dayOfNumber(v)
	}
	cell = clock.ReplaceAllString(cell, " ")
	m := numericDate.FindStringSubmatch(cell)
	switch {
	case m == nil:
		return dayWithMonthName(cell)
	case len(m[1]) == 4 || m[2] != m[4] && len(m[2]) > 1:
		return dayOf(m[1], m[3], m[5])
	case m[2] != m[4]:
		return 0, false
	case order == YearFirst:
		return dayOf(m[1], m[3], m[5])
	case order == MonthFirst:
		return dayOf(m[5], m[1], m[3])
	}
	return dayOf(m[5], m[3], m[1])
}

// DateOrders returns the orders in which the most cells of a column are dates, less those that custom rules out.
func DateOrders(cells []string) (orders []DateOrder) {
	most := 0
	for _, order := range []DateOrder{DayFirst, MonthFirst, YearFirst} {
		n := 0
		for _, c := range cells {
			if _, ok := ParseDay(c, order); ok {
				n++
			}
		}
		if n > most {
			most, orders = n, nil
		}
		if n == most {
			orders = append(orders, order)
		}
	}
	dots, last := true, map[string]bool{}
	for _, c := range cells {
		if m := numericDate.FindStringSubmatch(c); m != nil && len(m[1]) < 4 {
			dots, last[m[5]] = dots && m[2] == ".", true
		}
	}
	switch {
	case dots && orders[0] == DayFirst: // 01.02.2026 is in February wherever it is written so
		return orders[:1]
	case len(last) == 1 && len(orders) > 1: // the number that never changes is the year
		return slices.DeleteFunc(orders, func(o DateOrder) bool { return o == YearFirst })
	}
	return orders
}

// CutDate returns the first date in a line, or "", and the line without it and its time of day.
func CutDate(line string) (date, rest string) {
	m := dateInLine.FindStringSubmatch(line)
	if m == nil || !IsDate(m[1]) {
		return "", line
	}
	return m[1], strings.Replace(line, m[0], " ", 1)
}

// IsDate reports whether a cell is a date in some order. A bare number is not, though ParseDay may accept it.
func IsDate(cell string) bool {
	if _, err := strconv.ParseFloat(strings.Replace(cell, ",", ".", 1), 64); err == nil || !strings.ContainsAny(cell, "0123456789") {
		return false
	}
	return slices.ContainsFunc([]DateOrder{DayFirst, MonthFirst, YearFirst}, func(order DateOrder) bool {
		_, ok := ParseDay(cell, order)
		return ok
	})
}

func dayOf(year, month, day string) (Day, bool) {
	y, _ := strconv.Atoi(year) // all are digits
	m, _ := strconv.Atoi(month)
	d, _ := strconv.Atoi(day)
	if len(year) == 2 {
		y += firstYear
	}
	t := time.Date(y, time.Month(m), d, 0, 0, 0, 0, time.UTC)
	return Day(t.Unix() / secondsPerDay), y >= firstYear && y <= lastYear && int(t.Month()) == m && t.Day() == d
}

// dayOfNumber parses a serial number, or Unix time in s, ms, µs or ns. Their ranges do not overlap.
func dayOfNumber(v float64) (Day, bool) {
	first, _ := dayOf(strconv.Itoa(firstYear), "1", "1")
	last, _ := dayOf(strconv.Itoa(lastYear), "12", "31")
	unix := v / secondsPerDay
	for _, days := range []float64{v - serialOf1970, unix, unix / 1e3, unix / 1e6, unix / 1e9} {
		if days >= float64(first) && days < float64(last+1) {
			return Day(days), true
		}
	}
	return 0, false
}

// dayWithMonthName parses 22-Nov-26, "Sunday, November 22, 2026", "22 de noviembre de 2026" and the like.
func dayWithMonthName(cell string) (Day, bool) {
	var numbers []string
	month := 0
	for _, match := range datePart.FindAllStringSubmatch(strings.ToLower(cell), -1) {
		if part := match[0]; isDigit(part[0]) {
			numbers = append(numbers, part)
		} else if m := monthOf(part); m > 0 {
			month = m // the last one: a weekday comes first, and Tuesday is "mar" in three languages
		}
	}
	if len(numbers) != 2 || month == 0 {
		return 0, false
	}
	if len(numbers[0]) == 4 {
		slices.Reverse(numbers)
	}
	return dayOf(numbers[1], strconv.Itoa(month), numbers[0])
}

// monthOf returns the month that a word names or abbreviates in English, German, French, Spanish, Italian, Portuguese, Dutch
// or Russian, or 0.
func monthOf(word string) (month int) {
	if len(word) < 3 {
		return 0
	}
	for i, names := range [...]string{
		" january januari janvier enero gennaio janeiro jänner январь января",
		" february februari février febrero febbraio fevereiro февраль февраля",
		" march märz mrz mars marzo março maart mrt марта",
		" april avril abril aprile апрель апреля",
		" may mai mayo maggio maio mei май мая",
		" june juni juin junio giugno junho июнь июня",
		" july juli juillet julio luglio julho июль июля",
		" augustus août agosto августа",
		" september septembre septiembre settembre setembro сентябрь сентября",
		" october oktober octobre octubre ottobre outubro октябрь октября",
		" november novembre noviembre novembro ноябрь ноября",
		" december dezember décembre diciembre dicembre dezembro декабрь декабря",
	} {
		if !strings.Contains(names, " "+word) {
			continue
		}
		if month > 0 {
			return 0 // "jui"
		}
		month = i + 1
	}
	return month
}
