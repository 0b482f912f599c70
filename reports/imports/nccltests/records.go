package nccltests

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/imports/parser"
	"busbw/reports/imports/token"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// testRun is a run while it is being worked out.
type testRun struct {
	parser.TestRun
	opInferred      bool   // Op follows from the numbers alone
	unequalRanks    int    // the ranks of all groups, if these differ in size
	crash           string // see record.Stated
	isSilent        bool   // see record.Stated
	hasWrongSummary bool   // see record.Stated
	launchedNodes   int    // if RanksFrom is FromEnvironment; 0 if unknown
}

// emitRun emits one of the runs of a block and its records. beside is the number of runs in the block.
func (s *Reader) emitRun(ended *finished, run *runRows, beside int) {
	blk := ended.block
	w := testRun{TestRun: parser.TestRun{
		Run: s.NextRunName(), Tool: NCCLTool, Rows: len(run.rows), Line: blk.line, Groups: 1, Beside: beside,
	}}
	if blk.version["tests"] == RCCLTool || len(run.devices) > 0 && strings.HasPrefix(run.devices[0].name, "AMD ") {
		w.Tool = RCCLTool
	}
	if run.label != "" {
		w.Beside = 1
		w.Notef("nccl-tests prints no column %q before the size; it is kept as a label: %s",
			strings.Join(blk.layout.leading[:blk.layout.labelColumns()], " "), run.label)
	}
	if run.sequential {
		w.Beside = 1
	}
	if run.splitNote != "" {
		w.Notes = append(w.Notes, run.splitNote)
	}
	blk.layout.delta = blk.layout.delta || blk.layout.headerless && printsDeltas(run.rows)
	c := infer(run.rows, &blk.layout)
	listed := w.applyDevices(run.devices)
	op, known := w.resolveOp(blk, &c, listed)
	w.resolveRanks(blk, run, &c, op, known, listed)
	w.applySummary(run)
	w.dropOwnFailure(blk, run)
	w.resolveState(ended, run)
	if op == schedule.AllToAll && known && blk.layout.delta {
		for i := range run.rows { // alltoall does not run in place, so that difference is not an error
			run.rows[i].halves[1].wrong = token.Number{}
		}
	}
	w.addNotes(run, &c)
	w.noteFormat(blk)
	base := s.baseRecord(ended, run, &w)
	s.NCCL.AddTest(&base)
	s.emitRows(base, blk, run, &c, &w)
	s.AddRun(w.TestRun)
}

// noteFormat notes what had to be repaired in the text, and sizes that were not measured.
func (w *testRun) noteFormat(blk *block) {
	if blk.touchingRows > 0 {
		w.Notef("in %d row%s numbers touch; they were separated so that algbw is size/time", blk.touchingRows, textfmt.Plural(blk.touchingRows))
	}
	if blk.labelledRows > 0 {
		w.Notef("a launcher's labels were removed from inside %d row%s", blk.labelledRows, textfmt.Plural(blk.labelledRows))
	}
	if blk.reducedMax > 0 {
		lost := ""
		if most := max(blk.cmd.max, blk.maxBytes()); most > blk.reducedMax {
			lost = fmt.Sprintf(", up to %s,", roundedSize(most))
		}
		w.Notef("sizes above %s%s were not measured: they do not fit into GPU memory", roundedSize(blk.reducedMax), lost)
	}
}

// roundedSize is like textfmt.Size, but rounds a size of a GiB or more that is not a whole number of them.
func roundedSize(bytes int64) string {
	const gib = 1 << 30
	if bytes > gib && bytes%gib != 0 {
		return fmt.Sprintf("%.1f GiB", float64(bytes)/gib)
	}
	return textfmt.Size(bytes)
}

// maxBytes returns the largest requested size, or 0 if unknown.
func (blk *block) maxBytes() int64 {
	if len(blk.banners) == 0 {
		return 0
	}
	return blk.banners[0].max
}

