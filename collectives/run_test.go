package collectives

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"busbw/collectives/host"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
	"busbw/collectives/transport"
)

// Fields that different ranks write are on different pairs of cache lines, also across neighbouring control blocks.
func TestControlBlockLayout(t *testing.T) {
	var c controlBlock
	if unsafe.Sizeof(eagerSlot{}) != 64 {
		t.Errorf("an eager slot has %d bytes", unsafe.Sizeof(eagerSlot{}))
	}
	if s := unsafe.Sizeof(c); s%128 != 0 {
		t.Errorf("a control block has %d bytes", s)
	}
	progress, claim, steal, eager := unsafe.Offsetof(c.progress)/128, unsafe.Offsetof(c.claim)/128,
		unsafe.Offsetof(c.steal)/128, unsafe.Offsetof(c.eager)/128
	if progress == 0 || claim <= progress || steal <= claim || eager <= steal || unsafe.Offsetof(c.eagerSent)/128 < eager {
		t.Errorf("progress, claim, steal and eager are on line pairs %d, %d, %d and %d", progress, claim, steal, eager)
	}
	if unsafe.Offsetof(c.eager)%64 != 0 {
		t.Errorf("eager slots start at byte %d of a line", unsafe.Offsetof(c.eager)%64)
	}
}

// A root that never waits must not overwrite an eager slot that a slow reader has not read.
func TestEagerSlotsAreNotOverwritten(t *testing.T) {
	const n, runs = 3, 2000
	abort := runRanks(t, n, func(r *Rank) error {
		p := mustCompile(t, r, Case{Op: schedule.Broadcast, Dtype: reduce.Uint8, Count: 24}, "direct", schedule.Params{})
		if !p.eagerOnly {
			return errors.New("24 bytes do not travel as an eager message")
		}
		in, out := make([]byte, 24), make([]byte, 24)
		for i := range runs {
			for k := range in {
				in[k] = byte(i + k)
			}
			if err := r.Run(p, Buffers{In: in, Out: out}); err != nil {
				return err
			}
			for k := range out {
				if out[k] != byte(i+k) {
					return fmt.Errorf("rank %d run %d: byte %d is of run %d", r.team.Me, i, k, int(out[k])-k)
				}
			}
			if r.team.Me == 2 && i%50 == 0 {
				time.Sleep(100 * time.Microsecond)
			}
		}
		return nil
	})
	if err := abort.Err(); err != nil {
		t.Error(err)
	}
}

// Collectives work with far more ranks than CPUs, and without locked threads.
func TestManyRanks(t *testing.T) {
	n := 64
	if testing.Short() {
		n = 24 // compiling takes n³ steps
	}
	for _, algo := range []string{"ring", "direct", "tree", "oneshot"} {
		abort := runRanks(t, n, func(r *Rank) error {
			c := Case{Op: schedule.AllReduce, Dtype: reduce.Float, Count: 4000}
			p := mustCompile(t, r, c, algo, schedule.Params{})
			in, out := make([]byte, 16000), make([]byte, 16000)
			reduce.Fill(in, c.Dtype, c.Redop, n, r.team.Me, 0)
			if err := r.Run(p, Buffers{In: in, Out: out}); err != nil {
				return err
			}
			if wrong, at := reduce.Check(out, c.Dtype, c.Redop, n, 0); wrong > 0 {
				return fmt.Errorf("rank %d: %d elements wrong, first %d", r.team.Me, wrong, at)
			}
			return nil
		})
		if err := abort.Err(); err != nil {
			t.Errorf("%s: %v", algo, err)
		}
	}
}

