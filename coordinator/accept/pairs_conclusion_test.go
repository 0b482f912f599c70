package accept

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/pairs"
	"busbw/coordinator/pairs/parse"
	"busbw/coordinator/profile"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/terminal/fmtutil"
)

// The conclusion of a pair test names the slow part, its bandwidth and a command.
func TestConcludePairs(t *testing.T) {
	for _, c := range []struct {
		name         string
		slow         float64 // GB/s of n2 rail 1; 48 is healthy
		findings     []record.Finding
		reach        string
		nodes        string
		behind, next string
	}{
		{"healthy", 48, nil, "--local 6x1", "PASS: all 6 nodes passed", "none", ""},
		{"a third, and nothing read of the node", 16.1, nil, "--join 10.0.0.1 --secret-file key", "FAIL: 1 of 6 nodes failed (n2)",
			"n2 rail 1 runs at 16.10 GB/s (34 %), the others at 48.00",
			"look for the cause on n2, under load (busbw check --watch 10s); then busbw pairs --join 10.0.0.1 --secret-file key --only n2"},
		{"what a slot carries", 14, nil, "", "FAIL: 1 of 6 nodes failed (n2)",
			"n2 rail 1 runs at 14.00 GB/s (29 %), the others at 48.00; likely cause: " +
				"probably the PCIe slot: 112 Gb/s is what Gen3 x16 or Gen4 x8 or Gen5 x4 carries",
			"read current_link_speed and current_link_width of the NIC and its upstream bridges, under load; then busbw pairs --join NODE --secret-file KEY --only n2"},
		{"a node that could not be measured",
			48, []record.Finding{{ID: "launch", Verdict: record.Fail, Node: "n9", Subject: "ranks", Got: "no memory", Remedy: "ulimit -l unlimited"}}, "--local 6x1",
			"FAIL: 1 of 7 nodes did not pass (n9)", "n9: ranks: no memory", "ulimit -l unlimited; then busbw pairs --local 6x1 --only n9"},
	} {
		in := cluster(6, 2, map[port]float64{{2, 1}: c.slow}, nil)
		in.JoinFlags, in.Findings = c.reach, c.findings
		Explain(&in)
		got := ConcludePairs(in)
		if got.Nodes != c.nodes || got.Behind != c.behind || got.Next != c.next {
			t.Errorf("%s:\n%+v, want\n%s\n%s\n%s", c.name, got, c.nodes, c.behind, c.next)
		}
	}
}

// With too few nodes, the next step is a limit, not a longer test. Nodes that are all below a limit do not pass.
func TestConcludeLimits(t *testing.T) {
	const addMin = "add --min with the GB/s that each pair must reach"
	for _, c := range []struct {
		name, reach         string
		nodes               int
		limits              pairs.Limits
		says, next, accepts string
	}{
		{"few, measured", "--local 4x1", 4, pairs.Limits{}, "UNKNOWN: none of 4 nodes could be verified",
			addMin, MinimumRemedy},
		{"few, read", "", 4, pairs.Limits{}, "UNKNOWN: none of 4 nodes could be verified", addMin, ""},
		{"few, and a limit", "--local 4x1", 4, pairs.Limits{GBps: 40}, "PASS: all 4 nodes passed", "", ""},
		{"all below", "--local 6x1", 6, pairs.Limits{GBps: 90}, "FAIL: every pair is below the limit; no single node is the cause", "", ""},
	} {
		in := cluster(c.nodes, 1, nil, nil)
		in.JoinFlags = c.reach
		in.Pairs, _ = pairs.Judge(in.Table, c.limits)
		got := ConcludePairs(in)
		if got.Nodes != c.says || c.next != "" && got.Next != c.next {
			t.Errorf("%s: %+v, want\n%s\n%s", c.name, got, c.says, c.next)
		}
		if good := len(in.Pairs.Good()); (good > 0) != (got.Verdict == record.Pass) {
			t.Errorf("%s: %d nodes are good, and the verdict is %s", c.name, good, got.Verdict)
		}
		if in.Stages = []Stage{{Name: "pairs", Ran: true}}; c.accepts != "" {
			if got := Judge(in).Conclusion; withoutDelivery(got.Next) != c.accepts {
				t.Errorf("%s: accept: %+v, want %s", c.name, got, c.accepts)
			}
		}
	}
}

