package plan

import (
	"errors"
	"fmt"
	"math"
	"sync"

	"busbw/collectives"
)

// ErrTooLarge means that a simulation would take too long.
var ErrTooLarge = errors.New("too many steps to simulate")

// study is one case, prepared for simulation in several scenarios.
type study struct {
	m         *Machine
	op        collectives.Op
	algorithm string
	bytes     int64
	nodes     int
	pieces    int
	estimate  float64 // seconds by formula; 0: no formula
	// If morePieces is not 0, only fewPieces and morePieces pieces are simulated. Once the pipeline is full, each
	// further piece adds the same time.
	fewPieces, morePieces int
	// If largeNodes is not 0, only smallNodes and largeNodes nodes are simulated. The difference of their times is
	// then added extrapolation times.
	smallNodes, largeNodes int
	extrapolation          float64
	tree                   bool // not a ring or chain, so more channels only mean more pieces
	cache                  *scheduleCache
}

// Simulating cheapSteps takes some hundredths of a second, and maxSteps some seconds.
const (
	cheapSteps = 300_000
	maxSteps   = 40_000_000
)

func (m *Machine) study(op collectives.Op, algorithm string, bytes int64, nodes int) (*study, error) {
	s, err := m.estimateStudy(op, algorithm, bytes, nodes)
	if err != nil {
		return nil, err
	}
	return s, s.prepare()
}

// estimateStudy returns a study with its formula estimate. It omits prepare, which builds schedules and is slow.
func (m *Machine) estimateStudy(op collectives.Op, algorithm string, bytes int64, nodes int) (*study, error) {
	if bytes < 1 {
		return nil, fmt.Errorf("%s of %d B: expected at least 1", op, bytes)
	}
	if err := m.checkPredictable(op, algorithm, bytes, nodes); err != nil {
		return nil, err
	}
	f, err := m.fabric(op, algorithm, nodes, likelyCase)
	if err != nil {
		return nil, err
	}
	s := &study{m: m, op: op, algorithm: algorithm, bytes: bytes, nodes: nodes}
	s.estimate, _ = m.layout(nodes, f).Estimate(op, algorithm, bytes, m.Chunk, m.Channels)
	return s, nil
}

// prepare decides how many nodes and pieces are simulated.
func (s *study) prepare() error {
	m, op, nodes := s.m, s.op, s.nodes
	if op == collectives.AllToAll && nodes*m.GPUs > maxAllToAllRanks {
		// Each additional node adds the same time.
		s.largeNodes = m.roundToDomains(maxAllToAllRanks / 2 / m.GPUs)
		s.smallNodes = m.roundToDomains(s.largeNodes / 2)
		s.extrapolation = float64(nodes-s.largeNodes) / float64(s.largeNodes-s.smallNodes)
	}
	s.pieces = s.piecesOn(s.simulatedNodes())
	whole, _, err := s.schedule(s.simulatedNodes(), 1)
	if err != nil {
		return err
	}
	if whole.Shape().Period > 0 {
		return nil
	}
	s.tree = !whole.Shape().Line
	// A tree's pipeline is full after about as many pieces as the tree is deep. Periodic schedules are rings and
	// need no such shortcut.
	full := 4 * int(math.Ceil(math.Log2(float64(nodes*m.GPUs+1))))
	f, err := m.fabric(op, s.algorithm, s.simulatedNodes(), likelyCase)
	if err != nil {
		return err
	}
	steps, err := s.steps(s.simulatedNodes(), s.pieces, f)
	if err != nil {
		return err
	}
	if steps > cheapSteps && s.pieces > full {
		s.morePieces = max(full, int(cheapSteps/steps*float64(s.pieces))) &^ 1
		s.fewPieces = s.morePieces / 2 &^ 1
		steps *= float64(s.morePieces) / float64(s.pieces)
	}
	s.reduceNodes(steps)
	return nil
}

// maxAllToAllRanks is the number of ranks above which an alltoall has more pairs than chunk numbers can count.
const maxAllToAllRanks = 16_384

// reduceNodes simulates fewer nodes if there are too many steps. The time of a chain, or of a root that sends to
// all, grows with each node; that of a tree grows with each doubling.
func (s *study) reduceNodes(steps float64) {
	halved := 0
	for steps > cheapSteps && s.nodes>>(halved+1) >= 4 {
		halved++
		steps /= 2
	}
	if halved == 0 || s.op == collectives.Gather || s.op == collectives.Scatter {
		return
	}
	s.largeNodes = s.m.roundToDomains(s.nodes >> halved)
	s.smallNodes = s.m.roundToDomains(s.largeNodes / 2)
	s.extrapolation = float64(halved)
	if collectives.Has(s.op, s.algorithm, collectives.Linear) {
		s.extrapolation = float64(s.nodes-s.largeNodes) / float64(s.largeNodes-s.smallNodes)
	}
}

// roundToDomains rounds a number of nodes down to whole NVLink domains, and to at least one.
func (m *Machine) roundToDomains(nodes int) int {
	domain := max(1, m.NVLink.Domain/m.GPUs)
	return max(1, nodes/domain) * domain
}

// simulatedNodes returns the largest number of nodes that is simulated.
func (s *study) simulatedNodes() int {
	if s.largeNodes > 0 {
		return s.largeNodes
	}
	return s.nodes
}

func (s *study) params(nodes int) collectives.Params {
	domain := s.m.NVLink.Domain
	return collectives.Params{Ranks: nodes * s.m.GPUs, Nodes: mapRanks(nodes*s.m.GPUs, func(r int) int { return r / domain }),
		Channels: s.m.Channels}
}

