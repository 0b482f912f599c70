package imports

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"busbw/reports/base/textio"
	"busbw/reports/compare"
	"busbw/reports/record"
)

// Each damaged or edited log gives the expected summary and verdict.
func TestEditedLogs(t *testing.T) {
	const (
		banner = "# nThread 1 nGpus 1 minBytes 8 maxBytes 1048576 validation: 1\n"
		start  = "# Collective test starting: all_reduce_perf\n"
		ranks  = "# Rank 0 Pid 5 on ash device 0 [0x01] Card\n# Rank 1 Pid 6 on elm device 0 [0x01] Card\n"
		head   = "# size count type redop root time algbw busbw #wrong time algbw busbw #wrong\n"
		fast   = "1048576 262144 float sum -1 100.0 10.49 10.49 0 100.0 10.49 10.49 0\n"
		slow   = "1048576 262144 float sum -1 400.0 2.62 2.62 0 400.0 2.62 2.62 0\n"
		old    = "# size count type time algbw busbw error time algbw busbw error\n"
		title  = "RDMA_Read BW Test\n"
		rates  = "#bytes #iterations BW peak[Gb/sec] BW average[Gb/sec]\n"
		rate   = "65536 900 81.00 80.00\n"
		broken = "ash:5:7 [0] net.cc:1 NCCL WARN NET/IB : Got completion from peer elm with error 12, opcode 0\n"
	)
	end := func(side, host string) string {
		return side + " address: LID 0000 QPN 0x1 PSN 0x" + host + "\nGID: 00:00:00:00:00:00:00:00:00:00:255:255:10:00:00:" + host + "\n"
	}
	card := func(n, row string) string {
		return title + "Device : card" + n + "\n" + end("local", n) + end("remote", "9") + rates + row
	}
	for _, c := range []struct {
		name, text, want string
		bad              bool
	}{
		{"two runs", head + slow + head + fast, "2 runs, from 2.62 GB/s in #1 to 10.49 GB/s", false},
		{"many runs", strings.Repeat(head+fast, 4) + head + slow, "5 runs, from 2.62 GB/s in #5 to 10.49 GB/s", false},
		{"side by side", strings.TrimSpace(slow) + " | " + fast, "2 runs, from 2.62 GB/s in #1 to 10.49 GB/s", false},
		{"rows from grep", slow + strings.TrimSpace(fast) + " <-- good\n", "2 runs, from 2.62 GB/s in #1 to 10.49 GB/s", false},
		{"in a comment", "ib_read_bw -b elm\n# " + rates + "# " + rate, "5.00 GB/s per direction", false},
		{"both ends", rates + rates + rate + rate, "1 row: complete", false},
		{"two launchers", "0: " + slow + "[1,0]<stdout>:" + fast, "2 runs (communicators)", false},
		{"old all_gather", old + "1048576 65536 float 100.0 10.49 7.86 N/A 100.0 10.49 7.86 N/A\n", "all_gather, 4 ranks", false},
		{"wrong without a footer", old + "1048576 65536 float 100.0 10.49 7.86 2e+00 100.0 10.49 7.86 0e+00\n",
			"wrong data in 1 of 2", false},
		{"another test's command", "broadcast_perf\n1048576 262144 float sum -1 100.0 10.49 15.73 0 100.0 10.49 15.73 0\n",
			"all_reduce, 4 ranks", false},
		{"name of a build", "# Collective test starting: all_reduce_perf_mpi\n" + fast, "all_reduce, 2 ranks", false},
		{"AMD", strings.ReplaceAll(ranks, "Card", "AMD Card") + fast, "rccl-tests", false},
		{"failed row", head + strings.TrimSpace(fast) + " FAILED\n", "nothing was measured; 1 test FAILED", true},
		{"dies in a row", head + "8 2 float sum -1 ash: Test CUDA failure x.cu:1 'system not yet initialized' (802) too\n",
			"fabric manager", true},
		{"dies in a bare row", "8 2 float sum -1 ash: Test CUDA failure x.cu:1 'out of memory' again\n", "out of memory", true},
		{"NCCL's cause", "NCCL WARN no room\nash: Test NCCL failure x.cu:1 'invalid usage'\n", "closest message: no room", true},
		{"each its own end", head + "Test timeout\nall_reduce_perf -b 8\n" + head, "1 test FAILED; 1 test hung", true},
		{"rows left out", banner + head + "[...]\n", "no complete row", true},
		{"hang, then a run", banner + ranks + head + strings.Replace(banner, " 8 ", " 64 ", 1) + ranks + head + fast,
			"next suspect the network", true},
		{"retry", banner + ranks + head + banner + ranks + head + fast, "2 passed, 0 failed; 1 test hung", true},
		{"retry with a setting", start + banner + ranks + head + "export NCCL_A=1\n" + start + banner + ranks + head + fast,
			"2 passed, 0 failed; 1 test hung", true},
		{"slow first of large sizes", head + "524288 131072 float sum -1 5243 0.10 0.10 0 5243 0.10 0.10 0\n" + fast +
			"2097152 524288 float sum -1 200.0 10.49 10.49 0 200.0 10.49 10.49 0\n", "first size took 52.4 times", false},
		{"failed accesses", "NCCL DIAG [INFO] p2p: only 9/12 passed\n", "only 9/12", true},
		{"diagnosis without a topic", "NCCL DIAG [INFO] a step returned 2\n", "WARN NCCL's diagnostics: a step", false},
		{"late node", markedDump("AllReduce", 900, 900, 500, 500), "findings straggler node n1:", false},
		{"late one of two", markedDump("AllReduce", 900, 500), "findings straggler rank 1 of 2 on n0", false},
		{"network breaks", ranks + head + fast + broken, "result FAIL: the network: a work request failed with status 12", true},
		{"bold", "ib_read_bw elm\n" + rates + "65536 ... 81.00 **80.00** <- here\n", "read_bw 64 KiB: cross 10.00 GB/s", false},
		{"only the error", "Completion with error at client\nFailed status 13: wr_id 0\n",
			"findings a work request failed with status 13", true},
		{"no path", title + "Failed to modify QP 7 to RTR\n", "GID index", true},
		{"fails after rows", title + rates + rate + "Failed status 12: wr_id 0\n", "1 test FAILED speed read_bw", true},
		{"loopback", title + end("local", "1") + end("remote", "1") + rates + rate, "intra 10.00 GB/s", false},
		{"two queue pairs", title + end("local", "1") + end("local", "1") + end("remote", "2") + rates + rate, "cross 10.00 GB/s", false},
		{"slow RoCE card", card("1", rate) + card("2", rate) + card("3", "65536 900 41.00 40.00\n"), "findings card3", false},
		{"latency", "Send Latency Test\n#bytes #iterations t_avg[usec]\n2 900 1.50\n65536 900 9.00\n", "speed send_lat 2 B", false},
	} {
		text, all := importText(t, c.text)
		var e Ends
		var b strings.Builder
		e.Add(text)
		conclusion := e.Conclude(all)
		if text.Describe(&b) != nil || conclusion.Write(&b) != nil {
			t.Fatal("not written")
		}
		if !strings.Contains(strings.Join(strings.Fields(b.String()), " "), c.want) || text.Bad() != c.bad {
			t.Errorf("%s: bad %t, want %q in\n%s", c.name, text.Bad(), c.want, &b)
		}
	}
}

