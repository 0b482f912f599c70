package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// ncclTest describes one launch of nccl-tests on two ranks, from 1 KiB on.
type ncclTest struct {
	op       string
	max      int64
	factor   int64
	slowdown float64
	keep     func(size int64) bool // the rows that are printed
	channel  string                // of NCCL's log
	cut      bool                  // it has no summary
	bare     bool                  // it has no banner
	after    string
}

func wholeTest() ncclTest {
	return ncclTest{op: "all_reduce", max: 1 << 30, factor: 4, slowdown: 1, keep: upToSize(1 << 40)}
}

func upToSize(last int64) func(int64) bool { return func(size int64) bool { return size <= last } }

func (n ncclTest) log(random *rand.Rand) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Collective test starting: %s_perf\n", n.op)
	if !n.bare {
		fmt.Fprintf(&b, "# nThread 1 nGpus 1 minBytes 1024 maxBytes %d step: %d(factor) warmup iters: 5 iters: 20 validation: 1\n",
			n.max, n.factor)
	}
	b.WriteString("# Using devices\n")
	for rank := range 2 {
		fmt.Fprintf(&b, "#  Rank %d Group 0 Pid 10 on gpu0%[1]d device 0 [0x18] NVIDIA H100\n", rank)
	}
	if n.channel != "" {
		fmt.Fprintf(&b, "gpu00:10:10 [0] NCCL INFO Channel 00/0 : 0[0] -> 1[0] [send] via %s\n", n.channel)
	}
	b.WriteString("# size count type redop root time algbw busbw #wrong time algbw busbw #wrong\n")
	sum, rows, noise := 0.0, 0.0, 1+0.005*random.Float64()
	for size := int64(1024); size <= n.max; size *= n.factor {
		micros := (20 + float64(size)/40e3) * n.slowdown * noise
		if rate := float64(size) / micros / 1e3; n.keep(size) {
			half := fmt.Sprintf(" %.2f %.2f %.2[2]f 0", micros, rate)
			fmt.Fprintf(&b, "%d %d float sum -1%s%[3]s\n", size, size/4, half)
			sum, rows = sum+rate, rows+1
		}
	}
	if !n.cut {
		fmt.Fprintf(&b, "# Out of bounds values : 0 OK\n# Avg bus bandwidth : %.4f\n", sum/rows)
	}
	return b.String() + n.after
}

// gateOf compares the files old and new in the working directory.
func gateOf(t *testing.T, failIf string, files ...string) (status int, conclusion string) {
	t.Helper()
	var out, errs strings.Builder
	status = statusOf((&compareFlags{margin: "2%", format: "table", failIf: failIf}).run(&out, &errs, files))
	screen := out.String()
	return status, strings.Join(strings.Fields(screen[strings.LastIndex(screen, "\n\n")+1:]), " ")
}

func expectGate(t *testing.T, name string, want int, unjudged string, files ...string) {
	t.Helper()
	status, conclusion := gateOf(t, "slower=5%", files...)
	_, named, _ := strings.Cut(conclusion, "not judged ")
	if status != want || !strings.Contains(named, unjudged) || (named == "") != (unjudged == "") {
		t.Errorf("%s: exit status %d, expected %d and %q as not judged, in: %s", name, status, want, unjudged, conclusion)
	}
	expectGateJUnit(t, name, want, files...)
}

