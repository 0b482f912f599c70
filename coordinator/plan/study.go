package plan

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/bits"

	"busbw/collectives/schedule"
	"busbw/collectives/sim"
)

// ErrTooLarge means that a simulation would take too long.
var ErrTooLarge = errors.New("too many steps to simulate")

// study is one case, prepared for simulation in several scenarios.
type study struct {
	m          *Machine
	op         schedule.Op
	algorithm  string
	bytes      int64
	nodes      int
	pieces     int     // 0 until the study is prepared
	estimate   float64 // seconds by formula; 0: no formula
	correction float64 // factor on the simulated time; see corrections
	// If morePieces is not 0, only fewPieces and morePieces pieces are simulated. Once the pipeline is full, each
	// further piece adds the same time.
	fewPieces, morePieces int
	// If largeNodes is not 0, only smallNodes and largeNodes nodes are simulated. The difference of their times is
	// then added extrapolation times.
	smallNodes, largeNodes int
	extrapolation          float64
	ladder                 *ladder // replaces smallNodes and largeNodes; may be nil
	ignoresChannels        bool    // more channels only mean more pieces, whereas a ring or chain also sends both ways
}

// Simulating cheapSteps takes some hundredths of a second, and maxSteps some seconds. Broadcast on two NVL72 racks needs up to 1 GB.
const (
	cheapSteps = 300_000
	maxSteps   = 40_000_000
)

// maxSimulatedRanks bounds the time and memory of a prediction. Only the whole schedule shows how many pieces it may have.
const maxSimulatedRanks = 1 << 17

func (m *Machine) study(op schedule.Op, algorithm string, bytes int64, nodes int) (*study, error) {
	s, err := m.estimateStudy(op, algorithm, bytes, nodes)
	if err != nil {
		return nil, err
	}
	return s, s.prepare()
}

// estimateStudy returns a study with its formula estimate. It omits prepare, which builds schedules and is slow.
func (m *Machine) estimateStudy(op schedule.Op, algorithm string, bytes int64, nodes int) (*study, error) {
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
	s := &study{m: m, op: op, algorithm: algorithm, bytes: bytes, nodes: nodes, correction: 1}
	if m.Measured != nil {
		s.correction = m.Measured.corrections.factor(caseKey{caseName(op, algorithm), nodes, nodes * m.GPUs, bytes})
	}
	s.estimate, _ = m.layout(nodes, f).Estimate(op, algorithm, bytes, m.Chunk, m.Channels)
	s.estimate *= s.correction
	return s, nil
}

// prepare decides how many nodes and pieces are simulated.
func (s *study) prepare() error {
	if s.pieces > 0 {
		return nil
	}
	m, op, nodes := s.m, s.op, s.nodes
	if op == schedule.AllToAll && nodes*m.GPUs > maxAllToAllRanks {
		// Each additional node adds the same time.
		s.largeNodes = m.roundToDomains(maxAllToAllRanks / 2 / m.GPUs)
		s.smallNodes = m.roundToDomains(s.largeNodes / 2)
		s.extrapolation = float64(nodes-s.largeNodes) / float64(s.largeNodes-s.smallNodes)
	}
	s.pieces = s.piecesOn(s.simulatedNodes())
	f, err := m.fabric(op, s.algorithm, s.simulatedNodes(), likelyCase)
	if err != nil {
		return err
	}
	whole, _, err := s.simulator(s.simulatedNodes(), 1, f)
	if err != nil {
		return err
	}
	if whole.Shape().Period > 0 {
		s.ignoresChannels = whole.Shape().InRounds || whole.Shape().OnRails
		s.ladder = s.newLadder(whole, s.pieces)
		return nil
	}
	s.ignoresChannels = !whole.Shape().Line
	full := piecesToFill(nodes * m.GPUs) // periodic schedules are rings, and need no such shortcut
	all, bytes, err := s.simulator(s.simulatedNodes(), s.pieces, f)
	if err != nil {
		return err
	}
	steps := all.Steps(bytes)
	if steps > cheapSteps && s.pieces > full {
		s.reducePieces(max(full, int(cheapSteps/steps*float64(s.pieces))))
		steps *= float64(s.morePieces) / float64(s.pieces)
	}
	if op == schedule.Gather || op == schedule.Scatter {
		s.ladder = s.newLadder(whole, cmp.Or(s.morePieces, s.pieces))
		return nil
	}
	s.reduceNodes(steps)
	// On large NVLink domains, a piece is costly if all their ranks exchange it directly. Such a tree has only the depth of its domains.
	isCostly := m.domainNodes() > 1 && steps*float64(s.simulatedNodes())/float64(nodes) > 4*cheapSteps
	if full = piecesToFill(max(4, s.simulatedNodes()/m.domainNodes())); isCostly && full < cmp.Or(s.morePieces, s.pieces) {
		s.reducePieces(full)
	}
	return nil
}

// piecesToFill returns the pieces that surely fill the pipeline of a tree, which takes about as many as the tree is deep.
func piecesToFill(members int) int { return 4 * bits.Len(uint(members)) }

// reducePieces simulates at most so many pieces. Their numbers are even, because two trees take turns.
func (s *study) reducePieces(pieces int) {
	s.morePieces = pieces &^ 1
	s.fewPieces = s.morePieces / 2 &^ 1
}

// maxAllToAllRanks is the number of ranks above which an alltoall has more pairs than chunk numbers can count.
const maxAllToAllRanks = 16_384

