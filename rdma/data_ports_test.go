package rdma

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/ncclenv"
	"busbw/reports/hardware/naming"
)

// A testCard is a model of NIC.
type testCard struct {
	chip, board, layer string
	gbps               float64
	functions          int
}

var (
	ndrCard     = testCard{"MT4129", "838", naming.InfiniBand, 400, 1}
	spareCard   = testCard{"MT4129", "970", naming.InfiniBand, 400, 1} // the same chip on another board
	storageCard = testCard{"MT4129", "834", naming.InfiniBand, 400, 2}
	roceCard    = testCard{"MT4129", "834", naming.Ethernet, 200, 2}
	frontCard   = testCard{"MT4125", "359", naming.Ethernet, 100, 2}
	halfCard    = testCard{"MT4125", "359", naming.Ethernet, 100, 1}
	hdrCard     = testCard{"MT4123", "225", naming.InfiniBand, 200, 2}
	cx9Card     = testCard{"MT4133", "1658", naming.Ethernet, 200, 1}
)

// A testNode has a root port for each number. GPU i is below root port i, unless the tree is flat.
type testNode struct {
	hcas []HCA
	gpus []Place
}

func newTestNode(gpus int, flat bool) *testNode {
	n := &testNode{}
	for i := range gpus {
		path := fmt.Sprintf("pci%d/root/switch/down/gpu", i)
		if flat {
			path = fmt.Sprintf("pci%d/gpu", 100+i)
		}
		n.gpus = append(n.gpus, Place{Path: path, NUMA: new(i / 4 % 2)})
	}
	return n
}

// add puts a card below each root port. Its devices are named PREFIX, the root port and, from the second on, a letter.
func (n *testNode) add(prefix string, c testCard, roots ...int) *testNode {
	for _, root := range roots {
		bus := len(n.hcas)
		for f := range c.functions {
			pci := fmt.Sprintf("0000:%02x:00.%d", bus, f)
			n.hcas = append(n.hcas, HCA{Name: fmt.Sprint(prefix, root, []string{"", "b", "c", "d"}[f]), Type: c.chip, Board: c.board,
				PCI: pci, Path: fmt.Sprintf("pci%d/root/switch/down%d/%s", root, bus, pci), NUMA: new(root / 4 % 2),
				Ports: []Port{{Num: 1, State: PortActive, Phys: PhysUp, LinkLayer: c.layer, Gbps: c.gbps}}})
		}
	}
	return n
}

func (n *testNode) change(names string, do func(*HCA)) *testNode {
	for i := range n.hcas {
		if slices.Contains(strings.Fields(names), n.hcas[i].Name) {
			do(&n.hcas[i])
		}
	}
	return n
}

// down unplugs devices. Their rate is then that of the slowest link, as in sysfs.
func (n *testNode) down(names string) *testNode {
	return n.change(names, func(h *HCA) { h.Ports[0].State, h.Ports[0].Phys, h.Ports[0].Gbps = portDown, physPolling, 10 })
}

func (n *testNode) sorted(t *testing.T, list string) NodePorts {
	parsed, err := ncclenv.ParseHCAList(list)
	if err != nil {
		t.Fatal(err)
	}
	return DataPorts(n.hcas, n.gpus, parsed)
}

