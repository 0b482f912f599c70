//go:build linux && cgo

package gpu

// #cgo noescape gpu_launch
// #cgo nocallback gpu_launch
// #cgo noescape gpu_event_elapsed
// #cgo nocallback gpu_event_elapsed
// #include "cuda.h"
import "C"

import (
	"errors"
	"fmt"
	"time"
	"unsafe"
)

// Stream is an in-order queue of device work.
type Stream struct {
	g   *Device
	s   C.CUstream // own, or nil for the default stream
	own C.CUstream

	queued uint64 // kernels, copies and waits so far
}

// Stream creates a non-blocking stream: it does not synchronize with the default stream.
func (g *Device) Stream() (*Stream, error) {
	s := &Stream{g: g}
	if err := g.check("create a stream", C.gpu_stream(g.ctx, &s.own)); err != nil {
		return nil, err
	}
	s.s = s.own
	return s, nil
}

// Close destroys the stream once its work has finished.
func (s *Stream) Close() error {
	return s.g.check("destroy a stream", C.gpu_stream_destroy(s.g.ctx, s.own))
}

// useDefault makes the stream, which must be idle, stand for the device's default stream, or for its own again.
func (s *Stream) useDefault(on bool) {
	s.s = s.own
	if on {
		s.s = nil
	}
}

// Handle returns the CUstream, for other libraries.
func (s *Stream) Handle() unsafe.Pointer { return unsafe.Pointer(s.s) }

// Sync waits for all queued work, and returns asynchronous errors.
func (s *Stream) Sync() error {
	return s.g.check("synchronize a stream", C.gpu_stream_sync(s.g.ctx, s.s))
}

// Done reports whether all queued work has finished.
func (s *Stream) Done() (bool, error) {
	r := C.gpu_stream_query(s.g.ctx, s.s)
	if Code(r) == notReady {
		return false, nil
	}
	return true, s.g.check("synchronize a stream", r)
}

// Event is a point in a stream.
type Event struct {
	g *Device
	e C.CUevent
}

// Event creates an event. Only timed events work with Since.
func (g *Device) Event(timed bool) (*Event, error) {
	e := &Event{g: g}
	flags := C.uint(C.CU_EVENT_DISABLE_TIMING)
	if timed {
		flags = 0
	}
	if err := g.check("create an event", C.gpu_event(g.ctx, &e.e, flags)); err != nil {
		return nil, err
	}
	return e, nil
}

// Close destroys the event.
func (e *Event) Close() error {
	return e.g.check("destroy an event", C.gpu_event_destroy(e.g.ctx, e.e))
}

// Sync returns when the work before the event is done.
func (e *Event) Sync() error { return e.g.check("wait for an event", C.gpu_event_sync(e.g.ctx, e.e)) }

// Done reports whether the work before the event is done, without waiting.
func (e *Event) Done() (bool, error) {
	r := C.gpu_event_query(e.g.ctx, e.e)
	if Code(r) == notReady {
		return false, nil
	}
	return true, e.g.check("query an event", r)
}

// Since returns the time from start to e. Both must be timed and complete.
func (e *Event) Since(start *Event) (time.Duration, error) {
	var ms C.float
	err := e.g.check("time two events", C.gpu_event_elapsed(e.g.ctx, &ms, start.e, e.e))
	return time.Duration(float64(ms) * float64(time.Millisecond)), err
}

// Record records the event after the queued work.
func (s *Stream) Record(e *Event) error {
	return s.g.check("record an event", C.gpu_event_record(s.g.ctx, e.e, s.s))
}

// Wait makes later work wait for the event's latest record. The event may belong to another device.
func (s *Stream) Wait(e *Event) error {
	s.queued++
	return s.g.check("wait for an event", C.gpu_stream_wait(s.g.ctx, s.s, e.e))
}

func address(b []byte) unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(b)) }

var errLength = errors.New("source and destination differ in length")

