package rdma

import "time"

// Preemption says how far the scheduler has spoiled the time of a round. A round ends when a thread sees its last completion,
// and a preempted thread sees it late. The zero value means that the time is the port's.
type Preemption struct {
	Active, Passive bool    // the ends whose threads were late
	MinSeconds      float64 // per message: the port took at least so long
}

// Spoils reports whether the round may have taken much less than its time.
func (p Preemption) Spoils() bool { return p.Active || p.Passive }

// maxUnseenShare of a round counts against the port anyway. It is well below the margins of all limits (our choice).
const maxUnseenShare = 0.01

// sendTime is how long the messages of one end took.
type sendTime struct {
	took   time.Duration
	unseen time.Duration // of took: the thread was preempted, and found no message in flight when it came back
}

// preemptionOf judges a round of count messages. A late thread does not matter if the other direction was seen to take as long.
func preemptionOf(active, passive sendTime, count int) Preemption {
	seen := max(active.took-active.unseen, passive.took-passive.unseen).Seconds()
	isLate := func(end sendTime) bool { return end.took.Seconds() > (1+maxUnseenShare)*seen }
	p := Preemption{Active: isLate(active), Passive: isLate(passive), MinSeconds: seen / float64(count)}
	if !p.Spoils() {
		return Preemption{}
	}
	return p
}
