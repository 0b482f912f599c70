//go:build linux && cgo

package e2e

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/accept"
	"busbw/reports/record"
	"busbw/worker/gpu/gputest"
)

// An acceptance names the GPU with slow links, the one that miscalculates once and the throttled one, and no other.
func TestAcceptNamesFaultyGPUs(t *testing.T) {
	if testing.Short() {
		t.Skip("soaks for some seconds")
	}
	// A node with slow links takes no part in the soak, so they are planted separately.
	t.Run("links", func(t *testing.T) {
		if gputest.OnFake(t, gpuDir, "FAKECUDA_DEVICES=4", "FAKECUDA_GBPS=400", "FAKECUDA_HALF_LINK=3") {
			expectFailedGPUs(t, "gpu to gpu, GPU 3")
		}
	})
	t.Run("soak", func(t *testing.T) {
		if gputest.OnFake(t, gpuDir, "FAKECUDA_DEVICES=4", "FAKECUDA_GBPS=400", "FAKECUDA_CORRUPT=1:250:77", "FAKECUDA_THROTTLED=2") {
			expectFailedGPUs(t, "compute rate, GPU 2", "results under load, GPU 1")
		}
	})
}

// expectFailedGPUs accepts two nodes with a short soak. Both must have these GPU failures, sorted by subject.
func expectFailedGPUs(t *testing.T, want ...string) {
	t.Helper()
	cmd, out, errs := clitest.Command(t, "accept", "--local", "2x2", "--bytes", "64K", "--time", "1ms", "--watch", "0s", "--soak", "1s",
		"--min", "0.000001", "--min-both", "0.000001", "--format", "json")
	status := cmd.Run()
	var report accept.Report
	if err := json.Unmarshal(out.Bytes(), &report); err != nil || clitest.ExitCode(status) != exitFound {
		t.Fatalf("exit %d, %v\n%s\n%s", clitest.ExitCode(status), err, out, errs)
	}
	var got []string
	for _, f := range report.Findings() {
		if strings.HasPrefix(f.ID, "gpu-") && f.Verdict == record.Fail {
			part, _, _ := strings.Cut(f.Subject, " (")
			got = append(got, part)
			t.Logf("%+v", f)
		}
	}
	slices.Sort(got)
	if want = slices.Sorted(slices.Values(slices.Repeat(want, 2))); !slices.Equal(got, want) {
		t.Errorf("failed %q, want %q\n%s", got, want, errs)
	}
}
