package fmtutil

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// EscapeCSV prefixes an apostrophe to a cell that a spreadsheet would evaluate as a formula. Numbers are unchanged.
func EscapeCSV(s string) string {
	first, _ := utf8.DecodeRuneInString(strings.TrimLeft(s, " \t\r\n"))
	if !strings.ContainsRune("=+-@＝＋－＠", first) || s == "" {
		return s
	}
	if _, err := strconv.ParseFloat(s, 64); err == nil {
		return s
	}
	return "'" + s
}

// CSVOptional formats v, or returns "" unless ok.
func CSVOptional(v float64, ok bool) string {
	if !ok {
		return ""
	}
	return CSVFloat(&v)
}

// CSVBound formats one end of an interval, or returns "" if it is nil.
func CSVBound(interval *[2]float64, i int) string {
	if interval == nil {
		return ""
	}
	return CSVFloat(&interval[i])
}

// CSVFloat returns the shortest text that parses to *v, or "" if v is nil.
func CSVFloat(v *float64) string {
	if v == nil {
		return ""
	}
	return strconv.FormatFloat(*v, 'g', -1, 64)
}

// CSVCount formats a count. It returns "" for 0, which means unknown.
func CSVCount[T int | int64](n T) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatInt(int64(n), 10)
}

// CSVInt formats *v, or returns "" if v is nil.
func CSVInt[T int | int64](v *T) string {
	if v == nil {
		return ""
	}
	return strconv.FormatInt(int64(*v), 10)
}
