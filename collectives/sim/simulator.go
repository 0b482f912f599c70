package sim

import (
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"busbw/collectives/schedule"
)

// A Simulator simulates one schedule on one placement of the ranks, at many sizes and rates. Its results are those of
// Simulate, but it does the work that they have in common only once. It is safe for concurrent use.
type Simulator struct {
	op           schedule.Op
	s            schedule.Schedule
	period       int  // 0 if the schedule and the placement have no symmetry
	mixed        bool // the period needs a leafModel
	nics, leaves serverGroup
	allSteps     func() float64
	symmetric    func() bool // the result of railsSymmetric
	leafModel    func() *leafModel

	mu       sync.Mutex
	variants map[variant]*compilation
	held     atomic.Int64 // steps in programs
}

// variant is what the size decides about a program.
type variant struct{ period, chunks int }

// compilation makes the program of a variant once.
type compilation struct {
	steps   int          // of the program
	walked  atomic.Int64 // steps of all walks so far
	once    sync.Once
	program *program
	err     error
}

// NewSimulator returns a simulator for the placement of f: its nodes, NICs and leaves, and whether uplinks are limited.
func NewSimulator(op schedule.Op, s schedule.Schedule, f schedule.Fabric) (*Simulator, error) {
	if err := validateFabric(&f, s.Shape().Ranks); err != nil {
		return nil, fmt.Errorf("simulate %s: %w", op, err)
	}
	x := &Simulator{op: op, s: s, nics: newServerGroup(f.NIC), leaves: newServerGroup(f.Leaf), variants: map[variant]*compilation{}}
	x.period, x.mixed = symmetry(s, &f)
	x.allSteps = sync.OnceValue(func() float64 { return stepsOf(s, s.Shape().Ranks) })
	x.symmetric = sync.OnceValue(func() bool { return x.railsSymmetric(&f) })
	x.leafModel = sync.OnceValue(func() *leafModel { return newLeafModel(f.Leaf, x.period) })
	return x, nil
}

// stepsOf returns the steps of the first ranks.
func stepsOf(s schedule.Schedule, ranks int) (steps float64) {
	for r := range ranks {
		steps += float64(s.Len(r))
	}
	return steps
}

// Shape returns the shape of the schedule.
func (x *Simulator) Shape() schedule.Shape { return x.s.Shape() }

// Steps is like the function Steps.
func (x *Simulator) Steps(bytes int64) float64 {
	if period := x.periodAt(bytes); period > 0 {
		return float64(period) * float64(x.s.Len(0))
	}
	return x.allSteps()
}

// Footprint estimates the bytes of memory that the simulator and its schedule hold now.
func (x *Simulator) Footprint() int64 {
	const perStep, perRank = 32, 48
	return perStep*(x.held.Load()+int64(x.s.Len(0))) + perRank*int64(x.s.Shape().Ranks)
}

// Within is like SimulateWithin. f must have the placement that the simulator was made for.
func (x *Simulator) Within(bytes int64, f schedule.Fabric, limit float64) (float64, error) {
	if err := validateFabric(&f, x.s.Shape().Ranks); err != nil {
		return 0, fmt.Errorf("simulate %s: %w", x.op, err)
	}
	m := x.newModel(bytes, f)
	m.limit = limit
	if err := x.run(m); err != nil {
		return 0, fmt.Errorf("simulate %s: %w", x.op, err)
	}
	seconds := m.seconds()
	if seconds > limit { // compiling ignores the limit
		return 0, fmt.Errorf("simulate %s: %w", x.op, ErrSlower)
	}
	if seconds < math.MaxInt64/1e9 {
		return seconds, nil
	}
	return 0, fmt.Errorf("simulate %s: the predicted time of %.3g s is out of range", x.op, seconds)
}

// run walks a variant until the walks have cost as much as its program would: many are needed only once, or are cut
// short by the limit. Then it runs the program.
func (x *Simulator) run(m *model) error {
	if m.canRunRounds(x.s.Shape()) {
		return m.runRounds(x.s)
	}
	c := x.compilationFor(m)
	if c.steps > maxProgramSteps || c.walked.Load() < int64(c.steps) {
		err := m.walk(x.s, nil)
		c.walked.Add(2 * int64(m.messages))
		return err
	}
	compiled := false
	c.once.Do(func() {
		c.program, c.err = m.compile(x.s, c.steps)
		x.held.Add(int64(c.steps))
		compiled = true
	})
	if c.err != nil || compiled {
		return c.err
	}
	return c.program.run(m)
}

func (x *Simulator) compilationFor(m *model) *compilation {
	x.mu.Lock()
	defer x.mu.Unlock()
	key := variant{m.period, len(m.kind)}
	if x.variants[key] == nil {
		x.variants[key] = &compilation{steps: int(stepsOf(x.s, m.walked))}
	}
	return x.variants[key]
}
