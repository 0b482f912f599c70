package node

import (
	"fmt"
	"io/fs"
	"slices"
	"testing"
	"testing/fstest"

	"busbw/reports/base/sliceutil"
	"busbw/worker/gpu"
	"busbw/worker/topo"
)

func TestEachGPUHasOneState(t *testing.T) {
	type card struct{ vendor, class, driver string }
	nvidia, ofGuest := card{"0x10de", "0x030000", "nvidia"}, card{"0x10de", "0x030000", "vfio-pci"}
	builtIn, instinct := card{"0x1002", "0x038000", "amdgpu"}, card{"0x1002", "0x120000", "amdgpu"}
	first := []gpu.Info{{PCI: "0000:01:00.0"}}
	type states = []topo.GPUState
	for name, c := range map[string]struct {
		bus        []card
		cuda       cudaAnswer
		want       states
		outOfReach bool
	}{
		"no GPU":            {nil, cudaAnswer{err: gpu.ErrAbsent}, nil, false},
		"only a stub":       {nil, cudaAnswer{err: gpu.Code(34)}, nil, false},
		"only built-in":     {[]card{builtIn}, cudaAnswer{err: gpu.ErrAbsent}, nil, false},
		"no bus":            {nil, cudaAnswer{devices: first}, states{topo.Usable}, false},
		"built-in graphics": {[]card{nvidia, builtIn}, cudaAnswer{devices: first}, states{topo.Usable, topo.NotForComputing}, false},
		"an accelerator":    {[]card{nvidia, instinct}, cudaAnswer{devices: first}, states{topo.Usable}, false},
		"one of a guest":    {[]card{nvidia, ofGuest}, cudaAnswer{devices: first}, states{topo.Usable, topo.Hidden}, false},
		"one is masked":     {[]card{nvidia, nvidia}, cudaAnswer{devices: first, isMasked: true}, states{topo.Usable, topo.Hidden}, false},
		"one is lost":       {[]card{nvidia, nvidia}, cudaAnswer{devices: first}, states{topo.Usable, topo.Unusable}, false},
		"all are masked":    {[]card{nvidia}, cudaAnswer{err: gpu.ErrNoDevice, isMasked: true}, states{topo.Hidden}, true},
		"error and mask":    {[]card{nvidia}, cudaAnswer{err: gpu.Code(999), isMasked: true}, states{topo.Unusable}, true},
		"no library":        {[]card{nvidia}, cudaAnswer{err: gpu.ErrAbsent}, states{topo.Unusable}, true},
	} {
		root := fstest.MapFS{}
		for i, d := range c.bus {
			dir := fmt.Sprintf("sys/bus/pci/devices/0000:%02x:00.0/", i+1)
			root[dir+"vendor"], root[dir+"class"] = &fstest.MapFile{Data: []byte(d.vendor)}, &fstest.MapFile{Data: []byte(d.class)}
			root[dir+"driver"] = &fstest.MapFile{Data: []byte(d.driver), Mode: fs.ModeSymlink}
		}
		list := listGPUs(root, c.cuda)
		got := sliceutil.Map(list.GPUs, func(g topo.ListedGPU) topo.GPUState { return g.State })
		if !slices.Equal(got, c.want) || list.IsOutOfReach() != c.outOfReach {
			t.Errorf("%s: states %v, out of reach: %v", name, got, list.IsOutOfReach())
		}
	}
}

func TestADriverThatCrashesDoesNotStart(t *testing.T) {
	list := QueryGPUs(t.Context(), fstest.MapFS{"dev/nvidiactl": {}}, []string{"false"})
	if !list.NoStart || list.Count(topo.Unusable) != 1 || list.Remedy == "" {
		t.Errorf("%+v", list)
	}
}
