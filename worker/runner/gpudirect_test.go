package runner

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/record"
	"busbw/worker/gpu"
)

func TestModelsWithoutGPUDirect(t *testing.T) {
	for g, want := range map[gpu.Info]bool{
		{Name: "GeForce RTX 4090"}: true, {Name: "H100"}: false,
		{Name: "GeForce RTX 4090", GPUDirect: true}: false, {Name: "GeForce RTX 4090", DMABuf: true}: false,
	} {
		expectWhole(t, fmt.Sprintf("%#v", g), whyModelLacksGDR(g) != "", want)
	}
}

func TestGPUDirectIsDecidedPerRank(t *testing.T) {
	skipWithRealNVML(t)
	rows := []struct {
		rule, model string
		major       int
		ports       []string
		want        string // decided, disabled, without reads
	}{
		{"without peers", "H100", 9, []string{"mlx5_1"}, "false false false"},
		{"decided before", "H100", 9, []string{"mlx5_1"}, "true false false"},
		{"a near port", "H100", 9, []string{"mlx5_0"}, "true false false"},
		{"one far port", "H100", 9, []string{"mlx5_1", "mlx5_0"}, "true true false"},
		{"a consumer model", "GeForce", 8, []string{"mlx5_0"}, "true true false"},
		{"before Ampere", "V100", 7, []string{"mlx5_0"}, "true false true"},
	}
	r := emptyNode(t, 0, len(rows))
	r.root, r.gpus.own, r.mesh = switchedMachine(t, 2, portsOnSwitches(0, 1)), gpusByOrdinal(0, 1), &mesh{peers: map[int][]int{}}
	for i, c := range rows {
		k := r.ranks[i]
		k.gpuCtx = &gpu.RankContext{Device: &gpu.Device{Info: gpu.Info{Name: c.model, Major: c.major, PCI: first.PCI}}}
		for _, name := range c.ports {
			k.queues.devices = append(k.queues.devices, &rdma.Device{Rail: rdma.Rail{HCA: rdma.HCA{Name: name}}})
		}
		r.mesh.peers[i] = []int{9}
	}
	r.mesh.peers[0], r.ranks[1].queues.gdr.decided = nil, true
	r.decideGDR()
	expectWhole(t, "host memory", r.ranks[2].queues.gdr, gdrState{})
	r.gpus.islands = [][]int{}
	r.decideGDR()
	r.ranks[3].queues.gdr = gdrState{}
	r.decideGDR() // for that rank alone
	for i, c := range rows {
		d := r.ranks[i].queues.gdr
		expectPrinted(t, c.rule, c.want, d.decided, d.disabled != "", d.noReads != "")
	}
}

// nodeWithGDR returns a node in a case with one other rank. Its ranks have queue pairs in these states.
func nodeWithGDR(t *testing.T, states ...gdrState) *runner {
	r := emptyNode(t, 0, len(states), 1)
	r.gpus = gpuState{own: []gpu.Info{{Name: "H100"}}, islands: [][]int{make([]int, len(states)), {0}}, peerAccess: "PXB"}
	var group []int
	for i, k := range r.ranks {
		k.queues.link, k.queues.gdr, group = &rdma.Bundle{}, states[i], append(group, i)
	}
	r.active = &activeCase{groups: [][]int{append(group, len(states))}}
	return r
}

func TestReportedStateOfGPUDirect(t *testing.T) {
	on, off := gdrState{method: "dma-buf"}, gdrState{disabled: "far", readFailure: "old"}
	for _, c := range []struct {
		rule   string
		states []gdrState
		change func(*runner)
		want   string // model, peer access, registration, reads, and the ranks with a note
	}{
		{"on", []gdrState{on, on}, nil, "H100|PXB|dma-buf||[]"},
		{"a bundle with two methods", []gdrState{on, {method: "peer/dma-buf"}}, nil, "H100|PXB|dma-buf/peer||[]"},
		{"one rank has no slots", []gdrState{on, {method: "peer", noSlots: "full"}, on}, nil, "H100|PXB|dma-buf/off||[1]"},
		{"only reads are off", []gdrState{{method: "peer", readFailure: "old"}, on}, nil, "H100|PXB|peer/dma-buf|off: old|[]"},
		{"at most four notes", []gdrState{off, off, off, off, off}, nil, "H100|PXB|off||[0 1 2 3]"},
		{"a rank without queue pairs", []gdrState{off, on}, func(r *runner) { r.ranks[0].queues.link = nil }, "H100|PXB|dma-buf||[]"},
		{"within the node", []gdrState{off, on}, func(r *runner) { r.active.groups = [][]int{{0, 1}} }, "H100|PXB|||[]"},
		{"NCCL", []gdrState{off}, func(r *runner) { r.active.nccl = true }, "H100||||[]"},
		{"host memory", []gdrState{off}, func(r *runner) { r.gpus.islands = nil }, "||||[]"},
		{"a refused case", []gdrState{off}, func(r *runner) { r.active = nil }, "||||[]"},
	} {
		r := nodeWithGDR(t, c.states...)
		if c.change != nil {
			c.change(r)
		}
		var reply launch.CaseReply
		r.reportGDR(&reply)
		e := reply.Effective
		expectWhole(t, c.rule, fmt.Sprintf("%s|%s|%s|%s|%s", e[record.GPUModel], e["gpu peer access"], e[record.GPURegistration],
			e["gpu direct rdma reads"], numbersOfNotes(reply.Notes...)), c.want)
	}
}