func lacksHost(list []device) bool {
	return slices.ContainsFunc(list, func(d device) bool { return d.lacksHost })
}

// applyDevices records the hosts and groups of a device list. It returns the ranks per group, or 0 for an empty
// list.
func (w *testRun) applyDevices(list []device) (ranks int) {
	groups := map[int64]int{} // listed ranks
	first := int64(0)         // the group of rank 0
	for _, d := range list {
		ranks = max(ranks, int(d.rank)+1)
		groups[d.group]++
		if d.rank == 0 {
			first = d.group
		}
		if d.host != "" && len(w.Hosts) < parser.MaxHosts && !slices.Contains(w.Hosts, d.host) {
			w.Hosts = append(w.Hosts, d.host)
		}
	}
	if ranks == 0 {
		return 0
	}
	if lacksHost(list) {
		w.Hosts = nil
	}
	w.Groups = max(len(groups), 1)
	w.RanksFrom = parser.Listed
	if len(list) < ranks {
		w.RanksFrom = fmt.Sprintf("from the highest of %d listed ranks", len(list))
	}
	if len(list) == ranks && groups[first]*w.Groups != ranks { // nccl-tests computes its rows for the group of rank 0
		w.unequalRanks = ranks
		w.Notes = append(w.Notes, fmt.Sprintf("the %d groups differ in size; the rows are those of the group of rank 0", w.Groups))
		return groups[first]
	}
	if ranks%w.Groups == 0 {
		ranks /= w.Groups
	}
	return ranks
}

// applySummary records the printed summary, and the mean busbw of the rows to compare it with.
func (w *testRun) applySummary(run *runRows) {
	if run.validation != nil {
		w.Wrong, w.Failed = &run.validation.wrong, run.validation.failed || run.validation.wrong > 0
	}
	if run.average != nil {
		w.Average = run.average.value.Pointer()
		w.Low = run.average.tooLow
		if w.Low {
			w.Notes = append(w.Notes, "FAILED: "+TooLow)
		}
	}
	sum, n := 0.0, 0
	for i := range run.rows {
		for h := range run.rows[i].halves {
			h := &run.rows[i].halves[h]
			if h.bus.OK {
				sum += h.bus.Value
				n++
			}
		}
	}
	if n > 0 {
		mean := sum / float64(n)
		w.Computed = &mean
	}
}

