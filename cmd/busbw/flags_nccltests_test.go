package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"busbw/coordinator/measure"
)

// parseRun returns the flags of busbw run as they are before it starts to measure.
func parseRun(line string) (*runFlags, error) {
	f, root := &runFlags{caseFlags: newCaseFlags()}, &cobra.Command{}
	cmd := f.newCommand()
	root.AddCommand(cmd)
	if err := cmd.ParseFlags(getoptArgs(root, strings.Fields("run "+line))[1:]); err != nil {
		return nil, flagError(cmd, err)
	}
	if err := noArgs(cmd, cmd.Flags().Args()); err != nil {
		return nil, err
	}
	return f, f.resolve(cmd.Flags(), io.Discard)
}

// The options and their defaults are those of src/common.cu in nccl-tests 2.19.6. -H and -U came later.
func TestEveryDefaultOfNCCLTestsPasses(t *testing.T) {
	options := strings.Fields(`t:nthreads:1 g:ngpus:1 b:minbytes:32M e:maxbytes:32M i:stepbytes:1M f:stepfactor:1 n:iters:20
		m:agg_iters:1 w:warmup_iters:1 N:run_cycles:1 p:parallel_init:0 c:check:1 o:op:sum d:datatype:float r:root:0 z:blocking:0
		y:stream_null:0 T:timeout:0 G:cudagraph:0 C:report_cputime:0 S:report_timestamps:0 J:output_file:out.json a:average:1
		R:local_register:0 x:cta_policy:-1 D:device_implementation:0 V:device_cta_count:16 M:memory:0 u:unalign:0
		I:per_iter_timing:0 K:per_iter_skip:0 H:host_rma_implementation:0 U:tuning:1`)
	if n := len(new(caseFlags).ncclTestsTable()); n != len(options) {
		t.Errorf("the table has %d flags, want %d", n, len(options))
	}
	for _, form := range []string{" -%[1]s %[3]s", " -%[1]s%[3]s", " --%[2]s %[3]s", " --%[2]s=%[3]s"} {
		line := ""
		for _, option := range options {
			o := strings.Split(option, ":")
			line += fmt.Sprintf(form, o[0], o[1], o[2])
		}
		f, err := parseRun(line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		r := f.Request
		got := fmt.Sprintln(f.local, f.format, r.Ops, r.Sizes, r.Memory, r.Iterations, r.Mode, r.Average, r.Timeout)
		if want := "2x2 table [all_reduce broadcast] [33554432] auto 20 pipelined mean 0s\n"; got != want {
			t.Errorf("%s:\ngot  %swant %s", line, got, want)
		}
	}
}

// describeRun lists what the flags of nccl-tests can change, as NAME=VALUE.
func describeRun(f *runFlags) string {
	r := f.Request
	return fmt.Sprintf(" local=%s sizes=%d ops=%v redop=%s all=%t,%t,%t iters=%d warmup=%d mode=%s timeout=%s memory=%s huge=%t"+
		" graph=%d unalign=%d null=%t cpu=%t register=%v policy=%s launches=%d forever=%t output=%s periter=%t skip=%d ",
		f.local, len(r.Sizes), r.Ops, r.Redop, r.AllDtypes, r.AllRedops, r.AllRoots, r.Iterations, r.Warmup, r.Mode, r.Timeout,
		r.Memory, r.Huge, r.GraphLaunches, r.Unalign, r.NullStream, r.CPUTime, r.Register, r.NCCL[ctaPolicyVariable],
		f.Launches, f.Repeat == measure.Forever, f.Output, f.perIter, f.outputOptions().Skip)
}

func TestNCCLTestsMeanings(t *testing.T) {
	for line, want := range map[string]string{
		// From the scripts of CoreWeave, Azure, Oracle and others.
		"-b 512M -e 8G -f 2 -g 1":                    "local=2x2 sizes=5",
		"-b1K -f2 -g1 -e 4G":                         "sizes=23",
		"-b1G -e10G -i9663676416 -n 100":             "sizes=2 iters=100",
		"-b 512KB -e 16G -f 2 -g 1 -w 5 --iters 100": "sizes=16 warmup=5 iters=100",
		"--ngpus 1 --datatype float -b 8 -e 8G -f 2": "sizes=31",
		"-b 16G -e 16G -g 8 -z 1":                    "local=1x8 mode=barrier-timed",

		"-t 2 -g 2 --local 3x2":               "local=3x4",
		"-b 0.5K -e 1024 -f 0 -i 256 -n 0x10": "sizes=3 iters=16",
		"--op max --op all_gather":            "redop=max ops=[all_gather]",
		"--op=all -d all -r -1":               "all=true,true,true",
		"-r all":                              "all=false,false,true",
		"--timeout 60":                        "timeout=1m0s",
		"-T 90s":                              "timeout=1m30s",
		"--memory host --memory 0":            "memory=host",
		"-I -n 5":                             "periter=true iters=5",
		"-I 1 -K 2":                           "periter=true skip=2",
		"--per_iter":                          "periter=true",
		"--output -I --huge=false":            "output=-I periter=false huge=false",
		"--warmup 5 --iter=7":                 "warmup=5 iters=7",
		"-z 2":                                "mode=blocking",
		"-G 4":                                "graph=4 mode=pipelined",
		"-u 3 -y 1 -C 1 -p 1":                 "unalign=3 null=true cpu=true",
		"-N 3":                                "launches=3",
		"-N 0":                                "forever=true",
		"--engine nccl -R 2 -x 1":             "register=[symmetric] policy=1",
	} {
		f, err := parseRun(line)
		if err != nil {
			t.Errorf("%s: %v", line, err)
			continue
		}
		for word := range strings.FieldsSeq(want) {
			if got := describeRun(f); !strings.Contains(got, " "+word+" ") {
				t.Errorf("%s: want %s in%s", line, word, got)
			}
		}
	}
}

func TestNCCLTestsRefusals(t *testing.T) {
	t.Parallel()
	for line, reason := range map[string]string{
		"-H 1 -R 2":                             "one-sided",
		"-D 1 -R 2":                             "part of nccl-tests",
		"-o mulsum":                             "scalar factor",
		"--op mulsum":                           "scalar factor",
		"-R 1":                                  "--engine nccl",
		"-x 2":                                  "--engine nccl",
		"-x 3 --engine nccl":                    "to 2",
		"-G 2 -y 1":                             "default stream",
		"-G 2 -z 2":                             "cannot wait",
		"-a 4":                                  "expected 0 to 3",
		"-z 4":                                  "expected 0 to 3",
		"-g 0":                                  "expected 1 to",
		"-g 64 -t 64":                           "at most",
		"-r -2":                                 "expected a rank",
		"-N 2 --launches 3":                     "omit --launches",
		"-J out.txt":                            "ends in .json",
		"-J absent/out.json":                    "no such file",
		"--out x":                               "unknown flag",
		"--split 7":                             "AND 0x7",
		"--local 1x4 --split MOD3 -r 1":         "has ranks 0 to 0",
		"-d all -o all -r all -b 8 -e 64K -i 8": "limit of a results file",
	} {
		if _, err := parseRun(line); !errors.As(err, new(usageError)) || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: %v; want a usage error with %q", line, err, reason)
		}
	}
}

func TestSplitOfProcessesWithSeveralGPUs(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]bool{"--split MOD2 -g 4": true, "--split MOD2 -t 4": true, "--split MOD2 -g 1": false, "-g 4": false} {
		f, err := parseRun(line)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(strings.Join(f.Request.Notes, "\n"), "divides processes"); got != want {
			t.Errorf("%s: notes %q", line, f.Request.Notes)
		}
	}
}

func TestSplitFromTheEnvironment(t *testing.T) {
	check := func(line, want string) {
		t.Helper()
		f, err := parseRun(line)
		if err != nil {
			t.Fatal(err)
		}
		if got := f.Request.Split.String(); got != want {
			t.Errorf("%q: %s, want %s", line, got, want)
		}
	}
	t.Setenv(splitVariable, "DIV 2")
	check("", "DIV 2")
	t.Setenv(splitMaskVariable, "11")
	check("--engine nccl", "AND 0x11")
	check("--split %2", "MOD 2")
	check("--split none", "AND 0x0")
	t.Setenv(splitMaskVariable, "seven")
	if _, err := parseRun(""); err == nil || !strings.Contains(err.Error(), splitMaskVariable) {
		t.Errorf("got %v, want an error that names the variable", err)
	}
}
