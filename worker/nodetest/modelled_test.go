package nodetest

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
	"busbw/reports/stats"
)

var benchGPU = flag.Bool("bench-gpu", false, "print the modelled bandwidths of the GPU data path")

// lineRate is the rate of one NDR port in GB/s.
const lineRate = 50.0

// buildModelled returns the directory of the modelled binary and its libraries.
var buildModelled = sync.OnceValues(func() (string, error) {
	dir := filepath.Join(built, "modelled")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	libraries, _ := filepath.Glob(filepath.Join(built, "lib*")) // the pattern is valid
	for _, lib := range libraries {
		if err := os.Symlink(lib, filepath.Join(dir, filepath.Base(lib))); err != nil && !errors.Is(err, fs.ErrExist) {
			return "", err
		}
	}
	return dir, BuildModelled("../..", dir)
})

// counts are the model's counters for one collective. Those of calls, time and NVLink are the busiest rank's.
type counts struct {
	WireBytes     float64
	WireHostBytes float64 // that a NIC read from or wrote to host memory
	MemcpyBytes   float64
	NVLinkBytes   float64 // sent plus received
	BusySeconds   float64 // in driver calls, posts and copies, without polling
	Launches      float64 // kernels and copies
	Events        float64 // recorded or waited for by a stream
	Syncs         float64 // blocking waits
	Flushes       float64
	Posts         float64
}

// modelled is a cluster on the timing model.
type modelled struct {
	join   []string
	fabric string
}

// startModelled starts HGX H100 nodes.
func startModelled(t *testing.T, nodes int, cuda ...string) modelled {
	t.Helper()
	var all []*Machine
	for i := range nodes {
		m := New(platform("hgx-h100"), i+1)
		m.CUDA = append(slices.Clone(cuda), m.CUDA...) // the first line of a variable counts
		all = append(all, m)
	}
	return startModelledMachines(t, all...)
}

// startModelledMachines starts workers with one rank per GPU.
func startModelledMachines(t *testing.T, all ...*Machine) modelled {
	t.Helper()
	dir, err := buildModelled()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range all {
		m.SetAvailableMemory(plentyMiB)
		m.CUDA = append(m.CUDA, fmt.Sprintf("FAKECUDA_MEM=%d", m.GPU.MiB))
	}
	c := modelled{fabric: t.TempDir()}
	ranks := []string{"--ranks", fmt.Sprint(len(all[0].gpus))}
	c.join = append([]string{"--nodes", fmt.Sprint(len(all))}, startFrom(t, dir, c.fabric, ranks, all...)...)
	return c
}

// command runs busbw on the cluster and returns its last result.
func (c modelled) command(t *testing.T, env []string, args ...string) (r record.Result) {
	t.Helper()
	code, out, errs := outsideWith(t, t.TempDir(), env, append(append(args, "--format", "json"), c.join...)...)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &r); err != nil || code != 0 || r.Error != "" {
		t.Fatalf("busbw %s: exit status %d, %v\n%s%s", strings.Join(args, " "), code, err, out, errs)
	}
	return r
}

// collective is one modelled case.
type collective struct {
	nodes, ranks   int // ranks per node
	op, algo, size string
	env            []string
}

func (k collective) String() string {
	return strings.TrimSpace(fmt.Sprintf("%dx%d %s %s %s %s", k.nodes, k.ranks, k.op, k.algo, k.size, strings.Join(k.env, " ")))
}

// lockDriver makes the launches and event calls of a process take turns in later runs.
func (c modelled) lockDriver(t *testing.T) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(c.fabric, "driver-lock"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
}

