package accept

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestDevices(t *testing.T) {
	p, err := profile.Builtin("hgx-h100-ndr")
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
		p       *profile.Profile
		rs      []record.Result
		verdict record.Verdict // of the first result
		text    string
	}{
		{"one port, good", nil, []record.Result{loopbackResult("n0", "mlx5_0:1", "host", 390, 400)}, record.Pass, "too few such devices"},
		{"one port, in half a slot", nil, []record.Result{loopbackResult("n0", "mlx5_0:1", "host", 112, 400)}, record.Warn, "60 % of the port's 400 Gb/s"},
		{"slower than its peers", nil, many(7, loopbackResult("n0", "mlx5_0:1", "host", 300, 400)), record.Fail, "median of 8"},
		{"like its peers", nil, many(7, loopbackResult("n0", "mlx5_0:1", "host", 388, 400)), record.Pass, "median of 8"},
		{"another kind of port is not a peer", nil, many(7, loopbackResult("n0", "mlx5_9:1", "host", 195, 200)), record.Pass, "to compare (1)"},
		{"fails by itself", nil, many(3, failed), record.Fail, "3 of 4"},
		{"fails as all do", nil, []record.Result{failed, failed}, record.Unknown, "a measurement"},
		{"below the profile", p, []record.Result{loopbackResult("n0", "mlx5_0:1", "cuda", 223, 400)}, record.Fail, "Azure"},
		{"a port for storage beside the profile's", p, []record.Result{loopbackResult("n0", "mlx5_8:1", "cuda", 97, 100)}, record.Pass, "no limit is known"},
		{"such a port in a slow slot", p, []record.Result{loopbackResult("n0", "mlx5_8:1", "cuda", 53, 100), loopbackResult("n0", "mlx5_0:1", "cuda", 392, 400)},
			record.Warn, "60 % of the port's 100 Gb/s"},
		{"GPU slot at half", p, []record.Result{hostToDeviceResult("n0", 3, 26)}, record.Fail, "Azure"},
		{"GPU slot whole", p, []record.Result{hostToDeviceResult("n0", 3, 55)}, record.Pass, "Azure"},
		{"just above, without a warning band", p, []record.Result{hostToDeviceResult("n0", 3, 49)}, record.Pass, "Azure"},
		{"just above", &banded, []record.Result{hostToDeviceResult("n0", 3, 49)}, record.Warn, "Azure"},
		{"a slow GPU among fast ones, above the limit",
			p, []record.Result{hostToDeviceResult("n0", 3, 50), hostToDeviceResult("n1", 0, 56), hostToDeviceResult("n1", 1, 56),
				hostToDeviceResult("n1", 2, 56), hostToDeviceResult("n1", 3, 56)}, record.Fail, "median of 5"},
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
		in.Findings[0].Device.PCI = address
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

func TestVerdictOfADevice(t *testing.T) {
	p := &profile.Profile{WarnPercent: new(25.0), Limits: []profile.Limit{{Test: profile.LoopbackTest, AtLeast: 32}}}
	for _, c := range []struct {
		rule, want string // of the first result
		stated     *profile.Profile
		results    []record.Result
	}{
		{"below the limit", "a:fail:31.9/32", p, loopbacksAt(0, 31.9)},
		{"at the limit", "a:warn:32/32", p, loopbacksAt(0, 32)},
		{"at the end of the warning band", "a:pass:40/32", p, loopbacksAt(0, 40)},
		{"a limit goes before the line rate", "a:pass:40/32", p, loopbacksAt(100, 40)},
		{"above the limit, but below its peers", "a:fail:33/47.5", p, loopbacksAt(0, 33, 50, 50, 50, 50)},
		{"like its peers", "a:pass:47.6/47.5", nil, loopbacksAt(0, 47.6, 50, 50, 50, 50)},
		{"a failed test is not a fifth peer", "a:pass:20/0", nil, loopbacksAt(0, 20, 0, 50, 50, 50)},
		{"four noisy peers", "a:pass:10/0", nil, loopbacksAt(0, 10, 20, 30, 40)},
		{"five noisy peers", "a:unknown:10/0", nil, loopbacksAt(0, 10, 20, 30, 40, 50)},
		{"it failed, like all", "a:unknown", p, loopbacksAt(0, 0, 0)},
		{"it failed, and another works", "a:fail", nil, loopbacksAt(0, 0, 0.5)},
		{"below 60 % of the line", "a:warn:29.9/0", nil, loopbacksAt(50, 29.9)},
		{"above 60 % of the line", "a:pass:30.1/0", nil, loopbacksAt(50, 30.1)},
		{"a much faster port is as slow", "a:warn:0.5/0", nil, slices.Concat(loopbacksAt(50, 0.5), loopbacksAt(75.1, 0, 0, 0.8))},
	} {
		f := Devices(c.stated, c.results)[0]
		expectThat(t, c.rule, c.want+" mlx5_0:1", foundAs(findingid.NICLoopback, f), f.Device)
	}
}

func TestWhichDevicesAreCompared(t *testing.T) {
	for _, c := range []struct {
		rule, want string // the first verdict with the other as a fifth peer
		other      func(*record.Result)
	}{
		{"the same", "fail", func(*record.Result) {}},
		{"another node", "fail", func(r *record.Result) { r.Hosts = []string{"b"} }},
		{"another model", "pass", func(r *record.Result) { r.Config[record.DeviceKind] = "x" }},
		{"another size", "pass", func(r *record.Result) { r.Bytes++ }},
		{"another line rate", "pass", func(r *record.Result) { r.Limit.GBps++ }},
		{"another memory", "pass", func(r *record.Result) { r.Memory = "cuda" }},
		{"another test", "pass", func(r *record.Result) { r.Op = record.HostToDevice }},
		{"another scope", "pass", func(r *record.Result) { r.Scope = record.IntraScope }},
		{"no node", "pass", func(r *record.Result) { r.Hosts = nil }},
	} {
		peers := loopbacksAt(50, 40, 50, 50, 50, 50)
		c.other(&peers[1])
		expectThat(t, c.rule, c.want, Devices(nil, peers)[0].Verdict)
	}
	noisy := Devices(nil, loopbacksAt(0, 80, 90, 100, 110, 120))[0]
	expectThat(t, "noise hides 3.5 × 1.4826 × 10 = 52 %", "[5 80 120 52]", numbersOfText(noisy.Want))
	results := loopbacksAt(50, 49, 0.5, 0, 20, 48)
	expectThat(t, "suspects, and the median of those measured", "[1 3] 34",
		SuspectDevices(nil, results), judgeDevices(nil, results)[1].peerGBps)
}

func TestIDsOfDeviceTests(t *testing.T) {
	results := loopbacksAt(0, 8)
	for op, id := range map[string]string{record.NICLoopback: findingid.NICLoopback, record.HostToDevice: findingid.GPUCopy,
		record.DeviceToHost: findingid.GPUCopy, record.GPUToGPU: findingid.GPUPeerCopy} {
		results[0].Op = op
		expectThat(t, op, "a:pass:8/0 true", foundAs(id, Devices(nil, results)...), isDeviceTest(id))
	}
	results[0].Op = "of_a_later_release"
	expectThat(t, "other tests", "[] false", Devices(nil, results), isDeviceTest(findingid.Pairs))
	rate := func(seconds ...float64) float64 {
		return profile.DeviceGBps(&record.Result{Bytes: 6e9, Seconds: seconds})
	}
	expectThat(t, "the median transfer counts", "3 0 0", rate(9, 1, 2), rate(), rate(0))
}

func TestEachNodeNeedsBothDeviceTests(t *testing.T) {
	in := Input{Untested: map[string]Untested{"skipped": {Skipped: true}}, Results: []record.Result{
		{Op: record.HostToDevice, Scope: record.IntraScope, Hosts: []string{"a"}},
		{Op: record.HostToDevice, Scope: record.DeviceScope, Hosts: []string{"a", "b"}},
		loopbacksAt(0, 1)[0], hostToDeviceResult("b", 0, 50)}}
	for _, name := range []string{"skipped", "a", "b"} {
		node := board(h100Model, 1, 1, 400)
		node.Node = name
		in.Topologies = append(in.Topologies, node)
	}
	found := in.untestedDevices()
	expectThat(t, "each lacks one", "a:unknown b:unknown",
		foundAs(findingid.GPUCopy, found[0]), foundAs(findingid.NICLoopback, found[1:]...))
}

func TestNumbersInTheSummaryOfDevices(t *testing.T) {
	copies := loopbacksAt(0, 301, 0, 305)
	for i := range copies {
		copies[i].Op, copies[i].Config[record.DeviceKind] = record.GPUToGPU, fmt.Sprint(i)
	}
	results := slices.Concat([]record.Result{twoRails(1, 1), logRow("all_reduce", 1, 8, 1<<30, 9)},
		loopbacksAt(50, 41, 0, 47, 42), loopbacksAt(12, 0), loopbacksAt(25, 0.5), copies)
	var text strings.Builder
	found := []record.Finding{{Node: "n6", Verdict: record.Pass}, {Node: "n7", Verdict: record.Warn}}
	if err := WriteDevices(&text, results, found); err != nil {
		t.Fatal(err)
	}
	expectThat(t, "line rate, median, tests and range of each kind; then the node that did not pass",
		"[50 42 3 41 47 25 0.5 1 0.5 0.5 303 2 301 305 7]", numbersOfText(text.String()))
}