// markedDump returns a dump in format v4.3, with two ranks per node and the given time in µs for each rank.
func markedDump(op string, times ...int) (text string) {
	for rank, us := range times {
		text += fmt.Sprintf(`{"header":{"id":"c","rank":%d,"n_ranks":%d},"metadata":{"inspector_output_format_version":"v4.3",`+
			`"hostname":"n%d"}}`+"\n", rank, len(times), rank/2)
		for n := range 6 {
			text += fmt.Sprintf(`{"coll_perf":{"coll":%q,"coll_sn":%d,"coll_msg_size_bytes":4096,"coll_exec_time_us":%d}}`+"\n", op, n, us)
		}
	}
	return text
}

func TestRootIsNotLate(t *testing.T) {
	text, _ := importText(t, markedDump("Broadcast", 20, 900, 900, 900))
	if cause := text.cause().Got; cause != "" {
		t.Error(cause)
	}
}

func TestPerftestsCompared(t *testing.T) {
	run := func(before, mtu, lid string) string {
		return before + "Send BW Test\nMtu : " + mtu + "[B]\nlocal address: LID 0x7 QPN 0x1 PSN 0x1\nremote address: LID " +
			lid + " QPN 0x2 PSN 0x2\n" +
			"#bytes #iterations BW peak[Gb/sec] BW average[Gb/sec]\n4096 900 31.00 30.00\n"
	}
	for _, c := range [][3]string{
		{run("", "512", "0x7"), run("", "512", "0x8"), "loopback [true (unset)]"},
		{run("", "512", "0x8") + run("Using ROCm Device with ID: 1, Name: Card\n", "1024", "0x8"), run("", "2048", "0x8") +
			run("initializing CUDA\n", "4096", "0x8"), "memory [host hip host cuda]"},
	} {
		_, a := importText(t, c[0])
		_, b := importText(t, c[1])
		got, err := compare.Compare([]compare.Input{compare.NewInput("a", a), compare.NewInput("b", b)}, compare.CompareOptions{})
		if err != nil || !strings.Contains(fmt.Sprint(got.Differ), c[2]) {
			t.Errorf("%v, %v; want %s", got, err, c[2])
		}
	}
}

