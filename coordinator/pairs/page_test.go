package pairs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/stats/straggler"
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

func TestRowsAndColumnsThatAMatrixHighlights(t *testing.T) {
	table := tableOf("0>1=1 0-2=1")
	part := func(kind Kind, side string) Culprit {
		return Culprit{Kind: kind, Side: side, Nodes: []string{"n1"}, Verdict: record.Warn}
	}
	highlighted := func(culprits ...Culprit) []any {
		v := (&Report{Culprits: culprits}).MatrixVerdicts(table)
		return []any{v[0].Nodes, v[1].Nodes}
	}
	const both = "[{1 true true}]"
	sending, receiving := part(Port, Sending), part(Node, Receiving)
	expectByRule(t, "sending", "[{1 true false}] "+both, highlighted(sending)...)
	expectByRule(t, "receiving", "[{1 false true}] "+both, highlighted(receiving)...)
	expectByRule(t, "two parts", both+" "+both, highlighted(sending, receiving)[0], highlighted(receiving, sending)[0])
	expectByRule(t, "a leaf", both+" "+both, highlighted(part(Leaf, ""))...)
	expectByRule(t, "no node is blamed", "[] []", highlighted(part(Path, ""), part(Undecided, ""), part(Uplink, ""))...)
	sending.Direction, receiving.Verdict = Both, record.Unknown
	expectByRule(t, "only both ways", "[] "+both, highlighted(sending)...)
	expectByRule(t, "inconclusive", "[] []", highlighted(receiving)...)

	table.Title = "title"
	r := &Report{Cleared: table.Nodes, Levels: []Level{{Typical: 48, Slow: 45}, {Direction: Both, Typical: 46, Slow: 43}}}
	for i, want := range []string{"title false true 48 45", "title true true 46 43"} {
		v := r.MatrixVerdicts(table)[i]
		expectByRule(t, "each direction has its level", want, v.Title, v.Bidirectional, v.Passed, v.Typical, v.SlowBelow)
	}
}

func TestHeadingOfAMatrixStatesTheVerdict(t *testing.T) {
	table := tableOf("0>1=1")
	table.ports = []string{"mlx5_0:1", "mlx5_1:1", "mlx5_2:1", "mlx5_3:1"}
	term := regexp.MustCompile(`\bn\d|mlx5_\d|rail \d|\d more|2:1|No node|Unknown|doubt|bidirectional|wrong|located|active|send|receiv|path`)
	terms := func(r Report) []string { return term.FindAllString(r.MatrixVerdicts(table)[0].Summary, -1) }
	failed := func(times int, c Culprit) []string {
		c.Nodes, c.Verdict = []string{"n1"}, record.Fail
		return terms(Report{Culprits: slices.Repeat([]Culprit{c}, times)})
	}
	all, one, shared := table.Nodes, table.Nodes[:1], &Sharing{Ratio: 2}
	expectByRule(t, "passed", "[No node] [No node]", terms(Report{Cleared: one}), terms(Report{Cleared: all, Unmeasured: []string{"x"}}))
	expectByRule(t, "shared links", "[No node 2:1] [Unknown]", terms(Report{Cleared: all, Sharing: shared}), terms(Report{Sharing: shared}))
	expectByRule(t, "inconclusive", "[Unknown doubt]",
		terms(Report{Cleared: all, Doubt: "doubt", Culprits: []Culprit{{Verdict: record.Unknown}}}))
	expectByRule(t, "three parts are named", "[n1 n1 n1] [n1 n1 n1 1 more]", failed(3, Culprit{Kind: Node}), failed(4, Culprit{Kind: Node}))
	for want, c := range map[string]Culprit{
		"[bidirectional]":    {Kind: Node, Direction: Both},
		"[n1 wrong]":         {Kind: Node, Wrong: true},
		"[located n1]":       {Kind: Undecided},
		"[path n1]":          {Kind: Path},
		"[n1 mlx5_3 send]":   {Kind: Port, Rails: []int{1}, Side: Sending},
		"[n1 rail 2 receiv]": {Kind: Port, Rails: []int{2}, Side: Receiving},
		"[n1 send receiv]":   {Kind: Node, Side: BothSides},
		"[n1 mlx5_7 active]": {Kind: Port, Rails: []int{1}, Down: "mlx5_7:1"},
	} {
		expectValues(t, want, failed(1, c))
	}
}
