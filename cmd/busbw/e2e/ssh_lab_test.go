package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/reports/testkit/skiptest"
)

// An sshLab is a fabric of the machines n0, n1, … Each has a real sshd, and its own /home and /tmp for the ordinary user "tester".
// The last is the login node, and the only one that has busbw.
type sshLab struct {
	*fabric
	t     *testing.T
	dir   string
	sshds []int // process IDs
}

const (
	testerID = "4242"
	sshd     = "/usr/sbin/sshd"
)

const labFiles = `
ssh-keygen -qt ed25519 -N '' -f host; mkdir -p tester/.ssh; cd tester/.ssh
ssh-keygen -qt ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys; echo "* $(cat ../../host.pub)" >known_hosts; cd ../..
printf '%s\n' root:*:0:0::/:/bin/false sshd:*:4241:65534::/run/sshd:/bin/false tester:*:4242:4242::/home/tester:/bin/bash >passwd
printf '%s\n' 'HostKey /run/host' 'PasswordAuthentication no' 'AllowUsers tester' 'KexAlgorithms curve25519-sha256' >sshd_config`

// labMachine runs in new namespaces, with the machine's name as $0.
const labMachine = `
echo $0 >/proc/sys/kernel/hostname; mkdir -p $0/home $0/run/sshd; mkdir -m 1777 $0/tmp
cp -r tester $0/home; chown -R 4242:4242 $0/home/tester; cp host sshd_config $0/run
mount -B passwd /etc/passwd; mount -B hosts /etc/hosts; mount -cB $0/home /home; mount -cB $0/run /run; mount -cB $0/tmp /tmp
exec ` + sshd + ` -D -e -f /run/sshd_config`

func newSSHLab(t *testing.T, rates ...string) *sshLab {
	t.Helper()
	l := &sshLab{t: t, dir: t.TempDir()} // the directory is removed after the fabric's processes
	l.fabric = newFabric(t, append(rates, ""))
	if _, err := os.Stat(sshd); err != nil {
		skiptest.Missing(t, "sshd is not installed (package openssh-server)")
	}
	hosts := "127.0.0.1 localhost\n"
	for i := range l.nodes {
		hosts += fmt.Sprintf("%s n%d\n", l.addr(i), i)
	}
	clitest.WriteFile(t, l.dir+"/hosts", hosts)
	l.asRoot(labFiles)
	for i := range l.nodes {
		log := &launch.Tail{}
		cmd := exec.CommandContext(t.Context(), "ip", "netns", "exec", l.ns(i), "unshare", "-mu", "sh", "-ec", labMachine, fmt.Sprint("n", i))
		cmd.Dir, cmd.Stderr, cmd.WaitDelay = l.dir, log, time.Second
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Wait() })
		clitest.WaitForLog(t, log, "Server listening")
		l.sshds = append(l.sshds, cmd.Process.Pid)
	}
	l.asRoot("install -D " + clitest.Binary() + " " + l.home(l.login()) + "/bin/busbw")
	return l
}

func (l *sshLab) login() int { return l.nodes - 1 }

func (l *sshLab) home(node int) string { return fmt.Sprintf("%s/n%d/home/tester", l.dir, node) }

// asRoot runs a script outside the machines.
func (l *sshLab) asRoot(script string) string {
	l.t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = l.dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		l.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// start types a command line as tester on the login node.
func (l *sshLab) start(line string) (*exec.Cmd, *launch.Tail) {
	l.t.Helper()
	out := &launch.Tail{Size: 1 << 20}
	cmd := exec.CommandContext(l.t.Context(), "nsenter", "-t", fmt.Sprint(l.sshds[l.login()]), "-n", "-m", "-u", "-S", testerID, "-G", testerID,
		"setsid", "bash", "-c", "cd; exec env "+line)
	cmd.Env = []string{"HOME=/home/tester", "PATH=/home/tester/bin:/usr/bin:/bin", "LC_ALL=C.UTF-8"}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, time.Second
	if err := cmd.Start(); err != nil {
		l.t.Fatal(err)
	}
	return cmd, out
}

// run returns the output of a command line, which must end with the status and print the texts.
func (l *sshLab) run(status int, line string, texts ...string) string {
	l.t.Helper()
	cmd, out := l.start(line)
	if got := clitest.ExitCode(cmd.Wait()); got != status {
		l.t.Fatalf("%s: status %d, want %d\n%s", line, got, status, out)
	}
	for _, text := range texts {
		if !strings.Contains(out.String(), text) {
			l.t.Errorf("%s: no %q in\n%s", line, text, out)
		}
	}
	return out.String()
}

// processes returns the command lines of tester's processes on a node that contain the text, by process ID.
func (l *sshLab) processes(node int, text string) map[int]string {
	found := map[int]string{}
	for pid := range strings.FieldsSeq(l.asRoot("ip netns pids " + l.ns(node))) {
		status, _ := os.ReadFile("/proc/" + pid + "/status") // it may have exited
		line, _ := os.ReadFile("/proc/" + pid + "/cmdline")
		if n, _ := strconv.Atoi(pid); strings.Contains(string(status), "Uid:\t"+testerID) && strings.Contains(string(line), text) {
			found[n] = string(line)
		}
	}
	return found
}

// awaitGone fails unless tester's processes with the text end on all machines.
func (l *sshLab) awaitGone(text string, timeout time.Duration) {
	l.t.Helper()
	deadline := time.Now().Add(timeout)
	for node := range l.nodes {
		for len(l.processes(node, text)) > 0 {
			if time.Now().After(deadline) {
				l.t.Fatalf("after %s, n%d still runs %v", timeout, node, l.processes(node, text))
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
}

// plug connects a node to the switch, or cuts it off without its noticing.
func (l *sshLab) plug(node int, isIn bool) {
	state := "nomaster"
	if isIn {
		state = "master br0"
	}
	l.asRoot(fmt.Sprintf("ip -n %s link set p%d %s", l.hub(), node, state))
}
