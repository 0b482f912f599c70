//go:build linux && cgo

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/compare"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/testkit/hosttest"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nccl/nccltest"
)

const gpuDir, ncclDir = "../../../worker/gpu", "../../../worker/nccl"

// onNCCL runs the calling test with the fake NCCL and a fake driver with four GPUs, configured by env.
func onNCCL(t *testing.T, env ...string) bool {
	t.Helper()
	return gputest.OnFake(t, gpuDir, append([]string{"FAKECUDA_DEVICES=4", gputest.Libraries + nccltest.Library(t, ncclDir)}, env...)...)
}

// NCCL across processes: two workers, each with a runner that holds two ranks,
// in every scope, beside the native engine.
func TestNCCLAcrossProcesses(t *testing.T) {
	if testing.Short() {
		t.Skip("84 sizes take a while")
	}
	t.Parallel()
	if !onNCCL(t, "FAKENCCL_VERSION=22803", "FAKECUDA_MEM=1024") {
		return
	}
	ops := "all_reduce,broadcast,reduce,all_gather,reduce_scatter,alltoall,sendrecv"
	cmd, out, errs := clitest.Command(t, "run", "--local", "2x2", "--engine", "native,nccl", "--op", ops, "--sizes", "64,100K", "-n", "3", "-w", "1", "-c", "2")
	cmd.Env = append(cmd.Env, "NCCL_PROTO=LL128", "NCCL_UNHEARD_OF=1")
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	engines := map[string]int{}
	for _, r := range clitest.Results(t, cmd.Dir) {
		engines[r.Engine]++
		if r.Wrong == nil || *r.Wrong != 0 || r.Error != "" {
			t.Errorf("%s %s %s: wrong %v, error %q", r.Engine, r.Scope, r.Op, r.Wrong, r.Error)
		}
		if e := r.Effective; r.Engine == "nccl" && r.Op == "all_reduce" &&
			(e["nccl version"] != "2.28.3" || e["nccl protocol"] != "LL128" || e["NCCL_PROTO"] != "LL128" || e["nccl network"] != "Socket" || e["nccl channels in use"] == "") {
			t.Errorf("%s of %d B: took effect: %v", r.Scope, r.Bytes, e)
		}
	}
	if engines["nccl"] != 3*7*2 || engines["native"] != engines["nccl"] {
		t.Errorf("results by engine: %v", engines)
	}
	if text := out.String(); !strings.Contains(text, "nccl/native") {
		t.Errorf("the table does not compare the engines:\n%s", text)
	}
}

// A child opens only its own GPU. The fake also refuses to end a communicator on a thread without that GPU.
func TestNCCLChildOpensOnlyItsGPU(t *testing.T) {
	if testing.Short() {
		t.Skip("four children")
	}
	t.Parallel()
	if !onNCCL(t, "FAKECUDA_CONTEXTS=contexts") {
		return
	}
	cmd, out, errs := clitest.Command(t, "run", "--local", "1x4", "--engine", "nccl", "--op", "all_reduce", "--sizes", "64", "-n", "1")
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s%s", err, out, errs)
	}
	gputest.ExpectOwnContexts(t, filepath.Join(cmd.Dir, "contexts"), 4)
}

