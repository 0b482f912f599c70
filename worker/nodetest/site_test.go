package nodetest

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
	"busbw/worker/gpu/gputest"
)

// A site is a login node and some machines, as untidy as real ones. Each has its own network namespace, and a real sshd for an
// ordinary user with a shared home. Their first interface, usb0, leads nowhere; bond0 has the address 10.1.0.N.
type site struct {
	*testing.T
	built, home string
	login       int   // ID of a process on the login node
	sshds       []int // and on each node
	nodes       []*worker
}

const (
	sshd       = "/usr/sbin/sshd"
	bmcAddress = "169.254.3.1"
	// asUser runs a command as the user. CAP_IPC_LOCK stands in for unlimited locked memory, which root in a container cannot grant.
	asUser = "setpriv --reuid 4242 --regid 4242 --clear-groups --inh-caps +ipc_lock --ambient-caps +ipc_lock "
)

const siteKeys = `mkdir .ssh; cd .ssh; ssh-keygen -qt ed25519 -N '' -f host; ssh-keygen -qt ed25519 -N '' -f id_ed25519
cp id_ed25519.pub authorized_keys; echo "* $(cat host.pub)" >known_hosts; chown -R 4242:4242 ..`

// siteBoot runs on a machine, with the user's home as $0.
const siteBoot = `echo "tester:*:4242:4242::$0:/bin/sh" >>/etc/passwd; chmod 600 /var/log/*; chmod 1777 $LD_LIBRARY_PATH
ip link set lo up; echo 22 >/proc/sys/net/ipv4/ip_unprivileged_port_start
exec ` + asUser + sshd + ` -D -e -f /dev/null -h $0/.ssh/host -o PidFile=none -o StrictModes=no -o PasswordAuthentication=no \
	-o KexAlgorithms=curve25519-sha256 -o "SetEnv LD_LIBRARY_PATH=$LD_LIBRARY_PATH"`

// newSite starts the machines. built holds the program and its libraries.
func newSite(t *testing.T, built string, machines ...*Machine) *site {
	t.Helper()
	if _, err := os.Stat(sshd); err != nil {
		skiptest.Missing(t, "sshd is not installed (package openssh-server)")
	}
	s := &site{T: t, built: built, home: t.TempDir()}
	fabric := t.TempDir()
	s.asRoot(os.Getpid(), fmt.Sprintf("chmod 777 %s; chmod 755 .. $(dirname $(realpath %s/busbw))\n%s", fabric, built, siteKeys))
	_, s.login = s.boot(New(platform("laptop"), 250), 250)
	s.asRoot(s.login, "ip link add eth0 address 02:00:00:00:00:fa up type bridge; ip address add 10.1.0.250/24 dev eth0")
	for i, m := range machines {
		m.Net = fabric
		m.CUDA = append(m.CUDA, "FAKENCCL_INTERFACES=1", "REALNCCL_OWN_NETWORK=1")
		node, pid := s.boot(m, i+1)
		s.nodes, s.sshds = append(s.nodes, node), append(s.sshds, pid)
		s.asRoot(pid, fmt.Sprintf(`ip link add usb0 up type veth peer name bmc; ip link set bmc addrgenmode none; ip link set bmc up
			ip address add %s/24 dev usb0; ip link add bond0 up type veth peer name node%d netns %d
			ip address add 10.1.0.%[2]d/24 dev bond0`, bmcAddress, i+1, s.login))
		s.asRoot(s.login, fmt.Sprintf("ip link set node%d up master eth0", i+1))
	}
	return s
}

// boot installs machine number n, and returns the process ID of its sshd.
func (s *site) boot(m *Machine, n int) (*worker, int) {
	s.Helper()
	const readableConfig = 64 // bytes of a PCI function's configuration that Linux shows to users
	for name, text := range m.files {
		if path.Base(name) == "config" && len(text) > readableConfig {
			m.files[name] = text[:readableConfig]
		}
	}
	m.Put("proc/sys/kernel/random/boot_id", fmt.Sprintf("%08x-0000-4000-8000-000000000000", n))
	dir, log := s.TempDir(), &launch.Tail{}
	gputest.Watch(s, dir+"/lib")
	if err := m.Write(dir, s.built); err != nil {
		s.Fatal(err)
	}
	s.asRoot(os.Getpid(), "chmod -R a+rw "+dir+"/dev")
	cmd := Command(dir, m, "/bin/sh", "-ec", siteBoot, s.home)
	cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWNET
	cmd.Stderr, cmd.WaitDelay = log, time.Second
	if err := cmd.Start(); err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait() // the exit status does not matter
	})
	clitest.WaitForLog(s.T, log, "Server listening")
	return &worker{Machine: m, dir: dir}, cmd.Process.Pid
}

// asRoot runs a script in the user's home, in the network namespace of a process.
func (s *site) asRoot(pid int, script string) {
	s.Helper()
	cmd := exec.Command("nsenter", "-t", fmt.Sprint(pid), "-n", "sh", "-ec", script)
	cmd.Dir = s.home
	if out, err := cmd.CombinedOutput(); err != nil {
		s.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// enter types a command line as the user on the login node, and returns its output.
func (s *site) enter(line string, wantStatus int) string {
	s.Helper()
	args := strings.Fields(fmt.Sprint("-t ", s.login, " -n -m -u ", asUser, "sh -c"))
	cmd := exec.CommandContext(beforeTimeout(s.T), "nsenter", append(args, "cd; exec env "+line)...)
	cmd.Env = []string{"HOME=" + s.home, "PATH=" + s.built + ":/usr/bin:/bin", "NO_COLOR=1"}
	out, err := cmd.CombinedOutput()
	s.Cleanup(func() { s.Logf("$ %s\n%s", line, out) }) // a shortened log then shows the failure and the last command
	if cmd.ProcessState.ExitCode() != wantStatus {
		s.Fatalf("%s: %v, expected exit status %d", line, err, wantStatus)
	}
	return string(out)
}

func (s *site) write(name, text string) {
	s.Helper()
	if err := os.WriteFile(filepath.Join(s.home, name), []byte(text), 0o644); err != nil {
		s.Fatal(err)
	}
}

func (s *site) results(name string) []record.Result { return user{T: s.T, dir: s.home}.results(name) }

// storageServer returns two GPUs of an HGX H100 with their NICs. A BlueField-3 with two Ethernet ports shares the second one's switch.
func storageServer(rate string) *Platform {
	card := Card{"MT41692", "32.39.2048", "MT_0000000884", 0xa2dc, rate, true, 5, 16}
	p := hgxH100
	p.GPU.RemoteEnd += " cluster=0" // NVLink ends at the node
	p.Name, p.Slots = "gpu", slices.Clone(p.Slots[:2])
	p.Slots[1].NICs = []NIC{p.Slots[1].NICs[0], {"mlx5_8", "3d:00.0", "ens1f0", card}, {"mlx5_9", "3d:00.1", "ens1f1", card}}
	return &p
}

// advisedPorts returns the assignment of NCCL_IB_HCA that an output advises, or "".
// One that a printed command only keeps is no advice.
func advisedPorts(out string) string {
	return strings.TrimPrefix(regexp.MustCompile(`set NCCL_IB_HCA='\S+'`).FindString(oneLine(out)), "set ")
}
