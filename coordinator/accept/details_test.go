package accept

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/store"
	"busbw/reports/terminal/fmtutil"
)

// copiesOf returns nodes with eight GPUs that copy at 55 GB/s. GPU 3 of node 1 reaches 27, and that node has an older
// driver.
func copiesOf(names []string) Input {
	in := Input{Nodes: names, Stages: []Stage{{Name: DeviceStage, Ran: true}},
		Invocation: Invocation{JoinFlags: "--join a", Flags: map[string]string{"accept": "--profile p"}},
		Profile:    &profile.Profile{Name: "p", Limits: []profile.Limit{{Test: "host to device", AtLeast: 50, Unit: "GB/s", Source: "test"}}}}
	for n, name := range names {
		items := map[string]string{record.ItemDriver: "570.86", record.ItemKernel: "6.8.0"}
		if n == 1 {
			items[record.ItemDriver] = "550.54"
		}
		in.Topologies = append(in.Topologies, record.Topology{Node: name, Inventory: items})
		for g := range 8 {
			gbps := 55.0
			if n == 1 && g == 3 {
				gbps = 27
			}
			in.Results = append(in.Results, record.Result{Scope: record.DeviceScope, Op: record.HostToDevice, Hosts: []string{name},
				Bytes: 1e9, Seconds: []float64{1 / gbps}, Config: map[string]string{record.DeviceName: fmt.Sprintf("GPU %d", g)}})
		}
	}
	return in
}

// storedAs returns the page that the stored report gives.
func storedAs(t *testing.T, r *Report, format string) string {
	t.Helper()
	var stored, page bytes.Buffer
	if err := fmtutil.WriteJSON(&stored, r); err != nil {
		t.Fatal(err)
	}
	a, err := store.ReadAttachments(&stored, "report.json")
	if err == nil {
		err = render.RenderWith(&page, format, nil, a)
	}
	if err != nil {
		t.Fatal(err)
	}
	return page.String()
}

func TestDetails(t *testing.T) {
	in := copiesOf([]string{"a", "b;<i>", "c"})
	in.Results[0].Run, in.Results[0].Time = "3f2a", time.Date(2026, 11, 30, 10, 15, 0, 0, time.UTC)
	r := Judge(in)
	r.AdaptCommands(func(command string) string { return "srun " + command })
	const command = "srun busbw accept --join a --profile p --expect 'a,b;<i>,c' --only 'b;<i>'"
	if len(r.Failures) != 1 || !slices.Equal(strings.Fields(r.Failures[0].Command), strings.Fields(command)) {
		t.Errorf("failures %+v, expected one with the command %s", r.Failures, command)
	}
	md := storedAs(t, r, "md")
	for _, want := range []string{"| b;&lt;i> | fail | 27.00 (≥ 50.00) fail: GPU 3 |", "| a | pass | 55.00 (≥ 50.00) |",
		"2026-11-30 10:15 UTC", "run 3f2a",
		"| GPU driver | 570.86 | 2 nodes |", "| GPU driver | 550.54 | DIFFERS: b;&lt;i> |", "| kernel | 6.8.0 | 3 nodes |"} {
		if !strings.Contains(md, want) {
			t.Errorf("no %q in\n%s", want, md)
		}
	}
	page := storedAs(t, r, "html")
	for _, want := range []string{"<td>≥ 50.00</td>", `class="bad">27.00<`, "<b>differs</b>: b;&lt;i&gt;", "--only &#39;b;&lt;i&gt;&#39;</code>"} {
		if !strings.Contains(page, want) {
			t.Errorf("no %q on the page", want)
		}
	}
	if strings.Contains(page, "<i>") || strings.Contains(page, record.ItemCUDA) {
		t.Error("the page has markup from a host name, or an item that is unknown")
	}
}

func markdownOf(t *testing.T, in Input) string {
	t.Helper()
	return storedAs(t, Judge(in), "md")
}

