package collectives

import "busbw/collectives/schedule"

// prepostedRecv is a receive into memory that no earlier instruction accesses, so its data may arrive as soon as
// the run starts.
type prepostedRecv struct {
	peer int32
	skip uint64 // bytes that the program receives from the peer before this
	at   bufferRef
	size int64
}

const (
	minPrepostBytes    = 32 << 10 // shorter spans are sent before the announcement arrives
	maxPrepostsPerPeer = 8        // links track only a few
	prepostScanLimit   = 1 << 10  // instructions examined; the first spans matter most
)

// findPreposted returns the receives that can be posted at the start of a run. The rank must be alone in its
// process, because other local ranks may access its buffers.
func (p *Program) findPreposted() []prepostedRecv {
	var out []prepostedRecv
	var used []extent
	taken, found := map[int32]uint64{}, map[int32]int{}
	for i := range min(len(p.code), prepostScanLimit) {
		in := &p.code[i]
		switch in.code {
		case opTask:
			t := &p.tasks[in.task]
			for _, s := range p.refs[t.src:t.end] {
				used = append(used, p.extent(s, t.size))
			}
		case opLinkReduce:
			used = append(used, p.extent(in.at, in.size), p.extent(in.a, in.size))
			taken[in.peer] += uint64(in.size)
		case opLinkRecv:
			e := p.extent(in.at, in.size)
			if in.size >= minPrepostBytes && found[in.peer] < maxPrepostsPerPeer && !e.overlapsAny(used) {
				out = append(out, prepostedRecv{in.peer, taken[in.peer], in.at, in.size})
				found[in.peer]++
			}
			used = append(used, e)
			taken[in.peer] += uint64(in.size)
		case opLinkSend, opSendEager:
			used = append(used, p.extent(in.at, in.size))
		}
	}
	return out
}

// extent is a byte range of one buffer.
type extent struct {
	where    schedule.Where
	from, to int64
	all      bool // covers the whole buffer
}

func (p *Program) extent(s bufferRef, n int64) extent {
	e := extent{where: s.where, from: s.off, to: s.off + n}
	if p.c.InPlace && s.where == schedule.In { // In aliases Out, at an offset that depends on the operation
		e.where = schedule.Out
		e.all = p.c.Op.Blocked() && p.c.Op != schedule.AllToAll
	}
	return e
}

func (e extent) overlapsAny(used []extent) bool {
	for _, u := range used {
		if u.where == e.where && (u.all || e.all || u.from < e.to && e.from < u.to) {
			return true
		}
	}
	return false
}

// prepostReceives announces the program's preposted receives to the link.
func (r *Rank) prepostReceives(p *Program) error {
	for i := range p.preposted {
		l := &p.preposted[i]
		if err := r.wire.expecter.Expect(r.team.Global[l.peer], l.skip, r.bytes(l.at, l.size)); err != nil {
			return err
		}
	}
	return nil
}