// Progress and the error after an abort name the rank that a stuck rank waits for, with and without work stealing.
func TestProgressNamesAwaitedRank(t *testing.T) {
	cause := errors.New("the node of rank 1 is gone")
	for _, stealing := range []bool{false, true} {
		abort := new(transport.Abort)
		hub := NewHub(2, abort)
		hub.oversubscribed = stealing
		_, absentErr := NewRank(Team{Global: ranksTo(2), Me: 1}, hub, nil, abort) // it never runs
		r, err := NewRank(Team{Global: ranksTo(2), Me: 0}, hub, nil, abort)
		if err := errors.Join(absentErr, err); err != nil {
			t.Fatal(err)
		}
		p := mustCompile(t, r, Case{Op: schedule.AllReduce, Dtype: reduce.Float, Count: 1 << 16}, "ring", schedule.Params{})
		go func() {
			deadline := time.Now().Add(20 * time.Second)
			for r.Progress().Waiting != 1 && time.Now().Before(deadline) {
				time.Sleep(time.Millisecond)
			}
			if p := r.Progress(); p.Waiting != 1 || p.Runs != 1 || p.Step < 0 {
				t.Errorf("stealing %t: progress: %+v", stealing, p)
			}
			abort.Set(cause)
		}()
		err = r.Run(p, Buffers{In: make([]byte, 1<<18), Out: make([]byte, 1<<18)})
		if !errors.Is(err, transport.ErrAborted) || !strings.Contains(err.Error(), "rank 0: all_reduce: step") ||
			!strings.Contains(err.Error(), "wait for rank 1") {
			t.Errorf("stealing %t: error: %v", stealing, err)
		}
		if !errors.Is(abort.Err(), cause) {
			t.Errorf("stealing %t: cause: %v", stealing, abort.Err())
		}
	}
}

// Eager messages, fused tasks, shared blocks and barriers do not allocate.
func TestRunAllocatesNothing(t *testing.T) {
	const n, runs = 2, 200
	var before, after runtime.MemStats
	abort := runRanks(t, n, func(r *Rank) error {
		for _, count := range []int64{2, 1 << 10, 1 << 18} {
			p := mustCompile(t, r, Case{Op: schedule.AllReduce, Dtype: reduce.Float, Redop: reduce.Avg, Count: count}, "ring", schedule.Params{Pieces: 2})
			b := Buffers{In: make([]byte, 4*count), Out: make([]byte, 4*count)}
			for i := range runs {
				if err := r.Barrier(); err != nil {
					return err
				}
				if r.team.Me == 0 && i == 10 {
					runtime.ReadMemStats(&before)
				}
				if err := r.Run(p, b); err != nil {
					return err
				}
			}
			if err := r.Barrier(); err != nil {
				return err
			}
			if r.team.Me == 0 {
				runtime.ReadMemStats(&after)
				// The runtime allocates occasionally. An allocating step would show up once per run.
				if d := after.Mallocs - before.Mallocs; d > 20 {
					t.Errorf("%d elements: %d allocations in %d runs", count, d, runs-10)
				}
			}
			if err := r.Barrier(); err != nil { // compiling allocates
				return err
			}
		}
		return nil
	})
	if err := abort.Err(); err != nil {
		t.Error(err)
	}
}

// Run rejects buffers that are too small or overlap, and leaves no peer waiting.
func TestRunRefuses(t *testing.T) {
	mem := make([]byte, 8000)
	for _, x := range []struct {
		b    Buffers
		want string
	}{
		{Buffers{In: mem[:3999], Out: mem[4000:]}, "in holds 3999 bytes, the program needs 4000"},
		{Buffers{In: mem[:4000], Out: mem[4001:]}, "out holds"},
		{Buffers{In: mem[:4000], Out: mem[3000:]}, "overlap"},
	} {
		abort := runRanks(t, 2, func(r *Rank) error {
			p := mustCompile(t, r, Case{Op: schedule.AllReduce, Dtype: reduce.Float, Count: 1000}, "ring", schedule.Params{})
			if r.team.Me == 0 {
				err := r.Run(p, x.b)
				if err == nil || !strings.Contains(err.Error(), x.want) {
					t.Errorf("%v, want %q", err, x.want)
				}
				return err
			}
			if err := r.Run(p, Buffers{In: make([]byte, 4000), Out: make([]byte, 4000)}); !errors.Is(err, transport.ErrAborted) {
				t.Errorf("the other rank: %v", err)
			}
			return nil
		})
		if abort.Err() == nil {
			t.Error("no error")
		}
	}
}

