package schedule_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"

	. "busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
	"busbw/reports/testkit/goldentest"
)

// TestPrintedSchedules compares every schedule for 4 and 5 ranks with testdata, which has one file per operation
// and one line per rank. c→p sends chunk c to p, c←p receives it, and c⊕p combines it.
func TestPrintedSchedules(t *testing.T) {
	for _, op := range Ops() {
		var b bytes.Buffer
		for _, name := range Algorithms(op) {
			for _, p := range []Params{{Ranks: 4}, {Ranks: 5, Root: 1, Pieces: 2}} {
				if scheduletest.UsesNodes(name) && p.Ranks == 4 {
					p.Nodes = []int{0, 0, 1, 1}
				}
				printSchedule(&b, op, name, p, scheduletest.MustNew(t, op, name, p))
			}
			p := Params{Ranks: 6, Root: 2, Pieces: 2, Nodes: scheduletest.EvenNodes(6, 3), Rails: []int{0, 2}}
			if s := scheduletest.MustNew(t, op, name, p); s.Shape().Rails == len(p.Rails) {
				printSchedule(&b, op, name, p, s)
			}
			p.Nodes, p.Rails = []int{0, 1, 1, 1, 2, 2}, []int{0}
			if name == "tree" {
				printSchedule(&b, op, name, p, scheduletest.MustNew(t, op, name, p))
			}
		}
		goldentest.Check(t, filepath.Join("testdata", op.String()+".golden"), b.Bytes())
	}
}

func printSchedule(b *bytes.Buffer, op Op, name string, p Params, s Schedule) {
	shape := s.Shape()
	fmt.Fprintf(b, "%s %s: %d ranks, %d blocks of %d pieces", op, name, shape.Ranks, shape.Blocks, shape.Pieces)
	if op.Rooted() {
		fmt.Fprintf(b, ", root %d", p.Root)
	}
	if p.Nodes != nil {
		fmt.Fprintf(b, ", nodes %v", p.Nodes)
	}
	if p.Rails != nil {
		fmt.Fprintf(b, ", rails %v", p.Rails)
	}
	fmt.Fprintln(b)
	for r := range shape.Ranks {
		fmt.Fprintf(b, "%d:", r)
		for i := range s.Len(r) {
			st := s.Step(r, i)
			fmt.Fprintf(b, " %d%s%d", st.Chunk, [...]string{"→", "←", "⊕"}[st.Kind], st.Peer)
		}
		fmt.Fprintln(b)
	}
	fmt.Fprintln(b)
}
