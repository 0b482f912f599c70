package measure

import (
	"flag"
	"fmt"
	"runtime/debug"
	"testing"
	"time"

	"busbw/coordinator/measure/simcluster"
)

var (
	firstSeed = flag.Uint64("first-seed", 1, "seed of the first history")
	seedCount = flag.Uint64("seeds", 0, "number of histories of each command (default 200, or 5 with -short)")
)

// forEachHistory runs test on the history of each seed, on a simulated clock. For length, see simcluster.Draw.
func forEachHistory(t *testing.T, length func(simcluster.History) time.Duration, test func(*testing.T, simcluster.History)) {
	count := *seedCount
	switch {
	case count > 0:
	case testing.Short():
		count = 5
	default:
		count = 200
	}
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // the heap is small, and collecting it took a quarter of the time
	name := t.Name()
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		simulate(t, fmt.Sprint(seed), func(t *testing.T) {
			h := simcluster.Draw(seed, length)
			defer func() {
				if t.Failed() {
					t.Logf("%s\nrepeat: go test ./coordinator/measure -run '^%s$' -first-seed %d -seeds 1", h, name, seed)
				}
			}()
			test(t, h)
		})
	}
}
