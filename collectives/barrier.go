package collectives

import (
	"fmt"
	"time"

	"busbw/collectives/host"
	"busbw/collectives/schedule"
	"busbw/collectives/transport/tcp"
)

// maxFlatBarrierRanks is the largest number of local ranks for which every rank polls every other in a barrier, so
// that all leave at nearly the same time. With more ranks, or fewer CPUs than ranks, going through one rank is
// cheaper.
const maxFlatBarrierRanks = 4

// Barrier returns when every member has called it. Everything that the members did before is then visible to all.
func (r *Rank) Barrier() error { return r.runBarrier(-1) }

// BarrierFrom is a Barrier that team rank first leaves before the others, if all members are in this process. What
// it sends next then waits neither for a CPU nor for the barrier's release message. MPI's shared-memory barriers do
// the same for rank 0.
func (r *Rank) BarrierFrom(first int) error { return r.runBarrier(first) }

func (r *Rank) runBarrier(first int) error {
	r.run += 2 // keeps the parity, so that consecutive programs still alternate between the two sets of eager slots
	err := r.barrier(first)
	if err != nil {
		err = r.errorIn("barrier", err)
		r.abort.Set(err)
	}
	return err
}

func (r *Rank) barrier(first int) error {
	r.help = false
	if r.clock.starting {
		if err := r.arrive(); err != nil {
			return err
		}
	}
	at := progressAt(r.run, 0)
	r.self.progress.Store(at)
	locals := len(r.shared.ranks)
	switch {
	case locals < len(r.team.Global):
		return r.barrierVia(0, at) // only the first rank of each process has links to the other leaders
	case first >= 0 && first < len(r.shared.localOf):
		return r.barrierVia(r.shared.localOf[first], at)
	case locals <= maxFlatBarrierRanks && !r.hub.oversubscribed:
		err := r.awaitAll(at)
		if r.clock.starting {
			arrived, delay := r.lastArrival()
			r.clock.start = arrived + delay
		}
		return err
	}
	return r.barrierVia(0, at)
}

// awaitAll waits until the progress of all local ranks has reached at.
func (r *Rank) awaitAll(at uint64) error {
	for q := range r.shared.ranks {
		if int32(q) != r.local {
			if err := r.awaitProgress(int32(q), at); err != nil {
				return err
			}
		}
	}
	return nil
}

// barrierVia is a barrier through one local rank. That rank waits for the other local ranks, exchanges tokens with
// the other processes (dissemination, in log2 rounds), and then releases the local ranks.
func (r *Rank) barrierVia(via int32, at uint64) error {
	if r.local != via {
		if err := r.awaitProgress(via, at+1); err != nil {
			return err
		}
		for q := range r.seen { // that rank has seen all others arrive
			r.seen[q] = max(r.seen[q], at)
		}
		if r.clock.starting {
			r.readStart(via)
		}
		return nil
	}
	if err := r.awaitAll(at); err != nil {
		return err
	}
	if err := r.exchangeTokens(); err != nil {
		return err
	}
	r.self.progress.Store(at + 1)
	n := len(r.leaders)
	// This rank may not use its link again soon, and a token queued behind a full socket would be stuck until then.
	for d := 1; d < n; d *= 2 {
		to := r.leaders[(r.leaderIndex+d)%n]
		if err := r.wire.WaitSent(to, r.wire.sent[to]); err != nil {
			return r.errorIn(fmt.Sprintf("send to rank %d", to), err)
		}
	}
	return nil
}

// tokenBytes is the size of a barrier token. It is a cache line, so that the next message is also aligned in the
// kernel's buffers. The kernel copies with rep movsb, which on AMD CPUs drops from 50 to 3 GB/s if the
// destination's page offset is 1 to 31 bytes above the source's. With a one-byte token, an all-reduce of 1 MiB over
// TCP took 730 µs instead of 240.
const tokenBytes = host.CacheLineBytes

// leaderState is a rank's state for barriers between processes. The first member of each process is its leader.
type leaderState struct {
	leaders     []int  // global ranks of all leaders; nil unless this rank is one
	leaderIndex int    // this rank's index in leaders
	tokens      []byte // the receive buffer, then one send buffer per round
	replies     bool   // repliesAfter, for the last program run
	clock       startClock
}

// exchangeTokens runs a dissemination barrier among the leaders. For StartTogether, the tokens also carry the
// latest arrival time.
func (r *Rank) exchangeTokens() (err error) {
	c := &r.clock
	arrived, delay := time.Duration(0), time.Duration(0)
	if c.starting {
		arrived, delay = r.lastArrival()
		arrived += c.sync.offsetAt(arrived)
	}
	replies := c.starting && r.replies
	if replies {
		if arrived, delay, err = r.recvToken(r.leaders[1-r.leaderIndex], arrived, delay); err != nil {
			return err
		}
		now := c.now()
		arrived = max(arrived, now+c.sync.offsetAt(now)) // the peer still learns the start one hop later
	}
	n, token := len(r.leaders), r.tokens
	for d := 1; d < n; d *= 2 {
		to, from := r.leaders[(r.leaderIndex+d)%n], r.leaders[(r.leaderIndex-d+n)%n]
		token = token[tokenBytes:] // the previous token may still be in flight
		encodeToken(token, arrived, delay)
		r.wire.sent[to]++
		if err := r.wire.Send(to, token[:tokenBytes]); err != nil {
			return r.errorIn(fmt.Sprintf("send to rank %d", to), err)
		}
		if !replies {
			if arrived, delay, err = r.recvToken(from, arrived, delay); err != nil {
				return err
			}
		}
		if link, ok := r.wire.Link.(*tcp.Link); ok && c.starting {
			link.AckToken(from)
		}
	}
	if c.starting {
		c.start = c.sync.noteStart(arrived + delay)
		r.self.arrivals[r.self.starts&1].at.Store(uint64(c.start))
	}
	return nil
}

// recvToken receives a token and merges it into the given arrival time and delay.
func (r *Rank) recvToken(from int, arrived, delay time.Duration) (time.Duration, time.Duration, error) {
	in := r.tokens[:tokenBytes]
	if err := r.wire.Recv(from, in); err != nil {
		return 0, 0, r.errorIn(fmt.Sprintf("receive from rank %d", from), err)
	}
	arrived, delay = mergeToken(in, arrived, delay)
	return arrived, delay, nil
}

// repliesAfter reports whether, between runs of the case, this process sends its barrier token only after receiving
// the peer's. It applies to two processes over TCP, and to at most one of them.
//
// Linux acknowledges the second of two small segments immediately, inside the reader's system call. So the sender's
// token must be answered before the timed message follows it.
func (r *Rank) repliesAfter(c *Case) bool {
	if len(r.leaders) != 2 {
		return false
	}
	_, overTCP := r.wire.Link.(*tcp.Link)
	sends := r.team.sameProcess(r.team.Me, c.Root) != (c.Op == schedule.Reduce || c.Op == schedule.Gather) // if both send, either may reply
	return overTCP && !sends
}
