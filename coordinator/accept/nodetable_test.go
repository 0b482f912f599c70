package accept

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Only the pair tests find faults here, so the column of the ports must explain every node that did not pass.
func TestPortColumnAgreesWithTheVerdict(t *testing.T) {
	seen := map[record.Verdict]int{}
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 0))
		nodes, rails := 4+random.IntN(9), 1+random.IntN(4)
		slow := map[port]float64{}
		for range random.IntN(4) {
			slow[port{random.IntN(2), random.IntN(rails)}] = 10 + 36*random.Float64()
		}
		in := cluster(nodes, rails, slow, nil)
		noise := []float64{0.01, 0.1, 0.7}[random.IntN(3)]
		for i := range in.Table.Bandwidth {
			s := &in.Table.Bandwidth[i]
			if seed%2 == 0 && max(s.A, s.B) == nodes-1 { // a fault that comes and goes
				s.Value = 48
			}
			s.Value *= 1 - noise*random.Float64()
		}
		var err error
		if in.Pairs, err = pairs.Judge(in.Table, pairs.Limits{GBps: float64(seed % 3)}); err != nil {
			t.Fatal(err)
		}
		in.Stages = []Stage{{Name: pairsStage, Ran: true}}
		for _, node := range in.Nodes {
			in.Findings = append(in.Findings, record.Finding{ID: "memlock", Verdict: record.Pass, Node: node})
		}
		for _, row := range Judge(in).NodeTable.Rows {
			seen[row.Verdict]++
			cell := row.Cells[0]
			passed := row.Verdict == record.Pass || row.Verdict == record.Warn
			if (cell.Verdict == record.Pass && !passed) || (cell.Verdict == record.Fail) != (row.Verdict == record.Fail) {
				t.Errorf("seed %d: %s is %s, but its port shows %+v", seed, row.Node, row.Verdict, *cell)
			}
		}
	}
	if min(seen[record.Pass], seen[record.Fail], seen[record.Unknown]) == 0 {
		t.Errorf("the seeds lack a verdict: %v", seen)
	}
}

func TestAllReduceWithoutALimitIsShown(t *testing.T) {
	in := Input{Nodes: []string{"a", "b"}, Results: []record.Result{{Op: "all_reduce", Scope: record.GlobalScope, Hosts: []string{"a", "b"},
		Nodes: 2, Ranks: 2, Groups: 1, Bytes: 1 << 30, Seconds: []float64{0.1}}}}
	const row = "| all_reduce 1 GiB, 2 nodes, host memory, native | 10.74 GB/s | none | — |"
	if md := markdownOf(t, in); !strings.Contains(md, row) {
		t.Errorf("no %q in\n%s", row, md)
	}
	in.Results[0].Wrong = new(int64(1))
	if got := Judge(in).Collectives; got != nil {
		t.Errorf("wrong data has a bandwidth: %+v", got)
	}
}

func TestNoisyNodesShareOneGap(t *testing.T) {
	nodes := strings.Fields("a b c d e f")
	r := Judge(Input{Nodes: nodes, Results: []record.Result{{Op: "all_reduce", Scope: record.IntraScope, Hosts: nodes,
		Nodes: 6, Ranks: 2, Groups: 6, Bytes: 1 << 30, RankP50: []float64{1, 1, 2, 2, 3, 3, 4, 4, 5, 5, 6, 6}}}})
	if !slices.ContainsFunc(r.Gaps, func(g string) bool { return strings.Contains(g, "noise") && strings.HasSuffix(g, "(6 nodes)") }) {
		t.Errorf("no gap gives the reason for all nodes: %q", r.Gaps)
	}
}

