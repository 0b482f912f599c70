package bench

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/record/workload"
)

func nodesWithRanks(ranks ...int) (nodes []launch.Node) {
	for i, n := range ranks {
		nodes = append(nodes, launch.Node{Host: fmt.Sprint("gpu", i), Ranks: n})
	}
	return nodes
}

func TestGroupsOfOneShapeRunSideBySide(t *testing.T) {
	four := []int{8, 8, 8, 8}
	for _, c := range []struct {
		cluster     []int
		ranks, span int
		want        string // scope, the number of groups, the second group or the only one, and the idle ranks
	}{
		{four, 8, 1, "intra 4 [8 9 10 11 12 13 14 15] 0"},
		{four, 4, 1, "global 8 [4 5 6 7] 0"},
		{four, 2, 1, "global 16 [2 3] 0"},
		{four, 4, 4, "cross 8 [1 9 17 25] 0"},
		{four, 8, 4, "global 4 [1 5 9 13 17 21 25 29] 0"},
		{four, 2, 2, "global 16 [1 9] 0"},
		{four, 3, 3, "global 8 [1 9 17] 8"},
		{four, 3, 1, "global 8 [3 4 5] 8"},
		{[]int{2, 2, 2}, 4, 2, "global 1 [0 1 2 3] 2"},
		{[]int{2, 2}, 3, 2, "global 1 [0 1 2] 1"},
		{[]int{2, 2}, 4, 0, "global 1 [0 1 2 3] 0"},
		{[]int{3, 1}, 4, 2, "global 1 [0 1 2 3] 0"},
		{[]int{2, 1, 2}, 4, 2, "global 1 [0 1 3 4] 1"},
	} {
		g, err := groupingOfShape(c.ranks, c.span, nodesWithRanks(c.cluster...))
		if err != nil {
			t.Errorf("%+v: %v", c, err)
			continue
		}
		idle := 0
		if g.split != nil {
			idle = g.split.Idle
		}
		if got := fmt.Sprint(g.scope, " ", len(g.groups), g.groups[min(1, len(g.groups)-1)], idle); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func workloadRequest(tests ...workload.Test) *Request {
	r := &Request{Engines: []string{record.NCCLEngine}, Algorithms: []string{record.AutoAlgorithm}, InPlace: []bool{false}, Aggregate: 1}
	for i := range tests {
		tests[i].Logged = record.Logged{Calls: 7, MinBytes: 1, MaxBytes: 1 << 40}
	}
	r.SetWorkload(tests)
	return r
}

// A tuner rule matches exact counts, so a group has the logged shape and size, or the job is refused.
func TestWorkloadHasItsExactShapesAndSizes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		count, gpus, span := 1+r.IntN(7), 1<<r.IntN(4), 1+r.IntN(6)
		ranks := max(2, span+r.IntN(7*span))
		nodes := nodesWithRanks(slices.Repeat([]int{gpus}, count)...)
		test := workload.Test{Op: "all_gather", Dtype: "int64", Bytes: int64(8 * ranks * (1 + r.IntN(999))), Ranks: ranks, Nodes: span}
		req := workloadRequest(test)
		cases, _, err := req.Cases(nodes)
		if fits := span <= count && ranks <= span*gpus; !fits {
			if err == nil || !strings.Contains(err.Error(), fmt.Sprint("need ", span, " node")) {
				t.Fatalf("%+v on %d × %d: %v", test, count, gpus, err)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%+v on %d × %d: %v", test, count, gpus, err)
		}
		for _, group := range cases[0].groups {
			if len(group) != ranks || len(slices.Compact(nodesOf(group, nodes))) != span {
				t.Fatalf("%+v on %d × %d has the group %v", test, count, gpus, group)
			}
		}
		_, overlap := launch.GroupsOf(launch.CaseBody{Groups: cases[0].groups}, nodes)
		got := req.Preview(nodes, true)[0]
		if err := got.Check(); err != nil || overlap != nil || got.Bytes != test.Bytes || got.NodesPerGroup() != span ||
			got.LaunchedRanks() != count*gpus || got.Logged.Calls != 7 {
			t.Fatalf("%+v on %d × %d: %+v (%v, %v)", test, count, gpus, got, err, overlap)
		}
	}
}

func TestWorkloadSkipsWhatTheGPUsCannotRun(t *testing.T) {
	test := func(dtype string, bytes int64) workload.Test {
		return workload.Test{Op: "all_reduce", Dtype: dtype, Bytes: bytes, Ranks: 2, Nodes: 1}
	}
	req := workloadRequest(test("float", 500), test("float", 504), test("f8e4m3", 9))
	for _, c := range []struct {
		room        int64
		noFP8, want string
	}{{0, "", "[500 504 9] 0"}, {1000, "", "[500 9] 1"}, {1000, "old", "[500] 2"}, {999, "old", "[] 3"}} {
		req.Room, req.NoFP8 = c.room, c.noFP8
		cases, notes, err := req.Cases(nodesWithRanks(2))
		var sizes []int64
		for _, c := range cases {
			sizes = append(sizes, c.size())
		}
		if got := fmt.Sprint(sizes, len(notes)); got != c.want || (err != nil) != (sizes == nil) || !req.MayOmitFP8() {
			t.Errorf("%+v: %s, %v", c, got, err)
		}
	}
}

func TestWorkloadRefusesWhatItCannotKnow(t *testing.T) {
	for name, test := range map[string]workload.Test{
		"unknown nodes":  {Op: "all_reduce", Dtype: "float", Bytes: 4, Ranks: 2},
		"no ranks":       {Op: "all_gather", Dtype: "float", Bytes: 4, Nodes: 1},
		"half a value":   {Op: "all_reduce", Dtype: "float", Bytes: 6, Ranks: 2, Nodes: 1},
		"unequal blocks": {Op: "all_gather", Dtype: "float", Bytes: 12, Ranks: 2, Nodes: 1},
		"a send":         {Op: workload.Send, Dtype: "float", Bytes: 4, Ranks: 2, Nodes: 1},
	} {
		if cases, _, err := workloadRequest(test).Cases(nodesWithRanks(2, 2)); err == nil {
			t.Errorf("%s: %v", name, cases)
		}
	}
}
