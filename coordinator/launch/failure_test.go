package launch

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestFailedNode(t *testing.T) {
	refusal := errors.New("refused")
	s := &Session{remotes: make([]*remote, 3)}
	requestErr := s.forEachNode(t.Context(), time.Hour, func(_ context.Context, node, _ int) error {
		if node == 0 {
			return nil
		}
		return refusal
	})
	if !errors.Is(requestErr, refusal) {
		t.Errorf("%v does not wrap its cause", requestErr)
	}
	for _, c := range []struct {
		name string
		err  error
		node int
		ok   bool
	}{
		{"failed requests", requestErr, 1, true},
		{"fault", fmt.Errorf("8 B: %w", &Failure{Fault: Fault{Node: 2}, Suspect: -1}), 2, true},
		{"consequence with a suspect", &Failure{Fault: Fault{Node: 2}, Suspect: 1}, 1, true},
		{"name in the text only", errors.New("node 1 (b): failed"), 0, false},
	} {
		if node, ok := FailedNode(c.err); node != c.node || ok != c.ok {
			t.Errorf("%s: got %d, %t; want %d, %t", c.name, node, ok, c.node, c.ok)
		}
	}
}

// The lossy node is the one that all lossy connections share. A single connection identifies no node.
func TestPacketLoss(t *testing.T) {
	nodes := []Node{{Host: "a", Addr: "10.0.0.1", Ranks: 1}, {Host: "b", Addr: "10.0.0.2", Ranks: 1},
		{Host: "c", Addr: "10.0.0.3", Ranks: 1}, {Host: "d", Addr: "10.0.0.4", Ranks: 1}}
	for _, c := range []struct {
		name  string
		again map[[2]int]uint64 // retransmits per 1000 segments
		want  string
		node  int
	}{
		{"healthy", map[[2]int]uint64{{0, 1}: 1, {1, 2}: 0}, "", -1},
		{"one node", map[[2]int]uint64{{0, 2}: 50, {2, 1}: 40, {3, 2}: 60, {0, 1}: 1},
			"node 2 (c) loses packets: with 3 other nodes 5.0 %", 2},
		{"one connection", map[[2]int]uint64{{0, 1}: 0, {1, 2}: 50}, "packet loss between node 1 (b) and node 2 (c): 5.0 %", -1},
		{"two connections", map[[2]int]uint64{{0, 1}: 50, {2, 3}: 50},
			"packet loss between node 0 (a) and node 1 (b), node 2 (c) and node 3 (d)", -1},
	} {
		j := NewJob(nodes, DefaultTimeouts)
		j.Ask(0, KindBatch, time.Minute)
		for k, again := range c.again {
			j.retransmits[k[0]] = append(j.retransmits[k[0]],
				Retransmits{Peer: netip.MustParseAddr(nodes[k[1]].Addr), Segments: 1000, Retransmitted: again})
		}
		if text, node := j.findPacketLoss(); node != c.node || (text == "") != (c.want == "") || !strings.Contains(text, c.want) {
			t.Errorf("%s: %q, node %d", c.name, text, node)
		}
		if early, late, again := j.Note(time.Second), j.Note(11*time.Second), j.Note(12*time.Second); early != "" ||
			again != "" || (late == "") != (c.want == "") {
			t.Errorf("%s: notes %q, %q, %q", c.name, early, late, again)
		}
		if f := j.timeoutFailure(); c.node >= 0 && f.Node != c.node || !strings.Contains(f.Text, c.want) {
			t.Errorf("%s: %v", c.name, f)
		}
	}
}

func TestFailureQuotesEachCauseOnce(t *testing.T) {
	f := Failure{Suspect: -1, Nodes: []Node{{Host: "HOST0"}, {Host: "HOST1"}, {Host: "HOST2"}, {Host: "HOST3"}},
		Fault: Fault{Peer: -1, Text: "GPU 7 (0000:db:00.0): FIRST", Chain: "CHAIN"},
		Witnesses: []Fault{
			{Node: 1, Peer: -1, Text: "CLOSED", Consequence: true},
			{Node: 2, Peer: -1, Text: "GPU 4 (0000:9b:00.0): FIRST"},
			{Node: 3, Peer: -1, Text: "SECOND"},
		}}
	for word, want := range map[string]int{"FIRST": 1, "SECOND": 1, "CLOSED": 0, "CHAIN": 0, "HOST0": 1, "HOST1": 0, "HOST2": 1, "HOST3": 1} {
		if got := strings.Count(f.Error(), word); got != want {
			t.Errorf("%s %d times, expected %d: %v", word, got, want, &f)
		}
	}
}
