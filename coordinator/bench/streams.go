package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// pairPort is one port of the cluster in pair tests.
type pairPort struct{ node, rail int }

// streamEnds describes the queue pairs that the ranks have open for pair tests.
type streamEnds struct {
	pairs   []record.Pair
	inGPU   bool
	faults  map[pairPort]string // ports whose stream in GPU memory could not be opened, or has failed
	broken  bool                // a stream has failed, so the next test opens them again
	methods []string            // by which they have registered GPU memory
}

// local returns the local rank that uses a rail.
func (t *PairTester) local(rail int) int {
	if t.ranks == 0 {
		t.ranks = t.bench.commonRanks()
	}
	return rail % t.ranks
}

// measureStreams runs a pair case as ib_write_bw or ib_write_lat would. Pairs that cannot use GPU memory get a record
// of their own, which is the last. So do those whose CPUs were too busy, before it.
func (t *PairTester) measureStreams(ctx context.Context, c Case, inGPU bool) ([]record.Result, error) {
	begun := time.Now().UTC()
	if err := t.openEnds(ctx, c, inGPU); err != nil {
		return nil, err
	}
	latency := c.bytes == latencyBytes
	run := t.runLatency
	running := c.pairs
	if !latency {
		run = t.runStreams
		running = slices.DeleteFunc(slices.Clone(c.pairs), t.isFaulty)
	}
	var results []record.Result
	if len(running) > 0 {
		res := t.newStreamResult(c, begun, inGPU && !latency)
		if err := run(ctx, c, running, &res); err != nil {
			return nil, err
		}
		if err := t.bench.collectCounters(ctx, c, &res); err != nil {
			return nil, err
		}
		if res.InGPU() {
			res.Staged = new(0.0)
		}
		res.Groups, res.Ended = len(res.Pairs), time.Now().UTC()
		if res.Groups > 0 {
			results = append(results, res)
		}
		if len(res.BusyNodes) > 0 {
			results = append(results, t.busyResult(c, res))
		}
	}
	if !latency && slices.ContainsFunc(c.pairs, t.isFaulty) {
		results = append(results, t.faultResult(c, begun))
	}
	return results, nil
}

// faultOf returns why a port has no stream on the open ends, or "".
func (t *PairTester) faultOf(p pairPort) string {
	if !t.ends.inGPU {
		return ""
	}
	return cmp.Or(t.noGPUDirect[p], t.ends.faults[p])
}

func (t *PairTester) isFaulty(p record.Pair) bool {
	return t.faultOf(pairPort{p.A, p.Rail}) != "" || t.faultOf(pairPort{p.B, p.Rail}) != ""
}

