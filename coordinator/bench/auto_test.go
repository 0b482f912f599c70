package bench

import (
	"context"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/ncclenv"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/record"
)

// hgx returns 16 nodes with 8 GPUs and a 400G NIC per GPU.
func hgx() schedule.Layout {
	return schedule.Layout{Nodes: 16, PerNode: 8, Intra: schedule.Uniform(2e-6, 360), Cross: schedule.Uniform(6e-6, 45)}
}

// For large sizes, auto picks an algorithm that uses all NICs, for every operation.
func TestAutoUsesEveryNIC(t *testing.T) {
	l := hgx()
	for _, op := range []schedule.Op{schedule.AllReduce, schedule.AllGather, schedule.ReduceScatter,
		schedule.Broadcast, schedule.Reduce, schedule.AllToAll} {
		for _, bytes := range []int64{64 << 20, 1 << 30, 16 << 30} {
			c := chooseByModel(l, op, 1, bytes, 512<<10, schedule.Algorithms(op), "")
			if !(schedule.Layout{Nodes: l.Nodes, PerNode: l.PerNode}).IsRailLocal(op, c.algorithm) || c.runnerUp == nil {
				t.Errorf("%s of %d B: %s, then %+v", op, bytes, c.algorithm, c.runnerUp)
			}
		}
	}
	if c := chooseByModel(l, schedule.AllReduce, 1, 8, 512<<10, schedule.Algorithms(schedule.AllReduce),
		""); c.algorithm == "ring" || c.algorithm == "hierarchical" {
		t.Errorf("8 B go by %s", c.algorithm)
	}
}

// NCCL_CROSS_NIC=0 leaves only rail-aligned algorithms, and the error explains if there is none.
func TestCrossNICIsKept(t *testing.T) {
	req := func(op schedule.Op, cross string, algorithms ...string) *Request {
		return &Request{Ops: []schedule.Op{op}, Algorithms: algorithms, Scopes: []string{"global"},
			Sizes: []int64{1 << 20}, InPlace: []bool{false},
			Settings: map[string]string{"NCCL_CROSS_NIC": cross, "NCCL_MIN_CTAS": "1", "NCCL_BUFFSIZE": "4194304"}}
	}
	cases, _, err := req(schedule.AllReduce, "0", "auto").Cases(nodes(2, 2, 2))
	if err != nil || !slices.Equal(cases[0].candidates, []string{"tree", "doubling", "hierarchical", "hier-halving"}) {
		t.Errorf("%v, %v", cases, err)
	}
	if _, _, err = req(schedule.Gather, "0", "auto").Cases(nodes(2, 2)); err == nil ||
		!strings.Contains(err.Error(), "gather needs traffic between rails, but NCCL_CROSS_NIC is 0") {
		t.Error(err)
	}
	if cases, _, err = req(schedule.AllGather, "0", "ring").Cases(nodes(2, 2)); err != nil || len(cases[0].params.Rails) != 2 {
		t.Errorf("rings through an even number of nodes stay on their rails: %v, %v", cases, err)
	}
	if _, _, err = req(schedule.AllGather, "0", "ring").Cases(nodes(2, 2, 2)); err == nil ||
		!strings.Contains(err.Error(), "use hierarchical or hier-halving") {
		t.Error(err)
	}
	for _, cross := range []string{"", "1", "2"} {
		if _, _, err = req(schedule.Gather, cross, "auto").Cases(nodes(2, 2)); err != nil {
			t.Errorf("NCCL_CROSS_NIC=%s: %v", cross, err)
		}
	}
	if _, _, err = req(schedule.Gather, "0", "auto").Cases(nodes(1, 1)); err != nil {
		t.Errorf("one rank a node crosses nothing: %v", err)
	}
}

