package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/testkit/skiptest"
)

// secondAddr is the address of node i on rail0, which the last node lacks.
func secondAddr(i int) string { return fmt.Sprint("10.213.100.", i+1) }

// newTwoNetworks builds a site whose workers also have rail0, and drop packets that arrive on the wrong interface.
func newTwoNetworks(t *testing.T, nodes int) site {
	t.Helper()
	s := newSite(t, nodes)
	s.rails(t, 1, "200mbit")
	for i := range nodes {
		s.on(t, i, "sysctl -qw net.ipv4.conf.all.rp_filter=1")
	}
	return s
}

// on runs command lines on node i.
func (f *fabric) on(t *testing.T, i int, lines ...string) {
	t.Helper()
	for _, line := range lines {
		commandRunner(t)("ip netns exec " + f.ns(i) + " " + line)
	}
}

// addUplink gives the first node a default route through a network that no other node reaches.
func (s site) addUplink(t *testing.T) {
	t.Helper()
	s.on(t, 0, "ip link add public up type veth peer name unused", "ip link set unused up", "ip addr add 198.51.100.2/24 dev public",
		"ip route add default dev public")
}

func smallRun(flags ...string) []string {
	return append([]string{"run", "--scope", "global", "--op", "all_reduce", "--algo", "ring", "--sizes", "64K", "-n", "3"}, flags...)
}

// expectInterface runs cmd, and expects that all nodes sent correct data through one interface. It returns the header.
func expectInterface(t *testing.T, cmd *exec.Cmd, want string) string {
	t.Helper()
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s%s", err, cmd.Stdout, cmd.Stderr)
	}
	header := fmt.Sprint(cmd.Stderr)
	r := clitest.Results(t, cmd.Dir)[0]
	if got := r.Effective["interface"]; got != want || r.Wrong == nil || *r.Wrong != 0 || !strings.Contains(header, ": "+want+"\n") {
		t.Errorf("interface %q, want correct data over %q, and that name in the header\n%s", got, want, header)
	}
	return header
}

func TestFirstWorkerUsesTheJoinedNetwork(t *testing.T) {
	t.Parallel()
	for name, arrange := range map[string]func(*testing.T, *site){
		"default route elsewhere": func(t *testing.T, s *site) { s.on(t, 0, "ip route add default dev rail0") },
		"its name is loopback": func(t *testing.T, s *site) {
			s.addUplink(t)
			s.flags = map[int][]string{0: {"--join", "127.0.1.1"}}
		},
		"its name is on the other network": func(_ *testing.T, s *site) { s.flags = map[int][]string{0: {"--join", secondAddr(0)}} },
		"routed": func(t *testing.T, s *site) { // the last node is the router
			s.addUplink(t)
			s.on(t, 2, "ip addr add 10.213.78.254/24 dev eth0", "sysctl -qw net.ipv4.ip_forward=1")
			s.on(t, 1, "ip addr flush dev eth0", "ip addr add 10.213.78.2/24 dev eth0", "ip route add 10.213.77.0/24 via 10.213.78.254")
			s.on(t, 0, "ip route add 10.213.78.0/24 via "+s.addr(2))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newTwoNetworks(t, 3)
			arrange(t, &s)
			s.startWorkers(t, s.addr(0))
			cmd, _, _ := s.command(t, 2, smallRun("--join", s.addr(0), "--nodes", "2")...)
			expectInterface(t, cmd, "eth0")
		})
	}
}

// The first task's worker and its command both start on the uplink, because their node's name is 127.0.1.1 there.
func TestSlurmStepUsesTheJoinedNetwork(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, new(fabric).addr(0))
	s.addUplink(t)
	debian := site{fabric: s.fabric, dir: t.TempDir()}
	commandRunner(t)("cp -a " + s.dir + "/. " + debian.dir)
	clitest.WriteFile(t, filepath.Join(debian.dir, "hosts"), "127.0.1.1 n0")
	task := func(s site, i int) *exec.Cmd {
		cmd, _, _ := s.command(t, i, smallRun("--ranks", "1")...)
		cmd.Env = append(cmd.Env, "SLURM_JOB_ID=7", "SLURM_STEP_ID=0", "SLURM_STEP_NUM_TASKS=2", "SLURM_STEP_NUM_NODES=2",
			"SLURM_STEP_NODELIST=n[0-1]", fmt.Sprint("SLURM_PROCID=", i), fmt.Sprint("SLURMD_NODENAME=n", i))
		return cmd
	}
	second := task(s, 1)
	if err := second.Start(); err != nil {
		t.Fatal(err)
	}
	expectInterface(t, task(debian, 0), "eth0")
	if err := second.Wait(); err != nil {
		t.Errorf("second task: %v\n%s", err, second.Stderr)
	}
}

