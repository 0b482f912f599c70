package pairs

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/record"
	"busbw/reports/stats"
)

// savedTable returns a table of all pairs of n nodes, named n0, n1 …, with the bandwidths of gbps.
func savedTable(n int, w Direction, gbps func(a, b int) float64) *Table {
	t := &Table{Rails: 1, Saved: true, Undirected: w == Both}
	for a := range n {
		t.Nodes = append(t.Nodes, fmt.Sprint("n", a))
		for b := range n {
			if a < b || a > b && w == OneWay {
				t.Bandwidth = append(t.Bandwidth, Sample{A: a, B: b, Direction: w, Value: gbps(a, b)})
			}
		}
	}
	return t
}

func TestOneSlowNodeOfASmallSet(t *testing.T) {
	const unknown, warn, fail = record.Unknown, record.Warn, record.Fail
	for _, c := range []struct {
		nodes     int
		direction Direction
		want      [4]record.Verdict // at 44, 37, 25 and 2 GB/s among pairs of 49
	}{
		{3, Both, [...]record.Verdict{unknown, unknown, unknown, warn}},
		{3, OneWay, [...]record.Verdict{unknown, warn, warn, warn}},
		{4, Both, [...]record.Verdict{unknown, warn, warn, warn}},
		{4, OneWay, [...]record.Verdict{warn, warn, warn, warn}},
		{5, Both, [...]record.Verdict{fail, fail, fail, fail}},
		{6, Both, [...]record.Verdict{fail, fail, fail, fail}},
	} {
		for i, gbps := range []float64{44, 37, 25, 2} {
			for slow := range c.nodes {
				table := savedTable(c.nodes, c.direction, func(a, b int) float64 {
					if a == slow || b == slow {
						return gbps + 0.01*float64(a)
					}
					return 49 + 0.05*float64(b)
				})
				r, err := Judge(table, Limits{})
				if err != nil || len(r.Culprits) != 1 || r.Levels[0].Noisy ||
					!slices.Equal(r.Culprits[0].Nodes, table.Nodes[slow:slow+1]) || r.Verdict() != c.want[i] {
					t.Errorf("n%d of %d at %g GB/s %s: %+v, %v; expected %s", slow, c.nodes, gbps, c.direction, r, err, c.want[i])
				}
			}
		}
	}
}

// The noise of healthy nodes is hardly ever taken for a slow node.
func TestNoiseOfASmallSetIsNoSlowNode(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	tables, flagged := 0, 0
	for _, noise := range []float64{0.01, 0.03, 0.1, 0.2} {
		for i := range 500 {
			table := savedTable(3+i%2, Both, func(int, int) float64 { return 49 * math.Exp(noise*random.NormFloat64()) })
			s, ok := table.splitSlowNode(Both)
			tables, flagged = tables+1, flagged+stats.Bit(ok && !s.couldBeChance())
		}
	}
	if flagged > tables/1000 {
		t.Errorf("a node of %d in %d healthy sets is flagged", flagged, tables)
	}
}
