//go:build linux && cgo

package nccl

// #cgo CFLAGS: -O2 -Wall
// #cgo LDFLAGS: -ldl -lpthread
// #cgo noescape nccl_async
// #cgo nocallback nccl_async
// #include <stdlib.h>
// #include "nccl.h"
import "C"

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"busbw/collectives/schedule"
	"busbw/reports/stats"
	"busbw/worker/nccl/pyenv"
)

// errNotOnPath is the case of ErrAbsent in which the loader found no file, as opposed to one that it cannot load.
var errNotOnPath = fmt.Errorf("%w", ErrAbsent)

// Open loads the library at path, or searches for it if path is empty, and returns its name and version. The error is
// ErrAbsent, ErrTooOld or an *Error.
func Open(path string) (Library, error) {
	if path != "" {
		if err := load(path); err != nil {
			return Library{}, err
		}
		return describe(path)
	}
	var broken error
	for _, name := range libraries {
		switch err := load(name); {
		case err == nil:
			return describe(name)
		case !errors.Is(err, ErrAbsent):
			return Library{}, err
		case !errors.Is(err, errNotOnPath):
			broken = fmt.Errorf("%w; repair %s, or add the directory of another to LD_LIBRARY_PATH", err, name)
		}
	}
	if broken != nil { // Python's library must not be measured in its place
		return Library{}, broken
	}
	return openFromPython()
}

// openFromPython loads pip's or conda's NCCL.
func openFromPython() (Library, error) {
	paths := pyenv.Libraries()
	if len(paths) == 0 {
		return Library{}, fmt.Errorf("%w: neither %s nor %s is on the library path, in pip or in conda; install NCCL "+
			"(pip install nvidia-nccl-cu12), activate its Python environment, or add its directory to LD_LIBRARY_PATH before the worker starts",
			ErrAbsent, libraries[0], libraries[1])
	}
	if err := load(paths[0]); err != nil {
		return Library{}, fmt.Errorf("load %s: %w", paths[0], err)
	}
	l, err := describe(libraries[0])
	l.PythonPath = paths[0]
	return l, err
}

// describe returns the loaded library, which has this name.
func describe(name string) (Library, error) {
	var v C.int
	err := resultError(name+": query its version", C.nccl_version(&v), nil)
	return Library{Name: name, Version: int(v)}, err
}

func load(library string) error {
	name := C.CString(library)
	defer C.free(unsafe.Pointer(name))
	var why [256]C.char
	switch C.nccl_load(name, &why[0], C.int(len(why))) {
	case 1:
		// dlopen gives only a text. Once it has found a file, that begins with its path, or with a missing dependency.
		text := C.GoString(&why[0])
		if strings.HasPrefix(text, library+": ") {
			return fmt.Errorf("%w: %s", errNotOnPath, text)
		}
		return fmt.Errorf("%w: %s", ErrAbsent, text)
	case 2:
		return fmt.Errorf("%w: %s: %s; busbw needs 2.8 or later", ErrTooOld, library, C.GoString(&why[0]))
	}
	return nil
}

func resultError(what string, r C.nccl_result, c C.ncclComm_t) error {
	if r == C.NCCL_OK {
		return nil
	}
	return &Error{what, int(r), C.GoString(C.nccl_error_text(r)), C.GoString(C.nccl_last_error(c))}
}

// CanReopenLog reports whether the library supports ReopenLog, as it does since 2.24.
func CanReopenLog() bool { return C.nccl_can_reopen_log() != 0 }

// ReopenLog makes NCCL read its NCCL_DEBUG variables again and reopen its log file, which truncates it. No other
// thread may be in a call to NCCL.
func ReopenLog() { C.nccl_reopen_log() }

// NewID creates a communicator's unique id. It starts NCCL's bootstrap in this process, which must live until every
// rank has joined.
func NewID() (id ID, err error) {
	err = resultError("make a unique id", C.nccl_unique_id((*C.char)(unsafe.Pointer(&id[0]))), nil)
	return id, err
}

// Comm is one rank's NCCL communicator. The rank's thread uses it; any thread may abort it.
type Comm struct {
	c       C.ncclComm_t
	rank, n int
	gone    atomic.Bool  // closed or aborted: NCCL has freed c
	mu      sync.Mutex   // keeps c from being freed while asyncError reads it
	calls   atomic.Int32 // between enter and leave
	aborted sync.Once
	begin   func() error // makes the GPU's context current

	hasExchanges bool // the library has functions for alltoall, gather and scatter
}

// enter begins a call that uses c, unless that is gone. leave ends it.
func (k *Comm) enter() bool {
	k.calls.Add(1)
	if k.gone.Load() {
		k.leave()
		return false
	}
	return true
}

