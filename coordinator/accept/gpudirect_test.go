package accept

import (
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// A port that is slow in GPU memory is measured again in host memory, and that decides the cause.
func TestHostMemoryTellsGPUDirectFromTheCable(t *testing.T) {
	hosts := []string{"n0", "n1", "n2", "n3", "n4", "n5"}
	stream := func(from, to int, memory string, gbps float64) record.Result {
		seconds := 1 / gbps
		return record.Result{Scope: record.PairScope, Op: naming.WriteBandwidth, Link: record.LinkVerbs, Memory: memory, Hosts: hosts,
			Bytes: 1e9, Root: new(0), Pairs: []record.Pair{{A: from, B: to}}, RankP50: []float64{seconds, seconds}}
	}
	var rounds []record.Result
	for from := range hosts {
		for to := range hosts {
			if from != to {
				rounds = append(rounds, stream(from, to, "cuda", 48-28*float64(stats.Bit(from == 2))))
			}
		}
	}
	table, _, err := pairs.FromResults(rounds)
	if err != nil {
		t.Fatal(err)
	}
	report, err := pairs.Judge(table, pairs.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	probes := report.HostProbes(table)
	if len(probes) != 1 || probes[0].A != 2 || probes[0].Direction != pairs.OneWay {
		t.Fatalf("probes %+v, expected one from n2", probes)
	}
	for _, inHost := range []float64{48, 20} {
		results := append(slices.Clip(rounds), stream(2, probes[0].B, record.MemoryHost, inHost))
		found := diagnose(Input{Nodes: hosts, Table: table, Pairs: report, Results: results})
		if len(found) != 1 || found[0].Node != "n2" {
			t.Fatalf("%g GB/s in host memory: %+v, expected one diagnosis of n2", inHost, found)
		}
		cleared := strings.Contains(strings.Join(found[0].Not, "\n"), "not GPUDirect")
		if fast := inHost == 48; (found[0].Cause == gpuDirectCause) != fast || cleared == fast {
			t.Errorf("%g GB/s in host memory: %+v", inHost, found[0])
		}
	}
	// After a burst of other load, the same transfer is fast in GPU memory too. Other transfers show nothing.
	partner := probes[0].B
	other := 5 - stats.Bit(partner == 5)
	for rule, c := range map[string]struct {
		repeat      pairs.Sample
		isGPUDirect bool
	}{
		"fast again":       {pairs.Sample{A: 2, B: partner, Direction: pairs.OneWay, Value: 48}, false},
		"still slow":       {pairs.Sample{A: 2, B: partner, Direction: pairs.OneWay, Value: 20}, true},
		"another sender":   {pairs.Sample{A: other, B: partner, Direction: pairs.OneWay, Value: 48}, true},
		"another receiver": {pairs.Sample{A: 2, B: other, Direction: pairs.OneWay, Value: 48}, true},
		"both ways":        {pairs.Sample{A: 2, B: partner, Direction: pairs.Both, Value: 48}, true},
	} {
		later := *table
		later.Bandwidth = append(slices.Clip(table.Bandwidth), c.repeat)
		results := append(slices.Clip(rounds), stream(2, partner, record.MemoryHost, 48))
		found := diagnose(Input{Nodes: hosts, Table: &later, Pairs: report, Results: results})
		if len(found) != 1 || (found[0].Cause == gpuDirectCause) != c.isGPUDirect {
			t.Errorf("%s: %+v", rule, found)
		}
	}
	// Pairs that became slower in the long rounds were not slow yet when host memory was measured.
	results := append(slices.Clip(rounds), stream(2, partner, record.MemoryHost, 48))
	for isShared, isGPUDirect := range map[bool]bool{false: true, true: false} {
		c := pairs.Culprit{Kind: pairs.Undecided, Nodes: hosts, Verdict: record.Warn, Direction: pairs.OneWay, GBps: 42, Want: 45}
		c.SharedLoss = isShared
		found := diagnose(Input{Nodes: hosts, Table: table, Pairs: &pairs.Report{Culprits: []pairs.Culprit{c}}, Results: results})
		if slices.ContainsFunc(found, func(d record.Diagnosis) bool { return d.Cause == gpuDirectCause }) != isGPUDirect {
			t.Errorf("%+v: %+v", c, found)
		}
	}
}

func TestPortWithoutGPUMemoryFailsOnlyItsNode(t *testing.T) {
	hosts := []string{"n0", "n1"}
	results := []record.Result{{Scope: record.PairScope, Op: naming.WriteBandwidth, Hosts: hosts, Bytes: 1 << 20, Root: new(0),
		Pairs: []record.Pair{{A: 0, B: 1}}, Error: "cannot register", PortFaults: []record.PortFault{{Node: 1, Error: "cannot register"}}}}
	table, _, err := pairs.FromResults(results)
	if err != nil {
		t.Fatal(err)
	}
	report, err := pairs.Judge(table, pairs.Limits{GBps: 45})
	if err != nil {
		t.Fatal(err)
	}
	r := Judge(Input{Nodes: hosts, Table: table, Pairs: report, Results: results})
	if r.Nodes[0].Verdict != record.Unknown || r.Nodes[1].Verdict != record.Fail {
		t.Errorf("%+v, expected n0 unknown and n1 failed", r.Nodes)
	}
}

func TestFindingsOfPortsWithoutGPUMemory(t *testing.T) {
	in := pairedInput()
	in.Pairs.Cleared, in.Results[0].Pairs = []string{"b"}, []record.Pair{{B: 1}}
	in.Results[0].PortFaults = []record.PortFault{{Node: 5}, {Node: 1, Error: "Z"}, {Node: 4, Rail: 2, Error: "X"}, {Rail: 3, Error: "Y"}}
	outline := func() (got []any) {
		for _, f := range in.gpuMemoryFindings() {
			expectValues(t, findingid.GPUDirect+" fail", f.ID, f.Verdict)
			got = append(got, f.Node, f.Subject, f.Device, f.Got)
		}
		return got
	}
	const others = "e mlx5_2:1 mlx5_2:1 X a rail 3 Y"
	expectThat(t, "a node that passed has none", others, outline()...)
	in.Pairs = nil
	expectThat(t, "no node passed", "b mlx5_0:1 mlx5_0:1 Z "+others, outline()...)
	in.Table, in.index().inHost = nil, []pairs.Sample{{Value: 48}}
	expectThat(t, "no table", "[] 0", outline(), in.hostGBps(new(culpritAt14(pairs.All, ""))))
}

func TestPortsWithoutGPUMemoryExcuseFailedPairs(t *testing.T) {
	const failed = pairs.FailedGBps
	for rule, c := range map[string]struct {
		culprit pairs.Culprit
		faults  int
		want    string
	}{
		"every pair":    {pairs.Culprit{Kind: pairs.All, GBps: failed}, 1, "unknown"},
		"a leaf":        {pairs.Culprit{Kind: pairs.Leaf}, 1, "unknown"},
		"no such port":  {pairs.Culprit{Kind: pairs.All, GBps: failed}, 0, "fail"},
		"a single port": {pairs.Culprit{Kind: pairs.Port, GBps: failed}, 1, "fail"},
		"slow pairs":    {pairs.Culprit{Kind: pairs.All, GBps: 0.001}, 1, "fail"},
		"wrong data":    {pairs.Culprit{Kind: pairs.All, GBps: failed, Wrong: true}, 1, "fail"},
	} {
		c.culprit.Verdict = record.Fail
		in := pairedInput(c.culprit)
		in.Results[0].Pairs, in.Results[0].PortFaults = []record.Pair{{B: 1}}, make([]record.PortFault, c.faults)
		expectThat(t, rule, c.want, in.pairsWithoutGPUFaults().Culprits[0].Verdict)
		expectThat(t, "the input stays", "fail", in.Pairs.Culprits[0].Verdict)
	}
}

// A GB300 port reaches 98 GB/s in GPU memory, but only 55 in host memory.
func TestHostMemoryHasItsOwnLimit(t *testing.T) {
	hosts := []string{"n0", "n1", "n2", "n3", "n4", "n5"}
	network := record.Network{Ports: 4, Cards: 4, Gbps: 800, Link: naming.InfiniBand, HostGbps: 447, HostCards: 1}
	stream := func(from, to int, memory string, gbps float64) record.Result {
		return record.Result{Scope: record.PairScope, Op: naming.WriteBandwidth, Link: record.LinkVerbs, Memory: memory, Hosts: hosts,
			Network: network, Bytes: 1e9, Root: new(0), Pairs: []record.Pair{{A: from, B: to}}, RankP50: []float64{1 / gbps, 1 / gbps}}
	}
	for _, c := range []struct {
		inGPU, inHost          float64
		isGPUDirect, isCleared bool
	}{
		{25, 55, true, false},
		{25, 25, false, true},  // a slow cable
		{25, 40, false, false}, // two faults
		{60, 55, false, false}, // host memory cannot tell
	} {
		var rounds []record.Result
		for from := range hosts {
			gbps := 98.0
			if from == 2 {
				gbps = c.inGPU
			}
			for to := range hosts {
				if from != to {
					rounds = append(rounds, stream(from, to, "cuda", gbps))
				}
			}
		}
		table, _, err := pairs.FromResults(rounds)
		if err != nil {
			t.Fatal(err)
		}
		report, err := pairs.Judge(table, pairs.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		results := append(rounds, stream(2, report.HostProbes(table)[0].B, record.MemoryHost, c.inHost))
		found := diagnose(Input{Nodes: hosts, Table: table, Pairs: report, Results: results})
		if len(found) != 1 || (found[0].Cause == gpuDirectCause) != c.isGPUDirect ||
			strings.Contains(strings.Join(found[0].Not, "\n"), "not GPUDirect") != c.isCleared {
			t.Errorf("%+v: %+v", c, found)
		}
	}
}
