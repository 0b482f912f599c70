package measure

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"busbw/coordinator/measure/simcluster"
)

var (
	firstSeed = flag.Uint64("first-seed", 1, "seed of the first history")
	seedCount = flag.Uint64("seeds", 0, "number of histories of each command (default 200, or 5 with -short)")
)

// regressionSeeds returns the seeds of a test that have found a fault in busbw. A change to the draws gives them other histories.
func regressionSeeds(test string) []uint64 {
	return map[string][]uint64{
		"TestHistoriesOfAccept": {
			620366,  // a port at its limit, among few nodes
			730277,  // every pair is slow, and one node has no GPU memory
			730452,  // a port loses 10 % during the pair tests
			730666,  // a GPU just above its limit has a harmless warning, among few nodes
			731046,  // a node has wrong data, and then hangs
			731068,  // a port at 22 %, among few nodes that just miss the limit
			840767,  // all blocks miss a limit alike, and the pairs were not measured
			841231,  // two nodes just miss the limit, and one has a failed check
			950022,  // one of three nodes has its only port at 80 %
			960883,  // of four nodes, one has a slow port and two just miss a limit
			980285,  // a re-test has no spare for a partner whose block misses a limit
			1770037, // a cable at 58 %, among few nodes that miss the limit by 1.1 %
			3100222, // the soak outlasts a partition of 12 s
		},
		"TestHistoriesOfParts": {
			950879, // most nodes have a dead port, so the healthy ones differ from most
			730253, // a port at the threshold of the comparison
			730542, // a port loses 9 % in the soak
			840018, // the NVLinks of a GPU lose 8 % in the soak
			730707, // two ports lose 11 and 6 % in the soak
			840128, // three of five nodes are slow on one rail
			840686, // three of five nodes count errors, each on another port
		},
	}[test]
}

// forEachHistory runs test on the history of each seed, on a simulated clock. For length, see simcluster.Draw.
func forEachHistory(t *testing.T, length func(simcluster.History) time.Duration, test func(*testing.T, simcluster.History)) {
	count := *seedCount
	switch {
	case count > 0:
	case testing.Short():
		count = 3
	default:
		count = 200
	}
	name := t.Name()
	var seeds []uint64
	if *firstSeed == 1 && !testing.Short() {
		seeds = regressionSeeds(name)
	}
	for i := range count {
		seeds = append(seeds, *firstSeed+i)
	}
	for _, seed := range seeds {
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