func (k *Comm) leave() { k.calls.Add(-1) }

// asyncError returns the communicator's asynchronous result, which may be NCCL_IN_PROGRESS.
func (k *Comm) asyncError(what string) (e C.nccl_result, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.gone.Load() {
		return 0, ErrGone
	}
	err = resultError(what, C.nccl_async(k.c, &e), k.c)
	return e, err
}

// markGone stops further use of c, and reports whether this is the first call.
func (k *Comm) markGone() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !k.gone.Swap(true)
}

// check converts the result of a call during which the communicator may have been aborted.
func (k *Comm) check(what string, r C.nccl_result) error {
	if k.gone.Load() {
		return ErrGone
	}
	return resultError(what, r, k.c)
}

// Join initializes the communicator of one of n ranks. It does so on a new thread, where begin makes the GPU's
// context current, as it does for Abort. If a rank never arrives, Join returns when ctx is done; NCCL's call then
// blocks until the process exits.
func Join(ctx context.Context, n int, id ID, rank int, use Use, begin func() error) (*Comm, error) {
	k := &Comm{rank: rank, n: n, begin: begin, hasExchanges: C.nccl_has_exchanges() != 0}
	what := "join"
	joined := onNewThread(func() error {
		if err := begin(); err != nil {
			return err
		}
		r := C.nccl_init(&k.c, C.int(n), (*C.char)(unsafe.Pointer(&id[0])), C.int(rank),
			C.int(stats.Bit(use.Graphs)), C.int(stats.Bit(use.RingOnly)))
		if r == C.NCCL_IN_PROGRESS {
			return nil
		}
		return resultError(what, r, nil)
	})
	select {
	case err := <-joined:
		if err != nil {
			return nil, err
		}
	case <-ctx.Done():
		return nil, k.timeoutError(ctx, what)
	}
	if err := k.awaitReady(ctx, what); err != nil {
		return nil, errors.Join(err, k.Abort())
	}
	return k, nil
}

func onNewThread(do func() error) <-chan error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread and its context end with the goroutine
		done <- do()
	}()
	return done
}

func (k *Comm) timeoutError(ctx context.Context, what string) error {
	return fmt.Errorf("NCCL: %s: not all %d ranks arrived: %w", what, k.n, context.Cause(ctx))
}

// awaitReady waits until the communicator has no operation in progress.
func (k *Comm) awaitReady(ctx context.Context, what string) error {
	for wait := 50 * time.Microsecond; ; wait = min(2*wait, 5*time.Millisecond) {
		e, err := k.asyncError(what)
		if err != nil {
			return err
		}
		if e != C.NCCL_IN_PROGRESS {
			return k.check(what, e)
		}
		select {
		case <-ctx.Done():
			return k.timeoutError(ctx, what)
		case <-time.After(wait):
		}
	}
}

// Fault returns the communicator's asynchronous error, without blocking.
func (k *Comm) Fault() error {
	e, err := k.asyncError("watch")
	if err != nil {
		return err
	}
	if e == C.NCCL_OK || e == C.NCCL_IN_PROGRESS {
		return nil
	}
	return k.check("asynchronous error", e)
}

// Close destroys the communicator after its work has finished.
func (k *Comm) Close() error {
	if !k.markGone() {
		return ErrGone
	}
	return resultError("leave", C.nccl_destroy(k.c), nil)
}

// stuckAfter is how long Abort waits for a call on another thread. A worker kills its runner after 2 s.
const stuckAfter = time.Second

// Abort destroys the communicator without waiting for other ranks. No thread may be in a call meanwhile (NCCL user
// guide, Fault Tolerance), so it waits for that to return, unless it is stuck: then only the abort ends it. Later
// calls only wait for the first.
func (k *Comm) Abort() (err error) {
	k.aborted.Do(func() {
		if !k.markGone() {
			return
		}
		for end := time.Now().Add(stuckAfter); k.calls.Load() > 0 && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		// NCCL restores the thread's device. Without one that is GPU 0, on which it would create a context (src/group.cc).
		err = <-onNewThread(func() error { return errors.Join(k.begin(), resultError("abort", C.nccl_abort(k.c), nil)) })
	})
	return err
}

