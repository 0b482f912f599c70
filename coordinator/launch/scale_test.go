package launch

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// procStatus returns a number from /proc/self/status.
func procStatus(name string) (n int) {
	b, _ := os.ReadFile("/proc/self/status")
	_, after, _ := strings.Cut(string(b), "\n"+name+":")
	fmt.Sscan(after, &n)
	return n
}

// cpuTime returns the CPU time of this process, which holds the coordinator and all nodes.
func cpuTime() time.Duration {
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // cannot fail for this process
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

func openFiles() int {
	all, _ := os.ReadDir("/proc/self/fd")
	return len(all)
}

// TestScale prints the coordinator's cost for each node count in BUSBW_SCALE. The coordinator and the seed are real, and the
// other workers are fakes whose runners do nothing. It takes minutes, and 1 GB of memory for 2000 nodes.
func TestScale(t *testing.T) {
	if os.Getenv("BUSBW_SCALE") == "" {
		t.Skip("make scale")
	}
	for _, number := range strings.Fields(os.Getenv("BUSBW_SCALE")) {
		n, err := strconv.Atoi(number)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			var got atomic.Int64
			members := startFakeWorkers(t, n, &got, nil)
			nodes, err := Nodes(members, 0)
			if err != nil {
				t.Fatal(err)
			}
			runtime.GC()
			before, open := procStatus("VmRSS"), openFiles()
			began, cpu := time.Now(), cpuTime()
			s, err := newClient(t).Start(t.Context(), members, Spec{Run: "scale", Nodes: nodes})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			started, startedCPU, plan := time.Since(began), cpuTime()-cpu, got.Load()
			ask := func(body any) (wall, cpu time.Duration, bytes int64) {
				got.Store(0)
				began, cpu := time.Now(), cpuTime()
				const times = 5
				for range times {
					if _, err := s.Do(t.Context(), KindBatch, func(int) any { return body }, time.Minute); err != nil {
						t.Fatal(err)
					}
				}
				return time.Since(began) / times, (cpuTime() - cpu) / times, got.Load() / times
			}
			small, smallCPU, _ := ask(BatchBody{Iterations: 100})
			full := &CaseBody{Op: "all_reduce", Algorithm: "ring"}
			for i := range n {
				full.Addrs, full.Machines = append(full.Addrs,
					fmt.Sprintf("10.0.%d.%d:40123", i/250, i%250)), append(full.Machines, fmt.Sprintf("%016x", i))
			}
			large, largeCPU, bytes := ask(full)
			both := func(wall, cpu time.Duration) string {
				return fmt.Sprintf("%.2f s (%.2f s)", wall.Seconds(), cpu.Seconds())
			}
			fmt.Println("|", n, "|", both(started, startedCPU), "|", both(small, smallCPU), "|", both(large, largeCPU), "|",
				fmt.Sprintf("%.1f MB | %.1f MB | %d | %d | %d MB |", float64(plan)/1e6, float64(bytes)/1e6,
					(openFiles()-open)/2, procStatus("Threads"), (procStatus("VmRSS")-before)/1024))
		})
	}
}
