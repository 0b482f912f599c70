package imports

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"

	"busbw/reports/imports/parser"
	"busbw/reports/record"
	"busbw/reports/render"
)

// Layouts of nccl-tests that the logs in testdata do not cover.
func TestLayouts(t *testing.T) {
	const modern = "#       size         count      type   redop    root     time   algbw   busbw #wrong     time   algbw   busbw #wrong\n"
	for _, c := range []struct {
		what, text string
		op         string
		n          int // records
		us, busbw  float64
		wrong      int64
		in         bool // check the in-place half
	}{
		{"time stamps (-S)", strings.Replace(modern, "#wrong\n", "#wrong            timestamp\n", 1) +
			"    33554432       8388608     float     sum      -1   412.30   81.38  142.42       0   411.02   81.64  " +
			"142.86       0  2026-11-30 10:15:00\n",
			"all_reduce", 2, 412.30, 142.42, 0, false},
		{"per iteration (-I)", "#       size         count      type   redop    root     time   algbw   busbw " +
			"#wrong   i_min   i_max   i_p99   i_cv%     time   algbw   busbw #wrong   i_min   i_max   i_p99   i_cv%\n" +
			"    33554432       8388608     float     sum      -1   412.30   81.38  142.42       0   401.00   499.10   498.00   " +
			" 3.10   411.02   81.64  142.86       0   400.00   430.00   429.00    2.00\n", "all_reduce", 2, 411.02, 142.86, 0, true},
		{"per iteration and stamps, no header",
			"    33554432       8388608     float     sum      -1   412.30   81.38  142.42       0   401.00   499.10   498.00    3.10   " +
				"411.02   81.64  142.86       0   400.00   430.00   429.00    2.00  2026-11-30 10:15:00\n", "all_reduce", 2,
			411.02, 142.86, 0, true},
		{"cputime", strings.ReplaceAll(modern, "  time", "cputime") +
			"    33554432       8388608     float     sum      -1   412.30   81.38  142.42       0   411.02   81.64  " +
			"142.86       0\n", "all_reduce", 2, 412.30, 142.42, 0, false},
		{"in place only", modern +
			"    33554432       8388608     float     sum      -1                                   411.02   81.64  " +
			"142.86       0\n", "all_reduce", 1, 411.02, 142.86, 0, true},
		{"not checked", modern +
			"    33554432       8388608     float     sum      -1   412.30   81.38  142.42     N/A   411.02   81.64  142.86     " +
			"N/A\n", "all_reduce", 2, 412.30, 142.42, -1, false},
		{"many wrong", modern +
			"    33554432       8388608     float     sum      -1   412.30   81.38  142.42  1e+06   411.02   81.64  142.86      " +
			"3\n", "all_reduce", 2, 412.30, 142.42, 1000000, false},
		{"exponents of 2.17", modern +
			" 17179869184    4294967296     float     sum      -1  1.7e+06   10.11   17.69       0  1.7e+06   10.11   " +
			"17.69       0\n", "all_reduce", 2, 1.7e6, 17.69, 0, false},
		{"broadcast of 2019: root instead of redop",
			"#       size         count    type    root     time   algbw   busbw  error     time   algbw   busbw  error\n" +
				"    33554432       8388608   float       0    412.3   81.38   81.38  0e+00    411.0   81.64   81.64  0e+00\n",
			"broadcast", 2, 412.3, 81.38, -1, false},
		{"alltoall of 2020: an empty redop",
			"#       size         count    type   redop     time   algbw   busbw  error     time   algbw   busbw  error\n" +
				"    33554432       1048576   float             412.3   81.38   71.21  0e+00    411.0   81.64   71.43    N/A\n",
			"alltoall", 2, 412.3, 71.21, -1, false},
		{"a column that we do not know",
			"#       size         count      type   redop    root     time   algbw   busbw copybw #wrong     time   algbw   " +
				"busbw copybw #wrong\n" +
				"    33554432       8388608     float     sum      -1   412.30   81.38  142.42   99.00       0   411.02   81.64  " +
				"142.86   98.00       0\n",
			"all_reduce", 2, 411.02, 142.86, 0, true},
		{"decimal commas", modern +
			"    33554432       8388608     float     sum      -1   412,30   81,38  142,42       0   411,02   81,64  " +
			"142,86       0\n", "all_reduce", 2, 412.30, 142.42, 0, false},
		{"no number", modern +
			"    33554432       8388608     float     sum      -1   412.30   81.38  142.42       0      nan     inf     " +
			"nan       0\n", "all_reduce", 1, 412.30, 142.42, 0, false},
		{"reduce to a root", modern +
			"    33554432       8388608     float     sum       3   412.30   81.38   81.38       0   411.02   81.64   " +
			"81.64       0\n", "reduce", 2, 412.30, 81.38, 0, false},
		{"fp8", modern +
			"    33554432      33554432    f8e4m3     sum      -1   412.30   81.38  142.42       0   411.02   81.64  " +
			"142.86       0\n", "all_reduce", 2, 412.30, 142.42, 0, false},
	} {
		text, all := importText(t, c.text)
		if len(text.Runs) != 1 || len(all) != c.n || text.Runs[0].Op != c.op || text.Runs[0].Rows != 1 {
			t.Errorf("%s: %+v, %d records", c.what, text, len(all))
			continue
		}
		r := all[0]
		if c.in && len(all) > 1 {
			r = all[1]
		}
		wrong := int64(-1)
		if r.Wrong != nil {
			wrong = *r.Wrong
		}
		if !near(r.Seconds[0]*1e6, c.us) || !near(*r.Stated.Busbw, c.busbw) || wrong != c.wrong || r.InPlace != c.in {
			t.Errorf("%s: %+v %+v wrong %d", c.what, r, r.Stated, wrong)
		}
	}
}

