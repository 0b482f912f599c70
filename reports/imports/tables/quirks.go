package tables

import (
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/imports/nccltests"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
)

// This file serves one odd kind of input: a table of times that somebody typed into a bug report of gloo.
// Do not add more: refuse such input clearly instead.

// handwritten is a table that a person typed: a column of sizes, and a column of times with units for each variant.
type handwritten struct {
	sink    *parser.Sink
	line    int
	columns []string
	sizes   []int64
	times   [][]float64 // seconds, by row and column
}

var (
	sizePattern = lazyregexp.New(`(?i)^(\d{1,9}(?:\.\d{1,3})?)\s?(b|k|m|g|kb|mb|gb|kib|mib|gib)\b`)
	timePattern = lazyregexp.New(`(\d{1,9}(?:\.\d{1,9})?)\s?(ns|us|µs|ms|s)\b`)
)

type handwrittenReader struct{ *parser.Stream }

// NewHandwrittenReader returns a reader for tables such as "size gloo mpi" above "64K 20us 1.2ms".
func NewHandwrittenReader(s *parser.Stream) parser.Reader { return handwrittenReader{s} }

func (s handwrittenReader) Line(t []byte) bool {
	if len(t) > 300 {
		return false
	}
	if (t[0] == 's' || t[0] == 'S') && len(t) > 5 && strings.EqualFold(string(t[:4]), "size") {
		f := strings.Fields(strings.ReplaceAll(string(t), "|", " "))
		if !strings.EqualFold(f[0], "size") || len(f) < 2 || len(f) > 9 || nccltests.IsColumnName(f[1]) ||
			strings.Contains(string(t), ":") {
			return false
		}
		s.Begin(&handwritten{sink: s.Sink, line: s.LineNo, columns: f[1:]})
		return true
	}
	p, ok := s.Test().(*handwritten)
	if !ok || t[0] < '0' || t[0] > '9' || len(p.sizes) == parser.MaxRows {
		return false
	}
	m := sizePattern.FindSubmatch(t)
	if m == nil {
		return false
	}
	var times []float64
	for _, d := range timePattern.FindAllSubmatch(t[len(m[0]):], 10) {
		v, err := strconv.ParseFloat(string(d[1]), 64)
		if err != nil {
			return false
		}
		times = append(times, v*secondsPer[string(d[2])])
	}
	if len(times) != len(p.columns) {
		return false
	}
	n, _ := strconv.ParseFloat(string(m[1]), 64)
	unit := map[byte]float64{'b': 1, 'k': 1 << 10, 'm': 1 << 20, 'g': 1 << 30}[m[2][0]|0x20]
	p.sizes = append(p.sizes, int64(n*unit))
	p.times = append(p.times, times)
	return true
}

// Finish emits one run per column.
func (p *handwritten) Finish() {
	s := p.sink
	if len(p.sizes) == 0 {
		return
	}
	for c, name := range p.columns {
		w := parser.TestRun{Run: s.NextRunName(), Tool: "a pasted table: " + name, Rows: len(p.sizes), Line: p.line,
			Groups: 1, Beside: 1, State: parser.Bare,
			Notes: []string{"written by hand: the operation and the ranks are unknown; K and M are taken as powers of 1024"}}
		for i, size := range p.sizes {
			r := record.Result{Run: w.Run, Op: record.UnknownOp, Engine: strings.ToLower(name), Bytes: size, Groups: 1, Aggregate: 1,
				Source: record.ImportedSource + "a pasted table", Seconds: []float64{p.times[i][c]}, Stated: &record.Stated{}}
			s.Emit(p.line, &r)
			if i == 0 || p.times[i-1][c] <= 0 {
				continue
			}
			grew := p.times[i][c] / p.times[i-1][c]
			more := float64(size) / float64(max(p.sizes[i-1], 1))
			if grew > 5 && grew > 2*more {
				w.Notef("from %d to %d B the size grows %.0f× but the time %.0f×: a stall (buffers, credits, delayed acknowledgements)",
					p.sizes[i-1], size, more, grew)
			}
		}
		s.AddRun(w)
	}
}
