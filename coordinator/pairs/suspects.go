package pairs

import (
	"slices"

	"busbw/reports/sliceutil"
)

// The indexes of this file keep the work for one suspect from growing with the cluster.

// nodeSamples has the positions of each node's samples in a list.
type nodeSamples struct {
	all    []Sample
	byNode [][]int32
}

func (t *Table) indexByNode(samples []Sample) nodeSamples {
	x := nodeSamples{samples, make([][]int32, len(t.Nodes))}
	for i, s := range samples {
		x.byNode[s.A], x.byNode[s.B] = append(x.byNode[s.A], int32(i)), append(x.byNode[s.B], int32(i))
	}
	return x
}

// of returns those samples of a node that keep selects, in their order.
func (x nodeSamples) of(node int, keep func(Sample) bool) (samples []Sample) {
	for _, i := range x.byNode[node] {
		if keep(x.all[i]) {
			samples = append(samples, x.all[i])
		}
	}
	return samples
}

// A timeline is a table whose tests are in the order of time.
type timeline struct {
	*Table
	usual, long nodeSamples
	done        int                   // long rounds
	sortedLong  map[peerSet][]float64 // see longMedianWithout
}

// A peerSet is the samples of one direction on some rails.
type peerSet struct {
	direction Direction
	rails     string
}

func (t *Table) timeline() *timeline {
	return &timeline{t, t.indexByNode(t.Bandwidth), t.indexByNode(t.Long), t.longRoundsDone(), map[peerSet][]float64{}}
}

// nodeOf returns the index of the first node of a culprit.
func (t *Table) nodeOf(c *Culprit) int { return slices.Index(t.Nodes, c.Nodes[0]) }

// longMedianWithout returns the median of the long tests that have the rails and direction of c, but not its node.
func (t *timeline) longMedianWithout(c *Culprit) (gbps float64, ok bool) {
	isAlike := func(s Sample) bool { return s.Direction == c.Direction && c.hasRail(s.Rail) }
	set := peerSet{c.Direction, formatInts(c.Rails)}
	if t.sortedLong[set] == nil {
		t.sortedLong[set] = slices.Sorted(slices.Values(valuesOf(sliceutil.Filter(t.Long, isAlike))))
	}
	all, own := t.sortedLong[set], slices.Sorted(slices.Values(valuesOf(t.long.of(t.nodeOf(c), isAlike))))
	if len(own) == len(all) {
		return 0, false
	}
	middle := (len(all) - len(own)) / 2
	for _, v := range own {
		if v <= all[middle] {
			middle++
		}
	}
	return all[middle], true
}
