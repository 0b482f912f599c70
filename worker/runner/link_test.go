package runner

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/launch"
	"busbw/rdma"
)

// steadyPair is a pair whose messages take constant time after the first round.
type steadyPair struct {
	per    float64
	rounds []rdma.Test
}

func (s *steadyPair) Run(t rdma.Test) ([]float64, error) {
	s.rounds = append(s.rounds, t)
	n := 1
	if t.Latency {
		n = t.Count
	}
	out := make([]float64, n)
	for i := range out {
		out[i] = s.per
		if len(s.rounds) == 1 {
			out[i] *= 3
		}
	}
	return out, nil
}

func TestTimePair(t *testing.T) {
	s := &steadyPair{per: 1e-3}
	got, err := timePair(s, rdma.Test{Verb: rdma.Write, Size: 8}, 0, 0)
	if err != nil || len(got.Seconds) != minPairRounds || got.Seconds[0] != 1e-3 || !got.Settled {
		t.Errorf("%d samples, settled %t, %v; want %d rounds after a warm-up that settles",
			len(got.Seconds), got.Settled, err, minPairRounds)
	}
	if n := s.rounds[len(s.rounds)-1].Count; n != pairDepth || got.Messages != minPairRounds*n {
		t.Errorf("%d messages of 1 ms in a round, %d in all", n, got.Messages)
	}
	s = &steadyPair{per: 1e-6}
	got, err = timePair(s, rdma.Test{Verb: rdma.Write, Latency: true, Size: 8}, 0, 0)
	if err != nil || len(got.Seconds) != maxPairSamples || got.Messages <= maxPairSamples {
		t.Errorf("%d samples of %d messages, %v; want %d", len(got.Seconds), got.Messages, err, maxPairSamples)
	}
	s = &steadyPair{per: 1}
	if got, _ = timePair(s, rdma.Test{Verb: rdma.Read, Size: 8}, 3, 0); s.rounds[3].Count != 3 || got.Messages != 3*minPairRounds {
		t.Errorf("-n 3: rounds %+v", s.rounds)
	}
}

func TestRoundsOfALinkTestFillItsTime(t *testing.T) {
	for name, c := range map[string]struct {
		seconds float64
		round   time.Duration
		want    int
	}{
		"until the time is over": {2, 100 * time.Millisecond, 20},
		"at least six":           {2, time.Second, 6},
		"but for at most ten times as long and a second": {2, 7 * time.Second, 3},
		"just within that": {2, 6999 * time.Millisecond, 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			per := c.round.Seconds() / 5
			p := &scriptedPair{seconds: []float64{per}, after: func(int) { time.Sleep(c.round) }}
			got, err := timePair(p, rdma.Test{}, 5, c.seconds)
			must(t, err)
			expectKnown(t, name, got,
				launch.PairTimes{Seconds: slices.Repeat([]float64{per}, c.want), Messages: 5 * c.want, Warmup: 10, Settled: true})
		})
	}
	expectKnown(t, "mean", []float64{mean(nil), mean([]float64{3}), mean([]float64{1, 2, 9})}, []float64{0, 3, 4})
}

// A message's latency is half of its round trip, so only the clock shows when the time is over.
func TestALatencyTestEndsByTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &scriptedPair{seconds: []float64{0.01}, after: func(int) { time.Sleep(100 * time.Millisecond) }}
		got, err := timePair(p, rdma.Test{Latency: true}, 5, 2)
		must(t, err)
		expectKnown(t, "messages", got.Messages, 5*20)
	})
}

// A roundNumberPair gives each message the number of its round as its time.
type roundNumberPair struct{ round float64 }

func (p *roundNumberPair) Run(t rdma.Test) ([]float64, error) {
	p.round++
	return slices.Repeat([]float64{p.round}, t.Count), nil
}

func TestSamplesOfALinkTestAreUniform(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got, err := timePair(&roundNumberPair{}, rdma.Test{Latency: true}, 30_000, 0)
		must(t, err)
		expectKnown(t, "samples", len(got.Seconds), 100_000)
		var kept [10]int
		for _, round := range got.Seconds {
			kept[int(round)]++
		}
		// Rounds 4 to 9 follow the warm-up. Each has 16 667 samples, with a standard deviation of 79.
		if slices.Min(kept[4:]) < 16_000 || slices.Max(kept[4:]) > 17_333 {
			t.Errorf("samples by round: %d", kept)
		}
	})
}

func TestBoundsOfALinkTest(t *testing.T) {
	r := unopenedNode(t, 2, 1)
	for b, valid := range map[launch.PairTest]bool{
		{}: true, {Seconds: 86400}: true, {Seconds: 86401}: false, {Seconds: -0.1}: false, {Count: -1}: false,
	} {
		b.Kind = "write_bw"
		_, err := r.testPair(b)
		expectKnown(t, fmt.Sprintf("%+v", b), err == nil, valid)
	}
	if _, err := r.openPair(launch.PairBody{Peer: -1}); err == nil {
		t.Error("opened without a device")
	}
	expectKnown(t, "an idle node joins nothing", replyTo[launch.JoinReply](t, r, launch.KindPairJoin, nil), launch.JoinReply{})
}