// openEnds connects the pairs of a case, unless the previous test has left them connected.
func (t *PairTester) openEnds(ctx context.Context, c Case, inGPU bool) error {
	if slices.Equal(t.ends.pairs, c.pairs) && t.ends.inGPU == inGPU && !t.ends.broken {
		return nil
	}
	s := t.bench
	if s.unpaired != nil {
		return s.unpaired
	}
	t.ends = streamEnds{pairs: c.pairs, inGPU: inGPU, faults: map[pairPort]string{}}
	bodies := make([]launch.StreamOpenBody, len(s.Nodes))
	peers := make([]launch.StreamHellos, len(s.Nodes))
	for i, n := range s.Nodes {
		bodies[i] = launch.StreamOpenBody{Peers: slices.Repeat([]int{-1}, n.Ranks), Port: max(c.port-1, 0), Bytes: int(t.bytes), GPU: inGPU}
		bodies[i].MinQPs = t.minQPs
		peers[i].Ends = make([]launch.StreamHello, n.Ranks)
	}
	for i, p := range c.pairs {
		local := t.local(p.Rail)
		bodies[p.A].Peers[local], bodies[p.B].Peers[local] = c.groups[i][1], c.groups[i][0]
	}
	opened, err := ask[launch.StreamHellos](ctx, s, launch.KindStreamOpen, func(i int) any { return bodies[i] }, t.timeout())
	if err != nil {
		return err
	}
	for i, o := range opened {
		tooLong := func(h launch.StreamHello) bool { return max(len(h.Latency), len(h.Stream)) > maxHello }
		if len(o.Ends) != s.Nodes[i].Ranks || slices.ContainsFunc(o.Ends, tooLong) {
			return fmt.Errorf("%s answers with invalid connection data for %d ranks", launch.NodeName(s.Nodes, i), len(o.Ends))
		}
	}
	for _, p := range c.pairs {
		local := t.local(p.Rail)
		peers[p.A].Ends[local], peers[p.B].Ends[local] = opened[p.B].Ends[local], opened[p.A].Ends[local]
		for _, node := range []int{p.A, p.B} {
			t.ends.faults[pairPort{node, p.Rail}] = textfmt.Clean(opened[node].Ends[local].Error, maxFaultText)
			if m := opened[node].Ends[local].Registration; slices.Contains([]string{naming.DMABuf, naming.PeerMemory, naming.DataDirect}, m) {
				t.ends.methods = textfmt.AppendUnique(t.ends.methods, m)
			}
		}
	}
	joined, err := ask[launch.JoinReply](ctx, s, launch.KindStreamJoin, func(i int) any { return peers[i] }, commandGrace)
	if err != nil {
		return err
	}
	s.recordQPs(joined)
	return nil
}

const maxFaultText = 400

// timeout bounds a command of a stream. On a link of 1 MB/s, it allows for four rounds of one message.
func (t *PairTester) timeout() time.Duration {
	return commandGrace + 20*t.req.Time + time.Duration(4*t.bytes)*time.Microsecond
}

// clientAndServer returns the node of a pair that sends and measures, and the other.
func clientAndServer(c Case, p record.Pair) (client, server int) {
	if c.params.Root == 1 {
		return p.B, p.A
	}
	return p.A, p.B
}

// testBodies returns a function that describes a test of some pairs to each node.
func (t *PairTester) testBodies(c Case, pairs []record.Pair) func(node int) any {
	bodies := make([]launch.StreamTest, len(t.bench.Nodes))
	for i, n := range t.bench.Nodes {
		bodies[i] = launch.StreamTest{Roles: make([]launch.StreamRole, n.Ranks), Both: c.op == schedule.SendRecv,
			Seconds: t.req.Time.Seconds()}
	}
	for _, p := range pairs {
		client, server := clientAndServer(c, p)
		bodies[client].Roles[t.local(p.Rail)], bodies[server].Roles[t.local(p.Rail)] = launch.StreamClient, launch.StreamServer
	}
	return func(node int) any { return bodies[node] }
}

// askEnds sends a command that every rank answers with an outcome.
func (t *PairTester) askEnds(ctx context.Context, kind string, body func(int) any) ([]launch.StreamReply, error) {
	nodes := t.bench.Nodes
	replies, err := ask[launch.StreamReply](ctx, t.bench, kind, body, t.timeout())
	for i, r := range replies {
		if len(r.Ends) != nodes[i].Ranks {
			return nil, fmt.Errorf("%s answered %q for %d ranks, expected %d", launch.NodeName(nodes, i), kind, len(r.Ends), nodes[i].Ranks)
		}
	}
	return replies, err
}

func (t *PairTester) runLatency(ctx context.Context, c Case, pairs []record.Pair, res *record.Result) error {
	replies, err := t.askEnds(ctx, launch.KindStreamLatency, t.testBodies(c, pairs))
	if err != nil {
		return err
	}
	for _, p := range pairs {
		out := replies[p.A].Ends[t.local(p.Rail)]
		if err := t.addPair(res, p, p.A, out); err != nil {
			return err
		}
		res.RankP99 = append(res.RankP99, out.P99, out.P99)
	}
	return nil
}

