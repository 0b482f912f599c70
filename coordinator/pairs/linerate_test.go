package pairs

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// Two to four nodes without limits pass exactly if every direction fills the line. Missing it fails nobody.
func TestFewNodesPassAtTheLineRate(t *testing.T) {
	const line = 1.25 // GB/s
	for seed := range uint64(90) {
		r := rand.New(rand.NewPCG(seed, 0))
		table := &Table{Nodes: []string{"a", "b", "c", "d"}[:2+seed%3], Rails: 1}
		for a := range table.Nodes {
			for b := range table.Nodes {
				if a != b {
					table.Bandwidth = append(table.Bandwidth, Sample{A: a, B: b, Direction: OneWay, Value: line * (0.901 + 0.04*r.Float64())})
				}
			}
		}
		wantGood := len(table.Nodes)
		if seed%2 == 1 {
			table.Bandwidth[r.IntN(len(table.Bandwidth))].Value, wantGood = 0.899*line, 0
		}
		got, err := Judge(table, Limits{LineGBps: line})
		if err != nil {
			t.Fatal(err)
		}
		if len(got.Good()) != wantGood || slices.ContainsFunc(got.Culprits, func(c Culprit) bool { return c.Verdict == record.Fail }) {
			t.Errorf("seed %d: %q pass, expected %d; culprits %+v", seed, got.Good(), wantGood, got.Culprits)
		}
		if wantGood == 0 && !strings.Contains(got.Doubt, "89 %") {
			t.Errorf("seed %d: the share of the slowest pair is missing in %q", seed, got.Doubt)
		}
		if got, _ = Judge(table, Limits{LineGBps: line, GBps: line}); len(got.Good()) > 0 {
			t.Errorf("seed %d: %q pass below a given limit", seed, got.Good())
		}
	}
}
