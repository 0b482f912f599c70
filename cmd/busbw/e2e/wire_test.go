package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/stats"
)

var (
	benchWire = flag.Bool("bench-wire", false, "print each algorithm's share of shaped links")
	wireRate  = flag.String("wire-rate", "400mbit", "of the links of -bench-wire")
	wireBytes = flag.Int("wire-bytes", 16<<20, "of the collectives of -bench-wire")
	wireBurst = flag.String("wire-burst", "128kb", "of their token buckets; a small one loses rate whenever a timer is late")
	wireTCP   = flag.String("wire-tcp", "reno", "the congestion control of -bench-wire")
)

// wireCase is an algorithm, and how many times it needs the message on the busiest node's link, in one direction.
type wireCase struct {
	op, algorithm string
	messages      float64
}

// wireCases returns the cases for two nodes, or four and more. auto is held to the least that any algorithm needs.
func wireCases(nodes, perNode int) []wireCase {
	k, n := float64(nodes), float64(nodes*perNode)
	return []wireCase{
		{"all_reduce", "ring", 2 * (n - 1) / n},
		{"all_reduce", "tree", min(2, k-1)},
		{"all_reduce", "auto", 2 * (k - 1) / k},
		{"broadcast", "chain", 1},
		{"broadcast", "tree", 1},
		{"broadcast", "hierarchical", 1},
		{"broadcast", "auto", 1},
	}
}

// measure runs collectives over all ranks.
func (f *fabric) measure(t *testing.T, join []string, flags string) []record.Result {
	t.Helper()
	args := strings.Fields("run --scope global " + flags)
	cmd, out, errs := clitest.Command(t, append(args, join...)...)
	f.inside(t, cmd, f.nodes-1)
	if status := clitest.ExitCode(cmd.Run()); status != exitOK && status != exitFound { // a busy machine may show a straggler
		t.Fatalf("exit %d: %s%s", status, out, errs)
	}
	results := clitest.Results(t, cmd.Dir)
	if slices.ContainsFunc(results, func(r record.Result) bool { return r.Error != "" || r.HasWrongData() }) {
		t.Fatalf("%s%s", out, errs)
	}
	return results
}

// output runs a program on node i.
func (f *fabric) output(t *testing.T, i int, args ...string) string {
	t.Helper()
	errs := &launch.Tail{}
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Stderr = errs
	f.inside(t, cmd, i)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v: %s%s", args, err, out, errs)
	}
	return string(out)
}

// interfaceBytes returns the bytes that each worker's interface has sent and received.
func (f *fabric) interfaceBytes(t *testing.T) (counters []float64) {
	t.Helper()
	const dir = "/sys/class/net/eth0/statistics/"
	for i := range f.nodes - 1 {
		var sent, received float64
		if _, err := fmt.Sscan(f.output(t, i, "cat", dir+"tx_bytes", dir+"rx_bytes"), &sent, &received); err != nil {
			t.Fatal(err)
		}
		counters = append(counters, sent, received)
	}
	return counters
}

// With ranks that share a NIC, the busiest interface carries what the algorithm needs between nodes.
func TestSharedInterfaceBytes(t *testing.T) {
	// Below 1 MiB, a run does not test pairs first, which would add to the counters.
	const nodes, perNode, size, iterations = 4, 2, 960 << 10, 40
	f := newFabric(t, make([]string, nodes+1))
	join := f.workers(t, perNode)
	for _, c := range wireCases(nodes, perNode) {
		if c.algorithm == record.AutoAlgorithm {
			continue
		}
		before := f.interfaceBytes(t)
		r := f.measure(t, join, fmt.Sprintf("--op %s --algo %s --sizes %d -n %d -w 0 -c 1", c.op, c.algorithm, size, iterations))[0]
		messages := f.interfaceBytes(t)
		for i := range messages {
			messages[i] = (messages[i] - before[i]) / size / float64(len(r.Seconds)+r.Warmup+1)
		}
		if most := slices.Max(messages); most < 0.99*c.messages || most > 1.15*c.messages {
			t.Errorf("%s %s: the interfaces carried %.2f times the message, expected up to %.2f", c.op, c.algorithm, messages, c.messages)
		}
	}
}

// newWire returns nodes whose links are shaped in both directions, and one more for the coordinator.
func newWire(t *testing.T, nodes int) *fabric {
	t.Helper()
	f, do := newFabric(t, make([]string, nodes+1)), commandRunner(t)
	shape := fmt.Sprintf("root tbf rate %s burst %s latency 200ms", *wireRate, *wireBurst)
	for i := range nodes {
		do(fmt.Sprintf("tc -n %s qdisc add dev p%d %s", f.hub(), i, shape))
		do(fmt.Sprintf("tc -n %s qdisc add dev eth0 %s", f.ns(i), shape))
		f.output(t, i, "sysctl", "-qw", "net.ipv4.tcp_congestion_control="+*wireTCP)
	}
	return f
}