// The acceptance was interrupted after the device tests.
func TestResultsOfDeviceTestsAlone(t *testing.T) {
	in := copiesOf([]string{"n0", "n1", "n2"})
	const row = "| host to device | 27.00 GB/s | ≥ 50.00 | fail: n1 |"
	if md := markdownOf(t, in); !strings.Contains(md, row) {
		t.Errorf("no %q in\n%s", row, md)
	}
}

func TestResultsCountEveryFailedNode(t *testing.T) {
	in := copiesOf([]string{"n0", "n1", "n2"})
	in.Results[0].Seconds = []float64{1.0 / 30}
	const row = "| host to device | 27.00 GB/s | ≥ 50.00 | fail: n1 and 1 more |"
	if md := markdownOf(t, in); !strings.Contains(md, row) {
		t.Errorf("no %q in\n%s", row, md)
	}
}

func TestResultWithoutALimitDoesNotPass(t *testing.T) {
	in := Input{Nodes: []string{"n0"}, Results: []record.Result{hostToDeviceResult("n0", 0, 55)}}
	const row = "| host to device | 55.00 GB/s | none | — |"
	if md := markdownOf(t, in); !strings.Contains(md, row) {
		t.Errorf("no %q in\n%s", row, md)
	}
}

func TestStoragePortsShowOnlyIfTheyFail(t *testing.T) {
	for storageGbps, want := range map[float64]string{98: "| n0 | pass | 48.75 (", 50: "| n0 | fail | 6.25 ("} {
		in := Input{Nodes: []string{"n0", "n1", "n2", "n3", "n4", "n5"}, Stages: []Stage{{Name: DeviceStage, Ran: true}}}
		for _, node := range in.Nodes {
			in.Results = append(in.Results, loopbackResult(node, "mlx5_0:1", "host", 98, 100), loopbackResult(node, "mlx5_1:1", "host", 392, 400),
				loopbackResult(node, "mlx5_2:1", "host", 390, 400), loopbackResult(node, "mlx5_3:1", "host", 98, 100))
		}
		in.Results[0] = loopbackResult("n0", "mlx5_0:1", "host", storageGbps, 100)
		if md := markdownOf(t, in); !strings.Contains(md, want) {
			t.Errorf("no %q in\n%s", want, md)
		}
	}
}

func TestIdentitiesOmitZeros(t *testing.T) {
	in := Input{Topologies: []record.Topology{{Node: "a", GPUs: []record.GPU{{Serial: "0000000000000", UUID: "GPU-1"}},
		NICs: []record.NIC{{Name: "mlx5_0", GUID: "0000:0000:0000:0000"}}}, {Node: "b"}}}
	if got := fmt.Sprint(in.identities()); got != "[{a [{GPU 0 UUID GPU-1}]}]" {
		t.Error(got)
	}
}

func TestPageOfManyNodes(t *testing.T) {
	var names []string
	for i := range 512 {
		names = append(names, fmt.Sprintf("gpu%03d", i))
	}
	page := storedAs(t, Judge(copiesOf(names)), "html")
	open, _, _ := strings.Cut(page, "<summary>496 more")
	if len(page) > 200<<10 || open == page || !strings.Contains(open, `gpu001 <small class="bad">`) {
		t.Errorf("a page of %d bytes: expected at most 200 KiB, with the failed node above the folded ones", len(page))
	}
}

func TestSetupFaultFailsNoUntestedNode(t *testing.T) {
	r := Judge(Input{Nodes: []string{"a", "b"}, SetupFault: "the profile is for other hardware",
		Findings: []record.Finding{{ID: findingid.Hardware, Verdict: record.Fail, Subject: "profile", Got: "other GPUs"}}})
	if len(r.Quarantined())+len(r.Passing()) > 0 || len(r.Failing()) != 2 || !strings.Contains(r.Conclusion.Nodes, r.SetupFault) {
		t.Errorf("failing %q, passing %q, conclusion %q", r.Failing(), r.Passing(), r.Conclusion.Nodes)
	}
}

