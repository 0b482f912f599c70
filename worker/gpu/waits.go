//go:build linux && cgo

package gpu

import "busbw/collectives/waits"

// Waits returns the meter of the rank's thread. The context, its Link and the executor report their waits to it.
func (c *RankContext) Waits() *waits.Meter { return &c.waits }

// awaited returns what holds up a transfer with a peer. It is the stream if the NIC has to wait for it: a piece is
// not ready to leave, or received pieces pile up. The latest piece is always being read while the next one arrives.
func (l *Link) awaited(p *peer) waits.Kind {
	if len(l.releases.waiting()) > 1 {
		return waits.Stream
	}
	for _, q := range l.sending {
		if q.heldByGPU(&l.gpu.timeline) {
			return waits.Stream
		}
	}
	if p.via == Transport(l.exchange) {
		return waits.Peer
	}
	return waits.NIC
}