func TestNodeTableShowsTheWorstResult(t *testing.T) {
	const pass, fail, loop, peers = record.Pass, record.Fail, findingid.NICLoopback, findingid.NodeSpeed
	of := func(id, test string, v record.Verdict, value, limit float64) record.Finding {
		return record.Finding{ID: id, Verdict: v, Measured: record.Measured{Test: test, Heading: "h", Value: value, Limit: limit}}
	}
	for name, c := range map[string]struct {
		first, second record.Finding
		want          float64
	}{
		"the slower":                {of("", "t", pass, 49, 40), of("", "u", pass, 0.5, 0.1), 0.5},
		"not the faster":            {of("", "t", pass, 45, 40), of("", "t", pass, 49, 40), 45},
		"no value":                  {of("", "t", fail, 0, 40), of("", "t", pass, 49, 40), 49},
		"an infinite value":         {of("", "t", fail, math.Inf(1), 40), of("", "t", pass, 49, 40), 49},
		"no test":                   {of("", "", fail, 20, 40), of("", "t", pass, 49, 40), 49},
		"the slower of equal ports": {of(loop, "t", pass, 49, 40), of(loop, "t", pass, 45, 40), 45},
		"no port for storage":       {of(loop, "t", pass, 12, 10), of(loop, "t", pass, 45, 40), 45},
		"unless it fails first":     {of(loop, "t", fail, 9, 10), of(loop, "t", pass, 45, 40), 9},
		"or last":                   {of(loop, "t", pass, 45, 40), of(loop, "t", fail, 9, 10), 9},
		"peers repeat the profile":  {of("", "t", pass, 49, 40), of(peers, "u", pass, 48, 44), 49},
		"peers are more severe":     {of("", "t", pass, 43, 40), of(peers, "u", fail, 42, 44), 42},
		"peers twice":               {of(peers, "u", pass, 49, 44), of(peers, "u", pass, 48, 44), 48},
	} {
		table := (&Input{}).nodeTable(&Report{Nodes: []NodeReport{{}, {Findings: []record.Finding{c.first, c.second}}}})
		if got := table.Rows[1].Cells; len(got) != 1 || got[0].Value != c.want || len(table.Rows[0].Cells) != 1 {
			t.Errorf("%s: %d cells, of which the first is %+v; expected %g", name, len(got), got[0], c.want)
		}
	}
}

