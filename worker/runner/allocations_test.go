//go:build linux && cgo && !race

package runner

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// The garbage collector is off while ranks run, so allocations in a collective accumulate and cause page faults.
// Package rdma has the same test for queue pairs.
func TestCollectivesAllocateNothing(t *testing.T) {
	for _, c := range skiptest.First(2, []struct {
		name, memory, engine string
		nodes                []int
		fake, settings       []string
		queued               bool // many iterations of -z 0 instead of one with -m
	}{
		{"memory and TCP", record.MemoryHost, record.NativeEngine, []int{2, 1}, nil, nil, false},
		{"TCP with helpers", record.MemoryHost, record.NativeEngine, []int{1, 1}, nil, []string{"NCCL_SOCKET_NTHREADS=2"}, false},
		{"GPUs", "gpu", record.NativeEngine, []int{2}, nil, nil, false},
		{"GPUs and TCP", "gpu", record.NativeEngine, []int{2, 1}, nil, nil, false},
		{"GPUs without peer access", "gpu", record.NativeEngine, []int{2}, []string{"FAKECUDA_P2P=none"}, nil, false},
		{"NCCL", "gpu", record.NCCLEngine, []int{2}, nil, nil, false},
		{"NCCL, queued", "gpu", record.NCCLEngine, []int{2}, nil, nil, true},
		{"GPUs, queued", "gpu", record.NativeEngine, []int{2}, nil, nil, true},
	}) {
		t.Run(c.name, func(t *testing.T) {
			if !onFakeNCCL(t, append(c.fake, "FAKECUDA_DEVICES=4")...) { // reruns the test in its own process
				return
			}
			req := withScopes(testRequest(t, c.settings...), record.GlobalScope)
			req.Ops, req.Algorithms, req.Sizes = []schedule.Op{schedule.AllReduce, schedule.AllToAll}, []string{"ring", "direct"}, []int64{4096}
			req.Memory, req.Engines, req.NCCL = c.memory, []string{c.engine}, map[string]string{}
			req.Redop, req.InPlace, req.Iterations, req.Checks, req.SkipLimits = reduce.Avg, []bool{false}, 1, 1, true
			plan := testSpec(req.Settings, c.nodes...)
			cases, _, err := req.Cases(plan.Nodes)
			if err != nil {
				t.Fatal(err)
			}
			s, _, err := openBench(t, plan, req)
			if err != nil {
				t.Fatal(err)
			}
			if testing.Short() {
				cases = cases[:1]
			}
			var profile heapProfile
			for _, one := range cases {
				const extra = 250 // collectives in the warm-up, and as many timed
				measure := func(n int) {
					req.Aggregate = n
					if c.queued {
						req.Mode, req.Aggregate, req.Iterations, req.Warmup = record.Pipelined, 1, n, n
					}
					if r, err := s.Measure(t.Context(), one); err != nil || r.Error != "" {
						t.Fatalf("%s: %v %s", one, err, r.Error)
					}
				}
				measure(1)                                   // sets up connections, buffers and events
				base := profile.count(func() { measure(1) }) // the fixed cost of the commands
				total := 0
				for site, n := range profile.count(func() { measure(1 + extra) }) {
					if c.queued && !onDataPath(site) {
						continue // more iterations may take more batches, each with a command
					}
					n -= base[site]
					total += n
					// The profile sees one tiny object per 16 bytes, so even a byte per collective reaches this limit.
					// Command handlers count only in the total: their JSON encoding varies by a few dozen allocations.
					if n >= 2*extra/16 && !strings.Contains(site, ".(*runner).") {
						t.Errorf("%s: %s: %d allocations in %d collectives", one, site, n, 2*extra)
					}
				}
				if total > extra {
					t.Errorf("%s: %d allocations in %d collectives", one, total, 2*extra)
				}
			}
		})
	}
}

// onDataPath reports whether an allocation site is code that the ranks run.
func onDataPath(site string) bool {
	return slices.ContainsFunc([]string{"busbw/collectives", "busbw/worker/gpu", "busbw/worker/nccl", "busbw/worker/runner.(*rank)"},
		func(prefix string) bool { return strings.HasPrefix(site, prefix) })
}

// heapProfile attributes the allocations of this process to functions.
type heapProfile struct {
	stacks map[[32]uintptr]*profiledStack
}

type profiledStack struct {
	site    string
	counted int64 // objects at the last snapshot
}

// count returns the number of allocations during f, by allocationSite.
func (p *heapProfile) count(f func()) map[string]int {
	if p.stacks == nil {
		p.stacks = map[[32]uintptr]*profiledStack{}
		p.snapshot()
	}
	runtime.MemProfileRate = 1
	f()
	runtime.MemProfileRate = 0
	return p.snapshot()
}

// snapshot returns the allocations that were profiled since the last snapshot.
func (p *heapProfile) snapshot() map[string]int {
	runtime.GC() // publishes the profile
	var records []runtime.MemProfileRecord
	n, ok := runtime.MemProfile(nil, true)
	for !ok {
		records = make([]runtime.MemProfileRecord, n+100)
		n, ok = runtime.MemProfile(records, true)
	}
	objects := map[[32]uintptr]int64{}
	for _, r := range records[:n] {
		objects[r.Stack0] += r.AllocObjects
		if p.stacks[r.Stack0] == nil {
			p.stacks[r.Stack0] = &profiledStack{site: allocationSite(r.Stack())}
		}
	}
	counts := map[string]int{}
	for key, total := range objects {
		if s := p.stacks[key]; s.site != "" {
			counts[s.site] += int(total - s.counted)
			s.counted = total
		}
	}
	return counts
}

// allocationSite returns the innermost function of busbw in a stack. It returns "" for allocations that depend
// on the machine's load instead of the number of collectives: the coordinator's polling, heartbeats, the periodic
// sampling of retransmits, and the runtime's own, including its bounded cache of wait records.
func allocationSite(stack []uintptr) (site string) {
	frames := runtime.CallersFrames(stack)
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		switch {
		case strings.HasPrefix(f.Function, "busbw/coordinator/"), strings.HasSuffix(f.Function, ".sendHeartbeats"),
			strings.HasSuffix(f.Function, ".tcpRetransmits"), f.Function == "runtime.acquireSudog":
			return ""
		case site == "" && strings.HasPrefix(f.Function, "busbw/"):
			site = f.Function
		}
	}
	return site
}
