package sim

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"busbw/collectives/schedule"
)

// Simulate predicts the time of a schedule for S = bytes, in seconds. A rank receives messages in the order of its
// steps. A Combine starts when its message has arrived, while the port already receives the next one. Empty chunks
// cost nothing.
//
// If the schedule and the fabric are symmetric (Shape.Period), only one rank of each kind is simulated, with the
// same result. Two approximations preserve the symmetry when simulating all ranks would take many steps. Blocks
// that differ by cache-line rounding all count as the largest. And the ranks of one node represent all nodes,
// whatever their position under the leaf switch (see leafModel).
func Simulate(op schedule.Op, s schedule.Schedule, bytes int64, f schedule.Fabric) (float64, error) {
	return SimulateWithin(op, s, bytes, f, math.Inf(1))
}

// ErrSlower is returned by SimulateWithin when the simulated time exceeds the limit.
var ErrSlower = errors.New("the simulated time exceeds the limit")

// SimulateWithin is like Simulate, but returns ErrSlower as soon as a rank's clock passes limit seconds. That is
// cheaper when the caller only looks for the fastest algorithm.
func SimulateWithin(op schedule.Op, s schedule.Schedule, bytes int64, f schedule.Fabric, limit float64) (float64, error) {
	x, err := NewSimulator(op, s, f)
	if err != nil {
		return 0, err
	}
	return x.Within(bytes, f, limit)
}

// posted is a message of a walk.
type posted struct {
	arrival
	number int32
}

// walk simulates a schedule step by step. If record is not nil, it gets every move.
func (m *model) walk(s schedule.Schedule, record func(rank int, v *move)) error {
	var v move
	begin := func(rank int, st schedule.Step, message int32) *messageCost {
		m.resolve(&v, rank, st)
		v.message = message
		if record != nil {
			record(rank, &v)
		}
		return m.costOf(&v)
	}
	w := walker[posted]{s: s, period: m.period}
	w.send = func(rank int, st schedule.Step) (posted, error) {
		p := posted{number: m.messages}
		m.messages++
		if cost := begin(rank, st, p.number); cost.bytes > 0 {
			p.arrival = m.send(rank, &v, cost)
		}
		return p, nil
	}
	w.receive = func(rank int, st schedule.Step, p posted) error {
		if cost := begin(rank, st, p.number); cost.bytes > 0 && m.receive(rank, &v, cost, p.arrival) > m.limit {
			return ErrSlower
		}
		return nil
	}
	if m.walked < len(m.ports) {
		w.keepToOneRail()
	}
	if m.ordered[spine] {
		w.sendTime = func(rank int, st schedule.Step) (float64, bool) {
			v.chunk = int32(fastMod(int(st.Chunk), len(m.kind)))
			return m.sendTime(rank), m.ordered[pathKind(&m.f, rank, int(st.Peer))] && m.costOf(&v).bytes > 0
		}
	}
	return w.run()
}

// seconds returns the latest clock of all ranks.
func (m *model) seconds() (latest float64) {
	for _, p := range m.ports {
		latest = max(latest, p.clock)
	}
	return latest
}

// arrival holds the times, in seconds, at which the first and last byte of a message arrive if the receiver is
// free.
type arrival struct{ first, last float64 }

// port is a rank's state, in seconds. Index 0 is the port within the node, and 1 the port to other nodes.
type port struct {
	clock                 float64 // end of the rank's last step
	sendFree, receiveFree [2]float64
}

// server is a shared resource. It holds the time at which each direction becomes free.
type server struct{ out, in float64 }

// serverGroup holds the servers of one kind and maps each rank to its server.
type serverGroup struct {
	of      []int32
	servers []server
}

func newServerGroup(of []int) serverGroup {
	if of == nil {
		return serverGroup{}
	}
	index, count := denseIDs(of)
	return serverGroup{index, make([]server, count)}
}

// idle returns the same servers, all free.
func (s *serverGroup) idle() serverGroup { return serverGroup{s.of, make([]server, len(s.servers))} }

// shared reports whether any ranks share a server.
func (s *serverGroup) shared() bool { return len(s.servers) < len(s.of) }

func (s *serverGroup) at(rank int) *server { return &s.servers[s.of[rank]] }

