package runner

import (
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"busbw/collectives/reduce"
	"busbw/collectives/transport"
	"busbw/coordinator/launch"
	"busbw/rdma"
)

// A clockedPair carries messages at a fixed rate on a fake clock, and plays the coordinator's part in a stream.
type clockedPair struct {
	run       *streamRun
	gbps      float64
	roundTrip time.Duration
	stall     time.Duration // it sends for so long, and then stalls for as long
	now       time.Duration
	extra     int // rounds after the timed ones
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (*clockedPair) Preemption() rdma.Preemption { return rdma.Preemption{} }

func (p *clockedPair) Run(t rdma.Test) ([]float64, error) {
	p.run.timing.Store(isClosed(p.run.warm))
	if isClosed(p.run.timed) {
		p.extra++
		p.run.stopping.Store(p.extra == 2)
	}
	took := p.roundTrip + toDuration(float64(t.Size*t.Count)/p.gbps/1e9)
	if p.stall > 0 && p.now%(2*p.stall)+took >= p.stall {
		took += p.stall
	}
	p.now += took
	return []float64{took.Seconds() / float64(t.Count)}, nil
}

// A stream finds the rate of its link within 0.3 %, stays short on slow links, and sends until it is stopped.
func TestStreamRateAndDuration(t *testing.T) {
	for _, c := range []struct {
		name      string
		gbps      float64
		bytes     int
		roundTrip time.Duration
		length    time.Duration
		longest   time.Duration
	}{
		{"400 Gb/s", 49.4, 16 << 20, 4 * time.Microsecond, 50 * time.Millisecond, 100 * time.Millisecond},
		{"800 Gb/s in a watch", 98.8, 4 << 20, 4 * time.Microsecond, 20 * time.Millisecond, 40 * time.Millisecond},
		{"small messages", 49.4, 8 << 10, 4 * time.Microsecond, time.Millisecond, 20 * time.Millisecond},
		{"Soft-RoCE", 0.02, 256 << 10, 100 * time.Microsecond, 50 * time.Millisecond, 400 * time.Millisecond},
		{"one message takes longer than the test", 0.02, 16 << 20, time.Millisecond, 50 * time.Millisecond, 6 * time.Second},
	} {
		run := &streamRun{test: rdma.Test{Verb: rdma.Write, Size: c.bytes}, length: c.length,
			warm: make(chan struct{}), timed: make(chan struct{})}
		p := &clockedPair{run: run, gbps: c.gbps, roundTrip: c.roundTrip}
		if err := run.send(p, func() time.Duration { return p.now }); err != nil {
			t.Fatal(err)
		}
		share := float64(c.bytes) / run.outcome().Mean / 1e9 / c.gbps
		if share < 0.997 || share > 1 || p.now > c.longest || len(run.seconds) < minStreamRounds || p.extra != 2 {
			t.Errorf("%s: %.4f of the rate in %d rounds and %s, and %d rounds more", c.name, share, len(run.seconds), p.now, p.extra)
		}
	}
}

func TestStreamCountsItsStalls(t *testing.T) {
	run := &streamRun{test: rdma.Test{Verb: rdma.Write, Size: 16 << 20}, length: 50 * time.Millisecond,
		warm: make(chan struct{}), timed: make(chan struct{})}
	p := &clockedPair{run: run, gbps: 50, stall: 40 * time.Millisecond}
	if err := run.send(p, func() time.Duration { return p.now }); err != nil {
		t.Fatal(err)
	}
	full, out := float64(run.test.Size)/50e9, run.outcome()
	if mean, median := full/out.Mean, full/out.Median; mean < 0.4 || mean > 0.6 || median < 0.99 {
		t.Errorf("the mean has %.2f of the rate and the median %.2f, want half and all", mean, median)
	}
}

// A gappyPair is a port that sends for 30 ms and stalls for 20 ms. Its threads share their CPUs, so that the untimed exchange
// before a round takes up to 8 ms of sending time.
type gappyPair struct {
	clockedPair
	random *rand.Rand
}

// pass lets the port send for a time, and returns how long that took.
func (p *gappyPair) pass(sending time.Duration) time.Duration {
	const on, off = 30 * time.Millisecond, 20 * time.Millisecond
	stalls := int((p.now%(on+off) + sending) / on)
	took := sending + time.Duration(stalls)*off
	p.now += took
	return took
}

func (p *gappyPair) Run(t rdma.Test) ([]float64, error) {
	p.run.timing.Store(isClosed(p.run.warm))
	p.run.stopping.Store(isClosed(p.run.timed))
	p.pass(time.Duration(p.random.Int64N(int64(8 * time.Millisecond))))
	return []float64{p.pass(toDuration(float64(t.Size*t.Count)/p.gbps/1e9)).Seconds() / float64(t.Count)}, nil
}

func TestStreamSeesStallsAlthoughSomeFallBetweenItsRounds(t *testing.T) {
	passed := 0
	for seed := range uint64(1000) {
		run := &streamRun{test: rdma.Test{Verb: rdma.Write, Size: 16 << 20}, length: 50 * time.Millisecond,
			warm: make(chan struct{}), timed: make(chan struct{})}
		p := &gappyPair{clockedPair{run: run, gbps: 50}, rand.New(rand.NewPCG(seed, 1))}
		must(t, run.send(p, func() time.Duration { return p.now }))
		if float64(run.test.Size)/run.outcome().Mean/50e9 >= 0.8 {
			passed++
		}
	}
	if passed > 10 {
		t.Errorf("a port at 60 %% of its rate reached 80 %% in %d of 1000 tests", passed)
	}
}

// rampPair answers the i-th ping-pong of a round in i+1 ns.
type rampPair struct{}

func (rampPair) Run(t rdma.Test) (times []float64, err error) {
	for i := range t.Count {
		times = append(times, float64(i+1)*1e-9)
	}
	return times, nil
}

func TestLatencyPercentiles(t *testing.T) {
	out, err := timeLatency(rampPair{}, 0.05)
	if err != nil || int(out.Median*1e9) != 500 || int(out.P99*1e9+0.5) != 990 || len(out.Seconds) != latencySamples {
		t.Errorf("%+v, %v; want the median and 99th percentile of 1 to 1000 ns", out, err)
	}
}

// streamingNode returns a runner whose ranks from 2 on are in these runs. Nil is an idle rank.
func streamingNode(t *testing.T, runs ...*streamRun) *runner {
	r := unopenedNode(t, 2, len(runs))
	for i, run := range runs {
		if run != nil {
			run.warm, run.timed, run.done = make(chan struct{}), make(chan struct{}), make(chan struct{})
			r.ranks[i].end = &streamEnd{run: run, peer: 7, abort: &transport.Abort{}}
			r.streaming = append(r.streaming, r.ranks[i])
		}
	}
	return r
}

func TestStreamCommandsWaitForClientsOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, failed := &streamRun{err: io.EOF}, &streamRun{client: true, err: io.EOF, seconds: []float64{1}}
		single, untimed := &streamRun{client: true, seconds: []float64{4}, total: 8, messages: 2}, &streamRun{client: true, warmup: 3}
		slow := &streamRun{client: true, seconds: []float64{9, 1, 2}, total: 15, messages: 5, warmup: 21}
		r, began := streamingNode(t, nil, server, failed, slow, single, untimed), time.Now()
		for _, phase := range []chan struct{}{failed.done, single.done, untimed.done, slow.warm} {
			close(phase)
		}
		time.AfterFunc(3*time.Second, func() { close(slow.timed) })
		time.AfterFunc(5*time.Second, func() { close(slow.done) })
		replyTo[struct{}](t, r, launch.KindStreamTime, nil)
		expectKnown(t, "timed", []any{time.Since(began), slow.timing.Load(), slow.stopping.Load()}, []any{3 * time.Second, true, false})
		expectKnown(t, "outcomes", replyTo[launch.StreamReply](t, r, launch.KindStreamStop, nil).Ends, []launch.StreamOutcome{
			{}, {}, {Error: "EOF"}, {Median: 2, Mean: 3, Seconds: []float64{9, 1, 2}, Warmup: 21},
			{Median: 4, Mean: 4, Seconds: []float64{4}}, {},
		})
		expectKnown(t, "stopped", []any{time.Since(began), slow.stopping.Load()}, []any{5 * time.Second, true})
	})
}

