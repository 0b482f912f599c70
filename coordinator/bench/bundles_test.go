package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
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

// twoRanks returns a node whose two ranks use width ports each. available holds the number that each could use.
func twoRanks(width int, available ...int) launch.RDMA {
	reply := launch.RDMA{Here: true, Available: available}
	for rank := range 2 {
		var members []launch.Rail
		var names []string
		for port := range width {
			members = append(members, rail(fmt.Sprintf("mlx5_%d:1", 2*rank+port), "InfiniBand", 4096, 25))
			names = append(names, members[port].Name)
		}
		bundle := rail(strings.Join(names, "+"), "InfiniBand", 4096, 25*float64(width))
		if width > 1 {
			bundle.Members = members
		}
		reply.Rails = append(reply.Rails, bundle)
	}
	return reply
}

// dualPortBench returns an open launch of nodes with two ranks and two ports per rank.
func dualPortBench(t *testing.T, count int) *Bench {
	t.Helper()
	s := newTestBench(slices.Repeat([]int{2}, count)...)
	s.opened = slices.Repeat([]launch.OpenReply{{RDMA: twoRanks(2, 2, 2)}}, count)
	if err := s.equalizePorts(t.Context(), s.opened); err != nil {
		t.Fatal(err)
	}
	s.chooseTransport(s.opened)
	if len(s.notes) > 0 {
		t.Errorf("notes on equal nodes: %q", s.notes)
	}
	return s
}

// A node with fewer ports limits all nodes, and is named with the cause.
func TestEqualizePorts(t *testing.T) {
	degraded := twoRanks(1, 2, 1)
	degraded.Inactive = []string{"mlx5_3:1: down"}
	narrowed := twoRanks(1, 1, 1)
	narrowed.Idle = []string{"mlx5_1:1", "mlx5_3:1"}
	session := &cannedReplies{replies: []launch.RDMA{narrowed, twoRanks(1, 1, 1)}}
	s := newTestBench(2, 2)
	s.session = session
	opened := []launch.OpenReply{{RDMA: twoRanks(2, 2, 2)}, {RDMA: degraded}}
	if err := s.equalizePorts(t.Context(), opened); err != nil {
		t.Fatal(err)
	}
	if len(session.asked) != 2 || !reflect.DeepEqual(session.asked[0], launch.RailsBody{MaxPorts: 1}) {
		t.Errorf("commands %v, expected a limit of one port", session.asked)
	}
	facts := s.chooseTransport(opened)
	note := "each rank uses 1 RDMA port, although some GPUs have 2: " +
		"local rank 1 of node 1 (nb) has only mlx5_2:1 (mlx5_3:1: down)"
	if !slices.Contains(s.notes, note) || !slices.Contains(facts, "idle data ports on na: mlx5_1:1, mlx5_3:1") {
		t.Errorf("notes %q, header %q", s.notes, facts)
	}

	s.session = &cannedReplies{replies: []launch.RDMA{twoRanks(2, 2, 2), narrowed}}
	err := s.equalizePorts(t.Context(), []launch.OpenReply{{RDMA: twoRanks(2, 2, 2)}, {RDMA: degraded}})
	if err == nil || !strings.Contains(err.Error(), "node 0 (na)") {
		t.Errorf("nodes that still differ: %v", err)
	}
}

// The limit of a collective counts all ports of a node, and that of a pair test the ports that it uses.
func TestLimitOfBundles(t *testing.T) {
	s := dualPortBench(t, 2)
	s.setWireLimit(s.opened, nil)
	port := 25 * payloadShare("InfiniBand", 4096)
	if perNode := s.machine.Wire / 2; perNode != 4*port {
		t.Errorf("%.2f GB/s per node, expected %.2f", perNode, 4*port)
	}
	cases, err := s.PairCases(s.req, s.OnEveryRail([][2]int{{0, 1}}), Forward, 1<<20)
	if err != nil || len(cases) != 2 {
		t.Fatalf("%d cases, %v", len(cases), err)
	}
	if limit := s.limitOf(cases[1]); limit == nil || fmt.Sprintf("%.3f", limit.GBps) != fmt.Sprintf("%.3f", port) {
		t.Errorf("limit of a pair %+v, expected %.3f GB/s", limit, port)
	}
}

