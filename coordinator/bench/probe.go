package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/coordinator/launch"
	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// A collective's time cannot tell a slow sender from a slow receiver: all ranks wait for the slowest. So a run
// first probes each port with several partners. That takes some tenths of a second, and longer only if a port seems
// slow.
const (
	probeTime           = 15 * time.Millisecond // per test, with at least minProbeMessages
	minProbeMessages    = 5
	maxProbeMessages    = 50
	minProbeMessageTime = time.Millisecond // messages grow until they take this long; longer ones suffer more from other load
	probeBudget         = 20 * time.Second
	minProbeBytes       = 256 << 10 // traffic shapers pass the first tens of KiB at once
	maxProbeBytes       = 16 << 20
)

// ShouldProbe reports whether ProbePairs is useful: the request measures bandwidth with the native engine, and
// there are at least three nodes on more than one machine.
func (b *Bench) ShouldProbe() bool {
	big := slices.ContainsFunc(b.req.Sizes, func(n int64) bool { return n >= 1<<20 })
	return big && len(b.Nodes) > 2 && b.machine.Shared < len(b.Nodes) && !b.req.OnNCCL()
}

// ProbePairs looks for a node or NIC that is slow with every partner. It returns nil if it has no verdict.
func (b *Bench) ProbePairs(ctx context.Context) (*record.Straggler, error) {
	rails, bytes, times := b.distinctRails(), int64(minProbeBytes), minProbeMessages
	send := func(lanes []flow) ([]float64, error) {
		var ps []record.Pair
		for _, l := range lanes {
			ps = append(ps, record.Pair{A: l.from, B: l.to, Rail: rails[l.rail]})
		}
		rates, err := b.timePairs(ctx, ps, bytes, times)
		for i, t := range rates {
			rates[i] = float64(bytes) / t / 1e9
		}
		return rates, err
	}
	end := time.Now().Add(probeBudget)
	p := newPortRates(len(b.Nodes), len(rails))
	first, err := send([]flow{{0, 1, 0}})
	if err == nil {
		for bytes < maxProbeBytes && float64(bytes)/1e9/first[0] < minProbeMessageTime.Seconds() {
			bytes *= 2
		}
		times = min(max(int(probeTime.Seconds()*first[0]*1e9/float64(bytes)), minProbeMessages), maxProbeMessages)
		err = p.probe(end, send)
	}
	if errors.Is(err, errProbeRefused) {
		return nil, nil // the run's own cases report the refusal in more detail
	}
	if err != nil {
		return nil, err
	}
	return p.verdict(func(node int) string { return textfmt.Clean(b.Nodes[node].Host, textfmt.MaxHostName) },
		func(node, rail int) string { return b.portName(node, rails[rail]) }), nil
}

// errProbeRefused means that a node refused the probe's message size.
var errProbeRefused = errors.New("a node refused the message size of the pair probe")

// timePairs sends messages from A to B in each pair and returns each pair's minimum time in seconds. The minimum is
// robust, because other load only makes transfers slower.
func (b *Bench) timePairs(ctx context.Context, ps []record.Pair, bytes int64, times int) ([]float64, error) {
	cases, err := b.PairCases(b.req, ps, Forward, bytes)
	if err != nil {
		return nil, err
	}
	byPair := map[record.Pair]float64{}
	for _, c := range cases {
		seconds, err := b.minTimes(ctx, c, times)
		if err != nil {
			return nil, err
		}
		for i, p := range c.pairs {
			byPair[p] = seconds[i]
		}
	}
	seconds := make([]float64, len(ps))
	for i, p := range ps {
		seconds[i] = byPair[p]
	}
	return seconds, nil
}

// minTimes runs a pair case several times and returns the minimum time of each pair in seconds.
func (b *Bench) minTimes(ctx context.Context, c Case, times int) ([]float64, error) {
	replies, err := b.prepare(ctx, c, b.caseBody(c), commandGrace)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(replies, func(r launch.CaseReply) bool { return r.Refused != "" }) {
		return nil, errProbeRefused
	}
	got, err := ask[launch.BatchReply](ctx, b, launch.KindBatch,
		func(int) any { return launch.BatchBody{Iterations: times, Mode: record.Barrier, Aggregate: 1} }, commandGrace)
	if err != nil {
		return nil, err
	}
	var ranks, least []float64
	for i, r := range got {
		if len(r.RankMin) != b.Nodes[i].Ranks {
			return nil, fmt.Errorf("node %s replied with the times of %d ranks, expected %d",
				b.Nodes[i].Host, len(r.RankMin), b.Nodes[i].Ranks)
		}
		ranks = append(ranks, r.RankMin...)
	}
	for _, g := range c.groups {
		least = append(least, max(ranks[g[0]], ranks[g[1]], 1e-9))
	}
	return least, nil
}

