package rdma

import (
	"fmt"
	"slices"
	"testing"

	"busbw/collectives/ncclenv"
	"busbw/reports/hardware/naming"
)

// Whichever ports are down, each is replaced by one rank, and the other ranks have an active port each.
func TestSubstitutes(t *testing.T) {
	const n = 8
	for name, bridge := range map[string]func(i int) string{
		"a switch for each GPU": func(i int) string { return fmt.Sprintf("pci%d/port/switch", i) },
		"a switch for two":      func(i int) string { return fmt.Sprintf("pci%d/port/switch", i/2) },
		"a flat tree":           func(int) string { return "pci0" },
	} {
		for mask := range 1<<n - 1 {
			var hcas []HCA
			var at []Place
			var down []string
			for i := range n {
				port := Port{Num: 1, State: PortActive, Phys: PhysUp, LinkLayer: naming.InfiniBand, Gbps: 400}
				if mask>>i&1 == 1 {
					port.State, port.Phys = portDown, physPolling
					down = append(down, fmt.Sprintf("mlx5_%d:1", i))
				}
				pci := fmt.Sprintf("0000:%d1:00.0", i)
				hcas = append(hcas, HCA{Name: fmt.Sprint("mlx5_", i), PCI: pci, Path: bridge(i) + "/" + pci, NUMA: new(0),
					Ports: []Port{port}})
				at = append(at, Place{Path: fmt.Sprint(bridge(i), "/gpu", i), NUMA: new(0)})
			}
			rails, _ := Rails(hcas, ncclenv.IB{})
			bundles, _ := AssignBundles(rails, at, at, MaxBundle)
			used := slices.Concat(bundles...)
			var replaced, measured []string
			for rank, port := range Substitutes(DataPorts(hcas, at, ncclenv.IB{}.HCA), used, at) {
				if port != "" {
					replaced = append(replaced, port)
				} else {
					measured = append(measured, used[rank].String())
				}
			}
			slices.Sort(replaced)
			slices.Sort(measured)
			if !slices.Equal(replaced, down) || len(slices.Compact(measured)) != len(rails) {
				t.Errorf("%s, %v down: ranks use %v; replaced %v", name, down, used, replaced)
			}
		}
	}
}

func TestUncabledSecondPortIsNotReplaced(t *testing.T) {
	up := Port{Num: 1, State: PortActive, LinkLayer: naming.InfiniBand}
	down := Port{Num: 1, State: portDown, Phys: physPolling, LinkLayer: naming.InfiniBand}
	hcas := []HCA{{Name: "mlx5_0", PCI: "0000:11:00.0", Ports: []Port{up}}, {Name: "mlx5_1", PCI: "0000:11:00.1", Ports: []Port{down}}}
	used := []Rail{{hcas[0], up}, {hcas[0], up}}
	if got := Substitutes(DataPorts(hcas, nil, ncclenv.IB{}.HCA), used, make([]Place, 2)); !slices.Equal(got, []string{"", ""}) {
		t.Errorf("%q", got)
	}
}
