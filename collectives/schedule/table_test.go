package schedule

import (
	"testing"
)

// Every row of the table is complete, and its traits for traffic between nodes match its schedule.
func TestEveryAlgorithmsRow(t *testing.T) {
	p := Params{Ranks: 8, Nodes: []int{0, 0, 0, 0, 1, 1, 1, 1}, Pieces: 4}
	for _, a := range algorithms() {
		if a.estimate.blocks == nil || a.estimate.seconds == nil {
			t.Errorf("%s %s lacks its formula", a.op, a.name)
		}
		s, err := New(a.op, a.name, p)
		if err != nil {
			t.Fatal(err)
		}
		crossing, straight := 0, true
		for r := range 4 {
			for i := range s.Len(r) {
				if step := s.Step(r, i); step.Kind == Send && step.Peer >= 4 {
					crossing, straight = crossing+1, straight && int(step.Peer) == r+4
				}
			}
		}
		if (Layout{Nodes: 2, PerNode: 4}).IsRailLocal(a.op, a.name) && !straight {
			t.Errorf("%s %s crosses rails", a.op, a.name)
		}
		if chunks := int(s.Shape().Chunks()); a.traits&CrossesOnce != 0 && crossing != chunks {
			t.Errorf("%s %s sends %d chunks to the other node; the buffer has %d", a.op, a.name, crossing, chunks)
		}
	}
}