// runStreams runs a bandwidth test. Every pair is timed while all others are streaming.
func (t *PairTester) runStreams(ctx context.Context, c Case, pairs []record.Pair, res *record.Result) error {
	nothing := func(int) any { return struct{}{} }
	if _, err := ask[struct{}](ctx, t.bench, launch.KindStreamStart, t.testBodies(c, pairs), t.timeout()); err != nil {
		return err
	}
	if _, err := ask[struct{}](ctx, t.bench, launch.KindStreamTime, nothing, t.timeout()); err != nil {
		return err
	}
	times, err := t.askEnds(ctx, launch.KindStreamStop, nothing)
	if err != nil {
		return err
	}
	validate := t.req.Checks > 0
	failed := make([][]int, len(times))
	for _, p := range pairs {
		client, server := clientAndServer(c, p)
		if local := t.local(p.Rail); times[client].Ends[local].Error != "" {
			failed[server] = append(failed[server], local)
		}
	}
	checks, err := t.askEnds(ctx, launch.KindStreamCheck, func(i int) any {
		return launch.StreamCheckBody{Failed: failed[i], Validate: validate}
	})
	if err != nil {
		return err
	}
	if err := t.brokenLinks(c, checks); err != nil {
		return err
	}
	var wrong int64
	for _, p := range pairs {
		local := t.local(p.Rail)
		client, server := clientAndServer(c, p)
		for _, node := range []int{client, server} {
			out := checks[node].Ends[local]
			if out.Error != "" {
				t.ends.faults[pairPort{node, p.Rail}], t.ends.broken = textfmt.Clean(out.Error, maxFaultText), true
			}
			if out.Wrong > 0 && wrong == 0 {
				res.Notes = append(res.Notes, record.WrongDataNote+"first received by "+t.portText(pairPort{node, p.Rail}))
			}
			if out.Wrong > 0 {
				wrong += out.Wrong
				res.WrongNodes = slices.Compact(slices.Sorted(slices.Values(append(res.WrongNodes, p.A, p.B))))
			}
		}
		if t.isFaulty(p) {
			continue
		}
		if busy := times[client].Ends[local].Busy; busy.Client || busy.Server {
			addBusyNodes(res, busy, client, server)
			continue
		}
		if err := t.addPair(res, p, client, times[client].Ends[local]); err != nil {
			return err
		}
	}
	if validate {
		res.Wrong = &wrong
	}
	return nil
}

// brokenLinks returns the failure of the launch if streams in GPU memory got no answer, and their peers had no error of
// their own. Then the link broke, and the end that noticed may well be able to use GPU memory.
func (t *PairTester) brokenLinks(c Case, checks []launch.StreamReply) error {
	var faults []launch.Fault
	for i, p := range c.pairs {
		nodes := []int{p.A, p.B}
		for end, node := range nodes {
			own, peer := checks[node].Ends[t.local(p.Rail)], checks[nodes[1-end]].Ends[t.local(p.Rail)]
			if own.Unanswered && (peer.Unanswered || peer.Error == "") {
				faults = append(faults, launch.Fault{
					Node: node, Rank: c.groups[i][end], Peer: c.groups[i][1-end], Link: record.LinkVerbs, Text: own.Error,
				})
			}
		}
	}
	if len(faults) == 0 {
		return nil
	}
	return &launch.Failure{Fault: faults[0], Witnesses: faults[1:], Nodes: t.bench.Nodes, Suspect: -1}
}

// addPair adds what a client measured to a result. As in a collective, the result's samples are the slowest pair's.
func (t *PairTester) addPair(res *record.Result, p record.Pair, client int, out launch.StreamOutcome) error {
	if !(out.Median > 0) || len(out.Seconds) == 0 {
		return fmt.Errorf("%s returned no timing for a pair test", launch.NodeName(t.bench.Nodes, client))
	}
	if seconds := cmp.Or(out.Mean, out.Median); len(res.Pairs) == 0 || seconds > t.slowest {
		res.Seconds, res.Warmup, t.slowest = out.Seconds, out.Warmup, seconds
	}
	res.Pairs = append(res.Pairs, p)
	res.RankP50 = append(res.RankP50, out.Median, out.Median)
	if out.Mean > 0 {
		res.RankMean = append(res.RankMean, out.Mean, out.Mean)
	}
	return nil
}

