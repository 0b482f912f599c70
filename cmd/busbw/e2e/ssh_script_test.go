//go:build linux && cgo

package e2e

import (
	"os"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nccl/nccltest"
)

// scriptedSSH returns the flags that start a worker on this machine after a bare login, and the login's home, which is on its PATH.
func scriptedSSH(t *testing.T) (flags []string, home string) {
	home = t.TempDir()
	clitest.WriteFile(t, home+"/ssh", "exec env -i HOME="+home+" PATH="+home+":/usr/bin:/bin "+
		"SSH_CONNECTION='127.0.0.1 1 127.0.0.1 22' /bin/sh")
	return []string{"--ssh", "localhost", "--ssh-command", "sh " + home + "/ssh"}, home
}

func TestSSHUsesSudoOnlyWithItsFlag(t *testing.T) {
	t.Parallel()
	flags, home := scriptedSSH(t)
	clitest.WriteFile(t, home+"/sudo", "#!/bin/sh\necho $PWD $CUDA_DEVICE_ORDER $* >>$0.log; echo 'sudo: a password is required' >&2; exit 1")
	if err := os.Chmod(home+"/sudo", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ flag, message, calls string }{
		{"--all", "1 of 1 node answered", ""},
		{"--sudo", "a password is required; allow", "/ -n /bin/dmesg -r\n"},
	} {
		cmd, _, errs := clitest.Command(t, append([]string{"check", "--watch", "0", c.flag}, flags...)...)
		cmd.Env = append(cmd.Env, "BUSBW_SUDO=true", "CUDA_DEVICE_ORDER=PCI_BUS_ID")
		err := cmd.Run()
		if calls, _ := os.ReadFile(home + "/sudo.log"); string(calls) != c.calls || !strings.Contains(errs.String(), c.message) {
			t.Errorf("%s: %v; sudo got %q\n%s", c.flag, err, calls, errs)
		}
	}
}

func TestSSHMeasuresThePreloadedNCCL(t *testing.T) {
	t.Parallel()
	const name = "libnccl.so.2.27.7"
	if !gputest.OnFake(t, gpuDir, "TEST_LIBRARY="+nccltest.As(t, ncclDir, name)+"/"+name) {
		return
	}
	flags, _ := scriptedSSH(t)
	args := strings.Fields("run --engine nccl --ranks 2 --op all_reduce --sizes 1K -n 1 -w 1 --ssh-program " + clitest.Binary())
	cmd, out, errs := clitest.Command(t, append(args, flags...)...)
	cmd.Env = append(cmd.Env, "LD_PRELOAD="+os.Getenv("TEST_LIBRARY"))
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s%s", err, out, errs)
	}
	if got := clitest.Results(t, cmd.Dir)[0].Effective[record.NCCLLibrary]; got != os.Getenv("TEST_LIBRARY") {
		t.Errorf("measured %q", got)
	}
}
