package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/reports/store"
	"busbw/reports/testkit/skiptest"
)

// TestFaultMatrix breaks one of four nodes, each in a network namespace, during a run. The run must end soon, name
// that node and keep its results, and the workers must accept the next run. It logs how soon each fault was named
// (make faults).
func TestFaultMatrix(t *testing.T) {
	t.Parallel()
	f := newFabric(t, make([]string, 5))
	secret := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(secret, []byte(strings.Repeat("5a", 32)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var workers []*os.Process
	for i := range 4 {
		workers = append(workers, f.worker(t, i, 1, secret))
	}
	join := []string{"--secret-file", secret, "--bind", f.addr(4) + ":0", "--join", f.addr(0), "--nodes", "4"}
	do := commandRunner(t)
	signal := func(s syscall.Signal) func() {
		return func() {
			if err := workers[2].Signal(s); err != nil {
				t.Fatal(err)
			}
		}
	}
	again := func() { // like a service manager: after the old worker has exited and freed its port
		for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
			if stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", workers[2].Pid)); err != nil || strings.Contains(string(stat), ") Z ") {
				break
			}
		}
		workers[2] = f.worker(t, 2, 1, secret)
	}
	port := "ip -n " + f.hub() + " link set p2 "
	filter := "ip netns exec " + f.ns(2) + " nft "
	table := []string{"| fault | told after | named | results kept | next run |", "|---|---|---|---|---|"}
	for _, c := range []struct {
		name        string
		needs       string // a program
		fault, mend func()
		limit       time.Duration // from the fault to the end
	}{
		{"worker killed", "", signal(syscall.SIGKILL), again, 15 * time.Second},
		{"worker ended", "", signal(syscall.SIGTERM), again, 15 * time.Second},
		{"worker killed, and another started at once", "", func() {
			signal(syscall.SIGKILL)()
			again()
		}, func() {}, 15 * time.Second},
		{"crash in a library", "", func() { crashRunner(t, workers[2].Pid) }, func() {}, 15 * time.Second},
		{"worker stopped (SIGSTOP)", "", signal(syscall.SIGSTOP), signal(syscall.SIGCONT), 30 * time.Second},
		{"its switch port down", "", func() { do(port + "down") }, func() { do(port + "up") }, 30 * time.Second},
		{"nothing reaches it", "nft", func() {
			do(filter + "add table inet f")
			do(filter + "add chain inet f i { type filter hook input priority 0 ; policy drop ; }")
		}, func() { do(filter + "delete table inet f") }, 30 * time.Second},
		{"it reaches nobody", "nft", func() {
			do(filter + "add table inet f")
			do(filter + "add chain inet f o { type filter hook output priority 0 ; policy drop ; }")
		}, func() { do(filter + "delete table inet f") }, 30 * time.Second},
	} {
		if _, err := exec.LookPath(c.needs); c.needs != "" && err != nil {
			t.Run(c.name, func(t *testing.T) { skiptest.Missing(t, "%s is not installed", c.needs) })
			continue
		}
		cmd, said, measured := f.startLongRun(t, join, t.TempDir())
		c.fault()
		began := time.Now()
		status := clitest.ExitCode(cmd.Wait())
		took, kept := time.Since(began), measured()
		text := said.String()
		last := text[max(0, strings.LastIndex(text, "busbw: ")):]
		named := "another node"
		if first, _, _ := strings.Cut(last, ";"); strings.Contains(first, "(n2)") {
			named = "that node"
		}
		c.mend()
		next := f.nextRun(t, join)
		table = append(table, fmt.Sprintf("| %s | %.1f s | %s | %d | %s |", c.name, took.Seconds(), named, kept, next))
		t.Logf("%s: exit %d: %s", c.name, status, last)
		if status != exitFail || named != "that node" || kept == 0 || took > c.limit {
			t.Errorf("%s\n%s", table[len(table)-1], said)
		}
	}
	table = append(table, secondCoordinator(t, f, join), diskFills(t, f, join), slowSender(t, f, join))
	t.Log("\n" + strings.Join(table, "\n"))
}