// A resumed run keeps auto's earlier choice, and does not repeat a stored case even if auto would now choose
// differently.
func TestResumedRunsKeepTheirChoices(t *testing.T) {
	r := &Request{Ops: []schedule.Op{schedule.AllReduce}, Algorithms: []string{"auto"},
		Scopes: []string{"global"}, Sizes: []int64{1 << 20}, InPlace: []bool{false},
		Settings: map[string]string{"NCCL_MIN_CTAS": "1", "NCCL_BUFFSIZE": "4194304"}}
	ns := nodes(2, 2)
	cases, _, err := r.Cases(ns)
	if err != nil {
		t.Fatal(err)
	}
	s := &Bench{Nodes: ns, req: r}
	kept := s.NewResult(cases[0])
	kept.Algorithm = "doubling"
	s.Calibration.Restore([]record.Result{kept})
	c, err := s.resolveAuto(context.Background(), cases[0])
	if err != nil || c.algo != "doubling" {
		t.Errorf("%s, %v", c.algo, err)
	}
	if launch.ResultKey(kept) != launch.ResultKey(s.NewResult(cases[0])) {
		t.Error("the case would be measured again")
	}
}

// Two ranks use oneshot up to a larger size over TCP and on GPUs than over RDMA, if NCCL_ALGO allows it.
func TestTwoRanksByLink(t *testing.T) {
	for _, x := range []struct {
		s             Bench
		bytes         int64
		allowed, want string
	}{
		{Bench{}, 1 << 20, "", "oneshot"}, {Bench{}, 4 << 20, "", "ring"}, {Bench{}, 1 << 20, "Ring", "ring"},
		{Bench{verbs: &record.Verbs{}}, 1 << 20, "", "ring"},
		{Bench{gpu: true}, 8 << 20, "", "oneshot"}, {Bench{gpu: true}, 16 << 20, "", "ring"},
	} {
		x.s.Nodes, x.s.req = nodes(1, 1),
			&Request{Ops: []schedule.Op{schedule.AllReduce}, Algorithms: []string{"auto"}, Scopes: []string{"cross"},
				Sizes: []int64{x.bytes}, InPlace: []bool{false},
				Settings: map[string]string{"NCCL_ALGO": x.allowed, "NCCL_MIN_CTAS": "1", "NCCL_BUFFSIZE": "4194304"}}
		cases, _, err := x.s.req.Cases(x.s.Nodes)
		if err != nil {
			t.Fatal(err)
		}
		if c, err := x.s.resolveAuto(t.Context(), cases[0]); err != nil || c.algo != x.want {
			t.Errorf("%d B, NCCL_ALGO=%s, queue pairs %t, GPUs %t: %s, want %s (%v)",
				x.bytes, x.allowed, x.s.verbs != nil, x.s.gpu, c.algo, x.want, err)
		}
	}
}

// A choice for 2000 nodes should take microseconds.
func BenchmarkChoose(b *testing.B) {
	l := hgx()
	l.Nodes = 2000
	names := schedule.Algorithms(schedule.AllReduce)
	for b.Loop() {
		chooseByModel(l, schedule.AllReduce, 1, 1<<30, 512<<10, names, "")
	}
}