// Consecutive runs in one file are not mistaken for a failed launch.
func TestConsecutiveRuns(t *testing.T) {
	gather := strings.NewReplacer("all_reduce", "all_gather", "sum", "none", "262144", "131072", "524288 ", "262144 ",
		"1048576     float", "524288     float").Replace(plainLog)
	text, all := importText(t,
		"$ mpirun -np 2 all_reduce_perf -b 1M -e 4M -f 2\n"+plainLog+"$ mpirun -np 2 all_gather_perf -b 1M -e 4M -f 2\n"+gather+plainLog)
	if len(text.Runs) != 3 || len(all) != 18 || len(text.Findings) > 0 || text.Bad() {
		t.Fatalf("%+v", text)
	}
	for i, op := range []string{"all_reduce", "all_gather", "all_reduce"} {
		if w := text.Runs[i]; w.Op != op || w.Ranks != [2]int{2, 2} || w.State != parser.Complete || w.Beside != 1 {
			t.Errorf("%d: %+v", i, w)
		}
	}
	// The first was killed after two rows, the second came from the next job.
	cut := strings.Index(plainLog, "     4194304")
	text, all = importText(t, plainLog[:cut]+plainLog)
	if len(text.Runs) != 2 || len(all) != 10 || text.Runs[0].State != parser.Hang || text.Runs[1].State != parser.Complete ||
		text.Runs[1].Beside != 1 {
		t.Errorf("%+v", text)
	}
	// The first hung before its first row.
	cut = strings.Index(plainLog, "     1048576")
	text, all = importText(t,
		plainLog[:cut]+"slurmstepd: error: *** STEP 12.0 ON gpu-a CANCELLED AT 2026-11-30T10:00:00 DUE TO TIME LIMIT ***\n")
	if len(text.Runs) != 1 || len(all) != 1 || text.Runs[0].State != parser.Hang || all[0].Error == "" ||
		all[0].Seconds != nil || all[0].Bytes != 1048576 {
		t.Errorf("%+v", text)
	}
}

