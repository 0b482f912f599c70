package linktest

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
)

// Maker returns fully connected links for ranks 0 … ranks-1, which watch abort. The suite closes them.
type Maker func(t testing.TB, ranks int, abort *transport.Abort) []transport.Link

// Store is a device whose memory holds a rank's buffers.
type Store interface {
	collectives.Device
	Alloc(n int64) ([]byte, error) // n > 0
	Free(span []byte) error
	Put(device, host []byte) error
	Get(host, device []byte) error
}

// Recordings is implemented by a Store whose ranks should record and replay runs. It returns the limit for
// Rank.Replay.
type Recordings interface{ Recordings() int }

// Kit is the configuration under test.
type Kit struct {
	Links Maker // may be nil if all ranks share a process
	// Stores returns a device for each rank. It is called before Links, which may use the devices. nil means host
	// memory.
	Stores func(t testing.TB, ranks int) []Store
}

// Run tests links against the contract of transport.Link, alone and combined with a hub.
func Run(t *testing.T, make Maker) { Kit{Links: make}.Apart(t) }

// RunHub runs the suite on ranks that share a hub.
func RunHub(t *testing.T) { Kit{}.Together(t) }

// Apart runs the suite over links, alone and combined with a hub.
func (k Kit) Apart(t *testing.T) {
	t.Run("apart", func(t *testing.T) { k.testOperations(t, 1, []int{1, 2, 3, 4, 5, 8}) })
	t.Run("beside a hub", func(t *testing.T) { k.testOperations(t, 2, []int{3, 4, 6, 7}) })
	t.Run("rails", func(t *testing.T) { k.Rails(t, 2) })
	t.Run("groups", func(t *testing.T) { k.testGroups(t, 1) })
	t.Run("abort", func(t *testing.T) { k.testAbort(t, 1) })
	t.Run("large", func(t *testing.T) { k.testLarge(t, 1) })
}

// Together runs the suite on ranks of one process.
func (k Kit) Together(t *testing.T) {
	t.Run("operations", func(t *testing.T) { k.testOperations(t, 0, []int{1, 2, 3, 4, 5, 8, 13}) })
	t.Run("groups", func(t *testing.T) { k.testGroups(t, 0) })
	t.Run("abort", func(t *testing.T) { k.testAbort(t, 0) })
	t.Run("large", func(t *testing.T) { k.testLarge(t, 0) })
}

// typesAndOps returns the combinations of type and operator that the cases cycle through. They cover all element
// sizes and operators, and avg, which has an extra step, twice.
func typesAndOps() []collectives.Case {
	return []collectives.Case{
		{Dtype: reduce.Float, Redop: reduce.Sum}, {Dtype: reduce.Float, Redop: reduce.Avg}, {Dtype: reduce.Int8, Redop: reduce.Sum},
		{Dtype: reduce.Double, Redop: reduce.Max}, {Dtype: reduce.Half, Redop: reduce.Avg}, {Dtype: reduce.Int32, Redop: reduce.Prod},
		{Dtype: reduce.BFloat16, Redop: reduce.Sum}, {Dtype: reduce.Uint64, Redop: reduce.Min}, {Dtype: reduce.F8E4M3, Redop: reduce.Sum},
	}
}

// testOperations runs every algorithm of every operation at several sizes. With -short, and above 4 ranks,
// each algorithm gets every third size. The choice rotates with the algorithm and the rank count.
func (k Kit) testOperations(t *testing.T, perNode int, ranks []int) {
	for _, n := range ranks {
		if len(ranks) > 1 && n > 4 && (testing.Short() || k.Stores != nil && n != 8) {
			continue
		}
		if len(ranks) > 1 && k.Stores != nil && testing.Short() && (n < 2 || n > 3) {
			continue // fake devices are slow; one even and one odd count suffice
		}
		t.Run(fmt.Sprintf("n=%d", n), func(t *testing.T) {
			w := k.newWorld(t, n, perNode)
			sampled := len(ranks) > 1 && k.Stores == nil && (testing.Short() || n > 4)
			turn, algorithm := 0, 0
			for _, op := range schedule.Ops() {
				for _, name := range schedule.Algorithms(op) {
					algorithm++
					for i, count := range k.counts(n) {
						if sampled && (i+algorithm+n)%3 != 0 {
							continue
						}
						if op.Blocked() {
							count *= int64(n)
						}
						turn++
						p := schedule.Params{Pieces: 1 + turn%3, Channels: 1 + turn%2}
						if !w.testCase(t, op, name, p, count, turn) {
							return
						}
					}
				}
			}
		})
	}
}

