//go:build linux && cgo

package nccl

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/reports/testkit/hosttest"
	"busbw/worker/gpu"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nccl/nccltest"
)

// onFake runs the calling test in a process that finds both fakes.
func onFake(t *testing.T, env ...string) bool {
	return gputest.OnFake(t, "../gpu", append(env, gputest.Libraries+nccltest.Library(t, "."))...)
}

// world runs do for each rank, on its own thread and GPU.
func world(t *testing.T, n int, do func(k *Comm, seat *gpu.RankContext) error) {
	t.Helper()
	d, err := gpu.Open()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Open(""); err != nil {
		t.Fatal(err)
	}
	id, err := NewID()
	if err != nil {
		t.Fatal(err)
	}
	errs := make([]error, n)
	var all sync.WaitGroup
	for rank := range n {
		all.Go(func() { errs[rank] = play(d, n, id, rank, do) })
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func play(d *gpu.Driver, n int, id ID, rank int, do func(k *Comm, seat *gpu.RankContext) error) error {
	runtime.LockOSThread() // NCCL's groups are per thread
	all, err := d.Devices()
	if err != nil {
		return err
	}
	g, err := d.Device(rank % len(all))
	if err != nil {
		return err
	}
	seat, err := g.NewRankContext()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	k, err := Join(ctx, n, id, rank, Use{}, g.Current)
	if err != nil {
		return err
	}
	if err := do(k, seat); err != nil { // the others must not wait
		return errors.Join(err, k.Abort())
	}
	return k.Close()
}

// Every operation, type and reduction passes the native engine's validation, in place and out of place.
func TestOperations(t *testing.T) {
	if !onFake(t, "FAKECUDA_DEVICES=3") {
		return
	}
	const n, count = 3, 3 * 1024 * 5
	type result struct{ in, out int } // in units of a block
	sizes := map[schedule.Op]result{
		schedule.AllReduce: {3, 3}, schedule.Broadcast: {3, 3}, schedule.Reduce: {3, 3}, schedule.AllGather: {1, 3}, schedule.ReduceScatter: {3, 1},
		schedule.AllToAll: {3, 3}, schedule.Gather: {1, 3}, schedule.Scatter: {3, 1}, schedule.SendRecv: {3, 3},
	}
	for _, op := range schedule.Ops() {
		world(t, n, func(k *Comm, seat *gpu.RankContext) error {
			for _, dtype := range reduce.Dtypes() {
				for _, redop := range reduce.Ops() {
					if !op.Reduces() && redop != reduce.Sum {
						continue
					}
					block := int64(count / n * dtype.Size())
					in, err := seat.Alloc(int64(sizes[op].in) * block)
					if err != nil {
						return err
					}
					out, err := seat.Alloc(int64(sizes[op].out) * block)
					if err != nil {
						return err
					}
					c := Call{Op: op, Dtype: dtype, Redop: redop, Root: 1, Count: count, In: in.Span(0, in.Size()), Out: out.Span(0, out.Size())}
					if err := once(k, seat, c); err != nil {
						return fmt.Errorf("%s %s %s, rank %d: %w", op, dtype, redop, k.rank, err)
					}
					if err := errors.Join(seat.Free(in), seat.Free(out)); err != nil {
						return err
					}
				}
			}
			return nil
		})
	}
}

func once(k *Comm, seat *gpu.RankContext, c Call) error {
	input := reduce.Source(c.Dtype, k.rank, 0, len(c.In))
	if c.Op.Reduces() {
		input = reduce.Input(c.Dtype, c.Redop, k.n, k.rank, 0, len(c.In))
	}
	if err := errors.Join(seat.Set(c.Out, 0xa5), seat.Fill(c.In, input), k.Queue(context.Background(), c, seat.Stream()), seat.Drain()); err != nil {
		return err
	}
	block := c.Count / int64(k.n)
	bytes := block * int64(c.Dtype.Size())
	check := func(out []byte, want []byte) error {
		wrong, first, err := seat.Check(out, want, c.Dtype.Size())
		if err == nil && wrong > 0 {
			err = fmt.Errorf("%d wrong elements, first %d", wrong, first)
		}
		return err
	}
	source := func(out []byte, rank int, from int64) error {
		return check(out, reduce.Source(c.Dtype, rank, from, len(out)))
	}
	switch c.Op {
	case schedule.AllReduce:
		return check(c.Out, reduce.Result(c.Dtype, c.Redop, k.n, 0, len(c.Out)))
	case schedule.Reduce:
		if k.rank != c.Root {
			return nil
		}
		return check(c.Out, reduce.Result(c.Dtype, c.Redop, k.n, 0, len(c.Out)))
	case schedule.ReduceScatter:
		return check(c.Out, reduce.Result(c.Dtype, c.Redop, k.n, int64(k.rank)*block, len(c.Out)))
	case schedule.Broadcast:
		return source(c.Out, c.Root, 0)
	case schedule.Scatter:
		return source(c.Out, c.Root, int64(k.rank)*block)
	case schedule.SendRecv:
		return source(c.Out, (k.rank+k.n-1)%k.n, 0)
	}
	if c.Op == schedule.Gather && k.rank != c.Root {
		return nil
	}
	for i := range k.n {
		from := int64(0)
		if c.Op == schedule.AllToAll {
			from = int64(k.rank) * block
		}
		if err := source(c.Out[int64(i)*bytes:int64(i+1)*bytes], i, from); err != nil {
			return err
		}
	}
	return nil
}

// A wrong bit is found.
func TestWrong(t *testing.T) {
	if !onFake(t, "FAKENCCL_WRONG=all_reduce") {
		return
	}
	world(t, 2, func(k *Comm, seat *gpu.RankContext) error {
		m, err := seat.Alloc(2048)
		if err != nil {
			return err
		}
		err = once(k, seat, Call{Op: schedule.AllReduce, Dtype: reduce.Float, Redop: reduce.Sum, Count: 256, In: m.Span(0, 1024), Out: m.Span(1024, 1024)})
		if err == nil || !strings.Contains(err.Error(), "1 wrong elements, first 0") {
			return fmt.Errorf("a wrong bit gave %v", err)
		}
		return nil
	})
}

// A missing rank ends the wait of the others with an error.
func TestMissingRank(t *testing.T) {
	if !onFake(t, "FAKENCCL_HANG=1") {
		return
	}
	d, err := gpu.Open()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Open(""); err != nil {
		t.Fatal(err)
	}
	id, err := NewID()
	if err != nil {
		t.Fatal(err)
	}
	g, err := d.Device(0)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := Join(ctx, 2, id, 0, Use{}, g.Current); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "not all 2 ranks arrived") {
		t.Error(err)
	}
	id[127] ^= 1
	var e *Error
	if _, err := Join(t.Context(), 2, id, 0, Use{}, g.Current); !errors.As(err, &e) || e.Code != 4 || !strings.Contains(err.Error(), "unique id damaged") {
		t.Error(err)
	}
}

// As in nccl-tests, a call starts no thread, which would take the fake 2 ms. NCCL_COMM_BLOCKING=0 works too.
func TestCallsMakeNoThreads(t *testing.T) {
	for _, blocking := range []string{"1", "0"} {
		t.Run(blocking, func(t *testing.T) {
			var env []string
			if blocking == "0" {
				env = []string{"NCCL_COMM_BLOCKING=0"}
			}
			if !onFake(t, env...) {
				return
			}
			world(t, 1, func(k *Comm, seat *gpu.RankContext) error {
				m, err := seat.Alloc(1024)
				if err != nil {
					return err
				}
				c := Call{Op: schedule.AllReduce, Dtype: reduce.Float, Count: 256, In: m.Span(0, 1024), Out: m.Span(0, 1024)}
				fastest := time.Hour
				for range 50 {
					t0 := time.Now()
					if err := k.Queue(t.Context(), c, seat.Stream()); err != nil {
						return err
					}
					fastest = min(fastest, time.Since(t0))
				}
				if slow := fastest > 2*time.Millisecond; slow != (blocking == "0") {
					return fmt.Errorf("a call takes %s", fastest)
				}
				return seat.Drain()
			})
		})
	}
}

// Two ranks on one GPU are refused with NCCL's own message.
func TestTwoRanksOnOneGPU(t *testing.T) {
	if !onFake(t, "FAKECUDA_DEVICES=1") {
		return
	}
	d, err := gpu.Open()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Open(""); err != nil {
		t.Fatal(err)
	}
	id, err := NewID()
	if err != nil {
		t.Fatal(err)
	}
	var errs [2]error
	var all sync.WaitGroup
	for rank := range errs {
		all.Go(func() {
			errs[rank] = play(d, len(errs), id, rank, func(*Comm, *gpu.RankContext) error { return errors.New("it joined") })
		})
	}
	all.Wait()
	for rank, err := range errs {
		var e *Error
		if !errors.As(err, &e) || e.Code != 5 || !strings.Contains(err.Error(), "Duplicate GPU detected") ||
			strings.Contains(err.Error(), hints[invalidUsage]) {
			t.Errorf("rank %d: %v", rank, err)
		}
	}
}

// A thread without a GPU's context cannot join.
func TestNoContext(t *testing.T) {
	if !onFake(t, gputest.Lenient) {
		return
	}
	if _, err := gpu.Open(); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(""); err != nil {
		t.Fatal(err)
	}
	id, err := NewID()
	if err != nil {
		t.Fatal(err)
	}
	var e *Error
	if _, err := Join(t.Context(), 1, id, 0, Use{}, func() error { return nil }); !errors.As(err, &e) || e.Code != 1 {
		t.Error(err)
	}
}

// Without the library the error says so and what to do.
func TestAbsent(t *testing.T) {
	if !gputest.OnFake(t, "../gpu") {
		return
	}
	hosttest.NeedNoLibrary(t, "nccl", "rccl")
	_, err := Open("")
	if !errors.Is(err, ErrAbsent) || !strings.Contains(err.Error(), "pip install") || len(err.Error()) > 400 { // accept prints that much
		t.Error(err)
	}
}

func TestVersions(t *testing.T) {
	for v, want := range map[int]string{2708: "2.7.8", 20805: "2.8.5", 22304: "2.23.4"} {
		if got := VersionText(v); got != want {
			t.Errorf("%d: %s, want %s", v, got, want)
		}
	}
	if err := Offers(22304, 90, 8, schedule.AllReduce, reduce.F8E4M3, reduce.Sum); err == nil || !strings.Contains(err.Error(), "2.24.0") {
		t.Error(err)
	}
	if err := Offers(20900, 90, 8, schedule.AllReduce, reduce.Float, reduce.Avg); err == nil {
		t.Error("avg before 2.10")
	}
	if err := Offers(22400, 100, 8, schedule.Reduce, reduce.F8E5M2, reduce.Avg); err != nil {
		t.Error(err)
	}
	if err := Offers(22400, 80, 8, schedule.AllReduce, reduce.F8E5M2, reduce.Sum); err == nil || !strings.Contains(err.Error(), "9.0 and later, not 8.0") {
		t.Error(err)
	}
	for _, n := range []int{512, 1000} { // 1/n rounds to 2⁻⁹, the smallest f8e4m3
		if err := Offers(22400, 90, n, schedule.AllReduce, reduce.F8E4M3, reduce.Avg); err != nil {
			t.Error(n, err)
		}
	}
	if err := Offers(22400, 90, 1024, schedule.AllReduce, reduce.F8E4M3, reduce.Avg); err == nil || !strings.Contains(err.Error(), "by 1/1024") {
		t.Error(err)
	}
	for _, op := range []reduce.Op{reduce.Sum, reduce.Max} {
		if err := Offers(22400, 90, 1024, schedule.AllReduce, reduce.F8E4M3, op); err != nil {
			t.Error(op, err)
		}
	}
	if err := Offers(22400, 90, 1<<16, schedule.Reduce, reduce.F8E5M2, reduce.Avg); err != nil {
		t.Error(err)
	}
	if err := Offers(22400, 90, 1<<17, schedule.Reduce, reduce.F8E5M2, reduce.Avg); err == nil {
		t.Error("1/2¹⁷ is not an f8e5m2")
	}
	for _, op := range []schedule.Op{schedule.AllGather, schedule.Broadcast, schedule.AllToAll} {
		if err := Offers(22400, 80, 8, op, reduce.F8E5M2, reduce.Avg); err != nil {
			t.Error(op, err)
		}
	}
}

// An abort does not free the communicator under a call that is about to return.
func TestAbortBesideCalls(t *testing.T) {
	if !onFake(t, "NCCL_COMM_BLOCKING=0") { // a call then takes the fake 2 ms
		return
	}
	d, err := gpu.Open()
	if _, open := Open(""); err != nil || open != nil {
		t.Fatal(err, open)
	}
	for range 5 {
		id, err := NewID()
		err = errors.Join(err, play(d, 1, id, 0, func(k *Comm, seat *gpu.RankContext) error {
			m, err := seat.Alloc(1024)
			c := Call{Op: schedule.SendRecv, Dtype: reduce.Float, Count: 128, In: m.Span(0, 512), Out: m.Span(512, 512)}
			time.AfterFunc(10*time.Millisecond, func() { _ = k.Abort() })
			for err == nil {
				err = k.Queue(t.Context(), c, seat.Stream())
			}
			return err
		}))
		if !errors.Is(err, ErrGone) {
			t.Fatal(err)
		}
	}
}
