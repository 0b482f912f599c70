package sim

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/collectives/schedule"
)

// maxInFlight limits the messages in flight during a walk, and so its memory (about 800 MB). A ring of 10 000 ranks
// has about 10 000. Only schedules that start with n² messages exceed the limit, from about 4000 ranks.
const maxInFlight = 1 << 24

// walker executes all ranks of a schedule symbolically, in one goroutine. P is the payload of a message.
//
// Each rank runs until it blocks. A rank can forward only what has arrived, so queues stay as short as with
// round-robin scheduling, in half the time. Payloads do not depend on the order in which ranks run: steps are
// sequential, links are FIFO, and nothing else is shared.
type walker[P any] struct {
	s       schedule.Schedule
	send    func(rank int, st schedule.Step) (P, error)
	receive func(rank int, st schedule.Step, p P) error
	// synchronous selects rendezvous sends: a chunk is overwritten only after all its sends were received.
	synchronous bool
	// sendTime, if not nil, returns the time of a send and whether its order matters. Such sends are executed in
	// order of time.
	sendTime func(rank int, st schedule.Step) (at float64, matters bool)

	n, chunks  int
	ranks      []walkRank
	events     []event // ranks whose next send waits for its time, the earliest first
	ready      []int32 // ring buffer of runnable ranks
	first      int
	waiting    int          // number of entries in ready
	firsts     []firstLinks // by rank; may be nil
	index      pairTable    // (from, to) → link + 1, for links not in firsts
	links      []walkLink
	messages   []walkMessage[P]
	free       int32 // head of the free list in messages
	inFlight   int
	unreceived pairTable // (rank, chunk) → sends not yet received; synchronous only
	completed  int       // ranks that have finished
}

// event is the pending send of a rank, at a time in seconds.
type event struct {
	at   float64
	rank int
}

func (a event) compare(b event) int {
	return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.rank, b.rank))
}

type walkRank struct {
	at, end         int // current step, number of steps
	cached          int // 1 + the index of the cached step
	step            schedule.Step
	queued          bool // is in walker.ready
	due             bool // the pending send's time has come
	blocked         blockReason
	peer            int32 // the peer or chunk that the rank is blocked on
	out, in         int32 // most recently used links
	outPeer, inPeer int32
}

type blockReason uint8

const (
	notBlocked blockReason = iota
	onPeer                 // waiting for a message from the peer
	onChunk                // waiting until a send of the chunk is received
)

type walkLink struct{ from, to, head, tail int32 }

type walkMessage[P any] struct {
	payload     P
	next, chunk int32
}

const none = int32(-1)

// run walks the schedule to its end. An error names the rank and step of the fault: an invalid step, a receive that
// matches a send of another chunk, a deadlock, or a send that is never received.
func (w *walker[P]) run() error {
	shape := w.s.Shape()
	n := shape.Ranks
	w.n, w.chunks = n, shape.Chunks()
	w.ranks, w.ready, w.free = make([]walkRank, n), make([]int32, n), none
	if w.synchronous {
		w.unreceived = newTable(n, w.chunks)
	}
	steps := 0
	for r := range w.ranks {
		w.ranks[r] = walkRank{end: w.s.Len(r), outPeer: none, inPeer: none}
		w.wake(r)
		steps += w.ranks[r].end
	}
	w.indexLinks(steps)
	for w.waiting > 0 || len(w.events) > 0 {
		if err := w.runRank(w.next()); err != nil {
			return err
		}
	}
	if w.completed < n {
		return w.deadlockError()
	}
	for _, l := range w.links {
		if l.head != none {
			return fmt.Errorf("rank %d sends chunk %d to rank %d, which never receives it", l.from, w.messages[l.head].chunk, l.to)
		}
	}
	return nil
}

// next returns a runnable rank or, if there is none, the rank with the earliest pending send.
func (w *walker[P]) next() int {
	if w.waiting == 0 {
		r := w.events[0].rank
		w.events, w.ranks[r].due = w.events[1:], true
		return r
	}
	r := int(w.ready[w.first])
	w.first++
	if w.first == w.n {
		w.first = 0
	}
	w.waiting--
	w.ranks[r].queued = false
	return r
}