// Rails runs the rings, trees and chains for one NIC and for several, on two nodes whose perNode ranks share a hub.
func (k Kit) Rails(t *testing.T, perNode int) {
	w, turn := k.newWorld(t, 2*perNode, perNode), 0
	for _, rails := range [][]int{allRanks(perNode), {perNode - 1, 0}, {0}} {
		for _, op := range schedule.Ops() {
			for _, name := range schedule.Algorithms(op) {
				p := schedule.Params{Ranks: w.n, Nodes: w.nodes, Pieces: 2*len(rails) + turn%2, Rails: rails}
				if s, err := schedule.New(op, name, p); err != nil || s.Shape().Rails == 0 {
					continue
				}
				turn++
				if !w.testCase(t, op, name, p, int64(w.n*(1024+turn%3)), turn) {
					return
				}
			}
		}
	}
}

// Ranks runs every operation on n ranks of one process.
func (k Kit) Ranks(t *testing.T, n int) { k.testOperations(t, 0, []int{n}) }

// counts returns the sizes to test, in elements. Fake devices are slow, so they get fewer.
func (k Kit) counts(n int) []int64 {
	if k.Stores != nil {
		return []int64{int64(n) - 1, 5003}
	}
	if testing.Short() { // also used in emulated machines
		return []int64{1, 13, 20011}
	}
	return []int64{0, 1, int64(n) - 1, 13, 1009, 60013}
}

// testCase runs one case, out of place and in place, and reports whether the world is still usable.
func (w *world) testCase(t *testing.T, op schedule.Op, name string, p schedule.Params, count int64, turn int) bool {
	t.Helper()
	p.Ranks, p.Root, p.Nodes = w.n, turn%w.n, w.nodes
	s, err := schedule.New(op, name, p)
	if err != nil {
		if errors.Is(err, schedule.ErrUneven) {
			return true
		}
		t.Errorf("%s %s: %v", op, name, err)
		return true
	}
	c := typesAndOps()[turn%len(typesAndOps())]
	c.Op, c.Root, c.Count, c.Schedule = op, p.Root, count, s
	for _, c.InPlace = range []bool{false, true} {
		if c.InPlace && !op.HasInPlace() {
			continue
		}
		if err := w.run(t, c, 2); err != nil {
			t.Errorf("%s %s n=%d count=%d %s %s root=%d pieces=%d in place %t: %v",
				op, name, w.n, count, c.Dtype, c.Redop, p.Root, p.Pieces, c.InPlace, err)
			return w.abort.Err() == nil
		}
	}
	return true
}

// run runs the case several times without barriers in between, and validates every result.
func (w *world) run(t testing.TB, c collectives.Case, times int) error {
	t.Helper()
	global := allRanks(w.n)
	return w.runAll(t, func(me int) error {
		r, err := w.rank(global, me)
		if err != nil {
			return err
		}
		return w.runOn(r, c, w.n, me, me, times)
	})
}

func allRanks(n int) []int {
	g := make([]int, n)
	for i := range g {
		g[i] = i
	}
	return g
}

// RunOn runs a case several times on one rank, whose peers must do the same, and validates every byte of the
// results.
func RunOn(r *collectives.Rank, c collectives.Case, ranks, me, times int) error {
	return runOn(r, c, ranks, me, times, nil)
}

// RunOnStore is RunOn with the buffers on a device.
func RunOnStore(r *collectives.Rank, c collectives.Case, ranks, me, times int, s Store) error {
	return runOn(r, c, ranks, me, times, s)
}

func (w *world) runOn(r *collectives.Rank, c collectives.Case, ranks, me, global, times int) error {
	if w.stores == nil {
		return runOn(r, c, ranks, me, times, nil)
	}
	return runOn(r, c, ranks, me, times, w.stores[global])
}

