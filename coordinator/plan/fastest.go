package plan

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"busbw/collectives/schedule"
	"busbw/collectives/sim"
	"busbw/reports/base/textfmt"
)

// scalableAlgorithms returns the algorithms of op that do not flood the network by sending n times the bytes or
// from all ranks to all.
func scalableAlgorithms(op schedule.Op) []string {
	return slices.DeleteFunc(schedule.Algorithms(op), func(n string) bool { return schedule.HasTrait(op, n, schedule.Floods) })
}

// An algorithm is not simulated if its formula gives more than pruneFactor times the best time. No formula is that
// far off, and the uplinks, which formulas ignore, only add time.
const pruneFactor = 3

// Fastest predicts with the fastest algorithm. skipped lists those that might be faster but are too large to
// simulate.
func (m *Machine) Fastest(op schedule.Op, asked int64, nodes int) (p Prediction, skipped []string, err error) {
	bytes := RoundSize(op, asked, nodes*m.GPUs)
	w, err := m.simulators.winner(winnerKey{op, bytes, nodes}, func() (winner, error) { return m.findWinner(op, bytes, nodes) })
	w.Asked = asked
	if w.Note != "" {
		w.Note = fmt.Sprintf("%s of %s on %s: %s", op, textfmt.Size(asked), textfmt.Count(nodes, "node"), w.Note)
	}
	return w.Prediction, w.skipped, err
}

// winner is the result of Fastest for a rounded size. Its note does not name the case.
type winner struct {
	Prediction
	skipped []string
}

func (m *Machine) findWinner(op schedule.Op, bytes int64, nodes int) (p winner, err error) {
	var unfit error
	var all []*study
	for _, name := range m.candidates(op, bytes, nodes) {
		s, err := m.estimateStudy(op, name, bytes, nodes)
		switch {
		case errors.Is(err, ErrOneSize):
			unfit = err
		case err != nil:
			return winner{}, err
		default:
			all = append(all, s)
		}
	}
	// Simulating the likely winners first lets the others be cut short.
	slices.SortStableFunc(all, func(a, b *study) int { return cmp.Compare(a.estimate, b.estimate) })
	least, known := math.Inf(1), notMeasured
	fastest, guess := math.Inf(1), "" // including algorithms that were not measured
	for _, s := range all {
		now, limit := thisSize, math.Inf(1)
		if m.Measured != nil {
			now = m.Measured.coverageOf(op, s.algorithm, nodes, bytes)
		}
		if now >= known {
			limit = least
		}
		if s.estimate > pruneFactor*limit {
			continue
		}
		if err := s.prepare(); err != nil {
			return winner{}, err
		}
		t, err := s.timeWithin(limit, likelyCase, nil)
		if errors.Is(err, sim.ErrSlower) {
			continue
		}
		if errors.Is(err, ErrTooLarge) {
			p.skipped = append(p.skipped, s.algorithm)
			continue
		}
		if err != nil {
			return winner{}, err
		}
		if now < known || now == known && t < least {
			least, known, p.Algorithm = t, now, s.algorithm
		}
		if t < fastest {
			fastest, guess = t, s.algorithm
		}
	}
	if p.Algorithm == "" && unfit != nil {
		return p, unfit
	}
	if p.Algorithm == "" {
		return p, fmt.Errorf("%s of %d B on %d nodes: %w, whatever the algorithm", op, bytes, nodes, ErrTooLarge)
	}
	wide, algorithm, seconds, err := m.tryMoreChannels(all, least)
	if err != nil {
		return p, err
	}
	one := p.Algorithm
	if wide.Channels != m.Channels {
		p.Algorithm, guess = algorithm, algorithm
	}
	p.Prediction, err = wide.predict(op, p.Algorithm, bytes, nodes, seconds)
	if wide.Channels != m.Channels {
		p.Note = fmt.Sprintf("%s uses %d channels; with 1 channel, the fastest (%s) would take %s",
			p.Algorithm, wide.Channels, one, textfmt.Time(least))
	}
	if guess != p.Algorithm {
		p.Note = fmt.Sprintf("%s might take only %s, but the measurements do not cover it: measure it (busbw run --algo %s)",
			guess, textfmt.Time(fastest), textfmt.ShellQuote(guess))
	}
	return p, err
}

// tryMoreChannels checks whether four channels beat seconds, the best time with one: while one channel waits for
// its neighbour, the others move data. If so, it returns the machine with four channels, its fastest algorithm and
// that time. It applies only to descriptions that leave the channels open.
func (m *Machine) tryMoreChannels(all []*study, seconds float64) (best *Machine, algorithm string, least float64, err error) {
	const channels, pays = 4, 0.95
	best, least = m, seconds
	if m.Measured != nil || !m.anyChannels {
		return best, "", least, nil
	}
	wide := *m
	wide.Channels = channels
	limit := pays * seconds
	for _, one := range all {
		s, err := wide.estimateStudy(one.op, one.algorithm, one.bytes, one.nodes)
		if err != nil {
			return nil, "", 0, err
		}
		if s.estimate > pruneFactor*limit {
			continue
		}
		if err := cmp.Or(one.prepare(), s.prepare()); err != nil {
			return nil, "", 0, err
		}
		if s.pieces == one.pieces && one.ignoresChannels { // same schedule as with one channel
			continue
		}
		t, err := s.timeWithin(limit, likelyCase, nil)
		switch {
		case errors.Is(err, ErrTooLarge), errors.Is(err, sim.ErrSlower):
		case err != nil:
			return nil, "", 0, err
		default:
			best, algorithm, least, limit = &wide, one.algorithm, t, t
		}
	}
	return best, algorithm, least, nil
}

// candidates returns the algorithms that Fastest considers: the scalable ones, and those measured at this size and
// a similar scale.
func (m *Machine) candidates(op schedule.Op, bytes int64, nodes int) []string {
	names := scalableAlgorithms(op)
	if m.Measured == nil || nodes*m.GPUs > 2*m.Measured.Ranks {
		return names
	}
	for _, name := range schedule.Algorithms(op) {
		if !slices.Contains(names, name) && m.Measured.coverageOf(op, name, nodes, bytes) == thisSize {
			names = append(names, name)
		}
	}
	return names
}
