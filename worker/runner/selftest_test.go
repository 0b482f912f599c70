//go:build linux && cgo

package runner

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/record"
	"busbw/worker/gpu"
)

// busWithCards returns the files of a machine with n PCI devices of one kind.
func busWithCards(n int, vendor, class string) fstest.MapFS {
	root := fstest.MapFS{}
	for i := range n {
		dir := fmt.Sprintf("sys/bus/pci/devices/0000:%d8:00.0/", i+1)
		root[dir+"vendor"], root[dir+"class"] = &fstest.MapFile{Data: []byte(vendor)}, &fstest.MapFile{Data: []byte(class)}
	}
	return root
}

func TestDriverIsComparedWithTheBus(t *testing.T) {
	const noDevice, stub = "FAKECUDA_FAIL=cuInit:1:100", "FAKECUDA_FAIL=cuInit:1:34"
	for name, c := range map[string]struct {
		fake   string
		onBus  int
		module bool
		want   string
	}{ // GPUs, missing, no GPUs, failed
		"two are missing":         {"FAKECUDA_DEVICES=1", 3, true, "1 2 false false"},
		"the bus is hidden":       {"FAKECUDA_DEVICES=1", 0, false, "1 0 false false"},
		"a copy fails":            {"FAKECUDA_FAIL=cuMemAlloc_v2:2:2", 2, true, "2 0 false true"},
		"the only GPU is lost":    {noDevice, 1, true, "0 0 false true"},
		"a driver without GPUs":   {noDevice, 0, true, "0 0 true false"},
		"a stub in an image":      {stub, 0, false, "0 0 true false"},
		"a stub hides the driver": {stub, 0, true, "0 0 false true"},
	} {
		t.Run(name, func(t *testing.T) {
			if !onFakeGPUs(t, c.fake) {
				return
			}
			root := busWithCards(c.onBus, "0x10de", "0x030200")
			if c.module {
				root["proc/driver/nvidia/version"] = &fstest.MapFile{}
			}
			out, err := (&runner{root: root}).tryDriver()
			reply, _ := out.(launch.DriverReply)
			expectValues(t, c.want, reply.GPUs, reply.Missing, reply.NoGPUs != "", err != nil)
			expectKnown(t, "has the CUDA version", reply.Inventory[record.ItemCUDA] != "", reply.GPUs > 0)
		})
	}
}

func TestTwinsAreHalfOfTheRanks(t *testing.T) {
	distinct := func(ranks int, twins bool) int {
		return (&runner{ranks: make([]*rank, ranks), spec: launch.Spec{Twins: twins}}).distinctRanks()
	}
	expectValues(t, "16 8 1 1", distinct(16, false), distinct(16, true), distinct(2, true), distinct(1, true))
}

func TestWhichNodesLackRDMA(t *testing.T) {
	for name, c := range map[string]struct {
		cards int
		hcas  []rdma.HCA
		want  bool
	}{
		"no card":                      {0, nil, true},
		"a card without its driver":    {1, nil, false},
		"only for managing NVSwitches": {1, []rdma.HCA{{Switches: true}}, true},
		"one for data":                 {0, []rdma.HCA{{Switches: true}, {}}, false},
	} {
		expectKnown(t, name, (&runner{root: busWithCards(c.cards, "0x15b3", "0x020700")}).lacksRDMA(c.hcas), c.want)
	}
}

func TestLibrariesOfDriversAreListedOnce(t *testing.T) {
	want := []string{"libmlx5.so.1.24", "libcuda.so.570.86", "libibverbs.so.1.14", "libnvidia-ml.so.570.86"}
	file := &fstest.MapFile{}
	for _, name := range slices.Concat([]string{"libcudart.so.12"}, want, want) {
		file.Data = fmt.Appendf(file.Data, "7f00-7f10 r-xp 00000000 08:01 42 /usr/lib/%s\n", name)
	}
	expectKnown(t, "libraries", (&runner{root: fstest.MapFS{"proc/self/maps": file}}).loadedLibraries(), want)
}

func TestOnlyFailuresOfGPUDirectAreFallbacks(t *testing.T) {
	used := launch.GPUDirectUse{Ranks: 2, Method: "dma-buf"}
	excluded := launch.GPUDirectUse{WhyNot: "setting"}
	for name, c := range map[string]struct {
		state         gdrState
		writes, reads launch.GPUDirectUse
		fallback      bool
	}{
		"both directions": {writes: used, reads: used},
		"disabled":        {state: gdrState{disabled: "setting", noReads: "other"}, writes: excluded, reads: excluded},
		"reads disabled":  {state: gdrState{noReads: "setting", readFailure: "setting"}, writes: used, reads: excluded},
		"slots failed":    {state: gdrState{noSlots: "CAUSE"}, fallback: true},
		"reads failed":    {state: gdrState{readFailure: "CAUSE"}, writes: used, fallback: true},
	} {
		c.state.method = "dma-buf"
		k := &rank{queues: rdmaState{gdr: c.state}, gpuCtx: &gpu.RankContext{Device: &gpu.Device{}}}
		var got launch.PathsReply
		k.addGPUDirectUse(&got)
		k.addGPUDirectUse(&got)
		expectKnown(t, name, []any{got.Writes, got.Reads, strings.Contains(got.Fallback, "CAUSE")}, []any{c.writes, c.reads, c.fallback})
	}
}

