package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/coordinator/pairs"
	"busbw/reports/store"
	"busbw/reports/testkit/skiptest"
)

// fabric is a switch with nodes on it: network namespaces joined by veth pairs
// and a bridge, each node's sending side limited by tc tbf.
type fabric struct {
	nodes  int
	tag    string
	shaped bool // shape was called
}

func (f *fabric) ns(i int) string   { return fmt.Sprintf("%sn%d", f.tag, i) }
func (f *fabric) addr(i int) string { return fmt.Sprintf("10.213.77.%d", i+1) }

func (f *fabric) hub() string { return f.tag + "hub" }

// commandRunner returns a function that runs a command line and fails the test on error.
func commandRunner(t *testing.T) func(line string) {
	return func(line string) {
		t.Helper()
		args := strings.Fields(line)
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", line, err, out)
		}
	}
}

// removeOnExit removes the fabric's namespaces and their processes when the test ends. A timeout or a signal skips
// t.Cleanup, so a shell in its own session does it when the pipe from this process closes.
func (f *fabric) removeOnExit(t *testing.T) {
	t.Helper()
	cmd := exec.Command("sh", "-c", `read _
for n in $(ip netns list | cut -d" " -f1 | grep -E "^$0(hub|n[0-9]+)\$"); do
	for p in $(ip netns pids "$n"); do kill -9 "$p"; done
	ip netns del "$n"
done`, f.tag)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	hold, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = hold.Close()
		_ = cmd.Wait()
	})
}