// portName returns the name of the RDMA port or interface of a node's rail.
func (b *Bench) portName(node, rail int) string {
	if b.verbs != nil {
		return textfmt.Clean(b.railOf(node, rail).Name, 128)
	}
	names := strings.Split(b.opened[node].Iface, ",")
	return textfmt.Clean(names[rail%len(names)], 64)
}

// A faulty port is slow with every partner, whereas a healthy one is fast with some, even on a busy machine. So
// each port is rated by its best result.
const (
	probeRounds   = 3   // partners per port in the first pass
	confirmations = 5   // results near its best that confirm a slow port: a fault repeats, interference does not
	confirmShare  = 0.9 // fraction of the best that counts as near
)

// flow is traffic from one node to another on one rail.
type flow struct{ from, to, rail int }

// portRole is a port's role in a flow.
type portRole int

const (
	sending portRole = iota
	receiving
)

// portRates tracks the best rate of each port.
type portRates struct {
	nodes, rails int
	best         [2][]float64 // GB/s by role, then by node*rails+rail
	history      []flowRate
}

// flowRate is one measurement of a flow.
type flowRate struct {
	flow
	gbps float64
}

func newPortRates(nodes, rails int) *portRates {
	p := &portRates{nodes: nodes, rails: rails}
	for s := range p.best {
		p.best[s] = make([]float64, nodes*rails)
	}
	return p
}

// probe tests every port with a few partners. It then retests the ports that seem slow, until each is cleared or
// confirmed or the time is up. test runs flows concurrently and returns their rates in GB/s.
func (p *portRates) probe(end time.Time, test func([]flow) ([]float64, error)) error {
	one := func(lanes []flow) error {
		if len(lanes) == 0 {
			return nil
		}
		rates, err := test(lanes)
		for i, r := range rates {
			p.history = append(p.history, flowRate{lanes[i], r})
			for s, port := range p.portsOf(lanes[i]) {
				p.best[s][port] = max(p.best[s][port], r)
			}
		}
		return err
	}
	for _, round := range pairs.Rounds(p.nodes, probeRounds) {
		for _, back := range []bool{false, true} {
			if err := one(flowsOf(round, p.rails, back)); err != nil {
				return err
			}
		}
	}
	for turn, more := 0, true; more && time.Now().Before(end); turn++ {
		more = false
		for _, s := range []portRole{sending, receiving} {
			lanes := p.retestFlows(s, turn)
			more = more || len(lanes) > 0
			if err := one(lanes); err != nil {
				return err
			}
		}
	}
	return nil
}

// flowsOf returns the flows of a round of pairs on every rail, in one direction.
func flowsOf(round [][2]int, rails int, back bool) (lanes []flow) {
	for _, p := range round {
		if back {
			p[0], p[1] = p[1], p[0]
		}
		for r := range rails {
			lanes = append(lanes, flow{p[0], p[1], r})
		}
	}
	return lanes
}

// portsOf returns the indexes into best of a flow's ports, by role.
func (p *portRates) portsOf(l flow) [2]int {
	return [...]int{sending: l.from*p.rails + l.rail, receiving: l.to*p.rails + l.rail}
}

// typical returns the rate of a healthy port: the upper quartile of the best rates.
func (p *portRates) typical() float64 {
	all := slices.Sorted(slices.Values(slices.Concat(p.best[sending], p.best[receiving])))
	return all[3*len(all)/4]
}

// slow reports for each port whether it seems slow in a role.
func (p *portRates) slow(s portRole) []bool {
	slow, usual := make([]bool, len(p.best[s])), p.typical()
	for i, b := range p.best[s] {
		slow[i] = straggler.PortProbe.Slow(b, usual)
	}
	return slow
}

// confirmed reports for each port whether it repeated its best rate often enough, with partners that are not slow,
// to rule out interference.
func (p *portRates) confirmed(s portRole) []bool {
	other, times, sure := p.slow(1-s), make([]int, len(p.best[s])), make([]bool, len(p.best[s]))
	for _, l := range p.history {
		if ends := p.portsOf(l.flow); !other[ends[1-s]] && l.gbps >= confirmShare*p.best[s][ends[s]] {
			times[ends[s]]++
			sure[ends[s]] = times[ends[s]] >= confirmations
		}
	}
	return sure
}