func TestRefusedGraphIsAFallback(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	r := secondNode(t, 2, true)
	for _, c := range []struct {
		graph         bool
		refusal, want string
	}{ // launch mode, whether it has a reason, graph, fallback
		{false, "0", "each pass false false false"},
		{true, "0", "graph false true false"},
		{true, "801", "each pass true false true"},
	} {
		t.Setenv("FAKECUDA_GRAPH", c.refusal)
		b := groupsBody(r, []int{2, 3})
		b.Graph = c.graph
		replyTo[launch.CaseReply](t, r, launch.KindCase, b)
		replyTo[launch.CheckReply](t, r, launch.KindCheck, launch.CheckBody{Rounds: 2})
		mode, _, hasReason := strings.Cut(replyTo[launch.PortsReply](t, r, launch.KindPorts, nil).Effective["gpu launch"], ":")
		paths := replyTo[launch.PathsReply](t, r, launch.KindPaths, nil)
		expectValues(t, c.want, mode, hasReason, paths.Graph, paths.Fallback != "")
	}
}

func TestSelftestCommandsNeedGPUs(t *testing.T) {
	for _, r := range []*runner{{active: &activeCase{}}, {gpus: gpuState{islands: [][]int{{0}}}}} {
		for _, kind := range []string{launch.KindPaths, launch.KindKernels, launch.KindModel} {
			expectRefused(t, &openLaunch{runners: []*runner{r}}, kind, []launch.ModelBody{{Bytes: 4096}})
		}
		expectKnown(t, "launch mode", r.gpuLaunchMode(), nil)
	}
}

func TestModelHasTheRateOfCopies(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_GBPS=4") {
		return
	}
	r := secondNode(t, 1, true)
	expectRefused(t, &openLaunch{runners: []*runner{r}}, launch.KindModel, []launch.ModelBody{{Bytes: 4095}, {Bytes: 1<<30 + 1}})
	got := replyTo[launch.ModelReply](t, r, launch.KindModel, launch.ModelBody{Bytes: 4096}).Constants
	if !slices.ContainsFunc(got, func(c launch.ModelConstant) bool { return c.Name == "PCIE_GBPS" && near(c.Value, 4) }) {
		t.Errorf("%+v", got)
	}
}

func TestQueuePairsOfAnEarlierCaseAreNoPath(t *testing.T) {
	r, k := loneRank(t, &pastBarriers{}, false)
	r.gpus.islands, k.queues.link = [][]int{{0, 0}, {0}}, new(rdma.Bundle)
	defer func() { k.queues.link = nil }()
	for ranks, group := range [][]int{{2}, {2, 0}} {
		r.active.groups[0] = group
		expectKnown(t, fmt.Sprint("ranks with GPUDirect in ", group),
			replyTo[launch.PathsReply](t, r, launch.KindPaths, nil).Writes.Ranks, ranks)
	}
}

// A container sees the host's kernel module, even if it was given neither GPUs nor their library.
func TestModuleWithoutLibraryOrGPUsIsNoFault(t *testing.T) {
	if _, err := gpu.Open(); !errors.Is(err, gpu.ErrAbsent) {
		t.Skip("this machine has a CUDA driver")
	}
	got := replyTo[launch.DriverReply](t, &runner{root: fstest.MapFS{"proc/driver/nvidia/version": {}}}, launch.KindDriver, nil)
	expectValues(t, "0 0 true", got.GPUs, got.Missing, got.NoGPUs != "")
}

func TestKernelsThatCannotRunAreAnError(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	r := secondNode(t, 2, true)
	r.spec.Twins = true
	t.Setenv("FAKECUDA_FAIL", "cuMemAlloc_v2:1:2")
	reply, err := r.tryKernels()
	expectKnown(t, "reply and cause", []any{reply, errors.Is(err, gpu.OutOfMemory)}, []any{launch.KernelsReply{GPUs: 1}, true})
}

func TestPeersOverTCPUseNoGPUDirect(t *testing.T) {
	r, _ := loneRank(t, &pastBarriers{}, false)
	r.gpus.islands, r.active.groups[0] = [][]int{{0, 0}, {0}}, []int{2, 0}
	expectKnown(t, "paths", replyTo[launch.PathsReply](t, r, launch.KindPaths, nil), launch.PathsReply{})
}
