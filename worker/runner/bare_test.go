package runner

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

var (
	programs = flag.String("busbw", "", "programs that TestBesideBare measures, with commas between them")
	launches = flag.Int("launches", 15, "of each cell of TestBesideBare")
	turnTime = flag.Duration("turn", 100*time.Millisecond, "of one program in TestBesideBare; three iterations at least")
	sizes    = flag.String("sizes", "8,65536,1048576,67108864", "of TestBesideBare, bytes")
)

// turnsEach is the number of turns per program and launch.
const turnsEach = 5

// A cell is one collective of two ranks, with its arguments for bare.c.
type cell struct {
	link, kind string
	op         schedule.Op
	coll       string
	bytes      int64
}

// A contestant runs one untimed and then the given number of iterations, and returns their median in seconds.
type contestant func(iterations int) float64

// TestBesideBare prints the time of a bare exchange (collectives/baselines/bare.c) divided by that of busbw's
// runners. A hypervisor moves a VM's CPUs every few seconds, which changes all times by up to a factor of four. So
// the programs alternate in short turns, and each turn of busbw is compared with the adjacent bare one. Buffer
// placement also matters and differs between processes, so the confidence interval is over launches.
func TestBesideBare(t *testing.T) {
	if *programs == "" {
		t.Skip("a benchmark of minutes: make bench-bare")
	}
	bare := filepath.Join(t.TempDir(), "bare")
	if out, err := exec.Command("gcc", "-O3",
		"-march=native", "-pthread", "../../collectives/baselines/bare.c", "-o", bare).CombinedOutput(); err != nil {
		t.Fatalf("gcc: %v\n%s", err, out)
	}
	fmt.Println("| link | operation | size | bare / busbw | 95 % interval | bare µs | busbw µs | program |\n|---|---|---|---|---|---|---|---|")
	for _, c := range []cell{
		{record.LinkMemory, "sm", schedule.AllReduce, "allreduce", 0}, {record.LinkMemory, "sm", schedule.Broadcast, "bcast", 0},
		{record.LinkTCP, "tcp", schedule.AllReduce, "allreduce", 0}, {record.LinkTCP, "tcp", schedule.Broadcast, "bcast", 0},
	} {
		for size := range strings.SplitSeq(*sizes, ",") {
			if _, err := fmt.Sscan(size, &c.bytes); err != nil || c.bytes < 4 {
				t.Fatalf("-sizes: %q is not a size of 4 bytes or more", size)
			}
			t.Run(fmt.Sprintf("%s-%s-%d", c.link, c.op, c.bytes), func(t *testing.T) { c.compare(t, bare, strings.Split(*programs, ",")) })
		}
	}
}

// compare prints a row for each program.
func (c cell) compare(t *testing.T, bare string, programs []string) {
	seconds, ratios := make([][]float64, 1+len(programs)), make([][]float64, 1+len(programs)) // per launch; bare comes first
	for range *launches {
		t.Run("launch", func(t *testing.T) {
			all := []contestant{c.bare(t, bare)}
			for _, p := range programs {
				all = append(all, c.busbw(t, p))
			}
			times := takeTurns(all)
			for i, own := range times {
				var each []float64
				for turn := range own {
					each = append(each, times[0][turn]/own[turn])
				}
				seconds[i], ratios[i] = append(seconds[i], stats.Median(own)), append(ratios[i], stats.Median(each))
			}
		})
	}
	if t.Failed() {
		return
	}
	for i, p := range programs {
		s, _ := stats.Describe(ratios[1+i])
		interval := "too few launches"
		if s.Interval != nil {
			interval = fmt.Sprintf("%.2f to %.2f", s.Interval[0], s.Interval[1])
		}
		fmt.Printf("| %s | %s | %s | %.2f | %s | %.2f | %.2f | %s |\n", c.link, c.op, textfmt.Size(c.bytes), s.Median, interval,
			1e6*stats.Median(seconds[0]), 1e6*stats.Median(seconds[1+i]), filepath.Base(p))
	}
}

// takeTurns returns the time of each contestant in each turn. The order is shuffled for every turn.
func takeTurns(all []contestant) [][]float64 {
	iterations := 10
	for _, run := range all { // also lets TCP's buffers grow
		iterations = min(max(int(turnTime.Seconds()/run(10)), 3), 20000) // the limit of bare.c
	}
	times := make([][]float64, len(all))
	for range turnsEach {
		for _, i := range rand.Perm(len(all)) {
			times[i] = append(times[i], all[i](iterations))
		}
	}
	return times
}

// bare starts the bare exchange, which validates its data when its input ends.
func (c cell) bare(t *testing.T, program string) contestant {
	cmd := exec.Command(program, c.kind, "2", fmt.Sprint(c.bytes), c.coll, "-")
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("bare exchange: %v", err)
		}
	})
	answers := bufio.NewReader(out)
	return func(iterations int) (us float64) {
		fmt.Fprintln(in, iterations)
		if _, err := fmt.Fscanln(answers, &us); err != nil {
			t.Fatalf("bare exchange: %v", err)
		}
		return us / 1e6
	}
}

// busbw starts a program's runners, and measures like collectives/baselines/busbw.sh. The first turn validates the
// data.
func (c cell) busbw(t *testing.T, program string) contestant {
	spec, req := testSpec(nil, 2), withScopes(testRequest(t), record.IntraScope)
	if c.link == record.LinkTCP {
		spec, req = testSpec(nil, 1, 1), withScopes(testRequest(t, "NCCL_IB_DISABLE=1"), record.CrossScope)
	}
	req.Ops, req.Algorithms, req.Sizes = []schedule.Op{c.op}, []string{record.AutoAlgorithm}, []int64{c.bytes}
	req.InPlace, req.SkipLimits, spec.Settings = []bool{c.op == schedule.Broadcast}, true, req.Settings
	cases, _, err := req.Cases(spec.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	s := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	runners := pipesTo(t, spec, func(in io.Reader, out io.Writer) error {
		cmd := exec.Command(program, "runner")
		cmd.Stdin, cmd.Stdout, cmd.Stderr = in, out, os.Stderr
		return cmd.Run()
	})
	if _, err := s.Open(t.Context(), runners, req); err != nil {
		t.Fatal(err)
	}
	return func(iterations int) float64 {
		req.Iterations = iterations
		r, err := s.Measure(t.Context(), cases[0])
		if err != nil || r.Error != "" || r.Link != c.link || req.Checks > 0 && deref(r.Wrong) != int64(0) {
			t.Fatalf("%s over %s: %v %s, wrong: %v", program, r.Link, err, r.Error, deref(r.Wrong))
		}
		req.Checks = 0
		return stats.Median(r.Seconds)
	}
}
