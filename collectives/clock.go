package collectives

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"time"
)

// clockPings is the number of round trips per clock comparison. The fastest counts, because it was delayed least.
// NTP's clock filter uses the same number (RFC 5905, section 10).
const clockPings = 8

// ClockOffset returns the seconds to add to this process's clock to get that of the team's first member. now reads
// the local clock. Every member must call it at the same point of its program.
//
// The first members of the processes compare clocks over the barrier's connections, taking half of the fastest
// round trip as the one-way delay (as in NTP, RFC 5905). All other members get 0 and ok = false.
func (r *Rank) ClockOffset(now func() float64) (offset float64, ok bool, err error) {
	leaders := r.team.leaders()
	me := slices.Index(leaders, r.team.Me)
	if me < 0 {
		return 0, false, nil
	}
	first := 0 // distance to the first child in the binomial tree
	if me > 0 {
		first = 1 << bits.Len(uint(me))
		if offset, err = r.queryClock(r.team.Global[leaders[me-first/2]], now); err != nil {
			return 0, false, r.errorIn("compare clocks", err)
		}
	} else {
		first = 1
	}
	for d := first; me+d < len(leaders); d *= 2 {
		if err := r.serveClock(r.team.Global[leaders[me+d]], now, offset); err != nil {
			return 0, false, r.errorIn("compare clocks", err)
		}
	}
	return offset, true, nil
}

// queryClock returns the offset to a peer whose clock is already synchronized.
func (r *Rank) queryClock(peer int, now func() float64) (offset float64, err error) {
	var out, in [8]byte
	best := math.Inf(1)
	for range clockPings {
		t0 := now()
		if err := r.sendAndWait(peer, out[:]); err != nil {
			return 0, err
		}
		if err := r.wire.Recv(peer, in[:]); err != nil {
			return 0, err
		}
		t1 := now()
		if t1-t0 < best {
			best = t1 - t0
			offset = math.Float64frombits(binary.LittleEndian.Uint64(in[:])) - (t0+t1)/2
		}
	}
	return offset, nil
}

// serveClock answers a peer's queryClock.
func (r *Rank) serveClock(peer int, now func() float64, offset float64) error {
	var out, in [8]byte
	for range clockPings {
		if err := r.wire.Recv(peer, in[:]); err != nil {
			return err
		}
		binary.LittleEndian.PutUint64(out[:], math.Float64bits(now()+offset))
		if err := r.sendAndWait(peer, out[:]); err != nil {
			return err
		}
	}
	return nil
}

// sendAndWait sends p and waits until p may be reused.
func (r *Rank) sendAndWait(peer int, p []byte) error {
	r.wire.sent[peer]++
	if err := r.wire.Send(peer, p); err != nil {
		return err
	}
	return r.wire.WaitSent(peer, r.wire.sent[peer])
}

// clockSync is a leader's model of the reference clock, which is that of the team's first rank, on another machine.
// Clocks drift by up to 100 µs per second, so they are compared repeatedly. The first intervals are short, to
// learn the drift.
type clockSync struct {
	enabled  bool
	offset   time.Duration // to the reference clock, at the last comparison
	at       time.Duration // local time of the last comparison
	drift    float64       // growth of the offset, in seconds per second
	interval time.Duration // between comparisons
	next     time.Duration // reference time of the next comparison; 0 means at the next barrier
	last     time.Duration // reference time of the last start
}

const (
	minSyncInterval = 10 * time.Millisecond
	maxSyncInterval = 640 * time.Millisecond
	maxDrift        = 200e-6
)

// syncClocks compares the clocks if that is due. All leaders decide this from the same numbers.
func (r *Rank) syncClocks() error {
	a := &r.clock.sync
	if !a.enabled || a.last < a.next {
		return nil
	}
	offset, _, err := r.ClockOffset(func() float64 { return r.clock.now().Seconds() })
	if err != nil {
		return err
	}
	now, was := r.clock.now(), a.offset
	a.offset = time.Duration(offset * 1e9)
	if a.interval > 0 {
		a.drift = min(max(float64(a.offset-was)/float64(now-a.at), -maxDrift), maxDrift)
	}
	a.at, a.next = now, 0
	a.interval = min(max(2*a.interval, minSyncInterval), maxSyncInterval)
	return nil
}

// offsetAt returns how far the reference clock is ahead at a local time.
func (a *clockSync) offsetAt(at time.Duration) time.Duration {
	return a.offset + time.Duration(a.drift*float64(at-a.at))
}

// noteStart records a start in reference time, and returns it in local time.
func (a *clockSync) noteStart(start time.Duration) time.Duration {
	a.last = start
	if a.next == 0 {
		a.next = start + a.interval
	}
	return start - a.offsetAt(start-a.offset)
}
