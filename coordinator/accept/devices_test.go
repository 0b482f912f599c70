package accept

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"busbw/reports/findingid"
	"busbw/reports/record"
)

// loopbackResult returns the loopback result of a port. The rates are in Gb/s.
func loopbackResult(node, device, memory string, gbps, line float64) record.Result {
	r := record.Result{Op: "nic_loopback", Scope: "devices", Link: "verbs", Memory: memory, Ranks: 1, Nodes: 1, Groups: 1, Bytes: 8 << 20, Hosts: []string{node},
		Config: map[string]string{"device": device, "kind": "MT4129"}, Limit: &record.Limit{Name: "NIC line rate", GBps: line / 8}}
	for range 6 {
		r.Seconds = append(r.Seconds, float64(8<<20)/(gbps/8*1e9))
	}
	return r
}

func hostToDeviceResult(node string, gpu int, gbps float64) record.Result {
	r := loopbackResult(node, fmt.Sprintf("GPU %d (NVIDIA H100 80GB HBM3, 0000:1%d:00.0)", gpu, gpu), "cuda", 8*gbps, 0)
	r.Op, r.Link, r.Limit, r.Config["kind"] = "host_to_device", "pcie", nil, "NVIDIA H100 80GB HBM3"
	r.Bytes *= 64
	for i := range r.Seconds {
		r.Seconds[i] *= 64
	}
	return r
}

func TestDevices(t *testing.T) {
	p, err := Builtin("hgx-h100-ndr")
	if err != nil {
		t.Fatal(err)
	}
	banded := *p
	banded.WarnPercent = nil
	many := func(n int, rs ...record.Result) []record.Result {
		for i := range n {
			rs = append(rs, loopbackResult(fmt.Sprintf("n%d", i+1), "mlx5_0:1", "host", 392, 400))
		}
		return rs
	}
	failed := loopbackResult("n0", "mlx5_0:1", "host", 1, 400)
	failed.Seconds, failed.Error = nil, "transport retry counter exceeded"
	for _, c := range []struct {
		name    string
		p       *Profile
		rs      []record.Result
		verdict record.Verdict // of the first result
		text    string
	}{
		{"one port, good", nil, []record.Result{loopbackResult("n0", "mlx5_0:1", "host", 390, 400)}, record.Pass, "too few such devices"},
		{"one port, in half a slot", nil, []record.Result{loopbackResult("n0", "mlx5_0:1", "host", 112, 400)}, record.Warn, "60 % of the port's 400 Gb/s"},
		{"slower than its peers", nil, many(7, loopbackResult("n0", "mlx5_0:1", "host", 300, 400)), record.Fail, "median of 8"},
		{"like its peers", nil, many(7, loopbackResult("n0", "mlx5_0:1", "host", 388, 400)), record.Pass, "median of 8"},
		{"another kind of port is no peer", nil, many(7, loopbackResult("n0", "mlx5_9:1", "host", 195, 200)), record.Pass, "to compare (1)"},
		{"fails by itself", nil, many(3, failed), record.Fail, "3 of 4"},
		{"fails as all do", nil, []record.Result{failed, failed}, record.Unknown, "a measurement"},
		{"below the profile", p, []record.Result{loopbackResult("n0", "mlx5_0:1", "cuda", 223, 400)}, record.Fail, "Azure"},
		{"a port for storage beside the profile's", p, []record.Result{loopbackResult("n0", "mlx5_8:1", "cuda", 97, 100)}, record.Pass, "no limit is known"},
		{"such a port in a slow slot", p, []record.Result{loopbackResult("n0", "mlx5_8:1", "cuda", 53, 100), loopbackResult("n0", "mlx5_0:1", "cuda", 392, 400)},
			record.Warn, "60 % of the port's 100 Gb/s"},
		{"such a port where no port is faster",
			p, []record.Result{loopbackResult("n0", "mlx5_8:1", "cuda", 53, 100), loopbackResult("n0", "mlx5_0:1", "cuda", 60, 400)}, record.Pass, "faster ports reach, 7.50 GB/s"},
		{"GPU slot at half", p, []record.Result{hostToDeviceResult("n0", 3, 26)}, record.Fail, "Azure"},
		{"GPU slot whole", p, []record.Result{hostToDeviceResult("n0", 3, 55)}, record.Pass, "Azure"},
		{"just above, without a warning band", p, []record.Result{hostToDeviceResult("n0", 3, 49)}, record.Pass, "Azure"},
		{"just above", &banded, []record.Result{hostToDeviceResult("n0", 3, 49)}, record.Warn, "Azure"},
		{"a slow GPU among fast ones, above the limit",
			p, []record.Result{hostToDeviceResult("n0", 3, 51), hostToDeviceResult("n1", 0, 56), hostToDeviceResult("n1", 1, 56), hostToDeviceResult("n1", 2, 56), hostToDeviceResult("n1", 3, 56)}, record.Fail, "median of 5"},
	} {
		f := Devices(c.p, c.rs)
		if len(f) != len(c.rs) || f[0].Verdict != c.verdict || !strings.Contains(f[0].Want, c.text) || f[0].Node != "n0" {
			t.Errorf("%s: %+v; want %s, %q", c.name, f[0], c.verdict, c.text)
		}
	}
}

