package launch

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"busbw/coordinator/cluster"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// NodeCheck is a worker's response to PathCheck.
type NodeCheck struct {
	Findings []record.Finding  `json:"findings"`
	Facts    map[string]string `json:"facts"` // compared across nodes
	Time     time.Time         `json:"time"`  // the node's clock at the response
}

// MaxWatch is the longest interval between two counter readings that a check may request.
const MaxWatch = time.Minute

// maxParallelQueries is the number of nodes that are queried in parallel. A query takes a node seconds and costs the
// coordinator almost nothing.
const maxParallelQueries = 256

// QueryEach calls query for all nodes, maxParallelQueries at a time, and waits until all calls have returned.
func QueryEach[Node any](nodes []Node, query func(i int, node Node)) {
	var all sync.WaitGroup
	few := make(chan struct{}, maxParallelQueries)
	for i, node := range nodes {
		few <- struct{}{}
		all.Go(func() {
			defer func() { <-few }()
			query(i, node)
		})
	}
	all.Wait()
}

// inspectTimeout is how long a node may take to inspect itself. Drivers that must first initialize GPUs are slow.
const inspectTimeout = 2 * time.Minute

// Limits on a node's response.
const (
	maxFindings = 1 << 14
	maxFacts    = 1 << 10
)

// CheckNodes makes all members check themselves in parallel, for fleet.Judge. gbps is the expected rate of
// RDMA ports, or 0 if unknown. A node that does not answer and a clock that is off are findings. done, if not nil,
// is called for each node.
func (c *Client) CheckNodes(ctx context.Context, members []cluster.Member, watch time.Duration, gbps float64,
	done func(node string, err error),
) (record.Checks, error) {
	return c.checkNodes(ctx, members, url.Values{}, watch, gbps, done)
}

// checkNodes is CheckNodes with further parameters for the workers.
func (c *Client) checkNodes(ctx context.Context, members []cluster.Member, query url.Values, watch time.Duration, gbps float64,
	done func(node string, err error),
) (record.Checks, error) {
	nodes, err := Nodes(members, 1)
	if err != nil {
		return record.Checks{}, err
	}
	query.Set("watch", min(watch, MaxWatch).String())
	query.Set("gbps", strconv.FormatFloat(gbps, 'g', -1, 64))
	path := withPortSettings(PathCheck, c.Iface.addTo(query))
	answers := make([]NodeCheck, len(members))
	errs := make([]error, len(members))
	skew := make([]clockOffset, len(members))
	timeout := watch + inspectTimeout*time.Duration(1+len(members)/maxParallelQueries)
	var mu sync.Mutex
	QueryEach(members, func(i int, m cluster.Member) {
		r := newRemote(c.Identity(), "node "+nodes[i].Host, m)
		defer r.close()
		if errs[i] = r.check(ctx, path, timeout, &answers[i]); errs[i] == nil {
			skew[i], errs[i] = r.measureClock(ctx)
		}
		if done != nil {
			mu.Lock()
			done(nodes[i].Host, errs[i])
			mu.Unlock()
		}
	})
	var out []record.Finding
	var facts []record.NodeFacts
	for i := range members {
		name := nodes[i].Host
		if errs[i] != nil {
			out = append(out, NoAnswer(name, members[i], errs[i]))
			continue
		}
		a := answers[i]
		out = append(out, a.findingsOf(name)...)
		if len(a.Facts) > maxFacts {
			a.Facts = nil
		}
		facts = append(facts, record.LiveNode(name, members[i].Machine, a.Facts))
		out = append(out, skew[i].finding(name))
	}
	return record.Checks{Findings: out, Nodes: facts}, ctx.Err()
}

// check makes the node check itself. It waits for the checks of other commands, which does not count towards timeout,
// unless one has taken longer than any check may.
func (r *remote) check(ctx context.Context, path string, timeout time.Duration, answer *NodeCheck) error {
	for {
		within, cancel := context.WithTimeout(ctx, timeout)
		err := r.callWithRetry(within, http.MethodGet, path, nil, answer)
		cancel()
		other := busyWith(err)
		if other == nil {
			return err
		}
		if other.Seconds > (MaxWatch + timeout).Seconds() {
			return fmt.Errorf("%s: an earlier check hangs: %s", r.name, other)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(cluster.Jitter(AliveInterval)):
		}
	}
}

