package plan

import (
	"slices"
	"sync"

	"busbw/collectives/schedule"
	"busbw/collectives/sim"
)

// simulatorCache keeps the simulators that one machine used last. The scenarios of a case need the same ones, and
// neighbouring sizes mostly do.
type simulatorCache struct {
	mu         sync.Mutex
	entries    []*cachedSimulator   // the most recently used is last
	placements map[[2]int]placement // by nodes and ports
	winners    sync.Map             // winnerKey → func() (winner, error)
}

type simulatorKey struct {
	op                      schedule.Op
	algorithm               string
	nodes, pieces, channels int
}

type cachedSimulator struct {
	key       simulatorKey
	build     func() (*sim.Simulator, error) // builds only once
	simulator *sim.Simulator                 // nil until it is built
}

// A simulatorCache keeps minSimulators, which is what one case needs, and more within the other two limits.
const (
	minSimulators     = 6
	maxSimulators     = 64
	maxSimulatorBytes = 128 << 20
)

// withSimulators returns the machine with a cache of simulators. Only its channels may change afterwards.
func (m *Machine) withSimulators() *Machine {
	if m.simulators != nil {
		return m
	}
	cached := *m
	cached.simulators = &simulatorCache{placements: map[[2]int]placement{}}
	return &cached
}

// get returns the simulator of a key, and builds it if it is not kept. A nil cache always builds.
func (k *simulatorCache) get(key simulatorKey, build func() (*sim.Simulator, error)) (*sim.Simulator, error) {
	if k == nil {
		return build()
	}
	e := k.use(key, build)
	x, err := e.build()
	k.mu.Lock()
	defer k.mu.Unlock()
	e.simulator = x
	k.trim()
	return x, err
}

// placement returns the placement for a number of nodes and ports. A nil cache always calls place.
func (k *simulatorCache) placement(nodes, ports int, place func() placement) placement {
	if k == nil {
		return place()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	const maxPlacements = 16 // the cases of one number of nodes need a few
	key := [2]int{nodes, ports}
	if _, ok := k.placements[key]; !ok {
		if len(k.placements) == maxPlacements {
			clear(k.placements)
		}
		k.placements[key] = place()
	}
	return k.placements[key]
}

type winnerKey struct {
	op    schedule.Op
	bytes int64
	nodes int
}

// winner calls find once for each key. On many ranks, all small sizes are rounded to the same one.
func (k *simulatorCache) winner(key winnerKey, find func() (winner, error)) (winner, error) {
	if k == nil {
		return find()
	}
	once, _ := k.winners.LoadOrStore(key, sync.OnceValues(find))
	return once.(func() (winner, error))()
}

// use returns the entry of a key, and makes it the most recent one.
func (k *simulatorCache) use(key simulatorKey, build func() (*sim.Simulator, error)) *cachedSimulator {
	k.mu.Lock()
	defer k.mu.Unlock()
	e := &cachedSimulator{key: key, build: sync.OnceValues(build)}
	if i := slices.IndexFunc(k.entries, func(e *cachedSimulator) bool { return e.key == key }); i >= 0 {
		e = k.entries[i]
		k.entries = slices.Delete(k.entries, i, i+1)
	}
	k.entries = append(k.entries, e)
	return e
}

// trim drops the oldest entries that exceed the limits. The caller holds the lock.
func (k *simulatorCache) trim() {
	bytes := int64(0)
	for i, e := range slices.Backward(k.entries) {
		if e.simulator != nil {
			bytes += e.simulator.Footprint()
		}
		if kept := len(k.entries) - i; kept > maxSimulators || kept > minSimulators && bytes > maxSimulatorBytes {
			k.entries = slices.Delete(k.entries, 0, i+1)
			return
		}
	}
}
