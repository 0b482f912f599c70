package runner

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"busbw/collectives/transport"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/stats"
)

// A streamRun is one end's part in a bandwidth test. It occupies the rank's thread over several commands.
type streamRun struct {
	test   rdma.Test
	length time.Duration // of the timed part
	client bool

	timing, stopping  atomic.Bool   // set by commands
	warm, timed, done chan struct{} // closed by the rank; a server or a failed client closes only done

	seconds  []float64     // per message, for each timed round
	total    float64       // seconds of the timed rounds
	messages int           // in the timed rounds
	untimed  time.Duration // between the rounds of the timed part
	warmup   int
	spoiled  spoiledRounds
	isBusy   bool // too few rounds were not spoiled
	err      error
}

const (
	streamRounds    = 8 // per timed part, on a link that is fast enough
	minStreamRounds = 3
	maxStreamRounds = 4 * streamRounds // while the rounds are noisy
	// minStreamCount messages in a round hide the round trip at its end: 4 µs are 0.3 % of 8 × 8 MiB at 400 Gb/s.
	minStreamCount = 8
	minRoundTime   = 2 * time.Millisecond
	// maxGrowth limits a round's messages relative to the previous round's. Traffic shapers pass the first ones at once.
	maxGrowth = 4
)

// streamCount returns the number of messages for the next round, after one of count messages that took per seconds each.
func streamCount(count int, per float64, length time.Duration) int {
	per = max(per, 1e-9)
	round := max(length/streamRounds, minRoundTime).Seconds()
	want := max(round/per, min(minStreamCount, streamRounds*round/per))
	return int(max(1, min(want, float64(maxGrowth*count), 1<<20)))
}

// send streams rounds of writes until it is told to stop. now is the clock.
func (s *streamRun) send(p streamer, now func() time.Duration) error {
	t := s.test
	t.Count = 1
	var warm, timed bool
	var spent time.Duration // in the timed rounds
	per := math.Inf(1)      // seconds of a message
	for !s.stopping.Load() {
		counts, began := s.timing.Load() && !timed, now()
		times, err := p.Run(t)
		if err != nil {
			return err
		}
		if counts {
			s.untimed += now() - began - toDuration(times[0]*float64(t.Count))
		}
		preemption := p.Preemption()
		switch {
		case counts && preemption.Spoils():
			s.spoiled.add(preemption, t.Count, now()-began)
			timed = s.spoiled.areTooMany(s.length)
			s.isBusy = timed && !s.hasMinimum(spent)
		case counts:
			s.seconds = append(s.seconds, times[0])
			s.total, s.messages = s.total+times[0]*float64(t.Count), s.messages+t.Count
			spent += timeOfRound(times[0], t.Count)
			timed = s.isEnough(spent)
		case !timed:
			s.warmup += t.Count
		}
		if counts && timed {
			close(s.timed)
		}
		if !preemption.Spoils() || times[0] < per {
			per = times[0]
		}
		length := s.length
		if s.hasGaps() && !timed {
			length *= time.Duration(1 + len(s.seconds))
		}
		next := streamCount(t.Count, per, length) + s.spoiled.extraMessages(per)
		if !warm && next < maxGrowth*t.Count {
			warm = true
			close(s.warm)
		}
		t.Count = next
	}
	return nil
}

// hasGaps reports whether the untimed exchanges before the rounds add up to a round, as on busy CPUs. A stall that begins in one is
// in no round, so a short test could miss all stalls. The rounds then grow: they have fewer gaps, and no period.
func (s *streamRun) hasGaps() bool { return s.untimed > max(s.length/streamRounds, minRoundTime) }

// hasMinimum reports whether the timed rounds give a result.
func (s *streamRun) hasMinimum(spent time.Duration) bool {
	return len(s.seconds) >= minStreamRounds && spent >= s.length
}

// isEnough reports whether the timed rounds suffice. Noisy ones may take four times as long as requested. So do those with gaps.
func (s *streamRun) isEnough(spent time.Duration) bool {
	n := len(s.seconds)
	if !s.hasMinimum(spent) {
		return false
	}
	return n >= maxStreamRounds || spent >= 4*s.length || n >= minPairRounds && !stats.IsNoisy(s.seconds) && !s.hasGaps()
}