// Each kind of buffer registration has its own rows. A version that lacks one reports that.
func TestNCCLRegistered(t *testing.T) {
	if testing.Short() {
		t.Skip("three clusters")
	}
	t.Parallel()
	for name, c := range map[string]struct{ knob, local, symmetric string }{
		"both":         {"FAKENCCL_VERSION=22803", "", ""},
		"old":          {"FAKENCCL_VERSION=22304", "", "NCCL 2.23.4 has no symmetric buffers: those came with 2.27.0"},
		"unregistered": {"FAKENCCL_UNREGISTERED=1", "--register local: NCCL does not register buffers here", "no symmetric buffers"},
	} {
		t.Run(name, func(t *testing.T) {
			if !onNCCL(t, c.knob) {
				return
			}
			cmd, out, errs := clitest.Command(t, "run", "--local", "2x2", "--engine", "native,nccl", "--register", "none,local,symmetric",
				"--op", "all_gather,broadcast", "--scope", "global", "--sizes", "4K,100K", "--inplace", "both", "-n", "3", "-w", "1")
			err := cmd.Run()
			want := map[string]string{record.NCCLEngine: "", record.NCCLLocal: c.local, record.NCCLSymmetry: c.symmetric, record.NativeEngine: ""}
			count := map[string]int{}
			for _, r := range clitest.Results(t, cmd.Dir) {
				if count[r.Engine]++; !strings.Contains(r.Error, want[r.Engine]) || want[r.Engine] == "" && (r.Error != "" || r.Wrong == nil || *r.Wrong != 0) {
					t.Errorf("%s %s %d B: wrong %v, error %q; want %q", r.Engine, r.Op, r.Bytes, r.Wrong, r.Error, want[r.Engine])
				}
			}
			for engine := range want {
				if count[engine] != 8 {
					t.Errorf("%d results of %s, want 8; exit %d\n%s\n%s", count[engine], engine, clitest.ExitCode(err), out, errs)
				}
			}
			if name == "both" && !strings.Contains(out.String(), "nccl symmetric/native") {
				t.Errorf("not side by side:\n%s", out)
			}
		})
	}
}

// A rank that never enters a collective is named and the communicators are aborted. The other sizes run in new
// processes.
func TestNCCLHangIsCut(t *testing.T) {
	if testing.Short() {
		t.Skip("hangs are waited for")
	}
	t.Parallel()
	for name, c := range map[string]struct{ knob, want string }{
		"in the call":   {"FAKENCCL_BLOCK=3:4096", "rank 3 has not reached NCCL call 1; ranks 0, 1, 2 are waiting in it"},
		"in the stream": {"FAKENCCL_STALL=1:4096", "all ranks have reached NCCL call 1, and none has completed it"},
		"at the start":  {"FAKENCCL_HANG=2", "all ranks have reached NCCL call 1, and none has completed it"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			aborted := filepath.Join(t.TempDir(), "aborted")
			if !onNCCL(t, c.knob, "FAKENCCL_ABORTED="+aborted) {
				return
			}
			aborted = os.Getenv("FAKENCCL_ABORTED") // the parent's file
			cmd, out, errs := clitest.Command(t, "run", "--local", "2x2", "--engine", "nccl", "--op", "all_reduce",
				"--scope", "global", "--sizes", "64,4K,64K", "-n", "3", "-w", "1", "--timeout", "3s")
			err := cmd.Run()
			all := clitest.Results(t, cmd.Dir)
			for _, r := range all {
				hung := r.Bytes == 4096 || name == "at the start"
				if hung != (r.Error != "") || hung && !strings.Contains(r.Error, c.want) || !hung && (r.Wrong == nil || *r.Wrong != 0 || len(r.Seconds) != 3) {
					t.Errorf("%d B: error %q, wrong %v, %d samples", r.Bytes, r.Error, r.Wrong, len(r.Seconds))
				}
			}
			if len(all) != 3 {
				t.Errorf("exit %d, %d results; want 3\n%s\n%s", clitest.ExitCode(err), len(all), out, errs)
			}
			if name == "at the start" {
				return // a communicator cannot be aborted during its creation, so the process exits
			}
			if lines, err := os.ReadFile(aborted); err != nil || strings.Count(string(lines), "\n") < 4 {
				t.Errorf("communicators that were aborted: %q, %v; want those of 4 ranks", lines, err)
			}
		})
	}
}

