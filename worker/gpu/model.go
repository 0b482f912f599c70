//go:build linux && cgo

package gpu

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"busbw/collectives/reduce"
	"busbw/reports/base/textfmt"
)

const (
	modelTinyBytes = 16  // an operation of this size measures only its fixed cost
	modelRounds    = 5   // the median counts
	modelCalls     = 100 // tiny operations per round
	modelBacklog   = 16  // large copies that keep a stream busy while the host queues tiny operations
)

// A modelThread has what one rank would have on its GPU. After an error, its methods do nothing.
type modelThread struct {
	g       *Device
	s       *Stream
	k       *Kernels
	event   *Event
	a, b, c []byte
	undo    []func() error
	err     error
}

// MeasureModel measures the constants of the timing model. Each entry of gpus gets a thread, as a rank would. Copies have
// up to size bytes. With peers, it also measures between two GPUs. It returns what it has measured before an error.
func (d *Driver) MeasureModel(gpus []Info, size int64, peers bool) (constants []ModelConstant, err error) {
	threads := make([]*modelThread, len(gpus))
	for i := range gpus {
		threads[i] = &modelThread{}
		defer func() { err = errors.Join(err, threads[i].close()) }()
		if i > 1 { // only the first two measure bandwidths
			size = modelTinyBytes
		}
		if size = threads[i].open(d, gpus[i].Ordinal, size); threads[i].err != nil {
			return nil, nil // the deferred call returns the error
		}
	}
	add := func(name, how string, value float64) {
		failed := slices.ContainsFunc(threads, func(t *modelThread) bool { return t.err != nil })
		if !failed && value > 0 && !math.IsInf(value, 0) { // otherwise below the clock's resolution
			constants = append(constants, ModelConstant{Name: name, How: how, Value: value})
		}
	}
	first := threads[0]
	first.measureAlone(add)
	if len(threads) > 1 && peers && gpus[1].Ordinal != gpus[0].Ordinal {
		first.measureWith(threads[1], add)
	}
	for _, n := range slices.Compact([]int{1, len(threads)}) {
		how := textfmt.Count(n, "thread")
		add("CALL_LAUNCH_NS", how, callNanoseconds(threads[:n], (*modelThread).tinyKernel))
		add("CALL_EVENT_NS", how, callNanoseconds(threads[:n], (*modelThread).recordEvent))
		add("CALL_QUERY_NS", how, callNanoseconds(threads[:n], (*modelThread).queryEvent))
	}
	return constants, nil
}

// acquire creates a resource that the thread frees at its end.
func acquire[T any](t *modelThread, create func() (T, error), free func(T) error) (resource T) {
	if t.err == nil {
		resource, t.err = create()
	}
	if t.err == nil {
		t.undo = append(t.undo, func() error { return free(resource) })
	}
	return resource
}

// open creates the thread's resources, and returns the size of its buffers: at most size.
func (t *modelThread) open(d *Driver, ordinal int, size int64) int64 {
	t.g = acquire(t, func() (*Device, error) { return d.Device(ordinal) }, (*Device).Close)
	t.k = acquire(t, t.g.Kernels, (*Kernels).Close)
	t.s = acquire(t, t.g.Stream, (*Stream).Close)
	t.event = t.newEvent(false)
	t.do(func() error {
		free, err := t.g.FreeMemory()
		size = max(modelTinyBytes, min(size, free/64&^4095))
		return err
	})
	for _, buffer := range []*[]byte{&t.a, &t.b, &t.c} {
		*buffer = acquire(t, func() (*Memory, error) { return t.g.Alloc(size) }, (*Memory).Free).Span(0, size)
		t.do(func() error { return errors.Join(t.s.Set(*buffer, 1), t.s.Sync()) })
	}
	return size
}

func (t *modelThread) newEvent(timed bool) *Event {
	return acquire(t, func() (*Event, error) { return t.g.Event(timed) }, (*Event).Close)
}

func (t *modelThread) do(f func() error) {
	if t.err == nil {
		t.err = f()
	}
}

func (t *modelThread) close() error {
	if t.s != nil {
		t.err = cmp.Or(t.err, t.s.Sync()) // after an error, work may still be queued
	}
	for _, free := range slices.Backward(t.undo) {
		t.err = cmp.Or(t.err, free())
	}
	return t.err
}

// sum returns a function that queues c = a + second. The pointers are made once, so that its time is that of the launch.
func (t *modelThread) sum(second []byte) func() error {
	dst, src := []unsafe.Pointer{address(t.c)}, []unsafe.Pointer{address(t.a), address(second)}
	return func() error { return t.k.Combine(t.s, reduce.Float, reduce.Sum, dst, src, int64(len(second)), 0) }
}

func (t *modelThread) tinyKernel() func() error { return t.sum(t.b[:modelTinyBytes]) }

func (t *modelThread) recordEvent() func() error { return func() error { return t.s.Record(t.event) } }

func (t *modelThread) queryEvent() func() error {
	return func() error {
		_, err := t.event.Done()
		return err
	}
}

