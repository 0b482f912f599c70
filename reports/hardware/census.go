package hardware

import (
	"maps"
)

// These numbers are our choice.
const (
	maxGPUsOfSmallNode = 2 // with more, one GPU less than on a like node is rather a loss than a design
	minAlikeSmallNodes = 3 // so many small nodes must agree to show what another should have
)

// A Census counts the nodes that have each build. It decides where their GPUs may differ.
type Census map[string]countedBuild // by Build.Key

type countedBuild struct {
	Build
	nodes int
}

// NewCensus counts the builds of some nodes.
func NewCensus(builds []Build) Census {
	c := Census{}
	for _, b := range builds {
		c.Add(b)
	}
	return c
}

// Add counts one more node.
func (c Census) Add(b Build) {
	key := b.Key()
	c[key] = countedBuild{b, c[key].nodes + 1}
}

// Count returns the number of nodes whose build has a property.
func (c Census) Count(has func(Build) bool) (nodes int) {
	for _, b := range c {
		if has(b.Build) {
			nodes += b.nodes
		}
	}
	return nodes
}

// ExpectedGPUs returns how many GPUs a node should have. That is its own number, unless like nodes show that it lacks some.
func (c Census) ExpectedGPUs(b Build) int {
	expected := b.GPUs.Total()
	for _, other := range c {
		if n := other.GPUs.Total(); n > expected && !b.Partial && b.IsLike(other.Build) && c.showsLoss(other.Build, b) {
			expected = n
		}
	}
	return expected
}

// showsLoss reports whether the nodes of a like build with more GPUs show that b has lost some.
func (c Census) showsLoss(fuller, b Build) bool {
	if fuller.isSmall() {
		return c.outnumbers(fuller, b, minAlikeSmallNodes)
	}
	for model, count := range b.GPUs {
		if fuller.GPUs[model] > count {
			return true
		}
	}
	if len(b.GPUs) == 0 && b.CPU != "" { // if most nodes with its CPU have none, they are built so
		return c.withGPUs(fuller.GPUs, b) >= c.withGPUs(nil, b)
	}
	// b has none of some model. The other may have a card for its display.
	return c.outnumbers(fuller, b, 1)
}

// outnumbers reports whether, of the nodes with b's CPU, more have the GPUs of other than those of b, and at least minNodes.
func (c Census) outnumbers(other, b Build, minNodes int) bool {
	return c.withGPUs(other.GPUs, b) >= max(minNodes, c.withGPUs(b.GPUs, b)+1)
}

// withGPUs counts the nodes that have exactly these GPUs, and b's CPU.
func (c Census) withGPUs(gpus Parts, b Build) int {
	return c.Count(func(x Build) bool { return !x.Partial && x.mayHaveCPUOf(b) && maps.Equal(x.GPUs, gpus) })
}

func (b Build) isSmall() bool { return b.GPUs.Total() <= maxGPUsOfSmallNode }

// MayBeMixed reports whether the nodes may have been built one by one: they have cards, and form no RDMA fabric.
// Two small servers are no fabric.
func (c Census) MayBeMixed() bool {
	all := c.Count(func(Build) bool { return true })
	withCards := c.Count(func(b Build) bool { return b.AllGPUs(GPU.MayBeCard) })
	withRDMA := c.Count(func(b Build) bool { return len(b.NICs) > 0 })
	areTwoSmall := all == 2 && c.Count(Build.isSmall) == all
	return withCards == all && (withRDMA == 0 || areTwoSmall)
}

// MayDiffer reports whether a node may have other GPUs than most by design.
func (c Census) MayDiffer(b Build) bool {
	isOddOneOut := c.Count(func(other Build) bool { return c.outnumbers(other, b, minAlikeSmallNodes) }) > 0
	return c.MayBeMixed() && !isOddOneOut && c.ExpectedGPUs(b) == b.GPUs.Total()
}