// baseRecord returns the fields that all records of a run share.
func (s *Reader) baseRecord(blk *finished, run *runRows, w *testRun) record.Result {
	r := record.Result{
		Time: s.began, Run: w.Run, Op: w.Op, Engine: record.NCCLEngine, Memory: "cuda",
		Source: record.ImportedSource + w.Tool, Mode: record.Pipelined, Aggregate: 1,
		Ranks: w.Ranks[0], Nodes: len(w.Hosts), Groups: w.Groups, Hosts: w.Hosts,
		Config: map[string]string{}, Cost: record.Cost{Memory: blk.memory},
	}
	effective := maps.Clone(blk.effective)
	if nodes := nodesPerGroup(run.devices); w.Groups > 1 && nodes > 0 {
		effective[record.GroupNodes] = fmt.Sprint(nodes)
	}
	if len(effective) > 0 {
		r.Effective = effective
	}
	if w.Tool == RCCLTool {
		r.Engine, r.Memory = record.RCCLEngine, "hip"
	}
	r.Op = cmp.Or(r.Op, record.UnknownOp)
	if w.Ranks[0] != w.Ranks[1] {
		r.Ranks = 0
	}
	if w.RanksFrom == parser.FromEnvironment {
		r.Nodes = w.launchedNodes
	} else if len(run.devices) > 0 && (w.Ranks[0] == 0 || len(run.devices) < cmp.Or(w.unequalRanks, w.Ranks[0]*max(w.Groups, 1))) {
		r.Nodes, r.Hosts = 0, nil // the device list is incomplete
	}
	r.Link = blk.link
	if r.Nodes == 1 {
		r.Link = blk.linkInNode
	}
	r.Scope = parser.Scope(cmp.Or(w.unequalRanks, r.Ranks*r.Groups), r.Nodes)
	r.Mode = cmp.Or(blk.mode, r.Mode)
	if len(blk.banners) > 0 {
		b := blk.banners[0]
		r.Warmup, r.Aggregate = int(max(b.warmup, 0)&0xffffff), int(max(b.agg, 1)&0xffffff)
		r.GraphLaunches, r.Unalign = int(max(b.graph, 0)&0xffffff), int(b.unalign&0xffffff)
	}
	maps.Copy(r.Config, blk.exports)
	maps.Copy(r.Config, blk.cmd.env)
	maps.Copy(r.Config, blk.env)
	maps.DeleteFunc(r.Config, ncclpath.IsNoSetting)
	for k, v := range blk.version {
		if k != "tests" {
			r.Config[k] = v
		}
	}
	if r.Config["nccl_version"] == "" && blk.library != "" && r.Engine == record.NCCLEngine {
		r.Config["nccl_version"] = blk.library
	}
	if blk.ofiVersion != "" {
		r.Config["aws_ofi_nccl_version"] = blk.ofiVersion
	}
	if len(run.devices) > 0 && run.devices[0].name != "" {
		r.Config[record.ImportedGPU], s.NCCL.GPU = run.devices[0].name, run.devices[0].name
		r.Inventory = mixedGPUs(run.devices)
	}
	if run.label != "" {
		r.Config[strings.Join(blk.layout.leading[:blk.layout.labelColumns()], " ")] = run.label
	}
	applyTitle(&r, run)
	r.Algorithm = strings.ToLower(r.Config["NCCL_ALGO"])
	blk.applyBusbwHeader(&r, run)
	return r
}

// maxGPUModels bounds the models that each record of a test repeats.
const maxGPUModels = 4

// mixedGPUs returns the models of a device list that has several, or nil. Other output can cut a name short or run into it.
func mixedGPUs(list []device) record.Inventory {
	var models []record.InventoryValue
	for _, d := range list {
		isKnown := slices.ContainsFunc(models, func(m record.InventoryValue) bool {
			return strings.HasPrefix(m.Value, d.name) || strings.HasPrefix(d.name, m.Value)
		})
		if !isKnown && d.name != "" && !strings.ContainsAny(d.name, ":#") && len(models) < maxGPUModels {
			models = append(models, record.InventoryValue{Value: d.name})
		}
	}
	if len(models) < 2 {
		return nil
	}
	return record.Inventory{{Name: record.ItemGPU, Values: models}}
}

// applyTitle takes versions and settings from a title that somebody wrote above a summary: "NCCL 2.20.5,
// NCCL_ALGO=Ring".
func applyTitle(r *record.Result, run *runRows) {
	if len(run.rows) > 0 || run.average == nil || run.average.title == "" {
		return
	}
	r.Config["heading"] = run.average.title
	words := strings.FieldsFunc(run.average.title, func(c rune) bool { return c == ' ' || c == ',' || c == ';' })
	for i, word := range words {
		if k, v, ok := strings.Cut(word, "="); ok && (strings.HasPrefix(k, "NCCL_") || strings.HasPrefix(k, "RCCL_")) {
			r.Config[k] = v
		}
		if word == "NCCL" && i+1 < len(words) && words[i+1][0] >= '0' && words[i+1][0] <= '9' {
			r.Config["nccl_version"] = words[i+1]
		}
	}
}

// halfIndex identifies a half among the rows of a run.
type halfIndex struct{ row, half int }