// outcome returns the times of a client. A stall lengthens only one round, so only the mean shows it.
// A stall that the thread has seen counts even if its round was spoiled later.
func (s *streamRun) outcome() launch.StreamOutcome {
	if s.isBusy {
		return launch.StreamOutcome{Busy: s.spoiled.busyEnds()}
	}
	seconds, messages := s.spoiled.atBest(slices.Min(s.seconds))
	mean := max(s.total/float64(s.messages), (s.total+seconds)/float64(s.messages+messages))
	return launch.StreamOutcome{Median: stats.Median(s.seconds), Mean: mean, Seconds: s.seconds, Warmup: s.warmup}
}

// runStream is the rank's part in a bandwidth test.
func (k *rank) runStream() error {
	e := k.end
	if !e.run.client {
		return e.stream.Serve()
	}
	if err := e.run.send(e.stream, machineClock); err != nil {
		return err
	}
	return e.stream.End()
}

// checkRoles returns an error unless every rank with a role in the test has an end.
func (r *runner) checkRoles(b launch.StreamTest) error {
	if len(b.Roles) != len(r.ranks) || !(b.Seconds >= 0) || b.Seconds > 24*3600 {
		return fmt.Errorf("invalid pair test: %g s on %d of %d ranks", b.Seconds, len(b.Roles), len(r.ranks))
	}
	for i, k := range r.ranks {
		if b.Roles[i] != launch.StreamIdle && k.end == nil {
			return fmt.Errorf("rank %d has no peer for the pair test", k.global)
		}
	}
	return nil
}

// startStreams starts a bandwidth test, and returns when the local clients have warmed up. The streams keep running.
func (r *runner) startStreams(ctx context.Context, b launch.StreamTest) (any, error) {
	if err := r.checkRoles(b); err != nil {
		return nil, err
	}
	r.collectGarbage()
	demoteSysmon()
	if err := r.snapshotCounters(); err != nil {
		return nil, err
	}
	for i, k := range r.ranks {
		if b.Roles[i] == launch.StreamIdle {
			continue
		}
		e := k.end
		if e.stream == nil {
			return nil, fmt.Errorf("rank %d: its stream has failed before", k.global)
		}
		run := &streamRun{
			test: rdma.Test{Verb: rdma.Write, Size: e.bytes, Bidirectional: b.Both}, length: toDuration(b.Seconds),
			client: b.Roles[i] == launch.StreamClient, warm: make(chan struct{}), timed: make(chan struct{}), done: make(chan struct{}),
		}
		e.run = run
		r.streaming = append(r.streaming, k)
		k.work <- func() {
			defer close(run.done)
			run.err = k.runStream()
			switch {
			case run.err == nil:
			case e.gpu == nil:
				r.abort.Set(run.err)
			default: // without its queue pairs, a peer that waits for it fails too
				r.abort.Set(k.closeStream())
			}
		}
	}
	return struct{}{}, r.awaitClients(ctx, func(s *streamRun) <-chan struct{} { return s.warm })
}

// awaitClients waits until each local client has reached a phase or has failed.
func (r *runner) awaitClients(ctx context.Context, phase func(*streamRun) <-chan struct{}) error {
	for _, k := range r.streaming {
		if run := k.end.run; run.client {
			select {
			case <-phase(run):
			case <-run.done:
			case <-ctx.Done():
			}
		}
	}
	return r.abort.Err()
}

// timeStreams returns when the local clients have timed enough rounds. The streams keep running.
func (r *runner) timeStreams(ctx context.Context) (any, error) {
	for _, k := range r.streaming {
		k.end.run.timing.Store(true)
	}
	return struct{}{}, r.awaitClients(ctx, func(s *streamRun) <-chan struct{} { return s.timed })
}

// stopStreams stops the local clients and returns their times.
func (r *runner) stopStreams(ctx context.Context) (any, error) {
	for _, k := range r.streaming {
		k.end.run.stopping.Store(true)
	}
	if err := r.awaitClients(ctx, func(s *streamRun) <-chan struct{} { return s.done }); err != nil {
		return nil, err
	}
	reply := launch.StreamReply{Ends: make([]launch.StreamOutcome, len(r.ranks))}
	for _, k := range r.streaming {
		run, out := k.end.run, &reply.Ends[k.global-r.first]
		switch {
		case !run.client:
		case run.err != nil:
			out.Error = causeOf(run.err)
		case len(run.seconds) > 0 || run.isBusy:
			*out = run.outcome()
		}
	}
	return reply, nil
}

