package judge

import (
	"testing"

	"busbw/reports/record"
)

// expectDesign compares a finding's verdict, and whether it is a limit by design.
func expectDesign(t *testing.T, name string, f record.Finding, want record.Verdict, byDesign bool) {
	t.Helper()
	if f.Verdict != want || (f.State == record.ByDesign) != byDesign {
		t.Errorf("%s: %s in state %q (%s), expected %s, by design: %t", name, f.Verdict, f.State, f.Got, want, byDesign)
	}
}

func TestMissingGPUDirectFailsWhereItIsBuiltIn(t *testing.T) {
	for _, c := range []struct {
		gpu, path string
		guest     bool
		want      record.Verdict
	}{
		{"Tesla V100-PCIE-16GB", record.PathPHB, false, record.Warn},
		{"Tesla V100-PCIE-16GB", record.PathPXB, false, record.Fail},
		{"Tesla V100-PCIE-16GB", record.PathUnknown, false, record.Fail},
		{"Tesla V100-SXM2-16GB", record.PathPHB, false, record.Fail},
		{"Tesla T4", record.PathUnknown, true, record.Warn},
		{"Tesla T4", record.PathPIX, true, record.Fail},
		{"Tesla P40", record.PathSYS, false, record.Warn},
		{"Tesla P40", record.PathSYS, true, record.Fail},
		{"NVIDIA H100 80GB HBM3", record.PathSYS, true, record.Fail},
		{"NVIDIA H20", record.PathSYS, true, record.Fail},
		{"NVIDIA GH200 480GB", record.PathNODE, false, record.Fail},
	} {
		node := record.Topology{GPUs: []record.GPU{{Name: c.gpu}}, NICs: []record.NIC{{Name: "mlx5_0", RDMA: true}},
			Paths: [][]string{{"X", c.path}, {c.path, "X"}}}
		found := GPUDirectRDMA(GPUDirect{Proved: new(false), Optional: !IsBuiltForGPUDirect(node, c.guest)})
		expectDesign(t, c.gpu+" "+c.path, found[0], c.want, c.want == record.Warn)
	}
	expectDesign(t, "CUDA fails", GPUDirectRDMA(GPUDirect{Obstacle: CUDAFailed, Optional: true})[0], record.Fail, false)
}

func TestSlotsByDesign(t *testing.T) {
	gpu := func(speed float64, width int, busy bool) PCI {
		return PCI{Kind: GPU, Name: "NVIDIA GeForce RTX 3090", Speed: speed, Width: width, MaxSpeed: 8, MaxWidth: 16, Busy: &busy}
	}
	nic := func(width int, cardGbps float64) PCI {
		return PCI{Kind: NIC, Speed: 8, Width: width, MaxSpeed: 8, MaxWidth: 8, PortGbps: cardGbps / 2, CardGbps: cardGbps}
	}
	for _, c := range []struct {
		name      string
		card      PCI
		slotLanes int
		want      record.Verdict
		byDesign  bool
	}{
		{"a full slot", gpu(8, 16, true), 16, record.Pass, false},
		{"an x4 slot", gpu(8, 4, true), 4, record.Warn, true},
		{"idle in an x4 slot", gpu(2.5, 4, false), 4, record.Warn, true},
		{"trained to x4", gpu(8, 4, true), 16, record.Fail, false},
		{"slow in an x4 slot", gpu(2.5, 4, true), 4, record.Fail, false},
		{"idle at x2 in an x4 slot", gpu(8, 2, false), 4, record.Warn, false},
		{"a slot that a hypervisor has invented", gpu(8, 16, true), 1, record.Pass, false},
		{"two ports fit", nic(8, 50), 8, record.Pass, false},
		{"two ports just fit", nic(8, 63), 8, record.Pass, false},
		{"two ports do not fit", nic(8, 80), 8, record.Warn, true},
		{"two ports trained to x4", nic(4, 80), 8, record.Fail, false},
	} {
		slot := PCI{Kind: Bridge, Addr: "0000:00:01.0", MaxSpeed: 8, MaxWidth: c.slotLanes}
		c.card.Addr, c.card.Path = "0000:01:00.0", []string{slot.Addr}
		expectDesign(t, c.name, PCIeLinks([]PCI{slot, c.card})[0], c.want, c.byDesign)
	}
}

func TestLockedMemoryByDesign(t *testing.T) {
	expectDesign(t, "16 GiB", MemlockLimit(Memlock{Bytes: 16 << 30, Needed: true})[0], record.Warn, true)
	expectDesign(t, "refused", MemlockLimit(Memlock{Bytes: 16 << 30, Needed: true, Refused: "ENOMEM"})[0], record.Fail, false)
}

func TestOnlyTheCPULimitsAFullSlotOfItsGeneration(t *testing.T) {
	for _, c := range []struct {
		name             string
		kind             Kind
		fastestRoot, now float64
		lanes            int
		want             record.Verdict
		isCPULimited     bool
	}{
		{"a NIC", NIC, 16, 16, 16, record.Warn, true},
		{"a GPU", GPU, 16, 16, 16, record.Warn, true},
		{"a faster root port", NIC, 32, 16, 16, record.Warn, false},
		{"unknown root ports", NIC, 0, 16, 16, record.Warn, false},
		{"a narrow slot", NIC, 16, 16, 8, record.Warn, false},
		{"trained down", NIC, 16, 8, 16, record.Fail, false},
	} {
		root := PCI{Kind: Bridge, Addr: "r", Root: true, Speed: c.now, MaxSpeed: 16, Width: c.lanes, MaxWidth: c.lanes}
		card := PCI{Kind: c.kind, Addr: "c", Name: "NVIDIA H100 PCIe", Path: []string{"r"}, FastestRoot: c.fastestRoot,
			Speed: c.now, MaxSpeed: 32, Width: c.lanes, MaxWidth: 16, PortGbps: 400, Busy: new(true)}
		f := PCIeLinks([]PCI{root, card})[0]
		if f.Verdict != c.want || f.Slot.CPULimited != c.isCPULimited {
			t.Errorf("%s: %s, %+v: %s", c.name, f.Verdict, f.Slot, f.Remedy)
		}
	}
}