// A test that times out leaves no namespaces behind.
func TestFabricEndsWithItsTest(t *testing.T) {
	t.Parallel()
	const inner = "BUSBW_TEST_FABRIC"
	if os.Getenv(inner) != "" {
		fmt.Println("built", newFabric(t, make([]string, 2)).tag)
		time.Sleep(time.Hour)
	}
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestFabricEndsWithItsTest$", "-test.timeout=5s")
	cmd.Env = append(os.Environ(), inner+"=1")
	out, err := cmd.CombinedOutput()
	if err == nil {
		skiptest.Missing(t, "no network namespaces here: %s", out)
	}
	tag := fabricTag(t, cmd.Process.Pid)
	if !strings.Contains(string(out), "built "+tag+"\n") || !strings.Contains(string(out), "test timed out") {
		t.Fatalf("%v: %s", err, out)
	}
	var left []byte
	for range 50 {
		if left, err = exec.Command("ip", "netns", "list").Output(); err == nil && !strings.Contains(string(left), tag+"hub") && !strings.Contains(string(left), tag+"n") {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	t.Errorf("left behind: %s (%v)", left, err)
}

// fabricTag returns the prefix of a test's namespaces, so that tests can run in parallel.
func fabricTag(t *testing.T, pid int) string {
	return fmt.Sprintf("bb%d-%08x", pid, crc32.ChecksumIEEE([]byte(t.Name())))
}

// newFabric builds a fabric with one node per rate; "" is unlimited. It skips the test with -short, or without
// root.
func newFabric(t *testing.T, rates []string) *fabric {
	t.Helper()
	if testing.Short() {
		t.Skip("network namespaces are left to make test-all")
	}
	skiptest.NeedRoot(t)
	for _, tool := range []string{"ip", "tc"} {
		if _, err := exec.LookPath(tool); err != nil {
			skiptest.Missing(t, "%s is not installed (package iproute2)", tool)
		}
	}
	f := &fabric{nodes: len(rates), tag: fabricTag(t, os.Getpid())}
	f.removeOnExit(t)
	hub := f.hub()
	if out, err := exec.Command("ip", "netns", "add", hub).CombinedOutput(); err != nil {
		skiptest.Missing(t, "no network namespaces here: %s", out)
	}
	do := commandRunner(t)
	do("ip -n " + hub + " link add br0 type bridge")
	do("ip -n " + hub + " link set br0 up")
	for i, rate := range rates {
		ns, port := f.ns(i), fmt.Sprintf("p%d", i)
		do("ip netns add " + ns)
		do(fmt.Sprintf("ip -n %s link add eth0 type veth peer name %s netns %s", ns, port, hub))
		do(fmt.Sprintf("ip -n %s addr add %s/24 dev eth0", ns, f.addr(i)))
		do("ip -n " + ns + " link set lo up")
		do("ip -n " + ns + " link set eth0 up")
		do(fmt.Sprintf("ip -n %s link set %s master br0 up", hub, port))
		if rate != "" {
			do(fmt.Sprintf("ip netns exec %s tc qdisc add dev eth0 root tbf rate %s burst 32kb latency 200ms", ns, rate))
		}
	}
	return f
}

// workers starts a worker on every node but the last, which is the coordinator's.
func (f *fabric) workers(t *testing.T, ranks int) (join []string) {
	t.Helper()
	secret := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(secret, []byte(strings.Repeat("5a", 32)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i := range f.nodes - 1 {
		f.worker(t, i, ranks, secret)
	}
	last := f.nodes - 1
	return []string{"--secret-file", secret, "--bind", f.addr(last) + ":0", "--join", f.addr(0), "--nodes", fmt.Sprint(last)}
}

// worker starts the worker of node i.
func (f *fabric) worker(t *testing.T, i, ranks int, secret string) *os.Process {
	t.Helper()
	errs := &launch.Tail{}
	cmd, _, _ := clitest.Service(t, "worker", "--secret-file", secret, "--bind", f.addr(i)+":7946",
		"--ranks", fmt.Sprint(ranks), "--name", fmt.Sprintf("n%d", i))
	if cmd.Stderr = errs; i > 0 {
		cmd.Args = append(cmd.Args, "--join", f.addr(0))
	}
	f.inside(t, cmd, i)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("worker %d: %s", i, errs)
		}
	})
	return cmd.Process
}

// inside makes a command run in the namespace of node i.
func (f *fabric) inside(t *testing.T, cmd *exec.Cmd, i int) {
	t.Helper()
	ip, err := exec.LookPath("ip")
	if err != nil {
		t.Fatal(err)
	}
	cmd.Args = append([]string{"ip", "netns", "exec", f.ns(i)}, append([]string{cmd.Path}, cmd.Args[1:]...)...)
	cmd.Path = ip
}

// A node that sends at a quarter of the others' rate is named, with the direction.
func TestPairsFindALimitedLink(t *testing.T) {
	f := newFabric(t, []string{"100mbit", "100mbit", "100mbit", "25mbit", "100mbit", ""})
	join := f.workers(t, 1)
	cmd, out, errs := clitest.Command(t, append([]string{"pairs", "--bytes", "256K", "--time", "1ms", "--format", "json"}, join...)...)
	f.inside(t, cmd, f.nodes-1)
	began := time.Now()
	if status := clitest.ExitCode(cmd.Run()); status != exitFound {
		t.Fatalf("exit %d: %s%s", status, out, errs)
	}
	var d struct {
		Culprits []struct {
			Kind, Side, Verdict string
			Nodes               []string
			GBps                float64 `json:"gb_per_s"`
		}
		Good []string
	}
	if err := json.Unmarshal(out.Bytes(), &d); err != nil {
		t.Fatal(err)
	}
	t.Logf("%s: %+v, good %v", time.Since(began), d.Culprits, d.Good)
	worst := -1
	for i, c := range d.Culprits {
		if worst < 0 || c.GBps < d.Culprits[worst].GBps {
			worst = i
		}
	}
	if worst < 0 {
		t.Fatalf("nothing was found: %s", out)
	}
	// A busy machine may show other slow nodes, but none as slow.
	if c := d.Culprits[worst]; c.Side != "sending" || c.Verdict != "fail" || strings.Join(c.Nodes, " ") != "n3" {
		t.Errorf("culprits %+v, good %v; want n3 as the worst, sending\n%s", d.Culprits, d.Good, out)
	}
}

// splitLeaves moves the nodes from first on, except the coordinator, to a second switch behind an uplink of that rate.
func (f *fabric) splitLeaves(t *testing.T, first, mbit int) {
	t.Helper()
	do := commandRunner(t)
	ip := "ip -n " + f.hub() + " link "
	if !f.shaped {
		do(ip + "add br1 up type bridge")
		do(ip + "add up0 type veth peer name up1")
		do(ip + "set up0 master br0 up")
		do(ip + "set up1 master br1 up")
		for i := first; i < f.nodes-1; i++ {
			do(fmt.Sprintf("%sset p%d master br1", ip, i))
		}
		f.shaped = true
	}
	for _, dev := range []string{"up0", "up1"} {
		do(fmt.Sprintf("tc -n %s qdisc replace dev %s root tbf rate %dmbit burst 32kb latency 100ms", f.hub(), dev, mbit))
	}
}

var allUplinks = flag.Bool("uplinks", false, "TestOversubscribedUplink tries 1.5:1, 2:1 and 3:1, with and without a slow sender")

// Two leaves of three nodes share an uplink. The healthy nodes pass, and a slow sender among them is named.
func TestOversubscribedUplink(t *testing.T) {
	const mbit = 60
	type shape struct {
		ratio  float64
		sender int // Mbit/s of n4
	}
	shapes := []shape{{2, mbit / 2}}
	if *allUplinks {
		shapes = append(shapes, shape{2, mbit}, shape{3, mbit / 2}, shape{3, mbit}, shape{1.5, mbit / 2}, shape{1.5, mbit})
	}
	f := newFabric(t, append(slices.Repeat([]string{fmt.Sprint(mbit, "mbit")}, 6), ""))
	do := commandRunner(t)
	for i := range f.nodes - 1 { // see rails
		do("ip netns exec " + f.ns(i) + " sysctl -qw net.ipv4.tcp_congestion_control=reno net.ipv4.tcp_slow_start_after_idle=0")
	}
	join := f.workers(t, 1)
	for _, s := range shapes {
		f.splitLeaves(t, 3, int(3*mbit/s.ratio))
		do(fmt.Sprintf("tc -n %s qdisc replace dev eth0 root tbf rate %dmbit burst 32kb latency 200ms", f.ns(4), s.sender))
		want := "exit 0, 6 good, culprits [], groups [[n0 n1 n2] [n3 n4 n5]]"
		if s.sender < mbit {
			want = "exit 3, 5 good, culprits [{sending [n4]}], groups [[n0 n1 n2] [n3 n4 n5]]"
		}
		size := "256K"
		if s.ratio < 2 { // small messages understate the ratio, and this one is near the margin
			size = "1M"
		}
		for try := 1; ; try++ {
			got := f.measureUplink(t, join, size)
			t.Logf("%+v: %.2f:1, %s; %d stalled samples", s, got.Oversubscription.Ratio, got.summary(), got.stalled(mbit))
			if got.summary() == want && math.Abs(got.Oversubscription.Ratio/s.ratio-1) <= 0.2 {
				break
			}
			if got.stalled(mbit) == 0 || try == maxStalledTries {
				t.Errorf("expected %g:1, %s\n%s", s.ratio, want, got.document)
				break
			}
		}
	}
}

// maxStalledTries is how often a wrong result is measured if the machine stalled. Stalls can leave all nodes unknown.
const maxStalledTries = 4

// An uplinkResult is the outcome of busbw pairs on the leaves n0 to n2 and n3 to n5.
type uplinkResult struct {
	Culprits []struct {
		Side  string
		Nodes []string
	}
	Good             []string
	Oversubscription pairs.Sharing
	Pairs            []struct {
		A, B int
		GBps float64 `json:"gb_per_s"`
	}
	status   int
	document string
}

func (f *fabric) measureUplink(t *testing.T, join []string, size string) (r uplinkResult) {
	t.Helper()
	cmd, out, errs := clitest.Command(t, append([]string{"pairs", "--bytes", size, "--time", "1ms", "--format", "json"}, join...)...)
	f.inside(t, cmd, f.nodes-1)
	r.status = clitest.ExitCode(cmd.Run())
	r.document = strings.Join(strings.Fields(out.String()), "")
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		t.Fatalf("%v: %s", err, errs)
	}
	return r
}