// bytesOn returns the size that gives the same message sizes on another number of nodes.
func (s *study) bytesOn(nodes int) int64 {
	if s.op == collectives.AllToAll {
		return RoundSize(s.op, int64(float64(s.bytes)*float64(nodes)/float64(s.nodes)), nodes*s.m.GPUs)
	}
	return s.bytes
}

func (s *study) piecesOn(nodes int) int {
	return max(collectives.Pieces(s.op, s.algorithm, s.params(nodes), s.bytesOn(nodes), s.m.Chunk), s.m.Channels)
}

func (s *study) schedule(nodes, pieces int) (collectives.Schedule, int64, error) {
	sched, err := s.cache.get(nodes, pieces, func() (collectives.Schedule, error) {
		p := s.params(nodes)
		p.Pieces = pieces
		return collectives.New(s.op, s.algorithm, p)
	})
	return sched, int64(float64(s.bytesOn(nodes)) * float64(pieces) / float64(s.pieces)), err
}

func (s *study) steps(nodes, pieces int, f collectives.Fabric) (float64, error) {
	sched, bytes, err := s.schedule(nodes, pieces)
	if err != nil {
		return 0, err
	}
	return collectives.Steps(s.op, sched, bytes, f), nil
}

// time simulates the case in a scenario. change, if not nil, modifies the fabric.
func (s *study) time(e scenario, change func(*collectives.Fabric)) (float64, error) {
	return s.timeWithin(math.Inf(1), e, change)
}

// timeWithin is like time, but returns collectives.ErrSlower if the time exceeds limit seconds.
func (s *study) timeWithin(limit float64, e scenario, change func(*collectives.Fabric)) (float64, error) {
	t, err := s.simulateNodes(s.simulatedNodes(), limit, e, change)
	if err != nil {
		return 0, err
	}
	if s.extrapolation > 0 {
		small, err := s.simulateNodes(s.smallNodes, limit, e, change)
		if err != nil {
			return 0, err
		}
		t += s.extrapolation * (t - small)
	}
	if t > limit { // extrapolation can exceed the limit
		return 0, collectives.ErrSlower
	}
	return t, nil
}

// simulateNodes simulates the case on a number of nodes.
func (s *study) simulateNodes(nodes int, limit float64, e scenario, change func(*collectives.Fabric)) (float64, error) {
	f, err := s.m.fabric(s.op, s.algorithm, nodes, e)
	if err != nil {
		return 0, err
	}
	if change != nil {
		change(&f)
	}
	of := func(pieces int) (float64, error) {
		sched, bytes, err := s.schedule(nodes, pieces)
		if err != nil {
			return 0, err
		}
		if steps := collectives.Steps(s.op, sched, bytes, f); steps > maxSteps {
			return 0, fmt.Errorf("%s %s of %d B on %d nodes: %w (%.0f million)", s.op, s.algorithm, s.bytes, nodes, ErrTooLarge, steps/1e6)
		}
		return collectives.SimulateWithin(s.op, sched, bytes, f, limit)
	}
	if s.morePieces == 0 {
		return of(s.pieces)
	}
	few, err := of(s.fewPieces)
	if err != nil {
		return 0, err
	}
	more, err := of(s.morePieces)
	if err != nil {
		return 0, err
	}
	return more + (more-few)/float64(s.morePieces-s.fewPieces)*float64(s.pieces-s.morePieces), nil
}

// scheduleCache holds the schedules of a study that is simulated many times, by number of nodes and pieces.
type scheduleCache struct {
	mu        sync.Mutex
	schedules map[[2]int]collectives.Schedule
}

// get returns the cached schedule, building it on first use. A nil cache always builds.
func (k *scheduleCache) get(nodes, pieces int, build func() (collectives.Schedule, error)) (collectives.Schedule, error) {
	if k == nil {
		return build()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	key := [2]int{nodes, pieces}
	if k.schedules[key] == nil {
		s, err := build()
		if err != nil {
			return nil, err
		}
		if !s.Shape().InRounds { // of those, the simulator usually reads only the first and last steps
			s = cacheSteps(s)
		}
		k.schedules[key] = s
	}
	return k.schedules[key], nil
}

// cachedSchedule stores the steps of a schedule's first ranks: those of one period if the schedule is periodic.
type cachedSchedule struct {
	collectives.Schedule
	ranks []cachedRank
}

// cachedRank is filled on first use, because some ranks are never simulated.
type cachedRank struct {
	once  sync.Once
	steps []collectives.Step
}

// maxCachedSteps steps take 24 MB.
const maxCachedSteps = 2_000_000

func cacheSteps(s collectives.Schedule) *cachedSchedule {
	l, ranks, all := &cachedSchedule{Schedule: s}, s.Shape().Ranks, 0
	if s.Shape().Period > 0 {
		ranks = s.Shape().Period
	}
	for rank := range ranks {
		all += s.Len(rank)
		if all > maxCachedSteps {
			ranks = rank
			break
		}
	}
	l.ranks = make([]cachedRank, ranks)
	return l
}

// Step implements collectives.Schedule.
func (l *cachedSchedule) Step(rank, i int) collectives.Step {
	if rank >= len(l.ranks) {
		return l.Schedule.Step(rank, i)
	}
	r := &l.ranks[rank]
	r.once.Do(func() {
		r.steps = make([]collectives.Step, l.Len(rank))
		for i := range r.steps {
			r.steps[i] = l.Schedule.Step(rank, i)
		}
	})
	return r.steps[i]
}
