package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/coordinator/pairs"
	"busbw/reports/record"
)

// Twelve rounds cannot separate many groups of nodes, so Refine measures more concurrent pairs until the groups are
// known. A pair that fails is not requested again.
func TestRefineSeparatesGroups(t *testing.T) {
	const size, groups = 64, 8
	var ns []launch.Node
	var hosts []string
	for i := range size {
		ns = append(ns, launch.Node{Ranks: 1})
		hosts = append(hosts, fmt.Sprintf("n%d", i))
	}
	group := func(n int) int { return n * 7 % size % groups }
	for _, broken := range []bool{false, true} {
		cases, together := 0, 0
		p := &PairRounds{
			Bench: &Bench{Nodes: ns}, Request: &Request{Dtype: reduce.Float}, Bytes: 1 << 20, Rounds: 12,
			Deadline: time.Now().Add(time.Minute),
			Limits:   func(_, _ string) pairs.Limits { return pairs.Limits{} }, Record: func(record.Result, int) error { return nil },
		}
		p.measure = func(_ context.Context, c Case) (record.Result, error) {
			r := record.Result{Scope: record.PairScope, Run: "r", Hosts: hosts, Pairs: c.pairs, Bytes: c.bytes}
			if c.op == schedule.Broadcast {
				r.Root = new(c.params.Root)
			}
			for _, x := range c.pairs {
				s := float64(c.bytes) / 48e9
				if group(x.A) != group(x.B) {
					s *= 2
				}
				r.RankP50 = append(r.RankP50, s, s)
			}
			if cases++; cases > 48 {
				if len(c.pairs) > 1 {
					together++
				}
				if broken {
					r.Error = "it broke"
				}
			}
			return r, nil
		}
		all, err := p.Measure(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		_, r, _, err := p.Refine(t.Context(), all)
		if err != nil || len(r.Culprits) == 0 {
			t.Fatalf("%+v, %v", r, err)
		}
		if got := r.Culprits[0].Subject(); !broken && (len(r.Culprits) != 1 ||
			!strings.HasPrefix(got, "uplink between {n[0,8],n[16,24,32,40,48,56]}") || together < 2 || together > 60) {
			t.Errorf("%s, after %d cases more of many pairs", got, together)
		} else if broken && (r.Culprits[0].Kind != pairs.Undecided || together > 60) {
			t.Errorf("%s, after %d broken cases; want it undecided", got, together)
		}
	}
}

// streamNodes answers the commands of streams for nodes with two ranks, and logs those of the first node.
type streamNodes struct {
	log   []string
	wrong int64
}

func (n *streamNodes) Do(_ context.Context, kind string, body func(int) any, _ time.Duration) ([]json.RawMessage, error) {
	var reply any = struct{}{}
	entry := strings.TrimPrefix(kind, "stream-")
	timed := launch.StreamOutcome{Median: 1e-3, P99: 2e-3, Seconds: []float64{1e-3}}
	switch kind {
	case launch.KindStreamOpen:
		b := body(0).(launch.StreamOpenBody)
		entry += fmt.Sprint(b.Port, b.Peers)
		reply = launch.StreamHellos{Ends: make([]launch.StreamHello, 2)}
	case launch.KindStreamLatency, launch.KindStreamStop:
		reply = launch.StreamReply{Ends: []launch.StreamOutcome{timed, timed}}
	case launch.KindStreamCheck:
		reply = launch.StreamReply{Ends: []launch.StreamOutcome{{}, {Wrong: n.wrong}}}
	}
	n.log = append(n.log, entry)
	text, err := json.Marshal(reply)
	return []json.RawMessage{text, text}, err
}

// Each port of a rank is connected once per round. Streams are timed after all have started, and stop after that.
func TestStreamsOnDualPorts(t *testing.T) {
	for _, wrong := range []int64{0, 5} {
		nodes := &streamNodes{wrong: wrong}
		req := &Request{Dtype: reduce.Float, Checks: 1}
		s := &Bench{Nodes: []launch.Node{{Host: "a", Ranks: 2}, {Host: "b", Ranks: 2}}, session: nodes, req: req,
			verbs: &record.Verbs{}, bundles: bundles{width: 2}}
		s.opened = slices.Repeat([]launch.OpenReply{{RDMA: twoRanks(2)}}, 2)
		p := &PairRounds{Bench: s, Request: req, Bytes: 1 << 20, Deadline: time.Now().Add(time.Minute),
			Record: func(record.Result, int) error { return nil }}
		all, err := p.Measure(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		tests := " join latency ports" + strings.Repeat(" start time stop check ports", 3)
		if got, want := strings.Join(nodes.log, " "), "open0 [2 3]"+tests+" open1 [2 3]"+tests; got != want {
			t.Errorf("commands %q, want %q", got, want)
		}
		table, _, err := pairs.FromResults(all)
		if wrong > 0 {
			if !errors.Is(err, pairs.ErrNoPairs) || !all[1].HasWrongData() {
				t.Errorf("%v; want the times of wrong data left out", err)
			}
		} else if err != nil || table.Rails != 4 || len(table.Latency) != 4 || len(table.Bandwidth) != 12 {
			t.Errorf("%+v, %v; want four tests of four rails", table, err)
		}
	}
}
