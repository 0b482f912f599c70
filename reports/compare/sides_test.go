package compare

import (
	"fmt"
	"testing"

	"busbw/reports/record"
)

// Files are split into a side for each setting, if the first setting then has something to be compared with.
func TestKnownSidesOfSettings(t *testing.T) {
	side := func(label string, bytes int64, algorithms ...string) Side {
		s := Side{Label: label, Results: launchesAt(label, bytes, steadily(len(algorithms), 40)...)}
		for i, algorithm := range algorithms {
			s.Results[i].Algorithm = algorithm
		}
		return s
	}
	for _, c := range []struct {
		sides []Side
		want  string
	}{
		{[]Side{side("a", 1024, "ring", "tree", "ring"), side("b", 1024, "direct")}, "[a:1 2 a:2 1 b 1]"},
		{[]Side{side("a", 1024, "ring", "tree"), side("b", 2048, "direct")}, "[]"},
		{[]Side{side("a", 1024, "ring"), side("b", 1024, "direct")}, "[]"},
	} {
		var got []any
		for _, part := range splitBySetting(inputsOf(c.sides), []string{"algorithm"}) {
			got = append(got, part.Label, len(part.Samples))
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("sides and their results: %v, want %s", got, c.want)
		}
	}
}

// A setting trails another from six launches on, if that one is faster by more than the margin.
func TestThresholdsOfTrailing(t *testing.T) {
	trails := func(launches int, score float64) bool {
		return (&Entry{scores: steadily(launches, score)}).trails(&Entry{scores: steadily(8, 100)}, 0.25)
	}
	if got := fmt.Sprint(trails(6, 79.9), trails(6, 80.1), trails(5, 50)); got != "true false false" {
		t.Errorf("beyond the margin, within it, and with five launches: %s", got)
	}
}

// A significant change comes before a larger one that is not. Half as fast is more than 90 % faster.
func TestKnownLargestChange(t *testing.T) {
	var c Comparison
	for _, cell := range []Cell{{Verdict: Faster, Change: new(0.9)}, {Verdict: Slower, Change: new(-0.5)}, {}, {Change: new(3.0)},
		{Verdict: Same, Change: new(5.0)}} {
		c.Rows = append(c.Rows, Row{Bytes: 8, Cells: []Cell{cell}})
	}
	for skipped, want := range []float64{-0.5, -0.5, 3, 3, 5} {
		if got := *largestChange((&Comparison{Rows: c.Rows[skipped:]}).commonRows(0), 0).Cells[0].Change; got != want {
			t.Errorf("from row %d: %g, want %g", skipped, got, want)
		}
	}
}

// Nodes that were tested side by side have the rate of their own ranks. A single node has that of the result.
func TestKnownRatesOfTestedNodes(t *testing.T) {
	for nodes, want := range map[int]float64{1: 40, 2: 80} {
		tests := launchesAt("a", 1<<20, 40)
		r := &tests[0]
		r.Scope, r.Groups, r.Hosts, r.Seconds = record.IntraScope, nodes, []string{"a", "b"}[:nodes], []float64{1.75 * (1 << 20) / 40e9}
		r.RankP50 = steadily(8*nodes, r.Seconds[0]/2)
		if got := testedByNode(sampleOf(r), samplesOf(tests))["a"]; !isAbout(&got, want) {
			t.Errorf("one of %d nodes: %g GB/s, want %g", nodes, got, want)
		}
	}
}