// Wrong data on one rank is detected and sets the exit code.
func TestNCCLWrongOnOneRank(t *testing.T) {
	t.Parallel()
	if !onNCCL(t, smallGPUs, "FAKENCCL_WRONG=all_reduce:3") {
		return
	}
	cmd, out, errs := clitest.Command(t, "run", "--local", "2x2", "--engine", "nccl", "--op", "all_reduce,broadcast", "--scope", "global", "--sizes", "4K", "-n", "3", "-w", "1")
	if err := cmd.Run(); clitest.ExitCode(err) != exitFound {
		t.Errorf("exit %d, want %d\n%s\n%s", clitest.ExitCode(err), exitFound, out, errs)
	}
	for _, r := range clitest.Results(t, cmd.Dir) {
		if wrong := r.Wrong != nil && *r.Wrong == 1 && strings.Contains(strings.Join(r.Notes, ";"), "rank 3 element 0"); wrong != (r.Op == "all_reduce") {
			t.Errorf("%s: wrong %v, notes %q", r.Op, r.Wrong, r.Notes)
		}
	}
}

// Each step after wrong data keeps the settings of the one before, and a report on all runs does not go back.
func TestNCCLWrongDataLeadsFromSettingToSetting(t *testing.T) {
	t.Parallel()
	if !onNCCL(t, smallGPUs, "FAKENCCL_WRONG=all_reduce:3", "COLUMNS=1000") {
		return
	}
	settings := []string{"NCCL_ALGO=Tree", "NCCL_PROTO=LL128"} // of two values, the later counts
	report := []string{"report"}
	for _, want := range []string{"NCCL_PROTO=^LL128", "NCCL_ALGO=Ring", "another version"} {
		file := filepath.Join(t.TempDir(), "results.jsonl")
		cmd, out, _ := clitest.Command(t, "run", "--local", "2x2", "--engine", "nccl", "--scope", "global", "--sizes", "1M", "-n", "1", "-w", "1",
			"--output", file)
		cmd.Env = append(cmd.Env, settings...)
		status := clitest.ExitCode(cmd.Run())
		report = append(report, file)
		reported, _, _ := clitest.Run(t, report...)
		_, next, _ := strings.Cut(out.String(), "\nnext ")
		_, nextOfAll, _ := strings.Cut(reported, "\nnext ")
		if status != exitFound || !strings.Contains(next, want) || !strings.Contains(nextOfAll, want) {
			t.Fatalf("with %q: exit %d; next is %q, and %q for all runs; want %s", settings, status, next, nextOfAll, want)
		}
		if want == "NCCL_ALGO=Ring" && (!strings.Contains(next, "^LL128") || strings.Contains(next, "Tree")) {
			t.Errorf("after %q, next is %q", settings, next)
		}
		settings = append(settings, want)
	}
}

