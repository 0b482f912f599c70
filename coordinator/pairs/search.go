package pairs

import (
	"slices"

	"busbw/reports/record"
)

// A long round tests its pairs in each direction and in both, and takes 3 s or more by default. These numbers are our choice.
const (
	// LongPartners is the number of partners that a node has in turn, in the long rounds and in a trial.
	LongPartners = 3
	// MinLongRounds are one series with each partner, each followed by a replay of usual rounds.
	MinLongRounds = LongPartners * (seriesRounds + LongPartners)
	// RetestLongRounds show that a port is repaired, if its slow spells came every minute or more often.
	RetestLongRounds = 48

	seriesRounds = 4 // on the same connections
	trialCycles  = 5 // rounds with each partner between two judgements of a trial
)

// LongStep is one or more long rounds of the same pairs.
type LongStep struct {
	Rounds int
	Nodes  [][2]int      // the pairs, on every rail; nil in a trial
	Series int           // see record.Result.Series
	Trial  []record.Pair // the suspect with its partner, and the control
}

// needs is what a report lacks to decide about unsteady parts.
type needs struct {
	longRounds int
	trial      [][]record.Pair // see LongStep.Trial; one for each partner
}

// LongRounds returns the least number of long rounds that the table should have: 0 if no test lags, and no link is shared.
func (r *Report) LongRounds() int { return r.needs.longRounds }

// Search plans the measurements that find unsteady parts.
type Search struct {
	UsualRounds int // the limit that was given to [Rounds]
	LongRounds  int // the least number

	done, series int
	replays      int // in a row, for an open loss
	afterTrial   bool
}

// Next returns what to measure before the table is judged again, or nil if r is final.
func (s *Search) Next(t *Table, r *Report) (steps []LongStep) {
	switch left := min(seriesRounds+LongPartners, max(s.LongRounds, r.LongRounds())-s.done); {
	case r.HasOtherTraffic:
	case r.HasOpenLoss && s.replays < maxReplays:
		s.replays++
		return s.replay(t, LongPartners)
	case left > 0:
		s.done, s.replays = s.done+left, 0
		if left > LongPartners {
			steps = append(steps, s.nextSeries(t, r, left-LongPartners))
		}
		return append(steps, s.replay(t, min(left, LongPartners))...)
	case r.needs.trial != nil:
		for _, lineup := range slices.Repeat(r.needs.trial, trialCycles) {
			steps = append(steps, LongStep{Rounds: 1, Trial: lineup})
		}
		s.afterTrial = true
	case s.afterTrial: // an uplink that became slow meanwhile must not fail the suspect
		s.afterTrial, s.replays = false, 0
		return s.replay(t, LongPartners)
	}
	return steps
}

// replay repeats some of the usual rounds. Each gets new connections, so that no collision lasts.
func (s *Search) replay(t *Table, rounds int) (steps []LongStep) {
	usual := roundsToRepeat(len(t.Nodes), s.UsualRounds)
	for i := range rounds {
		steps = append(steps, LongStep{Rounds: 1, Nodes: usual[i%len(usual)]})
	}
	return steps
}

// nextSeries returns rounds that keep their connections, so that collisions do not vary.
func (s *Search) nextSeries(t *Table, r *Report, rounds int) LongStep {
	lineups := neighborRounds(len(t.Nodes), r.Sharing.ReliableGroups(t.Nodes))
	s.series++
	return LongStep{Rounds: rounds, Nodes: lineups[(s.series-1)%len(lineups)], Series: s.series}
}
