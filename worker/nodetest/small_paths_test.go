package nodetest

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestSmallUnusedPeerAccess(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		machine, setting string
		sweeps           bool
	}{
		{"container", "", true},
		{"container", "NCCL_P2P_DISABLE=1 ", false},
		{"workstation", "", false}, // its driver offers none
	} {
		u := newUser(t, smallMachine(c.machine, 1, "FAKENCCL_FAR_GPUS=1"))
		out := u.enter(c.setting+"busbw run --sizes 1K"+oneTest, 0)
		expectAll(t, out, "(SHM)")
		if strings.Contains(nextCommand(out), record.P2PLevelName+"=SYS") != c.sweeps || strings.Contains(out, "have no peer access") {
			t.Errorf("%+v: next is %q, or a note is about the native engine", c, nextCommand(out))
		}
	}
}
