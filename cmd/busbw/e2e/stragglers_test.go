package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/coordinator/pairs"
	"busbw/reports/record"
	"busbw/reports/store"
)

var (
	behindRuns  = flag.Int("behind", 0, "runs of TestRunNamesStraggler for each number of nodes; 0: some of five nodes")
	behindFirst = flag.Int("behind-from", 0, "the first of them")
	behindNodes = flag.String("behind-nodes", "3,4,5,8,16", "numbers of nodes")
)

// slowNode is a fault of one port of one node.
type slowNode struct {
	node, rail  int
	send, recv  float64 // fractions of the other nodes' rate
	name, wants string  // the expected finding, up to its bandwidth
}

// The rate of a healthy port in Mbit/s, and the ports per node.
const (
	portMbps     = 100
	portsPerNode = 2
)

// newSlowNode picks a fault by seed. A third of the clusters have none.
func newSlowNode(seed, nodes int) slowNode {
	rng := rand.New(rand.NewPCG(uint64(seed), uint64(nodes)))
	p := slowNode{node: rng.IntN(nodes), send: 1, recv: 1, name: "healthy", wants: "no straggler: every port reaches"}
	kind := seed % 12
	if kind >= 8 {
		return p
	}
	share := []float64{1 / 3., 0.6}[kind%2]
	switch kind / 2 {
	case 0:
		p.send, p.name, p.wants = share, "slow sender", "sends"
	case 1:
		p.recv, p.name, p.wants = share, "slow receiver", "receives"
	case 2:
		p.send, p.recv, p.name, p.wants = share, share, "slow both ways", "runs"
	case 3:
		p.rail, p.send, p.recv, p.name, p.wants = 1, share, share, "one slow NIC of two", "runs"
	}
	p.name += fmt.Sprintf(" at %.0f %%", 100*share)
	p.wants = fmt.Sprintf("straggler n%d: %s at ", p.node, p.wants)
	if p.rail == 1 {
		p.wants = strings.Replace(p.wants, ":", " rail1:", 1)
	}
	return p
}

// limit sets the rates of all ports.
func (f *fabric) limit(t *testing.T, ports int, slow slowNode) {
	t.Helper()
	do := commandRunner(t)
	for i := range f.nodes - 1 {
		for l := range ports {
			send, recv := portMbps, portMbps
			if i == slow.node && (l == slow.rail || slow.rail == 0) {
				send, recv = int(portMbps*slow.send), int(portMbps*slow.recv)
			}
			do(fmt.Sprintf("ip netns exec %s tc qdisc replace dev rail%d root tbf rate %dmbit burst 32kb latency 200ms", f.ns(i), l, send))
			do(fmt.Sprintf("ip netns exec %s tc qdisc replace dev r%dp%d root tbf rate %dmbit burst 32kb latency 200ms", f.hub(), l, i, recv))
		}
	}
}

// findings runs a measurement and returns the findings of its conclusion.
func (f *fabric) findings(t *testing.T, join []string) string {
	t.Helper()
	cmd, out, errs := clitest.Command(t, append([]string{"run", "--sizes", "1M", "--op", "all_reduce", "--scope", "cross", "-n", "3", "-w", "1"}, join...)...)
	cmd.Env = append(os.Environ(), "NCCL_SOCKET_IFNAME=rail", "NCCL_IB_DISABLE=1")
	f.inside(t, cmd, f.nodes-1)
	if status := clitest.ExitCode(cmd.Run()); status != exitOK {
		return fmt.Sprintf("failed: exit %d: %s%s", status, out, errs)
	}
	_, end, _ := strings.Cut(out.String(), "\nfindings ")
	end, _, _ = strings.Cut(end, "\nnext ")
	return strings.Join(strings.Fields(end), " ")
}

