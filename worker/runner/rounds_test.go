package runner

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"busbw/rdma"
)

// A scriptedPair takes the next of its times for each message of a round, and keeps the last.
type scriptedPair struct {
	seconds []float64
	counts  []int
	after   func(rounds int)
}

func (*scriptedPair) Preemption() rdma.Preemption { return rdma.Preemption{} }

func (p *scriptedPair) Run(t rdma.Test) ([]float64, error) {
	p.counts = append(p.counts, t.Count)
	if p.after != nil {
		p.after(len(p.counts))
	}
	return []float64{p.seconds[min(len(p.counts), len(p.seconds))-1]}, nil
}

// A link test warms up until two rounds agree, for at most three.
func TestKnownWarmupOfALinkTest(t *testing.T) {
	const fast = 1.0 / 8192 // 409 messages in 50 ms
	for want, seconds := range map[string][]float64{
		"417 true 2454": {fast}, "673 true 2454": {2 * fast, fast}, "520 false 2454": {4 * fast, 2 * fast, fast},
	} {
		out, err := timePair(&scriptedPair{seconds: seconds}, rdma.Test{}, 0, 0)
		if got := fmt.Sprint(out.Warmup, out.Settled, out.Messages); err != nil || got != want {
			t.Errorf("%g: warm-up, settled and messages are %s, want %s; %v", seconds, got, want, err)
		}
	}
}

// Rounds grow fourfold. Only those that begin after the command are timed, and only until there are enough.
func TestKnownRoundsOfAStream(t *testing.T) {
	run := &streamRun{length: 800 * time.Second, warm: make(chan struct{}), timed: make(chan struct{})}
	var warm []bool
	p := &scriptedPair{seconds: []float64{2, 2, 2, 2, 1}, after: func(rounds int) {
		warm = append(warm, isClosed(run.warm))
		run.timing.Store(rounds >= 4)
		run.stopping.Store(rounds == 14)
	}}
	err := run.send(p, func() time.Duration { return time.Duration(len(p.counts)) * 100 * time.Second })
	const want = "[1 4 16 50 50 100] 3 71 [1 1 1 1 1 1 1 1 1]" // 50 s, and 100 s eight times
	if got := fmt.Sprint(p.counts[:6], slices.Index(warm, true), run.warmup, run.seconds); err != nil || got != want {
		t.Errorf("messages, rounds until warm, warm-up and times are %s, want %s; %v", got, want, err)
	}
}

// A port that stalls between two rounds must not use up the time of its test, which would then miss all stalls.
func TestStallBetweenRoundsIsNotTimed(t *testing.T) {
	const per, length, stall = 1e-4, 50 * time.Millisecond, 30 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		run := &streamRun{length: length, warm: make(chan struct{}), timed: make(chan struct{})}
		began, p := time.Now(), &scriptedPair{seconds: []float64{per}}
		p.after = func(rounds int) {
			time.Sleep(toDuration(per*float64(p.counts[rounds-1])) + stall)
			run.timing.Store(isClosed(run.warm))
			run.stopping.Store(isClosed(run.timed))
		}
		must(t, run.send(p, func() time.Duration { return time.Since(began) }))
		link, err := timePair(p, rdma.Test{}, 20, length.Seconds())
		must(t, err)
		loopback, err := timeUnspoiled(p, rdma.Test{}, 1)
		must(t, err)
		if run.messages < 500 || link.Messages != 500 || loopback.Messages != 10_000 {
			t.Errorf("%d, %d and %d messages were timed; want 500 or more, 500 and 10000", run.messages, link.Messages, loopback.Messages)
		}
	})
}

func TestLatencySamplesSpanTheTest(t *testing.T) {
	out, err := timeLatency(rampPair{}, 0.05)
	if err != nil || out.Warmup != 8 || len(out.Seconds) != 20 {
		t.Fatalf("%+v, %v", out, err)
	}
	for i, s := range out.Seconds {
		if int(math.Round(s*1e9)) != 50*i+1 {
			t.Errorf("sample %d is ping-pong %g", i, s*1e9)
		}
	}
}