func deviceNames(rails []Rail) string {
	var names []string
	for _, r := range rails {
		names = append(names, r.HCA.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

const eightPorts = "d0 d1 d2 d3 d4 d5 d6 d7"

func hgxNode(c testCard) *testNode { return newTestNode(8, false).add("d", c, 0, 1, 2, 3, 4, 5, 6, 7) }

func TestDataPorts(t *testing.T) {
	dgx := func() *testNode { return hgxNode(ndrCard).add("s", storageCard, 8, 12) }
	sevenNICs := func() *testNode { return newTestNode(8, false).add("d", ndrCard, 0, 1, 2, 3, 4, 5, 6) }
	fourNICs := func() *testNode { return newTestNode(8, false).add("d", ndrCard, 0, 2, 4, 6) }
	tray := func() *testNode { return newTestNode(4, true).add("d", ndrCard, 0, 1, 2, 3) }
	flat := func(gpus int) *testNode { return newTestNode(gpus, true) }
	faster := func(gbps float64) testCard { return testCard{"MT41695", "1875", naming.Ethernet, gbps, 2} }
	rubin := func() *testNode {
		return flat(4).add("f", faster(400), 8, 12).add("d", cx9Card, 0, 1, 2, 3, 4, 5, 6, 7)
	}
	withhold := func(h *HCA) { h.Withheld = true }
	halve := func(h *HCA) { h.Ports[0].Gbps /= 2 }
	const sixteen = "d0 d0b d1 d1b d2 d2b d3 d3b d4 d4b d5 d5b d6 d6b d7 d7b"
	for _, c := range []struct {
		name                          string
		node                          *testNode
		list, data, standIns, missing string
	}{
		{name: "all data ports dead", node: dgx().down(eightPorts), data: eightPorts},
		{name: "a prefix", node: dgx(), list: "d,s", data: eightPorts},
		{name: "a dead port left out", node: dgx().down("d3"), list: "^d3", data: "d0 d1 d2 d4 d5 d6 d7"},
		{name: "storage named in its place", node: dgx().down("d1"), list: "=d0,s8", data: "d0 s8", standIns: "s8"},
		{name: "a named port that is down", node: dgx().down("s8"), list: "d,s8:1", data: eightPorts + " s8"},
		{name: "only storage", node: dgx().down("d1"), list: "s", data: "s12 s12b s8 s8b"},
		{name: "names that the node lacks", node: dgx(), list: "d0,d9,d1:2,ibp,mlx5", data: "d0", missing: "d9 d1:2"},
		{name: "four cabled", node: dgx().down("d0 d2 d4 d6"), data: eightPorts},
		{name: "four cabled and named", node: dgx().down("d0 d2 d4 d6"), list: "=d1,d3,d5,d7", data: "d1 d3 d5 d7"},
		{name: "a second card on a switch", node: hgxNode(ndrCard).add("s", ndrCard, 0).down("d3"), data: eightPorts},
		{name: "a NIC of another board", node: sevenNICs().add("d", spareCard, 7).down("d7"), data: eightPorts},
		{name: "a NIC in the wrong slot", node: sevenNICs().add("x", ndrCard, 12), data: "d0 d1 d2 d3 d4 d5 d6 x12"},
		{name: "a NIC off the bus", node: sevenNICs().add("s", storageCard, 12), data: "d0 d1 d2 d3 d4 d5 d6"},
		{name: "storage on its switch", node: sevenNICs().add("s", storageCard, 7), data: "d0 d1 d2 d3 d4 d5 d6"},
		{name: "storage on its switch and another", node: sevenNICs().add("s", spareCard, 3, 7), data: "d0 d1 d2 d3 d4 d5 d6"},
		{name: "four NICs and storage", node: fourNICs().add("s", ndrCard, 8, 12).add("t", spareCard, 1), data: "d0 d2 d4 d6"},
		{name: "16 ports", node: hgxNode(roceCard).add("f", frontCard, 8).down("f8b d2b d3 d3b"), data: sixteen},
		{name: "second ports uncabled", node: hgxNode(roceCard).down("d0b d1b d2b d3b d4b d5b d6b d7b d2"), data: eightPorts},
		{name: "storage on a second port", node: hgxNode(roceCard).down("d1b d2b d3b d4b d5b d6b d7b d2"), data: eightPorts},
		{name: "a flat tree", node: tray().add("s", storageCard, 8).add("f", frontCard, 9).down("d1"), data: "d0 d1 d2 d3"},
		{name: "a flat tree, slower storage", node: tray().add("s", ndrCard, 8, 9).change("s8 s9", halve).down("d1"), data: "d0 d1 d2 d3"},
		{name: "a flat tree, a slow port", node: tray().add("d", ndrCard, 4, 5, 6, 7).change("d1", halve), data: eightPorts},
		{name: "a flat tree, both", node: tray().add("s", ndrCard, 8).change("d1 s8", halve), data: "d0 d1 d2 d3 s8"},
		{name: "a flat tree, all dead", node: tray().add("f", frontCard, 9).down("d0 d1 d2 d3"), data: "d0 d1 d2 d3"},
		{name: "a card for each GPU, equal totals", node: rubin(), data: eightPorts},
		{name: "a card for each GPU, one dead", node: rubin().down("d7 f8b"), data: eightPorts},
		{name: "two thirds of the total", node: flat(4).add("d", cx9Card, 0, 1, 2, 3).add("f", faster(300), 8, 12), data: "d0 d1 d2 d3"},
		{name: "less", node: flat(4).add("d", cx9Card, 0, 1, 2, 3).add("f", faster(301), 8, 12), data: "f12 f12b f8 f8b"},
		{name: "too few cards", node: flat(4).add("d", cx9Card, 0, 1, 2).add("f", faster(200), 8, 12), data: "f12 f12b f8 f8b"},
		{name: "both have a card for each", node: flat(2).add("d", cx9Card, 0, 1, 2).add("f", faster(200), 8, 12), data: "f12 f12b f8 f8b"},
		{name: "a card for each, one card in front", node: flat(2).add("f", faster(200), 8).add("d", cx9Card, 0, 1), data: "d0 d1"},
		{name: "one fast NIC, slow cards in front", node: flat(2).add("f", halfCard, 8, 9).add("d", cx9Card, 0), data: "d0"},
		{name: "one NIC on InfiniBand", node: flat(2).add("f", cx9Card, 8, 9).add("d", hdrCard, 0), data: "d0 d0b"},
		{name: "two NICs beside four GPUs", node: newTestNode(4, false).add("d", ndrCard, 0, 2).add("f", cx9Card, 8, 9, 10, 11), data: "d0 d2"},
		{name: "no GPU", node: newTestNode(0, true).add("d", ndrCard, 0).add("f", frontCard, 1, 2).down("f1 f1b f2 f2b"), data: "d0"},
		{name: "no GPU, dead InfiniBand", node: newTestNode(0, true).add("d", ndrCard, 0).add("f", frontCard, 1).down("d0"), data: "d0"},
		{name: "a pod", node: dgx().change("d0 d1 d2 d3 d4 d5 d6", withhold), data: "d7"},
		{name: "a pod with storage only", node: dgx().change(eightPorts+" s8 s8b", withhold), data: "s12 s12b"},
		{name: "a virtual function", data: eightPorts,
			node: hgxNode(ndrCard).add("v", ndrCard, 0).change("v0", func(h *HCA) { h.Physical = "0000:00:00.0" })},
	} {
		got := c.node.sorted(t, c.list)
		if deviceNames(got.Data) != c.data || deviceNames(got.StandIns) != c.standIns || strings.Join(got.Missing, " ") != c.missing {
			t.Errorf("%s: data %q, stand-ins %q, missing %q", c.name, deviceNames(got.Data), deviceNames(got.StandIns), got.Missing)
		}
	}
}

// Neither the kind, place and state of storage ports nor the state of data ports changes the list, and no rank gets another port.
func TestDataPortsDoNotDependOnStates(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		storage := []testCard{ndrCard, spareCard, storageCard, roceCard, frontCard}[random.IntN(5)]
		roots := []int{8, 12}
		if storage != ndrCard && random.IntN(2) == 0 {
			roots = []int{0, 4}
		}
		n := hgxNode(ndrCard).add("s", storage, roots...)
		share := random.Float64()
		for _, h := range n.hcas {
			if random.Float64() < share {
				n.down(h.Name)
			}
		}
		got := n.sorted(t, "")
		if deviceNames(got.Data) != eightPorts {
			t.Fatalf("seed %d: data ports %s", seed, deviceNames(got.Data))
		}
		if active, _ := Rails(n.hcas, ncclenv.IB{}); slices.ContainsFunc(active, got.Has) {
			if used, _ := ComputeRails(active, got, n.gpus, ncclenv.IB{}); strings.Contains(deviceNames(used), "s") {
				t.Fatalf("seed %d: ranks use %s", seed, deviceNames(used))
			}
		}
	}
}

// Storage cards of the data cards' own model share some PCIe switches with them. They fill no gap on another switch.
func TestSurplusOfASwitchIsNoDataPort(t *testing.T) {
	for gpusEach, maxStorage := range map[int]int{1: 4, 2: 3, 4: 1} {
		for storage := range maxStorage + 1 {
			for _, nics := range []int{7, 8} {
				n := newTestNode(8, false)
				for i := range n.gpus {
					n.gpus[i].Path = fmt.Sprintf("pci%d/root/switch/port%d/gpu", i/gpusEach, i)
				}
				for i := range nics {
					n.add(fmt.Sprint("d", i), ndrCard, i/gpusEach)
				}
				for root := range storage {
					n.add("s", ndrCard, root)
				}
				if got := n.sorted(t, "").Data; len(got) != nics || strings.Contains(deviceNames(got), "s") {
					t.Errorf("%d GPUs per switch, %d NICs, %d for storage: %s", gpusEach, nics, storage, deviceNames(got))
				}
			}
		}
	}
}
