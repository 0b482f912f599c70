package collectives

import (
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"busbw/collectives/host"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
)

var stressIterations = flag.Int("iterations", 2000, "iterations of TestNoLostWakeups; use several 100 000 to find rare races")

// Two processes of two ranks reduce a few bytes around a ring, in memory and over TCP, while ranks yield or sleep
// at random. Every iteration must finish with the right sums.
func TestNoLostWakeups(t *testing.T) {
	done := make(chan struct{})
	defer close(done)
	nodes := []int{0, 0, 1, 1}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(len(nodes) + 2))
	var ranks [4]atomic.Pointer[Rank]
	var rounds atomic.Int64
	go func() { // watchdog: prints who waits for whom, and ends the test
		for last := int64(-1); ; {
			select {
			case <-done:
				return
			case <-time.After(60 * time.Second):
			}
			if now := rounds.Load(); now == last {
				for i := range ranks {
					fmt.Printf("rank %d: %+v\n", i, ranks[i].Load().Progress())
				}
				panic(fmt.Sprintf("nothing has moved for a minute after %d rounds", now))
			} else {
				last = now
			}
		}
	}()
	iterations := *stressIterations
	if testing.Short() {
		iterations /= 5
	}
	began := time.Now()
	ring := scheduletest.MustNew(t, schedule.AllReduce, "ring", schedule.Params{Ranks: len(nodes)})
	runOverTCP(t, nodes, ring, func(me int, r *Rank) error {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		host.Pin(host.AllowedCPUs(), me)
		ranks[me].Store(r)
		r.KeepTime(func() time.Duration { return time.Since(began) + time.Hour }, false)
		p, err := r.Compile(Case{Op: schedule.AllReduce, Dtype: reduce.Uint32, Redop: reduce.Sum, Count: 2, Schedule: ring})
		if err != nil {
			return err
		}
		in, out, work := p.Needs()
		b := Buffers{In: make([]byte, in), Out: make([]byte, out), Work: make([]byte, work)}
		dice := rand.New(rand.NewPCG(1, uint64(me)))
		for i := range iterations {
			for e := range 2 {
				binary.LittleEndian.PutUint32(b.In[4*e:], uint32(i+me+e))
			}
			if _, _, err := r.StartTogether(-1); err != nil {
				return err
			}
			switch dice.IntN(400) {
			case 0:
				time.Sleep(time.Duration(dice.IntN(300)) * time.Microsecond)
			case 1, 2, 3:
				host.Yield()
			case 4, 5, 6:
				runtime.Gosched()
			}
			if err := r.Run(p, b); err != nil {
				return err
			}
			for e := range 2 {
				if got, want := binary.LittleEndian.Uint32(b.Out[4*e:]), uint32(4*(i+e)+6); got != want {
					return fmt.Errorf("iteration %d, element %d: %d, want %d", i, e, got, want)
				}
			}
			rounds.Add(1)
		}
		return nil
	})
}
