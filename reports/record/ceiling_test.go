package record_test

import (
	"math"
	"slices"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

// onPortsOf400 returns a result of NCCL on nodes with eight GPUs and 400 GB/s, with the limit that a run stores.
func onPortsOf400(op schedule.Op, algorithm string, nodes int, busbw float64) record.Result {
	factor, _ := op.BusFactor(8 * nodes)
	traffic := record.Traffic{Op: op, Ranks: 8 * nodes, Nodes: nodes}
	bound := 400 * factor / max(traffic.MinBytes()/float64(nodes), traffic.RootBytes())
	return record.Result{Op: op.String(), Engine: record.NCCLEngine, Algorithm: algorithm, Scope: record.GlobalScope,
		Ranks: 8 * nodes, Nodes: nodes, Groups: 1, Bytes: 1e9, Seconds: []float64{factor / busbw},
		Limit: &record.Limit{Name: record.LineRateLimit, GBps: bound, Rate: 400, Each: "node"}}
}

func TestCeilingOfAlgorithms(t *testing.T) {
	for _, c := range []struct {
		op             schedule.Op
		algorithm      string
		nodes          int
		busbw, ceiling float64
		isExplained    bool
	}{
		{schedule.AllReduce, "", 4, 366, 400, false},
		{schedule.AllReduce, "", 2, 470, 400, true},
		{schedule.AllReduce, "", 16, 480, 400, true},  // SHARP
		{schedule.AllReduce, "", 2, 1500, 400, false}, // impossible
		{schedule.AllReduce, "ring/tree", 2, 366, 400, false},
		{schedule.AllReduce, "nvlstree", 2, 470, 750, true},
		{schedule.AllReduce, "tree", 4, 300, 387.5, false},
		{schedule.AllReduce, "collnetdirect", 4, 480, 775, true},
		{schedule.AllGather, "ring", 2, 366, 400, false},
		{schedule.Broadcast, "", 4, 366, 400, false},
		{schedule.AllToAll, "", 2, 80, 93.75, false},
	} {
		for _, storedRate := range []float64{400, 0} { // older releases stored none
			r := onPortsOf400(c.op, c.algorithm, c.nodes, c.busbw)
			r.Limit.Rate = storedRate
			m := record.MergeLaunches([]record.Result{r})
			share, _ := m.Utilization()
			if math.Abs(share-c.busbw/c.ceiling) > 1e-9 || math.Abs(m.LineRate().GBps-400) > 1e-9 || (m.WhyAboveRing() != "") != c.isExplained {
				t.Errorf("%+v: %g of %+v, %q", c, share, m.Ceiling(), m.WhyAboveRing())
			}
			if m.ExceedsRatedLimit() != (c.busbw == 1500) {
				t.Errorf("%+v: impossible is %t", c, m.ExceedsRatedLimit())
			}
		}
	}
}

// On two nodes, a ring fills the ports first, and a tree NVLink.
func TestCeilingIsOfTheNarrowestLink(t *testing.T) {
	for algorithm, want := range map[string]float64{"ring": 400, "tree": 500} {
		r := onPortsOf400(schedule.AllReduce, algorithm, 2, 390)
		r.Limit = &record.Limit{Name: record.NVLinkLimit, GBps: 500, Rate: 450, Line: record.LineRate{GBps: 400}}
		if got := r.Ceiling().GBps; got != want {
			t.Errorf("%s: %g GB/s, expected %g", algorithm, got, want)
		}
	}
}

// busiestNode returns the most that a node of eight ranks sends to others, in units of the size.
func busiestNode(s schedule.Schedule) float64 {
	shape := s.Shape()
	sent := make([]float64, shape.Ranks/8)
	for rank := range shape.Ranks {
		for i := range s.Len(rank) {
			if step := s.Step(rank, i); step.Kind == schedule.Send && int(step.Peer)/8 != rank/8 {
				sent[rank/8]++
			}
		}
	}
	return slices.Max(sent) / float64(shape.Blocks*shape.Pieces)
}

func TestCeilingFollowsTheSchedules(t *testing.T) {
	for _, op := range []schedule.Op{schedule.AllReduce, schedule.AllGather, schedule.ReduceScatter} {
		for _, algorithm := range schedule.Algorithms(op) {
			for nodes := 2; nodes <= 7 && !schedule.HasTrait(op, algorithm, schedule.IgnoresNodes); nodes++ {
				p := schedule.Params{Ranks: 8 * nodes, Pieces: 8, Rails: []int{0, 1, 2, 3, 4, 5, 6, 7}}
				for rank := range p.Ranks {
					p.Nodes = append(p.Nodes, rank/8)
				}
				s, err := schedule.New(op, algorithm, p)
				if err != nil {
					t.Fatal(err)
				}
				r := onPortsOf400(op, algorithm, nodes, 1)
				r.Engine = record.NativeEngine
				factor, _ := op.BusFactor(p.Ranks)
				if got, want := r.Ceiling().GBps, 400*factor/busiestNode(s); math.Abs(got-want) > 1e-6 {
					t.Errorf("%s %s on %d nodes: %g GB/s, expected %g", op, algorithm, nodes, got, want)
				}
			}
		}
	}
}
