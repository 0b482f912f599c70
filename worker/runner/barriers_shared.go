package runner

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"busbw/collectives/host"
	"busbw/collectives/transport"
)

// A child has no connections. Its rank's thread in the runner takes part in each barrier for it, so barriers cost the
// same and use the same ports and clocks in both layouts. The two talk through a page of shared memory.

// barriers is what timing and validation need from the other ranks; see collectives.Rank.
type barriers interface {
	Barrier() error
	BarrierFrom(first int) error
	StartTogether(first int) (start, late time.Duration, err error)
	ClockOffset(now func() float64) (offset float64, ok bool, err error)
}

func (k *rank) barriers() barriers {
	if k.parent != nil {
		return k.parent
	}
	return k.exec
}

type barrierCall int32

const (
	callBarrier barrierCall = iota
	callStart
	callClockOffset
	callEnd // the command needs no more barriers
)

// barrierPage holds one call. The child writes its arguments and then asked; the runner its results and then answered.
type barrierPage struct {
	asked, answered atomic.Uint32 // numbers of calls
	call            barrierCall
	first           int
	start           time.Duration
	offset          float64
	hasOffset       bool
}

// A sharedBarrier is either end of a barrierPage.
type sharedBarrier struct {
	*barrierPage
	abort *transport.Abort
	spin  time.Duration // how long a wait polls before it sleeps
}

// How long each end polls, if both have a CPU. Waking a thread takes some 50 µs, which only the child's timing would show.
const (
	childSpin  = time.Hour
	runnerSpin = 10 * time.Millisecond
)

// startLead postpones the agreed start of all ranks alike, so that the children learn it in time.
const startLead = 20 * time.Microsecond

// mapBarrier maps the page for the rest of the process's life.
func mapBarrier(f *os.File, abort *transport.Abort) (*sharedBarrier, error) {
	size := os.Getpagesize()
	truncErr := f.Truncate(int64(size))
	page, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err = errors.Join(truncErr, err); err != nil {
		return nil, fmt.Errorf("shared memory for barriers: %w", err)
	}
	return &sharedBarrier{barrierPage: (*barrierPage)(unsafe.Pointer(&page[0])), abort: abort}, nil
}

// Operations of futex(2), between processes.
const (
	futexWait = 0
	futexWake = 1
)

// advance increments a counter, and wakes the other end.
func advance(counter *atomic.Uint32) {
	counter.Add(1)
	_, _, _ = unix.RawSyscall(unix.SYS_FUTEX, uintptr(unsafe.Pointer(counter)), futexWake, 1)
}

// await returns when a counter is no longer was.
func (s *sharedBarrier) await(counter *atomic.Uint32, was uint32) error {
	limit := unix.NsecToTimespec(int64(abortCheckInterval))
	for until := machineClock() + s.spin; counter.Load() == was; {
		if err := s.abort.Err(); err != nil {
			return err
		}
		if machineClock() < until {
			host.Yield()
			continue
		}
		_, _, _ = unix.Syscall6(unix.SYS_FUTEX, uintptr(unsafe.Pointer(counter)), futexWait, uintptr(was),
			uintptr(unsafe.Pointer(&limit)), 0, 0)
	}
	return nil
}

func (s *sharedBarrier) ask(call barrierCall, first int) error {
	was := s.answered.Load()
	s.call, s.first = call, first
	advance(&s.asked)
	return s.await(&s.answered, was)
}

// waiting reports whether the child is in a call.
func (s *sharedBarrier) waiting() bool { return s.asked.Load() != s.answered.Load() }

func (s *sharedBarrier) Barrier() error { return s.BarrierFrom(-1) }

func (s *sharedBarrier) BarrierFrom(first int) error { return s.ask(callBarrier, first) }

func (s *sharedBarrier) StartTogether(first int) (start, late time.Duration, err error) {
	if err := s.ask(callStart, first); err != nil {
		return 0, 0, err
	}
	start = s.start + startLead
	late = max(0, machineClock()-start)
	for machineClock() < start {
	}
	return start, late, nil
}

// ClockOffset returns the offset of machineClock, which the runner shares.
func (s *sharedBarrier) ClockOffset(func() float64) (offset float64, ok bool, err error) {
	err = s.ask(callClockOffset, -1)
	return s.offset, s.hasOffset, err
}

// serve makes a child's calls among the other ranks, until callEnd.
func (s *sharedBarrier) serve(others barriers) error {
	for {
		err := s.await(&s.asked, s.answered.Load())
		call := s.call
		switch {
		case err != nil:
		case call == callBarrier:
			err = others.BarrierFrom(s.first)
		case call == callStart:
			s.start, _, err = others.StartTogether(s.first)
		case call == callClockOffset:
			s.offset, s.hasOffset, err = others.ClockOffset(func() float64 { return machineClock().Seconds() })
		}
		if err != nil {
			return err
		}
		advance(&s.answered)
		if call == callEnd {
			return nil
		}
	}
}