func (w *walker[P]) wake(r int) {
	state := &w.ranks[r]
	state.blocked = notBlocked
	if state.queued {
		return
	}
	state.queued = true
	at := w.first + w.waiting
	if at >= len(w.ready) {
		at -= len(w.ready)
	}
	w.ready[at] = int32(r)
	w.waiting++
}

// runRank runs rank r until it blocks or finishes.
func (w *walker[P]) runRank(r int) error {
	state := &w.ranks[r]
	for state.at < state.end {
		st := state.step
		if state.cached <= state.at { // a rank that was blocked reuses its step
			st = w.s.Step(r, state.at)
			state.step, state.cached = st, state.at+1
		}
		switch {
		case st.Kind > schedule.Combine:
			return fmt.Errorf("rank %d step %d: kind %d is not send, recv or combine", r, state.at, st.Kind)
		case st.Peer < 0 || int(st.Peer) >= w.n || int(st.Peer) == r:
			return fmt.Errorf("rank %d step %d: %s chunk %d: peer %d is not another of the %d ranks",
				r, state.at, st.Kind, st.Chunk, st.Peer, w.n)
		case st.Chunk < 0 || int(st.Chunk) >= w.chunks:
			return fmt.Errorf("rank %d step %d: %s chunk %d: there are only %d chunks", r, state.at, st.Kind, st.Chunk, w.chunks)
		}
		if st.Kind == schedule.Send {
			if w.sendTime != nil && !state.due {
				if at, matters := w.sendTime(r, st); matters {
					i, _ := slices.BinarySearchFunc(w.events, event{at, r}, event.compare)
					w.events = slices.Insert(w.events, i, event{at, r})
					return nil
				}
			}
			state.due = false
			if err := w.post(r, st); err != nil {
				return fmt.Errorf("rank %d step %d: send chunk %d to rank %d: %w", r, state.at, st.Chunk, st.Peer, err)
			}
			state.at++
			continue
		}
		if w.synchronous && w.unreceived.get(r, int(st.Chunk)) > 0 {
			state.blocked, state.peer = onChunk, st.Chunk
			return nil
		}
		l := w.incoming(r, st.Peer)
		m := l.head
		if m == none {
			state.blocked, state.peer = onPeer, st.Peer
			return nil
		}
		if c := w.messages[m].chunk; c != st.Chunk {
			return fmt.Errorf("rank %d step %d: %s chunk %d from rank %d matches a send of chunk %d",
				r, state.at, st.Kind, st.Chunk, st.Peer, c)
		}
		if err := w.receive(r, st, w.messages[m].payload); err != nil {
			return fmt.Errorf("rank %d step %d: %s chunk %d from rank %d: %w", r, state.at, st.Kind, st.Chunk, st.Peer, err)
		}
		w.take(l, m)
		state.at++
	}
	w.completed++
	return nil
}

// post queues a message and wakes the receiver if it is waiting for it.
func (w *walker[P]) post(r int, st schedule.Step) error {
	payload, err := w.send(r, st)
	if err != nil {
		return err
	}
	m := w.free
	if m != none {
		w.free = w.messages[m].next
	} else {
		if w.inFlight == maxInFlight {
			return fmt.Errorf("more than %d messages are in flight at once: too many to simulate", maxInFlight)
		}
		m = int32(len(w.messages))
		if len(w.messages) == cap(w.messages) { // append grows large slices by a quarter, and so copies five times as much
			w.messages = slices.Grow(w.messages, len(w.messages))
		}
		w.messages = append(w.messages, walkMessage[P]{})
	}
	w.inFlight++
	w.messages[m] = walkMessage[P]{payload: payload, next: none, chunk: st.Chunk}
	state := &w.ranks[r]
	if state.outPeer != st.Peer {
		state.outPeer, state.out = st.Peer, w.link(r, int(st.Peer))
	}
	l := &w.links[state.out]
	if l.head == none {
		l.head = m
	} else {
		w.messages[l.tail].next = m
	}
	l.tail = m
	if w.synchronous {
		w.unreceived.set(r, int(st.Chunk), w.unreceived.get(r, int(st.Chunk))+1)
	}
	if to := &w.ranks[st.Peer]; to.blocked == onPeer && int(to.peer) == r {
		w.wake(int(st.Peer))
	}
	return nil
}

