//go:build linux && cgo

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"busbw/cmd/busbw/clitest"
	"busbw/rdma/verbstest"
	"busbw/reports/testkit/skiptest"
)

// Under a low soft limit, ranks can register memory, and the checks still fail that limit.
func TestSoftMemlock(t *testing.T) {
	if testing.Short() {
		t.Skip("a link test, an acceptance and a check")
	}
	t.Parallel()
	verbstest.Need(t)
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_MEMLOCK, &limit); err != nil || limit.Max < 8<<20 {
		skiptest.Missing(t, "the hard limit of locked memory is below 8 MiB")
	}
	if _, err := exec.LookPath("setpriv"); err != nil {
		skiptest.Missing(t, "setpriv is not installed")
	}
	root, libraries := t.TempDir(), verbstest.Library(t, "../../../rdma")
	verbstest.Write(t, root, twoPorts(0))
	run := func(status int, args string) string {
		t.Helper()
		cmd, out, errs := clitest.Command(t, strings.Fields(args)...)
		limited := []string{"--bounding-set=-ipc_lock", "--inh-caps=-all", "prlimit", "--memlock=65536:"}
		on := verbstest.Command(root, "setpriv", slices.Concat(limited, cmd.Args)...)
		cmd.Path, cmd.Args, cmd.Env = on.Path, on.Args, append(cmd.Env, "LD_LIBRARY_PATH="+libraries)
		if got := clitest.ExitCode(cmd.Run()); got != status {
			t.Fatalf("%s: exit %d, want %d\n%s%s", args, got, status, out, errs)
		}
		return out.String()
	}
	run(exitOK, "link --test write_bw -s 128K -n 10 -D 0s")

	dir := filepath.Join(t.TempDir(), "acceptance")
	run(exitFound, "accept --local 1x1 --bytes 8K --time 1ms --watch 0s --output "+dir)
	ofWorker, err := os.ReadFile(filepath.Join(dir, "report.json"))
	if err != nil {
		t.Fatal(err)
	}
	for name, findings := range map[string]string{"worker": string(ofWorker), "local": run(exitFound, "check --watch 0s --format json")} {
		for _, want := range []string{`"got": "64 kB"`, "may lock 65536 bytes"} { // the limit, and the probe under it
			if !strings.Contains(findings, want) {
				t.Errorf("the %s check lacks %s:\n%s", name, want, findings)
			}
		}
	}
}