// Each kind of NCCL failure gives one clear message.
func TestNCCLRefuses(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		env  []string
		want []string
	}{
		"join": {[]string{"FAKENCCL_FAIL=CommInitRank:2"},
			[]string{"join", "unhandled system error (2)", "CommInitRank was told to fail", "NCCL warned: what CommInitRank needs is not there"}},
		"one":    {[]string{"FAKENCCL_REFUSE=1"}, []string{"rank 1: NCCL: join", "unhandled system error (2)", "this rank is refused"}},
		"id":     {[]string{"FAKENCCL_FAIL=GetUniqueId:2"}, []string{"make a unique id", "unhandled system error (2)"}},
		"async":  {[]string{"FAKENCCL_ASYNC=1:1"}, []string{"rank 1", "unhandled cuda error (1)", "Xid"}},
		"call":   {[]string{"FAKENCCL_FAIL=AllReduce:5"}, []string{"all_reduce", "invalid usage (5)"}},
		"algo":   {[]string{"FAKENCCL_VERSION=22803", "NCCL_ALGO=NVLS"}, []string{"No algorithm/protocol available"}},
		"old":    {[]string{"WITHOUT"}, []string{"too old", "it has no ncclGroupStart", "2.8 or later"}},
		"absent": {[]string{"ABSENT"}, []string{"no NCCL library", "libnccl.so.2", "librccl.so.1", "LD_LIBRARY_PATH"}},
	} {
		if testing.Short() && name != "join" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			env := append([]string{"FAKECUDA_DEVICES=4"}, c.env...)
			switch c.env[0] {
			case "WITHOUT":
				env[1] = gputest.Libraries + nccltest.Library(t, ncclDir, "-DWITHOUT_SEND")
			case "ABSENT":
				hosttest.NeedNoLibrary(t, "nccl", "rccl")
				env = env[:1]
			default:
				env = append(env, gputest.Libraries+nccltest.Library(t, ncclDir))
			}
			if !gputest.OnFake(t, gpuDir, env...) {
				return
			}
			cmd, out, errs := clitest.Command(t, "run", "--local", "1x2", "--engine", "nccl", "--op", "all_reduce", "--scope", "intra", "--sizes", "4K", "-n", "3", "-w", "1")
			if err := cmd.Run(); clitest.ExitCode(err) == exitOK || clitest.ExitCode(err) == exitUsage {
				t.Errorf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
			}
			said := errs.String()
			if files, _ := filepath.Glob(filepath.Join(cmd.Dir, "results", "*")); len(files) == 1 {
				all, _, err := store.ReadFile(files[0])
				said += fmt.Sprint(all[0].Error, err)
			}
			for _, w := range c.want {
				if !strings.Contains(said, w) {
					t.Errorf("%q is not in\n%s", w, said)
				}
			}
		})
	}
}

// NCCL refuses two ranks on one GPU. busbw reports that for each size without trying, and runs the other groups.
func TestNCCLNeedsAGPUForEachRank(t *testing.T) {
	if testing.Short() {
		t.Skip("three launches take a while")
	}
	t.Parallel()
	for name, c := range map[string]struct {
		env, args []string
		want      map[string]string // error by scope
	}{
		"one node": {[]string{"FAKECUDA_DEVICES=1"}, []string{"--local", "1x2", "--scope", "intra", "--memory", "gpu"},
			map[string]string{"intra": "ranks 0 and 1 are both on GPU 0 (Fake GPU, 0000:18:00.0) of node 0"}},
		"not told to": {[]string{"FAKECUDA_DEVICES=1"}, []string{"--local", "1x2", "--scope", "intra"}, nil},
		"nodes that share": {[]string{"FAKECUDA_DEVICES=2"}, []string{"--local", "2x2", "--scope", "intra,global"},
			map[string]string{"intra": "", "global": "ranks 0 and 2 are both on GPU 0"}},
		"told to try": {[]string{"FAKECUDA_DEVICES=1", "NCCL_MULTI_RANK_GPU_ENABLE=1"},
			[]string{"--local", "1x2", "--scope", "intra", "--memory", "gpu"}, map[string]string{"intra": "Duplicate GPU detected"}},
	} {
		t.Run(name, func(t *testing.T) {
			if !gputest.OnFake(t, gpuDir, append(c.env, gputest.Libraries+nccltest.Library(t, ncclDir))...) {
				return
			}
			cmd, out, errs := clitest.Command(t, append([]string{"run", "--engine", "nccl", "--op", "all_reduce", "--sizes", "4K", "-n", "3", "-w", "1"}, c.args...)...)
			err := cmd.Run()
			if c.want == nil {
				if clitest.ExitCode(err) != exitFail ||
					!strings.Contains(errs.String(), "--engine nccl: node 0 ("+hosttest.Name(t)+"): 1 GPU for 2 ranks, but NCCL needs one GPU per rank") {
					t.Errorf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
				}
				return
			}
			all := clitest.Results(t, cmd.Dir)
			if len(all) != len(c.want) {
				t.Fatalf("exit %d, %d results\n%s\n%s", clitest.ExitCode(err), len(all), out, errs)
			}
			for _, r := range all {
				if want := c.want[r.Scope]; !strings.Contains(r.Error, want) || want == "" && (r.Error != "" || r.Wrong == nil || *r.Wrong != 0) || want != "" && len(r.Seconds) > 0 {
					t.Errorf("exit %d: %s: error %q, want %q", clitest.ExitCode(err), r.Scope, r.Error, want)
				}
			}
		})
	}
}

