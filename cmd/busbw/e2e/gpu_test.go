//go:build linux && cgo

package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
	"busbw/reports/testkit/hosttest"
	"busbw/worker/gpu/gputest"
)

// onGPUs runs the calling test with a fake CUDA driver and a fake NVML for the same four GPUs. flags configure
// NVML.
func onGPUs(t *testing.T, flags ...string) bool {
	t.Helper()
	nvml := ""
	if !gputest.Child() {
		nvml = fakeNVML(t, append(flags, "-DBUS=0x18")...)
	}
	return gputest.OnFake(t, gpuDir, "FAKECUDA_DEVICES=4", gputest.Libraries+nvml)
}

// With NVML, results and tables show NVLink as the intra path, with its rate, traffic and counters.
func TestRunOverNVLink(t *testing.T) {
	t.Parallel()
	if !onGPUs(t) {
		return
	}
	cmd, out, errs := clitest.Command(t, "run", "--local", "2x2", "--memory", "gpu", "--op", "all_reduce", "--algo", "ring", "--sizes", "64K,1M", "-n", "5", "-w", "1")
	cmd.Env = append(cmd.Env, "NCCL_P2P_LEVEL=PXB") // the default depends on the CPU
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	seen := map[string]int{}
	for _, r := range clitest.Results(t, cmd.Dir) {
		seen[r.Scope+" "+r.Link]++
		if r.Wrong == nil || *r.Wrong != 0 || r.Memory != "cuda" || r.Effective["gpu peer access"] != "as far as PXB" {
			t.Errorf("%s of %d B: wrong %v, %s memory, %v", r.Scope, r.Bytes, r.Wrong, r.Memory, r.Effective)
		}
		if u := r.NVLink; u == nil || u.GBps <= 0 || u.Share == nil || *u.Share <= 0 || !strings.Contains(u.Where, "GPU") {
			t.Errorf("%s of %d B: NVLink %+v", r.Scope, r.Bytes, u)
		}
		for _, name := range []string{"nvlink_tx_bytes", "nvlink_rx_bytes"} {
			if !slices.ContainsFunc(r.Counters, func(c record.Counter) bool { return c.Name == name && c.Add > 0 && c.Devices == 4 && c.Most != "" }) {
				t.Errorf("%s of %d B: %s is not among the counters that moved: %+v", r.Scope, r.Bytes, name, r.Counters)
			}
		}
		// The memory of these GPUs is this machine's, and slower than their NVLinks (TestBoundOfGPUs has real rates).
		if l := r.Limit; r.Scope == "intra" && (l == nil || l.Name != "memory bandwidth" || !strings.Contains(l.How, "copy within a GPU")) {
			t.Errorf("intra of %d B: limit %+v", r.Bytes, l)
		}
	}
	for _, way := range []string{"intra cuda", "cross tcp", "global cuda+tcp"} {
		if seen[way] != 2 || len(seen) != 3 {
			t.Errorf("scopes and links: %v", seen)
		}
	}
	for _, want := range []string{"intra ", "NVLink: 450.0 GB/s per rank and direction", "cross "} {
		if !strings.Contains(out.String()+errs.String(), want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
}

// NCCL_P2P_LEVEL limits peer access: NVL needs an active NVLink, SYS allows all that the driver does, LOC none.
func TestP2PLevelOfARun(t *testing.T) {
	if testing.Short() {
		t.Skip("builds NVML four times")
	}
	t.Parallel()
	for _, c := range []struct {
		name, level, want string
		flags             []string
	}{
		{"NVLink", "NVL", "cuda", nil},
		{"only by themselves", "LOC", "staged", nil},
		{"no link is up", "NVL", "staged", []string{`-DLINKS=0`}},
		{"no link is up, any way", "SYS", "cuda", []string{`-DLINKS=0`}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !onGPUs(t, c.flags...) {
				return
			}
			cmd, out, errs := clitest.Command(t, "run", "--local", "1x2", "--scope", "intra", "--memory", "gpu", "--op", "all_reduce", "--algo", "ring", "--sizes", "64K", "-n", "3", "-w", "1")
			cmd.Env = append(os.Environ(), "NCCL_P2P_LEVEL="+c.level)
			if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
				t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
			}
			if r := clitest.Results(t, cmd.Dir)[0]; r.Link != c.want || r.Wrong == nil || *r.Wrong != 0 || r.Effective["gpu peer access"] != "as far as "+c.level {
				t.Errorf("%s, wrong %v, %v, notes %q", r.Link, r.Wrong, r.Effective, r.Notes)
			}
		})
	}
}

// Each reason for having no GPU has its own message.
func TestWhyNoGPU(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ knob, want string }{
		"no library": {"LD_LIBRARY_PATH=/nowhere", "no CUDA driver: libcuda.so.1: cannot open shared object file"},
		"no device":  {"FAKECUDA_DEVICES=0", "no CUDA device: "},
		"old driver": {"FAKECUDA_DRIVER=10020", "the CUDA driver is too old: it supports CUDA 10.2, busbw needs 11.0 (driver 450 or later)"},
	} {
		t.Run(name, func(t *testing.T) {
			if !gputest.OnFake(t, gpuDir, c.knob) {
				return
			}
			if name == "no library" {
				hosttest.NeedNoLibrary(t, "cuda")
			}
			for _, args := range [][]string{{"--memory", "gpu"}, {"--engine", "nccl"}} {
				cmd, out, errs := clitest.Command(t, append([]string{"run", "--local", "1x2", "--scope", "intra", "--sizes", "8"}, args...)...)
				if err := cmd.Run(); clitest.ExitCode(err) != exitFail || !strings.Contains(errs.String(), strings.Join(args, " ")+": node 0 ("+hosttest.Name(t)+"): "+c.want) {
					t.Errorf("%v: exit %d\n%s\n%s", args, clitest.ExitCode(err), out, errs)
				}
			}
		})
	}
}