// startLongRun starts a run of some minutes and waits for its first result. measured counts the results in dir.
func (f *fabric) startLongRun(t *testing.T, join []string, dir string) (cmd *exec.Cmd, said *launch.Tail, measured func() int) {
	t.Helper()
	file := filepath.Join(dir, "r.jsonl")
	args := strings.Fields("run --op all_reduce --algo ring --scope global -b 64 -e 32K -i 64 --time 300ms --output")
	cmd, _, _ = clitest.Command(t, slices.Concat(args, []string{file}, join)...)
	said = &launch.Tail{}
	cmd.Stderr = said
	f.inside(t, cmd, f.nodes-1)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	measured = func() int {
		all, _, _ := store.ReadFile(file)
		return len(all)
	}
	for deadline := time.Now().Add(time.Minute); measured() == 0; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("nothing was measured: %s", said)
		}
	}
	return cmd, said, measured
}

// shortRun runs one size.
func (f *fabric) shortRun(t *testing.T, join []string) (status int, said string) {
	t.Helper()
	cmd, _, errs := clitest.Command(t, append(strings.Fields("run --op broadcast --scope global --sizes 8 -n 5"), join...)...)
	f.inside(t, cmd, f.nodes-1)
	return clitest.ExitCode(cmd.Run()), errs.String()
}

// nextRun checks that the workers accept another run, and returns the table's cell.
func (f *fabric) nextRun(t *testing.T, join []string) string {
	t.Helper()
	for _, word := range []string{"fine", "fine at the second try", "fine at the third try"} {
		status, said := f.shortRun(t, join)
		if status == exitOK {
			return word
		}
		t.Logf("the next run: exit %d: %s", status, said)
	}
	t.Error("the workers take no run any more")
	return "fails"
}

// secondCoordinator asks for busy workers. It learns who has them, and the first run continues until it is killed.
func secondCoordinator(t *testing.T, f *fabric, join []string) string {
	t.Helper()
	cmd, said, measured := f.startLongRun(t, join, t.TempDir())
	began := time.Now()
	status, told := f.shortRun(t, join)
	took := time.Since(began)
	_ = cmd.Process.Kill()
	if first := clitest.ExitCode(cmd.Wait()); first != -1 || status != exitFail || !strings.Contains(told, "busy with busbw run") {
		t.Errorf("the first: exit %d: %s\nthe second: exit %d: %s", first, said, status, told)
	}
	return fmt.Sprintf("| a second coordinator; then the first is killed | %.1f s | who has the workers | %d | %s |", took.Seconds(), measured(), f.nextRun(t, join))
}

// diskFills fills the disk during a run.
func diskFills(t *testing.T, f *fabric, join []string) string {
	t.Helper()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=4m"); err != nil {
		t.Fatal(err)
	}
	defer syscall.Unmount(dir, 0)
	cmd, said, measured := f.startLongRun(t, join, dir)
	_ = os.WriteFile(filepath.Join(dir, "filler"), make([]byte, 4<<20), 0o600) // fails when the disk is full
	began := time.Now()
	if status := clitest.ExitCode(cmd.Wait()); status != exitFail || !strings.Contains(said.String(), "no space left") || measured() == 0 {
		t.Errorf("exit %d, %d results kept: %s", status, measured(), said)
	}
	return fmt.Sprintf("| the disk fills | %.1f s | the file | %d | %s |", time.Since(began).Seconds(), measured(), f.nextRun(t, join))
}

