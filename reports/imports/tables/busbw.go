package tables

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"
	"time"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/imports/parser"
	"busbw/reports/imports/token"
	"busbw/reports/record"
)

// busbwTable holds the headings above a table that busbw wrote as Markdown or CSV.
type busbwTable struct {
	run    string
	base   record.Result
	scopes map[string]record.Result // groups, ranks and link of each scope
	runs   map[string]int           // index in the sink, by run and operation
}

var (
	runHeading   = lazyregexp.New(`^## Run (\S{1,80})$`)
	tableHeading = lazyregexp.New(`^### ([a-z_\\]+)((?: [a-z0-9_\\]+){0,2}), (in|out of) place(.*)$`)
	scopeItem    = lazyregexp.New(`^- ([a-z]+)(?: ([a-z]+))? (\d{1,7}) groups? of (\d{1,7}) ranks?(?: over ([a-z+]+))?`)
	sizeCell     = lazyregexp.New(`^(\d{1,15}(?:[.,]\d{1,6})?) ?([KMGT]?)i?B?$`)
	timeCell     = lazyregexp.New(`^(\d{1,15}(?:[.,]\d{1,9})?) ?(s|ms|µs|us|ns)$`)
)

// parseBusbwHeading handles a heading of busbw's Markdown.
func (s *namedReader) parseBusbwHeading(t []byte) bool {
	if t[0] != '#' && (t[0] != '-' || s.busbw == nil) {
		return false
	}
	if m := runHeading.FindSubmatch(t); m != nil {
		s.busbw = &busbwTable{run: string(m[1])}
		return true
	}
	if s.busbw == nil {
		return false
	}
	if m := scopeItem.FindSubmatch(t); m != nil {
		groups, _ := strconv.Atoi(string(m[3]))
		ranks, _ := strconv.Atoi(string(m[4]))
		s.busbw.scopes[strings.TrimSpace(string(m[1])+" "+string(m[2]))] = record.Result{Groups: groups, Ranks: ranks, Link: string(m[5])}
		return true
	}
	m := tableHeading.FindSubmatch(bytes.ReplaceAll(t, []byte(`\`), nil))
	if m == nil {
		return false
	}
	r := record.Result{Op: string(m[1]), InPlace: string(m[3]) == "in"}
	if w := strings.Fields(string(m[2])); len(w) > 0 {
		r.Dtype = w[0]
		if len(w) > 1 {
			r.Redop = w[1]
		}
	}
	for part := range strings.SplitSeq(string(m[4]), ", ") {
		part = strings.TrimPrefix(part, ", ")
		first, rest, _ := strings.Cut(part, " ")
		n, err := strconv.Atoi(strings.TrimSpace(rest))
		switch {
		case strings.HasPrefix(rest, "engine"):
			r.Engine = first
		case rest == "memory":
			r.Memory = first
		case rest == "node" || rest == "nodes":
			r.Nodes, _ = strconv.Atoi(first)
		case first == "root" && err == nil:
			r.Root = &n
		case first == "algorithm":
			r.Auto = rest == "auto"
		case rest == "" && (first == "barrier" || first == "barrier-timed" || first == "pipelined" || first == "blocking" ||
			first == "ping-pong"):
			r.Mode = first
		}
	}
	s.busbw.base, s.busbw.scopes, s.busbw.runs = r, map[string]record.Result{}, nil
	return true
}

// addBusbwRow imports a row of busbw's Markdown or CSV.
func (s *namedReader) addBusbwRow(o *token.Object) {
	if s.busbw == nil {
		s.busbw = &busbwTable{run: s.NextRunName()}
	}
	r := s.busbw.row(o)
	if o.Has("times") {
		r = csvRow(o)
	}
	r.Run = cmp.Or(r.Run, s.busbw.run)
	if len(r.Seconds) == 0 && r.Error == "" {
		s.Warn(o.Line, "skipped a row without a time")
		return
	}
	key := r.Run + " " + r.Op // the rows of a run need not be adjacent
	if _, known := s.busbw.runs[key]; !known && len(s.busbw.runs) < parser.MaxRuns {
		if s.busbw.runs == nil {
			s.busbw.runs = map[string]int{}
		}
		s.busbw.runs[key] = len(s.Runs)
		s.AddRun(parser.TestRun{Run: r.Run, Tool: "busbw's own table", Op: r.Op, OpFrom: parser.Named,
			Ranks: [2]int{r.Ranks, r.Ranks}, RanksFrom: parser.Listed,
			Groups: max(r.Groups, 1), Beside: 1, Line: o.Line, State: parser.Complete,
			Notes: []string{"values as printed; the results file has every sample"}})
	}
	if at, known := s.busbw.runs[key]; known && at < len(s.Runs) {
		w := &s.Runs[at]
		w.Rows++
		w.Failed = w.Failed || r.HasWrongData()
		if w.Ranks[0] != r.Ranks { // the table has several scopes
			w.Ranks = [2]int{min(w.Ranks[0], r.Ranks), max(w.Ranks[1], r.Ranks)}
		}
	}
	s.Emit(o.Line, &r)
}

const fromTable = record.ImportedSource + "a table of busbw"

// row converts a row of a Markdown table.
func (t *busbwTable) row(o *token.Object) record.Result {
	r := t.base
	r.Scope, r.Source, r.Aggregate, r.Stated = o.Text("scope"), fromTable, 1, &record.Stated{Time: record.StatedMedian}
	r.Op = cmp.Or(r.Op, record.UnknownOp)
	if at, ok := t.scopes[r.Scope]; ok {
		r.Groups, r.Ranks, r.Link = at.Groups, at.Ranks, at.Link
	}
	if scope, engine, ok := strings.Cut(r.Scope, " "); ok {
		r.Scope, r.Engine = scope, engine
	}
	r.Algorithm = strings.TrimSuffix(o.Text("algorithm"), " (auto)")
	r.Bytes = parseSizeCell(o.Text("size"))
	if m := timeCell.FindStringSubmatch(o.Text("time")); m != nil {
		n, _ := token.Parse([]byte(m[1]))
		r.Seconds = []float64{n.Value * secondsPer[m[2]]}
	} else {
		r.Error = "no time: " + o.Text("time") + " " + o.Text("remarks")
	}
	r.Stated.Algbw, r.Stated.Busbw = o.Number("algbwgbs").Pointer(), o.Number("busbwgbs").Pointer()
	if n := o.Number("wrong"); n.OK && n.Value >= 0 && n.Value < 1<<62 {
		r.Wrong = new(int64(n.Value))
	}
	for _, column := range []string{"limitgbs", "idealboundgbs"} { // the second is there if it differs
		if n := o.Number(column); n.OK && n.Value > 0 {
			r.Limit = &record.Limit{Name: "limit", GBps: n.Value, How: "from the table"}
		}
	}
	return r
}

// parseSizeCell parses a size such as "64 KiB". It returns 0 on error.
func parseSizeCell(w string) int64 {
	m := sizeCell.FindStringSubmatch(w)
	if m == nil {
		return 0
	}
	n, _ := token.Parse([]byte(m[1]))
	return int64(min(n.Value*float64(int64(1)<<(10*strings.Index(" KMGT", (m[2] + " ")[:1]))), 1<<50))
}

// csvRow converts a row of busbw's CSV.
func csvRow(o *token.Object) record.Result {
	whole := func(name string) int { return int(max(min(o.Number(name).Value, 1<<31), 0)) }
	r := record.Result{Run: o.Text("run"), Launch: whole("launch"), Op: o.Text("op"), Algorithm: o.Text("algorithm"),
		Auto: isTrue(o.Text("auto")), Engine: o.Text("engine"),
		Scope: o.Text("scope"), Link: o.Text("link"), Memory: o.Text("memory"),
		Dtype: o.Text("dtype"), Redop: o.Text("redop"), Ranks: whole("ranks"), Nodes: whole("nodes"),
		Groups: whole("groups"), Bytes: int64(min(o.Number("bytes").Value, 1<<50)), Count: int64(min(o.Number("count").Value, 1<<50)),
		InPlace: isTrue(o.Text("inplace")), Mode: o.Text("mode"),
		Aggregate: whole("aggregate"), Warmup: whole("warmup"), Settled: isTrue(o.Text("settled")),
		Error: o.Text("error"), Source: fromTable,
		Stated: &record.Stated{Time: record.StatedMean, Iterations: int64(whole("iterations")),
			Algbw: o.Number("algbwgbpers").Pointer(), Busbw: o.Number("busbwgbpers").Pointer(),
			Min: o.Number("mins").Pointer(), Max: o.Number("maxs").Pointer(), P99: o.Number("p99s").Pointer()}}
	r.Time, _ = time.Parse(time.RFC3339Nano, o.Text("time"))
	if o.Number("medians").OK {
		r.Stated.Time = record.StatedMedian
	}
	if n := o.Number("times"); n.OK {
		r.Seconds = []float64{n.Value}
	}
	if n := o.Number("root"); n.OK {
		r.Root = new(whole("root"))
	}
	if n := o.Number("askedbytes"); n.OK && int64(n.Value) != r.Bytes {
		r.Asked = int64(min(n.Value, 1<<50))
	}
	if n := o.Number("wrongatleast"); n.OK && n.Value >= 0 && n.Value < 1<<62 {
		r.Wrong, r.AtLeast = new(int64(n.Value)), !o.Number("wrong").OK
	}
	if n := o.Number("limitgbpers"); n.OK && n.Value > 0 {
		r.Limit = &record.Limit{Name: o.Text("limit"), GBps: n.Value, How: "from the table"}
	}
	return r
}

func isTrue(w string) bool { return strings.EqualFold(w, "true") }
