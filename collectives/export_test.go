package collectives

import "busbw/collectives/transport"

// NewHubWithOwnCPUs returns a hub that assumes a CPU for each rank.
func NewHubWithOwnCPUs(ranks int) *Hub {
	h := NewHub(ranks, new(transport.Abort))
	h.oversubscribed = false
	return h
}

// UsesFastPath reports whether the program bypasses the interpreter.
func (p *Program) UsesFastPath() bool { return p.usesFastPath() }