// run times a collective.
func (c modelled) run(t *testing.T, k collective) (record.Result, counts) {
	t.Helper()
	r := c.command(t, k.env, "run", "--ranks", fmt.Sprint(k.ranks), "--scope", "global", "--op", k.op, "--algo", k.algo,
		"--sizes", k.size, "-c", "0", "-w", "1", "-n", "3")
	var n counts
	text, err := os.ReadFile(filepath.Join(c.fabric, "counts"))
	if err == nil {
		err = json.Unmarshal(text, &n)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r, n
}

// busbw returns the median bus bandwidth, GB/s.
func busbw(t *testing.T, r record.Result) float64 {
	t.Helper()
	op, err := schedule.ParseOp(r.Op)
	if err != nil {
		t.Fatal(err)
	}
	factor, _ := op.BusFactor(r.Ranks)
	return float64(r.Bytes) * factor / stats.Median(r.Seconds) / 1e9
}

// The model agrees with a known value: ib_write_bw reaches about 395 Gb/s on NDR.
func TestModelStreamsAtLineRate(t *testing.T) {
	r := startModelled(t, 2).command(t, nil, "link", "--test", "write_bw", "--size", "1M", "-n", "200", "-D", "50ms")
	gbits := 8 * float64(r.Bytes) / stats.Median(r.Seconds) / 1e9
	t.Logf("streamed RDMA writes of 1 MiB: %.1f Gb/s, modelled", gbits)
	if gbits < 392 || gbits > 398 {
		t.Errorf("%.1f Gb/s, expected 392 to 398", gbits)
	}
}

// With GPUDirect the data stays out of host memory, and a collective blocks once whatever its size.
func TestGPUDirectCounts(t *testing.T) {
	c := startModelled(t, 2)
	for _, k := range []collective{
		{2, 1, "all_reduce", "ring", "", nil}, {2, 2, "all_reduce", "tree", "", nil},
		{2, 1, "broadcast", "auto", "", nil}, {2, 2, "all_reduce", "hierarchical", "", nil},
	} {
		var syncs []float64
		for _, k.size = range []string{"8M", "256M"} {
			r, n := c.run(t, k)
			if n.WireBytes < float64(r.Bytes) || n.WireHostBytes+n.MemcpyBytes > 0.01*n.WireBytes || r.Staged == nil || *r.Staged != 0 {
				t.Errorf("%s: %+v, staged share %v", k, n, r.Staged)
			}
			if n.Flushes != 0 || r.Config["NCCL_BUFFSIZE"] != "33554432" {
				t.Errorf("%s: %v flushes on Hopper, NCCL_BUFFSIZE=%s", k, n.Flushes, r.Config["NCCL_BUFFSIZE"])
			}
			syncs = append(syncs, n.Syncs)
		}
		if syncs[1] > syncs[0] {
			t.Errorf("%s: %v blocking waits at 8 MiB, %v at 256 MiB", k, syncs[0], syncs[1])
		}
	}
}

// Without GPUDirect the result reports staging, which needs neither CPU copies nor more blocking waits. An explicit
// NCCL_BUFFSIZE sets the size of the pieces.
func TestStagedCounts(t *testing.T) {
	k := collective{2, 1, "all_reduce", "ring", "64M", []string{"NCCL_NET_GDR_LEVEL=LOC", "NCCL_BUFFSIZE=4194304"}}
	r, n := startModelled(t, 2).run(t, k)
	if r.Staged == nil || *r.Staged != 1 || n.WireHostBytes != n.WireBytes || n.MemcpyBytes != 0 || n.Syncs != 1 {
		t.Errorf("%+v, staged share %v", n, r.Staged)
	}
	if r.Effective["pieces"] != "64" || r.Config["NCCL_BUFFSIZE"] != "4194304" {
		t.Errorf("%s pieces, NCCL_BUFFSIZE=%s", r.Effective["pieces"], r.Config["NCCL_BUFFSIZE"])
	}
}

// Before Hopper, every piece that the NIC has written is flushed before it is read.
func TestFlushCounts(t *testing.T) {
	_, n := startModelled(t, 2, "FAKECUDA_CC=80").run(t, collective{2, 1, "all_reduce", "ring", "64M", nil})
	if n.Flushes != 16 {
		t.Errorf("%v flushes for 16 pieces", n.Flushes)
	}
}

// No GPU's NVLinks carry more than twice the buffer, both directions together.
func TestNVLinkCounts(t *testing.T) {
	c := startModelled(t, 1)
	for _, op := range []string{"broadcast", "reduce"} {
		r, n := c.run(t, collective{1, 8, op, "auto", "64M", nil})
		if load := n.NVLinkBytes / float64(r.Bytes); load < 1 || load > 2.001 { // slices are rounded up to 64 bytes
			t.Errorf("%s: the busiest GPU's links carry %.3f times the buffer", op, load)
		}
	}
}

// The model gives the same result twice.
func TestModelRepeats(t *testing.T) {
	c, k := startModelled(t, 2), collective{2, 8, "all_reduce", "hierarchical", "64M", nil}
	first, _ := c.run(t, k)
	second, _ := c.run(t, k)
	if a, b := busbw(t, first), busbw(t, second); math.Abs(a/b-1) > 0.03 {
		t.Errorf("%.1f GB/s, then %.1f", a, b)
	}
}

// goal is a row of the table that make bench-gpu prints.
type goal struct {
	collective
	gbps float64
}

func goals() []goal {
	staged := []string{"NCCL_NET_GDR_LEVEL=LOC"}
	oneNIC := []string{"NCCL_IB_HCA==mlx5_0"}
	return []goal{
		{collective{2, 1, "all_reduce", "ring", "64M", nil}, 0.90 * lineRate},
		{collective{2, 1, "all_reduce", "ring", "1G", nil}, 0.90 * lineRate},
		{collective{2, 1, "all_reduce", "tree", "1G", nil}, 0.85 * lineRate},
		{collective{2, 1, "broadcast", "auto", "1G", nil}, 0.90 * lineRate},
		{collective{1, 8, "all_reduce", "auto", "1G", nil}, 340},
		{collective{1, 8, "all_reduce", "ring", "1G", nil}, 300},
		{collective{1, 8, "broadcast", "auto", "1G", nil}, 320},
		{collective{1, 8, "reduce", "auto", "1G", nil}, 320},
		{collective{2, 8, "all_reduce", "auto", "1G", nil}, 320},
		{collective{2, 8, "all_gather", "auto", "1G", nil}, 320},
		{collective{2, 8, "reduce_scatter", "auto", "1G", nil}, 320},
		{collective{2, 8, "all_reduce", "auto", "64M", nil}, 200},
		{collective{2, 8, "all_reduce", "ring", "64M", nil}, 200},
		{collective{2, 8, "all_reduce", "ring", "1G", nil}, 340},
		{collective{2, 8, "all_reduce", "tree", "64M", nil}, 200},
		{collective{2, 8, "all_reduce", "tree", "1G", nil}, 320},
		{collective{2, 8, "broadcast", "auto", "64M", nil}, 180},
		{collective{2, 8, "broadcast", "auto", "1G", nil}, 320},
		{collective{2, 1, "broadcast", "auto", "1G", staged}, 0.70 * lineRate},
		{collective{2, 1, "all_reduce", "auto", "1G", staged}, 0.45 * lineRate},
		// Between two nodes, the tree sends the message once, and busbw counts it 30/16 times.
		{collective{2, 8, "all_reduce", "ring", "1G", oneNIC}, 0.90 * lineRate},
		{collective{2, 8, "all_reduce", "tree", "1G", oneNIC}, 0.90 * lineRate * 30 / 16},
		{collective{2, 8, "all_reduce", "auto", "1G", oneNIC}, 0.90 * lineRate * 30 / 16},
		{collective{2, 8, "broadcast", "tree", "1G", oneNIC}, 0.90 * lineRate},
		{collective{2, 8, "broadcast", "auto", "1G", oneNIC}, 0.90 * lineRate},
	}
}

// TestBenchGPU is make bench-gpu. busbw selftest measures the costs of driver calls on a real machine. A real driver
// may let only one rank of a node make a call at a time, so each case also runs with one lock in the driver.
func TestBenchGPU(t *testing.T) {
	if !*benchGPU {
		t.Skip("a benchmark: make bench-gpu runs it")
	}
	fmt.Println("| modelled: nodes x GPUs, operation, algorithm, size | ran | busbw, GB/s | goal | " +
		"with one lock in the driver | through host memory | blocking waits |")
	fmt.Println("|---|---|--:|--:|--:|--:|--:|")
	for _, g := range goals() {
		missed := false
		t.Run(g.String(), func(t *testing.T) {
			c := startModelled(t, g.nodes)
			r, n := c.run(t, g.collective)
			c.lockDriver(t)
			slow, _ := c.run(t, g.collective)
			gbps, kept := busbw(t, r), busbw(t, slow)/busbw(t, r)
			host := "-"
			if n.WireBytes > 0 {
				host = fmt.Sprintf("%.0f %%", 100*n.WireHostBytes/n.WireBytes)
			}
			fmt.Printf("| %s | %s | %.1f | %.1f | %.0f %% | %s | %.0f |\n", g, r.Algorithm, gbps, g.gbps, 100*kept, host, n.Syncs)
			missed = gbps < g.gbps || g.size == "1G" && kept < 0.80
		})
		if missed { // outside the subtest, whose failure prints the workers' logs
			t.Errorf("%s is below its goal", g)
		}
	}
	t.Run("scale", printScale)
	t.Run("run", printRun)
}

// printRun prints the report of a run on two nodes, which docs/guide/measure.md quotes.
func printRun(t *testing.T) {
	args := strings.Fields("run --op all_reduce,broadcast --sizes 256M,1G -c 0 -w 4 -n 10")
	code, out, errs := outside(t, t.TempDir(), append(args, startModelled(t, 2).join...)...)
	if fmt.Print(errs, out); code != 0 {
		t.Errorf("exit status %d", code)
	}
}

// printScale prints lower bounds on the time of a hierarchical AllReduce of 1 GiB on many nodes, from the counts
// on two. A rank's calls for one chunk at most double: it crosses the network up to twice instead of once.
func printScale(t *testing.T) {
	const size, chunk = 1 << 30, 4 << 20
	const nvlinkGBps, portGBps = 370, lineRate * 4096 / (4096 + 26)
	_, n := startModelled(t, 2).run(t, collective{2, 8, "all_reduce", "hierarchical", "1G", nil})
	fmt.Printf("\nOn 2 nodes a rank makes %.0f launches, %.0f event calls and %.0f posts in %.2f ms.\n\n", n.Launches, n.Events, n.Posts, 1e3*n.BusySeconds)
	fmt.Println("| by arithmetic: nodes | a rank's calls, ms | NVLink, ms | port, ms | busbw at most, GB/s |\n|--:|--:|--:|--:|--:|")
	for _, nodes := range []float64{16, 64} {
		chunks := nodes * math.Ceil(size/8/nodes/chunk)
		calls := chunks * 2 * n.BusySeconds / (size / 8 / chunk)
		nvlink := n.NVLinkBytes / 2 / nvlinkGBps / 1e9
		port := n.WireBytes / 16 * 2 * (nodes - 1) / nodes / portGBps / 1e9
		gbps := size * 2 * (8*nodes - 1) / (8 * nodes) / max(calls, nvlink, port) / 1e9
		fmt.Printf("| %.0f | %.1f | %.1f | %.1f | %.0f |\n", nodes, 1e3*calls, 1e3*nvlink, 1e3*port, gbps)
	}
}

// At a large size a wait costs next to nothing, so the events of -z 0 must give the time that the host's clock gives
// with -z 2, inside a node and between nodes.
func TestModelledQueuedIterations(t *testing.T) {
	c := startModelled(t, 2)
	for _, scope := range []string{record.IntraScope, record.GlobalScope} {
		var seconds [2]float64
		for i, z := range []string{"0", "2"} {
			r := c.command(t, nil, "run", "--scope", scope, "--op", "all_reduce", "--algo", "hierarchical", "--sizes", "1G",
				"-c", "0", "-w", "1", "-n", "5", "-z", z)
			seconds[i] = stats.Median(r.Seconds)
		}
		t.Logf("%s: -z 0 takes %.4g s, -z 2 %.4g s", scope, seconds[0], seconds[1])
		if ratio := seconds[0] / seconds[1]; !(math.Abs(ratio-1) <= 0.03) {
			t.Errorf("%s: -z 0 takes %.3f of the time of -z 2, want the same within 3 %%", scope, ratio)
		}
	}
}
