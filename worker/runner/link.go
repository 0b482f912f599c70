package runner

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/stats"
)

// openPair opens this node's end of a link test, on its first rank.
func (r *runner) openPair(b launch.PairBody) (any, error) {
	if r.mesh == nil {
		return nil, errors.New("cannot run a link test: this node has no RDMA device")
	}
	var reply launch.PairReply
	return &reply, r.onRanks(r.ranks[:1], func(k *rank) (err error) {
		q := &k.queues
		if err := k.closePair(); err != nil || b.Peer < 0 {
			return err
		}
		cfg := rdma.PairConfig{Rank: k.global, Peer: b.Peer, QPs: b.QPs, Depth: b.Depth, MaxSize: b.MaxSize, MTU: b.MTU, Abort: r.abort}
		if b.GPU {
			if q.pairGPU, err = k.allocPairBuffers(r, b); err != nil {
				return err
			}
			cfg.Memory, reply.Registration = q.pairGPU.region, q.pairGPU.region.How
			reply.TooFar = r.readTopology().whyTooFar(r.gpus.own[0], q.devices[0].Rail.HCA.Name)
		}
		q.pair, err = rdma.NewPair(q.devices[0], cfg)
		if err == nil {
			reply.Hello = q.pair.Hello()
		}
		return err
	})
}

// closePair releases the rank's end of a link test, if it has one.
func (k *rank) closePair() (err error) {
	q := &k.queues
	if q.pair != nil {
		err = q.pair.Close()
	}
	if q.pairGPU != nil && err == nil {
		err = k.gpuCtx.Free(q.pairGPU.memory)
	}
	q.pair, q.pairGPU = nil, nil
	return err
}

// joinPair connects this node's end to the peer's.
func (r *runner) joinPair(b launch.PairReply) (any, error) {
	var reply launch.JoinReply
	return &reply, r.onRanks(r.ranks[:1], func(k *rank) error {
		p := k.queues.pair
		if p == nil {
			return nil
		}
		if err := p.Connect(b.Hello); err != nil {
			return err
		}
		as, err := p.Attributes()
		reply = addAttributes(reply, as)
		return err
	})
}

// testPair runs a link test as the client or the server.
func (r *runner) testPair(b launch.PairTest) (any, error) {
	t, err := rdma.ParseKind(b.Kind)
	if err != nil {
		return nil, err
	}
	t.Size, t.Bidirectional = b.Size, b.Both
	if !(b.Seconds >= 0) || b.Seconds > 24*3600 || b.Count < 0 {
		return nil, fmt.Errorf("invalid link test: %d messages for %g s", b.Count, b.Seconds)
	}
	var reply launch.PairTimes
	err = r.onRanks(r.ranks[:1], func(k *rank) (err error) {
		if err := k.fillPair(t); err != nil {
			return err
		}
		switch p := k.queues.pair; {
		case p == nil:
		case !b.First:
			err = p.Serve()
		default:
			if reply, err = timePair(p, t, b.Count, b.Seconds); err == nil {
				err = p.End()
			}
		}
		if err == nil {
			reply.Wrong, err = k.checkPair(t)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	reply.Warnings, err = r.takeWarnings()
	return &reply, err
}

const (
	pairRoundSeconds = 0.05    // target duration of a round without a fixed message count
	minPairRounds    = 6       // needed for a confidence interval of the median
	maxPairSamples   = 100_000 // samples kept
	pairDepth        = 256     // enough messages to fill the queues
)

// A pairRunner is the client end of a link test.
type pairRunner interface {
	Run(rdma.Test) ([]float64, error)
}

// warmUpPair runs until two rounds agree, for at most three rounds. It sets the test's messages per round: count, unless that is 0.
func warmUpPair(p pairRunner, t *rdma.Test, count int, seconds float64) (out launch.PairTimes, err error) {
	t.Count = count
	if count == 0 {
		t.Count = 8
	}
	last := 0.0
	for range 3 {
		times, err := p.Run(*t)
		if err != nil {
			return out, err
		}
		per := mean(times)
		out.Warmup += t.Count
		out.Settled = last > 0 && stats.Settled(per, last)
		last = per
		if out.Settled {
			break
		}
		if count == 0 {
			t.Count = messagesPerRound(*t, per, roundSeconds(seconds))
		}
	}
	return out, nil
}

// needsRound reports whether a test goes on until it has timed the given seconds, in minPairRounds. That may take up to ten times as long.
func needsRound(rounds int, timed, elapsed time.Duration, seconds float64) bool {
	return (timed < toDuration(seconds) || rounds < minPairRounds) && elapsed < toDuration(10*seconds+1)
}

// timeOfRound returns what a round of a bandwidth test has timed. Only that counts toward the length of the test: a stall between
// two rounds is in no result, and would end the test before it has seen another.
func timeOfRound(per float64, messages int) time.Duration {
	return time.Duration(math.Round(per * float64(messages) * float64(time.Second)))
}

// timePair warms up, and then runs rounds for the given time. It keeps a uniform random sample of at most maxPairSamples times.
func timePair(p pairRunner, t rdma.Test, count int, seconds float64) (launch.PairTimes, error) {
	out, err := warmUpPair(p, &t, count, seconds)
	if err != nil {
		return out, err
	}
	var timed time.Duration
	for rounds, began := 0, time.Now(); needsRound(rounds, timed, time.Since(began), seconds); rounds++ {
		times, err := p.Run(t)
		if err != nil {
			return out, err
		}
		if t.Latency { // each message has its own time, which may be half of what it took
			timed = time.Since(began)
		} else {
			timed += timeOfRound(times[0], t.Count)
		}
		for i, s := range times {
			if seen := rounds*len(times) + i; seen < maxPairSamples {
				out.Seconds = append(out.Seconds, s)
			} else if at := rand.IntN(seen + 1); at < maxPairSamples {
				out.Seconds[at] = s
			}
		}
		out.Messages += t.Count
	}
	return out, nil
}

// roundSeconds returns the target duration of a round: pairRoundSeconds, unless the whole test is to be shorter.
func roundSeconds(testSeconds float64) float64 {
	if testSeconds > 0 {
		return min(pairRoundSeconds, testSeconds)
	}
	return pairRoundSeconds
}

// messagesPerRound returns the message count that makes a round last the given seconds. A bandwidth round also fills
// the queues, unless that takes ten times as long.
func messagesPerRound(t rdma.Test, per, seconds float64) int {
	n := int(seconds / max(per, 1e-9))
	if !t.Latency {
		n = max(n, min(pairDepth, int(10*seconds/max(per, 1e-9))))
	}
	return min(max(n, 8), 1<<20)
}

func mean(xs []float64) float64 {
	sum := sliceutil.Sum(xs)
	return sum / float64(max(1, len(xs)))
}

func toDuration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }
