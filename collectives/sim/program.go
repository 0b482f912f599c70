package sim

import (
	"math"
	"slices"
	"sync"

	"busbw/collectives/schedule"
)

// maxProgramSteps bounds the steps of a program, and so its memory (about 130 MB).
const maxProgramSteps = 4_000_000

// A move is a step with all that the placement of the ranks decides.
type move struct {
	message int32   // number of the message
	next    int32   // in a program: index of the rank's next move, or none
	peer    int32   // the simulated rank that represents the peer
	chunk   int32   // index in model.kind
	leaving float32 // of a send: leafModel.uplinkShare
	kind    schedule.Kind
	path    uint8 // kind of path
}

// A program is a schedule whose sends and receives are matched already. Running it has the same result as a walk, at
// any size and with any rates, and is several times faster.
type program struct {
	moves    []move    // in the order of one walk; other runs have a similar order, and so miss the cache less
	first    []int32   // by rank: index of its first move, or none
	arrivals sync.Pool // of *[]arrival by message, which need not be cleared
}

// compile simulates a schedule of the given steps to its end, whatever the limit, and returns its program.
func (m *model) compile(s schedule.Schedule, steps int) (*program, error) {
	p := &program{moves: make([]move, 0, steps), first: slices.Repeat([]int32{none}, m.walked)}
	last := slices.Clone(p.first)
	m.limit = math.Inf(1)
	err := m.walk(s, func(rank int, v *move) {
		at := int32(len(p.moves))
		if last[rank] == none {
			p.first[rank] = at
		} else {
			p.moves[last[rank]].next = at
		}
		last[rank], v.next = at, none
		p.moves = append(p.moves, *v)
	})
	p.arrivals.New = func() any {
		all := make([]arrival, len(p.moves)/2)
		return &all
	}
	return p, err
}

// execution is the state of one run of a program.
type execution struct {
	m        *model
	p        *program
	next     []int32 // by rank: index of its next move
	awaited  []int32 // by rank: 1 + the message that it last waited for
	sent     []bool  // by message
	arrivals []arrival
	ready    []int32 // ranks that have become runnable
	events   eventQueue
}

// run follows the rules of a walker: ranks run until they block, and only then does the earliest pending send start.
func (p *program) run(m *model) error {
	arrivals := p.arrivals.Get().(*[]arrival)
	defer p.arrivals.Put(arrivals)
	x := execution{
		m: m, p: p, arrivals: *arrivals, sent: make([]bool, len(*arrivals)),
		next: slices.Clone(p.first), awaited: make([]int32, len(m.ports)),
	}
	for r := range x.next {
		x.ready = append(x.ready, int32(r))
	}
	var batch []int32
	for len(x.ready) > 0 || len(x.events) > 0 {
		due := len(x.ready) == 0
		if due {
			x.ready = append(x.ready, int32(x.events.pop()))
		}
		batch, x.ready = x.ready, batch[:0]
		for _, rank := range batch {
			if err := x.runRank(int(rank), due); err != nil {
				return err
			}
		}
	}
	return nil
}

// runRank runs a rank until it blocks or finishes. due says that the time of its pending send has come.
func (x *execution) runRank(rank int, due bool) error {
	m, moves := x.m, x.p.moves
	for at := x.next[rank]; at != none; at = moves[at].next {
		v := &moves[at]
		cost := m.costOf(v)
		if v.kind != schedule.Send {
			if !x.sent[v.message] {
				x.next[rank], x.awaited[rank] = at, v.message+1
				return nil
			}
			if cost.bytes > 0 && m.receive(rank, v, cost, x.arrivals[v.message]) > m.limit {
				return ErrSlower
			}
			continue
		}
		if cost.bytes > 0 {
			if m.ordered[v.path] && !due {
				x.next[rank] = at
				x.events.push(m.sendTime(rank), rank)
				return nil
			}
			due = false
			x.arrivals[v.message] = m.send(rank, v, cost)
		}
		x.sent[v.message] = true
		if x.awaited[v.peer] == v.message+1 {
			x.ready = append(x.ready, v.peer)
		}
	}
	return nil
}
