package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// NeighbourRounds returns rounds of pairs that test each of n nodes with its successor in a ring. The pairs of a
// round are disjoint, so they can run at once.
func NeighbourRounds(n int) (rounds [][][2]int) {
	if n < 2 {
		return nil
	}
	var even, odd [][2]int
	for i := 0; i+1 < n; i += 2 {
		even = append(even, [2]int{i, i + 1})
	}
	for i := 1; i+1 < n; i += 2 {
		odd = append(odd, [2]int{i, i + 1})
	}
	rounds = append(rounds, even)
	if n > 2 && n%2 == 0 {
		odd = append(odd, [2]int{n - 1, 0})
	}
	if len(odd) > 0 {
		rounds = append(rounds, odd)
	}
	if n > 2 && n%2 == 1 {
		rounds = append(rounds, [][2]int{{n - 1, 0}})
	}
	return rounds
}

// LinkTester runs link tests on a launch with one rank per node.
type LinkTester struct {
	Bench
	QPs, Depth, MaxSize int                // QPs is 0 unless the user chose it
	MTU                 int                // upper bound in bytes; 0: none
	GPU                 *int               // see launch.OpenBody.LinkGPU
	ends                []launch.PairReply // of the round, one per node
	rails               []launch.Rail      // one per node
	round               [][2]int
}

// Open makes every node open its RDMA device. A node without one is an error, because link tests have no fallback.
func (p *LinkTester) Open(ctx context.Context, session commander, settings map[string]string, rails []string) (facts []string, err error) {
	p.session, p.req = session, &Request{Settings: settings, Rails: rails}
	replies, err := ask[launch.OpenReply](ctx, &p.Bench, launch.KindOpen, func(int) any {
		return launch.OpenBody{Token: p.Token, Rails: rails, MaxPorts: 1, LinkGPU: p.GPU}
	}, commandGrace)
	if err != nil {
		return nil, err
	}
	p.notes = append(p.notes, lowQuotaNotes(p.Nodes, replies, false)...)
	var without []string
	for i, r := range replies {
		if r.RDMA.None != "" || len(r.RDMA.Rails) == 0 {
			without = append(without, fmt.Sprintf("%s cannot use RDMA: %s", launch.NodeName(p.Nodes, i), textfmt.Clean(r.RDMA.None, 400)))
		}
	}
	if len(without) > 0 {
		return nil, fmt.Errorf("link tests need an active RDMA port on every member, but %d of %d have none: %s",
			len(without), len(replies), strings.Join(without[:min(8, len(without))], "; "))
	}
	for i, r := range replies {
		if p.GPU != nil && len(r.GPUs.Own) == 0 {
			return nil, fmt.Errorf("%s cannot use GPU memory: %s", launch.NodeName(p.Nodes, i), textfmt.Clean(r.GPUs.None, 400))
		}
	}
	p.opened = replies
	p.QPs, p.bundles.width = max(p.queuePairsFor(bondMembers(replies), p.QPs), 1), 1
	err = p.arrangePorts(ctx, replies, 0)
	if err = cmp.Or(err, p.unpaired); err != nil {
		return nil, err
	}
	for _, r := range replies {
		rail := &r.RDMA.Rails[0]
		rail.MTU = min(rail.MTU, cmp.Or(p.MTU, rail.MTU))
		p.rails = append(p.rails, *rail)
	}
	facts = append(p.collectDefaults(replies), p.chooseTransport(replies)...)
	if p.verbs == nil {
		return nil, errors.New(strings.Join(facts, "; "))
	}
	return facts, nil
}

// Connect creates and connects the queue pairs of a round.
func (p *LinkTester) Connect(ctx context.Context, round [][2]int) error {
	p.round = round
	peer := slices.Repeat([]int{-1}, len(p.Nodes))
	for _, ab := range round {
		peer[ab[0]], peer[ab[1]] = ab[1], ab[0]
	}
	opened, err := ask[launch.PairReply](ctx, &p.Bench, launch.KindPair, func(i int) any {
		return launch.PairBody{Peer: peer[i], QPs: p.QPs, Depth: p.Depth, MaxSize: p.MaxSize, MTU: p.MTU, GPU: p.GPU != nil}
	}, commandGrace)
	if err != nil {
		return err
	}
	p.ends = opened
	for i, o := range opened {
		if len(o.Hello) > maxHello {
			return fmt.Errorf("%s answers with connection data of %d bytes", launch.NodeName(p.Nodes, i), len(o.Hello))
		}
	}
	joined, err := ask[launch.JoinReply](ctx, &p.Bench, launch.KindPairJoin, func(i int) any {
		if peer[i] < 0 {
			return launch.PairReply{}
		}
		return opened[peer[i]]
	}, commandGrace)
	if err != nil {
		return err
	}
	p.recordQPs(joined)
	return nil
}

