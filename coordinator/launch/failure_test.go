package launch

import (
	"context"
	"errors"
	"fmt"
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

func TestOrphanedNodesAreNotGone(t *testing.T) {
	for orphaned, want := range []int{3, 2, 1, 0} {
		j := NewJob(make([]Node, 3), DefaultTimeouts)
		for node := range 3 {
			j.Step(0, Event{Node: node, Kind: EventLost, Error: &Fault{Rank: -1, Peer: -1, Orphaned: node < orphaned}})
		}
		if f, ok := errors.AsType[*Failure](j.Err()); !ok || len(f.Gone) != want {
			t.Errorf("%d orphaned: %v; expected %d to be gone", orphaned, j.Err(), want)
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
