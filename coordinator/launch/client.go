package launch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/settings"
	"busbw/reports/record"
)

// A Client starts jobs on the workers of a cluster and queries their nodes.
type Client struct {
	*cluster.Cluster
	Command     string                                 // the busbw subcommand, shown to others who find the workers busy
	Iface       Iface                                  // selects the data network of all jobs
	BusyTimeout time.Duration                          // how long to wait for busy workers
	Note        func(string)                           // optional; reports what slows a running launch, and what nodes ignore
	Waiting     func(why error, timeout time.Duration) // optional; called once if workers are busy
	Stacks      io.Writer                              // optional; receives the faulting stack of a runner that crashes
	NCCLLog     io.Writer                              // optional; receives NCCL's log, at the levels that this process's environment names
	Owned       io.Closer                              // optional; the workers, if they end with this client

	reserved reservations

	mu       sync.Mutex
	attempts map[string]int // starts so far, by the job ID of the first
	ignored  []string       // what warnOfIgnored has reported
}

// Start starts a runner on each member. The members must be the spec's nodes.
func (c *Client) Start(ctx context.Context, members []cluster.Member, spec Spec) (*Session, error) {
	if len(members) == 0 || len(members) != len(spec.Nodes) {
		return nil, fmt.Errorf("launch of %d nodes with %d members", len(spec.Nodes), len(members))
	}
	for _, m := range members {
		if m.Problem != "" {
			return nil, fmt.Errorf("node %s cannot be used: %s", m, m.Problem)
		}
	}
	if err := cluster.CheckReleases(c.Self(), members); err != nil {
		return nil, err
	}
	if err := cluster.CheckAddresses(members, c.Self()); err != nil {
		return nil, err
	}
	if err := cluster.CheckBlocked(members...); err != nil {
		return nil, err
	}
	spec.Given = append(settings.NamesSetIn(os.Environ()), spec.Given...)
	spec.Command, spec.Coordinator, spec.Iface = c.Command, c.Self().ID, c.Iface
	var log *logPrinter
	if level, levels := os.Getenv(DebugLevelName), os.Getenv(DebugLevelsName); c.NCCLLog != nil && level+levels != "" {
		spec.Log.Level, spec.Log.Levels = level, levels
		log = &logPrinter{to: c.NCCLLog}
	}
	var s *Session
	err := c.retryWhileBusy(ctx, func() (err error) {
		s, err = start(ctx, c.Identity(), c.Self(), members, c.nextAttempt(spec), c.Note, log)
		return err
	})
	if err != nil {
		return nil, err
	}
	s.stacks = c.Stacks
	for node, ignored := range s.ignored {
		c.warnOfIgnored(spec.Nodes[node].Host, ignored)
	}
	return s, nil
}

// nextAttempt sets the attempt number of a spec.
func (c *Client) nextAttempt(spec Spec) Spec {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.attempts == nil {
		c.attempts = map[string]int{}
	}
	first := JobID(spec)
	spec.Attempt = c.attempts[first]
	c.attempts[first]++
	return spec
}

// Running is a running launch.
type Running interface {
	// Do sends a command to every runner. It returns the replies by node, or one error that names the root cause.
	Do(ctx context.Context, kind string, body func(node int) any, timeout time.Duration) ([]json.RawMessage, error)
	// Awake returns how long the launch has run, without network outages and suspensions of this process.
	Awake() time.Duration
	Close() error
	// Losses returns the packet loss of the launch. It may be called only after Close.
	Losses() []Loss
}