func TestFailureNamesTheSerialNumbersOfItsPart(t *testing.T) {
	in := retestInput("a b c d e f")
	in.Topologies = []record.Topology{{Node: "a", ChassisSerial: "C", SystemSerial: "S", GPUs: []record.GPU{{Serial: "G", UUID: "U"}},
		NICs: []record.NIC{{Name: "mlx5_0", GUID: "N0", PortGUIDs: map[int]string{2: "P2", 1: "P1"}}, {Name: "mlx5_1", GUID: "N1"}}},
		{Node: "b", ChassisSerial: "B", SystemSerial: "B"}, {Node: "f", ChassisSerial: "F"}}
	in.Partners = []string{"f"}
	values := func(ids []record.Identifier) (out []string) {
		for _, id := range ids {
			out = append(out, id.Value)
		}
		return out
	}
	ids := in.identities()
	expectValues(t, "2 [C S G U P1 P2 N1] [B]", len(ids), values(ids[0].Parts), values(ids[1].Parts))

	r := reportFrom("a::fail")
	add := func(v record.Verdict, part string, p problem, nodes ...string) {
		r.Causes = append(r.Causes, Cause{Verdict: v, Part: part, Nodes: nodes, root: &p, shown: &p, Cables: make([]record.Cable, len(nodes))})
	}
	in.Pairs = &pairs.Report{}
	ofA := problem{finding: record.Finding{Node: "a", Measured: record.Measured{Op: "all_reduce"}}, places: []place{{}}}
	add(record.Warn, "GPU 0", ofA, "a")
	add(record.Fail, "mlx5_0", ofA, "a")
	add(record.Fail, "", problem{ofSeveral: true, culprit: &pairs.Culprit{Kind: pairs.Leaf}}, "a", "b")
	add(record.Fail, "", problem{ofSeveral: true, culprit: &pairs.Culprit{Kind: pairs.Path}}, "a", "b") // its ends are healthy
	r.Failures = in.failures(r)
	r.AdaptCommands(func(command string) string { return strings.TrimPrefix(withoutDelivery(command), "busbw accept -j ") })
	for i, want := range []string{"[a] [C P1 P2] 1 1 --only a", "[a b] [] 2 0 --only a,b", "[] [] 2 0 --soak 2m"} {
		f := r.Failures[i]
		expectValues(t, want, f.Nodes, values(f.Identifiers), len(f.Cables), len(f.Equivalent), f.Command)
	}
}

func TestCertificateGivesBothLevels(t *testing.T) {
	in := cluster(8, 1, nil, nil)
	for i := range in.Table.Bandwidth {
		s := &in.Table.Bandwidth[i]
		if s.Value = 44; s.A/4 == s.B/4 {
			s.Value = 49
		}
	}
	var err error
	if in.Pairs, err = pairs.Judge(in.Table, pairs.Limits{}); err != nil {
		t.Fatal(err)
	}
	covered := strings.Join(Judge(in).Covered, "; ")
	if !strings.Contains(covered, "44.00 GB/s") || !strings.Contains(covered, "49.00 GB/s") {
		t.Error(covered)
	}
}

func TestChecksThatNeedRootAreNamed(t *testing.T) {
	in := copiesOf([]string{"a", "b", "c"})
	unread := func(id, node string) record.Finding {
		return record.Finding{ID: id, Node: node, Verdict: record.Unknown, State: record.NeedsRoot, Remedy: "add --sudo"}
	}
	in.Findings = append(in.Findings, unread(findingid.PCIeACS, "a"), unread(findingid.PCIeACS, "c"), unread(findingid.GPUXid, "c"))
	const want = "ACS on a, c, and Xids in the kernel log on c: add --sudo"
	if r := Judge(in); len(r.NotExamined) == 0 || r.NotExamined[0] != want || r.advice.unjudged != want {
		t.Errorf("certificate %q, screen %q", r.NotExamined, r.advice.unjudged)
	}
}
