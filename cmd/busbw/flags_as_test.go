package main

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
	"busbw/reports/terminal/fmtutil"
)

// defaultsOfNCCLTests are those of src/common.cu in nccl-tests 2.19.6, with what its programs always do.
const defaultsOfNCCLTests = "--engine nccl --scope global --inplace both --format nccl " +
	"-b 32M -e 32M -i 1M -f 1 -n 20 -w 1 -m 1 -c 1 -z 0 -a 1 -d float -o sum -r 0"

func mustParseRun(t *testing.T, line string) *runFlags {
	t.Helper()
	f, err := parseRun(line)
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return f
}

func TestAsStandsForTheDefaultsOfEachProgram(t *testing.T) {
	for _, op := range strings.Fields("all_reduce all_gather broadcast reduce_scatter reduce alltoall scatter gather sendrecv") {
		want := mustParseRun(t, defaultsOfNCCLTests+" --op "+op)
		for _, name := range []string{op + "_perf", "./build/" + op + "_perf", "/opt/" + op + "_perf_mpi"} {
			want.Request.AsProgram = true
			if got := mustParseRun(t, "--as "+name); !reflect.DeepEqual(got.Request, want.Request) || got.format != want.format {
				t.Errorf("%s: format %s\ngot  %+v\nwant %+v", name, got.format, got.Request, want.Request)
			}
		}
	}
}

func TestFlagsOverrideAs(t *testing.T) {
	const as = " --as reduce_perf "
	for given, replaced := range map[string]string{
		"-z 3": "-z 0", "--blocking=2": "-z 0", "-a3": "-a 1", "--warmup 5": "-w 1", "--iters 7": "-n 20", "--time 1s": "-n 20",
		"-b 30M": "-b 32M", "--maxb 40M": "-e 32M", "-b 8 -f 4": "-b 32M", "--sizes 8,1G": "", "--op max": "", "-I 1": "", "-G 2": "",
		"--engine native": "--engine nccl", "--scope intra": "--scope global", "--inplace in": "--inplace both",
	} {
		want := mustParseRun(t, strings.Replace(defaultsOfNCCLTests, replaced, "", 1)+" --op reduce "+given)
		want.Request.AsProgram = true
		for _, line := range []string{as + given, given + as} {
			if got := mustParseRun(t, line); !reflect.DeepEqual(got.Request, want.Request) {
				t.Errorf("%s:\ngot  %+v\nwant %+v", line, got.Request, want.Request)
			}
		}
	}
	if ops := mustParseRun(t, "--op broadcast"+as).Request.Ops; !slices.Equal(ops, []schedule.Op{schedule.Broadcast}) {
		t.Errorf("--op broadcast: %v", ops)
	}
	for given, want := range map[string]string{
		"--format json": fmtutil.JSONFormat, "--format table": fmtutil.TableFormat, "--ssh a,b --nodes 2": fmtutil.NCCLFormat,
		"--ssh a,b --nodes 1,2": fmtutil.TableFormat,
	} {
		if got := mustParseRun(t, given+as).format; got != want {
			t.Errorf("%s: format %s, want %s", given, got, want)
		}
	}
}

func TestSizesAndTimingOfAs(t *testing.T) {
	const as = "--as all_reduce_perf "
	if got := mustParseRun(t, as+"-e 34M").Request.Sizes; !slices.Equal(got, []int64{32 << 20, 33 << 20, 34 << 20}) {
		t.Errorf("-e alone: %v", got)
	}
	if got := mustParseRun(t, as+"-b 8").Request.Sizes; len(got) != 32 || got[1] != 8+1<<20 {
		t.Errorf("-b alone: %v", got)
	}
	for _, line := range []string{as + "-e 1M", as + "-b 64M", "--as hypercube_perf", "--as all_reduce", "--as="} {
		if _, err := parseRun(line); !errors.As(err, new(usageError)) {
			t.Errorf("%s: %v, want a usage error", line, err)
		}
	}
	for given, want := range map[string]bool{"": false, "-I 0": false, "-I 1": true, "-J out.json": true} {
		if got := mustParseRun(t, as+given).Request.TimesEach; got != want {
			t.Errorf("%s: each iteration is timed: %t", given, got)
		}
	}
	if got := mustParseRun(t, "--as ./all_reduce_perf -b 8 -f 2").testFlags; got != "--as all_reduce_perf --minbytes 8 --stepfactor 2" {
		t.Errorf("a printed command has the flags %s", got)
	}
}

func TestSweepWithAsResumes(t *testing.T) {
	for given, engine := range map[string]string{"": record.NCCLEngine, "--engine native": record.NativeEngine} {
		f, resumed := &sweepFlags{caseFlags: newCaseFlags()}, &sweepFlags{caseFlags: newCaseFlags()}
		fl, again := f.newCommand().Flags(), resumed.newCommand().Flags()
		args := strings.Fields(given + " --as all_gather_perf -b 8M -f 2 --local 1x2 --env NCCL_BUFFSIZE=1048576")
		if err := errors.Join(fl.Parse(args), f.applyAs(fl), f.plan(fl)); err != nil {
			t.Fatal(err)
		}
		resumed.Manifest, resumed.Resume = f.Manifest, true
		if err := errors.Join(restoreFlags(&f.Manifest, again), resumed.applyAs(again), resumed.plan(again)); err != nil {
			t.Fatal(err)
		}
		r := f.Requests[1]
		isQueued := r.Mode == record.Pipelined && r.Average == record.AverageMean && r.Iterations == 20
		if !isQueued || r.EmptyRows || r.Engines[0] != engine || !slices.Equal(r.Sizes, []int64{8 << 20, 16 << 20, 32 << 20}) {
			t.Errorf("%q: %+v", given, r)
		}
		if !reflect.DeepEqual(resumed.Requests, f.Requests) {
			t.Errorf("%q: resumed with %+v, want %+v", given, resumed.Requests[1], r)
		}
	}
}