// The last message of each end has three wrong bytes.
func TestWhichEndOfAStreamIsBlamed(t *testing.T) {
	for name, c := range map[string]struct {
		client, both, peerFailed, unvalidated bool
		err                                   error
		want                                  launch.StreamOutcome
	}{
		"a server receives":                       {want: launch.StreamOutcome{Wrong: 3}},
		"a client does not":                       {client: true},
		"unless both send":                        {client: true, both: true, want: launch.StreamOutcome{Wrong: 3}},
		"without validation":                      {unvalidated: true},
		"the peer failed":                         {peerFailed: true},
		"the peer failed, which aborted this end": {peerFailed: true, err: transport.ErrAborted},
		"both failed":                             {peerFailed: true, err: io.EOF, want: launch.StreamOutcome{Error: "EOF"}},
		"no answer": {err: rdma.ErrDead,
			want: launch.StreamOutcome{Error: rdma.ErrDead.Error(), Unanswered: true}},
	} {
		r := streamingNode(t, nil, &streamRun{client: c.client, err: c.err, test: rdma.Test{Bidirectional: c.both}})
		e, b := r.ranks[1].end, launch.StreamCheckBody{Validate: !c.unvalidated, Failed: []int{0}}
		close(e.run.done)
		e.target = make([]byte, 100)
		reduce.FillSource(e.target, reduce.Uint8, 7, 0)
		for _, i := range []int{0, 40, 99} {
			e.target[i]++
		}
		if c.peerFailed {
			b.Failed = []int{1}
		}
		expectKnown(t, name, replyTo[launch.StreamReply](t, r, launch.KindStreamCheck, b).Ends, []launch.StreamOutcome{{}, c.want})
		expectKnown(t, name+": aborted, and still streaming", []any{e.abort.Err() != nil, len(r.streaming)}, []any{c.peerFailed, 0})
	}
}