// slowSender limits one of four nodes to a third of the others' send rate. The run finishes and names it.
func slowSender(t *testing.T, f *fabric, join []string) string {
	t.Helper()
	for i, rate := range []string{"300mbit", "300mbit", "100mbit", "300mbit"} {
		commandRunner(t)("ip netns exec " + f.ns(i) + " tc qdisc add dev eth0 root tbf rate " + rate + " burst 32kb latency 200ms")
	}
	cmd, out, errs := clitest.Command(t, append([]string{"run", "--sizes", "1M", "--op", "all_reduce", "--scope", "global", "-n", "3", "-w", "1", "--output", "r.jsonl"}, join...)...)
	f.inside(t, cmd, 4)
	status := clitest.ExitCode(cmd.Run())
	kept, _, _ := store.ReadFile(filepath.Join(cmd.Dir, "r.jsonl"))
	_, end, _ := strings.Cut(out.String(), "\nfindings ")
	named := "another node"
	if strings.Contains(strings.SplitN(end, "\n", 2)[0], "straggler n2: sends at") {
		named = "that node"
	}
	row := fmt.Sprintf("| it sends at a third of the others' rate | its last size | %s | %d | %s |", named, len(kept), f.nextRun(t, join))
	if status != exitOK || named != "that node" || len(kept) != 1 {
		t.Errorf("%s\nexit %d: %s%s", row, status, out, errs)
	}
	return row
}

// crashRunner aborts a worker's runner, as a fault in C code would.
func crashRunner(t *testing.T, worker int) {
	t.Helper()
	out, err := exec.Command("pgrep", "-f", "-P", fmt.Sprint(worker), "runner").Output()
	if err != nil {
		t.Fatalf("no runner of worker %d: %v", worker, err)
	}
	var pid int
	if _, err := fmt.Sscan(string(out), &pid); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGABRT); err != nil {
		t.Fatal(err)
	}
}

// watch, even between two tests, and run --soak report a killed worker as gone, not as slow.
func TestWorkerGone(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for timeouts")
	}
	for _, c := range []struct {
		name, begun string
		args        []string
		next        string
		pause       time.Duration
	}{
		{"watch", "watching 2 nodes", []string{"watch", "--local", "2x1", "--soak", "9s"}, "", 3 * time.Second}, // the first test is done, and no other is due
		{"repeat", "a round of ", []string{"run", "--local", "2x1", "--soak", "12s", "--op", "all_reduce",
			"--scope", "cross", "--sizes", "8", "--time", "10ms", "--output", "r.jsonl"}, "--resume r.jsonl", time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cmd, out, _ := clitest.Command(t, c.args...)
			errs := &launch.Tail{}
			cmd.Stderr = errs
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			for end := time.Now().Add(time.Minute); !strings.Contains(errs.String(), c.begun) && time.Now().Before(end); {
				time.Sleep(50 * time.Millisecond)
			}
			time.Sleep(c.pause)
			workers := descendants(t, cmd.Process.Pid)["worker"]
			if len(workers) != 2 {
				t.Fatalf("%d workers are left to kill: %s", len(workers), errs)
			}
			if err := syscall.Kill(workers[1], syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			status := clitest.ExitCode(cmd.Wait())
			said := strings.Join(strings.Fields(out.String()), " ")
			if status != exitFound || !strings.Contains(said, "change node local") || !strings.Contains(said, " is gone since ") || !strings.Contains(said, c.next) ||
				strings.Contains(said, "other work") || strings.Contains(said, "--plot") {
				t.Errorf("exit %d\n%s%s", status, errs, out)
			}
		})
	}
}

// A node that loses 5 % of its packets is named during the run.
func TestLossyNode(t *testing.T) {
	if _, err := exec.LookPath("nft"); err != nil {
		skiptest.Missing(t, "nft is not installed (package nftables)")
	}
	f := newFabric(t, make([]string, 5))
	join := f.workers(t, 1)
	rule := exec.Command("ip", "netns", "exec", f.ns(2), "nft",
		"add table inet f; add chain inet f i { type filter hook input priority 0; }; add rule inet f i meta l4proto tcp numgen random mod 100 < 5 drop")
	if out, err := rule.CombinedOutput(); err != nil {
		skiptest.Missing(t, "no packet filter here: %s", out)
	}
	said := &launch.Tail{}
	cmd, _, _ := clitest.Command(t, append([]string{"run", "--scope", "global", "--op", "all_reduce", "--sizes", "16M", "-n", "1000"}, join...)...)
	cmd.Stderr = said
	f.inside(t, cmd, f.nodes-1)
	began := time.Now()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for !strings.Contains(said.String(), "lose") && !strings.Contains(said.String(), "packet loss between") {
		select {
		case err := <-ended:
			t.Fatalf("%v after %s: %s", err, time.Since(began), said)
		case <-time.After(100 * time.Millisecond):
		}
		if time.Since(began) > time.Minute {
			break
		}
	}
	text, took := said.String(), time.Since(began)
	if _, note, _ := strings.Cut(text, "busbw: note: "); !strings.Contains(note, "(n2)") {
		t.Fatalf("n2 is not named: %s", text)
	}
	_ = cmd.Process.Signal(os.Interrupt)
	<-ended
	commandRunner(t)("ip netns exec " + f.ns(2) + " nft delete table inet f")
	t.Logf("\n| it loses 5 %% of its packets | %.1f s | that node | the run goes on | %s |", took.Seconds(), f.nextRun(t, join))
}