// The conclusion explains why a set fails although all nodes pass, and names each fault once.
func TestConcludeAcceptance(t *testing.T) {
	in := cluster(6, 1, nil, nil)
	in.Stages = []Stage{{Name: "pairs", Ran: true}}
	in.Profile = &profile.Profile{Name: "mine",
		Limits: []profile.Limit{{Test: "all_reduce", Scope: "global", AtLeast: 100, Unit: "GB/s", Source: "us"}}}
	in.Results = []record.Result{{Op: "all_reduce", Scope: "global", Ranks: 6, Groups: 1, Nodes: 6,
		Bytes: 1 << 20, Seconds: []float64{1e-4}, Limit: &record.Limit{Name: "NIC line rate", GBps: 50}}}
	c := Judge(in).Conclusion
	if !strings.HasPrefix(c.Nodes, "FAIL: the cluster failed, but no single node did: all_reduce, global") ||
		!strings.Contains(c.Behind, "17.48 GB/s") ||
		!strings.HasSuffix(withoutDelivery(c.Next), "; then busbw accept --join NODE --secret-file KEY") ||
		c.Limit != "NIC line rate, 50.00 GB/s: 35 % reached" ||
		!strings.Contains(c.Speed, "global all_reduce 17.48 GB/s over 6 nodes at 1 MiB") {
		t.Errorf("%+v", c)
	}
	in = cluster(6, 1, map[port]float64{{3, 0}: 14}, nil)
	in.Stages, in.JoinFlags = []Stage{{Name: "pairs", Ran: true}}, "--join a --secret-file k"
	in.Findings = []record.Finding{finding("n3", "pcie-link", "mlx5_0", "16.0 GT/s PCIe x8"), finding("n5", "memlock", "locked memory", "64 KiB")}
	c = Judge(in).Conclusion
	if c.Nodes != "FAIL: 1 of 6 nodes failed (n3); 1 of 6 nodes did not pass (n5)" ||
		c.Behind != "n3 runs at 14.00 GB/s (29 %), the others at 48.00; likely cause: "+
			"PCIe slot: mlx5_0 runs as Gen4 x8, which carries 112 Gb/s; also n5: locked memory" ||
		withoutDelivery(c.Next) != "reseat the card or move it to a full-speed slot; check the bifurcation and link speed in the BIOS; "+
			"then busbw accept --join a --secret-file k --only n3,n5" {
		t.Errorf("%+v", c)
	}
	n := int64(3)
	in.Results = []record.Result{{Scope: record.PairScope, Wrong: &n}}
	if c = Judge(in).Conclusion; c.Speed != "" || !strings.HasPrefix(c.Data, "FAILED: wrong data in 1 of 1 result;") ||
		!strings.HasSuffix(withoutDelivery(c.Next), "; then busbw accept --join a --secret-file k") {
		t.Errorf("wrong data: %+v", c)
	}
}

// If there are only warnings, the conclusion names them, and the first one's remedy.
func TestConcludeWarning(t *testing.T) {
	in := cluster(6, 1, nil, nil)
	in.Stages = []Stage{{Name: "pairs", Ran: true}}
	for _, n := range in.Nodes[:2] {
		in.Findings = append(in.Findings, record.Finding{ID: "host-name", Verdict: record.Warn, Node: n, Subject: "host name " + n,
			Got: "127.0.1.1: loopback; nobody reaches it", Want: "an address that other nodes reach", Remedy: "give it its address"})
	}
	in.Findings = append(in.Findings, record.Finding{ID: "governor", Verdict: record.Warn, Node: "n4", Subject: "governor", Got: "powersave", Remedy: "set it"})
	c := Judge(in).Conclusion
	if want := "warning: n0: host name n0: 127.0.1.1: loopback; nobody reaches it, expected an address that other nodes reach (host-name); " +
		"also n1: host name n1; n4: governor"; c.Verdict != record.Warn || c.Behind != want || c.Next != "give it its address" {
		t.Errorf("%+v", c)
	}
}

// sixGPUs returns a bandwidth matrix of two groups of three GPUs.
func sixGPUs(title string, inside, across float64) string {
	text := title + "\nD\\D 0 1 2 3 4 5\n"
	for i := range 6 {
		text += fmt.Sprint(i)
		for j := range 6 {
			gbps := across
			if i/3 == j/3 {
				gbps = inside
			}
			text += fmt.Sprintf(" %.2f", gbps)
		}
		text += "\n"
	}
	return text
}

func concludeTable(t *testing.T, table *pairs.Table) string {
	t.Helper()
	r, err := pairs.Judge(table, table.Limit)
	if err != nil {
		t.Fatal(err)
	}
	in := Input{Nodes: table.Nodes, Table: table, Pairs: r}
	Explain(&in)
	return fmt.Sprintf("%+v", ConcludePairs(in))
}

func TestConcludeMatrices(t *testing.T) {
	const off, on = "Unidirectional P2P=Disabled Bandwidth Matrix (GB/s)", "Unidirectional P2P=Enabled Bandwidth (P2P Writes) Matrix (GB/s)"
	const host = "memcpy CE CPU(row) -> GPU(column) bandwidth (GB/s)\n0 1 2 3\n0 25.10 23.20 25.20 25.30\n"
	for _, c := range []struct{ name, text, want string }{
		{"two sockets", sixGPUs(on, 26, 20), "a path between GPUs could not be verified; all 6 GPUs passed"},
		{"their command", sixGPUs(on, 26, 20), "nvidia-smi topo -m"},
		{"a title as wide as the rows", "Device: 0, H100 80GB HBM3\n" + sixGPUs(off, 37, 37) + sixGPUs(on, 200, 200), "every pair is below"},
		{"slower with P2P", sixGPUs(off, 20, 20) + sixGPUs(on, 3, 3), "every pair is below"},
		{"a little slower with P2P", sixGPUs(off, 20, 20) + sixGPUs(on, 17, 17), "PASS"},
		{"host copies alone", host, "PASS: all 4 GPUs passed"},
		{"a comma after a number", "Device: 10, Tesla T4, pciBusID: 17, pciDeviceID: 0\n" + sixGPUs(on, 9, 9), "PASS"},
	} {
		tables, _, err := parse.Read(strings.NewReader(c.text))
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if got := concludeTable(t, tables[len(tables)-1]); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %q", c.name, got, c.want)
		}
	}
	tables, _, err := parse.Read(strings.NewReader(host + "Invalid value when checking the pattern at 0x10\n"))
	if err != nil || !strings.Contains(concludeTable(t, tables[0]), "on which GPU Data:FAILED") {
		t.Error("wrong data passes")
	}
}

func TestConcludeWrongData(t *testing.T) {
	var rs []record.Result
	for i := range 6 {
		for j := range i {
			r := record.Result{Run: fmt.Sprintf("n%d_n%d.log", i, j), Op: "all_reduce", Ranks: 2, Bytes: 1e9, Seconds: []float64{0.1}}
			if i == 5 {
				r.Wrong = new(int64(2))
			}
			rs = append(rs, r)
		}
	}
	if got := concludeTable(t, parse.FromRuns(rs).Tables[0]); !strings.Contains(got, "n5 returned wrong data") {
		t.Error(got)
	}
}

func TestConcludeNoisy(t *testing.T) {
	text := ""
	for a := range 15 {
		for b := range a {
			text += fmt.Sprintf("n%d n%d %d\n", a, b, 5+min(b, 1)*(60+(a*a*31+b*b*17+a*b*7)%59))
		}
	}
	tables, _, err := parse.Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	if got := concludeTable(t, tables[0]); !strings.Contains(got, "too noisy") || !strings.Contains(got, "n0 runs") {
		t.Error(got)
	}
}

func TestPairsAreNotAlikeBesideASlowNode(t *testing.T) {
	all := pairs.Culprit{Kind: pairs.All, GBps: 375, Want: 400}
	for other, alike := range map[pairs.Kind]bool{pairs.All: true, pairs.Node: false} {
		in := Input{Pairs: &pairs.Report{Culprits: []pairs.Culprit{all, {Kind: other}}}}
		if got, _, _ := in.describeCulprit(&all); (got == "every pair") != alike {
			t.Errorf("beside %s: %s", other, got)
		}
	}
}

// A page shows imported measurements, although no result holds them.
func TestPageOfImportedPairs(t *testing.T) {
	tables, _, err := parse.Read(strings.NewReader("n1 n2 48\nn1 n3 24\nn2 n3 24\nn1 n4 48\nn4 n5 48\nn2 n4 48\n"))
	if err != nil {
		t.Fatal(err)
	}
	r, err := pairs.Judge(tables[0], pairs.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	in := Input{Nodes: tables[0].Nodes, Table: tables[0], Pairs: r}
	var page bytes.Buffer
	if err := render.RenderWith(&page, fmtutil.HTMLFormat, nil, in.Attachments(nil)); err != nil ||
		strings.Count(page.String(), `<figure class="matrix`) != 1 || !strings.Contains(page.String(), ">24.0<") {
		t.Errorf("%v\n%.2000s", err, page.String())
	}
}

// If only a limit of the whole set is missed, the summary blames no node.
func TestSummaryOfClusterFailure(t *testing.T) {
	r := &Report{Verdict: record.Fail, Nodes: []NodeReport{{Node: "a", Verdict: record.Pass}, {Node: "b", Verdict: record.Pass}},
		Set: []record.Finding{{Verdict: record.Fail, Subject: "all_reduce of 8 GiB", Got: "310 GB/s", Want: "340 GB/s"}}}
	if got, want := r.summary(), "the cluster failed, but no single node did: all_reduce of 8 GiB"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	r.Nodes[1].Verdict, r.Nodes[1].Status = record.Fail, Failed
	if got := r.summary(); !strings.HasPrefix(got, "1 of 2 nodes failed (b)") {
		t.Error(got)
	}
}

// The summary agrees with the verdict that precedes it.
func TestSummary(t *testing.T) {
	const pass, warn, fail, unknown = record.Pass, record.Warn, record.Fail, record.Unknown
	for _, c := range []struct {
		nodes   []record.Verdict
		skipped bool
		want    string
	}{
		{[]record.Verdict{pass}, false, "the node passed"},
		{[]record.Verdict{pass, warn}, false, "all 2 nodes passed, with warnings"},
		{[]record.Verdict{unknown, unknown}, true, "the acceptance is incomplete; none of 2 nodes could be verified"},
		{[]record.Verdict{fail, fail}, false, "all 2 nodes failed"},
		{[]record.Verdict{pass, fail, unknown}, false, "1 of 3 nodes failed (n1); 1 of 3 nodes could not be verified (n2)"},
		{nil, false, "no node was tested"},
	} {
		r := &Report{Stages: []Stage{{Ran: !c.skipped}}}
		for i, v := range c.nodes {
			r.Nodes = append(r.Nodes, NodeReport{Node: fmt.Sprint("n", i), Verdict: v})
			if v == fail {
				r.Nodes[i].Status = Failed
			}
		}
		r.Verdict = r.overallVerdict()
		if got := r.summary(); got != c.want {
			t.Errorf("%v: got %q, want %q", c.nodes, got, c.want)
		}
	}
}

// judgeText judges a table of all pairs of n nodes at 49 GB/s, except those in slow. It returns the report and the conclusion.
func judgeText(t *testing.T, n int, slow map[string]float64, l pairs.Limits) (string, conclusion.Conclusion) {
	t.Helper()
	var text, report strings.Builder
	for b := range n {
		for a := range b {
			pair := fmt.Sprintf("n%d n%d", a, b)
			fmt.Fprintln(&text, pair, cmp.Or(slow[pair], 49))
		}
	}
	tables, _, err := parse.Read(strings.NewReader(text.String()))
	if err != nil {
		t.Fatal(err)
	}
	r, err := pairs.Judge(tables[0], l)
	if err == nil {
		err = r.WriteText(&report, tables[0], false)
	}
	if err != nil {
		t.Fatal(err)
	}
	return report.String(), ConcludePairs(Input{Nodes: tables[0].Nodes, Table: tables[0], Pairs: r})
}

// What looks slow but is not flagged is named in the conclusion, and the report states the threshold that applies.
func TestConclusionNamesWhatIsOpen(t *testing.T) {
	for _, c := range []struct {
		name                     string
		nodes                    int
		slow                     map[string]float64
		limit                    float64
		report, result, findings string
	}{
		{"one pair", 8, map[string]float64{"n1 n4": 45.5}, 0, "a single pair is flagged only below 44.10 GB/s (10 %",
			"PASS: all 8 nodes passed; 1 pair unknown", "unknown: n1 with n4 reaches 45.50 GB/s, below 46.55 GB/s"},
		{"just below the limit", 8, map[string]float64{"n1 n4": 47.5, "n2 n3": 47}, 48, "a single pair is flagged only below 41.65 GB/s (15 %",
			"PASS: all 8 nodes passed; 2 pairs unknown", "unknown: n2 with n3 reaches 47.00 GB/s, below 48.00 GB/s, the slowest of 2"},
		{"healthy", 8, nil, 0, "no slow node, NIC, cable or path was found", "PASS: all 8 nodes passed", "none"},
		{"one of three nodes", 3, map[string]float64{"n0 n2": 25, "n1 n2": 25}, 0, "UNKNOWN  node: n2",
			"UNKNOWN: none of 3 nodes could be verified", "unknown: n2 runs at 25.00 GB/s (51 %), the others at 49.00, but fewer"},
		{"two nodes", 2, nil, 0, "per pair: 1 measurement, ", "UNKNOWN: none of 2 nodes could be verified", "unknown: fewer"},
	} {
		report, got := judgeText(t, c.nodes, c.slow, pairs.Limits{GBps: c.limit})
		if !strings.Contains(report, c.report) || got.Nodes != c.result || !strings.HasPrefix(got.Behind, c.findings) {
			t.Errorf("%s: %+v\n%s", c.name, got, report)
		}
	}
}

// Summaries leave out the source of a limit and the name of the row's node, but no other text that looks like them.
func TestSummariesUseFields(t *testing.T) {
	limit := record.Finding{Verdict: record.Fail, Subject: "all_reduce", Got: "300 GB/s"}
	(&profile.Limit{AtLeast: 380, Unit: "Gb/s", Source: "a vendor"}).SetExpected(&limit)
	var c conclusion.Conclusion
	c.CheckProfile("mine", []record.Finding{limit})
	for _, got := range []string{gotAndWant(limit), c.Speed} {
		if !strings.HasSuffix(got, ", expected at least 380 Gb/s (47.50 GB/s)") {
			t.Errorf("a limit: %q", got)
		}
	}
	if got := gotAndWant(record.Finding{Got: "on", Want: "identity (iommu=pt) or off"}); got != "on, expected identity (iommu=pt) or off" {
		t.Errorf("a check: %q", got)
	}
}

func TestFollowUpMeasuresForLonger(t *testing.T) {
	for given, want := range map[time.Duration]string{0: "500ms", 5 * time.Millisecond: "500ms", 2 * time.Second: "4s"} {
		in := Input{Invocation: Invocation{JoinFlags: "--join a", TestTime: given}}
		if got := in.followUp("pairs").command; !strings.HasPrefix(got, "busbw pairs --join a --time "+want+"  #") {
			t.Errorf("after --time %s: %s", given, got)
		}
	}
}

func TestVerdictOfPairsIncludesOtherFindings(t *testing.T) {
	for findings, want := range map[string]string{ // the verdict, and the numbers and names in the headline
		"n1:gpu-xid:warn":                   "warn [n1]",
		"n1:gpu-xid:fail":                   "fail [1 6 n1]",
		"n9:member:fail":                    "fail [1 7 n9]",
		"n1:pairs:fail":                     "fail [6]",
		"n1:launch:unknown":                 "unknown [1 6 n1]",
		"n9:launch:unknown":                 "unknown [1 7 n9]",
		"n1:gpu-xid:fail n2:launch:unknown": "fail [1 6 n1 1 6 n2]",
	} {
		in := cluster(6, 1, nil, nil)
		in.Findings = findingsFrom(findings)
		c := ConcludePairs(in)
		expectValues(t, want, c.Verdict, regexp.MustCompile(`n?\d+`).FindAllString(c.Nodes, -1))
	}
	expectValues(t, "fail", (&Input{OtherWrong: 1}).baseConclusion(record.Pass).Verdict)
}

func TestLargestAllReduceIsTheLastValidOne(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(*record.Result)
		alone, last float64 // GB/s: of the changed result alone, and after one of 300 GB/s
	}{
		"the same again":    {func(*record.Result) {}, 200, 200},
		"larger":            {func(r *record.Result) { r.Bytes *= 2 }, 400, 400},
		"smaller":           {func(r *record.Result) { r.Bytes /= 2 }, 100, 300},
		"two nodes":         {func(r *record.Result) { r.Nodes = 2 }, 200, 300},
		"one node":          {func(r *record.Result) { r.Nodes = 1 }, 0, 300},
		"another operation": {func(r *record.Result) { r.Op = "broadcast" }, 0, 300},
		"another scope":     {func(r *record.Result) { r.Scope = record.CrossScope }, 0, 300},
		"an error":          {func(r *record.Result) { r.Error = "x" }, 0, 300},
		"the native engine": {func(r *record.Result) { r.Engine = record.NativeEngine }, 200, 300},
	} {
		results := []record.Result{blockResult(strings.Fields("a b c"), 8, 1<<30, 300), blockResult(strings.Fields("a b c"), 8, 1<<30, 200)}
		c.change(&results[1])
		_, alone := (&Input{Results: results[1:]}).largestAllReduce()
		_, last := (&Input{Results: results}).largestAllReduce()
		if math.Round(alone) != c.alone || math.Round(last) != c.last {
			t.Errorf("%s: %g and %g GB/s, expected %g and %g", name, alone, last, c.alone, c.last)
		}
	}
}