// findingsOf returns the findings, whose node and verdict are not trusted.
func (a *NodeCheck) findingsOf(node string) []record.Finding {
	out := a.Findings[:min(len(a.Findings), maxFindings)]
	for i := range out {
		out[i].Node = node
		if !slices.Contains([]record.Verdict{record.Pass, record.Warn, record.Fail, record.NA}, out[i].Verdict) {
			out[i].Verdict = record.Unknown
		}
	}
	return out
}

// CheckAgain makes a member repeat the checks of what a load can break. Error counters are compared with those at this
// client's last CheckNodes.
func (c *Client) CheckAgain(ctx context.Context, m cluster.Member, gbps float64) ([]record.Finding, error) {
	r := newRemote(c.Identity(), "node "+m.Host, m)
	defer r.close()
	query := url.Values{"again": {""}, "watch": {"0s"}, "gbps": {strconv.FormatFloat(gbps, 'g', -1, 64)}}
	var answer NodeCheck
	if err := r.check(ctx, withPortSettings(PathCheck, query), inspectTimeout, &answer); err != nil {
		return nil, err
	}
	return answer.findingsOf(m.Host), nil
}

// NoAnswer returns the finding about a node whose worker did not answer.
func NoAnswer(node string, m cluster.Member, why error) record.Finding {
	f := record.Finding{ID: findingid.NodeAnswer, Verdict: record.Fail, Node: node,
		Subject: "worker", Got: "did not answer: " + why.Error(), Want: "an answer",
		Evidence: []record.Evidence{{From: "HTTPS " + m.API.String(), Value: why.Error()}},
		Remedy:   "check that the node is up, and that its worker is running and reachable"}
	if timeout, ok := errors.AsType[net.Error](why); ok && timeout.Timeout() { // gossip fits into small packets, but TLS does not
		f.Remedy += "; if it answers a ping, check the MTU of its switch port"
	}
	if m.Blocked {
		f.Got, f.Remedy = "a firewall blocks the port on which it listens for jobs", cluster.FirewallRemedy // alike, so that nodes are merged
		f.Evidence[0].Value = fmt.Sprintf("TCP port %d is blocked, although its gossip port answers", m.API.Port())
	}
	return f
}

// A clockOffset is how far a node's clock is ahead of ours. Its uncertainty is half the round-trip time.
type clockOffset struct{ ahead, uncertainty time.Duration }

// maxSkew is the largest clock offset at which the logs of nodes are still comparable.
const maxSkew = 100 * time.Millisecond

// measureClock queries a node's time several times and keeps the sample with the shortest round trip.
func (r *remote) measureClock(ctx context.Context) (best clockOffset, err error) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	for i := range 4 {
		var info struct {
			Time time.Time `json:"time"`
		}
		before := time.Now()
		if err := r.call(ctx, http.MethodGet, PathTime, nil, &info); err != nil {
			return best, err
		}
		rtt := time.Since(before)
		if i == 0 || rtt/2 < best.uncertainty {
			best = clockOffset{info.Time.Sub(before.Add(rtt / 2)), rtt / 2}
		}
	}
	return best, nil
}

func (k clockOffset) finding(node string) record.Finding {
	f := record.Finding{ID: findingid.ClockOffset, Verdict: record.Pass, Node: node,
		Subject: "clock", Want: "within " + maxSkew.String() + " of this machine's"}
	f.Got = fmt.Sprintf("%s ahead of this machine's, ±%s", k.ahead.Round(time.Microsecond), k.uncertainty.Round(time.Microsecond))
	f.Evidence = []record.Evidence{{From: "HTTPS " + PathTime, Value: f.Got}}
	switch off := k.ahead.Abs(); {
	case off > maxSkew+k.uncertainty:
		f.Verdict = record.Warn
		f.Remedy = "run chrony or ntpd on every node, so that log timestamps are comparable (measurements are not affected)"
	case off+k.uncertainty > maxSkew && k.uncertainty > maxSkew:
		f.Verdict = record.Unknown
	}
	return f
}