func runOn(r *collectives.Rank, c collectives.Case, ranks, me, times int, s Store) error {
	if s != nil {
		r.On(s)
	}
	if x, ok := s.(Recordings); ok {
		r.Replay(x.Recordings())
	}
	p, err := r.Compile(c)
	if err != nil {
		return err
	}
	in, out, work := p.Needs()
	m, err := newMemory(c, ranks, me, work, s)
	if err != nil {
		return err
	}
	if int(in) > len(m.in) || int(out) > len(m.out) {
		return fmt.Errorf("rank %d: the program needs %d and %d bytes, the buffers have %d and %d", me, in, out, len(m.in), len(m.out))
	}
	for range times {
		m.fill(c, ranks, me)
		if err := m.toDevice(); err != nil {
			return err
		}
		if err := r.Run(p, collectives.Buffers{In: m.address(m.in), Out: m.address(m.out), Work: m.address(m.work)}); err != nil {
			return err
		}
		if err := m.fromDevice(); err != nil {
			return err
		}
		if err := m.check(c, ranks, me); err != nil {
			return err
		}
	}
	if s != nil && !r.Replaying() { // a replay is not ordered with the copies that runQueued makes on other devices
		if err := m.runQueued(r, p, c, ranks, me); err != nil {
			return fmt.Errorf("queued: %w", err)
		}
	}
	if err := r.Barrier(); err != nil {
		return err
	}
	if err := r.Forget(); err != nil {
		return err
	}
	return m.free()
}

// testGroups runs two teams concurrently on the same hub and links, with barriers.
func (k Kit) testGroups(t *testing.T, perNode int) {
	w := k.newWorld(t, 4, perNode)
	err := w.runAll(t, func(g int) error {
		r, err := w.rank([]int{g % 2, g%2 + 2}, g/2)
		if err != nil {
			return err
		}
		for i := range 20 {
			s, err := schedule.New(schedule.AllReduce, "ring", schedule.Params{Ranks: 2, Pieces: 2})
			if err != nil {
				return err
			}
			c := collectives.Case{Op: schedule.AllReduce, Count: int64(100 + 3000*i*(1+g%2)), Dtype: reduce.Int32, Schedule: s}
			if err := w.runOn(r, c, 2, g/2, g, 1); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// testAbort has one rank fail instead of taking part. All others must give up.
func (k Kit) testAbort(t *testing.T, perNode int) {
	for _, name := range []string{"ring", "tree", "direct"} {
		w := k.newWorld(t, 3, perNode)
		s, err := schedule.New(schedule.AllReduce, name, schedule.Params{Ranks: 3})
		if err != nil {
			t.Fatal(err)
		}
		c := collectives.Case{Op: schedule.AllReduce, Count: 1 << 20, Dtype: reduce.Float, Schedule: s}
		cause := errors.New("rank 2 is gone")
		var since [3]time.Duration
		err = w.runAll(t, func(me int) error {
			r, err := w.rank(allRanks(3), me)
			if err != nil {
				return err
			}
			if me == 2 {
				time.Sleep(300 * time.Millisecond) // long enough for the waiting ranks to start sleeping
				w.abort.Set(cause)
				return nil
			}
			start := time.Now()
			err = w.runOn(r, c, 3, me, me, 1)
			since[me] = time.Since(start)
			if err == nil {
				return fmt.Errorf("rank %d finished without rank 2", me)
			}
			return nil
		})
		if !errors.Is(err, cause) {
			t.Errorf("%s: %v", name, err)
		}
		for me, d := range since {
			if d > 5*time.Second && !testing.Short() { // a busy machine has only stuckTimeout
				t.Errorf("%s: rank %d gave up only after %v", name, me, d)
			}
		}
	}
}

// testLarge sends more than a link can buffer, in both directions at once, whole and in pieces.
func (k Kit) testLarge(t *testing.T, perNode int) {
	w := k.newWorld(t, 2, perNode)
	count := int64(5<<20 + 7)
	if k.Stores != nil || testing.Short() {
		count = 300_007
	}
	for _, name := range []string{"ring", "direct", "halving", "doubling", "oneshot"} {
		for _, pieces := range []int{1, 16} {
			s, err := schedule.New(schedule.AllReduce, name, schedule.Params{Ranks: 2, Pieces: pieces})
			if err != nil {
				t.Fatal(err)
			}
			for _, inPlace := range []bool{false, true} {
				c := collectives.Case{
					Op:       schedule.AllReduce,
					Count:    count,
					Dtype:    reduce.Float,
					Redop:    reduce.Avg,
					Schedule: s,
					InPlace:  inPlace,
				}
				if err := w.run(t, c, 2); err != nil {
					t.Fatalf("%s in %d pieces, in place %t: %v", name, pieces, inPlace, err)
				}
			}
		}
	}
}
