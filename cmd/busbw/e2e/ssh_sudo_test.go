package e2e

import (
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/testkit/skiptest"
)

// sudoMachine runs in a machine's mount namespace. It adds two GPUs below a switch, a kernel log with an Xid, and a sudoers file.
const sudoMachine = `
mount -t tmpfs -o mode=755 pci /sys/bus/pci; mount -t tmpfs log /var/log; cd /sys/bus/pci; mkdir devices
add() { mkdir -p $1; echo $2 >$1/vendor; echo $3 >$1/class; install -m 600 /run/config $1; ln -s ../$1 devices; }
port=pci0000:10/0000:10:01.0; switch=$port/0000:11:00.0
add $port 0x1000 0x060400; add $switch 0x1000 0x060400
for i in 0 1; do add $switch/0000:12:0$i.0 0x1000 0x060400; add $switch/0000:12:0$i.0/0000:a$i:00.0 0x10de 0x030200; done
chmod 700 /run/dmesg; mount -B /run/dmesg /bin/dmesg; mount -B /run/sudoers /etc/sudoers`

// The real sudo allows only what SECURITY.md lists. On n1, it wants a password.
func TestSSHChecksThroughSudo(t *testing.T) {
	t.Parallel()
	l := newSSHLab(t, "", "")
	if _, err := exec.LookPath("sudo"); err != nil {
		skiptest.Missing(t, "sudo is not installed")
	}
	page, err := os.ReadFile("../../../SECURITY.md")
	if err != nil {
		t.Fatal(err)
	}
	rules := strings.ReplaceAll(strings.Join(regexp.MustCompile(`(?m)^alice .*\n`).FindAllString(string(page), -1), ""), "alice", "tester")
	config := make([]byte, 4096)
	binary.LittleEndian.PutUint64(config[0x100:], 0x001d_005f_0001_000d) // the ACS capability, with redirection
	for node, allowed := range []string{rules, "tester ALL=(ALL) ALL\n"} {
		run := fmt.Sprint(l.dir, "/n", node, "/run/")
		clitest.WriteFile(t, run+"sudoers", "Defaults !syslog, logfile=/run/sudo.log, loglinelen=0\n"+allowed)
		clitest.WriteFile(t, run+"config", string(config))
		clitest.WriteFile(t, run+"dmesg", "#!/bin/sh\necho '<4>[ 9.0] NVRM: Xid (PCI:0000:a0:00): 119, Timeout waiting for RPC from GSP'")
		clitest.WriteFile(t, run+"machine", sudoMachine)
		l.asRoot(fmt.Sprint("nsenter -m -t ", l.sshds[node], " sh -e /run/machine"))
	}
	const check = "busbw check --watch 0 --ssh "
	cmd, out := l.start(check + "n0")
	_ = cmd.Wait() // these GPUs have no driver
	if !regexp.MustCompile(`not judged .*ACS.* on n0: add --sudo`).MatchString(out.String()) {
		t.Errorf("no advice:\n%s", out)
	}
	l.asRoot("test ! -e n0/run/sudo.log")
	l.run(exitFound, check+"n0,n1 --sudo", "ReqRedir+", "Xid 119", "n1: sudo -n /bin/dmesg -r: a password is required")
	const calls = 2 + 1 + 6 // at the start, for the log, and for each device
	if log := l.asRoot("cat n0/run/sudo.log"); strings.Count(log, "tester : PWD=/ ; USER=root ; COMMAND=/bin/") != calls {
		t.Errorf("want %d calls outside the home directory:\n%s", calls, log)
	}
	cmd, _ = l.start("busbw selftest -e 8 --sudo --ssh n0")
	_ = cmd.Wait() // its layers do not matter
	l.run(exitFound, "sh -c 'tar xf busbw-selftest-*.zst && busbw check --root busbw-selftest-*/nodes/0-*'", "ReqRedir+", "Xid 119")
}