// On isolated rails only rail-aligned algorithms are used. Operations without one are refused before anything is
// measured.
func TestIsolatedRails(t *testing.T) {
	node := func(networks ...string) (r launch.OpenReply) {
		for i, n := range networks {
			r.RDMA.Rails = append(r.RDMA.Rails, launch.Rail{Name: "mlx5_" + string(rune('0'+i)) + ":1", Network: n})
		}
		return r
	}
	for _, meet := range [][]launch.OpenReply{
		{node("", ""), node("", "")}, {node("a", "b"), node("", "")}, {node("a", "a"), node("a", "a")},
		{node("a", "b"), node("b", "a")}, {node("a", "b"), node("a")},
	} {
		if err := isolatedRails(meet); err != nil {
			t.Errorf("%+v: %v", meet, err)
		}
	}
	s := &Bench{railsIsolated: isolatedRails([]launch.OpenReply{node("10.0.0.0/24", "10.0.1.0/24"), node("10.0.0.0/24", "10.0.1.0/24")})}
	s.req = &Request{Algorithms: []string{"auto"}, Scopes: []string{"intra", "cross", "global"}, Sizes: []int64{1 << 20},
		InPlace: []bool{false}, Settings: map[string]string{"NCCL_MIN_CTAS": "1", "NCCL_BUFFSIZE": "4194304"}}
	for op, want := range map[schedule.Op]string{schedule.AllToAll: "",
		schedule.Scatter: "the networks of mlx5_0:1 (10.0.0.0/24) and mlx5_1:1 (10.0.1.0/24) are not connected"} {
		s.req.Ops = []schedule.Op{op}
		cases, _, err := s.req.Cases(nodes(2, 2))
		if err != nil {
			t.Fatal(err)
		}
		cases, err = s.FitToRails(cases)
		switch {
		case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%s: %v", op, err)
		case want == "" && (err != nil || cases[len(cases)-1].algo != "hierarchical"):
			t.Errorf("%s: %+v, %v", op, cases, err)
		}
	}
}

// resolveOnGPUs returns an all_reduce of 64 MiB on one node with 4 GPUs, as it would run, and its record.
func resolveOnGPUs(t *testing.T, algorithm string, islands []int, stored []record.Result, env ...string) (Case, record.Result) {
	t.Helper()
	values, _, err := settings.Parse(env)
	if err != nil {
		t.Fatal(err)
	}
	nodes := []launch.Node{{Host: "a", Ranks: 4}}
	req := &Request{Ops: []schedule.Op{schedule.AllReduce}, Algorithms: []string{algorithm}, Scopes: []string{record.IntraScope},
		Sizes: []int64{64 << 20}, Dtype: reduce.Float, InPlace: []bool{false}, Settings: values}
	if stored != nil {
		if err := req.CheckSameSetup(stored, nodes); err != nil {
			t.Fatal(err)
		}
	}
	cases, _, err := req.Cases(nodes)
	if err != nil {
		t.Fatal(err)
	}
	s := &Bench{Nodes: nodes, req: req, gpu: true, islands: [][]int{islands}}
	c, err := s.resolveAuto(t.Context(), cases[0])
	if err != nil {
		t.Fatal(err)
	}
	return c, s.NewResult(c)
}

// GPUs get pieces of 4 MiB, unless NCCL_BUFFSIZE is set or a resumed run had another size.
func TestPiecesOnGPUs(t *testing.T) {
	old := []record.Result{{Engine: record.NativeEngine, Hosts: []string{"a"}, Ranks: 4, Groups: 1,
		Config: map[string]string{ncclenv.BuffSizeName: "4194304"}}}
	for _, c := range []struct {
		name     string
		stored   []record.Result
		env      []string
		pieces   int
		buffSize string
	}{
		{"default", nil, nil, 4, "33554432"},
		{"set to NCCL's default", nil, []string{"NCCL_BUFFSIZE=4194304"}, 32, "4194304"},
		{"resumed", old, nil, 32, "4194304"},
	} {
		got, record := resolveOnGPUs(t, "ring", make([]int, 4), c.stored, c.env...)
		if got.pieces != c.pieces || record.Config[ncclenv.BuffSizeName] != c.buffSize {
			t.Errorf("%s: %d pieces, NCCL_BUFFSIZE=%s", c.name, got.pieces, record.Config[ncclenv.BuffSizeName])
		}
	}
}

func TestAutoKnowsIslands(t *testing.T) {
	for want, islands := range map[string][]int{"direct": {0, 0, 0, 0}, "ring": {0, 0, 1, 1}} {
		if got, _ := resolveOnGPUs(t, record.AutoAlgorithm, islands, nil); got.algo != want {
			t.Errorf("islands %v: %s, expected %s", islands, got.algo, want)
		}
	}
}