// retestFlows pairs each slow, unconfirmed port with a partner, preferably a fast one. Each port is in at most one
// flow.
func (p *portRates) retestFlows(s portRole, turn int) (lanes []flow) {
	slow, other, sure, taken := p.slow(s), p.slow(1-s), p.confirmed(s), make([]bool, len(p.best[s]))
	for i := range slow {
		if !slow[i] || taken[i] || sure[i] {
			continue
		}
		node, rail, with := i/p.rails, i%p.rails, -1
		for k := range p.nodes - 1 {
			n := (node + 1 + (turn+k)%(p.nodes-1)) % p.nodes
			j := n*p.rails + rail
			fast := !slow[j] && !other[j]
			if taken[j] || with >= 0 && !fast {
				continue
			}
			with = n
			if fast {
				break
			}
		}
		if with < 0 {
			continue
		}
		taken[i], taken[with*p.rails+rail] = true, true
		l := flow{node, with, rail}
		if s == receiving {
			l.from, l.to = with, node
		}
		lanes = append(lanes, l)
	}
	return lanes
}

// slowNode is a node with slow ports.
type slowNode struct {
	node  int
	rails []int // the slow rails; nil: all
	verb  string
	gbps  float64 // of the slowest port
}

// slowNodes returns the nodes with slow ports, slowest first. unsettled reports whether any of those ports is
// unconfirmed.
func (p *portRates) slowNodes() (all []slowNode, unsettled bool) {
	slow := [...][]bool{sending: p.slow(sending), receiving: p.slow(receiving)}
	sure := [...][]bool{sending: p.confirmed(sending), receiving: p.confirmed(receiving)}
	for n := range p.nodes {
		x := slowNode{node: n, gbps: p.typical()}
		ways := [2]bool{}
		for r := range p.rails {
			i := n*p.rails + r
			for s := range slow {
				if slow[s][i] {
					ways[s], unsettled = true, unsettled || !sure[s][i]
					x.gbps = min(x.gbps, p.best[s][i])
				}
			}
			if slow[sending][i] || slow[receiving][i] {
				x.rails = append(x.rails, r)
			}
		}
		switch ways {
		case [2]bool{}:
			continue
		case [2]bool{sending: true}:
			x.verb = "sends"
		case [2]bool{receiving: true}:
			x.verb = "receives"
		default:
			x.verb = "runs"
		}
		if len(x.rails) == p.rails {
			x.rails = nil
		}
		all = append(all, x)
	}
	slices.SortStableFunc(all, func(a, b slowNode) int { return cmp.Compare(a.gbps, b.gbps) })
	return all, unsettled
}

// verdict describes the outcome of the probe. It returns nil if the same rail is slow on many nodes, which no
// single node explains. name and port return the names to print.
func (p *portRates) verdict(name func(node int) string, port func(node, rail int) string) *record.Straggler {
	all, unsettled := p.slowNodes()
	usual := p.typical()
	switch {
	case unsettled:
		return &record.Straggler{Text: "unknown: other load on the nodes or the network disturbed the pair probe"}
	case len(all) == 0:
		return &record.Straggler{Text: fmt.Sprintf("no straggler: every port reaches at least %.0f %% of the typical %.3g GB/s",
			100*straggler.PortProbe.Limit(1), usual)}
	case 3*len(all) > p.nodes:
		if rail := all[0].rails; len(rail) == 1 &&
			!slices.ContainsFunc(all, func(x slowNode) bool { return !slices.Equal(x.rails, rail) }) {
			return nil
		}
		return &record.Straggler{Text: fmt.Sprintf("no single straggler: %d of %d nodes reach less than %.0f %% of %.3g GB/s",
			len(all), p.nodes, 100*straggler.PortProbe.Limit(1), usual)}
	}
	var who []string
	for _, x := range all {
		ports := sliceutil.Map(x.rails, func(r int) string { return port(x.node, r) })
		who = append(who, strings.TrimSpace(name(x.node)+" "+strings.Join(ports, ", ")))
	}
	text := fmt.Sprintf("straggler %s: %s at %.3g GB/s, the others at %.3g GB/s (%.0f %%)",
		who[0], all[0].verb, all[0].gbps, usual, 100*all[0].gbps/usual)
	if len(who) > 1 {
		text += "; also " + textfmt.Some(who[1:])
	}
	return &record.Straggler{Slow: true, Text: text}
}