// measureAlone measures the constants of one GPU.
func (t *modelThread) measureAlone(add func(name, how string, value float64)) {
	size := int64(len(t.a))
	pinned := acquire(t, func() (*Memory, error) { return t.g.AllocHost(size) }, (*Memory).Free).Span(0, size)
	other := modelThread{k: t.k, s: acquire(t, t.g.Stream, (*Stream).Close), event: t.newEvent(false), a: t.a, b: t.b, c: t.c}
	rate := func(queue func() error) float64 { return float64(size) / t.gpuNanoseconds(1, 1, queue) }
	of := textfmt.Size(size)
	add("HBM_GBPS", "sum of "+of+", reads plus writes", 3*rate(t.sum(t.b)))
	add("PCIE_GBPS", of+" to the GPU", rate(func() error { return t.s.CopyIn(t.a, pinned) }))
	add("PCIE_GBPS", of+" from the GPU", rate(func() error { return t.s.CopyOut(pinned, t.a) }))
	data := slices.Repeat([]byte{1}, int(size))
	add("MEMCPY_GBPS", of+" on one thread", float64(size)/medianOfRounds(func() float64 {
		began := time.Now()
		copy(pinned, data)
		return float64(time.Since(began))
	}))
	tinyCopy := func() error { return t.s.Copy(t.b[:modelTinyBytes], t.a[:modelTinyBytes]) }
	add("KERNEL_NS", "queued", t.gpuNanoseconds(modelBacklog, modelCalls, t.tinyKernel()))
	add("COPY_NS", "queued", t.gpuNanoseconds(modelBacklog, modelCalls, tinyCopy))
	add("SIGNAL_NS", "within a GPU, plus KERNEL_NS", t.signalNanoseconds(&other))
}

// measureWith measures the constants between two GPUs.
func (t *modelThread) measureWith(peer *modelThread, add func(name, how string, value float64)) {
	add("SIGNAL_NS", "between GPUs, plus KERNEL_NS", t.signalNanoseconds(peer))
	accessible := false
	t.do(func() (err error) {
		if accessible, _, err = t.g.CanAccess(peer.g); accessible {
			err = t.g.EnablePeer(peer.g)
		}
		return err
	})
	if accessible {
		how := fmt.Sprintf("a kernel reads %s from GPU %d, over NVLink or PCIe", textfmt.Size(int64(len(peer.b))), peer.g.Ordinal)
		add("NVLINK_GBPS", how, float64(len(peer.b))/t.gpuNanoseconds(1, 1, t.sum(peer.b)))
	}
}

// signalNanoseconds returns the time from a kernel to the next, if that is in another stream and waits for an event.
// Without the kernels the driver would drop the waits: an H200 then took 6 ns.
func (t *modelThread) signalNanoseconds(other *modelThread) float64 {
	defer t.do(func() error { return other.s.Sync() })
	here, there := t.tinyKernel(), other.tinyKernel()
	return t.gpuNanoseconds(modelBacklog, modelCalls, func() error {
		return cmp.Or(here(), t.s.Record(t.event), other.s.Wait(t.event), there(), other.s.Record(other.event), t.s.Wait(other.event))
	}) / 2
}

// gpuNanoseconds returns the GPU's time for one of count operations. They follow a backlog of large copies: on an idle
// stream they would run at the rate at which the host queues them.
func (t *modelThread) gpuNanoseconds(backlog, count int, queue func() error) float64 {
	from, to := t.newEvent(true), t.newEvent(true)
	return medianOfRounds(func() float64 {
		for range backlog {
			t.do(func() error { return t.s.Copy(t.b, t.a) })
		}
		t.do(func() error { return t.s.Record(from) })
		for range count {
			t.do(queue)
		}
		var elapsed time.Duration
		t.do(func() error { return cmp.Or(t.s.Record(to), t.s.Sync()) })
		t.do(func() (err error) {
			elapsed, err = to.Since(from)
			return err
		})
		return float64(elapsed) / float64(count)
	})
}

// callNanoseconds returns a thread's mean time for a driver call, including cgo, while all threads make such calls.
func callNanoseconds(threads []*modelThread, prepare func(*modelThread) func() error) float64 {
	return medianOfRounds(func() float64 {
		var arrived, total atomic.Int64
		var all sync.WaitGroup
		for _, t := range threads {
			all.Go(func() {
				runtime.LockOSThread()
				defer runtime.UnlockOSThread()
				call, work := prepare(t), t.tinyKernel()
				t.do(call) // the first call on a thread is slower
				for arrived.Add(1); arrived.Load() < int64(len(threads)); {
					runtime.Gosched()
				}
				for range modelCalls {
					t.do(work) // an event costs almost nothing unless it follows new work
					began := time.Now()
					t.do(call)
					total.Add(int64(time.Since(began)))
				}
				t.do(t.s.Sync)
			})
		}
		all.Wait()
		return float64(total.Load()) / float64(modelCalls*len(threads))
	})
}

func medianOfRounds(round func() float64) float64 {
	var all [modelRounds]float64
	for i := range all {
		all[i] = round()
	}
	slices.Sort(all[:])
	return all[modelRounds/2]
}
