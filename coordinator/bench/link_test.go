package bench

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// Every node is tested with its successor, and no node is in two pairs at once.
func TestNeighbours(t *testing.T) {
	for n := range 9 {
		pairs := map[string]bool{}
		for _, round := range NeighbourRounds(n) {
			busy := map[int]bool{}
			for _, ab := range round {
				if ab[1] != (ab[0]+1)%n || busy[ab[0]] || busy[ab[1]] {
					t.Errorf("%d nodes: round %v", n, round)
				}
				busy[ab[0]], busy[ab[1]], pairs[fmt.Sprint(ab)] = true, true, true
			}
		}
		want := n
		if n == 2 {
			want = 1
		} else if n < 2 {
			want = 0
		}
		if len(pairs) != want {
			t.Errorf("%d nodes: %d pairs, want %d: %v", n, len(pairs), want, pairs)
		}
	}
}

func TestPairRecords(t *testing.T) {
	p := &LinkTester{QPs: 2, Depth: 128,
		rails: []launch.Rail{rail("a:1", "InfiniBand", 4096, 50), rail("b:1", "InfiniBand", 4096, 25)}, round: [][2]int{{0, 1}}}
	p.Nodes, p.req = nodes(1, 1), request()
	p.verbs = &record.Verbs{Rails: []string{"a:1 LID 1", "b:1 LID 2"}, QPs: 2, MTU: 4096}
	d := &cannedReplies{replies: []launch.PairTimes{{Seconds: []float64{1e-3, 2e-3}, Messages: 200, Settled: true}, {}}}
	p.session = d
	rs, err := p.Measure(t.Context(), launch.PairTest{Kind: "write_bw", Both: true, Size: 1 << 20})
	if err != nil || len(rs) != 1 {
		t.Fatal(rs, err)
	}
	r := rs[0]
	if err := r.Check(); err != nil || r.Op != "write_bw" || r.Mode != "pipelined" || r.Ranks != 2 ||
		r.Config["pair"] != "na to nb" || r.Config["queue_pairs"] != "2" {
		t.Errorf("%+v, %v", r, err)
	}
	if r.Limit == nil || math.Abs(r.Limit.GBps-25*4096/4122.0) > 1e-9 || !strings.Contains(strings.Join(r.Notes, ";"), "both directions") {
		t.Errorf("limit %+v, notes %q", r.Limit, r.Notes)
	}
	if !d.asked[0].(launch.PairTest).First || d.asked[1].(launch.PairTest).First {
		t.Errorf("asked %+v: node 0 measures, node 1 serves", d.asked)
	}
	rs, err = p.Measure(t.Context(), launch.PairTest{Kind: "read_lat", Size: 8})
	if err != nil || rs[0].Limit != nil || rs[0].Mode != "ping-pong" ||
		!strings.Contains(strings.Join(rs[0].Notes, ";"), "round trip of a read") ||
		!strings.Contains(strings.Join(rs[0].Notes, ";"), "2 of 200 messages") {
		t.Errorf("%+v, %v", rs, err)
	}
	d.replies = []launch.PairTimes{{}, {}}
	if _, err := p.Measure(t.Context(), launch.PairTest{Kind: "write_bw", Size: 8}); err == nil {
		t.Error("no time, no error")
	}
}

// A member without RDMA ends a link test with an error that gives the reason.
func TestPairNeedsRDMA(t *testing.T) {
	p := &LinkTester{}
	p.Nodes = nodes(1, 1)
	d := &cannedReplies{replies: []launch.OpenReply{{RDMA: launch.RDMA{Here: true,
		Rails: []launch.Rail{rail("a:1", "InfiniBand", 4096, 50)}}},
		{RDMA: launch.RDMA{None: "it has no RDMA device"}}}}
	_, err := p.Open(t.Context(), d, nil, nil)
	if err == nil || !strings.Contains(err.Error(), "1 of 2 have none: node 1 (nb) cannot use RDMA: it has no RDMA device") {
		t.Error(err)
	}
}
