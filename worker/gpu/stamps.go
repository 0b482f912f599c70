//go:build linux && cgo

package gpu

import (
	"time"

	"busbw/collectives/waits"
)

// Stamps are timed events in a rank's stream. They time queued work without a wait between its parts.

// ReserveStamps makes room for n stamps: stamp i stays valid until stamp i+n is queued. It invalidates earlier stamps.
func (c *RankContext) ReserveStamps(n int) error {
	for len(c.stamps) < n {
		e, err := c.Device.Event(true)
		if err != nil {
			return err
		}
		c.stamps = append(c.stamps, e)
	}
	return nil
}

func (c *RankContext) stamp(i int) *Event { return c.stamps[i%len(c.stamps)] }

// Stamp queues stamp i.
func (c *RankContext) Stamp(i int) error { return c.s.Record(c.stamp(i)) }

// Reached reports whether the stream has passed stamp i.
func (c *RankContext) Reached(i int) (bool, error) { return c.stamp(i).Done() }

// AwaitStamp returns when the stream has passed stamp i.
func (c *RankContext) AwaitStamp(i int) error {
	c.waits.Wait(waits.Stream)
	defer c.waits.End()
	return c.stamp(i).Sync()
}

// Interval returns the time from stamp i to stamp i+1, which the stream must have passed.
func (c *RankContext) Interval(i int) (time.Duration, error) { return c.stamp(i + 1).Since(c.stamp(i)) }
