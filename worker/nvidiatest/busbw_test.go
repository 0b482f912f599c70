//go:build linux && cgo

package nvidiatest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"busbw/reports/testkit/hosttest"
)

// With the driver's libraries but no device, busbw gives the reason and reports no GPU results.
func TestBusbwWithoutDevice(t *testing.T) {
	busbw := fetched(t, "busbw")
	if _, err := os.Stat("/proc/driver/nvidia/version"); err == nil {
		t.Skip("this machine has the driver: make test-gpu")
	}
	const module = "no CUDA device: the nvidia kernel module is not loaded"
	for _, c := range []struct {
		args []string
		exit int // −1: it depends on the rest of the machine
		want string
	}{
		{[]string{"version"}, 0, "GPUs: " + module},
		{[]string{"check", "--all"}, -1, "gpu-count"},
		{[]string{"run", "--local", "1x2", "--sizes", "8", "--memory", "gpu"}, 1, "--memory gpu: node 0 (" + hosttest.Name(t) + "): " + module},
		{[]string{"run", "--local", "1x2", "--sizes", "8", "--engine", "nccl"}, 1, "--engine nccl: node 0 (" + hosttest.Name(t) + "): " + module},
		{[]string{"run", "--local", "1x2", "--sizes", "8", "--time", "1ms"}, 0, "all_reduce"}, // auto: in host memory
	} {
		t.Run(strings.Join(c.args, " "), func(t *testing.T) {
			cmd := exec.Command(busbw, c.args...)
			cmd.Dir = t.TempDir()
			out, err := cmd.CombinedOutput()
			if code := cmd.ProcessState.ExitCode(); c.exit >= 0 && code != c.exit || !strings.Contains(string(out), c.want) {
				t.Errorf("exit %d, %v; want %d and %q\n%s", code, err, c.exit, c.want, out)
			}
			if c.args[0] == "check" && strings.Contains(string(out), "fail") {
				t.Errorf("libraries without a GPU are not a fault\n%s", out)
			}
		})
	}
}