// Processes that formed no communicator are detected, with or without launcher labels.
func TestSeparateWorlds(t *testing.T) {
	lone := func(host string, scale float64) []string {
		lines := []string{
			"# nThread 1 nGpus 2 minBytes 1048576 maxBytes 4194304 step: 2(factor) warmup iters: 5 iters: 20 agg iters: 1 " +
				"validation: 1 graph: 0", "#", "# Using devices",
			fmt.Sprintf("#  Rank  0 Group  0 Pid %6d on %10s device  0 [0x1b] NVIDIA A100-SXM4-80GB", 100+len(host), host),
			fmt.Sprintf("#  Rank  1 Group  0 Pid %6d on %10s device  1 [0x1c] NVIDIA A100-SXM4-80GB", 100+len(host), host), "#",
			"#       size         count      type   redop    root     time   algbw   busbw #wrong     time   algbw   busbw #wrong",
		}
		sum := 0.0
		for i, size := range []int64{1 << 20, 2 << 20, 4 << 20} {
			us := scale * float64(40*(i+1))
			bw := float64(size) / us / 1e3
			lines = append(lines, fmt.Sprintf("%12d  %12d  %8s  %6s  %6d  %7.2f  %6.2f  %6.2f  %5d  %7.2f  %6.2f  %6.2f  %5d",
				size, size/4, "float", "sum", -1, us, bw, bw, 0, us, bw, bw, 0))
			sum += bw
		}
		return append(lines, "# Out of bounds values : 0 OK", fmt.Sprintf("# Avg bus bandwidth    : %.4f", sum/3), "#")
	}
	worlds := [][]string{lone("node-a", 1), lone("node-bb", 1.5), lone("node-ccc", 2.5)}
	var turns, tagged []string
	for i := range worlds[0] {
		for w := range worlds {
			turns = append(turns, worlds[w][i])
			tagged = append(tagged, fmt.Sprintf("[1,%d]<stdout>:%s", w, worlds[w][i]))
		}
	}
	srun := each(strings.Join(turns, "\n")+"\n", func(i int, line string) string { return fmt.Sprintf("%d: %s", i%3, line) })
	for what, text := range map[string]string{"in turns": strings.Join(turns, "\n") + "\n",
		"Open MPI": strings.Join(tagged, "\n") + "\n", "srun -l": srun} {
		got, all := importText(t, text)
		if len(got.Runs) != 3 || len(all) != 18 || !got.Bad() || len(got.Findings) != 1 ||
			!strings.Contains(got.Findings[0].Got, "3 separate runs of 2 ranks, not one of 6") {
			t.Errorf("%s: %d records, %+v", what, len(all), got)
			continue
		}
		perRun := map[string][]float64{}
		for _, r := range all {
			if r.Ranks != 2 {
				t.Errorf("%s: %+v", what, r)
			}
			perRun[r.Run] = append(perRun[r.Run], r.Seconds[0]*1e6/float64(40*r.Bytes>>20))
		}
		for run, scales := range perRun { // all rows of a run have the same speed
			for _, s := range scales {
				if r := s / scales[0]; len(scales) != 6 || r < 0.5 || r > 2 {
					t.Errorf("%s: %s mixes rows: %v", what, run, scales)
				}
			}
		}
	}
	// Consecutive runs on different hosts may be intended.
	got, _ := importText(t, strings.Join(append(worlds[0], worlds[1]...), "\n")+"\n")
	if len(got.Runs) != 2 || got.Runs[0].Hosts[0] != "node-a" || got.Runs[1].Hosts[0] != "node-bb" || got.Bad() ||
		len(got.Findings) != 1 || !strings.Contains(got.Findings[0].Got, "2 runs of the same test one after another") {
		t.Errorf("%+v", got)
	}
}

// The number of ranks is a range where the printed digits allow several.
func TestRanksFromNumbers(t *testing.T) {
	const head = "#       size         count      type   redop    root     time   algbw   busbw #wrong     time   algbw   busbw #wrong\n"
	row := func(n int, us float64) string {
		const size = 1 << 30
		alg := size / us / 1e3
		bus := alg * 2 * float64(n-1) / float64(n)
		return head + fmt.Sprintf("%12d  %12d  %8s  %6s  %6d  %7.1f  %6.2f  %6.2f  %5d  %7.1f  %6.2f  %6.2f  %5d\n", size,
			size/4, "float", "sum", -1, us, alg, bus, 0, us, alg, bus, 0)
	}
	for _, n := range []int{2, 3, 4, 8, 16, 31, 64, 100, 128, 500, 1000, 4096} {
		for _, us := range []float64{9000.1, 52345.6} {
			text, all := importText(t, row(n, us))
			w := text.Runs[0]
			if w.Op != "all_reduce" || w.Ranks[0] > n || w.Ranks[1] >= 0 && w.Ranks[1] < n || w.Ranks[0] == 0 ||
				n <= 16 && w.Ranks[0] != w.Ranks[1] {
				t.Errorf("%d ranks, %g µs: %+v", n, us, w)
			}
			if unique := w.Ranks[0] == w.Ranks[1]; unique != (all[0].Ranks == n) {
				t.Errorf("%d ranks: the record says %d, the world %v", n, all[0].Ranks, w.Ranks)
			}
			// The printed bandwidth is kept even if the ranks are unknown.
			f := record.Measurements(all[:1])
			if bus, ok := f[0].Busbw(); !ok ||
				!near(bus/100, *all[0].Stated.Busbw/100) && (bus-*all[0].Stated.Busbw > 0.01 || bus-*all[0].Stated.Busbw < -0.01) {
				t.Errorf("%d ranks: busbw %g, %v, printed %g", n, bus, ok, *all[0].Stated.Busbw)
			}
		}
	}
}