var errClientFailed = errors.New("the other end has failed")

// checkStreams waits for the local servers, and validates the last message of every end that received.
func (r *runner) checkStreams(ctx context.Context, b launch.StreamCheckBody) (any, error) {
	reply := launch.StreamReply{Ends: make([]launch.StreamOutcome, len(r.ranks))}
	var receivers []*rank
	for _, k := range r.streaming {
		run, local := k.end.run, k.global-r.first
		failed := slices.Contains(b.Failed, local)
		if failed {
			k.end.abort.Set(errClientFailed)
		}
		select {
		case <-run.done:
		case <-ctx.Done():
			return nil, r.abort.Err()
		}
		switch {
		case failed && (run.err == nil || errors.Is(run.err, transport.ErrAborted)): // not this end's fault
		case run.err != nil:
			reply.Ends[local] = launch.StreamOutcome{Error: causeOf(run.err), Unanswered: rdma.IsUnanswered(run.err)}
		case b.Validate && (!run.client || run.test.Bidirectional):
			receivers = append(receivers, k)
		}
	}
	r.streaming = nil
	return &reply, r.onRanks(receivers, func(k *rank) (err error) {
		reply.Ends[k.global-r.first].Wrong, err = k.countWrong()
		return err
	})
}

// endStreams ends a test that is still running, and closes all ends. The process is exiting.
func (r *runner) endStreams() {
	for _, k := range r.streaming {
		k.end.run.stopping.Store(true)
		k.end.abort.Set(errLaunchEnded)
	}
	_ = r.onRanks(r.ranks, (*rank).closeEnd) // each thread leaves its stream first
}

// continuesStreams reports whether a command may arrive while streams occupy the ranks' threads.
func continuesStreams(kind string) bool {
	return kind == launch.KindStreamTime || kind == launch.KindStreamStop || kind == launch.KindStreamCheck || kind == launch.KindExit
}

// measureLatencies runs the ping-pongs of the local ranks one after the other, so that no two compete for a port or a
// CPU. Both ends of a pair have the same local rank, so all nodes keep the same order.
func (r *runner) measureLatencies(b launch.StreamTest) (any, error) {
	if err := r.checkRoles(b); err != nil {
		return nil, err
	}
	if err := r.snapshotCounters(); err != nil {
		return nil, err
	}
	reply := launch.StreamReply{Ends: make([]launch.StreamOutcome, len(r.ranks))}
	for i, role := range b.Roles {
		if role == launch.StreamIdle {
			continue
		}
		err := r.onRanks(r.ranks[i:i+1], func(k *rank) (err error) {
			reply.Ends[i], err = k.runLatency(role, b.Seconds)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return reply, nil
}

// runLatency is the rank's part in a latency test.
func (k *rank) runLatency(role launch.StreamRole, seconds float64) (launch.StreamOutcome, error) {
	if role == launch.StreamServer {
		return launch.StreamOutcome{}, k.end.latency.Serve()
	}
	out, err := timeLatency(k.end.latency, seconds)
	if err != nil {
		return out, err
	}
	return out, k.end.latency.End()
}

const (
	minPingPongs   = 8
	maxPingPongs   = 1000 // the default of ib_write_lat
	latencySamples = 20   // in a reply
)

// timeLatency warms up, and then times as many ping-pongs as fit the given seconds.
func timeLatency(p pairRunner, seconds float64) (launch.StreamOutcome, error) {
	t := rdma.Test{Verb: rdma.Write, Latency: true, Size: latencyBytes, Count: minPingPongs}
	out := launch.StreamOutcome{Warmup: t.Count}
	times, err := p.Run(t)
	if err != nil {
		return out, err
	}
	t.Count = int(min(max(seconds/max(2*stats.Median(times), 1e-9), minPingPongs), maxPingPongs))
	if times, err = p.Run(t); err != nil {
		return out, err
	}
	n := min(len(times), latencySamples)
	for i := range n {
		out.Seconds = append(out.Seconds, times[i*len(times)/n])
	}
	slices.Sort(times)
	out.Median, out.P99 = stats.Median(times), stats.NearestRank(times, 0.99)
	return out, nil
}
