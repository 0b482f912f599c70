//go:build linux && cgo

package runner

import (
	"math"
	"strings"
	"testing"

	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/worker/gpu"
	"busbw/worker/node"
)

// deviceTests runs the device tests on nodes with these rank counts.
func deviceTests(t *testing.T, ranks ...int) ([]record.Result, map[int][]launch.NoDevice) {
	t.Helper()
	spec := testSpec(nil, ranks...)
	req := testRequest(t)
	spec.Settings = req.Settings
	s := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	if _, err := s.Open(t.Context(), newPipes(t, spec), req); err != nil {
		t.Fatal(err)
	}
	all, none, err := s.Devices(t.Context(), launch.DevicesBody{Bytes: 1 << 20, CopyBytes: 1 << 20, Seconds: 0.001})
	if err != nil {
		t.Fatal(err)
	}
	return all, none
}

// Every GPU is tested to and from the host, and to every peer. A missing RDMA device is reported, not measured.
func TestDevicesOnGPUs(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_DEVICES=3") {
		return
	}
	all, none := deviceTests(t, 1)
	count := map[string]int{}
	for _, r := range all {
		count[r.Op]++
		if r.Error != "" || len(r.Seconds) == 0 || r.Bytes != 1<<20 || r.Scope != bench.DeviceScope || r.Memory != "cuda" ||
			!strings.HasPrefix(r.Config["device"], "GPU ") || r.Config["kind"] == "" {
			t.Errorf("%s of %v: %d times, %s", r.Op, r.Config, len(r.Seconds), r.Error)
		}
	}
	if count[launch.HostToDevice] != 3 || count[launch.DeviceToHost] != 3 || count[launch.GPUToGPU] != 6 || len(count) != 3 {
		t.Errorf("%v", count)
	}
	if len(none[0]) != 1 || none[0][0].Test != launch.NICLoopback {
		t.Errorf("%+v; want no RDMA device", none)
	}
}

// Copies shrink to the free memory, and a GPU's links at half rate show in its 14 of the 56 pairs only.
func TestCopiesOfEightGPUs(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_DEVICES=8", "FAKECUDA_MEM=1", "FAKECUDA_GBPS=400", "FAKECUDA_HALF_LINK=3") {
		return
	}
	all, _ := deviceTests(t, 1)
	seen := map[string]bool{}
	for _, r := range all {
		from, to := r.Config[record.SourceGPU], r.Config[record.DestinationGPU]
		seen[r.Op+r.Config[record.DeviceName]] = true
		want := 400.0
		if strings.HasPrefix(from, "GPU 3 ") || strings.HasPrefix(to, "GPU 3 ") {
			want = 200
		}
		got := float64(r.Bytes) / stats.Median(r.Seconds) / 1e9
		if r.Error != "" || r.Bytes != 512<<10 || math.Abs(got/want-1) > 0.01 || (r.Op == launch.GPUToGPU) != (r.Config[record.NVLinkClass] != "") {
			t.Errorf("%s of %v: %d bytes at %g GB/s, want %g; %s", r.Op, r.Config, r.Bytes, got, want, r.Error)
		}
	}
	if len(all) != 16+56 || len(seen) != len(all) {
		t.Errorf("%d results of %d tests, want 72", len(all), len(seen))
	}
}

// Without peer access, only the GPU-to-GPU test is skipped.
func TestDevicesWithoutPeers(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_P2P=none", "FAKECUDA_DEVICES=2") {
		return
	}
	all, _ := deviceTests(t, 1)
	if len(all) != 4 {
		t.Errorf("%d results, want 2 ways of 2 GPUs", len(all))
	}
}

// Without a driver and RDMA devices nothing is measured, and the reason is reported.
func TestNoDevices(t *testing.T) {
	if _, why := node.CUDADevices(); why == "" {
		t.Skip("this machine has GPUs")
	}
	all, none := deviceTests(t, 1, 1)
	for i := range 2 {
		if len(none[i]) == 0 || none[i][len(none[i])-1].Test != launch.HostToDevice || none[i][len(none[i])-1].Why == "" {
			t.Errorf("node %d: %+v", i, none[i])
		}
	}
	for _, r := range all {
		if r.Op != launch.NICLoopback {
			t.Errorf("%+v", r)
		}
	}
}

func TestNearestGPU(t *testing.T) {
	gpus := []gpu.Info{{PCI: "a"}, {PCI: "b"}, {PCI: "c"}, {PCI: "d"}}
	words := map[string]string{"a": "SYS", "b": "PXB", "c": "PIX", "d": "PIX"}
	if i := nearestGPU(gpus, make([]int, 4), func(pci string) string { return words[pci] }); i != 2 {
		t.Errorf("GPU %d, want the first behind the same switch", i)
	}
	if i := nearestGPU(gpus, []int{0, 0, 1, 0}, func(pci string) string { return words[pci] }); i != 3 {
		t.Errorf("GPU %d, want the other one behind the same switch", i)
	}
	if i := nearestGPU(gpus, make([]int, 4), func(string) string { return "?" }); i != 0 {
		t.Errorf("GPU %d where nothing is known", i)
	}
}
