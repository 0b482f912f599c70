package runner

import (
	"slices"
	"testing"
	"time"

	"busbw/coordinator/launch"
	"busbw/rdma"
)

func TestLimitsOfABatch(t *testing.T) {
	for b, valid := range map[launch.BatchBody]bool{
		{Iterations: 1, Aggregate: 1}: true, {Iterations: 0, Aggregate: 1}: false, {Iterations: 1, Aggregate: 0}: false,
		{Iterations: 1_000_000, Aggregate: 100_000}: true, {Iterations: 1_000_001, Aggregate: 1}: false, {Iterations: 1, Aggregate: 100_001}: false,
		{Iterations: 1, Aggregate: 1, Replay: true}: false,
	} {
		b.Mode = launch.Pipelined
		if err := validateBatch(b, &activeCase{}); (err == nil) != valid {
			t.Errorf("%+v: %v", b, err)
		}
	}
}

func TestMessagesOfTheNextRound(t *testing.T) {
	const length = time.Second // so a round takes 1/8 s
	for _, c := range []struct {
		count  int
		per    float64
		length time.Duration
		want   int
	}{
		{100, 1.0 / 1024, length, 128}, {10, 1.0 / 1024, length, 40}, // at most four times as many
		{100, 1.0 / 32, length, 8}, {100, 1.0 / 4, length, 4}, {100, 2, length, 1}, // eight, if they fit the test
		{1000, 1.0 / (1 << 16), time.Millisecond, 131}, {1 << 20, 0, length, 1 << 20}, // a round takes 2 ms or more
	} {
		if got := streamCount(c.count, c.per, c.length); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestEnoughRoundsOfAStream(t *testing.T) {
	steady, noisy := slices.Repeat([]float64{1}, 32), slices.Repeat([]float64{1, 3}, 16)
	for _, c := range []struct {
		rounds []float64
		spent  time.Duration
		want   bool
	}{
		{steady[:6], 100, true}, {steady[:6], 99, false}, {steady[:5], 399, false}, {steady[:3], 400, true}, {steady[:2], 1000, false},
		{noisy[:31], 399, false}, {noisy[:31], 400, true}, {noisy, 100, true},
	} {
		if got := (&streamRun{seconds: c.rounds, length: 100}).isEnough(c.spent); got != c.want {
			t.Errorf("rounds of %g s in %d %% of the time: enough is %t", c.rounds, c.spent, got)
		}
	}
}

// A countedPair takes the same time for each message, and records the number in each round.
type countedPair struct {
	seconds float64
	counts  []int
}

func (p *countedPair) Run(t rdma.Test) ([]float64, error) {
	p.counts = append(p.counts, t.Count)
	return slices.Repeat([]float64{p.seconds}, t.Count), nil
}

// A latency is half a round trip.
func TestPingPongsFitTheTime(t *testing.T) {
	for seconds, want := range map[float64]int{1: 8, 4.5: 9, 499.5: 999, 600: 1000} {
		p := &countedPair{seconds: 0.25}
		if out, err := timeLatency(p, seconds); err != nil || !slices.Equal(p.counts, []int{8, want}) || out.Warmup != 8 || out.Median != 0.25 {
			t.Errorf("%g s: rounds of %d, %+v, %v; want %d ping-pongs", seconds, p.counts, out, err, want)
		}
	}
}