func TestGateOnLogs(t *testing.T) {
	t.Chdir(t.TempDir())
	const crash = "gpu01: Test NCCL failure common.cu:404 'unhandled system error'\n"
	const timeLimit = "slurmstepd: error: *** STEP 7.0 ON gpu00 CANCELLED AT 2026-12-01T10:00:00 DUE TO TIME LIMIT ***\n"
	type edit = func(launch int, n *ncclTest)
	same := func(int, *ncclTest) {}
	stop := func(_ int, n *ncclTest) { n.keep, n.cut = upToSize(256<<10), true }
	in := func(launches int, e edit) edit {
		return func(launch int, n *ncclTest) {
			if launch < launches {
				e(launch, n)
			}
		}
	}
	both := func(a, b edit) edit { return func(launch int, n *ncclTest) { a(launch, n); b(launch, n) } }
	then := func(text string) edit { return func(_ int, n *ncclTest) { n.after = text } }
	crashes, outOfTime := both(stop, then(crash)), both(stop, then(timeLimit))
	coarser := func(_ int, n *ncclTest) { n.factor = 16 }
	via := func(channel string) edit { return func(_ int, n *ncclTest) { n.channel = channel } }
	smaller := func(_ int, n *ncclTest) { n.max = 1 << 20 }
	reduced := func(_ int, n *ncclTest) { n.keep = upToSize(1 << 20) }
	skipRow := func(_ int, n *ncclTest) { n.keep = func(size int64) bool { return size != 4096 } }
	noSummary := func(_ int, n *ncclTest) { n.cut = true }
	hang := func(_ int, n *ncclTest) { n.keep, n.cut, n.after = upToSize(0), true, crash }
	second := func(e edit) edit { // it adds a test of another operation
		return func(launch int, n *ncclTest) {
			next := wholeTest()
			next.op = "broadcast"
			e(launch, &next)
			n.after = next.log(rand.New(rand.NewPCG(2, uint64(launch))))
		}
	}
	const lost = "12 cases that new lost: all_reduce float sum, scope cross, 1 MiB to 1 GiB"
	for _, c := range skiptest.First(10, []struct {
		name     string
		old, new edit
		status   int
		unjudged string
	}{
		{"whole logs", same, same, exitOK, ""},
		{"slower", same, func(_ int, n *ncclTest) { n.slowdown = 1.1 }, exitFound, ""},
		{"a crash", same, crashes, exitFound, lost},
		{"a cut", same, stop, exitFound, lost},
		{"a cut without a banner", same, both(stop, func(_ int, n *ncclTest) { n.bare = true }), exitFound, lost},
		{"too little memory", same, reduced, exitFound, "10 cases that new lost"},
		{"a missing row", same, skipRow, exitFound, "2 cases that new lost"},
		{"no row at all", same, hang, exitFound, ""},
		{"one launch without a row", in(1, hang), in(1, hang), exitFail, ""},
		{"one launch stops, and the next follows", same, in(1, stop), exitFound, ""},
		{"one launch crashes", same, in(1, crashes), exitFound, ""},
		{"one launch crashes before its first row", same, in(1, hang), exitFound, ""},
		{"one launch crashes, and then hangs", same, in(1, both(stop, then(crash+timeLimit))), exitFound, ""},
		{"one launch is killed", same, in(1, both(stop, then("srun: error: gpu01: task 1: Killed\n"))), exitFound, ""},
		{"one launch runs out of time", same, in(1, outOfTime), exitFail, ""},
		{"which its other ranks report", same, in(1, both(stop, then(timeLimit+crash))), exitFail, ""},
		{"a crash follows the time limit of another launch", same,
			both(in(2, crashes), in(1, then(timeLimit))), exitFound, ""},
		{"only the baseline crashes", in(1, crashes), same, exitOK, ""},
		{"the baseline crashes alike", in(1, crashes), in(2, crashes), exitFail, ""},
		{"the baseline is only cut", in(1, stop), in(1, crashes), exitFound, ""},
		{"the baseline hangs alike", in(1, stop), in(1, stop), exitFail, ""},
		{"the baseline runs out of time", in(1, outOfTime), in(1, stop), exitFound, ""},
		{"the baseline crashes in another operation", both(second(same), in(1, second(crashes))),
			both(second(same), in(1, crashes)), exitFound, ""},
		{"the baseline crashes far less often", in(1, crashes), in(7, crashes), exitFound, "12 cases with too few launches"},
		{"seven launches hang", same, in(7, stop), exitFound, "12 cases with too few launches to test new"},
		{"seven launches run out of time", same, in(7, outOfTime), exitFail, "12 cases with too few launches to test new"},
		{"a smaller -e", same, smaller, exitFail, "10 cases that new did not run"},
		{"a smaller -e, without summaries", same, both(smaller, noSummary), exitFail, "10 cases that new did not run"},
		{"a larger -f, and one cut", same, both(coarser, in(1, outOfTime)), exitFail, "10 cases that new did not"},
		{"a larger -f, and one hang", same, both(coarser, in(1, stop)), exitFound, "10 cases that new did not"},
		{"a larger -e", smaller, same, exitOK, "10 cases that old did not run"},
		{"the baseline is cut", stop, same, exitFail, "12 cases that old lost"},
		{"both are cut", stop, stop, exitFound, "all_reduce above 256 KiB, which new planned"},
		{"both have too little memory", reduced, reduced, exitOK, "all_reduce above 1 MiB, which new planned"},
		{"another operation", second(same), same, exitFail, "22 cases that new did not run: broadcast"},
		{"which hangs", second(same), second(hang), exitFound, "22 cases that new lost: broadcast"},
		{"which hangs, and is new", same, second(hang), exitFound, "broadcast, which new planned"},
		{"which never begins", second(same), then(timeLimit), exitFound, "22 cases that new lost: broadcast"},
		{"the same link", via("NET/IB/0/GDRDMA"), via("NET/IB/1/GDRDMA"), exitOK, ""},
		{"a lesser link", via("NET/IB/0/GDRDMA"), via("NET/Socket/0"), exitFail, "new ran over TCP, and old over RDMA"},
		{"no GPUDirect", via("NET/IB/0/GDRDMA"), via("NET/IB/0"), exitFail, "new ran staged through host memory"},
	}) {
		random := rand.New(rand.NewPCG(1, 2))
		for file, change := range map[string]edit{"old": c.old, "new": c.new} {
			var text string
			for launch := range 10 {
				n := wholeTest()
				change(launch, &n)
				text += n.log(random)
			}
			clitest.WriteFile(t, file, text)
		}
		expectGate(t, c.name, c.status, c.unjudged, "old", "new")
		status, conclusion := gateOf(t, "", "old", "new")
		reported, _ := reportOf("old", "new")
		if conclusion != "" && ((status == exitOK) != (reported == exitOK) || !strings.Contains(conclusion, c.unjudged)) {
			t.Errorf("%s, without the gate: exit status %d, and %d in a report: %s", c.name, status, reported, conclusion)
		}
	}
}