// With NCCL_DEBUG=VERSION, NCCL writes to standard output despite NCCL_DEBUG_FILE. The run continues.
func TestNCCLOnStandardOutput(t *testing.T) {
	t.Parallel()
	if !onNCCL(t, smallGPUs) {
		return
	}
	cmd, out, errs := clitest.Command(t, "run", "--local", "1x2", "--engine", "nccl", "--op", "all_reduce", "--scope", "intra", "--sizes", "4K", "-n", "3", "-w", "1")
	cmd.Env = append(cmd.Env, "NCCL_DEBUG=VERSION")
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Errorf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
}

// RCCL is loaded if NCCL is absent, and the result names it.
func TestRCCL(t *testing.T) {
	t.Parallel()
	if !gputest.OnFake(t, gpuDir, "FAKECUDA_DEVICES=4", smallGPUs, gputest.Libraries+nccltest.As(t, ncclDir, "librccl.so.1")) {
		return
	}
	hosttest.NeedNoLibrary(t, "nccl")
	cmd, out, errs := clitest.Command(t, "run", "--local", "1x2", "--engine", "nccl", "--op", "all_reduce", "--scope", "intra", "--sizes", "4K", "-n", "3", "-w", "1")
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	if r := clitest.Results(t, cmd.Dir)[0]; r.Effective["nccl version"] != "2.23.4 (librccl.so.1)" {
		t.Errorf("%v", r.Effective)
	}
}