// Queue enqueues a collective on a CUstream. If NCCL must connect ranks first, Queue waits for that, or for ctx.
func (k *Comm) Queue(ctx context.Context, c Call, stream unsafe.Pointer) error {
	if !k.enter() {
		return ErrGone
	}
	defer k.leave()
	in, out := unsafe.Pointer(unsafe.SliceData(c.In)), unsafe.Pointer(unsafe.SliceData(c.Out))
	t, o := C.int(dtypes[c.Dtype].id), C.int(redops[c.Redop].id)
	all, block := C.size_t(c.Count), c.Count/int64(k.n)
	b, st := C.size_t(block), C.nccl_stream(stream)
	if block == 0 && (c.Op == schedule.Gather || c.Op == schedule.Scatter) {
		return nil // nccl-tests makes no call either
	}
	isExchange := c.Op == schedule.AllToAll || c.Op == schedule.Gather || c.Op == schedule.Scatter
	if isExchange && !k.hasExchanges {
		return k.queueGroup(ctx, c, block, t, st)
	}
	var r C.nccl_result
	switch c.Op {
	case schedule.AllReduce:
		r = C.nccl_all_reduce(in, out, all, t, o, k.c, st)
	case schedule.Broadcast:
		r = C.nccl_broadcast(in, out, all, t, C.int(c.Root), k.c, st)
	case schedule.Reduce:
		r = C.nccl_reduce(in, out, all, t, o, C.int(c.Root), k.c, st)
	case schedule.AllGather:
		r = C.nccl_all_gather(in, out, b, t, k.c, st)
	case schedule.ReduceScatter:
		r = C.nccl_reduce_scatter(in, out, b, t, o, k.c, st)
	case schedule.AllToAll:
		r = C.nccl_alltoall(in, out, b, t, k.c, st)
	case schedule.Gather:
		r = C.nccl_gather(in, out, b, t, C.int(c.Root), k.c, st)
	case schedule.Scatter:
		r = C.nccl_scatter(in, out, b, t, C.int(c.Root), k.c, st)
	default:
		return k.queueGroup(ctx, c, block, t, st)
	}
	runtime.KeepAlive(k)
	return k.finishCall(ctx, c, r)
}

// StartGroup begins a group on the calling thread. NCCL launches the collectives that follow together, at EndGroup.
func (k *Comm) StartGroup(ctx context.Context, c Call) error {
	return k.finishCall(ctx, c, C.nccl_group(0))
}

// EndGroup launches the group's collectives.
func (k *Comm) EndGroup(ctx context.Context, c Call) error {
	if !k.enter() {
		return ErrGone // the group refers to the freed communicator
	}
	defer k.leave()
	return k.finishCall(ctx, c, C.nccl_group(1))
}

// queueGroup builds an operation from a group of sends and receives.
func (k *Comm) queueGroup(ctx context.Context, c Call, block int64, t C.int, st C.nccl_stream) error {
	if err := k.StartGroup(ctx, c); err != nil {
		return err
	}
	size := block * int64(c.Dtype.Size())
	var first C.nccl_result
	send := func(to int, from []byte, n int64) {
		if r := C.nccl_send(unsafe.Pointer(unsafe.SliceData(from)), C.size_t(n), t, C.int(to), k.c, st); first == 0 {
			first = r
		}
	}
	receive := func(from int, into []byte, n int64) {
		if r := C.nccl_recv(unsafe.Pointer(unsafe.SliceData(into)), C.size_t(n), t, C.int(from), k.c, st); first == 0 {
			first = r
		}
	}
	at := func(b []byte, i int) []byte { return b[int64(i)*size : int64(i+1)*size] }
	switch c.Op {
	case schedule.AllToAll:
		for p := range k.n {
			send(p, at(c.In, p), block)
			receive(p, at(c.Out, p), block)
		}
	case schedule.Gather:
		send(c.Root, c.In, block)
		for p := range k.n {
			if k.rank == c.Root {
				receive(p, at(c.Out, p), block)
			}
		}
	case schedule.Scatter:
		for p := range k.n {
			if k.rank == c.Root {
				send(p, at(c.In, p), block)
			}
		}
		receive(c.Root, c.Out, block)
	case schedule.SendRecv:
		send((k.rank+1)%k.n, c.In, c.Count)
		receive((k.rank+k.n-1)%k.n, c.Out, c.Count)
	}
	if end := C.nccl_group(1); first == 0 || first == C.NCCL_IN_PROGRESS {
		first = end
	}
	return k.finishCall(ctx, c, first)
}

// finishCall returns a call's error, and waits for a non-blocking call that is still in progress.
func (k *Comm) finishCall(ctx context.Context, c Call, r C.nccl_result) error {
	if r == C.NCCL_OK {
		return nil
	}
	what := c.Op.String()
	if r == C.NCCL_IN_PROGRESS {
		return k.awaitReady(ctx, what)
	}
	return k.check(what, r)
}
