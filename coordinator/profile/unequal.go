package profile

import (
	"cmp"
	"slices"

	"busbw/reports/hardware"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
)

// FewestCards returns the smallest number of GPUs of nodes whose GPUs may differ by design, and 0 for other nodes.
func FewestCards(nodes []record.Topology) int { return smallestCardSet(nodes).count }

// maxGPUsOfSmallServer is our choice. With more, one GPU less than on the other node is rather a loss than a design.
const maxGPUsOfSmallServer = 2

// smallestCardSet returns the GPUs of the node that FewestCards counts. Two small servers are no fabric, even with RDMA.
func smallestCardSet(nodes []record.Topology) (smallest gpuSet) {
	isSmall := func(t record.Topology) bool { return len(t.GPUs) <= maxGPUsOfSmallServer }
	areTwoSmall := len(nodes) == 2 && sliceutil.All(nodes, isSmall)
	for i := range nodes {
		g := gpuSetOf(&nodes[i])
		model, inFabric := hardware.GPUOf(g.model), len(dataNICs(&nodes[i], nil)) > 0 && !areTwoSmall
		if mayBeBoard := g.up > 0 && !model.IsCard(); mayBeBoard || !model.MayDifferByDesign(inFabric) {
			return gpuSet{}
		}
		if g.count > 0 && (smallest.count == 0 || g.count < smallest.count) {
			smallest = g
		}
	}
	return smallest
}

// admitMixedCards makes the hardware that was found fit machines whose GPUs are cards of several models. If no model is that of
// most nodes, they are of different types, and the smallest type counts.
func (found *Found) admitMixedCards(nodes []record.Topology) {
	var models []string
	for i := range nodes {
		models = append(models, sliceutil.Map(nodes[i].GPUs, func(g record.GPU) string { return g.Name })...)
	}
	models = sliceutil.Distinct(models)
	if len(models) < 2 || !sliceutil.All(models, func(name string) bool { return hardware.GPUOf(name).IsCard() }) {
		return
	}
	found.cards = models
	types := sliceutil.GroupBy(sliceutil.Pointers(nodes), func(t *record.Topology) string { return gpuSetOf(t).model })
	if slices.ContainsFunc(types, func(alike []*record.Topology) bool { return 2*len(alike) > len(nodes) }) {
		return
	}
	for _, alike := range types {
		gpus := typical(sliceutil.Map(alike, gpuSetOf), func(g gpuSet) float64 { return float64(g.count) })
		network := typicalNetwork(sliceutil.Map(alike, func(t *record.Topology) record.Network { return networkOf(t, found.down) }))
		if gpus.count == 0 {
			continue
		}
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
