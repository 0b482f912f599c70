//go:build linux && cgo

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/accept"
	"busbw/reports/record"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nccl/nccltest"
)

// With GPUs on every node, a profile's limits for GPU memory are measured: copies on each node's four GPUs, and
// NCCL collectives at the limits' sizes. One limit is unreachable and the others are trivial, so the verdict is
// known.
func TestAcceptGPUs(t *testing.T) {
	if testing.Short() {
		t.Skip("launches take a while")
	}
	if !gputest.OnFake(t, gpuDir, "FAKECUDA_DEVICES=4", "FAKECUDA_MEM=1024", "FAKECUDA_GBPS=3000",
		gputest.Libraries+nccltest.Library(t, ncclDir)) {
		return
	}
	mine := filepath.Join(t.TempDir(), "mine.yaml")
	limits := ""
	for _, l := range []string{"test: host to device, memory: device", "test: device to host, memory: device", "test: gpu to gpu, memory: device",
		"test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 2, bytes: 128KiB",
		"test: all_gather, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 64KiB"} {
		limits += "  - {" + l + ", at_least: 0.0000001, unit: GB/s, source: a test}\n"
	}
	limits += "  - {test: reduce_scatter, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 64KiB, " +
		"at_least: 10000, unit: GB/s, source: a test}\n"
	if err := os.WriteFile(mine, []byte("name: mine\ntitle: a test's\nlimits:\n"+limits+"  - {test: pair, at_least: 0.0000001, unit: GB/s, source: a test}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd, out, errs := clitest.Command(t, "accept", "--local", "2x2", "--bytes", "64K", "--time", "1ms", "--watch", "0s", "--profile", mine, "--format", "json")
	status := cmd.Run()
	var rep accept.Report
	if err := json.Unmarshal(out.Bytes(), &rep); err != nil {
		t.Fatalf("exit %d, %v\n%s\n%s", clitest.ExitCode(status), err, out, errs)
	}
	passed := map[string]int{}
	missed := 0
	for _, f := range rep.Findings() {
		switch {
		case f.Verdict == record.Fail && f.ID == "limit" && strings.HasPrefix(f.Subject, "reduce_scatter,"):
			missed++
		case f.ID == "required-test" && strings.HasPrefix(f.Subject, "reduce_scatter"): // a missed limit never passes
		case f.ID == "pairs", f.ID == "node-speed" && f.Verdict == record.Unknown:
			// On a busy machine, 1 ms tests can be noisy.
		case f.Verdict == record.Fail, f.Verdict == record.Unknown:
			t.Errorf("%+v", f)
		}
		if f.Verdict == record.Pass && (f.ID == "limit" || strings.HasPrefix(f.ID, "gpu-")) {
			test, _, _ := strings.Cut(f.Subject, ",")
			passed[test]++
		}
	}
	if clitest.ExitCode(status) != exitFound || rep.Verdict != record.Fail || missed != 1 {
		t.Errorf("exit %d, verdict %s, %d missed limits; want 3, fail and 1\n%s", clitest.ExitCode(status), rep.Verdict, missed, errs)
	}
	for test, n := range map[string]int{"host to device": 8, "device to host": 8, "gpu to gpu": 24, "all_reduce": 2, "all_gather": 1} {
		if passed[test] != n {
			t.Errorf("%d passes of %s, want %d: %v", passed[test], test, n, passed)
		}
	}
}

// If busbw's kernels fail on every node, no node is blamed or passes, and the other tests still run.
func TestAcceptWhenOwnKernelsFail(t *testing.T) {
	if testing.Short() {
		t.Skip("launches take a while")
	}
	if !gputest.OnFake(t, gpuDir, "FAKECUDA_DEVICES=2", "FAKECUDA_GBPS=3000", "FAKECUDA_FAIL=cuLaunchKernel:1:719") {
		return
	}
	cmd, out, errs := clitest.Command(t, "accept", "--local", "3x2", "--bytes", "64K", "--time", "1ms", "--watch", "0s",
		"--min", "0.000001", "--min-both", "0.000001", "--format", "json")
	status := clitest.ExitCode(cmd.Run())
	var report accept.Report
	if err := json.Unmarshal(out.Bytes(), &report); err != nil || status != exitFound {
		t.Fatalf("exit %d, %v\n%s\n%s", status, err, out, errs)
	}
	if len(report.Passing())+len(report.Quarantined()) > 0 || !strings.Contains(report.Conclusion.Next, "busbw selftest") {
		t.Errorf("passing %q, failed %q, %+v\n%s", report.Passing(), report.Quarantined(), report.Conclusion, errs)
	}
	if n := strings.Count(errs.String(), "CUDA_ERROR"); n != 1 {
		t.Errorf("the progress quotes the error %d times:\n%s", n, errs)
	}
}

// Wrong data of busbw's kernel on every node is busbw's own error: no node passes, and none is blamed.
func TestAcceptWhenOwnKernelsAreWrong(t *testing.T) {
	if testing.Short() {
		t.Skip("launches take a while")
	}
	if !gputest.OnFake(t, gpuDir, "FAKECUDA_DEVICES=2", "FAKECUDA_GBPS=3000", "FAKECUDA_BAD=sum_float") {
		return
	}
	cmd, out, errs := clitest.Command(t, "accept", "--local", "2x2", "--bytes", "64K", "--time", "1ms", "--watch", "0s",
		"--min", "0.000001", "--min-both", "0.000001", "--format", "json")
	status := clitest.ExitCode(cmd.Run())
	var report accept.Report
	if err := json.Unmarshal(out.Bytes(), &report); err != nil || status != exitFound {
		t.Fatalf("exit %d, %v\n%s\n%s", status, err, out, errs)
	}
	t.Logf("%+v", report.Conclusion)
	if len(report.Passing())+len(report.Quarantined()) > 0 || !strings.Contains(report.Conclusion.Next, "--engine nccl") {
		t.Errorf("passing %q, failed %q\n%s", report.Passing(), report.Quarantined(), errs)
	}
}
