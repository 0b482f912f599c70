package profile

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// Values of record.Network.Link and NICs.Fabric for AWS's Elastic Fabric Adapter, of which the kernel knows no link layer.
const (
	efaLink   = "EFA"
	efaFabric = "efa"
)

// maxPorts is above the 32 of the largest nodes, and below the rates of ports, so that "400x8" is refused.
const maxPorts = 64

var networkSyntax = lazyregexp.New(`^(\d+) ?[x×] ?([\d.]+) ?(?:g|gb/s|gbps|gbit/s)?(?:[- ](ib|infiniband|roce|ethernet|efa))?$`)

// ParseNetwork parses a node's network: "8x400" for eight ports of 400 Gb/s, optionally followed by -ib, -roce or -efa. It also
// takes what describeNetwork prints.
func ParseNetwork(text string) (n record.Network, err error) {
	m := networkSyntax.FindStringSubmatch(strings.ToLower(strings.Join(strings.Fields(text), " ")))
	if isInBytes := strings.Contains(text, "GB"); m != nil && !isInBytes {
		n.Ports, _ = strconv.Atoi(m[1]) // an error leaves a value that is out of range
		n.Gbps, _ = strconv.ParseFloat(m[2], 64)
		n.Link = map[string]string{"ib": naming.InfiniBand, "infiniband": naming.InfiniBand,
			"roce": naming.Ethernet, "ethernet": naming.Ethernet, efaFabric: efaLink}[m[3]]
	}
	if n.Ports < 1 || n.Ports > maxPorts || !(n.Gbps >= 1 && n.Gbps < 1e5) {
		return n, fmt.Errorf("%.40q: expected a node's ports and their Gb/s, such as 8x400, optionally with -ib, -roce or -efa", text)
	}
	return n, nil
}

func describeNetwork(n record.Network) string {
	return strings.TrimSpace(fmt.Sprintf("%d × %g Gb/s %s", n.Ports, n.Gbps, n.Link))
}

func totalGbps(n record.Network) float64 { return float64(n.Ports) * n.Gbps }

// network returns the least network that the profile accepts.
func (n *NICs) network() record.Network {
	if n.Fabric == efaFabric {
		return record.Network{Ports: n.Count, Gbps: n.Gbps, Link: efaLink}
	}
	return record.Network{Ports: n.Count, Gbps: n.Gbps, Link: n.Link}
}

// nicsOf returns the NICs of a profile that accepts no less than a network.
func nicsOf(n record.Network, source string) *NICs {
	if n.Link == efaLink {
		return &NICs{Count: n.Ports, Gbps: n.Gbps, Fabric: efaFabric, Source: source}
	}
	return &NICs{Count: n.Ports, Gbps: n.Gbps, Link: n.Link, Source: source}
}

// Found is the hardware that most nodes have. Of two halves the better counts, so that faulty nodes lower no limit.
type Found struct {
	Network record.Network   // without Ports if only their rate is known
	Slots   []record.NICSlot // nil unless the data NICs of a node are in unequal slots
	gpus    gpuSet
	down    []string // data NICs that are down on all nodes
	cards   []string // the GPU models, if they are several kinds of card
	emptied []string // the nodes that have lost all their GPUs

	fewestCards int  // see FewestCards
	overTCP     bool // no node has an RDMA device
	inSoftware  bool // all nodes have only Soft-RoCE or Soft-iWARP, whose rate is that of a CPU

	portsAtOnce int // the most ports of a node that a pair test loads together
}

// gpuSet describes the GPUs of a node. Results show only the model.
type gpuSet struct {
	model         string
	count         int
	nvlinks, up   int  // of each GPU
	withoutSwitch bool // NVLinks join GPUs without an NVSwitch
	nearNICs      bool // each GPU shares a PCIe switch with a NIC
}

// FoundInTopologies returns the hardware of most nodes.
func FoundInTopologies(nodes []record.Topology) Found { return FoundInChecks(nodes, nil) }

