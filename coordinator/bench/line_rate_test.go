package bench

import (
	"math"
	"slices"
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const edrPayload = 12.5 * 4096 / 4122 // GB/s

func inSlot(name string, gbps float64) launch.Rail {
	r := rail(name, "InfiniBand", 4096, 12.5)
	r.Wiring = record.Wiring{Card: "0000:01:00", SlotGBps: gbps}
	return r
}

func TestLineRateOfACollective(t *testing.T) {
	narrow, wide := []launch.Rail{inSlot("a:1", 7)}, []launch.Rail{inSlot("a:1", 28), inSlot("b:1", 28)}
	for name, c := range map[string]struct {
		ports       launch.RDMA
		nccl        bool
		line, limit float64
	}{
		"a narrow slot":           {launch.RDMA{Rails: narrow}, false, 3.5, edrPayload / 2},
		"a narrow slot on NCCL":   {launch.RDMA{Rails: narrow, Ports: narrow}, true, 3.5, edrPayload / 2},
		"a wide slot":             {launch.RDMA{Rails: wide}, false, edrPayload, edrPayload},
		"a storage port":          {launch.RDMA{Rails: wide[:1], Ports: wide, HasNearest: true}, true, edrPayload / 2, edrPayload},
		"a port that is as close": {launch.RDMA{Rails: wide[:1], Ports: wide}, true, edrPayload, edrPayload},
	} {
		b := newTestBench(2, 2)
		b.verbs, b.machine.Shared, b.req.Engines = &record.Verbs{}, 1, []string{record.NativeEngine, record.NCCLEngine}
		nodes := []launch.OpenReply{{RDMA: launch.RDMA{Rails: wide, Ports: wide}}, {RDMA: c.ports}}
		b.setWireLimit(nodes, nil)
		b.setNCCLWireLimit(nodes)
		r := record.Result{Op: "all_reduce", Scope: record.CrossScope, Ranks: 2, Nodes: 2, Groups: 2}
		r.Limit = b.limitOf(Case{op: schedule.AllReduce, nccl: c.nccl, groups: [][]int{{0, 2}, {1, 3}},
			params: schedule.Params{Nodes: []int{0, 1}}})
		if math.Abs(r.Ceiling().GBps-c.line) > 1e-9 || math.Abs(r.Limit.GBps-c.limit) > 1e-9 {
			t.Errorf("%s: ceiling %g and limit %g GB/s, expected %g and %g", name, r.Ceiling().GBps, r.Limit.GBps, c.line, c.limit)
		}
	}
}

// Two ports that fill their slot are not slow, but at half of that they are.
func TestLineRateOfPairs(t *testing.T) {
	card := []launch.Rail{inSlot("a:1", 14), inSlot("b:1", 14)}
	if alone := linkLimit(card[0], card[0], card[:1], card[:1]); alone.Line.GBps != 0 {
		t.Errorf("one port alone: %+v", alone.Line)
	}
	for gbps, isSlow := range map[float64]bool{6.8: false, 3.5: true} {
		r := record.Result{Op: "broadcast", Scope: record.PairScope, Link: record.LinkVerbs, Root: new(0), Ranks: 2, Nodes: 2, Groups: 1,
			Hosts: []string{"a", "b"}, Pairs: []record.Pair{{A: 0, B: 1}}, Bytes: 1e9, Seconds: []float64{1 / gbps},
			RankP50: []float64{1 / gbps, 1 / gbps}, Limit: linkLimit(card[0], card[0], card[:1], card)}
		table, _, err := pairs.FromResults([]record.Result{r})
		if err != nil {
			t.Fatal(err)
		}
		report, err := pairs.Judge(table, pairs.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		warns := slices.ContainsFunc(report.Fabric, func(f record.Finding) bool { return f.ID == findingid.LineRate })
		if r.Ceiling().GBps != 7 || warns != isSlow {
			t.Errorf("%g GB/s: ceiling %+v, findings %+v", gbps, r.Ceiling(), report.Fabric)
		}
	}
}

func TestSendRecvHasThePortOfOneRank(t *testing.T) {
	first, second := inSlot("a:1", 28), inSlot("b:1", 28)
	for name, rails := range map[string][]launch.Rail{"own ports": {first, second}, "a shared port": {first, first}} {
		b := newTestBench(2, 2)
		b.verbs, b.machine.Shared, b.req.Engines = &record.Verbs{}, 1, []string{record.NativeEngine, record.NCCLEngine}
		nodes := slices.Repeat([]launch.OpenReply{{RDMA: launch.RDMA{Rails: rails, Ports: rails}}}, 2)
		b.setWireLimit(nodes, nil)
		b.setNCCLWireLimit(nodes)
		for _, nccl := range []bool{false, true} {
			r := record.Result{Op: "sendrecv", Scope: record.GlobalScope, Ranks: 4, Nodes: 2, Groups: 1}
			r.Limit = b.limitOf(Case{op: schedule.SendRecv, nccl: nccl, groups: [][]int{{0, 1, 2, 3}},
				params: schedule.Params{Nodes: []int{0, 0, 1, 1}}})
			if got := r.Ceiling(); math.Abs(got.GBps-edrPayload) > 1e-9 || !got.Line.OneRank {
				t.Errorf("%s, NCCL %t: %g GB/s, expected %g for one rank", name, nccl, got.GBps, edrPayload)
			}
		}
	}
}
