package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"busbw/coordinator/launch"
	"busbw/rdma"
)

// trialPatience is how long a trial waits for a peer's device, which acknowledges without the peer's process.
const trialPatience = 2 * time.Second

// tryQueuePairs runs a step of a trial. The trial has links of its own, so its failure does not end the launch.
func (r *runner) tryQueuePairs(ctx context.Context, step launch.TryStep) (any, error) {
	if r.mesh == nil {
		return nil, errors.New("cannot try queue pairs: this node has no RDMA device")
	}
	var failure, err error
	switch step {
	case launch.TryConnect:
		failure, err = r.connectTrial(ctx)
	case launch.TrySend:
		failure = r.onRanks(r.ranks, func(k *rank) error { return k.queues.sendTrial(r.mesh.wanted[k.global]) })
	case launch.TryClose, launch.TryAbandon:
		err = r.onRanks(r.ranks, func(k *rank) error {
			if err := k.queues.closeTrial(); err != nil || step == launch.TryClose {
				return err
			}
			return k.retireLink()
		})
	default:
		err = fmt.Errorf("unknown step %q of a trial", step)
	}
	if failure == nil {
		return launch.TryReply{}, err
	}
	return launch.TryReply{Failure: failure.Error()}, err
}

// connectTrial opens and connects the trial's links. failure is an error of the queue pairs, and err any other.
func (r *runner) connectTrial(ctx context.Context) (failure, err error) {
	failure = r.onRanks(r.ranks, func(k *rank) (err error) {
		if peers := r.mesh.wanted[k.global]; len(peers) > 0 {
			k.queues.trial, err = rdma.NewBundle(k.queues.devices,
				rdma.LinkConfig{Rank: k.global, Peers: peers, Ring: rdma.TokenRing, Dead: trialPatience, Abort: r.abort})
		}
		return err
	})
	out := map[int][]hello{}
	for _, k := range r.ranks {
		for _, p := range r.mesh.wanted[k.global] {
			h := hello{From: k.global, To: p} // the peer's node waits for it even after a failure
			if failure == nil {
				h.Data, failure = k.queues.trial.Hello(p)
			}
			n := launch.NodeOf(r.spec.Nodes, p)
			out[n] = append(out[n], h)
		}
	}
	in, err := r.exchangeHellos(ctx, out, r.addrs)
	if err != nil || failure != nil {
		return failure, err
	}
	return r.onRanks(r.ranks, func(k *rank) error {
		for _, h := range in {
			if h.To != k.global || len(h.Data) == 0 || k.queues.trial == nil { // without data, the sender reports the failure
				continue
			}
			if err := k.queues.trial.Connect(h.From, h.Data); err != nil {
				return err
			}
		}
		return nil
	}), nil
}

// sendTrial sends a token to each peer, and waits until all have arrived.
func (q *rdmaState) sendTrial(peers []int) error {
	if q.trial == nil {
		return nil
	}
	link, token := q.trial.Link(), make([]byte, 8)
	for _, p := range peers {
		if err := link.Send(p, token); err != nil {
			return err
		}
	}
	if err := q.trial.Drain(); err != nil {
		return err
	}
	return link.Poll() // Drain does not report an earlier failure
}

func (q *rdmaState) closeTrial() (err error) {
	if q.trial != nil {
		err, q.trial = q.trial.Close(), nil
	}
	return err
}
