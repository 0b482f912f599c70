package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
)

func TestCompareCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	clitest.WriteLaunches(t, path("old.jsonl.zst"), "a", 8, 1, nil)
	clitest.WriteLaunches(t, path("same.jsonl"), "b", 8, 1.001, nil)
	clitest.WriteLaunches(t, path("slow.jsonl"), "c", 8, 1.1, nil)
	clitest.WriteLaunches(t, path("@sum.jsonl"), "h", 8, 1, nil)
	clitest.WriteLaunches(t, path("few.jsonl"), "d", 3, 1.1, nil)
	clitest.WriteLaunches(t, path("wrong.jsonl"), "e", 8, 0.5, func(r *record.Result) { r.Wrong = new(int64(7)) })
	clitest.WriteLaunches(t, path("lost.jsonl"), "f", 8, 1, func(r *record.Result) { r.Seconds, r.Error = nil, "node b: killed" })
	clitest.WriteLaunches(t, path("other.jsonl"), "g", 8, 1, func(r *record.Result) { r.Op = "broadcast" })
	for name, algorithms := range map[string][]string{"ab.jsonl": {"a", "b"}, "cd.jsonl": {"c", "d"}} {
		clitest.WriteLaunches(t, path(name), name, 16, 1, func(r *record.Result) { r.Algorithm = algorithms[r.Launch%2] })
	}
	for _, name := range []string{"history/mon.jsonl", "history/tue.jsonl.zst"} {
		clitest.WriteLaunches(t, path(name), name, 8, 1, nil)
	}
	os.WriteFile(path("history/index.txt"), []byte("not a results file"), 0o600)
	clitest.WriteLaunches(t, path("history/today.jsonl"), "today", 8, 1.3, nil)

	for _, c := range []struct {
		args string
		code int
		want string // in either stream
	}{
		{"old.jsonl.zst same.jsonl", exitOK, "2 not significant"},
		{"old.jsonl.zst slow.jsonl", exitOK, "2 slower"},
		{"before=old.jsonl.zst after=slow.jsonl --fail-if slower=5%", exitFound, "regression: after"},
		{"old.jsonl.zst slow.jsonl --fail-if slower=20%", exitOK, "2 slower"},
		{"old.jsonl.zst slow.jsonl --margin 30%", exitOK, "2 not significant"},
		{"old.jsonl.zst few.jsonl", exitOK, "n<6"},
		{"old.jsonl.zst few.jsonl --fail-if slower=5%", exitFail, "no size could be tested"},
		{"old.jsonl.zst wrong.jsonl", exitFound, "WRONG"},
		{"old.jsonl.zst lost.jsonl --fail-if slower=5%", exitFound, "node b: killed"},
		{"old.jsonl.zst same.jsonl --wire 1e-4", exitFound, "ABOVE"},
		{"old.jsonl.zst other.jsonl", exitFail, "op is all_reduce in old and broadcast in other"},
		{"ab.jsonl cd.jsonl", exitOK, "cd:2"},
		{"ab.jsonl cd.jsonl --fail-if slower=5%", exitFail, "the inputs share no setting"},
		{"old.jsonl.zst @sum.jsonl --format csv", exitOK, ",'@sum,"},
		{"old.jsonl.zst nowhere.jsonl", exitFail, "nowhere.jsonl"},
		{"--baseline history same.jsonl", exitOK, "from 24 launches in 3 runs"},
		{"--baseline history history/today.jsonl --fail-if slower=5%", exitFound, "regression: today"},
		{"old.jsonl.zst same.jsonl slow.jsonl --format csv", exitOK, "slower"},
		{"old.jsonl.zst", exitUsage, "--baseline"},
		{"old.jsonl.zst same.jsonl --format xml", exitUsage, "table, md, json, csv, html, junit"},
		{"old.jsonl.zst same.jsonl --format junit", exitUsage, "add --fail-if"},
		{"old.jsonl.zst same.jsonl --fail-if faster=5%", exitUsage, "slower=5%"},
		{"old.jsonl.zst same.jsonl --margin much", exitUsage, "2%"},
		{"old.jsonl.zst same.jsonl --wire -4", exitUsage, "GB/s"},
	} {
		cmd, out, errs := clitest.Command(t, append([]string{"compare"}, strings.Fields(c.args)...)...)
		cmd.Dir = dir
		if err := cmd.Run(); clitest.ExitCode(err) != c.code || !strings.Contains(out.String()+errs.String(), c.want) {
			t.Errorf("compare %s: exit %d, want %d and %q\n%s%s", c.args, clitest.ExitCode(err), c.code, c.want, out, errs)
		}
	}
	cmd, out, errs := clitest.Command(t, "compare", "old.jsonl.zst", "piped=-")
	cmd.Dir = dir
	in, err := os.Open(path("slow.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	cmd.Stdin = in
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK || !strings.Contains(out.String(), "piped: 2 slower") {
		t.Errorf("standard input: exit %d\n%s%s", clitest.ExitCode(err), out, errs)
	}
}

// A log of nccl-tests can be compared like any results file.
func TestCompareReadsLogs(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, micros := range map[string]string{"old.log": "2230.5  240.70  451.31", "new.log": "2453.5  218.82  410.29"} {
		log := "# nThread 1 nGpus 8 minBytes 536870912 maxBytes 536870912 step: 1048576(bytes) warmup iters: 5 iters: 20 agg iters: 1 validation: 1 graph: 0\n" +
			"#       size         count      type   redop    root     time   algbw   busbw #wrong     time   algbw   busbw #wrong\n" +
			"#        (B)    (elements)                               (us)  (GB/s)  (GB/s)            (us)  (GB/s)  (GB/s)\n" +
			"   536870912     134217728     float     sum      -1   " + micros + "      0   " + micros + "      0\n# Out of bounds values : 0 OK\n# Avg bus bandwidth    : 400\n"
		if err := os.WriteFile(filepath.Join(dir, name), []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd, out, errs := clitest.Command(t, "compare", "old.log", "new.log")
	cmd.Dir = dir
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK || !strings.Contains(out.String(), "512 MiB") || !strings.Contains(out.String(), "-9.1 %") || !strings.Contains(out.String(), "n<6") {
		t.Errorf("exit %d\n%s%s", clitest.ExitCode(err), out, errs)
	}
}

// A log with three versions, of which only the averages are left: the second
// lost a quarter, and a variable brought it back.
func TestCompareRunsOfALog(t *testing.T) {
	t.Parallel()
	log, err := filepath.Abs("../../../reports/imports/testdata/version-regression-by-average.txt")
	if err != nil {
		t.Fatal(err)
	}
	cmd, out, errs := clitest.Command(t, "compare", "2.19.4="+log+"#1", "2.20.5="+log+"#2", "channels="+log+"#3")
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s%s", clitest.ExitCode(err), out, errs)
	}
	for _, want := range []string{"-24.4 %", "-0.2 %", "n<6", "differs: nccl_version: 2.19.4 → 2.20.5 → 2.20.5",
		"channels differs from 2.19.4 in 2 respects (NCCL_NCHANNELS_PER_NET_PEER, nccl_version)"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the comparison lacks %q:\n%s", want, out)
		}
	}
	if strings.Contains(out.String(), "2.20.5 differs from") {
		t.Errorf("one thing differs, and there is a warning:\n%s", out)
	}
}

// Each log in a directory is one launch of its variant.
func TestCompareFoldersOfLogs(t *testing.T) {
	t.Parallel()
	dirs := []string{t.TempDir(), t.TempDir()}
	for i, half := range []string{" 100.0 10.00 10.00 0", " 200.0 5.00 5.00 0"} {
		for _, name := range "abcdef" {
			if err := os.WriteFile(filepath.Join(dirs[i], string(name)), []byte("1000000 250000 float sum -1"+half+half+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	if out, errs, _ := clitest.Run(t, "compare", dirs[0], dirs[1], "--fail-if", "slower=5%"); !strings.Contains(errs, "regression:") {
		t.Error(out, errs)
	}
}

// An MPI log can be compared with busbw's results. There is a warning if those went over loopback.
func TestCompareWithMPI(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	log := filepath.Join(dir, "osu.log")
	if err := os.WriteFile(log, []byte("$ mpirun -np 4 osu_allreduce\n# OSU MPI Allreduce Latency Test v7.3\n# Datatype: MPI_FLOAT.\n"+
		"# Size       Avg Latency(us)\n1024                    1.90\n1048576               160.00\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, limit string
		ranks       int
		warned      bool
	}{{"one", record.LoopbackLimit, 4, true}, {"two", "NIC line rate", 4, false}, {"more", "NIC line rate", 8, false}} {
		ours := filepath.Join(dir, c.name+".jsonl")
		clitest.WriteLaunches(t, ours, c.name, 1, 200e-6, func(r *record.Result) {
			r.Link, r.Ranks, r.Limit = record.LinkTCP, c.ranks, &record.Limit{Name: c.limit, GBps: 50}
			r.Config = map[string]string{"NCCL_BUFFSIZE": "4194304"}
		})
		cmd, out, said := clitest.Command(t, "compare", ours, log)
		if err := cmd.Run(); err != nil {
			t.Fatalf("%s: %v: %s", c.name, err, said)
		}
		text := strings.Join(strings.Fields(out.String()), " ")
		if !strings.Contains(text, "1 MiB") || !strings.Contains(text, "where its ranks ran") || strings.Contains(text, "NCCL_BUFFSIZE") ||
			strings.Contains(text, "its nodes share a machine") != c.warned {
			t.Errorf("%s:\n%s", c.name, out)
		}
	}
	if cmd, out, _ := clitest.Command(t, "compare", log, log); cmd.Run() != nil || strings.Contains(out.String(), "where its ranks ran") {
		t.Errorf("two logs:\n%s", out)
	}
}