// reduceNodes simulates fewer nodes if there are too many steps. The time of a chain, or of a root that sends to
// all, grows with each node; that of a tree grows with each doubling. At least four NVLink domains remain, so that
// half of them still use the network.
func (s *study) reduceNodes(steps float64) {
	halved := 0
	for steps > cheapSteps && s.nodes>>(halved+1) >= 4*s.m.domainNodes() {
		halved++
		steps /= 2
	}
	if halved == 0 {
		return
	}
	s.largeNodes = s.m.roundToDomains(s.nodes >> halved)
	s.smallNodes = s.m.roundToDomains(s.largeNodes / 2)
	s.extrapolation = float64(halved)
	if schedule.HasTrait(s.op, s.algorithm, schedule.Linear) {
		s.extrapolation = float64(s.nodes-s.largeNodes) / float64(s.largeNodes-s.smallNodes)
	}
}

// roundToDomains rounds a number of nodes down to whole NVLink domains, and to at least one.
func (m *Machine) roundToDomains(nodes int) int {
	return max(1, nodes/m.domainNodes()) * m.domainNodes()
}

// domainNodes returns the number of nodes in an NVLink domain, and at least 1.
func (m *Machine) domainNodes() int { return max(1, m.NVLink.Domain/m.GPUs) }

// simulatedNodes returns the largest number of nodes that is simulated.
func (s *study) simulatedNodes() int {
	return cmp.Or(s.largeNodes, s.nodes)
}

func (s *study) params(nodes int) schedule.Params {
	domain := s.m.NVLink.Domain
	return schedule.Params{Ranks: nodes * s.m.GPUs, Nodes: mapRanks(nodes*s.m.GPUs, func(r int) int { return r / domain }),
		Channels: s.m.Channels, Rails: s.m.rails(nodes), OnDevices: s.m.onDevices()}
}

// bytesOn returns the size that gives the same message sizes on another number of nodes.
func (s *study) bytesOn(nodes int) int64 {
	if s.op == schedule.AllToAll {
		return RoundSize(s.op, int64(float64(s.bytes)*float64(nodes)/float64(s.nodes)), nodes*s.m.GPUs)
	}
	if s.ladder != nil && s.ladder.bytesPerNode > 0 {
		return s.ladder.bytesPerNode * int64(nodes)
	}
	return s.bytes
}

func (s *study) piecesOn(nodes int) int {
	return max(schedule.Pieces(s.op, s.algorithm, s.params(nodes), s.bytesOn(nodes), s.m.Chunk), s.m.Channels)
}

// simulator returns the simulator for a number of nodes and pieces, and the size that keeps the pieces as large as
// they are in the case. f is the fabric of those nodes, in any scenario.
func (s *study) simulator(nodes, pieces int, f schedule.Fabric) (*sim.Simulator, int64, error) {
	x, err := s.m.simulators.get(simulatorKey{s.op, s.algorithm, nodes, pieces, min(pieces, s.m.Channels)}, func() (*sim.Simulator, error) {
		p := s.params(nodes)
		p.Pieces = pieces
		sched, err := schedule.New(s.op, s.algorithm, p)
		if err != nil {
			return nil, err
		}
		return sim.NewSimulator(s.op, sched, f)
	})
	return x, int64(float64(s.bytesOn(nodes)) * float64(pieces) / float64(s.pieces)), err
}

// time simulates the case in a scenario. change, if not nil, modifies the fabric.
func (s *study) time(e scenario, change func(*schedule.Fabric)) (float64, error) {
	return s.timeWithin(math.Inf(1), e, change)
}

// timeWithin is like time, but returns sim.ErrSlower if the time exceeds limit seconds.
func (s *study) timeWithin(limit float64, e scenario, change func(*schedule.Fabric)) (float64, error) {
	limit /= s.correction
	t, err := s.extrapolate(func(nodes int) (float64, error) { return s.simulateNodes(nodes, limit, e, change) })
	if err != nil {
		return 0, err
	}
	if t > limit { // extrapolation can exceed the limit
		return 0, sim.ErrSlower
	}
	return t * s.correction, nil
}

// extrapolate returns the time on all nodes, from those on the nodes that are simulated.
func (s *study) extrapolate(simulate func(nodes int) (float64, error)) (float64, error) {
	if s.ladder != nil {
		return s.ladder.extrapolate(simulate)
	}
	t, err := simulate(s.simulatedNodes())
	if err != nil || s.extrapolation == 0 {
		return t, err
	}
	small, err := simulate(s.smallNodes)
	return t + s.extrapolation*(t-small), err
}

// simulateNodes simulates the case on a number of nodes.
func (s *study) simulateNodes(nodes int, limit float64, e scenario, change func(*schedule.Fabric)) (float64, error) {
	f, err := s.m.fabric(s.op, s.algorithm, nodes, e)
	if err != nil {
		return 0, err
	}
	if change != nil {
		change(&f)
	}
	of := func(pieces int) (float64, error) {
		x, bytes, err := s.simulator(nodes, pieces, f)
		if err != nil {
			return 0, err
		}
		if steps := x.Steps(bytes); steps > maxSteps {
			return 0, fmt.Errorf("%s %s of %d B on %d nodes: %w (%.0f million)", s.op, s.algorithm, s.bytes, nodes, ErrTooLarge, steps/1e6)
		}
		return x.Within(bytes, f, limit)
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
