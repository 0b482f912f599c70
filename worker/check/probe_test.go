//go:build linux && cgo

package check

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"busbw/rdma/verbstest"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
)

// On the fake libibverbs, healthy ports without RC queue pairs pass, plane devices are left out, and a missing libcuda is not
// blamed on nvidia_peermem.
func TestOtherAdapters(t *testing.T) {
	const inside = "BUSBW_TEST_FAKE_MACHINE"
	if os.Getenv(inside) == "" {
		verbstest.Need(t)
		root := t.TempDir()
		verbstest.Write(t, root, []verbstest.Port{
			{Device: "efa_0", PCI: "pci0000:15/0000:18:00.0", Rate: "100 Gb/sec (4X EDR)", GIDs: []string{"fe80::a"}, Type: "EFA",
				Node: "7: unspecified", More: map[string]string{"link_layer": naming.UnknownLayer, "hw_counters/rx_drops": "0"}},
			{Device: "irdma0", PCI: "pci0000:15/0000:19:00.0", Rate: "100 Gb/sec (4X EDR)", GIDs: []string{"b496:91aa:bb01::"},
				Type: "E810", Node: "4: RNIC", More: map[string]string{"hw_counters/lost_frames": "7"}},
			{Device: "smi0", PCI: "pci0000:15/0000:1a:00.0", Rate: "200 Gb/sec (1X XDR)", LID: 5, Hidden: true},
		})
		cmd := verbstest.Command(root, os.Args[0], "-test.v", "-test.run", "^TestOtherAdapters$")
		cmd.Env = append(os.Environ(), inside+"=1", "LD_LIBRARY_PATH="+verbstest.Library(t, "../../rdma"))
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS") {
			t.Errorf("on the fake libibverbs: %v\n%s", err, out)
		}
		return
	}
	var printed bytes.Buffer
	if err := PrintProbes(&printed); err != nil {
		t.Fatal(err)
	}
	o := withHCA("efa_0,irdma0")
	if err := json.Unmarshal(printed.Bytes(), &o.Probes); err != nil {
		t.Fatal(err)
	}
	s := takeSnapshot(&node.Node{Root: os.DirFS("/"), GPUs: []record.GPU{{Vendor: record.NVIDIA}}}, o)
	verdicts := map[string]record.Verdict{}
	for _, check := range []func(*snapshot) []record.Finding{
		checkStates, checkRates, checkPKeys, checkGIDs, checkCounters, checkRegister, checkGPUDirect,
	} {
		for _, f := range check(s) {
			verdicts[f.ID+" "+f.Subject] = f.Verdict
			blamed := f.Verdict == record.Fail || f.Verdict == record.Warn
			if blamed || strings.Contains(f.Subject, "smi0") || strings.Contains(f.Remedy, "peermem") {
				t.Errorf("%+v", f)
			}
		}
	}
	for finding, want := range map[string]record.Verdict{
		findingid.MemlockRegister + " efa_0 port 1":          record.Pass,
		findingid.MemlockRegister + " irdma0 port 1":         record.Pass,
		findingid.RDMACounters + " efa_0 port 1":             record.Pass,
		findingid.RDMACounters + " irdma0 port 1":            record.Unknown,
		findingid.GPUDirect + " GPUDirect RDMA of all ports": record.Unknown,
	} {
		if verdicts[finding] != want {
			t.Errorf("%s: %q, want %q", finding, verdicts[finding], want)
		}
	}
}

// The remedy follows from what prevented the registration of GPU memory.
func TestGPUDirectRemedies(t *testing.T) {
	n := parseMachine(t, "sys/class/infiniband/mlx5_0/fw_ver: 1\nsys/module/nvidia_peermem/version: 1\ngpu {}")
	for _, c := range []struct {
		obstacle judge.Obstacle
		verdict  record.Verdict
		remedy   string
	}{
		{judge.NoCUDA, record.Unknown, "libcuda.so.1"},
		{judge.CUDAFailed, record.Fail, "nvidia-smi"},
		{judge.PortNotOpened, record.Unknown, "opening the port"},
		{"", record.Fail, "nvidia_peermem is loaded"},
	} {
		f := checkGPUDirect(takeSnapshot(n, Options{Probes: []Probe{{HCA: "mlx5_0", Port: 1, Why: "why", Obstacle: c.obstacle}}}))[0]
		if f.Verdict != c.verdict || !strings.Contains(f.Remedy, c.remedy) || strings.Contains(f.Remedy, "load nvidia_peermem") {
			t.Errorf("obstacle %q: %+v", c.obstacle, f)
		}
	}
}