// emitRows emits the records of a run.
func (s *Reader) emitRows(base record.Result, blk *block, run *runRows, c *inference, w *testRun) {
	s.RunCount++
	base.Notes = recordNotes(w)
	stated := w.shortfall(blk, run)
	stated.UnequalGroups = w.unequalRanks > 0
	stated.TimedEach = blk.timedEach
	if base.Nodes == 0 {
		if hosts := len(sliceutil.GroupBy(run.devices, func(d device) string { return d.host })); hosts > 1 {
			stated.ListedHosts = hosts
		}
	}
	blk.applyLayout(&base, &stated)
	if w.Rows == 0 {
		s.emitEmpty(base, stated, blk, w)
		return
	}
	iters := int64(0)
	if len(blk.banners) > 0 {
		iters = max(blk.banners[0].iters, 0)
	}
	bad := badHalves(run, blk.layout.delta)
	out, cycles := base, run.cycles()
	for i := range run.rows {
		r := &run.rows[i]
		if run.period > 0 {
			out.Launch = i / run.period % cycles
		}
		out.Algorithm, out.Effective = base.Algorithm, base.Effective
		if len(r.tuning) > 0 {
			out.Algorithm, out.Effective = cmp.Or(strings.ToLower(r.tuning[record.NCCLAlgorithm]), base.Algorithm), r.tuning
			maps.Copy(out.Effective, base.Effective)
		}
		for h := range r.halves {
			x := &r.halves[h]
			if !x.present || !x.time.OK || x.time.Value < 0 {
				continue
			}
			out.Root, out.Notes = nil, base.Notes
			out.Dtype, out.Redop = r.dtype, r.redop
			if r.redop == "none" {
				out.Redop = ""
			}
			if r.root >= 0 {
				out.Root = new(int(r.root & 0xffffff))
			}
			out.Bytes, out.Count, out.InPlace = r.size, r.count, h == inPlace
			wrong, checked := wrongElements(blk, run, x, bad[halfIndex{i, h}])
			x.fillRecord(&out, &stated, c.unit, wrong, checked)
			out.AtLeast = blk.layout.delta && checked && wrong > 0
			out.Stated.Iterations = iters
			if r.iterations > 0 {
				out.Stated.Iterations = r.iterations
			}
			if blk.layout.delta && out.HasWrongData() {
				out.Notes = append(slices.Clip(out.Notes),
					fmt.Sprintf("wrong data; this version prints the largest difference, %g, instead of a count", x.wrong.Value))
			}
			s.Emit(r.line, &out)
		}
	}
}

// applyLayout records how nccl-tests ran the ranks of a node. A banner of busbw shows that only if its own line
// names a layout: in an old log, it always has one thread.
func (blk *block) applyLayout(r *record.Result, stated *record.Stated) {
	if len(blk.banners) == 0 || blk.busbwHeader != nil && blk.busbwHeader[5] == "" {
		return
	}
	b := blk.banners[0]
	switch {
	case min(b.threads, b.gpus) < 1:
		return
	case b.gpus > 1:
		r.Layout = record.SharedThreads
	case b.threads > 1:
		r.Layout = record.Threads
	default:
		r.Layout = record.Processes
	}
	stated.Threads, stated.GPUsPerThread = b.threads, b.gpus
}

// recordNotes returns the notes that every record of a run carries.
func recordNotes(w *testRun) []string {
	var notes []string
	if w.Beside > 1 {
		notes = append(notes, fmt.Sprintf("one of %d runs whose lines are interleaved in the text", w.Beside))
	}
	if w.Unchecked != "" {
		notes = append(notes, "not validated: "+w.Unchecked)
	}
	if w.opInferred {
		notes = append(notes, "operation "+w.OpFrom)
	}
	if w.RanksFrom != "" && w.RanksFrom != parser.Listed && w.RanksFrom != parser.FromEnvironment {
		notes = append(notes, "ranks "+w.RanksFrom)
	}
	return notes
}

