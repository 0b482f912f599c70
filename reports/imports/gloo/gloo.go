// Package gloo parses the tables of gloo's benchmark, in both of their layouts.
package gloo

import (
	"bytes"
	"math"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/imports/parser"
	"busbw/reports/imports/token"
	"busbw/reports/record"
)

// table is the output of one run.
type table struct {
	sink      *parser.Sink
	line      int
	algorithm string
	processes int64
	columns   []string
	toSecond  float64 // seconds per unit of the time columns
	rows      [][]token.Number
	ended     bool // the closing rule was printed
}

var (
	columnPattern = lazyregexp.New(`size \(B\)|elements|min \([un]s\)|p50 \([un]s\)|p99 \([un]s\)|max \([un]s\)|avg \(GB/s\)` +
		`|bandwidth \(GB/s\)|samples|iterations`)
	titlePattern = lazyregexp.New(`^(?:Algorithm:\s+)?((?i:cuda_)?(?i:allreduce|new_allreduce|allgather|allgatherv|broadcast` +
		`|reduce|reduce_scatter` +
		`|alltoall|barrier|gather|scatter|sendrecv|pairwise_exchange)(?i:_\w{1,40})?)$`)
	processesPattern = lazyregexp.New(`processes=(\d{1,7})`)
)

// maxTitle is longer than any line that titlePattern matches.
const maxTitle = 100

type reader struct {
	*parser.Stream
}

// NewReader returns a reader for the output of gloo's benchmark.
func NewReader(s *parser.Stream) parser.Reader { return &reader{Stream: s} }

func (s *reader) Line(t []byte) bool {
	switch {
	case t[0] > '9' && bytes.Contains(t, []byte("elements")) && bytes.Contains(t, []byte("p50 (")):
		s.begin().parseHeader(t)
		return true
	case bytes.HasPrefix(t, []byte("Options:")) && processesPattern.Match(t):
		s.begin().processes, _ = token.Int(processesPattern.FindSubmatch(t)[1])
		return true
	case len(t) <= maxTitle && t[0]|0x20 >= 'a' && t[0]|0x20 <= 's' && titlePattern.Match(t):
		s.begin().algorithm = strings.ToLower(string(titlePattern.FindSubmatch(t)[1]))
		return true
	}
	g, ok := s.Test().(*table)
	if !ok {
		return false
	}
	if bytes.HasPrefix(t, []byte("=====")) {
		g.ended = g.ended || len(g.rows) > 0
		return true
	}
	return t[0] >= '0' && t[0] <= '9' && g.parseRow(s.Fields(t))
}

// begin returns the table whose heading is being read, or begins a new one.
func (s *reader) begin() *table {
	g, ok := s.Test().(*table)
	if !ok || len(g.columns) > 0 {
		g = &table{sink: s.Sink, line: s.LineNo}
		s.Begin(g)
	}
	return g
}

func (g *table) parseHeader(t []byte) {
	g.toSecond = 1e-6
	if bytes.Contains(t, []byte("(ns)")) {
		g.toSecond = 1e-9
	}
	for _, c := range columnPattern.FindAll(t, 20) {
		name, _, _ := strings.Cut(string(c), " ")
		g.columns = append(g.columns, name)
	}
}

// parseRow keeps the tokens if they are a row, and reports whether they are.
func (g *table) parseRow(f [][]byte) bool {
	if len(f) != len(g.columns) {
		return false
	}
	row := make([]token.Number, len(f))
	for i, tok := range f {
		n, ok := token.Parse(tok)
		if !ok {
			return false
		}
		row[i] = n
	}
	g.sink.KeepRow(&g.rows, row)
	return true
}

// operations maps prefixes of gloo's algorithm names to busbw's operations. The first match counts.
var operations = []struct{ prefix, op string }{
	{"allreduce", "all_reduce"}, {"new_allreduce", "all_reduce"}, {"allgather", "all_gather"}, {"broadcast", "broadcast"},
	{"reduce_scatter", "reduce_scatter"}, {"reduce", "reduce"}, {"alltoall", "alltoall"}, {"gather", "gather"},
	{"scatter", "scatter"}, {"sendrecv", "sendrecv"},
}