// messageCost is the cost of a message of one size.
type messageCost struct {
	bytes    float64
	alpha    [pathKinds]float64 // seconds, by kind of path
	transfer [pathKinds]float64 // seconds from the first byte to the last
	combine  float64
	uplink   float64
}

// model is the state of one simulation.
type model struct {
	f         schedule.Fabric
	limit     float64         // seconds
	period    int             // 0 if all ranks are simulated
	walked    int             // ranks that take steps: one for each port, or only rank 0 if the rails are symmetric
	ordered   [pathKinds]bool // sends on such a path use a shared resource, and so start in order of time
	kinds     []messageCost
	kind      []int32 // index in kinds of chunk c, at c % len(kind)
	ports     []port
	messages  int32 // sent by a walk
	sharedNIC bool
	uplinks   bool       // leaf uplinks are limited
	leafModel *leafModel // nil if leaves are modelled exactly
	nics      serverGroup
	leaves    serverGroup
}

func (x *Simulator) newModel(bytes int64, f schedule.Fabric) *model {
	if f.Spine == nil {
		f.Spine = f.Cross
	}
	op, shape := x.op, x.s.Shape()
	m := &model{
		f:         f,
		period:    x.periodAt(bytes),
		sharedNIC: x.nics.shared(),
		uplinks:   f.UplinkGBps > 0 && f.Leaf != nil,
		nics:      x.nics.idle(),
		leaves:    x.leaves.idle(),
	}
	if x.mixed && m.period > 0 {
		m.leafModel = x.leafModel()
	}
	chunks := shape.Chunks()
	if m.period > 0 || blocksAreEqual(op, shape, bytes) {
		chunks = shape.Pieces // the first block is the largest
	}
	m.kind = make([]int32, chunks)
	known := map[int64]int32{}
	for c := range m.kind {
		_, b := shape.Span(op, c, bytes, 1)
		k, ok := known[b]
		if !ok {
			k = int32(len(m.kinds))
			known[b] = k
			m.kinds = append(m.kinds, m.cost(float64(b)))
		}
		m.kind[c] = k
	}
	m.walked = cmp.Or(m.period, shape.Ranks)
	m.ports = make([]port, m.walked)
	switch {
	case m.period > 0 && x.symmetric():
		m.walked = 1
	case m.sharedNIC || m.uplinks:
		m.ordered[cross], m.ordered[spine] = m.sharedNIC || m.leafModel != nil, true
	}
	return m
}

func (m *model) cost(b float64) messageCost {
	x := messageCost{bytes: b}
	for i, p := range []schedule.Path{m.f.Intra, m.f.Cross, m.f.Spine} {
		if len(p) > 0 {
			c := p.ClassFor(b)
			x.alpha[i], x.transfer[i] = c.Alpha, b/(c.GBps*1e9)
		}
	}
	if m.f.CombineGBps > 0 {
		x.combine = b / (m.f.CombineGBps * 1e9)
	}
	if m.f.UplinkGBps > 0 {
		x.uplink = b / (m.f.UplinkGBps * 1e9)
	}
	return x
}

func (m *model) costOf(v *move) *messageCost { return &m.kinds[m.kind[v.chunk]] }

// resolve sets v to the move of a rank's step.
func (m *model) resolve(v *move, rank int, st schedule.Step) {
	peer := int(st.Peer)
	v.kind, v.path = st.Kind, uint8(pathKind(&m.f, rank, peer))
	v.peer, v.chunk = int32(m.representative(peer)), int32(fastMod(int(st.Chunk), len(m.kind)))
	if m.leafModel != nil && v.kind == schedule.Send && v.path != intra {
		v.leaving = m.leafModel.uplinkShare(rank, peer)
	}
}

// representative returns the simulated rank that is equivalent to r.
func (m *model) representative(r int) int {
	if m.period == 0 {
		return r
	}
	return fastMod(r, m.period)
}

// Steps returns an upper bound on the steps that Simulate would walk. Its running time is proportional: tens of
// millions take seconds.
func Steps(op schedule.Op, s schedule.Schedule, bytes int64, f schedule.Fabric) float64 {
	x, err := NewSimulator(op, s, f)
	if err != nil {
		return 0
	}
	return x.Steps(bytes)
}

// Kinds of path, used as array indices.
const (
	intra = iota
	cross
	spine
	pathKinds
)