// emitEmpty emits the record of a run without rows: its failure, or its average if it measured a single size.
func (s *Reader) emitEmpty(base record.Result, stated record.Stated, blk *block, w *testRun) {
	lo, hi := blk.cmd.min, blk.cmd.max
	if len(blk.banners) > 0 {
		lo, hi = blk.banners[0].min, blk.banners[0].max
	}
	switch {
	case w.State == parser.Summary && lo > 0 && lo == hi && w.Average != nil:
		base.Bytes = lo
		stated.Busbw = w.Average
		base.Wrong = w.Wrong
		base.Notes = append(slices.Clip(base.Notes), "the text has only the average of one size, and no time")
	case w.State == parser.Hang || w.State == parser.Failed:
		base.Bytes, base.Error = max(lo, 0), w.Error
	default:
		return
	}
	base.Stated = &stated
	s.Emit(w.Line, &base)
}

// minWrongDelta is a difference that rounding cannot explain in elements of 32 bits or more.
const minWrongDelta = 0.5

// printsDeltas reports whether rows without a header end with the largest difference. A count would be an integer.
func printsDeltas(rows []row) bool {
	return slices.ContainsFunc(rows, func(r row) bool {
		return slices.ContainsFunc(r.halves[:], func(h half) bool { return h.wrong.Value > 0 && h.wrong.Value < 1 })
	})
}

// badHalves returns the halves with wrong data in layouts that print the largest difference. The summary gives
// their number, so they are the ones with the largest differences.
func badHalves(run *runRows, delta bool) map[halfIndex]bool {
	bad := map[halfIndex]bool{}
	if delta && run.validation == nil { // no summary: only a difference that rounding cannot explain counts
		for i := range run.rows {
			if r := &run.rows[i]; token.ElementSize(r.dtype) >= 4 && r.halves[0].wrong.Value >= minWrongDelta {
				bad[halfIndex{i, 0}], bad[halfIndex{i, 1}] = true, r.halves[1].wrong.Value >= minWrongDelta
			}
		}
	}
	if !delta || run.validation == nil || run.validation.wrong == 0 {
		return bad
	}
	var all []halfIndex
	for i := range run.rows {
		for h := range run.rows[i].halves {
			if run.rows[i].halves[h].wrong.OK {
				all = append(all, halfIndex{i, h})
			}
		}
	}
	by := func(k halfIndex) float64 { return run.rows[k.row].halves[k.half].wrong.Value }
	sort.SliceStable(all, func(a, b int) bool { return by(all[a]) > by(all[b]) })
	for i := range all {
		if int64(i) < run.validation.wrong {
			bad[all[i]] = true
		}
	}
	return bad
}

// fillRecord copies the numbers of a half into r, with a single allocation. stated has the values of its whole run.
func (x *half) fillRecord(r *record.Result, stated *record.Stated, unit float64, wrong int64, checked bool) {
	m := &struct {
		stated   record.Stated
		time     [1]float64
		alg, bus float64
		wrong    int64
	}{stated: *stated, time: [1]float64{x.time.Seconds(unit)}, alg: x.alg.Value, bus: x.bus.Value, wrong: wrong}
	r.Stated, r.Seconds, r.Wrong, r.AtLeast = &m.stated, m.time[:], nil, false
	m.stated.Time = record.StatedMean
	if checked {
		r.Wrong = &m.wrong
	}
	if x.alg.OK {
		m.stated.Algbw = &m.alg
	}
	if x.bus.OK {
		m.stated.Busbw = &m.bus
	}
	if e := x.iterations; e != nil {
		m.stated.TimedEach = true
		m.stated.Min, m.stated.Max, m.stated.P99 = token.Micros(e.min), token.Micros(e.max), token.Micros(e.p99)
		if len(e.samples) > 0 {
			r.Seconds = e.samples
		}
	}
}

// wrongElements returns the number of wrong elements in a half, and whether it was validated.
func wrongElements(blk *block, run *runRows, x *half, bad bool) (elements int64, checked bool) {
	switch {
	case !x.wrong.OK:
		return 0, false
	case !blk.layout.delta:
		return int64(math.Min(x.wrong.Value, 1<<62)), true
	case bad:
		return 1, true // a lower bound
	}
	return 0, run.validation != nil // without a summary, a difference is neither right nor wrong
}