// The logs have 42 rows, for which eight launches are needed.
func TestGateNeedsEnoughLaunches(t *testing.T) {
	t.Chdir(t.TempDir())
	random := rand.New(rand.NewPCG(3, 4))
	for launches, want := range map[int]int{5: exitFail, 6: exitFail, 8: exitFound} {
		for file, slowdown := range map[string]float64{"old": 1, "new": 3} {
			n, text := wholeTest(), ""
			n.factor, n.slowdown = 2, slowdown
			for range launches {
				text += n.log(random)
			}
			clitest.WriteFile(t, file, text)
		}
		expectGate(t, fmt.Sprint(launches, " launches"), want, "", "old", "new")
	}
}

// Each launch of these files has 1 KiB and 1 MiB.
func TestGateOnResultsFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(file string, planned int, change func(*record.Result)) string {
		clitest.WriteLaunches(t, file+".jsonl", file, 8, 1e-3, func(r *record.Result) {
			r.Planned, r.Link, r.Memory = planned, record.LinkVerbs, "cuda"
			change(r)
		})
		return file + ".jsonl"
	}
	same, smaller := func(*record.Result) {}, func(r *record.Result) { r.Bytes = min(r.Bytes, 4096) }
	old := write("old", 16, same)
	expectGate(t, "whole", exitOK, "", old, write("whole", 16, same))
	expectGate(t, "cut after eight launches", exitOK, "", old, write("late", 20, same))
	expectGate(t, "other sizes", exitFail, "1 case that other did not run", old, write("other", 16, smaller))
	expectGate(t, "missing results", exitFound, "1 case that short lost", old, write("short", 24, smaller))
	expectGate(t, "a variant with nothing in common", exitFail, "2 cases that reduce did not run", old, "whole.jsonl",
		write("reduce", 16, func(r *record.Result) { r.Op = "reduce" }))
	crashed := write("crashed", 16, func(r *record.Result) {
		if r.Launch == 3 && r.Bytes > 4096 {
			r.Seconds, r.Link, r.Error = nil, "", "gpu01: unhandled system error"
		}
	})
	expectGate(t, "one launch crashes", exitFound, "", old, crashed)
	expectGate(t, "only the baseline crashes", exitOK, "", crashed, old)
	if _, conclusion := gateOf(t, "", old, crashed); !strings.Contains(conclusion, "crashed in 1 of 8 launches") {
		t.Errorf("a crash, without the gate: %s", conclusion)
	}
	var screen strings.Builder
	if err := (&compareFlags{margin: "2%", format: "table"}).run(&screen, &screen, []string{old, crashed}); statusOf(err) != exitFail ||
		strings.Contains(screen.String(), "differs: link") {
		t.Errorf("a launch that crashed has no link: %v\n%s", err, &screen)
	}
	tcp := write("tcp", 16, func(r *record.Result) {
		if r.Launch == 0 {
			r.Link = record.LinkTCP
		}
	})
	expectGate(t, "one launch over TCP", exitFail, "tcp ran over TCP or over RDMA, and old over RDMA", old, tcp)
	host := write("host", 16, func(r *record.Result) { r.Memory = record.MemoryHost })
	expectGate(t, "host memory", exitFail, "host ran in host memory, and old in GPU memory", old, host)
	var out, errs strings.Builder
	err := (&compareFlags{margin: "2%", format: "csv"}).run(&out, &errs, []string{old, host})
	if err != nil || !strings.Contains(errs.String(), "not judged: the speed in GPU memory") {
		t.Errorf("as CSV: %v, %q", err, &errs)
	}
	if _, conclusion := gateOf(t, "", host, old); !strings.Contains(conclusion, "note old ran in GPU memory, and host in host memory") {
		t.Errorf("a better memory: %s", conclusion)
	}
}