// Measure runs one test on all pairs of the round at once.
func (p *LinkTester) Measure(ctx context.Context, t launch.PairTest) ([]record.Result, error) {
	begun := time.Now().UTC()
	replies, err := ask[launch.PairTimes](ctx, &p.Bench, launch.KindPairTest, func(i int) any {
		mine := t
		for _, ab := range p.round {
			mine.First = mine.First || ab[0] == i
		}
		return mine
	}, commandGrace+time.Duration(20*t.Seconds*float64(time.Second)))
	if err != nil {
		return nil, err
	}
	var out []record.Result
	for _, ab := range p.round {
		r := p.record(t, ab, replies[ab[0]])
		r.Time = begun
		if len(r.Seconds) == 0 {
			return out, fmt.Errorf("%s returned no timing for a link test", launch.NodeName(p.Nodes, ab[0]))
		}
		for _, node := range ab {
			p.addWarnings(&r, node, replies[node].Warnings)
			if p.GPU != nil {
				p.addGPUEnd(&r, node, replies[node].Wrong)
			}
		}
		out = append(out, r)
	}
	return out, nil
}

// addGPUEnd records the GPU of one end of a test, and the wrong bytes that arrived there.
func (p *LinkTester) addGPUEnd(r *record.Result, node int, wrong *int64) {
	gpus, end := p.opened[node].GPUs, p.ends[node]
	r.Memory, r.Staged = "cuda", new(0.0)
	r.Effective = mergeEffective(maps.Clone(r.Effective),
		map[string]string{record.GPURegistration: end.Registration, record.GPUModel: strings.Join(gpus.Models, "/")})
	note := fmt.Sprintf("%s: %s on %s, by %s", p.Nodes[node].Host, gpus.Own[0], p.rails[node].Name, end.Registration)
	if end.TooFar != "" {
		note += "; NCCL would not use GPUDirect here: " + end.TooFar
	}
	if wrong != nil {
		r.Wrong = cmp.Or(r.Wrong, new(int64))
		*r.Wrong += *wrong
	}
	r.Notes = append(slices.Clip(r.Notes), textfmt.Clean(note, 400))
}

func (p *LinkTester) record(t launch.PairTest, ab [2]int, times launch.PairTimes) record.Result {
	a, b := inMemory(p.rails[ab[0]], p.GPU != nil), inMemory(p.rails[ab[1]], p.GPU != nil)
	r := record.Result{
		Format: record.Format, Run: p.Run, Verb: record.LinkVerb, Op: t.Kind, Algorithm: "rc",
		Engine: record.NativeEngine, Scope: record.CrossScope, Link: record.LinkVerbs, Memory: record.MemoryHost,
		Dtype: "uint8", Ranks: 2, Nodes: 2, Groups: len(p.round), Bytes: int64(t.Size), Count: int64(t.Size),
		Mode: record.Pipelined, Aggregate: 1,
		Seconds: times.Seconds, Warmup: times.Warmup, Settled: times.Settled, Source: p.Source, Notes: slices.Clip(p.notes),
		Hosts: []string{p.Nodes[ab[0]].Host, p.Nodes[ab[1]].Host},
		Config: map[string]string{"pair": p.Nodes[ab[0]].Host + " to " + p.Nodes[ab[1]].Host,
			"depth": strconv.Itoa(p.Depth), "queue_pairs": strconv.Itoa(p.QPs), "messages": strconv.Itoa(times.Messages)},
		Verbs: new(*p.verbs),
	}
	maps.Copy(r.Config, p.req.Settings)
	if p.MTU > 0 {
		r.Config["mtu"] = strconv.Itoa(p.MTU)
	}
	if active := min(a.MTU, b.MTU); active < p.MTU { // as in perftest
		r.Notes = append(r.Notes, fmt.Sprintf("the MTU is lowered from %d to %d, the active MTU of a port", p.MTU, active))
	}
	r.Effective, r.Defaults = p.defaults.effective, p.defaults.native.Among(ab[:])
	r.MergeDefaults()
	r.Verbs.Rails = []string{p.verbs.Rails[ab[0]], p.verbs.Rails[ab[1]]}
	switch kind := strings.TrimSuffix(t.Kind, naming.Latency); {
	case kind == "read" && kind != t.Kind:
		r.Mode, r.Notes = record.PingPong, append(r.Notes, "latency is the full round trip of a read")
	case kind != t.Kind:
		r.Mode, r.Notes = record.PingPong, append(r.Notes, "latency is half the round trip")
	default:
		if t.Both {
			r.Notes = append(r.Notes, "both directions at once; bandwidth is per direction")
		}
		r.Limit = linkLimit(a, b, []launch.Rail{a}, []launch.Rail{b})
	}
	if times.Messages > len(times.Seconds) && r.Mode == record.PingPong {
		r.Notes = append(r.Notes,
			fmt.Sprintf("the times of %d of %d messages were stored, evenly spaced", len(times.Seconds), times.Messages))
	}
	return r
}
