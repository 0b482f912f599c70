// Package osu parses the tables of the OSU micro-benchmarks, versions 3 to 7.
package osu

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/imports/parser"
	"busbw/reports/imports/token"
	"busbw/reports/record"
)

// table is the output of one run.
type table struct {
	sink    *parser.Sink
	line    int
	title   string // "MPI-CUDA Allreduce Latency"
	memory  string // "host" or "gpu", if a line below the title names it
	dtype   string
	pairs   int // pairs that send at the same time
	ranks   int // from the command line; 0 if unknown
	columns []string
	rows    [][]token.Number
	wrong   []bool // by row: validation failed
	checked bool
}

var (
	titlePattern  = lazyregexp.New(`^#?\s*(?:OMB |OMB-Py )?OSU (.{1,80}?) Test\b`)
	columnPattern = lazyregexp.New(`\bSize\b|\b(?:Avg |Min |Max )?Latency ?\(us\)|\bBandwidth \(MB/s\)|\bMB/s\b|\bMessages/s\b` +
		`|\bIterations\b` +
		`|\bP\d\d Tail (?:Lat|BW)\([\w/]+\)` +
		`|\b(?:Overall|Compute|Coll\. Init|MPI_Test|MPI_Wait|Pure Comm\.|Min Comm\.|Max Comm\.)\(us\)` +
		`|\bOverlap\(%\)|\bValidation\b`)
	pairsPattern   = lazyregexp.New(`\[ pairs: (\d{1,6}) \]`)
	commandPattern = lazyregexp.New(`\s-{1,2}(?:np?|ntasks)[ =](\d{1,7})\s.*\bosu_[a-z_]+`)
)

type reader struct {
	*parser.Stream
	ranks int // that the last command line starts
}

// NewReader returns a reader for the output of the OSU micro-benchmarks.
func NewReader(s *parser.Stream) parser.Reader { return &reader{Stream: s} }

func (s *reader) Line(t []byte) bool {
	if bytes.Contains(t, []byte("osu_")) {
		if m := commandPattern.FindSubmatch(t); m != nil {
			s.ranks, _ = strconv.Atoi(string(m[1]))
			return true
		}
	}
	if len(t) < 200 && bytes.Contains(t, []byte("OSU ")) {
		if m := titlePattern.FindSubmatch(t); m != nil {
			s.Begin(&table{sink: s.Sink, line: s.LineNo, title: string(m[1]), ranks: s.ranks})
			s.ranks = 0
			return true
		}
	}
	o, ok := s.Test().(*table)
	switch {
	case !ok:
		return false
	case t[0] == '#' || o.columns == nil:
		return o.parseHeading(t)
	}
	return t[0] >= '0' && t[0] <= '9' && o.parseRow(s.Fields(t))
}

// parseRow keeps the tokens if they are a row, and reports whether they are.
func (o *table) parseRow(f [][]byte) bool {
	if len(f) != len(o.columns) {
		return false
	}
	row, wrong := make([]token.Number, len(f)), false
	for i, tok := range f {
		if o.columns[i] == "Validation" {
			wrong, o.checked = string(tok) != "Pass", true
			continue
		}
		n, ok := token.Parse(tok)
		if !ok {
			return false
		}
		row[i] = n
	}
	if o.sink.KeepRow(&o.rows, row) {
		o.wrong = append(o.wrong, wrong)
	}
	return true
}

// parseHeading handles a line between the title and the rows.
func (o *table) parseHeading(t []byte) bool {
	if o.columns != nil {
		return false
	}
	switch text := string(t[:min(len(t), 300)]); {
	case strings.Contains(text, "Datatype:"):
		_, name, _ := strings.Cut(text, "Datatype:")
		o.dtype = dataTypes[strings.Trim(name, " .")]
	case strings.Contains(text, "Buffer on"):
		o.memory = "host"
		if strings.Contains(text, "DEVICE") || strings.Contains(text, "MANAGED") {
			o.memory = "gpu"
		}
	case pairsPattern.MatchString(text):
		o.pairs, _ = strconv.Atoi(pairsPattern.FindStringSubmatch(text)[1])
	default:
		var found []string
		for _, c := range columnPattern.FindAll(bytes.TrimLeft(t, "# "), 20) {
			found = append(found, string(c))
		}
		if !slices.ContainsFunc(found, func(c string) bool { return c != "Size" && c != "Iterations" }) {
			return t[0] == '#'
		}
		o.columns = found
	}
	return true
}

func (o *table) get(row []token.Number, columns ...string) token.Number {
	for _, name := range columns {
		if i := slices.Index(o.columns, name); i >= 0 && i < len(row) && row[i].OK {
			return row[i]
		}
	}
	return token.Number{}
}

// operations maps words of the title to busbw's collectives. The first match counts.
var operations = []struct {
	word, op string
	perRank  bool // the printed size is per rank
}{
	{"Reduce_scatter", "reduce_scatter", false}, {"Allreduce", "all_reduce", false}, {"Reduce", "reduce", false},
	{"Allgather", "all_gather", true},
	{"All-to-All", "alltoall", true}, {"Alltoall", "alltoall", true},
	{"Broadcast", "broadcast", false}, {"Bcast", "broadcast", false},
	{"Gather", "gather", true}, {"Scatter", "scatter", true}, {"Barrier", "barrier", false},
}