func (r *uplinkResult) summary() string {
	var groups [][]string
	for _, g := range r.Oversubscription.Groups {
		groups = append(groups, g.Nodes)
	}
	return fmt.Sprintf("exit %d, %d good, culprits %v, groups %v", r.status, len(r.Good), r.Culprits, groups)
}

// stalled counts the slow samples within the first leaf. Nothing is shared or faulty there, so the machine has stalled.
func (r *uplinkResult) stalled(mbit float64) (samples int) {
	const leastShare = 0.88 // of the shaped rate; undisturbed pairs reach 0.94 or more
	for _, p := range r.Pairs {
		if max(p.A, p.B) < 3 && 8000*p.GBps < leastShare*mbit {
			samples++
		}
	}
	return samples
}

// A port at 10 Mbit/s is named among four nodes without a limit, however noisy the others are.
func TestPairsFindATinyLink(t *testing.T) {
	f := newFabric(t, []string{"", "", "", "10mbit", ""})
	cmd, out, errs := clitest.Command(t, append([]string{"pairs", "--bytes", "64K", "--time", "1ms", "--format", "json"}, f.workers(t, 1)...)...)
	f.inside(t, cmd, f.nodes-1)
	status := clitest.ExitCode(cmd.Run())
	var d struct {
		Culprits []struct {
			Verdict string
			Nodes   []string
		}
	}
	if err := json.Unmarshal(out.Bytes(), &d); err != nil {
		t.Fatalf("%v: %s", err, errs)
	}
	named := false
	for _, c := range d.Culprits {
		named = named || c.Verdict != "unknown" && strings.Join(c.Nodes, " ") == "n3"
	}
	if status != exitFound || !named {
		t.Errorf("exit %d, culprits %+v\n%s", status, d.Culprits, errs)
	}
}