// Each rank copies one slice and receives all of them, even if the size does not divide evenly. No run sees another
// run's data.
func TestSlicedBroadcast(t *testing.T) {
	for _, n := range []int{2, 3, 8} {
		for i, size := range []int{n * host.DefaultL1Bytes / 4, 100_003, 1<<20 + 1} {
			for _, inPlace := range []bool{false, true} {
				root, abort := i%n, new(transport.Abort)
				c := Case{Op: schedule.Broadcast, Dtype: reduce.Uint8, Root: root, Count: int64(size), InPlace: inPlace,
					Schedule: scheduletest.MustNew(t, schedule.Broadcast, "direct", schedule.Params{Ranks: n, Root: root})}
				hub := NewHub(n, abort)
				hub.oversubscribed = false // assume a CPU for each rank
				data := make([]byte, size+splitRuns)
				rand.NewChaCha8([32]byte{}).Read(data)
				var all sync.WaitGroup
				for me := range n {
					all.Go(func() { abort.Set(broadcastSlices(Team{Global: ranksTo(n), Me: me}, hub, c, data)) })
				}
				all.Wait()
				if err := abort.Err(); err != nil {
					t.Errorf("%d ranks, %d bytes, in place %t: %v", n, size, inPlace, err)
				}
			}
		}
	}
}

const splitRuns = 4

func broadcastSlices(team Team, hub *Hub, c Case, data []byte) error {
	r, err := NewRank(team, hub, nil, hub.Abort)
	if err != nil {
		return err
	}
	p, err := r.Compile(c)
	if err != nil {
		return err
	}
	if len(p.tasks) != 1 || p.tasks[0].size > c.Count/int64(len(team.Global))+host.CacheLineBytes {
		return fmt.Errorf("rank %d copies more than its slice:\n%s", team.Me, p)
	}
	out := make([]byte, c.Count+host.CacheLineBytes)
	b := Buffers{Out: out[:c.Count]}
	if c.InPlace {
		b.In = b.Out
	} else if team.Me == c.Root {
		b.In = make([]byte, c.Count)
	}
	for run := range splitRuns {
		want := data[run:][:c.Count]
		if team.Me == c.Root {
			copy(b.In, want)
		}
		if err := r.Run(p, b); err != nil {
			return err
		}
		if !bytes.Equal(b.Out, want) || !bytes.Equal(out[c.Count:], make([]byte, host.CacheLineBytes)) {
			return fmt.Errorf("rank %d, run %d: wrong data", team.Me, run)
		}
	}
	return nil
}

// A traced rank reports its instructions in order, and its result is unchanged.
func TestTrace(t *testing.T) {
	began := time.Now()
	const n, count = 4, 1 << 12
	abort := runRanks(t, n, func(r *Rank) error {
		r.KeepTime(func() time.Duration { return time.Since(began) }, false)
		p := mustCompile(t, r, Case{Op: schedule.AllReduce, Dtype: reduce.Uint8, Redop: reduce.Sum, Count: count}, "ring", schedule.Params{})
		b := Buffers{In: make([]byte, count), Out: make([]byte, count)}
		for i := range b.In {
			b.In[i] = byte(r.team.Me + 1)
		}
		for range 2 { // alternate traced and untraced runs
			events, err := r.Trace(p, b)
			if err != nil {
				return err
			}
			waits, last := 0, time.Duration(0)
			for _, m := range events {
				if m.From < last || m.To < m.From || m.What == "" {
					t.Errorf("rank %d: %+v begins before %v", r.team.Me, m, last)
				}
				last = m.To
				if m.What == "wait for" && m.Peer >= 0 {
					waits++
				}
			}
			if waits == 0 {
				t.Errorf("rank %d waits for nobody: %+v", r.team.Me, events)
			}
			if b.Out[0] != 10 || b.Out[count-1] != 10 {
				t.Errorf("rank %d: sum %d, %d", r.team.Me, b.Out[0], b.Out[count-1])
			}
			clear(b.Out)
			if err := r.Run(p, b); err != nil {
				return err
			}
			if b.Out[0] != 10 {
				t.Errorf("rank %d, untraced: sum %d", r.team.Me, b.Out[0])
			}
		}
		return nil
	})
	if err := abort.Err(); err != nil {
		t.Error(err)
	}
}
