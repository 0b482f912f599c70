package accept

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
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
		if in.Pairs, err = pairs.Judge(in.Table, pairs.Limits{}); err != nil {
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