// pathKind returns the kind of path between two ranks.
func pathKind(f *schedule.Fabric, a, b int) int {
	switch {
	case f.Node == nil || f.Node[a] == f.Node[b]:
		return intra
	case f.Leaf == nil || f.Leaf[a] == f.Leaf[b]:
		return cross
	}
	return spine
}

func validateFabric(f *schedule.Fabric, ranks int) error {
	for _, x := range []struct {
		what string
		of   []int
	}{{"nodes", f.Node}, {"NICs", f.NIC}, {"leaves", f.Leaf}} {
		if x.of != nil && len(x.of) != ranks {
			return fmt.Errorf("%s are given for %d ranks, expected %d", x.what, len(x.of), ranks)
		}
	}
	paths := []schedule.Path{f.Intra}
	if f.Node != nil {
		paths = append(paths, f.Cross)
	}
	if f.Leaf != nil && f.Spine != nil {
		paths = append(paths, f.Spine)
	}
	for _, p := range paths {
		if len(p) == 0 {
			return errors.New("a path has no latency and bandwidth")
		}
		for _, s := range p {
			if !(s.Alpha >= 0) || !(s.GBps > 0) {
				return fmt.Errorf("invalid path: latency %g s, bandwidth %g GB/s", s.Alpha, s.GBps)
			}
		}
	}
	if !(f.CombineGBps >= 0) || !(f.UplinkGBps >= 0) {
		return fmt.Errorf("invalid rate: reduction %g GB/s, uplinks %g GB/s", f.CombineGBps, f.UplinkGBps)
	}
	return nil
}

// route is the cost of a message between two given ranks, in seconds.
type route struct {
	kind                    int
	alpha, transfer, uplink float64
}

func (m *model) route(rank int, v *move, x *messageCost) route {
	way := int(v.path)
	if m.leafModel == nil || way == intra {
		t := route{kind: way, alpha: x.alpha[way], transfer: x.transfer[way]}
		if way == spine {
			t.uplink = x.uplink
		}
		return t
	}
	leave := float64(v.leaving)
	between := func(of *[pathKinds]float64) float64 { return of[cross] + leave*(of[spine]-of[cross]) }
	return route{cross, between(&x.alpha), between(&x.transfer), leave * m.leafModel.members[rank] * x.uplink}
}

// sendTime returns when a rank can start a send to another node.
func (m *model) sendTime(rank int) float64 {
	p := &m.ports[rank]
	return later(p.clock, p.sendFree[1])
}

// send sends a message that is not empty.
func (m *model) send(rank int, v *move, x *messageCost) arrival {
	p, t := &m.ports[rank], m.route(rank, v, x)
	free := &p.sendFree[min(t.kind, 1)]
	start := later(p.clock, *free)
	if t.kind == intra || !m.sharedNIC && t.uplink == 0 {
		*free = start + t.transfer
		return arrival{start + t.alpha, start + t.alpha + t.transfer}
	}
	// Cut-through: each stage starts when the first byte has arrived and the stage is free, and ends no earlier
	// than the previous stage.
	first, last := start, start
	pass := func(free *float64, takes float64) {
		first = later(first, *free)
		last = later(last, first+takes)
		*free = first + takes
	}
	if m.sharedNIC {
		pass(&m.nics.at(rank).out, t.transfer)
	} else {
		last += t.transfer
	}
	*free = last
	if t.uplink > 0 {
		pass(&m.leaves.at(rank).out, t.uplink)
		pass(&m.leaves.at(int(v.peer)).in, t.uplink)
	}
	if m.sharedNIC {
		pass(&m.nics.at(int(v.peer)).in, t.transfer)
	}
	return arrival{first + t.alpha, last + t.alpha}
}

// receive receives a message that is not empty, and returns the rank's clock.
func (m *model) receive(rank int, v *move, x *messageCost, a arrival) float64 {
	p, way := &m.ports[rank], v.path
	last := a.last
	if way == intra || !m.sharedNIC {
		free := &p.receiveFree[min(way, 1)]
		last = later(last, later(a.first, *free)+x.transfer[way])
		*free = last
	}
	p.clock = later(p.clock, last)
	if v.kind == schedule.Combine {
		p.clock += x.combine
	}
	return p.clock
}
