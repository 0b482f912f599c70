// Package waits divides the time of a rank on a GPU by what its thread waited for.
package waits

import "time"

// Kind is what a thread waits for.
type Kind int

const (
	none   Kind = iota
	NIC         // data to arrive from another process, or to leave for it
	Stream      // its GPU
	Peer        // another rank of its process
	kinds
)

// Times is a rank's time in collectives.
type Times struct {
	NIC    time.Duration `json:"nic_ns"`
	Stream time.Duration `json:"stream_ns"`
	Peer   time.Duration `json:"peer_ns"`
	Driver time.Duration `json:"driver_ns"` // the remainder, in which the thread did not wait: mostly driver calls
}

// Add returns the sum of t and u.
func (t Times) Add(u Times) Times {
	return Times{NIC: t.NIC + u.NIC, Stream: t.Stream + u.Stream, Peer: t.Peer + u.Peer, Driver: t.Driver + u.Driver}
}

// Meter sums the waits of one thread between Start and Stop. Within that time, it reads the clock only where a wait
// begins, changes its kind or ends, which adds up to 0.2 µs to an AllReduce of 10 µs (modelled). A nil Meter measures nothing.
type Meter struct {
	now     func() time.Duration
	running bool
	kind    Kind // of the current wait
	since   time.Duration
	sums    [kinds]time.Duration
}

// Reset clears the sums and sets the clock. It must be called before Start.
func (m *Meter) Reset(now func() time.Duration) {
	if m != nil {
		*m = Meter{now: now}
	}
}

// Start begins a period that counts.
func (m *Meter) Start() {
	if m != nil {
		m.running, m.kind, m.since = true, none, m.now()
	}
}

// Stop ends the period at a time that the caller has read from the same clock.
func (m *Meter) Stop(at time.Duration) {
	if m != nil && m.running {
		m.sums[m.kind] += at - m.since
		m.running = false
	}
}

// Wait declares that the thread waits for k from now on. A polling loop may call it in every round.
func (m *Meter) Wait(k Kind) {
	if m != nil && m.running && m.kind != k {
		now := m.now()
		m.sums[m.kind] += now - m.since
		m.kind, m.since = k, now
	}
}

// End ends the current wait, if there is one.
func (m *Meter) End() { m.Wait(none) }

// Times returns the sums since Reset.
func (m *Meter) Times() Times {
	if m == nil {
		return Times{}
	}
	return Times{NIC: m.sums[NIC], Stream: m.sums[Stream], Peer: m.sums[Peer], Driver: m.sums[none]}
}