// A slow loopback rules out the cable, and a fast one rules out the slot.
func TestDiagnosisOfDevices(t *testing.T) {
	verbs := func(in *Input) {
		r := record.Result{Scope: "pairs", Link: "verbs", Memory: "host", Hosts: in.Nodes, Verbs: &record.Verbs{}}
		for range in.Nodes {
			for k := range 4 {
				r.Verbs.Rails = append(r.Verbs.Rails, fmt.Sprintf("mlx5_%d:1 GID 3: 10.0.0.1 v2", k))
			}
		}
		in.Results = append(in.Results, r)
	}
	for _, c := range []struct {
		name     string
		pair     float64 // Gb/s of node 2 rail 1
		alone    float64 // Gb/s in loopback
		findings []record.Finding
		cause    string
		not      string
		sure     string
	}{
		{"slot, nothing read", 112, 112, nil, "probably the PCIe slot: 112 Gb/s", "not the cable", "medium"},
		{"slot, read", 112, 112, []record.Finding{finding("n2", "pcie-link", "NIC 0000:3b:00.0", "16 GT/s x8")}, "PCIe slot: NIC 0000:3b:00.0 runs as Gen4 x8", "not the cable", "high"},
		{"cable at a slot's figure", 112, 390, nil, "cable, module or remote port", "not the slot", "medium"},
		{"cable, and another card's slot is wrong",
			112, 390, []record.Finding{finding("n2", "pcie-link", "NIC 0000:9b:00.0", "16 GT/s x8")}, "cable, module or remote port", "not the slot", "medium"},
		{"cable that counts errors", 150, 390, []record.Finding{finding("n2", "rdma-counters", "mlx5_1 port 1", "+7")},
			"cable, module or remote port: the port's error counters show errors", "not the slot", "medium"},
	} {
		in := cluster(6, 4, map[port]float64{{2, 1}: c.pair / 8}, nil)
		verbs(&in)
		in.Findings = c.findings
		for _, n := range in.Nodes {
			for k := range 4 {
				v := 392.0
				if n == "n2" && k == 1 {
					v = c.alone
				}
				name := fmt.Sprintf("mlx5_%d:1", k)
				in.Results = append(in.Results, loopbackResult(n, name, "host", v, 400), loopbackResult(n, name, "cuda", v, 400))
			}
		}
		ds := diagnose(in)
		if len(ds) != 1 || ds[0].Node != "n2" || !strings.HasPrefix(ds[0].Cause, c.cause) || ds[0].Sure != c.sure || !strings.Contains(strings.Join(ds[0].Not, ";"), c.not) {
			t.Errorf("%s: %+v; want %q, %q, %s", c.name, ds, c.cause, c.not, c.sure)
		}
	}
	// Without pairs: a GPU in a half-width slot, diagnosed from its bandwidth and then from sysfs.
	in := Input{Nodes: []string{"n0"}}
	for k := range 8 {
		in.Results = append(in.Results, hostToDeviceResult("n0", k, 55.5))
	}
	in.Results[3] = hostToDeviceResult("n0", 3, 28)
	if ds := diagnose(in); len(ds) != 1 || !strings.Contains(ds[0].Cause, "probably the PCIe slot: 224 Gb/s is what Gen4 x16 or Gen5 x8 carries") {
		t.Errorf("%+v", ds)
	}
	in.Findings = []record.Finding{finding("n0", "pcie-link", "GPU 0000:13:00.0", "32 GT/s x8")}
	if ds := diagnose(in); len(ds) != 1 || !strings.HasPrefix(ds[0].Cause, "PCIe slot: GPU 0000:13:00.0 runs as Gen5 x8") || ds[0].Sure != "high" {
		t.Errorf("%+v", ds)
	}
	// If the rate fits no slot, the address of the finding decides, whatever its subject says.
	in.Results[3] = hostToDeviceResult("n0", 3, 20)
	in.Results[3].Devices = []record.Device{record.GPUDevice(3, "0000:13:00.0")}
	for address, want := range map[string]bool{"0000:13:00.1": true, "0000:14:00.0": false, "": false} {
		in.Findings[0].Slot.PCI = address
		if ds := diagnose(in); len(ds) != 1 || strings.HasPrefix(ds[0].Cause, "PCIe slot") != want {
			t.Errorf("a slot at %q: %+v", address, ds)
		}
	}
}