func TestLoginNodeChoosesTheDataNetwork(t *testing.T) {
	t.Parallel()
	s := newTwoNetworks(t, 3)
	s.on(t, 2, "ip link set eth0 down", "ip link set eth0 name login0 up")
	s.startWorkers(t, s.addr(0))
	join := []string{"--join", s.addr(0), "--nodes", "2"}
	for _, c := range []struct{ flag, variable, iface, addr string }{
		{flag: "rail0", iface: "rail0", addr: secondAddr(0)},
		{variable: "rail0", iface: "rail0", addr: secondAddr(0)},
		{flag: "login0", iface: "eth0", addr: s.addr(0)}, // as up to release 0.9, it may name the command's own interface
	} {
		cmd, _, _ := s.command(t, 2, append(smallRun(join...), "--iface="+c.flag)...)
		cmd.Env = append(cmd.Env, "NCCL_SOCKET_IFNAME="+c.variable)
		if header := expectInterface(t, cmd, c.iface); !strings.Contains(header, "n0 ("+c.addr+")") {
			t.Errorf("%+v: the header has another address\n%s", c, header)
		}
	}

	dir := filepath.Join(t.TempDir(), "out")
	cmd, out, errs := s.command(t, 2, append([]string{"accept", "--bytes", "64K", "--time", "1ms", "--min", "100", "--output", dir}, join...)...)
	cmd.Env = append(cmd.Env, "NCCL_SOCKET_IFNAME=rail0")
	if status := clitest.ExitCode(cmd.Run()); status != exitFound || !strings.Contains(out.String(), "--iface rail0") {
		t.Errorf("exit %d, want %d and a next command for the same network\n%s%s", status, exitFound, out, errs)
	}
	if page, err := os.ReadFile(filepath.Join(dir, "report.html")); !strings.Contains(string(page), "all nodes: rail0") {
		t.Errorf("the certificate does not name the interface (%v)", err)
	}

	s.on(t, 1, "ip link del rail0")
	for _, from := range []int{0, 2} { // with and without that interface
		cmd, _, errs := s.command(t, from, append(smallRun(join...), "--iface", "rail0")...)
		if status := clitest.ExitCode(cmd.Run()); status != 1 || !strings.Contains(errs.String(), "n1") {
			t.Errorf("on node %d: exit %d, want an error about n1, which lacks the interface\n%s", from, status, errs)
		}
	}
}

func TestLoginNodeLacksTheWorkersNetwork(t *testing.T) {
	t.Parallel()
	s := newTwoNetworks(t, 3)
	s.startWorkers(t, s.addr(0), "BUSBW_IFACE=rail0")
	cmd, out, errs := s.command(t, 2, "accept", "--join", s.addr(0), "--nodes", "2")
	if status := clitest.ExitCode(cmd.Run()); status != 1 || out.Len() > 0 || !strings.Contains(errs.String(), "--iface rail0") {
		t.Errorf("exit %d, want 1, no verdict, and the cure\n%s%s", status, out, errs)
	}
}

// The second worker advertises an address that it does not have, as in a container with published ports.
func TestWorkerBehindNAT(t *testing.T) {
	t.Parallel()
	const published = "192.0.2.50"
	s := newSite(t, 3)
	if _, err := exec.LookPath("nft"); err != nil {
		skiptest.Missing(t, "nft is not installed (package nftables)")
	}
	s.on(t, 1, "nft table ip nat { chain in { type nat hook prerouting priority 0; ip daddr "+published+" dnat to "+s.addr(1)+"; }; }")
	for _, i := range []int{0, 2} {
		s.on(t, i, "ip route add "+published+" via "+s.addr(1))
	}
	s.flags = map[int][]string{1: {"--advertise", published}}
	s.startWorkers(t, s.addr(0))
	cmd, _, _ := s.command(t, 2, smallRun("--join", s.addr(0), "--nodes", "2")...)
	if header := expectInterface(t, cmd, "eth0"); !strings.Contains(header, "all nodes: eth0") {
		t.Errorf("the header lacks the interface of a node\n%s", header)
	}
}

func TestSSHChoosesTheDataNetwork(t *testing.T) {
	t.Parallel()
	l := newSSHLab(t, "", "")
	l.rails(t, 1, "200mbit")
	l.on(t, 0, "ip route add default dev rail0")
	l.run(exitOK, sshRun+"--ssh n0:1,n1:1", "all nodes: eth0")
	l.run(exitOK, sshRun+"--ssh n0:1,n1:1 --iface rail0", "all nodes: rail0")
	l.run(exitOK, "NCCL_SOCKET_IFNAME=rail0 "+sshRun+"--ssh n0:1,n1:1", "all nodes: rail0")
}