// Finish emits the run and its records.
func (g *table) Finish() {
	s := g.sink
	if len(g.columns) == 0 {
		return
	}
	s.Release(len(g.rows))
	w := parser.TestRun{Run: s.NextRunName(), Tool: "gloo benchmark", Rows: len(g.rows), Line: g.line, Groups: 1, Beside: 1,
		State: parser.Complete}
	name := strings.TrimPrefix(g.algorithm, "cuda_")
	for _, o := range operations {
		if strings.HasPrefix(name, o.prefix) {
			w.Op, w.OpFrom = o.op, parser.Named
			break
		}
	}
	if g.processes > 0 {
		w.Ranks, w.RanksFrom = [2]int{int(g.processes), int(g.processes)}, parser.Listed
	}
	base := record.Result{Run: w.Run, Op: w.Op, Algorithm: name, Engine: record.GlooEngine,
		Memory: record.MemoryHost, Dtype: "float", Ranks: w.Ranks[0], Groups: 1,
		Mode: record.Pipelined, Aggregate: 1, Source: record.ImportedSource + "gloo benchmark"}
	if w.Op == "" {
		base.Op = record.UnknownOp
		w.Notes = append(w.Notes, "the text does not name the operation")
	}
	if strings.HasPrefix(g.algorithm, "cuda_") {
		base.Memory = "cuda"
	}
	switch {
	case len(g.rows) == 0 && s.HasUnreadRows:
		w.State = parser.Unreadable
	case len(g.rows) == 0:
		w.Fail(parser.Hang, parser.FirstSizeHung, "")
		base.Error, base.Stated = w.Error, &record.Stated{}
		s.Emit(g.line, &base)
	case !g.ended:
		w.State = parser.NoSummary
	}
	singleSample := 0
	for _, row := range g.rows {
		r := g.result(base, row)
		if r.Stated.Iterations == 1 {
			singleSample++
		}
		s.Emit(g.line, &r)
	}
	if singleSample > 0 {
		w.Notef("%d row%s with one sample: min, p50, p99 and max are equal, so the noise is unknown",
			singleSample, textfmt.Plural(singleSample))
	}
	if n := len(g.rows); n > 0 && !g.ended {
		w.Notef("the last size is %.0f elements and the table has no closing line: unless the test stopped there, the next size "+
			"never completed",
			g.get(g.rows[n-1], "elements").Value)
	}
	s.AddRun(w)
}

func (g *table) get(row []token.Number, column string) token.Number {
	for i, c := range g.columns {
		if c == column && i < len(row) {
			return row[i]
		}
	}
	return token.Number{}
}

func (g *table) result(base record.Result, row []token.Number) record.Result {
	r := base
	r.Stated = &record.Stated{Time: record.StatedMedian}
	time := func(column string) *float64 {
		n := g.get(row, column)
		if !n.OK {
			return nil
		}
		return new(n.Seconds(g.toSecond * 1e6))
	}
	elements := math.Min(g.get(row, "elements").Value, 1<<48)
	r.Count, r.Bytes = int64(elements), int64(elements)*4
	if size := g.get(row, "size"); size.OK {
		r.Bytes = int64(math.Min(size.Value, 1<<50))
	}
	r.Stated.Min, r.Stated.P50, r.Stated.P99, r.Stated.Max = time("min"), time("p50"), time("p99"), time("max")
	if r.Stated.P50 != nil {
		r.Seconds = []float64{*r.Stated.P50}
	}
	for _, c := range []string{"avg", "bandwidth"} { // gloo's GB is 2^30 bytes
		if n := g.get(row, c); n.OK && n.Value > 0 {
			r.Stated.Algbw = new(n.Value * 1.073741824)
		}
	}
	for _, c := range []string{"samples", "iterations"} {
		if n := g.get(row, c); n.OK {
			r.Stated.Iterations = int64(math.Min(n.Value, 1<<50))
		}
	}
	return r
}