// Each night imports a log of the same name. The names of the files are not in the order of their age.
func TestNightlyGateOnImportedLogs(t *testing.T) {
	t.Chdir(t.TempDir())
	random, begin := rand.New(rand.NewPCG(5, 6)), time.Now().Add(-time.Hour)
	var last string
	for night, slowdown := range []float64{1, 1, 1.25, 1.25, 1.25, 1.25, 1.25, 1.25} {
		n, text := wholeTest(), ""
		n.max, n.slowdown = 4096, slowdown
		for range 8 {
			text += n.log(random)
		}
		clitest.WriteFile(t, "nccl.log", text)
		loaded, err := inputs.Read([]string{"nccl.log"}, inputs.Options{})
		var lines bytes.Buffer
		for _, r := range loaded.Results {
			err = errors.Join(err, json.NewEncoder(&lines).Encode(r))
		}
		last = fmt.Sprintf("%d.jsonl", 9-night)
		clitest.WriteFile(t, last, lines.String())
		if err := errors.Join(err, os.Chtimes(last, begin, begin.Add(time.Duration(night)*time.Minute))); err != nil {
			t.Fatal(err)
		}
	}
	gate := func() (int, string) {
		var errs strings.Builder
		f := compareFlags{margin: "2%", format: "table", failIf: "slower=5%", baseline: "."}
		return statusOf(f.run(io.Discard, &errs, []string{last})), errs.String()
	}
	if status, errs := gate(); status != exitFound || !strings.HasSuffix(errs, ": 8.jsonl 9.jsonl\n") {
		t.Errorf("after six slow nights: exit status %d: %s", status, errs)
	}
	if err := errors.Join(os.Remove("8.jsonl"), os.Remove("9.jsonl")); err != nil {
		t.Fatal(err)
	}
	if status, errs := gate(); status != exitOK {
		t.Errorf("without the named files: exit status %d: %s", status, errs)
	}
}

// With a log for each launch, no later test shows that the job went on.
func TestGateDoesNotPassALogThatStops(t *testing.T) {
	const timeLimit = "slurmstepd: error: *** STEP 7.0 ON gpu00 CANCELLED AT 2026-12-01T10:00:00 DUE TO TIME LIMIT ***\n"
	t.Chdir(t.TempDir())
	random := rand.New(rand.NewPCG(5, 6))
	for dir, ends := range map[string][]string{"whole": nil, "silent": {""}, "limit": {timeLimit}, "both": {timeLimit, ""}} {
		for launch := range 10 {
			n := wholeTest()
			if launch < len(ends) {
				n.keep, n.cut, n.after = upToSize(256<<10), true, ends[launch]
			}
			clitest.WriteFile(t, fmt.Sprintf("%s/%d.log", dir, launch), n.log(random))
		}
	}
	expectGate(t, "a silent stop", exitFail, "", "whole", "silent")
	expectGate(t, "a time limit", exitFail, "", "whole", "limit")
	expectGate(t, "a time limit excuses no silent stop", exitFail, "", "limit", "silent")
	expectGate(t, "nor does one in another log", exitFail, "", "limit", "both")
	expectGate(t, "both stop alike", exitOK, "", "old=silent", "new=silent")
	expectGate(t, "only the baseline stops", exitOK, "", "silent", "whole")
}