func TestExitDuringAStream(t *testing.T) {
	r := streamingNode(t, &streamRun{})
	e := r.ranks[0].end
	if _, err := r.handle(t.Context(), launch.Command{Kind: launch.KindMark}); err == nil {
		t.Error("another command is accepted")
	}
	replyTo[struct{}](t, r, launch.KindExit, nil)
	r.endStreams()
	expectKnown(t, "stopping, aborted and closed", []any{e.run.stopping.Load(), e.abort.Err(), r.ranks[0].end == nil},
		[]any{true, errLaunchEnded, true})
}

func TestRolesNeedEnds(t *testing.T) {
	r, roles := streamingNode(t, nil, &streamRun{}), []launch.StreamRole{launch.StreamIdle, launch.StreamClient}
	for name, c := range map[string]struct {
		roles   []launch.StreamRole
		seconds float64
		valid   bool
	}{
		"no time":           {roles, 0, true},
		"a day":             {roles, 86400, true},
		"longer":            {roles, 86401, false},
		"negative":          {roles, -0.1, false},
		"a role is missing": {roles[:1], 1, false},
		"an end is missing": {[]launch.StreamRole{launch.StreamServer, launch.StreamIdle}, 1, false},
	} {
		expectKnown(t, name, r.checkRoles(launch.StreamTest{Roles: c.roles, Seconds: c.seconds}) == nil, c.valid)
	}
	if _, err := r.startStreams(t.Context(), launch.StreamTest{Roles: roles}); err == nil {
		t.Error("a failed stream has started again")
	}
}

// A listedPair returns the same times in each round.
type listedPair []float64

func (p listedPair) Run(rdma.Test) ([]float64, error) { return slices.Clone(p), nil }

func TestLatencyOfUnorderedPingPongs(t *testing.T) {
	times := listedPair{5, 90, 1, 7, 3, 2, 8, 4}
	got, err := timeLatency(times, 0)
	must(t, err)
	expectKnown(t, "outcome", got, launch.StreamOutcome{Median: 4.5, P99: 90, Seconds: times, Warmup: 8})
}

func TestPingPongsAreWritesOfEightBytes(t *testing.T) {
	p := &steadyPair{per: 1}
	_, err := timeLatency(p, 0)
	must(t, err)
	expectKnown(t, "timed round", p.rounds[1], rdma.Test{Verb: rdma.Write, Latency: true, Size: 8, Count: 8})
}

func TestRoundOfASlowLinkFitsTheTest(t *testing.T) {
	expectKnown(t, "messages of 0.21 s in 1 s", streamCount(100, 0.21, time.Second), 4)
}