const newHead = "#       size         count      type   redop    root     time   algbw   busbw  #wrong     time   algbw   busbw  #wrong\n"

// sweepOf returns all_reduce rows of 1 MiB, 2 MiB and so on, with the given times in µs.
func sweepOf(ranks float64, times ...float64) string {
	var b strings.Builder
	for i, us := range times {
		size := float64(int64(1<<20) << i)
		alg := size / us / 1e3
		half := fmt.Sprintf("%.2f %.2f %.2f 0 ", us, alg, alg*2*(ranks-1)/ranks)
		fmt.Fprintf(&b, "%.0f %.0f float sum -1 %s%s\n", size, size/4, half, half)
	}
	return b.String()
}

// The operation, the ranks and irregularities are inferred from the numbers and the surrounding lines.
func TestInference(t *testing.T) {
	ranks := "#  Rank  0 Group  0 Pid  1 on a device  0 [0000:05:00] NVIDIA H100\n#  Rank  1 Group  0 Pid  2 on a device  1 " +
		"[0000:33:00] NVIDIA H100\n"
	for _, c := range []struct {
		name, text string
		op         string
		ranks      int
		note       string
	}{
		{"a list of ranks that is cut off", ranks + " ...\n" + newHead + sweepOf(16, 50, 60), "all_reduce", 16,
			"the list of ranks is truncated: 2 are listed"},
		{"a whole list", ranks + newHead + sweepOf(2, 50, 60), "all_reduce", 2, ""},
		{"one rank", newHead + sweepOf(1, 5, 6), "all_reduce", 1, "one rank"},
		{"alltoall of 2021", "# size count type redop time algbw busbw error time algbw busbw error\n" +
			"1048576 32768 float 50.00 20.97 18.35 0e+00 50.00 20.97 18.35 1e+00\n", "alltoall", 8, "redop is blank"},
		{"a fall that lasts", newHead + sweepOf(16, 50, 60, 80, 400, 800), "all_reduce", 16, "falls at 8 MiB and stays low"},
		{"less memory than asked for", "# nThread 1 nGpus 1 minBytes 1048576 maxBytes 8388608 step: 2(factor) warmup iters: 5 iters: " +
			"20 agg iters: 1 validation: 1 graph: 0\n# Reducing maxBytes to 2097152 due to memory limitation\n" + newHead +
			sweepOf(16, 50, 60),
			"all_reduce", 16, "sizes above 2 MiB, up to 8 MiB, were not measured"},
		{"named at the end", newHead + sweepOf(16, 50, 60) +
			"# Avg bus bandwidth : 40\n# Collective test concluded: all_reduce_perf\n", "all_reduce", 16, ""},
	} {
		text, all := importText(t, c.text)
		if len(text.Runs) != 1 || len(all) == 0 {
			t.Errorf("%s: %+v", c.name, text)
			continue
		}
		w := text.Runs[0]
		found := false
		for want := range strings.SplitSeq(c.note, "|") {
			found = found || strings.Contains(strings.Join(w.Notes, "\n"), want)
		}
		if w.Op != c.op || w.Ranks != [2]int{c.ranks, c.ranks} || !found ||
			c.name == "a whole list" && strings.Contains(strings.Join(w.Notes, ""), "truncated") {
			t.Errorf("%s: %s of %v ranks: %q", c.name, w.Op, w.Ranks, w.Notes)
		}
	}
}

