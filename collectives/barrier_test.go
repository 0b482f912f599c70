package collectives

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
	"busbw/collectives/transport/tcp"
)

// No rank leaves a barrier before all have arrived, even with far more ranks than CPUs.
func TestBarrier(t *testing.T) {
	for _, n := range []int{1, 2, maxFlatBarrierRanks + 1, 64} {
		var arrived atomic.Int64
		abort := runRanks(t, n, func(r *Rank) error {
			for i := range 30 {
				arrived.Add(1)
				if err := r.Barrier(); err != nil {
					return err
				}
				if c := arrived.Load(); c < int64((i+1)*n) {
					return fmt.Errorf("rank %d left barrier %d when %d of %d had come", r.team.Me, i, c, (i+1)*n)
				}
				if err := r.Barrier(); err != nil {
					return err
				}
			}
			return nil
		})
		if err := abort.Err(); err != nil {
			t.Errorf("n=%d: %v", n, err)
		}
	}
}

// Exactly one of two processes replies, for any root and size. If both did, they would deadlock.
func TestOneProcessReplies(t *testing.T) {
	nodes, began := []int{0, 0, 1}, time.Now()
	const maxSharedSpan = 32 << 10 // package tcp switches connections above this size
	sizes := []int{8, maxSharedSpan + 1, maxSharedSpan, 1 << 20, 8}
	for root := range nodes {
		s := scheduletest.MustNew(t, schedule.Broadcast, "direct", schedule.Params{Ranks: len(nodes), Root: root})
		var starts [3][5]time.Duration
		runOverTCP(t, nodes, s, func(me int, r *Rank) error {
			r.wire.Link.(*tcp.Link).OwnProcessor(true)
			r.KeepTime(func() time.Duration { return time.Since(began) }, false)
			for i, size := range sizes {
				p, err := r.Compile(Case{Op: schedule.Broadcast, Dtype: reduce.Uint8, Root: root, Count: int64(size), Schedule: s})
				if err != nil {
					return err
				}
				b := Buffers{In: bytes.Repeat([]byte{byte(i + 1)}, size), Out: make([]byte, size)}
				if err := r.Run(p, b); err != nil {
					return err
				}
				want := me != 1 && nodes[me] != nodes[root]
				if right := bytes.Equal(b.In, b.Out); !right || r.replies != want {
					return fmt.Errorf("rank %d, root %d, %d B: data valid %t, replies %t", me, root, size, right, r.replies)
				}
				if starts[me][i], _, err = r.StartTogether(root); err != nil {
					return err
				}
			}
			return nil
		})
		if starts[0] != starts[1] || starts[0] != starts[2] {
			t.Errorf("root %d: the ranks start at %v", root, starts)
		}
	}
}

// Ranks of several processes agree on one start time, although their clocks are seconds apart and drift. None
// starts before the last has arrived. This is the protocol over TCP; TestExactStart checks its precision.
func TestStartTogether(t *testing.T) {
	ahead := []time.Duration{0, 0, 5 * time.Second, 5 * time.Second, -3 * time.Second}
	drift := []float64{0, 0, 50e-6, 50e-6, -50e-6}
	nodes := []int{0, 0, 1, 1, 2}
	rounds := 200
	if testing.Short() {
		rounds = 40
	}
	for _, apart := range []bool{false, true} {
		began := time.Now()
		clock := func(r int) func() time.Duration {
			return func() time.Duration {
				at := time.Since(began)
				if apart {
					at += ahead[r] + time.Duration(drift[r]*float64(at))
				}
				return at + 10*time.Second
			}
		}
		arrived, starts := make([][]time.Duration, len(nodes)), make([][]time.Duration, len(nodes))
		runOverTCP(t, nodes, nil, func(r int, k *Rank) error {
			now := clock(r)
			k.KeepTime(now, apart)
			for range rounds {
				c := time.Since(began)
				start, late, err := k.StartTogether(-1)
				if err != nil {
					return err
				}
				if n := now(); n < start || late < 0 {
					t.Errorf("rank %d goes on at %v, late by %v, when the start is %v", r, n, late, start)
				}
				if apart { // convert to the true time
					start = time.Duration(float64(start-ahead[r]-10*time.Second) / (1 + drift[r]))
				} else {
					start -= 10 * time.Second
				}
				arrived[r], starts[r] = append(arrived[r], c), append(starts[r], start)
			}
			return nil
		})
		off := 0
		for i := range starts[0] {
			for r := range nodes {
				apartBy := (starts[r][i] - starts[0][i]).Abs()
				if !apart && apartBy > 0 || apartBy > time.Second {
					t.Fatalf("apart %t, start %d: rank %d at %v, rank 0 at %v", apart, i, r, starts[r][i], starts[0][i])
				}
				if apartBy > 5*time.Millisecond {
					off++
				}
				if !apart && starts[r][i] < arrived[r][i] {
					t.Fatalf("start %d at %v, but rank %d came at %v", i, starts[r][i], r, arrived[r][i])
				}
			}
		}
		if off > rounds && !testing.Short() { // needs an idle machine
			t.Errorf("%d of %d starts differ by more than 5 ms", off, rounds*len(nodes))
		}
	}
}
