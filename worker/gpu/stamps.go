//go:build linux && cgo

package gpu

import (
	"time"

	"busbw/collectives/waits"
)

// Stamps are timed events in a rank's stream. They time queued work without a wait between its parts.

// ReserveStamps makes room for n stamps: stamp i stays valid until stamp i+n is queued. It invalidates earlier stamps.
func (q *RankContext) ReserveStamps(n int) error {
	for len(q.stamps) < n {
		e, err := q.Device.Event(true)
		if err != nil {
			return err
		}
		q.stamps = append(q.stamps, e)
	}
	return nil
}

func (q *RankContext) stamp(i int) *Event { return q.stamps[i%len(q.stamps)] }

// Stamp queues stamp i.
func (q *RankContext) Stamp(i int) error { return q.s.Record(q.stamp(i)) }

// Reached reports whether the stream has passed stamp i.
func (q *RankContext) Reached(i int) (bool, error) { return q.stamp(i).Done() }

// AwaitStamp returns when the stream has passed stamp i.
func (q *RankContext) AwaitStamp(i int) error {
	q.waits.Wait(waits.Stream)
	defer q.waits.End()
	return q.stamp(i).Sync()
}

// Interval returns the time from stamp i to stamp i+1, which the stream must have passed.
func (q *RankContext) Interval(i int) (time.Duration, error) { return q.stamp(i + 1).Since(q.stamp(i)) }