// A variable that a script sets applies to the following tests until it is changed.
func TestSettingsAroundTests(t *testing.T) {
	_, all := importText(t, "export NCCL_ALGO=Ring SECRET=x\nNCCL_IB_HCA=\"mlx5_0,mlx5_1\"\nNCCL_PROTO=LL srun all_reduce_perf "+
		"-b 1M\n"+newHead+sweepOf(16, 50)+
		"# Avg bus bandwidth : 40\nexport NCCL_ALGO=Tree\nunset NCCL_IB_HCA\ntry NCCL_P2P_DISABLE=1 if it hangs\nsrun "+
		"all_reduce_perf -b 1M\n"+newHead+sweepOf(16, 50))
	if len(all) != 4 {
		t.Fatalf("%+v", all)
	}
	if got := fmt.Sprint(all[0].Config,
		all[2].Config); got != "map[NCCL_ALGO:Ring NCCL_IB_HCA:mlx5_0,mlx5_1 NCCL_PROTO:LL] map[NCCL_ALGO:Tree]" {
		t.Error(got)
	}
}

// rccl-tests may print algorithm, protocol and channels after both halves.
func TestChosenByRCCL(t *testing.T) {
	_, all := importText(t, strings.TrimSpace(newHead)+"    algo   proto  nchannels\n"+strings.ReplaceAll(sweepOf(4, 50, 60),
		" \n", " TREE LL128 64\n"))
	if len(all) != 4 || all[0].Algorithm != "tree" || all[3].Effective["nccl protocol"] != "LL128" ||
		all[3].Effective["nccl channels in use"] != "64" {
		t.Errorf("%+v", all)
	}
}

func TestLinesAroundATable(t *testing.T) {
	text, rs := importText(t, "+ export FI_PROVIDER=efa\nexport OFI_NCCL_PROTOCOL=RDMA WIFI_NAME=x\n"+
		"1000000 250000 float sum -1 100.0 10.00 10.00 0 100.0 10.00 10.00 0\n# Out of bounds values : 0 OK\n# Avg bus bandwidth : 10\n"+
		"* `# Out of bounds values : 0 OK` is what we hoped for\n")
	if len(text.Runs) != 1 || fmt.Sprint(rs[0].Config) != "map[FI_PROVIDER:efa OFI_NCCL_PROTOCOL:RDMA]" {
		t.Errorf("%d worlds with %v", len(text.Runs), rs[0].Config)
	}
}

func TestNothingMovesInPlace(t *testing.T) {
	var rows string
	for _, n := range []int{1, 2, 4} {
		rows += fmt.Sprintf("%d %d float none 0 %d.0 250.00 250.00 0 1.00 %d.0 %[4]d.0 0\n", n*1e8, n*25e6, n*400, n*1e5)
	}
	if text, _ := importText(t, rows); strings.Contains(fmt.Sprint(text.Runs[0].Notes), "much slower") {
		t.Error(text.Runs[0].Notes)
	}
}

func TestSettingsAboveRows(t *testing.T) {
	for text, want := range map[string]string{
		"# nccl-tests version 2.20.1 (0a1b2c3) nccl-headers=23102 nccl-library=23102\n1000000 250000 float sum -1 100.0 10.00 " +
			"10.00 0 100.0 10.00 10.00 0\n": "nccl_version:2.31.2",
		"remote address: LID 0000 QPN 0x1 PSN 0x2\nGID: 0:0:0:0:0:0:0:0:0:0:255:255:10:0:0:2\n" +
			"#bytes #iterations BW peak[Gb/sec] BW average[Gb/sec] MsgRate[Mpps]\n65536 5000 80.0 80.0 0.15\n": "remote_gid:",
	} {
		if _, rs := importText(t, text); !strings.Contains(fmt.Sprint(rs[0].Config), want) {
			t.Errorf("no %s in %v", want, rs[0].Config)
		}
	}
}

func TestCommandNarrowsRanks(t *testing.T) {
	for line, want := range map[string]int{
		"mpirun -n 256 -N 8 ./all_reduce_perf -n 20": 256,
		"srun -t 5 --ntasks=32 all_reduce_perf -g 8": 256,
		"mpirun -np 16 all_reduce_perf":              0,
		"mpirun all_reduce_perf -n 256 -g 1":         0,
		"mpirun -n 256 all_reduce_perf -g $G":        0,
	} {
		if _, rs := importText(t, line+"\n1000000 250000 float sum -1 100.0 10.00 19.92 0 100.0 10.00 19.92 0\n"); rs[0].Ranks != want {
			t.Errorf("%s: %d ranks, want %d", line, rs[0].Ranks, want)
		}
	}
}