// Launch is Start with an interface as its result.
func (c *Client) Launch(ctx context.Context, members []cluster.Member, spec Spec) (Running, error) {
	s, err := c.Start(ctx, members, spec)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// NodeInfo queries a worker's machine.
func (c *Client) NodeInfo(ctx context.Context, m cluster.Member) (info NodeInfo, err error) {
	r := newRemote(c.Identity(), "node "+m.String(), m)
	defer r.close()
	err = r.callWithRetry(ctx, http.MethodGet, PathNode, nil, &info)
	return info, err
}

// NodeTopology is a worker's answer to PathTopo.
type NodeTopology struct {
	record.Topology
	Ignored
}

// Topology queries how the devices of a worker's machine are connected.
func (c *Client) Topology(ctx context.Context, m cluster.Member) (t record.Topology, err error) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	r := newRemote(c.Identity(), "node "+m.String(), m)
	defer r.close()
	var answer NodeTopology
	if err := r.callWithRetry(ctx, http.MethodGet, withPortSettings(PathTopo, c.Iface.addTo(url.Values{})), nil, &answer); err != nil {
		return t, err
	}
	t = answer.Topology
	c.warnOfIgnored(m.Host, answer.Ignored)
	if err := t.Check(); err != nil {
		return record.Topology{}, fmt.Errorf("node %s: its topology: %w", m, err)
	}
	t.Node, t.HostName = m.Host, m.HostName
	return t, nil
}

// Nodes converts members to the nodes of a spec. If ranks is 0, each node has as many ranks as it offers. Duplicate
// host names get a suffix: gpu1, gpu1#2.
func Nodes(members []cluster.Member, ranks int) ([]Node, error) {
	var out []Node
	for _, m := range members {
		n := m.Ranks
		if ranks > 0 {
			n = ranks
		}
		if n < 1 || n > cluster.MaxRanks {
			return nil, fmt.Errorf("node %s offers %d ranks; start it with --ranks, or give busbw run --ranks", m, m.Ranks)
		}
		host := m.Host
		for i := 2; slices.ContainsFunc(out, func(p Node) bool { return p.Host == host }); i++ {
			host = fmt.Sprintf("%s#%d", m.Host, i)
		}
		out = append(out, Node{ID: m.ID, Host: host, HostName: m.HostName, Addr: m.Data.Addr.String(), Ranks: n})
	}
	return out, nil
}

// IsTransient reports whether a launch failed to start because a worker was unreachable or silent, so that a retry may
// succeed. A refusal is permanent.
func IsTransient(err error) bool {
	return err != nil && !errors.Is(err, ErrBusy) &&
		(errors.Is(err, ErrSilent) || errors.As(err, new(net.Error)) || isConnectionBroken(err))
}

// ErrBusy means that another command has the workers.
var ErrBusy = errors.New("use --wait-busy 1h to wait for it")

// busyError wraps ErrBusy and records the age of the oldest blocking job.
type busyError struct {
	error
	jobAge time.Duration
}

func (b *busyError) Unwrap() []error { return []error{b.error, ErrBusy} }
func (b *busyError) Error() string   { return b.error.Error() + "; " + ErrBusy.Error() }

// wrapIfBusy returns first as a busyError if all errors are refusals by busy workers.
func wrapIfBusy(first error, errs []error) error {
	b := &busyError{error: first}
	for _, err := range errs {
		switch busy := busyWith(err); {
		case err == nil:
		case busy == nil:
			return first
		default:
			b.jobAge = max(b.jobAge, time.Duration(busy.Seconds*float64(time.Second)))
		}
	}
	return b
}

const (
	// Two commands that start together may each get only some of the workers. Both release them and retry after a
	// random delay, so that one gets all. A job older than collisionWindow is not such a collision.
	collisionWindow = 3 * time.Second
	// busyPollInterval is the time between attempts while the user waits for busy workers.
	busyPollInterval = 2 * time.Second
)

// retryWhileBusy calls take, and retries while workers are busy: after a collision, and for as long as the user
// asked to wait.
func (c *Client) retryWhileBusy(ctx context.Context, take func() error) error {
	began, reported := time.Now(), false
	for {
		tried := time.Now()
		err := take()
		var b *busyError
		if !errors.As(err, &b) {
			return err
		}
		pause := 300*time.Millisecond + 4*time.Since(tried)
		if b.jobAge > collisionWindow || time.Since(began) > 2*collisionWindow {
			if time.Since(began) >= c.BusyTimeout {
				return err
			}
			pause = busyPollInterval
			if !reported && c.Waiting != nil {
				reported = true
				c.Waiting(b.error, c.BusyTimeout)
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(cluster.Jitter(pause)):
		}
	}
}
