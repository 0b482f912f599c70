package imports

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/base/textio"
	"busbw/reports/compare"
	"busbw/reports/imports/inspector"
	"busbw/reports/record"
)

// dump returns what NCCL Inspector writes for one rank of a job in which the rank late arrives last.
func dump(rank, late int) string {
	var b strings.Builder
	for sn := range 10 {
		us := 2000 + rank
		if rank == late {
			us = 500
		}
		fmt.Fprintf(&b, `{"header":{"id":"0x7f8c","rank":%d,"n_ranks":8,"nnodes":2},`+
			`"metadata":{"inspector_output_format_version":"v4.0","git_rev":"","rec_mechanism":"nccl_profiler_interface",`+
			`"dump_timestamp_us":1748030377748202,"hostname":"node%d","pid":%d},`+
			`"coll_perf":{"coll":"AllReduce","coll_sn":%d,"coll_msg_size_bytes":268435456,"coll_exec_time_us":%d,`+
			`"coll_timing_source":"kernel_gpu","coll_algobw_gbs":1.5,"coll_busbw_gbs":2.5,`+
			`"event_trace_sn":{"coll_start_sn":1}}}`+"\n", rank, rank/4, rank, sn, us)
		fmt.Fprintf(&b, `{"header":{"id":"0x7f8c","rank":%d,"n_ranks":8,"nnodes":2},"metadata":{"hostname":"node%d"},`+
			`"coll_perf":{"coll":"ReduceScatter","coll_sn":%d,"coll_msg_size_bytes":1048576,"coll_exec_time_us":100}}`+"\n",
			rank, rank/4, sn)
	}
	return b.String()
}

// A directory with one dump per process is read as one job.
func TestInspector(t *testing.T) {
	var files []textio.Source
	for rank := range 8 {
		files = append(files, textio.Stdin(strings.NewReader(dump(rank, 5))))
	}
	var all []record.Result
	text, err := ReadDumps(files, "job", func(r record.Result) error { all = append(all, r); return nil })
	if err != nil || len(all) != 2 || len(text.Runs) != 1 || text.Bad() {
		t.Fatalf("%d records, %+v, %v", len(all), text, err)
	}
	r := all[0]
	if r.Op != "all_reduce" || r.Ranks != 8 || r.Nodes != 2 || r.Scope != "global" || r.Bytes != 256<<20 ||
		len(r.Seconds) != 10 || !near(r.Seconds[0], 2007e-6) || len(r.RankP50) != 8 || strings.Join(r.Hosts, " ") != "node0 node1" {
		t.Errorf("%+v", r)
	}
	if r := all[1]; r.Op != "reduce_scatter" || r.Bytes != 8<<20 {
		t.Errorf("%+v", r)
	}
	if notes := strings.Join(text.Runs[0].Notes, "\n"); !strings.Contains(notes,
		"straggler rank 5 of 8 on node1: the other ranks spend 75 %") {
		t.Error(notes)
	}
	if inspector.IsDump(textio.Stdin(strings.NewReader("# not one\n"))) {
		t.Error("a text is taken for a dump")
	}

	// A job can be compared with an acceptance test, which has other sizes and element types.
	var tests []record.Result
	for launch := range 6 {
		tests = append(tests, record.Result{Format: 1, Run: "a", Launch: launch, Op: "all_reduce", Dtype: "float",
			Redop: "sum", Engine: "nccl", Scope: "global", Ranks: 16, Nodes: 2, Groups: 1, Bytes: 512 << 20,
			Seconds: []float64{2e-3}, Source: "busbw"})
	}
	sides := []compare.Input{compare.NewInput("acceptance", tests), compare.NewInput("training", all)}
	c, err := compare.Compare(sides, compare.CompareOptions{Margin: 0.02})
	if err != nil || len(c.Rows) != 1 {
		t.Fatalf("%+v, %v", c, err)
	}
	if n := c.Nodes; len(n) != 2 || n[0].Node != "node1" || n[0].Late < 0.74 || n[1].Late != 0 {
		t.Errorf("%+v, want node1 first, and late", n)
	}
	want := float64(256<<20) / 2007e-6 / 1e9 * 2 * 7 / 8
	if got := c.Rows[0].Cells[1].Busbw; got == nil || *got < want*0.99 || *got > want*1.01 {
		t.Errorf("%v GB/s, want %g", got, want)
	}
}

// NCCL's own diagnostics become findings.
func TestDiagnostics(t *testing.T) {
	text, _ := importText(t, `NCCL DIAG === NCCL Diagnostics ===
NCCL DIAG [INFO] net bw: 180.2/390.1/392.3 Gbit/s min/median/max same-nic bw (across 16 ranks) in comm 0x1f
NCCL DIAG [INFO] net bw: same-nic rank 11 (node3): 180.2 Gbit/s, >30% off median 390.1 Gbit/s in comm 0x1f
NCCL DIAG [OK]   p2p: verified P2P access in both directions between every GPU pair (112 peer accesses)
NCCL DIAG [INFO] p2p: read mismatch srcRank=0 dstRank=1 path=PHB expected=0x01 got=0x00; check the PCIe ACS settings
NCCL DIAG NCCL diagnostics completed in 812.0 ms across 16 ranks
`)
	if len(text.Findings) != 4 || !text.Bad() {
		t.Fatalf("%+v", text.Findings)
	}
	for i, want := range []record.Verdict{record.Warn, record.Warn, record.Pass, record.Fail} {
		if text.Findings[i].Verdict != want {
			t.Errorf("%d: %+v, want %s", i, text.Findings[i], want)
		}
	}
	if f := text.Findings[1]; f.Subject != "network of rank 11 on node3" {
		t.Errorf("%+v", f)
	}
}

// A dump is recognized by its marker, even if no event is near its beginning.
func TestDumpWithLateEvents(t *testing.T) {
	marker, events, _ := strings.Cut(markedDump("AllReduce", 900), "\n")
	file := textio.Stdin(strings.NewReader(strings.Repeat(marker+"\n", 100) + events))
	if !inspector.IsDump(textio.Stdin(strings.NewReader(strings.Repeat(marker+"\n", 100) + events))) {
		t.Error("it is not recognized")
	}
	if text, err := ReadDumps([]textio.Source{file}, "job", func(record.Result) error { return nil }); err != nil || text.Records != 1 {
		t.Errorf("got %+v, %v", text, err)
	}
}