func numbersOfNotes(notes ...string) []string {
	return regexp.MustCompile(`\b\d+\b`).FindAllString(strings.Join(notes, " "), -1)
}

func TestGPUBuffersThatAreNotRegistered(t *testing.T) {
	for _, c := range []struct {
		rule   string
		change func(*runner, *rank)
		want   string // why reads are staged
	}{
		{"no queue pairs", func(_ *runner, k *rank) { k.queues.link = nil }, ""},
		{"within the node", func(r *runner, _ *rank) { r.active.groups = [][]int{{0}} }, ""},
		{"GPUDirect is off", func(_ *runner, k *rank) { k.queues.gdr.noSlots = "full" }, ""},
		{"reads are off", func(_ *runner, k *rank) { k.queues.gdr.noReads = "old" }, "old"},
		{"host memory", func(_ *runner, k *rank) { k.slots.in.dev = nil }, ""},
		{"empty", func(_ *runner, k *rank) { k.slots.in.size = 0 }, ""},
		{"registered before", func(_ *runner, k *rank) { k.slots.in.registeredWith = k.queues.link }, ""},
	} {
		r := nodeWithGDR(t, gdrState{method: "unchanged", readFailure: "of the last case"})
		k := r.ranks[0]
		k.slots.in = region{dev: &gpu.Memory{}, size: 8, registeredWith: &rdma.Bundle{}}
		c.change(r, k)
		must(t, r.registerGPUs())
		expectWhole(t, c.rule, []string{k.queues.gdr.method, k.queues.gdr.readFailure}, []string{"unchanged", c.want})
	}
}

func TestFailedRegistrationIsStagedAndRetried(t *testing.T) {
	if !onFourFakePorts(t) {
		return
	}
	r := nodeOnFourPorts(t)
	r.env.GDRLevel = "SYS"
	r.findGPUs()
	must(t, r.bindGPUs(launch.CaseBody{Islands: [][]int{{0}, {0, 1, 2, 3}}}))
	k := r.ranks[0]
	gdr := &k.queues.gdr
	free := func() (bytes int64) {
		must(t, r.onRanks(r.ranks[:1], func(*rank) (err error) {
			bytes, err = k.gpuCtx.Device.FreeMemory()
			return err
		}))
		return bytes
	}
	must(t, r.onRanks(r.ranks[:1], func(*rank) error {
		memory, err := k.gpuCtx.Alloc(2 << 20)
		k.slots.out = region{dev: memory, size: 2 << 20}
		return err
	}))
	before := free()
	for _, c := range []struct {
		rule, slots, buffers string // FAKECUDA_PEERMEM while each are registered
		want                 string // off, reads fail, registered, slots in GPU memory
	}{
		{"slots are refused", "0", "1", "true false false false"},
		{"buffers are refused", "1", "0", "false true false true"},
		{"both work", "1", "1", "false false true true"},
		{"the old slots are freed", "0", "0", "true false false false"},
	} {
		t.Setenv("FAKECUDA_PEERMEM", c.slots)
		reopenAndJoin(t, r)
		t.Setenv("FAKECUDA_PEERMEM", c.buffers)
		must(t, r.registerGPUs())
		expectPrinted(t, c.rule, c.want, gdr.whyOff() != "", gdr.readFailure != "", k.slots.out.registeredWith != nil, free() < before)
	}
	expectPrinted(t, "decided, with host slots to free", "true peer memory true", gdr.decided, gdr.method, k.queues.freeSlots != nil)
	t.Setenv("FAKECUDA_FAIL", "cuMemAlloc_v2:1:2")
	for _, c := range []struct{ disabled, want string }{{"far", "true false"}, {"", "true true"}} {
		gdr.disabled = c.disabled
		must(t, r.onRanks(r.ranks[:1], func(*rank) error {
			memory, err := k.gpuSlots(4096)
			expectPrinted(t, "a full GPU matters only with GPUDirect", c.want, memory == nil, gdr.noSlots != "")
			return err
		}))
	}
}

func TestDriverErrorIsNotHiddenByStaging(t *testing.T) {
	if !onFourFakePorts(t) {
		return
	}
	r := nodeOnFourPorts(t)
	r.env.GDRLevel = "SYS"
	r.findGPUs()
	must(t, r.bindGPUs(launch.CaseBody{Islands: [][]int{{0}, {0, 1, 2, 3}}}))
	t.Setenv("FAKECUDA_FAIL", "cuMemAlloc_v2:1:999")
	expectWhole(t, "the slots fail", errors.Is(r.reopenLinks(launch.CaseBody{Reopen: true}), gpu.Code(999)), true)
}
