package schedule

// rails is several rings, each of which leaves a node through a different rank. The ring of rail q passes through a
// node from local index q down to q+1 (wrapping around), and leaves there. The next node receives it at index q+1 and
// passes it up to q. Both ends of a hop between nodes thus have the same index, and so are on the same rail.
//
// The pieces take the rings in turn, so all NICs carry equal shares, whereas a plain ring uses one NIC. With an odd
// number of nodes the direction cannot alternate, so the ring enters every node at index q.
type rails struct {
	grid
	ring       ring
	entries    []int // q of each ring
	alternates bool
	blocked    bool // a block belongs to a rank, not to a position on the ring
}

// buildRails returns all-reduce with a ring for every rank of a node, whichever NICs they share.
func buildRails(p Params, s Shape) (Schedule, error) {
	p.Rails = make([]int, p.layout().PerNode)
	for i := range p.Rails {
		p.Rails[i] = i
	}
	return railRingOf(AllReduce)(p, s)
}

func railRingOf(op Op) func(Params, Shape) (Schedule, error) {
	return func(p Params, s Shape) (Schedule, error) {
		g, err := gridOf(p)
		if err != nil {
			return nil, err
		}
		s.Blocks, s.InRounds = p.Ranks, p.Ranks > 1
		r := rails{grid: g, entries: p.Rails, alternates: g.nodes%2 == 0, blocked: op.Blocked()}
		if g.nodes > 1 {
			s.Rails = min(len(p.Rails), s.Pieces)
		}
		if g.inOrder() {
			s.Period = g.perNode
			if r.alternates {
				s.Period *= 2
			}
		}
		r.ring = newRing(op, s)
		return r, nil
	}
}

func (r rails) Shape() Shape { return r.ring.shape }

func (r rails) Len(rank int) int { return r.ring.Len(rank) }

// Step sends all pieces first and then advances them together, hop by hop, so that every NIC is busy from the
// start. A plain ring starts a piece only after the earlier ones have moved on.
func (r rails) Step(rank, i int) Step {
	shape := r.ring.shape
	kind, piece, hop := Send, i, -1
	if i >= shape.Pieces {
		i -= shape.Pieces
		hop = min(i/(2*shape.Pieces), r.ring.hops-1)
		i -= hop * 2 * shape.Pieces
		switch sends := hop < r.ring.hops-1; { // the last hop is not forwarded
		case !sends:
			kind, piece = Recv, i
		case i%2 == 1:
			kind, piece = Send, i/2
		default:
			kind, piece = Recv, i/2
		}
		if kind == Recv && hop < r.ring.combines {
			kind = Combine
		}
	}
	peer, block := r.ring.at(kind, r.permute(int(r.position[rank]), piece, -1), hop)
	if r.blocked {
		block = int(r.members[r.permute(block, piece, 1)])
	}
	return Step{kind, r.members[r.permute(peer, piece, 1)], int32(block*shape.Pieces + piece)}
}

// permute maps a position on the piece's ring to an index of r.members (way = 1), or back (way = -1). Even nodes
// are traversed backwards, and that mapping is its own inverse.
func (r rails) permute(at, piece, way int) int {
	node, index, q := at/r.perNode, at%r.perNode, r.entries[piece%len(r.entries)]
	if r.alternates && node%2 == 1 {
		index += way * (q + 1)
	} else {
		index = q - index
	}
	return node*r.perNode + Mod(index, r.perNode)
}

// everyRail returns the number of pieces that together leave a node once through each rank.
func everyRail(l Layout) int {
	if l.Nodes == 1 {
		return 1
	}
	return l.PerNode
}