// A test without a result is n/a if the node has no such device, and unknown if it has.
func TestMissingDevices(t *testing.T) {
	up := true
	in := Input{Nodes: []string{"a", "b", "c"}, Results: []record.Result{loopbackResult("a", "mlx5_0:1", "host", 390, 400)},
		Topologies: []record.Topology{
			{Node: "a", NICs: []record.NIC{{Name: "mlx5_0", RDMA: true, Up: &up}}},
			{Node: "b", NICs: []record.NIC{{Name: "eth0", Up: &up}}},
			{Node: "c", NICs: []record.NIC{{Name: "mlx5_0", RDMA: true}}, GPUs: []record.GPU{{}}}},
		NoDevices: map[string]map[string]string{"c": {"nic_loopback": "no port can be used: mlx5_0:1: down"}}}
	got := map[string]string{}
	for _, f := range in.untestedDevices() {
		got[f.Node+" "+f.ID] = string(f.Verdict) + " " + f.Got
	}
	for k, w := range map[string]string{"a nic-loopback": "", "a gpu-copy": "n/a no such device", "b nic-loopback": "n/a no such device", "b gpu-copy": "n/a no such device",
		"c nic-loopback": "unknown no port can be used: mlx5_0:1: down", "c gpu-copy": "unknown not measured"} {
		if got[k] != w {
			t.Errorf("%s: %q, want %q", k, got[k], w)
		}
	}
}

// Equally slow ports are one finding and one diagnosis in text, and all are still in the report's data.
func TestOneCauseOnAllPorts(t *testing.T) {
	in := Input{Nodes: []string{"n0", "n1"}}
	for i := range 16 {
		node := in.Nodes[i/8]
		in.Results = append(in.Results, loopbackResult(node, fmt.Sprintf("mlx5_%d:1", i%8), "host", 111+0.1*float64(i), 400))
		in.Findings = append(in.Findings, record.Finding{ID: findingid.Memlock, Verdict: record.Pass, Node: node})
	}
	r := Judge(in)
	if n := len(Devices(nil, in.Results)); n != 16 || len(r.Diagnoses) != 16 {
		t.Errorf("%d findings and %d diagnoses, want 16 of each", n, len(r.Diagnoses))
	}
	var table, devices strings.Builder
	if err := errors.Join(r.WriteTable(&table, ""), WriteDevices(&devices, in.Results, Devices(nil, in.Results))); err != nil {
		t.Fatal(err)
	}
	text := table.String()
	if strings.Count(text, "fix:") != 1 || strings.Contains(text, "mlx5_3") || strings.Contains(text, "swap the card") {
		t.Errorf("the table repeats itself:\n%s", text)
	}
	const merged = "nic loopback, mlx5_[0-7]:1: 13.88–14.06 GB/s"
	if !strings.Contains(r.Conclusion.Behind, merged) {
		t.Errorf("%q is missing in the conclusion %q", merged, r.Conclusion.Behind)
	}
	if strings.Count(devices.String(), "WARN") != 1 || !strings.Contains(devices.String(), "WARN  n0, n1 "+merged) {
		t.Errorf("want one warning in:\n%s", &devices)
	}
}
