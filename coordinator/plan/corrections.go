package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"busbw/reports/stats"
)

// corrections are what the fitted paths miss in the measured cases, such as ranks that compete for CPUs. They are sorted by nodes.
type corrections map[seriesKey][]correctedRun

// seriesKey identifies the cases that can correct each other. A single node says nothing about the network.
type seriesKey struct {
	name    string // of caseName
	perNode int
	oneNode bool
}

func (k caseKey) series() seriesKey {
	return seriesKey{name: k.name, perNode: k.ranks / k.nodes, oneNode: k.nodes == 1}
}

// correctedRun has ln(measured / modelled) for each size on a number of nodes. The sizes ascend.
type correctedRun struct {
	nodes     int
	sizes     []int64
	residuals []float64
}

// newCorrections takes the median of each case's values of ln(measured / modelled).
func newCorrections(residuals map[caseKey][]float64) corrections {
	c := corrections{}
	byNodesAndSize := func(a, b caseKey) int { return cmp.Or(cmp.Compare(a.nodes, b.nodes), cmp.Compare(a.bytes, b.bytes)) }
	for _, k := range slices.SortedFunc(maps.Keys(residuals), byNodesAndSize) {
		runs := c[k.series()]
		if len(runs) == 0 || runs[len(runs)-1].nodes != k.nodes {
			runs = append(runs, correctedRun{nodes: k.nodes})
		}
		last := &runs[len(runs)-1]
		last.sizes, last.residuals = append(last.sizes, k.bytes), append(last.residuals, stats.Median(residuals[k]))
		c[k.series()] = runs
	}
	return c
}

// factor returns what the modelled time of a case is multiplied by. It makes that of a measured case the measured time.
func (c corrections) factor(k caseKey) float64 {
	var nodes []int64
	var residuals []float64
	for _, run := range c[k.series()] {
		nodes, residuals = append(nodes, int64(run.nodes)), append(residuals, interpolateAt(run.sizes, run.residuals, k.bytes))
	}
	if len(nodes) == 0 {
		return 1
	}
	return math.Exp(interpolateAt(nodes, residuals, int64(k.nodes)))
}

// interpolateAt interpolates over the logarithm of xs, which ascend. It is constant beyond them.
func interpolateAt(xs []int64, ys []float64, x int64) float64 {
	i, same := slices.BinarySearch(xs, x)
	if same || i == 0 || i == len(xs) {
		return ys[min(i, len(xs)-1)]
	}
	return ys[i-1] + (ys[i]-ys[i-1])*logShare(float64(xs[i-1]), float64(x), float64(xs[i]))
}
