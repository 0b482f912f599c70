package runner

import (
	"slices"
	"testing"
	"time"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/record"
)

func TestLimitsOfABatch(t *testing.T) {
	for b, valid := range map[launch.BatchBody]bool{
		{Iterations: 1, Aggregate: 1}: true, {Iterations: 0, Aggregate: 1}: false, {Iterations: 1, Aggregate: 0}: false,
		{Iterations: 1_000_000, Aggregate: 100_000}: true, {Iterations: 1_000_001, Aggregate: 1}: false, {Iterations: 1, Aggregate: 100_001}: false,
		{Iterations: 1, Aggregate: 1, Replay: true}: false,
	} {
		b.Mode = record.Pipelined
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

func TestMessagesOfALinkTest(t *testing.T) {
	for _, c := range []struct {
		latency   bool
		per, test float64 // seconds
		want      int
	}{
		{true, 1.0 / (1 << 16), 1, 3276}, {true, 1.0 / (1 << 16), 0, 3276}, {true, 1.0 / (1 << 16), 1.0 / 64, 1024}, // a round takes 50 ms
		{true, 1.0 / 1024, 1, 51}, {false, 1.0 / 1024, 1, 256}, {false, 1.0 / 128, 1, 64}, // full queues, if they take at most 500 ms
		{false, 1, 1, 8}, {false, 0, 1, 1 << 20},
	} {
		if got := messagesPerRound(rdma.Test{Latency: c.latency}, c.per, roundSeconds(c.test)); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

// The buffers of four ranks rotate through 128 MiB, so that no iteration finds its data in the caches.
func TestSlotsOfARotation(t *testing.T) {
	for _, c := range []struct {
		bytes           int64
		rotate, inPlace bool
		graphs, slots   int
		slotBytes       int64
	}{
		{1 << 20, false, false, 0, 1, 2 << 20}, {1 << 20, true, false, 0, 32, 2 << 20}, {1 << 20, true, true, 0, 32, 1 << 20},
		{1<<20 + 4, true, true, 0, 31, 1<<20 + 4096}, {1 << 20, true, false, graphSets, 16, 2 << 20},
		{4, true, false, 0, 4096, 8192}, {1 << 30, true, false, 0, 2, 2 << 30},
	} {
		active := &activeCase{groups: [][]int{{0, 1, 2, 3}}, graphSets: c.graphs}
		active.Op, active.Dtype, active.Count, active.InPlace = schedule.AllReduce, reduce.Float, c.bytes/4, c.inPlace
		r := &runner{spec: testSpec(nil, 4)}
		for me := range 4 {
			r.ranks = append(r.ranks, &rank{me: me, program: new(collectives.Program)})
		}
		if need := r.planSlots(active, c.rotate); r.ranks[3].slots.count != c.slots || need != 4*int64(c.slots)*c.slotBytes {
			t.Errorf("%+v: %d slots, %d bytes", c, r.ranks[3].slots.count, need)
		}
	}
}

func TestBuffersAreUsedInTurn(t *testing.T) {
	k := &rank{slots: slots{count: 3, strideIn: 4096, strideOut: 4096, strideWork: 4096, needIn: 1, needOut: 1, needWork: 1}}
	if err := k.slots.allocate(false, nil); err != nil {
		t.Fatal(err)
	}
	defer k.slots.free()
	for _, g := range k.slots.regions() {
		clear(g.Span(0, g.size))
	}
	for turn := range 7 {
		b := k.nextBuffers()
		if got := [3]byte{b.In[0], b.Out[0], b.Work[0]}; got != [3]byte{byte(turn / 3), byte(turn / 3), byte(turn / 3)} {
			t.Errorf("turn %d: the buffers were used %d times before", turn, got)
		}
		b.In[0], b.Out[0], b.Work[0] = b.In[0]+1, b.Out[0]+1, b.Work[0]+1
	}
}
