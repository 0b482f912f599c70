package measure

import (
	"context"
	"slices"
	"time"

	"busbw/coordinator/bench"
	"busbw/reports/record"
)

// Copies measures the copies of each GPU as an acceptance does, for a time each. It stores nothing.
func Copies(ctx context.Context, s Setup, each time.Duration) (results []record.Result, err error) {
	req, err := PairTests{Time: each}.request(record.RunVerb)
	if err != nil {
		return nil, err
	}
	req.Memory = bench.MemoryAuto // a launch that opens the GPU warns of other jobs on it
	d := deviceRun{bytes: loopbackBytes, time: each}
	err = s.withCluster(ctx, NewID(), func(l *launcher) error {
		_, err := l.launchDroppingFailed(ctx, l.members, 1, req, func(ctx context.Context, b *bench.Bench) (err error) {
			results, _, err = b.Devices(ctx, d.request())
			return err
		})
		return err
	})
	return slices.DeleteFunc(results, func(r record.Result) bool { return r.Op == record.NICLoopback }), err
}