// A veth claims 10 Gb/s, whatever it carries.
func TestVethIsNoCeiling(t *testing.T) {
	f := newFabric(t, make([]string, 3))
	join := f.workers(t, 1)
	cmd, out, errs := clitest.Command(t, append([]string{"run", "--scope", "global", "--op", "broadcast", "--sizes", "1M", "-n", "3"}, join...)...)
	f.inside(t, cmd, f.nodes-1)
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s\n%s", err, out, errs)
	}
	for _, r := range clitest.Results(t, cmd.Dir) {
		if r.Limit != nil && r.Limit.IsLineRate() {
			t.Errorf("%s: limit %+v, expected no line rate", r.Op, r.Limit)
		}
	}
}

// rails adds rate-limited interfaces rail0, rail1 … to every node but the last. Each rail is a separate network.
func (f *fabric) rails(t *testing.T, links int, rate string) {
	t.Helper()
	do := commandRunner(t)
	for i := range f.nodes - 1 { // BBR, the default of some kernels, probes the rate again after each pause
		do("ip netns exec " + f.ns(i) + " sysctl -qw net.ipv4.tcp_congestion_control=reno net.ipv4.tcp_slow_start_after_idle=0")
	}
	for l := range links {
		do(fmt.Sprintf("ip -n %s link add rail%d type bridge", f.hub(), l))
		do(fmt.Sprintf("ip -n %s link set rail%d up", f.hub(), l))
		for i := range f.nodes - 1 {
			port := fmt.Sprintf("r%dp%d", l, i)
			do(fmt.Sprintf("ip -n %s link add rail%d type veth peer name %s netns %s", f.ns(i), l, port, f.hub()))
			do(fmt.Sprintf("ip -n %s addr add 10.213.%d.%d/24 dev rail%d", f.ns(i), 100+l, i+1, l))
			do(fmt.Sprintf("ip -n %s link set rail%d up", f.ns(i), l))
			do(fmt.Sprintf("ip -n %s link set %s master rail%d up", f.hub(), port, l))
			do(fmt.Sprintf("ip netns exec %s tc qdisc add dev rail%d root tbf rate %s burst 32kb latency 200ms", f.ns(i), l, rate))
		}
	}
}

