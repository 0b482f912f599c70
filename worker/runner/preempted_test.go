package runner

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/stats"
)

const busyMessageTime = 340 * time.Microsecond // 16 MiB at 400 Gb/s

// A cycle is off at the start of each period.
type cycle struct{ period, off, phase time.Duration }

// rest returns how long it stays off from now on.
func (c cycle) rest(now time.Duration) time.Duration {
	if c.off == 0 {
		return 0
	}
	return max(0, c.off-(now+c.phase)%c.period)
}

// A busyPair has a port that may stall, and a thread that shares its CPU.
type busyPair struct {
	port, thread cycle
	isServer     bool // the thread is the server's
	now          time.Duration
	last         rdma.Preemption
	after        func(took time.Duration)
}

func (p *busyPair) Preemption() rdma.Preemption { return p.last }

func (p *busyPair) Run(t rdma.Test) ([]float64, error) {
	began := p.now
	for range t.Count {
		p.now += busyMessageTime
		p.now += p.port.rest(p.now)
	}
	p.last = rdma.Preemption{}
	if late := p.thread.rest(p.now); late > 0 {
		p.now += late
		seen := max(0, p.now-began-p.thread.off)
		p.last = rdma.Preemption{Active: !p.isServer, Passive: p.isServer, MinSeconds: seen.Seconds() / float64(t.Count)}
	}
	p.after(p.now - began)
	return []float64{(p.now - began).Seconds() / float64(t.Count)}, nil
}

func (p *busyPair) stream(t *testing.T) launch.StreamOutcome {
	run := &streamRun{length: 50 * time.Millisecond, warm: make(chan struct{}), timed: make(chan struct{})}
	p.after = func(time.Duration) {
		run.timing.Store(isClosed(run.warm))
		run.stopping.Store(isClosed(run.timed))
	}
	if err := run.send(p, func() time.Duration { return p.now }); err != nil {
		t.Fatal(err)
	}
	return run.outcome()
}

// sharedCPU returns the cycle of a thread beside one to three other processes, with slices of 1 to 10 ms.
func sharedCPU(rng *rand.Rand) cycle {
	slice, others := time.Duration(1+rng.IntN(10))*time.Millisecond, 1+rng.IntN(3)
	return cycle{period: time.Duration(others+1) * slice, off: time.Duration(others) * slice, phase: time.Duration(rng.Int64N(1e9))}
}

func TestBusyCPUNeitherSlowsAPortNorHidesItsStalls(t *testing.T) {
	const ms = time.Millisecond
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		thread := sharedCPU(rng)
		if share := busyMessageTime.Seconds() / (&busyPair{thread: thread}).stream(t).Mean; share < 0.9999 || share > 1.0001 {
			t.Fatalf("seed %d: a perfect port has %.4f of its rate", seed, share)
		}
		for _, port := range []cycle{{period: 40 * ms, off: 16 * ms}, {period: 80 * ms, off: 40 * ms}, {period: 16 * ms, off: 3 * ms}, {period: 40 * ms, off: 6 * ms}} {
			port.phase = time.Duration(rng.Int64N(1e9))
			out := (&busyPair{thread: thread, port: port}).stream(t)
			if share := busyMessageTime.Seconds() / out.Mean; out.Mean > 0 && share > 0.95 {
				t.Errorf("seed %d: a port that stalls for %s in %s has %.3f of its rate", seed, port.off, port.period, share)
			}
		}
	}
}

func TestStreamGivesUpAndNamesTheBusyEnd(t *testing.T) {
	for _, want := range []launch.BusyEnds{{Client: true}, {Server: true}} {
		p := &busyPair{thread: cycle{period: 4 * time.Millisecond, off: 4 * time.Millisecond}, isServer: want.Server}
		if out := p.stream(t); out.Busy != want || out.Mean != 0 || p.now < 3200*time.Millisecond || p.now > 3500*time.Millisecond {
			t.Errorf("busy ends %+v and a mean of %g s after %s, want %+v and none after 3.2 s", out.Busy, out.Mean, p.now, want)
		}
	}
}

func TestLoopbackOnABusyCPU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for seed := range uint64(100) {
			p := &busyPair{thread: sharedCPU(rand.New(rand.NewPCG(seed, 1))), after: time.Sleep}
			out, err := timeUnspoiled(p, rdma.Test{}, 0.05)
			if share := busyMessageTime.Seconds() / stats.Median(out.Seconds); err != nil || !(share > 0.9999 && share < 1.0001) {
				t.Errorf("seed %d: a perfect port has %.4f of its rate; %v", seed, share, err)
			}
		}
		p := &busyPair{thread: cycle{period: 4 * time.Millisecond, off: 4 * time.Millisecond}, after: time.Sleep}
		if out, err := timeUnspoiled(p, rdma.Test{}, 0.05); err != nil || len(out.Seconds) > 0 || p.now > 4*time.Second {
			t.Errorf("always preempted: %d times after %s, want none within 4 s; %v", len(out.Seconds), p.now, err)
		}
	})
}
