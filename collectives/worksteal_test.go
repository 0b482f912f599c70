package collectives

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
	"busbw/collectives/transport"
)

// runCase runs a case three times on ranks of one process, and returns each rank's last result. lanes > 0 enables
// work stealing.
func runCase(t *testing.T, c Case, n, lanes int) ([][]byte, error) {
	t.Helper()
	abort := new(transport.Abort)
	hub := NewHub(n, abort)
	hub.oversubscribed = lanes > 0
	out := make([][]byte, n)
	var wg sync.WaitGroup
	for me := range n {
		wg.Go(func() {
			abort.Set(func() error {
				r, err := NewRank(Team{Global: ranksTo(n), Me: me}, hub, nil, abort)
				if err != nil {
					return err
				}
				if lanes > 0 {
					r.cpu = uint64(2 + me%lanes)
					r.shared.cpus[me].Store(r.cpu)
				}
				p, err := r.Compile(c)
				if err != nil {
					return err
				}
				in, dst, work := p.Needs()
				b := Buffers{In: make([]byte, in), Out: make([]byte, dst), Work: make([]byte, work)}
				rand.NewChaCha8([32]byte{byte(me)}).Read(b.In)
				for i := range 3 {
					if i == 1 { // test with and without a barrier between runs
						if err := r.BarrierFrom(c.Root); err != nil {
							return err
						}
					}
					if err := r.Run(p, b); err != nil {
						return err
					}
				}
				out[me] = b.Out
				return nil
			}())
		})
	}
	wg.Wait()
	return out, abort.Err()
}

// Work stealing does not change the results.
func TestWorkStealing(t *testing.T) {
	ranks, large := []int{3, 4}, int64(70000)
	if testing.Short() {
		ranks, large = []int{4}, 20000
	}
	turn := 0
	for _, n := range ranks {
		scheduletest.Each(func(op schedule.Op, name string) {
			for _, count := range []int64{1, 300, large} {
				turn++
				p := schedule.Params{Ranks: n, Root: turn % n, Pieces: 1 + turn%4}
				if scheduletest.UsesNodes(name) {
					p.Nodes = scheduletest.EvenNodes(n, 1)
				}
				if !op.Rooted() {
					p.Root = 0
				}
				if op.Blocked() {
					count *= int64(n)
				}
				c := Case{
					Op:       op,
					Dtype:    reduce.Int32,
					Redop:    reduce.Sum,
					Root:     p.Root,
					Count:    count,
					Schedule: scheduletest.MustNew(t, op, name, p),
				}
				want, err := runCase(t, c, n, 0)
				if err != nil {
					t.Fatalf("%s %s n=%d: %v", op, name, n, err)
				}
				got, err := runCase(t, c, n, 1+turn%3)
				if err != nil {
					t.Fatalf("%s %s n=%d together: %v", op, name, n, err)
				}
				for me := range n {
					if !bytes.Equal(want[me], got[me]) {
						t.Fatalf("%s %s n=%d count=%d pieces=%d: rank %d has a different result with work stealing",
							op, name, n, count, p.Pieces, me)
					}
				}
			}
		})
	}
}

// All ranks must count the same lanes, or steps are assigned to a lane that no rank serves.
func TestLanesAreFinalOnceAllJoined(t *testing.T) {
	m := &teamState{cpus: make([]releaseUint64, 4)}
	m.cpus[0].Store(9)
	if _, _, final := m.lane(9); final {
		t.Error("lanes are final before all ranks have joined")
	}
	for i, cpu := range []uint64{9, 5, 9, 5} {
		m.cpus[i].Store(cpu)
	}
	for want, cpu := range []uint64{9, 5} {
		if lane, lanes, final := m.lane(cpu); lane != want || lanes != 2 || !final {
			t.Errorf("CPU %d: lane %d of %d, final %t", cpu, lane, lanes, final)
		}
	}
}

// With work stealing, ranks name a peer that never arrives, and give up on an abort.
func TestWorkStealingAborts(t *testing.T) {
	const n = 4
	abort := new(transport.Abort)
	hub := NewHub(n, abort)
	hub.oversubscribed = true
	cause := errors.New("one is missing")
	ready := make(chan *Rank, n)
	var wg sync.WaitGroup
	errs := make([]error, n)
	for me := range n - 1 {
		wg.Go(func() {
			r, err := NewRank(Team{Global: ranksTo(n), Me: me}, hub, nil, abort)
			if err != nil {
				t.Error(err)
				return
			}
			p := mustCompile(t, r, Case{Op: schedule.AllReduce, Dtype: reduce.Float, Count: 40000}, "ring", schedule.Params{})
			in, out, work := p.Needs()
			ready <- r
			errs[me] = r.Run(p, Buffers{In: make([]byte, in), Out: make([]byte, out), Work: make([]byte, work)})
		})
	}
	var waiting []*Rank
	for range n - 1 {
		waiting = append(waiting, <-ready)
	}
	for deadline := time.Now().Add(20 * time.Second); !slices.ContainsFunc(waiting,
		func(r *Rank) bool { return r.Progress().Waiting == n-1 }); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Error("no rank reports that it waits for the missing rank")
			break
		}
	}
	abort.Set(cause)
	wg.Wait()
	for me, err := range errs[:n-1] {
		if !errors.Is(err, transport.ErrAborted) {
			t.Errorf("rank %d: %v", me, fmt.Sprint(err))
		}
	}
}