// Each NCCL variant runs in its own processes. Effective settings come from NCCL's log, and a variable that the log
// never mentions is reported.
func TestSweepNCCL(t *testing.T) {
	if testing.Short() {
		t.Skip("8 launches take a while")
	}
	t.Parallel()
	if !onNCCL(t, "FAKENCCL_VERSION=22803") {
		return
	}
	cmd, out, errs := clitest.Command(t, "sweep", "--engine", "nccl", "--local", "1x2", "--scope", "intra", "--sizes", "64K", "-n", "3", "-w", "1", "--launches", "2", "--aa", "0",
		"--matrix", "m.yaml", "--format", "json", "--output", "sweep", "--seed", "7")
	text := `variants:
  - {name: ll, env: {NCCL_PROTO: LL}}
  - {name: unheard, env: {NCCL_UNHEARD_OF: 1}}
  - {name: impossible, env: {NCCL_ALGO: NVLS}}
`
	if err := os.WriteFile(filepath.Join(cmd.Dir, "m.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd.Env = append(cmd.Env, "NCCL_BUFFSIZE=1048576")
	err := cmd.Run()
	var got compare.Tuning
	if jerr := json.Unmarshal(out.Bytes(), &got); jerr != nil || len(got.Settings) != 4 {
		t.Fatalf("exit %d, %v\n%s\n%s", clitest.ExitCode(err), jerr, out, errs)
	}
	ll, unheard := got.Settings[1], got.Settings[2]
	if effects := strings.Join(ll.Effects, "; "); ll.Inert || ll.Unheard != nil || !strings.Contains(effects, "nccl protocol Simple → LL") || strings.Contains(effects, "NCCL_PROTO") {
		t.Errorf("%+v", ll)
	}
	if !unheard.Inert || strings.Join(unheard.Unheard, ",") != "NCCL_UNHEARD_OF" {
		t.Errorf("%+v", unheard)
	}
	if lines := strings.Join(ll.Lines, ";"); lines != "export NCCL_BUFFSIZE=1048576;export NCCL_PROTO=allreduce:LL" {
		t.Errorf("the lines to set it are %s", lines)
	}
	if no := got.Settings[3]; no.Launches != 0 || !strings.Contains(no.Why, "No algorithm/protocol available") {
		t.Errorf("what cannot run: %+v", no)
	}
	again, out, errs := clitest.Command(t, "sweep", "--resume", "sweep")
	again.Dir = cmd.Dir
	if err := again.Run(); !strings.Contains(out.String(), "not in NCCL's log: unheard: NCCL_UNHEARD_OF") {
		t.Errorf("resume: exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
}

// A run on NCCL resumes only with its original environment.
func TestNCCLResumes(t *testing.T) {
	if testing.Short() {
		t.Skip("TestResume has the native engine")
	}
	t.Parallel()
	if !onNCCL(t) {
		return
	}
	args := []string{"run", "--local", "1x2", "--engine", "nccl", "--op", "all_reduce", "--scope", "intra", "-n", "3", "-w", "1"}
	cmd, out, errs := clitest.Command(t, append(args, "--sizes", "4K,8K", "--output", "r.jsonl")...)
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	for proto, want := range map[string]int{"": exitOK, "NCCL_PROTO=LL": exitUsage} {
		keepFirstLine(t, filepath.Join(cmd.Dir, "r.jsonl"))
		again, out, errs := clitest.Command(t, append(args, "--sizes", "4K,8K", "--resume", "r.jsonl")...)
		again.Dir, again.Env = cmd.Dir, append(again.Env, proto)
		if err := again.Run(); clitest.ExitCode(err) != want || (want == exitUsage) != strings.Contains(errs.String(), `NCCL_PROTO="", and now it is "LL"`) {
			t.Errorf("%s: exit %d, want %d\n%s\n%s", proto, clitest.ExitCode(err), want, out, errs)
		}
	}
}

// pip's NCCL is used only if the loader finds none, not even a broken one.
func TestNCCLFromPython(t *testing.T) {
	t.Parallel()
	hosttest.NeedNoLibrary(t, "nccl", "rccl")
	driver, system := gputest.Install(t, gpuDir, "FAKECUDA_DEVICES=2", smallGPUs), nccltest.Library(t, ncclDir)
	venv, broken := t.TempDir(), t.TempDir()
	wheel := venv + "/lib/python3.12/site-packages/nvidia/nccl/lib"
	if err := os.CopyFS(wheel, os.DirFS(system)); err != nil {
		t.Fatal(err)
	}
	clitest.WriteFile(t, broken+"/libnccl.so.2", "cut off")
	const args = "run --local 1x2 --engine nccl --op all_reduce --scope intra --sizes 64 -n 1 -w 1"
	for name, c := range map[string]struct {
		libraryPath, recorded string
		status                int
	}{
		"only pip's":   {driver, wheel + "/libnccl.so.2", exitOK},
		"the system's": {driver + ":" + system, "", exitOK},
		"a broken one": {driver + ":" + broken, "", exitFail},
	} {
		cmd, out, errs := clitest.Command(t, strings.Fields(args)...)
		cmd.Env = append(cmd.Env, "VIRTUAL_ENV="+venv, "LD_LIBRARY_PATH="+c.libraryPath)
		if status := clitest.ExitCode(cmd.Run()); status != c.status {
			t.Fatalf("%s: exit %d, want %d\n%s%s", name, status, c.status, out, errs)
		}
		if c.status != exitOK {
			continue
		}
		effective := clitest.Results(t, cmd.Dir)[0].Effective
		if got := effective[record.NCCLLibrary]; got != c.recorded || !strings.Contains(out.String(), c.recorded) {
			t.Errorf("%s: the library is %q, want %q in the result and in\n%s", name, got, c.recorded, out)
		}
		if version := effective[record.NCCLVersion]; strings.Contains(version, "/") {
			t.Errorf("%s: the version %q has a path, so nodes with other paths would be refused", name, version)
		}
	}
}