// A cluster works behind firewalls that allow only the gossip port and --data-ports.
func TestFirewall(t *testing.T) {
	if _, err := exec.LookPath("nft"); err != nil {
		skiptest.Missing(t, "nft is not installed (package nftables)")
	}
	f := newFabric(t, make([]string, 3))
	for i := range f.nodes {
		rules := exec.Command("ip", "netns", "exec", f.ns(i), "nft", `add table inet f; add chain inet f i { type filter hook input priority 0; policy drop; }
add rule inet f i ct state established,related accept; add rule inet f i iif lo accept
add rule inet f i meta l4proto { icmp, icmpv6 } accept; add rule inet f i meta l4proto { tcp, udp } th dport { 7946, 7950-7952 } accept
add rule inet f i counter comment "refused"`)
		if out, err := rules.CombinedOutput(); err != nil {
			skiptest.Missing(t, "no packet filter here: %s", out)
		}
	}
	t.Setenv("BUSBW_DATA_PORTS", "7950-7952")
	join := f.workers(t, 2)
	cmd, out, errs := clitest.Command(t, append([]string{"run", "--op", "all_reduce", "--sizes", "8,64K", "-n", "5"}, join...)...)
	f.inside(t, cmd, f.nodes-1)
	if status := clitest.ExitCode(cmd.Run()); status != exitOK {
		t.Errorf("exit %d: %s%s", status, out, errs)
	}
	for i := range f.nodes {
		if said, err := exec.Command("ip", "netns", "exec", f.ns(i), "nft", "list", "chain", "inet", "f", "i").CombinedOutput(); err != nil ||
			!regexp.MustCompile(`counter packets 0 `).Match(said) {
			t.Errorf("node %d refused packets of busbw: %v\n%s", i, err, said)
		}
	}
}

// Behind firewalls that allow only the gossip port, every command soon names --data-ports.
func TestFirewallWithoutDataPorts(t *testing.T) {
	f := newFabric(t, make([]string, 3))
	join := f.workers(t, 1)
	for i, action := range []string{"drop", "reject with tcp reset"} {
		rules := "add table inet f; add chain inet f i { type filter hook input priority 0; }; " +
			"add rule inet f i tcp flags == syn tcp dport != 7946 " + action
		if out, err := exec.Command("ip", "netns", "exec", f.ns(i), "nft", rules).CombinedOutput(); err != nil {
			skiptest.Missing(t, "no packet filter here: %s", out)
		}
	}
	for verb, want := range map[string]int{"accept": exitFound, "members": exitFound, "run": exitFail} {
		args := append([]string{verb}, join...)
		if i := slices.Index(args, "--nodes"); i >= 0 && verb == "members" {
			args = slices.Delete(args, i, i+2)
		}
		cmd, out, errs := clitest.Command(t, args...)
		f.inside(t, cmd, f.nodes-1)
		began := time.Now()
		status := clitest.ExitCode(cmd.Run())
		if took := time.Since(began); status != want || took > 20*time.Second || strings.Count(errs.String(), "--data-ports") != 1 {
			t.Errorf("%s: exit %d after %s: %s%s", verb, status, took, out, errs)
		}
	}
}
