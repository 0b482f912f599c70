package pairs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/straggler"
)

// sixNodes returns all pairs of six nodes at 49 GB/s, and those of gpu-04 at slow GB/s.
func sixNodes(slow float64) *Table {
	t := &Table{Rails: 1, Undirected: true, Saved: true}
	for a := range 6 {
		t.Nodes = append(t.Nodes, fmt.Sprintf("gpu-%02d", a+1))
		for b := range a {
			s := Sample{A: b, B: a, Direction: Both, Value: 49}
			if a == 3 || b == 3 {
				s.Value = slow
			}
			t.Bandwidth = append(t.Bandwidth, s)
		}
	}
	return t
}

// The heading of a matrix agrees with the verdict, even for a node that is only 8 % slow.
func TestMatrixVerdicts(t *testing.T) {
	for _, c := range []struct {
		slow    float64
		summary string
		nodes   []straggler.SlowNode
	}{
		{49, "No node is slow", nil},
		{45.1, "gpu-04 is slow", []straggler.SlowNode{{Index: 3, Sending: true, Receiving: true}}},
	} {
		table := sixNodes(c.slow)
		r, err := Judge(table, Limits{})
		if err != nil {
			t.Fatal(err)
		}
		got := r.MatrixVerdicts(table)
		if len(got) != 1 || got[0].Summary != c.summary || !slices.Equal(got[0].Nodes, c.nodes) || got[0].Typical != 49 ||
			got[0].Passed != (r.Verdict() == record.Pass) {
			t.Errorf("gpu-04 at %g GB/s: got %+v, expected %q", c.slow, got, c.summary)
		}
	}
}

// A port that only sends slowly has its row highlighted, and both row and column in the bidirectional matrix.
func TestMatrixVerdictsOfOneDirection(t *testing.T) {
	f := newFake(1, 8, 2, 0)
	f.slowCable(3, 1, sends, 0.5)
	table := f.measured(7)
	r, err := Judge(table, f.limit)
	if err != nil {
		t.Fatal(err)
	}
	got := r.MatrixVerdicts(table)
	if len(got) != 2 {
		t.Fatalf("got %+v, expected two matrices", got)
	}
	for _, v := range got {
		want := []straggler.SlowNode{{Index: 3, Sending: true, Receiving: v.Bidirectional}}
		if v.Summary != "n3 rail 1 sends slowly" || !slices.Equal(v.Nodes, want) {
			t.Errorf("got %+v", v)
		}
	}
}

func TestCloseValuesPrintDifferently(t *testing.T) {
	table := sixNodes(46.549)
	r, err := Judge(table, Limits{})
	if err != nil {
		t.Fatal(err)
	}
	f := r.Findings()
	if len(f) != 1 || !strings.HasPrefix(f[0].Got, "46.549 GB/s") || !strings.HasPrefix(f[0].Want, "at least 46.55") {
		t.Errorf("got %+v, expected 46.549 against 46.55 GB/s", f)
	}
}