// take removes message m from the head of the link.
func (w *walker[P]) take(l *walkLink, m int32) {
	chunk := w.messages[m].chunk
	l.head = w.messages[m].next
	w.messages[m].next = w.free
	w.free = m
	w.inFlight--
	if !w.synchronous {
		return
	}
	left := w.unreceived.get(int(l.from), int(chunk)) - 1
	w.unreceived.set(int(l.from), int(chunk), left)
	if left > 0 {
		return
	}
	if from := &w.ranks[l.from]; from.blocked == onChunk && from.peer == chunk {
		w.wake(int(l.from))
	}
}

func (w *walker[P]) incoming(r int, peer int32) *walkLink {
	state := &w.ranks[r]
	if state.inPeer != peer {
		state.inPeer, state.in = peer, w.link(int(peer), r)
	}
	return &w.links[state.in]
}

// firstLinks holds the links to a rank's first 16 peers. Trees and doubling have no more, and a table of all pairs
// would be large and nearly empty.
type firstLinks [16]struct{ to, link int32 } // to is the peer + 1, or 0 if unused

// indexLinks chooses the data structure for looking up links, given the total number of steps.
func (w *walker[P]) indexLinks(steps int) {
	each := steps / w.n
	if each > w.n/4 { // many pairs may communicate
		w.index = newTable(w.n, w.n)
		return
	}
	w.index = sparseTable()
	if each > len(firstLinks{}) { // otherwise most entries would stay unused
		w.firsts = make([]firstLinks, w.n)
	}
}

// link returns the index of the link between two ranks, and creates it on first use.
func (w *walker[P]) link(from, to int) int32 {
	if w.firsts != nil {
		for i := range w.firsts[from] {
			x := &w.firsts[from][i]
			if x.to == 0 {
				x.to, x.link = int32(to+1), w.newLink(from, to)
			}
			if x.to == int32(to+1) {
				return x.link
			}
		}
	}
	l := w.index.get(from, to) - 1
	if l == none {
		l = w.newLink(from, to)
		w.index.set(from, to, l+1)
	}
	return l
}

func (w *walker[P]) newLink(from, to int) int32 {
	w.links = append(w.links, walkLink{int32(from), int32(to), none, none})
	return int32(len(w.links) - 1)
}

// deadlockError describes ranks that wait for each other, or for a rank that has finished.
func (w *walker[P]) deadlockError() error {
	r := 0
	for w.ranks[r].blocked == notBlocked {
		r++
	}
	// Follow the wait-for edges until they reach a finished rank or a cycle.
	for range w.ranks {
		next := w.waitsFor(r)
		if w.ranks[next].blocked == notBlocked {
			break
		}
		r = next
	}
	state, next := w.ranks[r], w.waitsFor(r)
	st := w.s.Step(r, state.at)
	why := fmt.Sprintf("which itself waits at step %d: a deadlock", w.ranks[next].at)
	if w.ranks[next].blocked == notBlocked {
		why = "which has finished"
	}
	if state.blocked == onChunk {
		return fmt.Errorf("rank %d step %d: %s chunk %d waits until rank %d receives the pending send of that chunk, %s",
			r, state.at, st.Kind, st.Chunk, next, why)
	}
	return fmt.Errorf("rank %d step %d: %s chunk %d waits for rank %d, %s", r, state.at, st.Kind, st.Chunk, next, why)
}

func (w *walker[P]) waitsFor(r int) int {
	state := w.ranks[r]
	if state.blocked == onPeer {
		return int(state.peer)
	}
	for _, l := range w.links {
		if int(l.from) != r {
			continue
		}
		for m := l.head; m != none; m = w.messages[m].next {
			if w.messages[m].chunk == state.peer {
				return int(l.to)
			}
		}
	}
	panic("collectives: a rank waits for a send that is not in flight")
}