// TestRunNamesStraggler slows one port, or none, and checks that a run names it (make test-behind).
func TestRunNamesStraggler(t *testing.T) {
	sizes, seeds, tries := strings.Split(*behindNodes, ","), []int{}, 1
	for s := range *behindRuns {
		seeds = append(seeds, *behindFirst+s)
	}
	if len(seeds) == 0 { // a run that reports interference from other load may be repeated
		sizes, seeds, tries = []string{"5"}, []int{8, 1, 6}, 10
	}
	for _, size := range sizes {
		t.Run(size+" nodes", func(t *testing.T) {
			nodes, err := strconv.Atoi(size)
			if err != nil {
				t.Fatal(err)
			}
			f := newFabric(t, make([]string, nodes+1))
			f.rails(t, portsPerNode, fmt.Sprint(portMbps, "mbit"))
			join, right, silent := f.workers(t, portsPerNode), 0, 0
			for _, seed := range seeds {
				slow, end, began := newSlowNode(seed, nodes), "", time.Now()
				f.limit(t, portsPerNode, slow)
				for range tries {
					if end = f.findings(t, join); !strings.HasPrefix(end, "unknown: ") {
						break
					}
				}
				t.Logf("%d: %s: %q (%.1f s)", seed, slow.name, end, time.Since(began).Seconds())
				switch {
				case strings.HasPrefix(end, slow.wants) && !strings.Contains(end, "; also "):
					right++
				case *behindRuns > 0 && (strings.HasPrefix(end, "unknown: ") || strings.HasPrefix(end, "failed: ")):
					silent++
				default:
					t.Errorf("%s: it ends with %q, want %q", slow.name, end, slow.wants)
				}
			}
			t.Logf("%d nodes: %d of %d right, %d without an answer", nodes, right, len(seeds), silent)
		})
	}
}

var (
	linkClusters = flag.Int("links", 3, "clusters of TestFaultsInLinks")
	linkFirst    = flag.Int("links-from", 0, "the first of them")
	linkKeep     = flag.String("links-keep", "", "folder for what they measured")
)

// linkFaults holds a cluster's link rates as fractions of the full rate.
type linkFaults struct {
	kind       string
	want       string // what must be named; "" for a healthy cluster
	share      float64
	send, recv []float64
	path       map[[2]int]float64 // from, to
}

const (
	linkNodes = 6
	linkRate  = 100 // Mbit/s of a healthy link
)

// newLinkFaults picks a fault by seed. A tenth of the clusters have none.
func newLinkFaults(seed int) *linkFaults {
	rng := rand.New(rand.NewPCG(uint64(seed), 5))
	f := &linkFaults{share: 0.4 + 0.55*rng.Float64(), path: map[[2]int]float64{}}
	for range linkNodes {
		f.send, f.recv = append(f.send, 1), append(f.recv, 1)
	}
	n := rng.IntN(linkNodes)
	m := (n + 1 + rng.IntN(linkNodes-1)) % linkNodes
	between := func(a, b int) { f.path[[2]int{a, b}], f.path[[2]int{b, a}] = f.share, f.share }
	name := func(i int) string { return fmt.Sprintf("n%d", i) }
	switch seed % 10 {
	case 0:
		f.kind, f.share = "healthy", 1
	case 1, 2, 3:
		f.kind, f.want = "node", "node "+name(n)
		f.send[n], f.recv[n] = f.share, f.share
	case 4, 5:
		f.kind, f.want = "one direction", "NIC or cable "+name(n)+", sending"
		f.send[n] = f.share
		if rng.IntN(2) == 0 {
			f.send[n], f.recv[n] = 1, f.share
			f.want = "NIC or cable " + name(n) + ", receiving"
		}
	case 6, 7:
		f.kind, f.want = "path", "path "+name(min(n, m))+" – "+name(max(n, m))
		between(n, m)
	default:
		size := 2 + rng.IntN(2)
		of := rng.Perm(linkNodes)
		a, b := slices.Sorted(slices.Values(of[:size])), slices.Sorted(slices.Values(of[size:]))
		names := func(of []int) string {
			var s []string
			for _, i := range of {
				s = append(s, name(i))
			}
			return "{" + strings.Join(s, ", ") + "}"
		}
		for _, i := range a {
			for _, j := range b {
				between(i, j)
			}
		}
		f.kind, f.want = "uplink", "uplink uplink between "+min(names(a), names(b))+" and "+max(names(a), names(b))
	}
	return f
}

