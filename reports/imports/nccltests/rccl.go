package nccltests

import (
	"cmp"
	"math"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/imports/parser"
	"busbw/reports/imports/token"
	"busbw/reports/record"
)

// NamedRows imports rows whose values have names: the output of rccl-tests -Z json and -Z csv, and of scripts that
// convert the text of nccl-tests. Consecutive rows with the same operation and ranks form a run.
type NamedRows struct {
	*parser.Sink
	open bool
	last record.Result // the first record of the current run
	at   int           // index of the current run in the sink
	word string        // the operation's name in the previous row
	op   string        // the same as busbw names it; "" if unknown
}

// Add imports a row. It ignores objects without size, time and busbw.
func (t *NamedRows) Add(o *token.Object) {
	size, bus := o.Number("size", "sizeb", "sizebytes", "bytes", "msgsize"), o.Number("busbw", "busbwgbs", "busbandwidth")
	us := o.Number("time", "timeus", "timeinus", "latencyus")
	if !size.OK || !us.OK || !bus.OK || size.Value < 0 || size.Value > 1<<50 || us.Value < 0 {
		return
	}
	tool, engine, memory := NCCLTool, "nccl", "cuda"
	if o.Has("numcycle") || o.Has("rankspernode") || o.Has("gpusperrank") || o.Has("inplace") { // only rccl-tests has these columns
		tool, engine, memory = RCCLTool, record.RCCLEngine, "hip"
	}
	r := record.Result{Op: record.UnknownOp, Engine: engine, Memory: memory,
		Source: record.ImportedSource + tool, Mode: record.Pipelined, Aggregate: 1, Groups: 1,
		Bytes: int64(size.Value), Count: int64(math.Min(max(o.Number("count", "numelements", "elements").Value, 0), 1<<50)),
		Dtype: o.Text("type") + o.Text("dtype"), Redop: o.Text("redop"),
		InPlace: o.Number("inplace").Value != 0}
	h := half{time: us, bus: bus, alg: o.Number("algbw", "algbwgbs")}
	wrong := o.Number("wrong", "nwrong", "errors")
	h.fillRecord(&r, &record.Stated{}, 1, int64(math.Min(wrong.Value, 1<<62)), wrong.OK && wrong.Value >= 0)
	if r.Redop == "none" {
		r.Redop = ""
	}
	if n := o.Number("numcycle"); n.OK && n.Value >= 0 && n.Value < parser.MaxRanks {
		r.Launch = int(n.Value)
	}
	// rccl-tests counts processes as ranks, and each may have several GPUs.
	n, gpus := o.Number("ranks", "nranks", "gpus", "ngpus"), o.Number("gpusperrank")
	if all := n.Value * max(gpus.Value, 1); n.OK && n.Value >= 1 && all < parser.MaxRanks {
		r.Ranks = int(all)
	}
	if n := o.Number("nodes", "nnodes"); n.OK && n.Value >= 1 && n.Value < parser.MaxRanks {
		r.Nodes = int(n.Value)
	} else if per := o.Number("rankspernode"); per.OK && per.Value >= 1 && n.OK {
		r.Nodes = int(math.Min(n.Value/per.Value, parser.MaxRanks))
	}
	r.Scope = parser.Scope(r.Ranks, r.Nodes)
	for _, k := range [...]string{"name", "test", "collective", "coll"} {
		if word := o.Text(k); word != "" {
			if word != t.word {
				t.word, t.op = strings.Clone(word), ""
				if op, err := schedule.ParseOp(opName(word)); err == nil {
					t.op = op.String()
				}
			}
			r.Op = cmp.Or(t.op, r.Op)
		}
	}
	if !t.open || r.Op != t.last.Op || r.Ranks != t.last.Ranks || r.Nodes != t.last.Nodes {
		w := parser.TestRun{Run: t.NextRunName(), Tool: tool, Groups: 1, Beside: 1, State: parser.Bare, Line: o.Line,
			Notes: []string{"imported from rows with named columns"}}
		if r.Op != record.UnknownOp {
			w.Op, w.OpFrom = r.Op, parser.Named
		}
		if r.Ranks > 0 {
			w.Ranks, w.RanksFrom = [2]int{r.Ranks, r.Ranks}, parser.Listed
		}
		t.open, t.last, t.at = true, r, len(t.Runs)
		t.last.Run = w.Run
		t.AddRun(w)
	}
	r.Run = t.last.Run
	if t.at < len(t.Runs) {
		w := &t.Runs[t.at]
		w.Rows++
		w.Failed = w.Failed || wrong.Value > 0
	}
	t.Emit(o.Line, &r)
}