// FoundInChecks is FoundInTopologies for nodes that were also checked, which tells their builds apart better.
func FoundInChecks(nodes []record.Topology, checked []record.NodeFacts) Found {
	nodes = sliceutil.Map(nodes, withIdleFunctionsUp)
	found := Found{down: downOnAll(nodes), overTCP: len(nodes) > 0 && sliceutil.All(nodes, hasOnlyInterfaces)}
	found.inSoftware = len(nodes) > 0 && sliceutil.All(nodes, hasOnlySoftwareRDMA)
	var networks []record.Network
	byModel := map[string][]gpuSet{}
	for i := range nodes {
		if n := networkOf(&nodes[i], found.down); n.Ports > 0 {
			networks = append(networks, n)
		}
		if g := gpuSetOf(&nodes[i]); g.count > 0 {
			byModel[g.model] = append(byModel[g.model], g)
			if len(byModel[g.model]) > len(byModel[found.gpus.model]) {
				found.gpus.model = g.model
			}
		}
	}
	found.gpus = typical(byModel[found.gpus.model], func(g gpuSet) float64 { return float64(1000*g.count + g.up) })
	builds := buildsOf(nodes, checked)
	found.emptied = withAllGPUsLost(nodes, builds)
	found.admitFewerCards(nodes, builds)
	found.Network = typicalNetwork(networks)
	found.Slots = found.unequalSlots(nodes)
	found.admitMixedCards(nodes, builds)
	found.portsAtOnce = cmp.Or(found.gpus.count, maxPorts) // one for each rank
	return found
}

func hasOnlySoftwareRDMA(t record.Topology) bool {
	devices := sliceutil.Filter(t.NICs, func(x record.NIC) bool { return x.RDMA })
	return len(devices) > 0 && sliceutil.All(devices, func(x record.NIC) bool { return hardware.IsSoftwareRDMA(x.Name) })
}

// FoundInResults returns the hardware that results record. Logs have no network, and older pair tests only the rate of a port.
func FoundInResults(results []record.Result) Found {
	found := statedIn(sliceutil.Pointers(results))
	if found.Network.Ports > 0 {
		return found
	}
	if t, _, err := pairs.FromResults(results); err == nil {
		const step = 25 // Gb/s; pair tests store the rate less the headers
		found.Network.Gbps = step * math.Ceil(8*t.LineGBps/step)
	}
	return found
}

// statedIn is FoundInResults without the line rate that tests between nodes imply.
func statedIn(results []*record.Result) (found Found) {
	for _, r := range results {
		found.Network = cmp.Or(found.Network, r.Network)
		if found.Slots == nil {
			found.Slots = r.NICSlots
		}
		found.gpus.model = cmp.Or(found.gpus.model, gpuModelOf(r))
		found.portsAtOnce = max(found.portsAtOnce, railsAtOnce(r))
	}
	found.gpus.nearNICs = true // a test in GPU memory shows that it was meant
	return found
}

// railsAtOnce returns on how many rails a result has tested its first pair of nodes.
func railsAtOnce(r *record.Result) int {
	return sliceutil.Count(r.Pairs, func(p record.Pair) bool { return p.A == r.Pairs[0].A && p.B == r.Pairs[0].B })
}

// typical returns the upper median of all by a key, or the zero value.
func typical[T any](all []T, key func(T) float64) (median T) {
	if len(all) == 0 {
		return median
	}
	return slices.SortedStableFunc(slices.Values(all), func(a, b T) int { return cmp.Compare(key(a), key(b)) })[len(all)/2]
}

// typicalNetwork returns the typical ports, and the typical PCIe paths. A path that is unknown slows nothing.
func typicalNetwork(all []record.Network) record.Network {
	n := typical(all, totalGbps)
	path := typical(all, func(n record.Network) float64 { return cmp.Or(n.PathGbps, math.Inf(1)) })
	n.PathGbps, n.TrainedDown = path.PathGbps, path.TrainedDown
	host := typical(all, func(n record.Network) float64 { return cmp.Or(n.HostGbps, math.Inf(1)) })
	n.HostGbps, n.HostCards = host.HostGbps, host.HostCards
	return n
}

// downOnAll returns the data NICs that are down on every node. On a single node, one or fewer than half are taken as dead, not
// as uncabled.
func downOnAll(nodes []record.Topology) (names []string) {
	count := map[string]int{}
	for i := range nodes {
		for _, x := range nodes[i].DownNICs() {
			if count[x.Name]++; count[x.Name] == len(nodes) {
				names = append(names, x.Name)
			}
		}
	}
	if len(nodes) == 1 && len(names) < max(2, sliceutil.Count(nodes[0].NICs, record.NIC.Works)) {
		return nil
	}
	return names
}