func TestPluginVersionIsASetting(t *testing.T) {
	for _, verb := range []string{"Using", "Initializing"} {
		_, rs := importText(t, "a:1:1 [0] NCCL INFO NET/OFI "+verb+" aws-ofi-nccl 1.7.4-aws\n1000000 250000 float sum -1 100.0 "+
			"10.00 10.00 0 100.0 10.00 10.00 0\n")
		if rs[0].Config["aws_ofi_nccl_version"] != "1.7.4-aws" {
			t.Errorf("%s: %v", verb, rs[0].Config)
		}
	}
}

// The output of --format nccl imports as the results that it was written from.
func TestReadsWhatWeWrite(t *testing.T) {
	var all []record.Result
	for _, op := range []string{"all_reduce", "all_gather", "broadcast"} {
		for _, bytes := range []int64{1 << 10, 1 << 20, 1 << 30} {
			for _, inPlace := range []bool{false, true} {
				r := record.Result{Format: 1, Run: "r", Op: op, Algorithm: "ring", Engine: "native", Scope: "global",
					Link: "tcp", Memory: "host", Dtype: "float",
					Ranks: 4, Nodes: 2, Groups: 1, Bytes: bytes, Count: bytes / 4, InPlace: inPlace, Mode: "barrier",
					Aggregate: 1, Warmup: 5, Settled: true,
					Seconds: []float64{float64(bytes)/12.5e9 + 20e-6}, Wrong: new(int64(0)),
					Hosts: []string{"node-a", "node-b"}, Source: "busbw test"}
				if op == "all_reduce" {
					r.Redop = "sum"
				}
				if op == "all_gather" {
					r.Count /= 4
				}
				if op == "broadcast" {
					r.Root = new(1)
				}
				all = append(all, r)
			}
		}
	}
	var b bytes.Buffer
	if err := render.Render(&b, "nccl", all); err != nil {
		t.Fatal(err)
	}
	text, got := importText(t, b.String())
	if len(text.Runs) != 3 || len(got) != len(all) || len(text.Warnings) > 0 || text.Bad() {
		t.Fatalf("%d of %d records, %+v\n%s", len(got), len(all), text, b.String())
	}
	for i, r := range got {
		w := all[i]
		if r.Op != w.Op || r.Bytes != w.Bytes || r.Count != w.Count || r.InPlace != w.InPlace || r.Ranks != w.Ranks ||
			r.Nodes != w.Nodes || r.Redop != w.Redop ||
			r.Engine != w.Engine || r.Algorithm != w.Algorithm || r.Memory != w.Memory || r.Mode != w.Mode ||
			r.Link != w.Link || r.Scope != w.Scope ||
			(r.Root == nil) != (w.Root == nil) || *r.Wrong != 0 || math.Abs(r.Seconds[0]-w.Seconds[0]) > 1e-3*w.Seconds[0] {
			t.Errorf("got %+v\nwant %+v", r, w)
		}
	}
	for _, w := range text.Runs {
		if w.OpFrom != "named in the text" || w.Ranks != [2]int{4, 4} || w.State != parser.Complete {
			t.Errorf("%+v", w)
		}
	}
}

// The conclusion names what NCCL's log shows to be slow or broken, also if there are results.
func TestCausesFromNCCLLog(t *testing.T) {
	const (
		banner = "# nThread 1 nGpus 2 minBytes 1048576 maxBytes 2097152 step: 2(factor) warmup iters: 5 iters: 20 validation: 1\n"
		end    = "# Out of bounds values : 0 OK\n# Avg bus bandwidth    : 10.4858\n"
		prefix = "gpu01:7:8 [0] NCCL "
		lost   = prefix + "WARN NET/OFI Request 0x1 completed with error. RC: 103. Error: Unresponsive receiver.\n"
	)
	rows := sweepOf(2, 100, 200)
	bound := prefix + "INFO Setting affinity for GPU 0 to 01\n" + prefix + "INFO Setting affinity for GPU 1 to 01\n"
	for _, c := range []struct {
		text, cause, next string
		bad               bool
	}{
		{banner + bound + rows + end, "2 GPUs are bound to one core", "--bind-to none", false},
		{banner + sweepOf(2, 100) + lost, "did not reach its peer", "security group", true},
		{lost, "did not reach its peer", "security group", true},
	} {
		text, results := importText(t, c.text)
		var ends Ends
		ends.Add(text)
		if got := ends.Conclude(results); !strings.Contains(got.Behind, c.cause) || !strings.Contains(got.Next, c.next) ||
			text.Bad() != c.bad {
			t.Errorf("%s\n%+v, bad %t", c.text, got, text.Bad())
		}
	}
	_, results := importText(t, banner+bound+rows+end+banner+rows+end)
	if first, last := results[0].Effective, results[len(results)-1].Effective; len(first) == 0 || len(last) > 0 {
		t.Errorf("the first test has %v, the second %v", first, last)
	}
}

