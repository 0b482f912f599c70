package accept

import (
	"strings"
	"testing"
	"time"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// retestInput returns an acceptance of the nodes, which was started with "-j --soak 2m".
func retestInput(nodes string) Input {
	return Input{Nodes: strings.Fields(nodes), Stages: []Stage{},
		Invocation: Invocation{JoinFlags: "-j", Soak: 2 * time.Minute}}
}

const retestOfCluster = "busbw accept -j --soak 2m"

// reportFrom returns a report with one node for each finding that names one. See findingsFrom.
func reportFrom(findings string) *Report {
	r := &Report{}
	for _, f := range findingsFrom(findings) {
		if f.Node == "" {
			r.Set = append(r.Set, f)
		} else {
			r.Nodes = append(r.Nodes, NodeReport{Node: f.Node, Verdict: f.Verdict, Findings: []record.Finding{f}})
		}
	}
	return r
}

func TestRetestCoversEveryFault(t *testing.T) {
	const onlyA = "busbw accept -j --only a"
	culprit := func(k pairs.Kind, v record.Verdict) func(*Input) {
		return func(in *Input) { in.Pairs = &pairs.Report{Culprits: []pairs.Culprit{{Kind: k, Verdict: v}}} }
	}
	for name, c := range map[string]struct {
		findings string
		change   func(*Input)
		want     string
	}{
		"failed and unknown":    {"b::unknown a::fail c::warn d::pass", nil, "busbw accept -j --only a,b"},
		"no partner":            {"a::fail b::fail", func(in *Input) { in.Partners = []string{"b"} }, onlyA},
		"nothing":               {"a::pass", nil, retestOfCluster},
		"a warning of the set":  {"a::fail :pairs:warn", nil, onlyA},
		"a failure of the set":  {"a::fail :pairs:fail", nil, retestOfCluster},
		"the setup":             {"a::fail", func(in *Input) { in.SetupFault, in.Pairs = "x", &pairs.Report{} }, retestOfCluster},
		"a port":                {"a::fail", culprit(pairs.Port, record.Fail), onlyA},
		"a leaf":                {"a::fail", culprit(pairs.Leaf, record.Fail), retestOfCluster},
		"a suspected uplink":    {"a::fail", culprit(pairs.Uplink, record.Warn), retestOfCluster},
		"an unknown uplink":     {"a::fail", culprit(pairs.Uplink, record.Unknown), onlyA},
		"the fabric":            {"a::fail", func(in *Input) { in.Pairs = &pairs.Report{Fabric: findingsFrom("::fail")} }, retestOfCluster},
		"a lost worker":         {"a:launch:fail b:launch:unknown ::fail", nil, retestOfCluster},
		"which was expected":    {"a:launch:fail ::fail", func(in *Input) { in.Expected = []string{"a"} }, retestOfCluster},
		"which --only names":    {"a:launch:fail ::fail", func(in *Input) { in.HasOnly = true }, retestOfCluster},
		"no healthy node":       {"a::fail", func(in *Input) { in.Nodes = in.Nodes[:1] }, retestOfCluster},
		"one healthy node":      {"a::fail", func(in *Input) { in.Nodes = in.Nodes[:2] }, onlyA},
		"a failure in the soak": {"a::fail", func(in *Input) { in.BeginSoak(in.Nodes) }, "busbw accept -j --soak 2m --only a"},
	} {
		t.Run(name, func(t *testing.T) {
			in, r := retestInput("a b c d e f"), reportFrom(c.findings)
			if c.change != nil {
				c.change(&in)
			}
			in.Findings = r.Findings()
			expectValues(t, c.want, withoutDelivery(in.newRetester(r.Nodes, r.Set).ofAll(nil)))
		})
	}
}

// Among fewer than five, the other faulty node would be a partner.
func TestRetestOfOneFailure(t *testing.T) {
	r := reportFrom("a::fail b::fail")
	for nodes, want := range map[string]string{"a b c d e": "a,b", "a b c d e f": "a"} {
		in := retestInput(nodes)
		in.Partners = []string{"c"}
		want = "busbw accept -j --only " + want
		expectValues(t, want, withoutDelivery(in.newRetester(r.Nodes, nil).ofFailure(findingid.Pairs, []string{"a", "c"})))
		shared := in.newRetester(r.Nodes, findingsFrom("::fail"))
		expectValues(t, want, withoutDelivery(shared.ofFailure(findingid.GPUXid, []string{"a"})))
		expectValues(t, retestOfCluster, withoutDelivery(shared.ofFailure(findingid.Pairs, []string{"a"})))
	}
}

// --only forms a block of six nodes, which need not show a limit that was missed by seven.
func TestRetestOfSlowBlocks(t *testing.T) {
	hosts := strings.Fields("a b c d e f g")
	block := func(from, to int, gbps float64) record.Result { return blockResult(hosts[from:to], 8, 1<<30, gbps) }
	for name, c := range map[string]struct {
		blocks  []record.Result
		missed  int
		isWhole bool
	}{
		"six nodes":               {[]record.Result{block(0, 6, 50)}, 1, false},
		"seven nodes":             {[]record.Result{block(0, 7, 50)}, 1, true},
		"two, and seven":          {[]record.Result{block(0, 2, 50), block(0, 7, 50)}, 2, false},
		"two pass, seven do not":  {[]record.Result{block(0, 2, 150), block(0, 7, 50)}, 1, true},
		"one without failed node": {[]record.Result{block(0, 2, 50), block(2, 4, 50)}, 2, true},
	} {
		in, r := retestInput("a b c d e f g"), reportFrom("a::fail b::fail c::pass"+strings.Repeat(" :"+findingid.Limit+":fail", c.missed))
		in.Results = c.blocks
		in.Profile = &profile.Profile{Limits: []profile.Limit{{Test: "all_reduce", Scope: record.GlobalScope, AtLeast: 100, Unit: "GB/s"}}}
		if got := withoutDelivery(in.newRetester(r.Nodes, r.Set).ofAll(nil)); (got == retestOfCluster) != c.isWhole {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestRetestKeepsTheFlags(t *testing.T) {
	in := retestInput("a")
	in.Flags = map[string]string{"accept": "--ranks 2 --profile auto"}
	in.Invocation = in.WithProfileFile("p.yaml")
	expectValues(t, "busbw accept -j --profile p.yaml --ranks 2 --soak 2m", withoutDelivery(in.command("accept")))
	expectValues(t, "busbw pairs -j --profile p.yaml", in.command("pairs"))
	expectValues(t, "5 5 6 20", PartnersFor(1), PartnersFor(2), PartnersFor(3), PartnersFor(10))
}
