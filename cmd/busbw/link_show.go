package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/terminal"
)

// linkScreen prints a row for each link test as soon as it is measured.
type linkScreen struct {
	out   io.Writer
	live  bool
	gbits bool   // bandwidths are in Gb/s
	op    string // of the previous row; a new operation gets a heading
}

// linkColumn is a column of a linkScreen.
type linkColumn struct {
	head     string
	width    int // including the space before it
	minWidth int // narrower terminals omit the column
	cell     func(r *record.Result, s *stats.Stats) string
}

func linkColumns(latency, gbits bool) []linkColumn {
	p := func(share float64) func(*record.Result, *stats.Stats) string {
		return func(r *record.Result, _ *stats.Stats) string {
			if v, ok := stats.Percentile(r.Seconds, share); ok {
				return textfmt.Time(v)
			}
			return textfmt.None
		}
	}
	interval := linkColumn{"95% CI", 8, 0, func(_ *record.Result, s *stats.Stats) string {
		if s.Interval == nil || s.Median <= 0 {
			return textfmt.None
		}
		return textfmt.Percent(max(s.Interval[1]-s.Median, s.Median-s.Interval[0]) / s.Median)
	}}
	if latency {
		return []linkColumn{
			{"MIN", 11, 100, func(_ *record.Result, s *stats.Stats) string { return textfmt.Time(s.Min) }},
			{"MEDIAN", 11, 0, func(_ *record.Result, s *stats.Stats) string { return textfmt.Time(s.Median) }},
			interval, {"P99", 11, 0, p(0.99)}, {"P99.9", 11, 100, p(0.999)},
			{"MAX", 11, 0, func(_ *record.Result, s *stats.Stats) string { return textfmt.Time(s.Max) }},
		}
	}
	rate := func(r *record.Result, s *stats.Stats) float64 { return float64(r.Bytes) / s.Median / 1e9 }
	unit, scale := "GB/s", 1.0
	if gbits {
		unit, scale = "Gb/s", 8
	}
	return []linkColumn{
		{unit, 9, 0, func(r *record.Result, s *stats.Stats) string { return textfmt.Rate(scale * rate(r, s)) }},
		interval,
		{"SHARE", 8, 0, func(r *record.Result, s *stats.Stats) string {
			if r.Limit == nil || r.Limit.GBps <= 0 {
				return textfmt.None
			}
			return textfmt.Percent(rate(r, s) / r.Ceiling().GBps)
		}},
		{"MESSAGES/s", 12, 0, func(_ *record.Result, s *stats.Stats) string { return textfmt.Rate(1e-6/s.Median) + " M" }},
	}
}

func (s *linkScreen) row(r record.Result) {
	if !s.live {
		return
	}
	term := terminal.For(s.out)
	columns := slices.DeleteFunc(linkColumns(strings.HasSuffix(r.Op, naming.Latency), s.gbits),
		func(c linkColumn) bool { return c.minWidth > term.Width })
	room := term.Width - 10
	for _, c := range columns {
		room -= c.width
	}
	room = min(room, 48)
	st, _ := stats.Describe(r.Seconds)
	line := func(pair, size string, cell func(linkColumn) string) {
		text := fmt.Sprintf("%-*s%10s", room, terminal.Shorten(term.Text(pair), room), size)
		for _, c := range columns {
			text += fmt.Sprintf("%*s", c.width, term.Text(cell(c)))
		}
		fmt.Fprintln(s.out, text)
	}
	if r.Op != s.op {
		s.op = r.Op
		queuePairs := r.Config["queue_pairs"] + " queue pair"
		if r.Config["queue_pairs"] != "1" {
			queuePairs += "s"
		}
		head := fmt.Sprintf("%s, %s, depth %s", r.Op, queuePairs, r.Config["depth"])
		if r.InGPU() {
			head += ", GPU memory"
		}
		if r.Limit != nil {
			head += fmt.Sprintf("; SHARE is of the ceiling: %s (%s)", r.Ceiling(), r.Limit.How)
		}
		fmt.Fprintln(s.out)
		terminal.Notice(s.out, head)
		for _, n := range r.Notes {
			terminal.Notice(s.out, "  "+n)
		}
		line("PAIR", "SIZE", func(c linkColumn) string { return c.head })
	}
	pair := textfmt.Printable(strings.Join(r.Hosts, " - "))
	line(pair, textfmt.Size(r.Bytes), func(c linkColumn) string { return c.cell(&r, &st) })
	if r.HasWrongData() {
		terminal.Notice(s.out, fmt.Sprintf("  WRONG data: %d bytes differ", *r.Wrong))
	}
}