func (o *table) operation() (op string, perRank, pair bool) {
	for _, x := range operations {
		if strings.Contains(o.title, x.word) {
			return x.op, x.perRank, false
		}
	}
	return "sendrecv", false, true
}

// size returns the total size of a row in bytes.
func (o *table) size(row []token.Number, perRank bool) int64 {
	n := math.Min(o.get(row, "Size").Value, 1<<50)
	if perRank && o.ranks > 1 {
		n *= float64(o.ranks)
	}
	return int64(math.Min(n, 1<<50))
}

// Finish emits the run and its records.
func (o *table) Finish() {
	s := o.sink
	if o.columns == nil {
		return
	}
	s.Release(len(o.rows))
	op, perRank, pair := o.operation()
	w := parser.TestRun{Run: s.NextRunName(), Tool: "OSU micro-benchmarks", Op: op, OpFrom: parser.Named,
		Rows: len(o.rows), Line: o.line, Groups: 1, Beside: 1, State: parser.Bare}
	if pair {
		o.ranks, w.RanksFrom, w.Groups = 2, parser.Pair, max(o.pairs, 1)
	} else if o.ranks > 0 {
		w.RanksFrom = parser.FromCommand
	}
	w.Ranks = [2]int{o.ranks, o.ranks}
	base := record.Result{Run: w.Run, Op: op, Engine: record.MPIEngine, Memory: record.MemoryHost, Dtype: o.dtype,
		Ranks: o.ranks, Groups: w.Groups,
		Mode: record.Pipelined, Aggregate: 1, Source: record.ImportedSource + w.Tool, Config: map[string]string{"test": o.title}}
	if strings.Contains(o.title, "NCCL") {
		base.Engine = record.NCCLEngine
	}
	if o.memory != "host" {
		switch {
		case strings.Contains(o.title, "CUDA"), strings.Contains(o.title, "NCCL"):
			base.Memory = "cuda"
		case strings.Contains(o.title, "ROCM"):
			base.Memory = "hip"
		case o.memory == "gpu":
			base.Memory = "gpu"
		}
	}
	if pair && !slices.Contains(o.columns, "Bandwidth (MB/s)") && !slices.Contains(o.columns, "MB/s") {
		base.Mode = record.PingPong
	}
	if op == "reduce" || op == "all_reduce" || op == "reduce_scatter" {
		base.Redop = "sum"
	}
	bidirectional := strings.Contains(o.title, "Bi-Directional")
	if bidirectional {
		base.Config["bidirectional"] = "true"
		w.Notes = append(w.Notes, parser.BidirectionalNote)
	}
	if perRank && o.ranks == 0 {
		const note = "the size is per rank, because the number of ranks is unknown"
		w.Notes, base.Notes = append(w.Notes, note+"; keep the command line (mpirun -np …) above its table"), []string{note}
	}
	if len(o.rows) == 0 && s.HasUnreadRows {
		w.State = parser.Unreadable
	} else if len(o.rows) == 0 {
		w.Fail(parser.Hang, parser.FirstSizeHung, "")
		base.Error, base.Stated = w.Error, &record.Stated{}
		s.Emit(o.line, &base)
	}
	bad := int64(0)
	for i, row := range o.rows {
		r := o.result(base, row, bidirectional)
		r.Bytes = o.size(row, perRank)
		if o.checked {
			r.Wrong = new(int64(0))
			if o.wrong[i] {
				*r.Wrong, r.AtLeast = 1, true
				bad++
			}
		}
		s.Emit(o.line, &r)
	}
	if o.checked {
		w.Wrong, w.Failed = &bad, bad > 0
	}
	s.AddRun(w)
}

// result converts a row. The benchmarks' MB is 1e6 bytes.
func (o *table) result(base record.Result, row []token.Number, bidirectional bool) record.Result {
	r := base
	r.Stated = &record.Stated{Time: record.StatedMean, Iterations: int64(math.Min(o.get(row, "Iterations").Value, 1<<50)),
		Min: token.Micros(o.get(row, "Min Latency(us)", "Min Latency (us)")),
		Max: token.Micros(o.get(row, "Max Latency(us)", "Max Latency (us)")),
		P50: token.Micros(o.get(row, "P50 Tail Lat(us)")), P99: token.Micros(o.get(row, "P99 Tail Lat(us)"))}
	if rate := o.get(row, "Bandwidth (MB/s)", "MB/s"); rate.OK {
		gbps := rate.Value / 1e3 / float64(max(base.Groups, 1))
		if bidirectional {
			gbps /= 2
		}
		r.Stated.Algbw = &gbps
		if size := o.get(row, "Size"); gbps > 0 && size.Value > 0 {
			r.Seconds = []float64{size.Value / (gbps * 1e9)}
		}
		if n := o.get(row, "Messages/s"); n.Value > 0 {
			r.Stated.MessageRate = new(n.Value / float64(max(base.Groups, 1)))
		}
		return r
	}
	latency := o.get(row, "Avg Latency(us)", "Avg Latency (us)", "Latency(us)", "Latency (us)", "Pure Comm.(us)", "Overall(us)")
	if at := token.Micros(latency); at != nil && *at > 0 {
		r.Seconds = []float64{*at}
	} else {
		r.Error = fmt.Sprintf("no time in the columns %s", strings.Join(o.columns, ", "))
	}
	return r
}

var dataTypes = map[string]string{"MPI_CHAR": "int8", "MPI_INT": "int32", "MPI_FLOAT": "float", "MPI_DOUBLE": "double"}