// shape applies the faults to the fabric's links.
func (f *fabric) shape(t *testing.T, faults *linkFaults) {
	t.Helper()
	batch := func(ns, lines string) {
		cmd := exec.Command("ip", "netns", "exec", ns, "tc", "-force", "-batch", "-")
		cmd.Stdin = strings.NewReader(lines)
		if out, err := cmd.CombinedOutput(); err != nil && !strings.Contains(string(out), "Cannot delete qdisc") && !strings.Contains(string(out), "Cannot find") {
			t.Fatalf("tc in %s: %v: %s\n%s", ns, err, out, lines)
		}
	}
	class := func(dev string, id int, share float64) string {
		return fmt.Sprintf("class add dev %s parent 1: classid 1:%d htb rate %.3fmbit burst 16kb cburst 16kb quantum 15000\n", dev, id, linkRate*share)
	}
	for i := range linkNodes {
		lines := "qdisc replace dev eth0 root handle 1: htb default 1\n"
		if f.shaped {
			lines = "qdisc del dev eth0 root\n" + lines
		}
		lines += class("eth0", 1, faults.send[i])
		for j := range linkNodes {
			if s, ok := faults.path[[2]int{i, j}]; ok {
				lines += class("eth0", 10+j, min(s, faults.send[i]))
				lines += fmt.Sprintf("filter add dev eth0 parent 1: protocol ip prio 1 u32 match ip dst %s/32 flowid 1:%d\n", f.addr(j), 10+j)
			}
		}
		batch(f.ns(i), lines)
		port := fmt.Sprintf("p%d", i)
		lines = "qdisc replace dev " + port + " root handle 1: htb default 1\n"
		if f.shaped {
			lines = "qdisc del dev " + port + " root\n" + lines
		}
		batch(f.tag+"hub", lines+class(port, 1, faults.recv[i]))
	}
	f.shaped = true
}

// TestFaultsInLinks slows real links and runs busbw pairs. It logs the detected faults and the false positives
// (make test-links).
func TestFaultsInLinks(t *testing.T) {
	f := newFabric(t, make([]string, linkNodes+1))
	join := f.workers(t, 1)
	hit, miss, wrong := map[string]int{}, map[string]int{}, 0
	for seed := *linkFirst; seed < *linkFirst+*linkClusters; seed++ {
		if end, ok := t.Deadline(); ok && time.Until(end) < 45*time.Second {
			t.Logf("the time is over: go on with -links-from %d", seed)
			break
		}
		faults := newLinkFaults(seed)
		f.shape(t, faults)
		cmd, out, errs := clitest.Command(t, append([]string{"pairs", "--bytes", "128K", "--time", "25ms", "--format", "json"}, join...)...)
		if *linkKeep != "" {
			cmd.Args = append(cmd.Args, "--output", filepath.Join(*linkKeep, fmt.Sprintf("%d.jsonl.zst", seed)))
		}
		f.inside(t, cmd, linkNodes)
		began := time.Now()
		if status := clitest.ExitCode(cmd.Run()); status != exitFound && status != exitOK && !json.Valid(out.Bytes()) { // 1: it cannot tell
			t.Fatalf("exit %d: %s%s", status, out, errs)
		}
		var d struct {
			Culprits []struct {
				Kind          pairs.Kind
				Nodes         []string
				Leaf, Side    string
				Verdict, Sure string
				GBps          float64 `json:"gb_per_s"`
			}
			Levels []struct {
				Typical float64 `json:"typical_gb_per_s"`
				Noise   float64 `json:"noise_gb_per_s"`
			}
		}
		if err := json.Unmarshal(out.Bytes(), &d); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, c := range d.Culprits {
			if s := (&pairs.Culprit{Kind: c.Kind, Nodes: c.Nodes, Leaf: c.Leaf, Side: c.Side}); c.Verdict != "unknown" {
				got = append(got, string(c.Kind)+" "+s.Subject())
			}
		}
		slices.Sort(got)
		got = slices.Compact(got)
		band := faults.band()
		if slices.Contains(got, faults.want) {
			hit[band]++
			hit["all"]++
		} else if faults.want != "" {
			miss[band]++
			miss["all"]++
		}
		for _, g := range got {
			wrong += bit(g != faults.want)
		}
		mark := "found"
		if !slices.Equal(got, slices.DeleteFunc([]string{faults.want}, func(s string) bool { return s == "" })) {
			mark = "WRONG"
		}
		t.Logf("cluster %d, %s at %.0f %%: %s: %q, want %q (%.1f s, levels %v)", seed, faults.kind, 100*faults.share, mark, got, faults.want, time.Since(began).Seconds(), d.Levels)
	}
	for _, band := range []string{"5 to 10 % slow", "10 to 30 % slow", "30 to 60 % slow", "all"} {
		t.Logf("links %s: %d of %d named exactly", band, hit[band], hit[band]+miss[band])
	}
	t.Logf("named falsely: %d", wrong)
	if n := hit["all"]; wrong > max(1, n/5) {
		t.Errorf("%d faults named, and %d falsely", n, wrong)
	}
}