// With four rate-limited links per node, hierarchical schedules reach the sum of all four, and a flat ring the rate
// of one.
func TestEveryInterfaceCarriesItsShare(t *testing.T) {
	const links, mbit = 4, 100
	f := newFabric(t, []string{"", "", ""})
	f.rails(t, links, fmt.Sprint(mbit, "mbit"))
	join := f.workers(t, links)
	// What the busiest node must send to the other, in units of S: all-reduce sends
	// half of it to be combined and half of the result; of all-gather half is missing;
	// the root's node sends everything.
	crossing := map[string]float64{"all_reduce": 1, "all_gather": 0.5, "broadcast": 1}
	share := func(algorithm, size string, env ...string) map[string]float64 {
		file := filepath.Join(t.TempDir(), "results.jsonl.zst")
		args := []string{"run", "--op", "all_reduce,all_gather,broadcast", "--algo", algorithm, "--scope", "global", "--sizes", size, "-n", "5", "-w", "1", "--output", file}
		cmd, out, errs := clitest.Command(t, append(args, join...)...)
		cmd.Env = append(append(os.Environ(), "NCCL_SOCKET_IFNAME=rail", "NCCL_IB_DISABLE=1"), env...)
		f.inside(t, cmd, f.nodes-1)
		if err := cmd.Run(); err != nil {
			t.Fatalf("%v: %s%s", err, out, errs)
		}
		if idle := strings.Contains(out.String(), "uses 1 of a node's 4 NICs"); idle != (env != nil) {
			t.Errorf("%s %s: a note on idle NICs is %t\n%s", algorithm, env, idle, out)
		}
		results, _, err := store.ReadFile(file)
		if err != nil || len(results) != len(crossing) {
			t.Fatalf("%d results, %v\n%s", len(results), err, out)
		}
		of := map[string]float64{}
		for _, r := range results {
			// Take the fastest iteration: other load can slow one down, but none can exceed the links' rate.
			of[r.Op] = crossing[r.Op] * float64(r.Bytes) / slices.Min(r.Seconds) / (links * mbit / 8 * 1e6)
			t.Logf("%s %s of %s: %.2f of what %d links carry", r.Op, r.Algorithm, size, of[r.Op], links)
			if r.Wrong == nil || *r.Wrong != 0 {
				t.Errorf("%s %s: wrong data", r.Op, r.Algorithm)
			}
			if got := r.Effective["interface"]; got != "rail0,rail1,rail2,rail3" {
				t.Errorf("interfaces %q", got)
			}
		}
		return of
	}
	for op, got := range share("hierarchical", "16M") {
		if got < 0.85 {
			t.Errorf("%s reaches %.2f of all links together, want 0.85", op, got)
		}
	}
	// A ring of 8 ranks sends 14/8 of S in all-reduce, and 7/8 in all-gather.
	for op, got := range share("ring", "8M") {
		if got *= map[string]float64{"all_reduce": 1.75, "all_gather": 1.75, "broadcast": 1}[op]; got < 0.75 {
			t.Errorf("the rings' %s reaches %.2f of all links together, want 0.75", op, got)
		}
	}
	// With one channel, it crosses between the nodes by one link each way.
	for op, got := range share("ring", "2M", "NCCL_MAX_CTAS=1") {
		if got > 1.1/links {
			t.Errorf("a flat ring's %s reaches %.2f of all links together: more than one carries", op, got)
		}
	}
}

// Runs can start back to back, as in a script, before gossip has announced their coordinator.
func TestRunsBackToBack(t *testing.T) {
	t.Parallel()
	f := newFabric(t, make([]string, 5))
	join := f.workers(t, 1)
	for i := range 10 {
		cmd, _, errs := clitest.Command(t, append([]string{"run", "--scope", "cross", "--op", "broadcast", "--algo", "tree", "--sizes", "8", "-n", "5"}, join...)...)
		f.inside(t, cmd, f.nodes-1)
		if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
			t.Fatalf("run %d: exit %d: %s", i, clitest.ExitCode(err), errs)
		}
	}
}