func TestAttachmentsHaveVerdictsAndKnownCauses(t *testing.T) {
	in := cluster(6, 1, map[port]float64{{2, 0}: 20}, nil)
	a := in.Attachments([]record.Diagnosis{{Node: "n1", Cause: UnknownCause}, {Node: "n2", Cause: "a cable"}})
	expectValues(t, "fail 1 n2 true", a.Said.Verdict, len(a.Diagnoses), a.Diagnoses[0].Node, len(a.PairVerdicts) > 0)
}

// Each remedy here is the name of its origin.
func TestNextStepOfPairs(t *testing.T) {
	for name, c := range map[string]struct {
		findings, fabric, unmeasured string
		want                         string
	}{
		"a failed fabric":        {"n1:launch:unknown", ":fabric:fail", "", "[fabric]"},
		"a test that broke off":  {"n1:launch:unknown", ":fabric:warn", "", "[launch]"},
		"a lost node":            {"n1:launch:fail", ":fabric:fail", "", "[launch --only n0,n1,n2,n3,n4,n5]"},
		"a node without results": {"", "", "n9", "[--only n9]"},
	} {
		in := cluster(6, 1, nil, nil)
		in.JoinFlags, in.Findings = "-j", findingsFrom(c.findings)
		in.Pairs.Fabric, in.Pairs.Unmeasured = findingsFrom(c.fabric), strings.Fields(c.unmeasured)
		for _, found := range [][]record.Finding{in.Findings, in.Pairs.Fabric} {
			for i := range found {
				found[i].Remedy = found[i].ID
			}
		}
		got := regexp.MustCompile(`^fabric|^launch|--only .*`).FindAllString(ConcludePairs(in).Next, -1)
		t.Run(name, func(t *testing.T) { expectValues(t, c.want, got) })
	}
}