// With its best partners, node a sends 48 and receives 47 GB/s on rail 0, and 30 and 31 on rail 1. Rail 2 was not measured.
func TestCellOfTheSlowestPort(t *testing.T) {
	table := &pairs.Table{Nodes: strings.Fields("a b c"), Rails: 3, Bandwidth: []pairs.Sample{
		{B: 1, Value: 48}, {B: 2, Value: 5}, {A: 1, Value: 47}, {A: 2, Value: 6}, {B: 1, Rail: 1, Value: 30}, {A: 1, Rail: 1, Value: 31},
		{A: 1, Direction: pairs.Both, Value: 0.5}, {B: 2, Direction: pairs.Both, Value: 0.25},
	}}
	type culprits = []pairs.Culprit
	of := func(k pairs.Kind, node string, v record.Verdict, gbps float64, rails ...int) culprits {
		return culprits{{Kind: k, Nodes: []string{node}, Verdict: v, GBps: gbps, Rails: rails}}
	}
	const fail, warn = record.Fail, record.Warn
	met, missed := pairs.Level{Slow: 30, Absolute: 30}, pairs.Level{Slow: 31, Absolute: 1, Relative: true}
	for name, c := range map[string]struct {
		level    pairs.Level
		culprits culprits
		want     string // value, limit, verdict, part, whether the limit is relative
	}{
		"no limit":           {pairs.Level{Slow: 40}, nil, "30 0 unknown rail 1 false"},
		"at the limit":       {met, of(pairs.Port, "b", fail, 20), "30 30 pass rail 1 false"},
		"slow, but no blame": {missed, of(pairs.Path, "a", fail, 20), "30 31 unknown rail 1 true"},
		"fast, but suspect":  {met, of(pairs.Port, "a", warn, 20), "30 30 unknown rail 1 false"},
		"slow and suspect":   {missed, of(pairs.Port, "a", warn, 20), "30 31 warn rail 1 true"},
		"a failed port":      {missed, of(pairs.Port, "a", fail, 0.5, 0), "0.5 31 fail rail 0 true"},
		"a failed node":      {missed, of(pairs.Node, "a", fail, 29, 0, 1), "29 31 fail true"},
		"a faster failure":   {missed, of(pairs.Port, "a", fail, 30.5, 0), "30 31 fail rail 1 true"},
		"one without a rate": {missed, append(of(pairs.Port, "a", fail, 0), of(pairs.Port, "a", warn, 9)...), "30 31 fail rail 1 true"},
		"slow in its leaf":   {missed, of(pairs.Leaf, "a", fail, 20), "30 31 fail rail 1 true"},
		"fast in its leaf":   {met, of(pairs.Leaf, "a", fail, 20), "20 30 fail false"},
		"all are slow":       {pairs.Level{Below: true, Slow: 25, Absolute: 49}, of(pairs.All, "", fail, 40), "30 49 fail rail 1 false"},
		"both ways": {
			pairs.Level{Direction: pairs.Both, Slow: 0.4, Absolute: 0.3}, of(pairs.Port, "a", fail, 0.1), "0.5 0.4 pass rail 0 true"},
	} {
		in := Input{Table: table, Pairs: &pairs.Report{Levels: []pairs.Level{c.level}, Culprits: c.culprits}}
		t.Run(name, func(t *testing.T) {
			cell := in.nodeTable(reportFrom("a::pass")).Rows[0].Cells[0]
			expectValues(t, c.want, cell.Value, cell.Limit, cell.Verdict, cell.Part, cell.Relative)
		})
	}
	in := Input{Table: table, Pairs: &pairs.Report{Levels: []pairs.Level{met, {Direction: pairs.Both}}}}
	cells := in.nodeTable(reportFrom("a:pairs:unknown")).Rows[0].Cells
	expectValues(t, "unknown 30 0.5", cells[0].Verdict, cells[0].Value, cells[1].Value)
}

func TestClusterResultsShowTheWorstBlockAndTheHighestLimit(t *testing.T) {
	hosts := strings.Fields("a b c d e f")
	limit := func(maxNodes int, gbps float64) profile.Limit {
		return profile.Limit{Test: "all_reduce", Scope: record.GlobalScope, MaxNodes: maxNodes, AtLeast: gbps, Unit: "GB/s"}
	}
	in := Input{Nodes: hosts, Profile: &profile.Profile{Limits: []profile.Limit{limit(2, 100), limit(0, 50), limit(0, 52), limit(0, 51)}},
		Results: []record.Result{blockResult(hosts, 8, 1<<30, 300, 90, 200), blockResult(hosts, 8, 1<<30, 80)}}
	var got []string
	for _, r := range in.clusterResults() {
		got = append(got, fmt.Sprintf("%s:%.4g/%g:%s:%t", r.Part, r.Value, r.Limit, r.Verdict, r.Network))
	}
	expectValues(t, "[a, b, c, d, e, f:80/52:pass:true c, d:90/100:fail:true]", got)
}

func TestMeasuredValueHasTheLimitThatDecides(t *testing.T) {
	five := peerGroup{gbps: make([]float64, 5), median: 50, margin: 5}
	for gbps, want := range map[float64]string{39: "40 false", 41: "45 true", 46: "40 false"} {
		r := hostToDeviceResult("a", 0, gbps)
		m := deviceMeasured(&r, &profile.Limit{AtLeast: 40, Unit: "GB/s"}, five)
		expectValues(t, want, m.Limit, m.Relative)
	}
	four, noisy := peerGroup{gbps: five.gbps[:4], median: 50, margin: 5}, peerGroup{gbps: five.gbps, median: 50, margin: 20}
	expectValues(t, "0 0", four.measured("t", 41).Limit, noisy.measured("t", 41).Limit)
}
