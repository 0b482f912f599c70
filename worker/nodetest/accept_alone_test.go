package nodetest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/coordinator/accept"
)

// On a GPU node, a profile without --join tests that node, with one rank for each GPU.
func TestProfileTestsThisNode(t *testing.T) {
	m := New(platform("hgx-h100"), 1)
	dir := install(t, m)
	writeProfile(t, dir, "hgx-h100-ndr", testLimits)
	code, out, errs := runIn(t, dir, m, strings.Fields("accept --profile ./own.yaml --time 2ms --bytes 64K --watch 0 --output out")...)
	passing, _ := os.ReadFile(filepath.Join(dir, "out", "passing_nodes.txt"))
	names := strings.Fields(string(passing))
	if code != 0 || len(names) != 1 || names[0] == "local0" || !strings.Contains(errs, "1 worker with 8 ranks") {
		t.Errorf("exit %d, passing %q\n%s%s", code, names, errs, out)
	}
	if !strings.Contains(strings.Join(strings.Fields(out), " "), accept.AloneText) {
		t.Errorf("the verdict does not say what one node leaves open:\n%s", out)
	}
	// A wrong profile fails the check, but drains no node.
	for _, c := range []struct {
		profile, status string
		code            int
	}{{"hgx-h100-ndr", "passed ", 0}, {"hgx-b300", "unverified ", 3}, {"hgx-h100-roce", "unverified ", 3}} {
		code, out, errs := runIn(t, dir, m, "check", "--watch", "0", "--format", "status", "--profile", c.profile)
		if code != c.code || !strings.HasPrefix(out, c.status) {
			t.Errorf("check --profile %s: exit %d\n%s%s", c.profile, code, errs, out)
		}
	}
}
