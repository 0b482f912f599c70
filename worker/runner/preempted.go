package runner

import (
	"time"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/stats"
)

// A streamer is the client end of a bandwidth test.
type streamer interface {
	pairRunner
	Preemption() rdma.Preemption // of the last round
}

// These numbers are our choice.
const (
	// After each spoiled round, the next are longer by repeatStep. Equal rounds would end at the same point of the scheduler's
	// cycle, so that all are spoiled, or just those with a stall.
	repeatStep = 1300 * time.Microsecond
	// Spoiled rounds may take repeatTime plus repeatFactor times the length of the test. That is about 60 rounds by default.
	repeatTime   = 3 * time.Second
	repeatFactor = 4
	// An end is named as busy if it has spoiled one in busyShare of them.
	busyShare = 4
)

// spoiledRounds are the rounds of a test that were repeated, because a thread was preempted.
type spoiledRounds struct {
	rounds []spoiledRound
	spent  time.Duration
}

type spoiledRound struct {
	rdma.Preemption
	messages int
}

func (s *spoiledRounds) add(p rdma.Preemption, messages int, took time.Duration) {
	s.rounds, s.spent = append(s.rounds, spoiledRound{p, messages}), s.spent+took
}

// areTooMany reports whether a test of this length must stop repeating.
func (s *spoiledRounds) areTooMany(length time.Duration) bool {
	return s.spent >= repeatTime+repeatFactor*length
}

// extraMessages returns how many messages of per seconds to add to the next round.
func (s *spoiledRounds) extraMessages(per float64) int {
	return int(min(float64(len(s.rounds))*repeatStep.Seconds()/max(per, 1e-9), 1<<20))
}

// atBest returns the least seconds that the rounds can have taken on a port that needs per seconds for a message.
func (s *spoiledRounds) atBest(per float64) (seconds float64, messages int) {
	for _, r := range s.rounds {
		seconds += max(per, r.MinSeconds) * float64(r.messages)
		messages += r.messages
	}
	return seconds, messages
}

func (s *spoiledRounds) busyEnds() launch.BusyEnds {
	var client, server int
	for _, r := range s.rounds {
		client += stats.Bit(r.Active)
		server += stats.Bit(r.Passive)
	}
	return launch.BusyEnds{Client: busyShare*client >= len(s.rounds), Server: busyShare*server >= len(s.rounds)}
}

// timeUnspoiled is timePair for a bandwidth test that repeats spoiled rounds. It returns no times if too few others remain.
func timeUnspoiled(p streamer, t rdma.Test, seconds float64) (launch.PairTimes, error) {
	out, err := warmUpPair(p, &t, 0, seconds)
	if err != nil {
		return out, err
	}
	var spoiled spoiledRounds
	var timed time.Duration
	usual := t.Count
	for began := time.Now(); needsRound(len(out.Seconds), timed, time.Since(began)-spoiled.spent, seconds); {
		start := time.Now()
		times, err := p.Run(t)
		if err != nil {
			return out, err
		}
		if !p.Preemption().Spoils() {
			out.Seconds, out.Messages = append(out.Seconds, times[0]), out.Messages+t.Count
			timed += timeOfRound(times[0], t.Count)
			continue
		}
		spoiled.add(p.Preemption(), t.Count, time.Since(start))
		if spoiled.areTooMany(toDuration(seconds)) {
			if len(out.Seconds) < minStreamRounds {
				return launch.PairTimes{}, nil
			}
			break
		}
		t.Count = usual + spoiled.extraMessages(times[0])
	}
	return out, nil
}
