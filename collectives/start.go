package collectives

import (
	"encoding/binary"
	"runtime"
	"time"
	"unsafe"
)

// What ranks leave each other, from the last arrival on, to be told when to start.
const (
	needFirst = time.Microsecond
	needLeast = 100 * time.Nanosecond
	needMost  = 200 * time.Microsecond
	// mostAhead is how far off a start can be that is believed: clocks that were
	// said to be the same may not be.
	mostAhead = 10 * time.Millisecond
)

// coming is what a rank leaves for the others of its process at a barrier with a
// common start; in turn in two places, for some may still read the one before.
type coming struct{ came, need sign } // ns by the clock; of a rank that the barrier goes through, came is then the start

// clock is what a rank agrees by with its team when to start.
type clock struct {
	now      func() time.Duration
	need     time.Duration // from the last arrival until this rank has been told, nine times out of ten
	starting bool          // the barrier is for a common start
	start    time.Duration // that was agreed on last
	apart    apart
}

// KeepTime gives the rank a clock, for StartTogether. All ranks of a machine read
// the same; apart says that the team is on several machines, whose clocks differ.
// All members must say the same.
func (r *Rank) KeepTime(now func() time.Duration, apart bool) {
	r.clock = clock{now: now, need: needFirst}
	r.clock.apart.are = apart && r.leads != nil
}

// StartTogether is a BarrierFrom after which all members go on at one time: so long
// after the last of them has come that all have been told. What is timed from then on
// does not depend on who leaves the barrier first. It returns that time, and by how
// much this rank was told of it too late. A member without a processor is not late:
// waiting for one is part of what it does then.
func (r *Rank) StartTogether(first int) (start, late time.Duration, err error) {
	c := &r.clock
	c.starting = true
	err = r.meetAll(first)
	c.starting = false
	if err != nil {
		return 0, 0, err
	}
	told := c.now()
	if c.start > told+mostAhead {
		c.start = told
	}
	if told > c.start {
		c.need = min(c.need+c.need/4, needMost)
		return c.start, told - c.start, nil
	}
	c.need = max(c.need-c.need/64, needLeast)
	shared := r.hub.crowded || r.hub.Beside && r.wire != nil
	for now := told; now < c.start; now = c.now() {
		reclaim(unsafe.Pointer(&r.self.word)) // the barrier has left it with the others
		switch {                              // others must have the processor to be told
		case !shared || c.start-now <= tcpBusy:
		case r.hub.gosch:
			runtime.Gosched()
		default:
			schedYield()
		}
	}
	return c.start, 0, nil
}

// arrive tells the others of the process that this rank has come, and when.
func (r *Rank) arrive() error {
	if err := r.compareClocks(); err != nil {
		return err
	}
	r.self.starts++
	a := &r.self.comings[r.self.starts&1]
	r.clock.start = r.clock.now()
	a.came.Store(uint64(r.clock.start))
	a.need.Store(uint64(r.clock.need))
	return nil
}

// latest is when the last rank of this process came, and the most that one needs.
func (r *Rank) latest() (came, need time.Duration) {
	for q := range r.meet.cells {
		a := &r.meet.cells[q].comings[r.self.starts&1]
		came, need = max(came, time.Duration(a.came.Load())), max(need, time.Duration(a.need.Load()))
	}
	return came, need
}

// agreed takes the start that the rank of a cell has made known.
func (r *Rank) agreed(q int32) {
	r.clock.start = max(r.clock.start, time.Duration(r.meet.cells[q].comings[r.self.starts&1].came.Load()))
}

// sayWhen puts into a token when the last rank came that its sender knows of, by the
// clock of the team's first rank.
func sayWhen(token []byte, came, need time.Duration) {
	binary.LittleEndian.PutUint64(token, uint64(came))
	binary.LittleEndian.PutUint64(token[8:], uint64(need))
}

// hearWhen is the later of what a token says and what was known.
func hearWhen(token []byte, came, need time.Duration) (time.Duration, time.Duration) {
	return max(came, time.Duration(binary.LittleEndian.Uint64(token))), max(need, min(needMost, time.Duration(binary.LittleEndian.Uint64(token[8:]))))
}

// apart is what the first rank of a process knows of the clock of the team's first
// rank, where that is another machine's. Clocks drift apart by up to 100 µs a second:
// they are compared again and again, at first soon, which tells how fast they drift.
type apart struct {
	are    bool
	offset time.Duration // to that clock, when it was compared
	at     time.Duration // then, by this rank's own
	rate   float64       // how much it grows a second
	every  time.Duration // until the next comparison
	next   time.Duration // start after which it is due, by the first rank's clock; 0: with the next barrier
	last   time.Duration // start, by the same
}

const (
	compareFirst = 10 * time.Millisecond
	compareLast  = 640 * time.Millisecond
	mostDrift    = 200e-6
)

// compareClocks does so where it is due. All first ranks of processes find that out
// from the same numbers.
func (r *Rank) compareClocks() error {
	a := &r.clock.apart
	if !a.are || a.last < a.next {
		return nil
	}
	offset, _, err := r.ClockOffset(func() float64 { return r.clock.now().Seconds() })
	if err != nil {
		return err
	}
	now, was := r.clock.now(), a.offset
	a.offset = time.Duration(offset * 1e9)
	if a.every > 0 {
		a.rate = min(max(float64(a.offset-was)/float64(now-a.at), -mostDrift), mostDrift)
	}
	a.at, a.next = now, 0
	a.every = min(max(2*a.every, compareFirst), compareLast)
	return nil
}

// ahead is how far the first rank's clock is ahead at a time of the own.
func (a *apart) ahead(at time.Duration) time.Duration {
	return a.offset + time.Duration(a.rate*float64(at-a.at))
}

// begin notes a start by the first rank's clock, and returns it by the own.
func (a *apart) begin(start time.Duration) time.Duration {
	if a.last = start; a.next == 0 {
		a.next = start + a.every
	}
	return start - a.ahead(start-a.offset)
}
