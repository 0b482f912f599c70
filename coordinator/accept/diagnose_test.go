package accept

import (
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/record"
)

func diagnose(in Input) []Diagnosis {
	all, _ := Explain(&in)
	return all
}

// A diagnosis is never more confident than its culprit, and compares with the same kind of pair test. There is none
// if the slowdown is inconclusive, or the nodes share a machine.
func TestDiagnosisConfidence(t *testing.T) {
	input := func(change func(*pairs.Culprit)) Input {
		c := pairs.Culprit{Kind: pairs.Port, Nodes: []string{"n2"}, Verdict: record.Warn, Confidence: "low", Direction: pairs.Both, GBps: 10, Want: 18, Latency: pairs.Late}
		change(&c)
		return Input{Nodes: []string{"n0", "n1", "n2"}, Findings: []record.Finding{finding("n2", "pcie-link", "mlx5_0", "16.0 GT/s PCIe x8")}, Pairs: &pairs.Report{
			Levels: []pairs.Level{{Direction: pairs.OneWay, Typical: 48}, {Direction: pairs.Both, Typical: 20}}, Culprits: []pairs.Culprit{c}}}
	}
	ds := diagnose(input(func(*pairs.Culprit) {}))
	if len(ds) != 1 || ds[0].Sure != "low" || !strings.Contains(ds[0].Because[0], "both ways: 80 Gb/s, while the others reach 160") {
		t.Errorf("%+v", ds)
	}
	if ds := diagnose(input(func(c *pairs.Culprit) { c.Confidence = "high" })); len(ds) != 1 || ds[0].Sure == "low" {
		t.Errorf("a sure accusation: %+v", ds)
	}
	for name, change := range map[string]func(*pairs.Culprit){
		"not established": func(c *pairs.Culprit) { c.Verdict = record.Unknown },
		"one machine":     func(c *pairs.Culprit) { c.OneMachine, c.Kind = true, pairs.Node },
	} {
		if ds := diagnose(input(change)); len(ds) != 0 {
			t.Errorf("%s: %+v", name, ds)
		}
	}
}

// Each case pairs symptoms that operators have seen with their cause.
func TestDiagnosis(t *testing.T) {
	for _, c := range []struct {
		name     string
		slow     float64
		late     bool
		findings []record.Finding
		cause    string
		sure     string
	}{
		{"flat 112 Gb/s and Gen4 x8 in sysfs",
			14, false, []record.Finding{finding("n2", "pcie-link", "mlx5_1", "16.0 GT/s PCIe x8")}, "PCIe slot: mlx5_1 runs as Gen4 x8, which carries 112 Gb/s", "high"},
		{"a slot is blamed before a cable", 14, true, []record.Finding{finding("n2", "rdma-counters", "mlx5_1 port 1", "7 symbol errors"),
			finding("n2", "pcie-link", "mlx5_1", "Gen4 x8")}, "PCIe slot: mlx5_1 runs as Gen4 x8", "high"},
		{"flat 112 Gb/s and nothing read", 14, false, nil, "probably the PCIe slot: 112 Gb/s is what Gen3 x16 or Gen4 x8 or Gen5 x4 carries", "medium"},
		{"another node's slot", 30, true, []record.Finding{finding("n3", "pcie-link", "mlx5_1", "Gen4 x8")}, "cable or module: high latency and low bandwidth", "medium"},
		{"another card's slot", 30, true, []record.Finding{finding("n2", "pcie-link", "mlx5_9", "Gen3 x8")}, "cable or module", "medium"},
		{"late, slow and counting errors", 15.1, true, []record.Finding{finding("n2", "rdma-counters", "mlx5_1 port 1", "1203 symbol errors")}, "cable, module or remote port", "high"},
		{"trained low", 24, false, []record.Finding{finding("n2", "rdma-port-rate", "mlx5_1 port 1", "200 Gb/s")}, "the port's rate or state", "high"},
		{"wrong socket", 36, false, []record.Finding{finding("n2", "numa", "mlx5_1", "interrupts on node 1")}, "NUMA", "medium"},
		{"half", 24, false, nil, "about half of the typical bandwidth", "low"},
		{"nothing", 40, false, nil, "unknown", "low"},
	} {
		var latency map[port]float64
		if c.late {
			latency = map[port]float64{{2, 1}: 5.6e-6}
		}
		in := cluster(6, 4, map[port]float64{{2, 1}: c.slow}, latency)
		in.Findings = c.findings
		ds := diagnose(in)
		if len(ds) != 1 || ds[0].Node != "n2" || !strings.HasPrefix(ds[0].Cause, c.cause) || ds[0].Sure != c.sure {
			t.Errorf("%s: %+v; want %q, %s", c.name, ds, c.cause, c.sure)
		}
	}
}

// A real health check measured 15.1 of 431 GB/s. The cause was a wrong topology file, not broken links.
func TestNVLinkUnused(t *testing.T) {
	p, err := Builtin("hgx-h200-ndr")
	if err != nil {
		t.Fatal(err)
	}
	seconds := 16 * (1 << 30) * 1.75 / 15.1043e9
	r := record.Result{Op: "all_reduce", Scope: "intra", Engine: "nccl", Memory: "device", Ranks: 8, Groups: 1, Nodes: 1, Bytes: 16 << 30, Hosts: []string{"n0"},
		Seconds: []float64{seconds}, Config: map[string]string{"NCCL_TOPO_FILE": "/topofiles/other.xml"}}
	for range 8 {
		r.RankP50 = append(r.RankP50, seconds)
	}
	rep := Judge(Input{Nodes: []string{"n0"}, Profile: p, Results: []record.Result{r}})
	if len(rep.Diagnoses) != 1 || rep.Diagnoses[0].Sure != "high" || !strings.Contains(strings.Join(rep.Diagnoses[0].Because, ";"), "NCCL_TOPO_FILE") {
		t.Errorf("%+v", rep.Diagnoses)
	}
	if rep.Nodes[0].Verdict != record.Fail || rep.Verdict != record.Fail {
		t.Errorf("node %s, set %s", rep.Nodes[0].Verdict, rep.Verdict)
	}
}

// A rank is flagged only if its own time is evidence.
func TestSlowRank(t *testing.T) {
	slow := func(change func(*record.Result)) []Diagnosis {
		r := record.Result{Op: "all_reduce", Scope: "intra", Start: "agreed", Ranks: 4, Groups: 2,
			Nodes: 2, Hosts: []string{"a", "b"}, Bytes: 1 << 20, RankP50: []float64{1, 1, 1, 1, 1, 1, 1, 2}}
		change(&r)
		return diagnose(Input{Nodes: r.Hosts, Results: []record.Result{r}})
	}
	if ds := slow(func(*record.Result) {}); len(ds) != 1 || ds[0].Node != "b" || ds[0].Subject != "rank 3 of the node" || ds[0].Sure != "low" {
		t.Errorf("%+v", ds)
	}
	for name, change := range map[string]func(*record.Result){
		"over several nodes":        func(r *record.Result) { r.Scope, r.Groups, r.Ranks = "global", 1, 8 },
		"between nodes":             func(r *record.Result) { r.Scope = "cross" },
		"each from its own start":   func(r *record.Result) { r.Start = "" },
		"a root":                    func(r *record.Result) { r.Root = new(3) },
		"one machine":               func(r *record.Result) { r.OneMachine = true },
		"groups that no host is of": func(r *record.Result) { r.Hosts = nil },
	} {
		if ds := slow(change); len(ds) != 0 {
			t.Errorf("%s: %+v", name, ds)
		}
	}
}
