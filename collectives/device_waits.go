package collectives

import "busbw/collectives/waits"

// meterOf returns the meter with which a device times its own waits, or nil. The rank adds its waits for peers.
func meterOf(d Device) *waits.Meter {
	if metered, ok := d.(interface{ Waits() *waits.Meter }); ok {
		return metered.Waits()
	}
	return nil
}

// awaitPeer is awaitProgress within a run on a device, where the wait is timed.
func (r *Rank) awaitPeer(q int32, want uint64) error {
	if r.seen[q] < want && r.shared.ranks[q].progress.Load() < want {
		r.waits.Wait(waits.Peer)
	}
	err := r.awaitProgress(q, want)
	r.waits.End()
	return err
}