func TestBlockingModes(t *testing.T) {
	for line, want := range map[string]string{
		"wait and barrier after each inner iteration (-m) ":                        record.BarrierTimed,
		"wait after each inner iteration (-m), no barrier ":                        record.Blocking,
		"wait and barrier after each outer iteration (-n); time excludes barrier ": record.Barrier,
	} {
		_, results := importText(t, "# nThread 1 nGpus 2 minBytes 1048576 maxBytes 1048576 step: 2(factor) warmup iters: 5 iters: 20 "+
			"validation: 1 graph: 0 unalign: 3\n# Blocking Enabled: "+line+"\n"+sweepOf(2, 100))
		if r := results[0]; r.Mode != want || r.Unalign != 3 {
			t.Errorf("%s: mode %s, -u %d; want %s, 3", line, r.Mode, r.Unalign, want)
		}
	}
}

// NCCL_TESTS_SPLIT="DIV 3" on four ranks. The rows have the busbw of the three ranks of group 0.
func TestGroupsOfDifferentSizes(t *testing.T) {
	const log = `# Collective test starting: all_reduce_perf
# nThread 1 nGpus 1 minBytes 1048576 maxBytes 1048576 step: 2(factor) warmup iters: 1 iters: 20 agg iters: 1 validation: 1 graph: 0
# Using devices
#  Rank  0 Group  0 Pid     10 on      gpu01 device  0 [0x18] NVIDIA H100
#  Rank  1 Group  0 Pid     11 on      gpu01 device  1 [0x2a] NVIDIA H100
#  Rank  2 Group  0 Pid     12 on      gpu02 device  0 [0x18] NVIDIA H100
#  Rank  3 Group  1 Pid     13 on      gpu02 device  1 [0x2a] NVIDIA H100
#       size         count      type   redop    root     time   algbw   busbw #wrong     time   algbw   busbw #wrong
#        (B)    (elements)                               (us)  (GB/s)  (GB/s)            (us)  (GB/s)  (GB/s)
     1048576        262144     float     sum      -1    34.95   30.00   40.00      0    34.95   30.00   40.00      0
# Out of bounds values : 0 OK
# Avg bus bandwidth    : 40
`
	var all []record.Result
	_, err := Read(strings.NewReader(log), "log", func(r record.Result) error {
		all = append(all, r)
		return nil
	})
	if err != nil || len(all) != 2 {
		t.Fatalf("%d results: %v", len(all), err)
	}
	if r := all[0]; r.Ranks != 3 || r.Groups != 2 || r.Nodes != 2 || r.Scope != record.GlobalScope {
		t.Errorf("%d groups of %d ranks on %d nodes, scope %s", r.Groups, r.Ranks, r.Nodes, r.Scope)
	}
	if got := all[0].GroupSizeText(); got != "different sizes (3 ranks in the first)" {
		t.Errorf("2 groups of %s", got)
	}
}

func TestOnlyRankZeroIsListed(t *testing.T) {
	const rank = "#  Rank  0 Group  0 Pid  1 on a device  0 [0000:05:00] NVIDIA H100\n"
	for _, title := range []string{"", "# Collective test starting: all_reduce_perf\n"} {
		for ranks, nodes := range map[int]int{1: 1, 2: 0, 8: 0, 32: 0} {
			_, all := importText(t, title+rank+newHead+sweepOf(float64(ranks), 20, 30, 50))
			if r := all[0]; r.Ranks != ranks || r.Nodes != nodes {
				t.Errorf("%q: %d ranks on %d nodes, want %d on %d", title, r.Ranks, r.Nodes, ranks, nodes)
			}
		}
	}
}