// band returns the range of the link's slowdown.
func (f *linkFaults) band() string {
	switch {
	case f.share > 0.9:
		return "5 to 10 % slow"
	case f.share > 0.7:
		return "10 to 30 % slow"
	}
	return "30 to 60 % slow"
}

func bit(b bool) int {
	if b {
		return 1
	}
	return 0
}

// slowDownNode2 waits until file has enough results, limits n2 to a tenth of its send rate, and waits until the
// command reports that. It returns the time of the change.
func (f *fabric) slowDownNode2(t *testing.T, file string, results int, said *launch.Tail) time.Time {
	t.Helper()
	wait := func(what string, yes func() bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !yes(); time.Sleep(100 * time.Millisecond) {
			if time.Now().After(end) {
				t.Errorf("not within a minute: %s", what)
				return
			}
		}
	}
	wait("results", func() bool {
		all, _, _ := store.ReadFile(file)
		return len(slices.DeleteFunc(all, func(r record.Result) bool { return r.Alone })) >= results // noise adds repeats to a round
	})
	began := time.Now()
	commandRunner(t)("ip netns exec " + f.ns(2) + " tc qdisc change dev eth0 root tbf rate 40mbit burst 32kb latency 200ms")
	wait("n2 is named", func() bool { return strings.Contains(said.String(), " NIC or cable n2, sending") })
	return began
}

// A node whose link gets slower during a repeated run is named, with the direction and the time.
func TestRepeatNamesWhatGetsSlower(t *testing.T) {
	f := newFabric(t, []string{"400mbit", "400mbit", "400mbit", "400mbit", ""})
	join := f.workers(t, 1)
	file := filepath.Join(t.TempDir(), "r.jsonl")
	cmd, out, _ := clitest.Command(t,
		append([]string{"run", "--soak", "2m", "--op", "all_reduce", "--scope", "cross", "--sizes", "64K", "--time", "10ms", "-w", "2", "--output", file}, join...)...)
	errs := &launch.Tail{}
	cmd.Stderr = errs
	f.inside(t, cmd, f.nodes-1)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	began := f.slowDownNode2(t, file, 20*3, errs)
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	status := clitest.ExitCode(cmd.Wait())
	t.Logf("exit %d\n%s%s", status, errs, out)
	m := regexp.MustCompile(`change +NIC or cable n2, sending(?:: \w+ sizes \(cross\))? ha(?:s|ve) taken [\d.]+ times as long as usual since ([^;\n]+)`).FindStringSubmatch(strings.Join(strings.Fields(out.String()), " "))
	if status != exitFound || m == nil {
		t.Fatal("n2 is not named")
	}
	since, err := time.ParseInLocation("2 Jan 15:04:05", strings.TrimSpace(m[1][:min(len(m[1]), len("21 Dec 15:04:05"))]), time.Local)
	if err != nil {
		t.Fatal(err)
	}
	if off := since.AddDate(began.Year(), 0, 0).Sub(began); off < -3*time.Second || off > 3*time.Second {
		t.Errorf("since %s, and it was %s", since, began)
	}
}
