package runner

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"busbw/collectives/transport"
)

// pastBarriers plays the other ranks, and records the calls. Its starts lie whole hours in the past, so that a
// time measured from one is known however busy the machine is.
type pastBarriers struct {
	barriers
	hours  []int // the age of each start, in turn
	starts int
	offset float64 // 0: this rank has none
	err    error
	calls  []string
}

func (b *pastBarriers) BarrierFrom(first int) error {
	b.calls = append(b.calls, fmt.Sprint("barrier ", first))
	return b.err
}

func (b *pastBarriers) StartTogether(first int) (start, late time.Duration, err error) {
	b.calls = append(b.calls, fmt.Sprint("start ", first))
	age := time.Duration(b.hours[b.starts%len(b.hours)]) * time.Hour
	b.starts++
	return machineClock() - age, 0, b.err
}

func (b *pastBarriers) ClockOffset(func() float64) (float64, bool, error) {
	b.calls = append(b.calls, "clock")
	return b.offset, b.offset != 0, b.err
}

// serveUntilCleanup returns the child's end of a page whose calls b answers.
func (b *pastBarriers) serveUntilCleanup(t *testing.T) *sharedBarrier {
	s := &sharedBarrier{barrierPage: &barrierPage{}, abort: &transport.Abort{}}
	go func() { s.abort.Set(cmp.Or(s.serve(b), io.EOF)) }()
	t.Cleanup(func() { s.abort.Set(io.EOF) })
	return s
}

func wholeHours(seconds ...float64) (hours []int) {
	for _, s := range seconds {
		hours = append(hours, int(math.Round(s/3600)))
	}
	return hours
}

func TestBarrierPageIsShared(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "page"))
	must(t, err)
	defer f.Close()
	child, err := mapBarrier(f, nil)
	must(t, err)
	parent, err := mapBarrier(f, nil)
	must(t, err)
	advance(&child.asked)
	expectKnown(t, "calls", parent.asked.Load(), 1)
	expectKnown(t, "waiting in a call", parent.waiting(), true)
	advance(&parent.answered)
	expectKnown(t, "waiting after the answer", child.waiting(), false)
}

func TestChildWaitsForTheAgreedStart(t *testing.T) {
	s := &sharedBarrier{barrierPage: &barrierPage{}, abort: &transport.Abort{}}
	go func() {
		if s.await(&s.asked, 0) == nil {
			s.start = machineClock() + 10*time.Millisecond
			advance(&s.answered)
		}
	}()
	start, late, err := s.StartTogether(3)
	if since := machineClock() - start; err != nil || late < 0 || late > since || start-s.start != 20*time.Microsecond {
		t.Errorf("returned %s after a start that is postponed by %s, %s late: %v", since, start-s.start, late, err)
	}
}

func TestFailedBarrierIsNotAnswered(t *testing.T) {
	for _, call := range []barrierCall{callBarrier, callStart, callClockOffset} {
		s := &sharedBarrier{barrierPage: &barrierPage{call: call}, abort: &transport.Abort{}}
		s.asked.Store(1)
		s.abort.Set(io.EOF)
		expectKnown(t, "runner", s.serve(&pastBarriers{hours: []int{1}, err: os.ErrClosed}), os.ErrClosed)
		expectKnown(t, "waiting", s.waiting(), true)
		_, _, startErr := s.StartTogether(0)
		_, _, clockErr := s.ClockOffset(nil)
		expectKnown(t, "child", []error{startErr, clockErr, s.Barrier()}, []error{io.EOF, io.EOF, io.EOF})
		s.call = callEnd
		expectKnown(t, "the last call", s.serve(nil), nil)
		expectKnown(t, "answers", s.answered.Load(), 1)
	}
}
