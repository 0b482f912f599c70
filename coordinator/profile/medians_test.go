package profile

import (
	"bytes"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/record"
)

// pairsOverTCP returns the tests of four nodes whose median message has 1 GB/s. gbps has the bandwidth of each node,
// and is nil for a release that stored only medians.
func pairsOverTCP(gbps []float64) (all []record.Result) {
	const bytes, median = 1e6, 1e-3
	for a := range 4 {
		for b := range a {
			for root := range 2 {
				r := record.Result{Op: "broadcast", Scope: record.PairScope, Link: record.LinkTCP, Memory: record.MemoryHost, Bytes: bytes,
					Hosts: []string{"a", "b", "c", "d"}, Pairs: []record.Pair{{A: a, B: b}}, Root: &root, RankP50: []float64{median, median}}
				if gbps != nil {
					mean := median / min(gbps[a], gbps[b])
					r.RankMean = []float64{mean, mean}
				}
				all = append(all, r)
			}
		}
	}
	return all
}

func TestLimitsLearnedFromMedians(t *testing.T) {
	for name, c := range map[string]struct {
		learned, now []float64
		want         record.Verdict
	}{
		"the usual slow messages": {nil, []float64{0.85, 0.85, 0.85, 0.85}, record.Pass},
		"one node stalls":         {nil, []float64{0.85, 0.85, 0.85, 0.5}, record.Fail},
		"all nodes stall":         {nil, []float64{0.5, 0.5, 0.5, 0.5}, record.Fail},
		"learned from means":      {[]float64{1, 1, 1, 1}, []float64{0.85, 0.85, 0.85, 0.85}, record.Fail},
	} {
		p, _, err := Learn("own", pairsOverTCP(c.learned), DefaultMargin)
		if err != nil {
			t.Fatal(err)
		}
		text, err := p.YAML()
		if err != nil {
			t.Fatal(err)
		}
		stored, err := Parse(bytes.NewReader(text), "own.yaml") // only the source of a limit shows how it was learned
		if err != nil {
			t.Fatal(err)
		}
		table, _, err := pairs.FromResults(pairsOverTCP(c.now))
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range []*Profile{p, stored} {
			if got, err := pairs.Judge(table, p.PairLimits(record.LinkTCP, record.MemoryHost, 1e6)); err != nil || got.Verdict() != c.want {
				t.Errorf("%s, stored %t: expected %s, got %+v, %v", name, p == stored, c.want, got, err)
			}
		}
	}
}