// networkOf returns the network that a node would have if all its data NICs were like its typical one. So a slow or dead port
// lowers nothing. The NICs that are down on all nodes are left out.
func networkOf(t *record.Topology, downOnAll []string) record.Network {
	var working []record.Network
	devices, cards := dataNICs(t, downOnAll), map[string]bool{}
	for _, x := range devices {
		cards[cmp.Or(record.Device{PCI: x.PCI}.Card(), x.Name)] = true
	}
	for _, x := range devices {
		if !x.Works() || *x.Gbps <= 0 {
			continue
		}
		n := portOf(x)
		n.Ports = int(math.Round(float64(len(devices)) * *x.Gbps / n.Gbps))
		n.Cards = len(cards)
		n.HostGbps, n.HostCards = hostPath(t, x, devices)
		working = append(working, n)
	}
	return typicalNetwork(working)
}

// dataNICs returns the NICs that make up a node's network.
func dataNICs(t *record.Topology, downOnAll []string) []record.NIC {
	return sliceutil.Filter(t.NICs, func(x record.NIC) bool {
		return x.CarriesData() && x.Role != record.RoleStandIn && !slices.Contains(downOnAll, x.Name)
	})
}

// portOf returns the rates of a working NIC's ports.
func portOf(x record.NIC) record.Network {
	n := record.Network{Gbps: *x.Gbps, Link: x.Layer, MaxGbps: x.MaxGbps, PathGbps: math.Round(x.PathGbps * hardware.PCIeEfficiency)}
	n.TrainedDown = x.TrainedDown
	link := *x.Gbps
	if len(x.Links) > 0 {
		link = slices.Max(x.Links)
	}
	switch {
	case x.AdapterGbps > link:
		n.Gbps, n.LinkGbps, n.Planes = x.AdapterGbps, link, true
	case x.Layer == naming.Ethernet && link < *x.Gbps: // a bond
		n.LinkGbps = link
	default:
		n.Gbps = link
	}
	if x.Layer != "" && !slices.Contains(linkLayers(), x.Layer) {
		n.Link = efaLink
	}
	return n
}

// hostPath returns what PCIe carries between a NIC and host memory while all data NICs work, or 0 if that is unknown. sharers is the
// number of cards that divide the narrowest link, or 0 if the NIC has it alone.
func hostPath(t *record.Topology, x record.NIC, data []record.NIC) (gbps float64, sharers int) {
	if gbps = cmp.Or(x.HostGbps, ownLinkGbps(x)); gbps == 0 {
		return 0, 0
	}
	for _, s := range t.Shared {
		if !slices.Contains(s.Devices, x.Name) {
			continue
		}
		cards := map[string]bool{}
		for _, other := range data {
			if slices.Contains(s.Devices, other.Name) {
				cards[record.Device{PCI: other.PCI}.Card()] = true
			}
		}
		link := s.HostGbps
		if link == 0 && s.GBps != nil {
			link = 8 * *s.GBps * hardware.PCIeEfficiency
		}
		if part := math.Round(link / float64(len(cards))); part > 0 && part < gbps {
			if gbps = part; len(cards) > 1 && s.HostGbps > 0 {
				sharers = len(cards)
			}
		}
	}
	return gbps, sharers
}

// ownLinkGbps returns what a NIC's own link carries as it has trained, or 0 if that is unknown. Of a virtual machine,
// no more is known.
func ownLinkGbps(x record.NIC) float64 {
	if x.PCIeGen == nil || x.PCIeWidth == nil {
		return 0
	}
	gbps := hardware.SlotGbps(*x.PCIeGen, *x.PCIeWidth)
	if x.PathGbps == 0 && gbps < hardware.SlotGbps(5, 16) { // a hypervisor may have invented it
		return 0
	}
	return gbps
}

func gpuSetOf(t *record.Topology) gpuSet {
	if len(t.GPUs) == 0 {
		return gpuSet{}
	}
	gpus := countedGPUs(t)
	set := gpuSet{model: gpus[0].Name, count: len(gpus)}
	var ups []int
	for _, g := range gpus {
		up := 0
		for _, l := range g.NVLinks {
			if l.Up != nil && *l.Up {
				up++
				set.withoutSwitch = set.withoutSwitch || l.RemoteKind == record.ToGPU
			}
		}
		ups, set.nvlinks = append(ups, up), max(set.nvlinks, len(g.NVLinks))
	}
	set.up = slices.Min(ups) // bridges may join only some cards
	isFar := func(u record.Affinity) bool { return u.Path != record.PathPIX && u.Path != record.PathPXB }
	set.nearNICs = len(t.Use) == len(t.GPUs) && !slices.ContainsFunc(t.Use, isFar) && t.GPUs[0].Vendor == record.NVIDIA
	return set
}
