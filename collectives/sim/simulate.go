package sim

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/collectives/schedule"
)

// Simulate predicts the time of a schedule for S = bytes, in seconds. A rank receives messages in the order of its
// steps. A Combine starts when its message has arrived, while the port already receives the next one. Empty chunks
// cost nothing. Only tests call it, so the fabric must be valid.
func Simulate(op schedule.Op, s schedule.Schedule, bytes int64, f schedule.Fabric) (float64, error) {
	shape := s.Shape()
	if f.Spine == nil {
		f.Spine = f.Cross
	}
	m := &model{f: f, ports: make([]port, shape.Ranks), nics: newServerGroup(f.NIC), leaves: newServerGroup(f.Leaf)}
	routeOf := func(rank int, st schedule.Step) route {
		_, b := shape.Span(op, int(st.Chunk), bytes, 1)
		return m.route(rank, int(st.Peer), float64(b))
	}
	w := walker[arrival]{s: s}
	w.send = func(rank int, st schedule.Step) (arrival, error) {
		return m.send(rank, int(st.Peer), routeOf(rank, st)), nil
	}
	w.receive = func(rank int, st schedule.Step, a arrival) error {
		m.receive(rank, st.Kind, routeOf(rank, st), a)
		return nil
	}
	w.sendTime = func(rank int, st schedule.Step) (float64, bool) {
		p := &m.ports[rank]
		return max(p.clock, p.sendFree[cross]), m.isShared(routeOf(rank, st))
	}
	if err := w.run(); err != nil {
		return 0, fmt.Errorf("simulate %s: %w", op, err)
	}
	return slices.MaxFunc(m.ports, func(a, b port) int { return cmp.Compare(a.clock, b.clock) }).clock, nil
}

// arrival holds the times, in seconds, at which the first and last byte of a message arrive if the receiver is
// free.
type arrival struct{ first, last float64 }

// The ports of a rank, as array indices.
const (
	intra = iota // within its node
	cross        // to other nodes
)

// port is a rank's state, in seconds.
type port struct {
	clock                 float64 // end of the rank's last step
	sendFree, receiveFree [2]float64
}

// server is a shared resource. It holds the time at which each direction becomes free.
type server struct{ out, in float64 }

// serverGroup has the server of each rank. It is nil if the fabric names none.
type serverGroup []*server

func newServerGroup(of []int) (g serverGroup) {
	byID := map[int]*server{}
	for _, id := range of {
		if byID[id] == nil {
			byID[id] = &server{}
		}
		g = append(g, byID[id])
	}
	return g
}

// model is the state of one simulation.
type model struct {
	f            schedule.Fabric
	ports        []port
	nics, leaves serverGroup
}

// route is the cost of a message between two given ranks, in seconds.
type route struct {
	port                    int
	bytes                   float64
	alpha, transfer, uplink float64
}

func (m *model) route(a, b int, bytes float64) route {
	f, t := &m.f, route{port: cross, bytes: bytes}
	path := f.Spine
	switch {
	case f.Node == nil || f.Node[a] == f.Node[b]:
		t.port, path = intra, f.Intra
	case f.Leaf == nil || f.Leaf[a] == f.Leaf[b]:
		path = f.Cross
	case f.UplinkGBps > 0:
		t.uplink = bytes / (f.UplinkGBps * 1e9)
	}
	c := path.ClassFor(bytes)
	t.alpha, t.transfer = c.Alpha, bytes/(c.GBps*1e9)
	return t
}

// isShared reports whether a message uses a resource of several ranks. Such messages start in order of time.
func (m *model) isShared(t route) bool {
	return t.bytes > 0 && t.port == cross && (m.nics != nil || t.uplink > 0)
}

func (m *model) send(rank, peer int, t route) arrival {
	if t.bytes == 0 {
		return arrival{}
	}
	free := &m.ports[rank].sendFree[t.port]
	// Cut-through: each stage starts when the first byte has arrived and the stage is free, and ends no earlier
	// than the previous stage.
	first, last := m.ports[rank].clock, 0.0
	pass := func(free *float64, takes float64) {
		first = max(first, *free)
		last = max(last, first+takes)
		*free = first + takes
	}
	pass(free, t.transfer)
	sharesNIC := t.port == cross && m.nics != nil
	if sharesNIC {
		pass(&m.nics[rank].out, t.transfer)
		*free = last
	}
	if t.uplink > 0 {
		pass(&m.leaves[rank].out, t.uplink)
		pass(&m.leaves[peer].in, t.uplink)
	}
	if sharesNIC {
		pass(&m.nics[peer].in, t.transfer)
	}
	return arrival{first + t.alpha, last + t.alpha}
}

func (m *model) receive(rank int, kind schedule.Kind, t route, a arrival) {
	if t.bytes == 0 {
		return
	}
	p, last := &m.ports[rank], a.last
	if t.port == intra || m.nics == nil {
		free := &p.receiveFree[t.port]
		last = max(last, max(a.first, *free)+t.transfer)
		*free = last
	}
	p.clock = max(p.clock, last)
	if kind == schedule.Combine && m.f.CombineGBps > 0 {
		p.clock += t.bytes / (m.f.CombineGBps * 1e9)
	}
}
