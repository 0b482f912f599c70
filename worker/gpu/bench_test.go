//go:build linux && cgo

package gpu

import (
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"busbw/collectives/reduce"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
	resultfile "busbw/reports/store"
	"busbw/worker/gpu/gputest"
)

var (
	benchProgram = flag.String("busbw", "", "the program for TestBenchOneGPU")
	benchSizes   = flag.String("sizes", "128,64K,1M,4M,16M,64M,1G", "its sizes")
	benchTime    = flag.String("time", "30ms", "its time for each size")
)

// TestBenchOneGPU is make bench-one-gpu. It prints the times of AllReduce with several ranks on the first GPU.
func TestBenchOneGPU(t *testing.T) {
	if *benchProgram == "" {
		t.Skip("make bench-one-gpu runs it")
	}
	g := device(t, 0)
	size := min(1<<30, g.Memory/8)
	times, err := g.OwnTimes(size, 50*time.Millisecond)
	ok(t, err)
	b := oneGPUBench{t: t, gpu: g.Info, copyRate: 2 * float64(size) / slices.Min(times)}
	waited, queued := emptyLaunch(t, g)
	fmt.Printf("%s: a copy of %s reads and writes %.0f GB/s. An empty launch takes %.1f µs waited, and %.1f µs queued.\n\n",
		g.Name, textfmt.Size(size), b.copyRate/1e9, waited*1e6, queued*1e6)
	fmt.Println("| ranks | timing | size | ring, µs | tree, µs | auto, µs | NCCL, µs | NCCL's tree, µs | auto, % of the copy rate |")
	fmt.Println("|--:|---|--:|--:|--:|--:|--:|--:|--:|")
	for _, ranks := range []int{2, 4, 8} {
		b.printRows(os.Stdout, ranks, "waited", "3")
		b.printRows(os.Stdout, ranks, "queued", "0")
	}
}

// emptyLaunch returns the median seconds of a kernel that sums 16 bytes, timed as a run does with -z 3 and with -z 0.
func emptyLaunch(t *testing.T, g *Device) (waited, queued float64) {
	const launches = 500
	c, err := g.NewRankContext()
	ok(t, err)
	defer func() { ok(t, c.Close()) }()
	m, err := c.Alloc(16)
	ok(t, err)
	operands := gputest.Pointers(m.Span(0, 16))
	launch := func() error { return c.k.Combine(c.s, reduce.Float, reduce.Sum, operands, operands, 16, 0) }
	seconds := make([]float64, launches)
	for i := range seconds {
		began := time.Now()
		launched, drained := launch(), c.Drain()
		seconds[i] = time.Since(began).Seconds()
		ok(t, launched)
		ok(t, drained)
	}
	waited = stats.Median(seconds)
	ok(t, c.ReserveStamps(launches+1))
	for i := range launches + 1 {
		if launched, stamped := launch(), c.Stamp(i); launched != nil || stamped != nil {
			t.Fatal(launched, stamped)
		}
	}
	ok(t, c.Drain())
	for i := range seconds {
		d, err := c.Interval(i)
		ok(t, err)
		seconds[i] = d.Seconds()
	}
	return waited, stats.Median(seconds)
}

type oneGPUBench struct {
	t        *testing.T
	gpu      Info
	copyRate float64 // bytes read and written per second
}

// printRows measures all sizes with one value of -z.
func (b oneGPUBench) printRows(out io.Writer, ranks int, timing, blocking string) {
	flags := []string{"--local", fmt.Sprint("1x", ranks), "-z", blocking}
	native, err := b.run(nil, append(flags, "--memory", "gpu", "--algo", "ring,tree,auto"))
	ok(b.t, err)
	// NCCL 2.31 lets ranks share a GPU, if they are threads and all their blocks are resident at once.
	sharing := []string{
		"NCCL_MULTI_RANK_GPU_ENABLE=1", fmt.Sprint("NCCL_MAX_CTAS=", max(1, b.gpu.SMs/ranks)), "NCCL_CGA_CLUSTER_SIZE=0",
		"CUDA_DEVICE_MAX_CONNECTIONS=32",
	}
	flags = append(flags, "--engine", "nccl", "-g", strconv.Itoa(ranks), "-T", "20")
	var nccl [2][]record.Result
	for i, env := range [][]string{sharing, append(sharing, "NCCL_ALGO=Tree")} {
		if nccl[i], err = b.run(env, flags); err != nil {
			b.t.Logf("no times of NCCL: %v", err)
		}
	}
	for _, auto := range native {
		if auto.RequestedAlgorithm() != "auto" {
			continue
		}
		cell := func(results []record.Result, algorithm string) string {
			for _, r := range results {
				if r.Bytes == auto.Bytes && (r.OnNCCL() || r.RequestedAlgorithm() == algorithm) {
					return fmt.Sprintf("%.1f", r.LaunchTime()*1e6)
				}
			}
			return ""
		}
		moved := 2 * float64(ranks) * float64(auto.Bytes) // each input is read, and each output written
		fmt.Fprintf(out, "| %d | %s | %s | %s | %s | %s | %s | %s | %.0f |\n", ranks, timing, textfmt.Size(auto.Bytes),
			cell(native, "ring"), cell(native, "tree"), cell(native, "auto"), cell(nccl[0], ""), cell(nccl[1], ""),
			100*moved/auto.LaunchTime()/b.copyRate)
	}
}

// run returns the validated results of busbw run.
func (b oneGPUBench) run(env, flags []string) ([]record.Result, error) {
	file := filepath.Join(b.t.TempDir(), "results.jsonl")
	common := []string{"run", "--op", "all_reduce", "--scope", "global", "--sizes", *benchSizes, "--time", *benchTime, "--output", file}
	cmd := exec.Command(*benchProgram, append(common, flags...)...)
	cmd.Env = slices.Concat(os.Environ(), env, []string{"CUDA_VISIBLE_DEVICES=" + b.gpu.UUID})
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	results, _, err := resultfile.ReadFile(file)
	return slices.DeleteFunc(results, func(r record.Result) bool { return len(r.Seconds) == 0 }), err
}
