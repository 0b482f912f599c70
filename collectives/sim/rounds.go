package sim

import (
	"busbw/collectives/schedule"
)

// A lane is the way of one piece through one rank. It is the same in every round of a schedule with Shape.InRounds.
type lane struct {
	from            int32   // the simulated rank that sends the piece
	in, out         uint8   // index of the receiving and the sending port
	receiveTransfer float64 // seconds, as are the others
	alpha, transfer float64 // of the send
}

// canRunRounds reports whether runRounds applies: all rounds cost the same, and the order of the ranks does not
// matter, because they share nothing.
func (m *model) canRunRounds(shape schedule.Shape) bool {
	return shape.InRounds && len(m.kind) == shape.Pieces && !m.sharedNIC && !m.uplinks
}

// runRounds does the arithmetic of send and receive, with the same result as a walker. It looks up peers and costs only
// once, and needs no queues. That matters for rails, whose steps grow with the cube of the ranks in an NVLink domain.
func (m *model) runRounds(s schedule.Schedule) error {
	pieces, ranks := s.Shape().Pieces, len(m.ports)
	lanes := m.lanes(s)
	inFlight := make([][]arrival, pieces) // by piece and sender
	for piece := range pieces {
		inFlight[piece] = make([]arrival, ranks)
		for r := range m.ports {
			inFlight[piece][r] = m.ports[r].forward(&lanes[piece][r])
		}
	}
	next := make([]arrival, ranks)
	for i := pieces; i < s.Len(0); i += 2 * pieces {
		combines := s.Step(0, i).Kind == schedule.Combine
		for piece, arrived := range inFlight {
			cost := &m.kinds[m.kind[piece]]
			if cost.bytes == 0 {
				continue
			}
			combine := 0.0
			if combines {
				combine = cost.combine
			}
			passOn(m.ports, lanes[piece], arrived, next, combine)
			inFlight[piece], next = next, arrived
		}
		if m.seconds() > m.limit {
			return ErrSlower
		}
	}
	return nil
}

// passOn lets every rank receive one piece and forward it. Sends after the last round do not advance a clock.
func passOn(ports []port, lanes []lane, arrived, sent []arrival, combine float64) {
	ports, sent = ports[:len(lanes)], sent[:len(lanes)]
	for r := range lanes {
		p, l := &ports[r], &lanes[r]
		a, free := arrived[l.from], &p.receiveFree[l.in&1]
		last := later(a.last, later(a.first, *free)+l.receiveTransfer)
		*free = last
		p.clock = later(p.clock, last) + combine
		sent[r] = p.forward(l)
	}
}

func (p *port) forward(l *lane) arrival {
	free := &p.sendFree[l.out&1]
	start := later(p.clock, *free)
	*free = start + l.transfer
	return arrival{start + l.alpha, start + l.alpha + l.transfer}
}

// later is max without its handling of NaN, which is slow.
func later(a, b float64) float64 {
	if a > b {
		return a
	}
	return b
}

// lanes returns the lanes by piece and simulated rank.
func (m *model) lanes(s schedule.Schedule) [][]lane {
	pieces := s.Shape().Pieces
	lastRound := s.Len(0) - pieces
	all := make([][]lane, pieces)
	for piece := range all {
		cost := &m.kinds[m.kind[piece]]
		all[piece] = make([]lane, len(m.ports))
		for r := range m.ports {
			var from, to move
			m.resolve(&from, r, s.Step(r, lastRound+piece))
			m.resolve(&to, r, s.Step(r, piece))
			in, out := from.path, m.route(r, &to, cost)
			all[piece][r] = lane{
				from: from.peer, in: min(in, 1), out: uint8(min(out.kind, 1)),
				receiveTransfer: cost.transfer[in], alpha: out.alpha, transfer: out.transfer,
			}
		}
	}
	return all
}
