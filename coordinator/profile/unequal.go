package profile

import (
	"cmp"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// The profile auto requires of every node what the typical node has. This file lowers that where nodes may differ by design, but
// never to the level of a node that has lost a GPU, which would then pass. For example, of nodes with the same CPU:
//
//	GPUs of each node              RDMA   required   why
//	2, 1 and 2 A40                 no     1          cards without a fabric are bought one by one
//	2, 1 and 2 A40                 yes    2          the nodes of a fabric are built alike
//	2 and 1 A40                    yes    1          two small servers are no fabric
//	3 and 2 A40                    yes    3          but two larger ones are
//	2, 1 and 2 A100-SXM4           no     2          a board has a fixed number
//	4 A40, and 3 RTX 4080          yes    3          no type is that of most nodes, so the smallest counts

// buildsOf returns the build of each topology. Only the checks, which may be nil, know the CPUs.
func buildsOf(nodes []record.Topology, checked []record.NodeFacts) []hardware.Build {
	byNode := map[string]record.NodeFacts{}
	for _, n := range checked {
		byNode[n.Node] = n
	}
	return sliceutil.Map(nodes, func(t record.Topology) hardware.Build {
		if n := byNode[t.Node]; n.Saved { // its topology has no NICs
			return n.Build
		}
		b := hardware.Build{CPU: byNode[t.Node].Build.CPU, GPUs: hardware.Parts{}, NICs: hardware.Parts{}}
		b.Partial = record.CountHidden(t.Hidden, record.GPUs) > 0
		for _, g := range t.GPUs {
			b.GPUs[g.Name]++
		}
		if n := len(dataNICs(&t, nil)); n > 0 {
			b.NICs[""] = n
		}
		return b
	})
}

// withAllGPUsLost returns the nodes that have no GPU, although like nodes show that they should. Only its CPU tells such a node
// from a head node.
func withAllGPUsLost(nodes []record.Topology, builds []hardware.Build) (names []string) {
	census := hardware.NewCensus(builds)
	for i, b := range builds {
		if len(b.GPUs) == 0 && b.CPU != "" && census.ExpectedGPUs(b) > 0 {
			names = append(names, nodes[i].Node)
		}
	}
	return names
}

// FewestCards returns the smallest number of GPUs that a node should have, if their GPUs may differ by design, and otherwise 0.
func (found Found) FewestCards() int { return found.fewestCards }

// admitFewerCards lowers the number of GPUs to that of the smallest node, if the nodes may be mixed. A node that lacks GPUs does not count.
func (found *Found) admitFewerCards(nodes []record.Topology, builds []hardware.Build) {
	census := hardware.NewCensus(builds)
	if !census.MayBeMixed() {
		return
	}
	var smallest gpuSet
	for i, b := range builds {
		g := gpuSetOf(&nodes[i])
		if mayBeBoard := g.up > 0 && !hardware.GPUOf(g.model).IsCard(); mayBeBoard {
			return
		}
		isComplete := g.count > 0 && census.ExpectedGPUs(b) == b.GPUs.Total()
		if isComplete && (smallest.count == 0 || g.count < smallest.count) {
			smallest = g
		}
	}
	found.fewestCards = smallest.count
	if smallest.count > 0 && smallest.count < found.gpus.count {
		found.gpus.count, found.gpus.up = smallest.count, min(smallest.up, found.gpus.up)
	}
}

// groupLikeNodes groups the nodes that should be built alike. Each is compared with the first node of a group.
func groupLikeNodes(nodes []record.Topology, builds []hardware.Build) (groups [][]*record.Topology) {
	var firsts []hardware.Build
	for i, b := range builds {
		at := slices.IndexFunc(firsts, b.IsLike)
		switch {
		case len(b.GPUs) == 0: // it would be like any
		case at < 0:
			firsts, groups = append(firsts, b), append(groups, []*record.Topology{&nodes[i]})
		default:
			groups[at] = append(groups[at], &nodes[i])
		}
	}
	return groups
}

// admitMixedCards makes the hardware that was found fit machines whose GPUs are cards of several models. If no type is that of
// most nodes, the smallest type counts.
func (found *Found) admitMixedCards(nodes []record.Topology, builds []hardware.Build) {
	var models []string
	for i := range nodes {
		models = append(models, sliceutil.Map(countedGPUs(&nodes[i]), func(g record.GPU) string { return g.Name })...)
	}
	models = sliceutil.Distinct(models)
	if len(models) < 2 || !sliceutil.All(models, func(name string) bool { return hardware.GPUOf(name).IsCard() }) {
		return
	}
	found.cards = models
	types := groupLikeNodes(nodes, builds)
	if slices.ContainsFunc(types, func(alike []*record.Topology) bool { return 2*len(alike) > len(nodes) }) {
		return
	}
	for _, alike := range types {
		gpus := typical(sliceutil.Map(alike, gpuSetOf), func(g gpuSet) float64 { return float64(g.count) })
		network := typicalNetwork(sliceutil.Map(alike, func(t *record.Topology) record.Network { return networkOf(t, found.down) }))
		found.gpus.count, found.gpus.up = min(found.gpus.count, gpus.count), min(found.gpus.up, gpus.up)
		found.gpus.nearNICs = found.gpus.nearNICs && gpus.nearNICs
		ports := min(found.Network.Ports, network.Ports)
		found.Network = slices.MinFunc([]record.Network{found.Network, network}, func(a, b record.Network) int {
			return cmp.Compare(a.Gbps, b.Gbps)
		})
		found.Network.Ports, found.Network.Cards = ports, min(ports, found.Network.Cards)
	}
}

// models returns the GPU models that a node may have.
func (found *Found) models() []string {
	if found.cards != nil {
		return found.cards
	}
	return []string{found.gpus.model}
}

// countedGPUs returns the GPUs of a node that the profile auto describes. Known cards may be mixed. Otherwise these are the GPUs of
// the main model, so a card for the display does not count as one more of them.
func countedGPUs(t *record.Topology) []record.GPU {
	models := sliceutil.GroupBy(t.GPUs, func(g record.GPU) string { return g.Name })
	hasUnnamed := slices.ContainsFunc(t.GPUs, func(g record.GPU) bool { return g.Name == "" }) // it does not respond
	if len(models) < 2 || hasUnnamed || sliceutil.All(t.GPUs, func(g record.GPU) bool { return hardware.GPUOf(g.Name).IsCard() }) {
		return t.GPUs
	}
	listed := func(same []record.GPU) int { return stats.Bit(hardware.GPUOf(same[0].Name).IsListed()) }
	return slices.MaxFunc(models, func(a, b []record.GPU) int { return cmp.Or(len(a)-len(b), listed(a)-listed(b)) })
}
