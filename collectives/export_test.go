package collectives

// NewRoomyHub is a hub as on a machine with a processor for each rank.
func NewRoomyHub(ranks int) *Hub {
	h := NewHub(ranks, new(Abort))
	h.crowded = false
	return h
}

// RunsBrief says whether the program goes past the interpreter.
func (p *Program) RunsBrief() bool { return p.runsBrief() }