// iperf returns the bytes per second that iperf3 sends from the first node to the second.
func (f *fabric) iperf(t *testing.T, flags ...string) float64 {
	t.Helper()
	log := &launch.Tail{}
	server := exec.CommandContext(t.Context(), "iperf3", "--server", "--one-off", "--forceflush")
	server.Stdout = log
	f.inside(t, server, 1)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	clitest.WaitForLog(t, log, "listening")
	var report struct {
		End struct {
			Received struct {
				Bits float64 `json:"bits_per_second"`
			} `json:"sum_received"`
		}
	}
	out := f.output(t, 0, append([]string{"iperf3", "--client", f.addr(1), "--time", "3", "--json"}, flags...)...)
	if err := json.Unmarshal([]byte(out), &report); err != nil || server.Wait() != nil {
		t.Fatalf("iperf3: %v\n%s%s", err, out, log)
	}
	return report.End.Received.Bits / 8
}

// openMPI returns the median seconds of Open MPI's default algorithm, by operation. Ranks of a node share memory.
func (f *fabric) openMPI(t *testing.T, program string, perNode int) map[string]float64 {
	t.Helper()
	agent := filepath.Join(t.TempDir(), "enter") // replaces ssh
	script := "#!/bin/sh\nnode=" + f.tag + `n$((${1##*.} - 1)); shift; exec ip netns exec $node unshare -u sh -c "hostname $node; $*"`
	if err := os.WriteFile(agent, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	var hosts []string
	for i := range f.nodes - 1 {
		hosts = append(hosts, fmt.Sprint(f.addr(i), ":", perNode))
	}
	line := fmt.Sprintf("timeout 300 mpirun.openmpi --allow-run-as-root --bind-to none --mca plm_rsh_agent %s --mca plm_rsh_no_tree_spawn 1 "+
		"--mca rtc ^hwloc --mca pml ob1 --mca btl self,vader,tcp --mca mpi_yield_when_idle 1 --host %s %s -l %d -w 1 -I 5 -M 5 -X",
		agent, strings.Join(hosts, ","), program, *wireBytes)
	rows := strings.Fields(f.output(t, f.nodes-1, strings.Fields(line)...))
	seconds := map[string]float64{}
	for i, op := range []string{"all_reduce", "broadcast"} {
		const medianColumn = 8
		microseconds, err := strconv.ParseFloat(strings.Split(rows[i], ",")[medianColumn], 64)
		if err != nil {
			t.Fatal(err)
		}
		seconds[op] = microseconds / 1e6
	}
	return seconds
}

// TestBenchWire is make bench-wire. It prints each result as a share of the best possible one, in which the busiest node sends the
// algorithm's bytes at iperf3's rate. For auto and Open MPI, these are the fewest bytes of any algorithm.
// Tree and hierarchical broadcast can miss 90 %: the root has several connections, and the shaper does not share the link equally.
func TestBenchWire(t *testing.T) {
	if !*benchWire {
		t.Skip("a benchmark: make bench-wire runs it")
	}
	program := filepath.Join(t.TempDir(), "mpi_coll")
	commandRunner(t)("mpicc.openmpi -O3 -o " + program + " ../../../collectives/baselines/mpi_coll.c")
	header := []string{"nodes × ranks", "iperf3, Mbit/s", "iperf3 both ways"}
	for _, c := range wireCases(2, 1) {
		if header = append(header, c.op+" "+c.algorithm); c.algorithm == record.AutoAlgorithm {
			header = append(header, c.op+" Open MPI")
		}
	}
	fmt.Printf("| %s |\n|%s\n", strings.Join(header, " | "), strings.Repeat("--:|", len(header)))
	for _, nodes := range []int{2, 4, 5} {
		for _, perNode := range []int{1, 2, 4} {
			t.Run(fmt.Sprintf("%dx%d", nodes, perNode), func(t *testing.T) { printWireRow(t, program, nodes, perNode) })
		}
	}
}

func printWireRow(t *testing.T, mpiProgram string, nodes, perNode int) {
	f := newWire(t, nodes)
	rate := f.iperf(t)
	row := fmt.Sprintf("| %d × %d | %.0f | %.0f %% |", nodes, perNode, rate*8/1e6, 100*f.iperf(t, "--bidir")/rate)
	mpi, join := f.openMPI(t, mpiProgram, perNode), f.workers(t, perNode)
	results := f.measure(t, join, fmt.Sprint("--op all_reduce,broadcast --algo ring,tree,hierarchical,auto -n 5 -w 1 --sizes ", *wireBytes))
	for _, c := range wireCases(nodes, perNode) {
		r := results[slices.IndexFunc(results, func(r record.Result) bool { return r.Op == c.op && r.RequestedAlgorithm() == c.algorithm })]
		bound := c.messages * float64(r.Bytes) / rate
		row += fmt.Sprintf(" %.0f %%", 100*bound/stats.Median(r.Seconds))
		if r.Auto {
			row += fmt.Sprintf(" (%s) | %.0f %%", r.Algorithm, 100*bound/mpi[c.op])
		}
		row += " |"
	}
	fmt.Println(row)
}