// Pair tests find a slow second port, and their results name it.
func TestPairsFindSecondPort(t *testing.T) {
	const slowNode, slowRank, slowPort = 2, 1, 2
	s := dualPortBench(t, 4)
	p := &PairRounds{
		Bench: s, Request: &Request{Dtype: reduce.Float}, Bytes: 1 << 20, Deadline: time.Now().Add(time.Minute),
		Limits: func(_, _ string) pairs.Limits { return pairs.Limits{} },
		Record: func(record.Result, int) error { return nil },
	}
	p.measure = func(_ context.Context, c Case) (record.Result, error) {
		r := record.Result{
			Scope: record.PairScope, Run: "r", Hosts: []string{"na", "nb", "nc", "nd"}, Pairs: c.pairs, Bytes: c.bytes, Verbs: s.verbsOf(c),
		}
		if c.op == schedule.Broadcast {
			r.Root = new(c.params.Root)
		}
		for _, group := range c.groups {
			seconds := float64(c.bytes) / 24e9
			if c.port == slowPort && slices.Contains(group, 2*slowNode+slowRank) {
				seconds *= 2
			}
			r.RankP50 = append(r.RankP50, seconds, seconds)
		}
		return r, nil
	}
	all, err := p.Measure(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	table, report, all, err := p.Refine(t.Context(), all)
	if err != nil || len(report.Culprits) != 1 || len(report.Culprits[0].Rails) != 1 {
		t.Fatalf("%+v, %v", report, err)
	}
	culprit := report.Culprits[0]
	name := all[len(all)-1].Verbs.Rails[slowNode*table.Rails+culprit.Rails[0]]
	if culprit.Nodes[0] != "nc" || !strings.HasPrefix(name, "mlx5_3:1 ") {
		t.Errorf("flagged %s, port %s; expected mlx5_3:1 of nc", culprit.Subject(), name)
	}
}

// slowSecondPort simulates four nodes with two ranks. The second port of rank 1 of node 2 runs at half rate.
type slowSecondPort struct {
	selected, connected int
	current             launch.CaseBody
}

func (f *slowSecondPort) Do(ctx context.Context, kind string, body func(int) any, timeout time.Duration) ([]json.RawMessage, error) {
	const slowRank = 5
	var replies any = make([]struct{}, 4)
	switch kind {
	case launch.KindSelectPort:
		f.selected = body(0).(launch.SelectPortBody).Port
	case launch.KindCase:
		f.current = *body(0).(*launch.CaseBody)
		if f.current.Reopen {
			f.connected = f.selected
		}
	case launch.KindBatch:
		seconds := slices.Repeat([]float64{float64(4*f.current.Count) / 24e9}, 8)
		if f.connected != 1 {
			seconds[slowRank] *= 2
		}
		var batches []launch.BatchReply
		for node := range slices.Chunk(seconds, 2) {
			batches = append(batches, launch.BatchReply{RankMin: node})
		}
		replies = batches
	}
	return (&cannedReplies{replies: replies}).Do(ctx, kind, body, timeout)
}

// The pair probe of a run names the slow port of a bundle, and the collectives after it use all ports again.
func TestProbeFindsSecondPort(t *testing.T) {
	fabric := &slowSecondPort{}
	s := dualPortBench(t, 4)
	s.session = fabric
	behind, err := s.ProbePairs(t.Context())
	if err != nil || behind == nil || !strings.HasPrefix(behind.Text, "straggler nc mlx5_3:1: runs at 12 GB/s") {
		t.Fatalf("%+v, %v", behind, err)
	}
	if _, err := s.prepare(t.Context(), Case{}, s.caseBody(Case{}), commandGrace); err != nil || fabric.connected != 0 {
		t.Errorf("a collective uses only port %d, %v", fabric.connected, err)
	}
}

// The events of a large cluster do not flood a result, and do not change the notes of other results.
func TestAddWarnings(t *testing.T) {
	s := newTestBench(1, 1)
	shared := make([]string, 0, 4)
	first, second := record.Result{Notes: shared}, record.Result{Notes: shared}
	s.addWarnings(&first, 1, []string{"mlx5_0 port 1 reported PKEY_CHANGE"})
	for range 100 {
		s.addWarnings(&second, 0, []string{"another event"})
	}
	want := []string{"warning: node 1 (nb): mlx5_0 port 1 reported PKEY_CHANGE"}
	if !slices.Equal(first.Notes, want) || len(second.Notes) != maxNotes {
		t.Errorf("notes %q, and %d of the second result", first.Notes, len(second.Notes))
	}
}