func TestAnImportRecordsItsThreadsAndGPUs(t *testing.T) {
	const row = `{"size":1048576,"count":262144,"type":"float","redop":"sum","root":"-1",` +
		`"out_of_place":{"time":100,"alg_bw":10.49,"bus_bw":18.35,"nwrong":0}}`
	for _, c := range []struct {
		threads, gpus int64
		want          string
	}{{1, 1, record.Processes}, {8, 1, record.Threads}, {1, 8, record.SharedThreads}, {2, 4, record.SharedThreads}} {
		for _, text := range []string{
			fmt.Sprintf("# nThread %d nGpus %d minBytes 1048576 maxBytes 1048576 step: 2(factor) warmup iters: 1 iters: 20 "+
				"agg iters: 1 validation: 1 graph: 3\n", c.threads, c.gpus) + newHead + sweepOf(8, 100),
			fmt.Sprintf(`{"config":{"nthreads":%d,"ngpus":%d,"iterations":20,"graph":3},"results":[%s]}`, c.threads, c.gpus, row),
		} {
			_, records := importText(t, text)
			if r := records[0]; r.Layout != c.want || r.Stated.Threads != c.threads || r.Stated.GPUsPerThread != c.gpus || r.GraphLaunches != 3 {
				t.Errorf("layout %q, -t %d -g %d -G %d from\n%s", r.Layout, r.Stated.Threads, r.Stated.GPUsPerThread, r.GraphLaunches, text)
			}
		}
	}
	if _, records := importText(t, newHead+sweepOf(8, 100)); records[0].Layout != "" {
		t.Errorf("a log without a banner has the layout %q", records[0].Layout)
	}
}

// The numbers of a broadcast do not show its ranks.
func TestAJSONReportListsOneDeviceOfEachProcess(t *testing.T) {
	_, records := importText(t, `{"args":["broadcast_perf"],"config":{"nthreads":2,"ngpus":4,"iterations":20,"devices":[`+
		`{"rank":0,"hostname":"a"},{"rank":8,"hostname":"b"}]},"results":[{"size":1048576,"count":262144,"type":"float",`+
		`"redop":"none","root":"0","out_of_place":{"time":100,"alg_bw":10.48576,"bus_bw":10.48576,"nwrong":0}}]}`)
	if r := records[0]; r.Ranks != 16 || r.Nodes != 2 || r.Scope != record.GlobalScope {
		t.Errorf("%d ranks on %d nodes in scope %q, want 16 on 2 in global", r.Ranks, r.Nodes, r.Scope)
	}
}

func TestVersionAfterATestThatDidNotEnd(t *testing.T) {
	const (
		table = "#  Rank  0 Group  0 Pid 7 on a device  0 [0x1b] H100\n#  Rank  1 Group  0 Pid 8 on b device  0 [0x1b] H100\n" +
			"# size count type redop root time algbw busbw #wrong time algbw busbw #wrong\n"
		row     = "1000000 250000 float sum -1 100.0 10.00 10.00 0 100.0 10.00 10.00 0\n"
		summary = "# Out of bounds values : 0 OK\n# Avg bus bandwidth : 10\n"
		failure = "a: Test NCCL failure common.cu:401 'remote process exited or there was a network error / '\n"
	)
	head := func(minor int, op string, iters int) string {
		return fmt.Sprintf("# nccl-tests version 2.%d.6 nccl-headers=2%[1]d07 nccl-library=2%[1]d07\n# Collective test starting: %s_perf\n"+
			"# nThread 1 nGpus 1 minBytes 1000000 maxBytes 1000000 step: 2(factor) warmup iters: 5 iters: %d validation: 1\n", minor, op, iters)
	}
	for name, first := range map[string]string{
		"failed before its rows": head(17, "alltoall", 20) + table + failure,
		"failed after a row":     head(17, "all_reduce", 20) + table + row + failure,
		"hung":                   head(17, "alltoall", 20) + table,
		"other settings":         head(17, "all_reduce", 50) + table + failure,
		"ended":                  head(17, "all_reduce", 20) + table + row + summary,
	} {
		_, all := importText(t, first+head(18, "all_reduce", 20)+table+row+summary)
		for i, want := range map[int]string{0: "2.17.6", len(all) - 1: "2.18.6"} {
			if got := all[i].Config["nccl_tests"]; got != want {
				t.Errorf("%s: record %d has version %q, expected %s", name, i, got, want)
			}
		}
	}
}