// CopyIn queues a copy from host memory that AllocHost or C allocated. The source must not change until the copy
// has finished.
func (s *Stream) CopyIn(dst, src []byte) error {
	if len(dst) != len(src) {
		return errLength
	}
	s.queued++
	return s.g.checkCopy("copy in", len(dst), C.gpu_copy_in(s.g.ctx, address(dst), address(src), C.size_t(len(dst)), s.s))
}

// CopyOut is like CopyIn for a copy to host memory.
func (s *Stream) CopyOut(dst, src []byte) error {
	if len(dst) != len(src) {
		return errLength
	}
	s.queued++
	return s.g.checkCopy("copy out", len(dst), C.gpu_copy_out(s.g.ctx, address(dst), address(src), C.size_t(len(dst)), s.s))
}

// Copy queues a copy by the copy engines, within the device or between devices
// with peer access.
func (s *Stream) Copy(dst, src []byte) error {
	if len(dst) != len(src) {
		return errLength
	}
	s.queued++
	return s.g.checkCopy("copy", len(dst), C.gpu_copy(s.g.ctx, address(dst), address(src), C.size_t(len(dst)), s.s))
}

// Set queues a fill of every byte with v.
func (s *Stream) Set(b []byte, v byte) error {
	if len(b) == 0 {
		return nil
	}
	s.queued++
	return s.g.checkCopy("set", len(b), C.gpu_set(s.g.ctx, address(b), C.uchar(v), C.size_t(len(b)), s.s))
}

// Module is a loaded CUDA module.
type Module struct {
	g *Device
	m C.CUmodule
}

// Load compiles PTX text for the device.
func (g *Device) Load(ptx string) (*Module, error) {
	text := C.CString(ptx)
	defer C.free(unsafe.Pointer(text))
	const logBytes = 8192
	log := (*C.char)(C.calloc(1, logBytes)) // C memory, because its address is stored in C memory
	defer C.free(unsafe.Pointer(log))
	m := &Module{g: g}
	if err := g.check("load kernels", C.gpu_module(g.ctx, &m.m, unsafe.Pointer(text), log, logBytes)); err != nil {
		if output := C.GoString(log); output != "" {
			err = fmt.Errorf("%w; compiler output: %s", err, output)
		}
		return nil, err
	}
	return m, nil
}

// Close unloads the code.
func (m *Module) Close() error {
	return m.g.check("unload kernels", C.gpu_module_unload(m.g.ctx, m.m))
}

// Function is a kernel. It takes one parameter, a struct.
type Function struct {
	name      string
	f         C.CUfunction
	maxBlocks int // resident blocks of the whole device
}

// Function looks up a kernel by name.
func (m *Module) Function(name string) (*Function, error) {
	text := C.CString(name)
	defer C.free(unsafe.Pointer(text))
	f := &Function{name: name}
	if err := m.g.check("find kernel "+name, C.gpu_function(m.g.ctx, &f.f, m.m, text)); err != nil {
		return nil, err
	}
	var blocks C.int
	err := m.g.check("query the occupancy of "+name, C.gpu_blocks(m.g.ctx, &blocks, f.f, threads))
	f.maxBlocks = max(1, int(blocks)) * m.g.SMs
	return f, err
}

// Launch queues a kernel. param points to its parameter, which is copied at once and holds no Go pointers.
func (s *Stream) Launch(f *Function, grid, block int, param unsafe.Pointer) error {
	return s.launchRows(f, grid, 1, block, param)
}

// launchRows is Launch with a two-dimensional grid.
func (s *Stream) launchRows(f *Function, grid, rows, block int, param unsafe.Pointer) error {
	s.queued++
	if r := C.gpu_launch(s.g.ctx, f.f, C.uint(grid), C.uint(rows), C.uint(block), s.s, param); r != 0 {
		return s.g.check("launch kernel "+f.name, r)
	}
	return nil
}