func TestKilledJob(t *testing.T) {
	whole := markedDump("AllReduce", 900, 300)
	files := []textio.Source{textio.Stdin(strings.NewReader(whole[:len(whole)/2-9])), textio.Stdin(strings.NewReader(whole[len(whole)/2:]))}
	text, err := ReadDumps(files, "job", func(record.Result) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	if cause := text.cause().Got; !strings.HasPrefix(cause, "straggler rank 1") || len(text.Warnings) != 1 {
		t.Errorf("%q, %q", cause, text.Warnings)
	}
}

func TestRowsThatTouchOrHoldLabels(t *testing.T) {
	const begin, half = "1073741824 268435456 float sum -1", " 4129.8 260.00 455.00 0"
	for name, row := range map[string]string{
		"a time with one decimal":   begin + " 4129.8260.00455.00 0 4129.8260.00455.00 0",
		"only time and algbw":       begin + " 4129.8260.00 455.00 0" + half,
		"root and time":             begin + half[1:] + half,
		"wrong and time":            begin + half + half[1:],
		"count and type":            "1073741824 536870912bfloat16 sum -1" + half + half,
		"one blank behind each tag": "[1,0]<stdout>:" + begin + "[1,0]<stdout>:" + half + "[1,0]<stdout>:" + half,
		"labels of srun":            " 0: " + begin + " 0: " + half + " 0: " + half,
	} {
		t.Run(name, func(t *testing.T) {
			text, all := importText(t, row+"\n")
			if len(all) != 2 {
				t.Fatalf("%d records, %+v", len(all), text)
			}
			for _, r := range all {
				if r.Bytes != 1<<30 || !near(r.Seconds[0], 4129.8e-6) || *r.Stated.Algbw != 260 || r.Root != nil {
					t.Errorf("%+v, %+v", r, r.Stated)
				}
			}
		})
	}
}

// Encodings and wrappers of a whole log do not change its records.
func TestWrappings(t *testing.T) {
	want, records := importText(t, plainLog)
	quoted := func(line string) string { b, _ := json.Marshal(line); return string(b) }
	wide := func(big bool) func(string) string {
		return func(text string) string {
			var b strings.Builder
			for _, u := range utf16.Encode([]rune("\ufeff" + text)) {
				lo, hi := byte(u), byte(u>>8)
				if big {
					lo, hi = hi, lo
				}
				b.WriteByte(lo)
				b.WriteByte(hi)
			}
			return b.String()
		}
	}
	lines := func(change func(string) string) func(string) string {
		return func(text string) string { return each(text, func(_ int, line string) string { return change(line) }) }
	}
	for what, wrap := range map[string]func(string) string{
		"UTF-16, as PowerShell redirects": wide(false),
		"UTF-16, big end first":           wide(true),
		"UTF-8 with a mark and line ends": func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") },
		"blanks of a web page":            func(text string) string { return strings.ReplaceAll(text, " ", "\u00a0") },
		"a terminal's titles and colours": lines(func(l string) string {
			return "\x1b]0;user@host: ~\x07\x1b[1;31m" + l +
				"\x1b[0m\x1b(B"
		}),
		"a log collector's message": lines(func(l string) string {
			return `{"@timestamp":"2026-11-30T10:00:00Z","message":` + quoted(l) + `,"host":"a"}`
		}),
		"a log collector's msg":             lines(func(l string) string { return `{"level": "info", "msg": ` + quoted(l) + "}" }),
		"a container engine, keys in order": lines(func(l string) string { return `{"log":` + quoted(l+"\n") + `,"stream":"stdout"}` }),
		"a container engine, out of order":  lines(func(l string) string { return `{"stream": "stdout", "log": ` + quoted(l+"\n") + "}" }),
		"journalctl -o json":                lines(func(l string) string { return `{"MESSAGE":` + quoted(l) + `,"_PID":"1"}` }),
		"bytes, as Python shows them":       lines(func(l string) string { return `b'` + l + `\n'` }),
		"Python's logging":                  lines(func(l string) string { return "INFO:root:" + l }),
		"a logging format":                  lines(func(l string) string { return "[2026-11-30 10:00:00,123][INFO] - " + l }),
		"one string of Ansible": func(text string) string {
			return `ok: [gpu-a] => {"changed": true, "stdout": ` + quoted(text) + `, "rc": 0}`
		},
		"lines of Ansible": func(text string) string {
			return "ok: [gpu-a] => {\n    \"out.stdout_lines\": [\n" +
				lines(func(l string) string { return "        " + quoted(l) + "," })(text) + "    ]\n}\n"
		},
		"tabs": func(text string) string { return strings.ReplaceAll(text, "     ", "\t") },
	} {
		same(t, what, wrap(plainLog), want, records)
	}
	// A truncated average is ignored.
	got, _ := importText(t, plainLog[:strings.Index(plainLog, "29.7567")+2])
	if w := got.Runs[0]; w.Average != nil || len(w.Notes) > 0 {
		t.Errorf("cut in the average: %+v", w)
	}
	// rccl-tests marks bad values with an asterisk.
	got, all := importText(t, strings.Replace(plainLog, "23.16       0", "23.16      3*", 1))
	if len(all) != 6 || *all[0].Wrong != 3 || len(got.Warnings) > 0 {
		t.Errorf("a mark of a bad value: %+v", all)
	}
}

// Touching numbers are separated if size, time and rate agree. Otherwise there is a warning.
func TestTouchingColumns(t *testing.T) {
	const head = "#       size         count      type   redop    root     time   algbw   busbw #wrong     time   algbw   busbw #wrong\n"
	for row, n := range map[string]int{
		"17179869184    4294967296     float     sum      -1  123456.78139.16243.52       0  123456.78139.16243.52       0\n": 2,
		"17179869184    4294967296     float     sum      -1  123456139.16243.52       0  123456.78  139.16243.52       0\n":  2,
		"17179869184    4294967296     float     sum      -1  123456139.16993.52243.1       0  123456.78139.16243.52  0\n":    0,
		"16M               4194304     float     sum      -1   123.45  139.16  243.52       0   123.45  139.16  243.52  0\n":  0,
	} {
		got, all := importText(t, head+row)
		all = slices.DeleteFunc(all, func(r record.Result) bool { return r.Error != "" })
		if len(all) != n || n == 0 && len(got.Warnings) != 1 {
			t.Errorf("%s%d records, %q", row, len(all), got.Warnings)
		}
		for _, r := range all {
			if *r.Stated.Algbw != 139.16 || *r.Stated.Busbw != 243.52 || r.Seconds[0] < 0.123456 || r.Seconds[0] > 0.123457 {
				t.Errorf("%s%+v %+v", row, r, r.Stated)
			}
		}
	}
}

// Labels from grep, or from pdsh on consecutive hosts, do not indicate a failed launch. Two ranks that print tables
// do.
func TestNamesBeforeLines(t *testing.T) {
	name := func(who string) string { return each(plainLog, func(_ int, l string) string { return who + l }) }
	for text, found := range map[string]bool{
		name("run1.log:") + name("run2.log:"):           false,
		name("[1,0]<stdout>:") + name("[1,1]<stdout>:"): true,
		name("0: ") + name("1: "):                       true,
	} {
		got, all := importText(t, text)
		if len(all) != 12 || (len(got.Findings) > 0) != found {
			t.Errorf("%.20q: %d records, %+v", text, len(all), got.Findings)
		}
	}
	// Interleaved lines show that the hosts ran at the same time.
	mixed := each(plainLog, func(_ int, l string) string { return "gpu-a: " + l + "\ngpu-b: " + l })
	if got, _ := importText(t, mixed); len(got.Findings) != 1 {
		t.Errorf("mixed: %+v", got)
	}
}

// A run that misses NCCL_TESTS_MIN_BW fails.
func TestMinimumBandwidth(t *testing.T) {
	got, _ := importText(t, strings.Replace(plainLog, "29.7567 ", "29.7567 FAILED", 1))
	if !got.Bad() || !got.Runs[0].Low || got.Runs[0].Failed {
		t.Errorf("%+v", got.Runs)
	}
	if got, _ := importText(t, strings.Replace(plainLog, "29.7567 ", "29.7567 OK", 1)); got.Bad() {
		t.Errorf("%+v", got.Runs)
	}
}
