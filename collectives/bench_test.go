package collectives

import (
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"busbw/collectives/host"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
)

// memoryBench measures ranks of one process as the drivers in baselines do: each iteration is a barrier and one
// timed operation, on the same buffers.
type memoryBench struct {
	op      schedule.Op
	algo    string
	n       int
	bytes   int64
	seconds float64
}

// run returns the sorted iteration times, each of the slowest rank.
func (c memoryBench) run() ([]time.Duration, error) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(c.n + 2))
	p := schedule.Params{Ranks: c.n}
	algo := c.algo
	if algo == "auto" {
		algo = schedule.Auto(c.op, p, c.bytes, true)
	}
	p.Pieces = schedule.Pieces(c.op, algo, p, c.bytes, 512<<10)
	s, err := schedule.New(c.op, algo, p)
	if err != nil {
		return nil, err
	}
	abort := new(transport.Abort)
	hub := NewHub(c.n, abort)
	const maxIterations = 20000
	times := make([][]time.Duration, c.n)
	count := 5
	var wg sync.WaitGroup
	for me := range c.n {
		wg.Go(func() {
			runtime.LockOSThread()
			host.Pin(host.AllowedCPUs(), me)
			abort.Set(func() error {
				team := Team{Me: me}
				for q := range c.n {
					team.Global = append(team.Global, q)
				}
				r, err := NewRank(team, hub, nil, abort)
				if err != nil {
					return err
				}
				prog, err := r.Compile(Case{Op: c.op, Dtype: reduce.Float, Count: c.bytes / 4, InPlace: c.op == schedule.Broadcast, Schedule: s})
				if err != nil {
					return err
				}
				prog.StayCached(int64(c.n)*2*c.bytes <= 16<<20)
				var b Buffers
				nin, nout, nwork := prog.Needs()
				for _, a := range []struct {
					p *[]byte
					n int64
				}{{&b.In, nin}, {&b.Out, nout}, {&b.Work, nwork}} {
					h, err := host.AllocData(a.n, false)
					if err != nil {
						return err
					}
					defer h.Free()
					*a.p = h.Span(0, a.n)
				}
				if c.op == schedule.Broadcast && me == 0 {
					b.Out = b.In
				}
				for phase := range 2 {
					if err := r.Barrier(); err != nil {
						return err
					}
					n := count
					times[me] = make([]time.Duration, n)
					reduce.Fill(b.In, reduce.Float, reduce.Sum, c.n, me, 0)
					start := time.Now()
					for i := range n {
						first := -1
						if c.op == schedule.Broadcast {
							first = 0
						}
						if err := r.BarrierFrom(first); err != nil {
							return err
						}
						t0 := time.Since(start)
						if err := r.Run(prog, b); err != nil {
							return err
						}
						times[me][i] = time.Since(start) - t0
					}
					each := time.Since(start).Seconds() / float64(n)
					if c.op == schedule.AllReduce {
						if wrong, at := reduce.Check(b.Out, reduce.Float, reduce.Sum, c.n, 0); wrong > 0 {
							return fmt.Errorf("rank %d: %d elements wrong, first %d", me, wrong, at)
						}
					}
					if err := r.Barrier(); err != nil {
						return err
					}
					if me == 0 && phase == 0 {
						count = min(maxIterations, max(5, int(c.seconds/each)))
					}
					if err := r.Barrier(); err != nil {
						return err
					}
				}
				return nil
			}())
		})
	}
	wg.Wait()
	if err := abort.Err(); err != nil {
		return nil, err
	}
	slowest := times[0]
	for _, t := range times[1:] {
		for i := range slowest {
			slowest[i] = max(slowest[i], t[i])
		}
	}
	slices.Sort(slowest)
	return slowest, nil
}

// BenchmarkMemory reports the median time of an iteration.
func BenchmarkMemory(b *testing.B) {
	for _, op := range []schedule.Op{schedule.AllReduce, schedule.Broadcast} {
		for _, algo := range append([]string{"auto"}, schedule.Algorithms(op)...) {
			for _, n := range []int{2, 4} {
				for _, bytes := range []int64{8, 64 << 10, 1 << 20, 64 << 20} {
					b.Run(fmt.Sprintf("%s/%s/n=%d/%d", op, algo, n, bytes), func(b *testing.B) {
						t, err := memoryBench{op, algo, n, bytes, 0.1}.run()
						if err != nil {
							b.Fatal(err)
						}
						b.ReportMetric(float64(t[len(t)/2].Nanoseconds())/1e3, "p50-µs")
						b.ReportMetric(0, "ns/op")
					})
				}
			}
		}
	}
}
