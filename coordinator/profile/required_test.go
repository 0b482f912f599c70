package profile

import (
	"reflect"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

func TestNodesOnWhichALimitIsMeasured(t *testing.T) {
	for _, c := range []struct {
		rule    string
		limit   Limit
		nodes   int
		domains []int
		want    string
	}{
		{"in each node", Limit{Scope: "intra", Nodes: 3}, 3, nil, "1"},
		{"in too few nodes", Limit{Scope: "intra", Nodes: 3}, 2, nil, "0"},
		{"one node is not a set", Limit{}, 1, nil, "0"},
		{"fewer than a block", Limit{MaxNodes: 4}, 2, nil, "2"},
		{"more than a block", Limit{MaxNodes: 4}, 7, []int{3, 2, 2}, "4"},
		{"the largest domain", Limit{Domain: InsideDomain, Nodes: 4}, 7, []int{3, 4}, "4"},
		{"a block in a domain", Limit{Domain: InsideDomain, MaxNodes: 2}, 7, []int{3, 4}, "2"},
		{"too small domains", Limit{Domain: InsideDomain, Nodes: 5}, 7, []int{3, 4}, "0"},
		{"unknown domains are one", Limit{Domain: InsideDomain}, 7, nil, "7"},
		{"nothing is between one domain", Limit{Domain: BetweenDomains}, 7, []int{7}, "0"},
		{"a block that fits into a domain", Limit{Domain: BetweenDomains, MaxNodes: 4}, 7, []int{3, 4}, "0"},
		{"a block that does not", Limit{Domain: BetweenDomains, MaxNodes: 5}, 7, []int{3, 4}, "5"},
	} {
		expectThat(t, c.rule, c.want, c.limit.blockNodes(c.nodes, c.domains))
	}
	p := &Profile{GPUs: &GPUs{DomainNodes: 18}}
	expectThat(t, "several racks with 14 of 18 trays", "true false false",
		p.areFullDomains([]int{18, 14}), p.areFullDomains([]int{18, 13}), p.areFullDomains([]int{18}))
}

func TestConditionsOfRequiredCollectives(t *testing.T) {
	p := &Profile{Limits: []Limit{{Test: PairTest}, {Test: "gather", Scope: "global", Nodes: 4},
		{Test: "reduce", Scope: "global", Bytes: 3, MaxBytes: 23, Mean: true}, {Test: "reduce", Scope: "cross", MaxBytes: 9},
		{Test: "alltoall", Scope: "global", Bytes: 2, MaxBytes: 9}, {Test: "reduce", Scope: "global", Bytes: 6},
		{Test: "reduce", Scope: "global", MaxNodes: 2, Engine: "nccl", Memory: "device", Domain: InsideDomain}}}
	want := []Collective{
		{Op: schedule.Reduce, Scope: "global", Engine: "nccl", InGPU: true, Nodes: 2, Domain: InsideDomain, Sizes: []int64{0}},
		{Op: schedule.Reduce, Scope: "global", Nodes: 3, Sizes: []int64{3, 6, 12}},
		{Op: schedule.Reduce, Scope: "cross", Nodes: 3, Sizes: []int64{9}},
		{Op: schedule.AllToAll, Scope: "global", Nodes: 3, Sizes: []int64{2}},
	}
	if got := p.Collectives(3, nil); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
	expectThat(t, "no profile", "[] false", (*Profile)(nil).Collectives(3, nil), (*Profile)(nil).PairsInHostMemory())
}

func TestFirstRegisteredGPUNamesTheDomain(t *testing.T) {
	node := record.Topology{Node: "a"}
	for clique := range 5 {
		node.GPUs = append(node.GPUs, trayInClique("", clique).GPUs...)
	}
	node.GPUs[0].Fabric.State, node.GPUs[1].Fabric.CliqueID, node.GPUs[2].Fabric.ClusterUUID = "", nil, "00-00"
	expectThat(t, "ready, with a clique and a UUID", "map[a:0a.3 b:0a.7]",
		Domains([]record.Topology{node, {Node: "x"}, trayInClique("b", 7)}))
}

func TestPairsRunInHostMemoryIfAllTheirLimitsDo(t *testing.T) {
	inHost := func(limits ...Limit) bool { return (&Profile{Limits: limits}).PairsInHostMemory() }
	one, both := Limit{Test: PairTest, Memory: "host"}, Limit{Test: BothWaysTest, Memory: "host"}
	expectThat(t, "either direction", "true true", inHost(Limit{Test: LatencyTest}, one), inHost(both))
	expectThat(t, "one is for any memory", "false", inHost(one, Limit{Test: BothWaysTest}, both))
	expectThat(t, "no limit for pairs", "false", inHost(Limit{Test: LoopbackTest, Memory: "host"}))
}

func TestKnownSizesOfBlocks(t *testing.T) {
	for _, c := range []struct {
		limit       Limit
		domains     []int
		nodes, want int
	}{
		{Limit{Nodes: 4}, nil, 3, 0}, {Limit{Nodes: 4}, nil, 4, 4}, {Limit{}, nil, 1, 0}, {Limit{}, nil, 2, 2},
		{Limit{MaxNodes: 4}, nil, 9, 4}, {Limit{Scope: record.IntraScope}, nil, 9, 1},
		{Limit{Domain: InsideDomain}, []int{3, 6}, 9, 6}, {Limit{Domain: InsideDomain, Nodes: 7}, []int{3, 6}, 9, 0},
		{Limit{Domain: BetweenDomains}, []int{9}, 9, 0}, {Limit{Domain: BetweenDomains}, []int{3, 6}, 9, 9},
		{Limit{Domain: BetweenDomains, MaxNodes: 6}, []int{3, 6}, 9, 0}, {Limit{Domain: BetweenDomains, MaxNodes: 7}, []int{3, 6}, 9, 7},
	} {
		if got := c.limit.blockNodes(c.nodes, c.domains); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

// Limits share a measurement only if all their conditions are equal. Small blocks come first.
func TestKnownRequiredCollectives(t *testing.T) {
	p := &Profile{GPUs: &GPUs{DomainNodes: 4}}
	for _, l := range []Limit{{Bytes: 8}, {Bytes: 2, MaxBytes: 8, Mean: true}, {Bytes: 1, MeasureAt: 3, Memory: inDevice},
		{Bytes: 5, Engine: record.NCCLEngine}, {Bytes: 6, Domain: BetweenDomains}, {Bytes: 7, MaxNodes: 2}, {Engine: record.RCCLEngine}} {
		l.Test, l.Scope = "all_reduce", record.GlobalScope
		p.Limits = append(p.Limits, l)
	}
	required := func(domains ...int) (all []any) {
		for _, c := range p.Collectives(6, domains) {
			all = append(all, c.Nodes, c.Sizes)
		}
		return all
	}
	expectValues(t, "2 [7] 6 [2 4 8] 6 [3] 6 [5] 6 [6]", required(3, 3)...)
	expectValues(t, "2 [7] 6 [2 4 8] 6 [3] 6 [5]", required(4, 2)...)
}
