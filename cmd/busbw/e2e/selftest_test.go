package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

// A machine without GPUs or RDMA passes with the default run, also between two nodes. It needs no root.
func TestSelftestOfAPlainMachine(t *testing.T) {
	for _, pattern := range []string{"/dev/nvidia*", "/sys/class/infiniband/*"} {
		if devices, _ := filepath.Glob(pattern); len(devices) > 0 {
			t.Skipf("this machine has %s", devices[0])
		}
	}
	cmd, out, errs := clitest.Command(t, "selftest", "--local", "2x1", "-e", "64")
	err := cmd.Run()
	archives, _ := filepath.Glob(filepath.Join(cmd.Dir, "busbw-selftest-*.tar.zst"))
	text := out.String()
	passed := strings.Contains(text, "PASS: 1 layer passed, 8 n/a") && strings.Contains(text, "and between local")
	if err != nil || len(archives) != 1 || !passed {
		t.Errorf("%v, archives %q\n%s%s", err, archives, text, errs)
	}
}