// newStreamResult returns the record of a test, without pairs and times.
func (t *PairTester) newStreamResult(c Case, begun time.Time, inGPU bool) record.Result {
	s := t.bench
	res := s.NewResult(c)
	res.Time, res.Pairs, res.Settled = begun, nil, true
	res.Op, res.Algorithm, res.Auto, res.Mode = naming.WriteBandwidth, "rc", false, record.Pipelined
	res.GPUWait, res.HostNames = "", s.takeHostNames()
	res.Dtype, res.Bytes, res.Count, res.Asked, res.InPlace = "uint8", c.bytes, c.bytes, 0, false
	res.Link, res.Verbs, res.Effective = record.LinkVerbs, s.verbsOf(c), mergeEffective(nil, s.defaults.effective)
	res.Notes = slices.Concat(s.notes, t.Warnings, s.quota.plain)
	res.Gaps = s.gaps.With(t.gaps)
	res.Limit = t.lineRate(c.pairs, inGPU)
	if !inGPU {
		res.Memory = record.MemoryHost
	} else if len(t.ends.methods) > 0 {
		res.Effective = mergeEffective(res.Effective, map[string]string{record.GPURegistration: strings.Join(t.ends.methods, "/")})
	}
	if c.bytes == latencyBytes {
		res.Op, res.Mode, res.Limit = naming.WriteLatency, record.PingPong, nil
	}
	return res
}

// lineRate returns the payload rate of the fastest of the pairs' links, or nil if no rate is known.
func (t *PairTester) lineRate(pairs []record.Pair, inGPU bool) (limit *record.Limit) {
	railOf := func(node, rail int) launch.Rail { return inMemory(t.bench.railOf(node, rail), inGPU) }
	busy := map[int][]launch.Rail{} // by node
	for _, p := range pairs {
		busy[p.A] = append(busy[p.A], railOf(p.A, p.Rail))
		busy[p.B] = append(busy[p.B], railOf(p.B, p.Rail))
	}
	var widest record.LineRate
	for _, p := range pairs {
		a, b := railOf(p.A, p.Rail), railOf(p.B, p.Rail)
		l := linkLimit(a, b, busy[p.A], busy[p.B])
		if l == nil {
			continue
		}
		if line := l.Line.Lower(record.LineRate{GBps: l.GBps}); line.GBps > widest.GBps {
			widest = line
		}
		if limit == nil || l.GBps > limit.GBps {
			limit = l
		}
	}
	if limit != nil {
		limit.Line = record.LineRate{}
		if widest.GBps < limit.GBps {
			limit.Line = widest
		}
	}
	return limit
}

// faultResult returns the record of a case's pairs that cannot use GPU memory.
func (t *PairTester) faultResult(c Case, begun time.Time) record.Result {
	res := t.newStreamResult(c, begun, true)
	for _, p := range c.pairs {
		if !t.isFaulty(p) {
			continue
		}
		res.Pairs = append(res.Pairs, p)
		for _, node := range []int{p.A, p.B} {
			if why := t.faultOf(pairPort{node, p.Rail}); why != "" {
				res.PortFaults = append(res.PortFaults, record.PortFault{Node: node, Rail: p.Rail, Error: why})
			}
		}
	}
	first := res.PortFaults[0]
	res.Error = fmt.Sprintf("%s cannot use GPU memory: %s", t.portText(pairPort{first.Node, first.Rail}), first.Error)
	res.Groups, res.Settled, res.Ended = len(res.Pairs), false, time.Now().UTC()
	return res
}

// portText names a port in messages.
func (t *PairTester) portText(p pairPort) string {
	return launch.NodeName(t.bench.Nodes, p.node) + " " + t.bench.portName(p.node, p.rail)
}
