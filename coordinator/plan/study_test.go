package plan

import (
	"errors"
	"fmt"
	"testing"

	"busbw/collectives/schedule"
	"busbw/collectives/sim"
	"busbw/reports/record"
)

// Extrapolating from fewer nodes matches the full simulation: a tree's time grows equally with each doubling, a
// chain's with each node.
func TestExtrapolationFromFewerNodes(t *testing.T) {
	if testing.Short() {
		t.Skip("full simulations take seconds")
	}
	m := mustRead(t, small+"leaf: {nodes: 2, oversubscription: 2, latency_us: 1}\n").Described()
	for _, nodes := range []int{200, 256} {
		every(func(op schedule.Op, algorithm string) {
			for _, bytes := range []int64{1 << 10, 1 << 20} {
				s, err := m.study(op, algorithm, RoundSize(op, bytes, 4*nodes), nodes)
				if err != nil {
					t.Fatal(err)
				}
				all, err := s.time(likelyCase, nil)
				if err != nil {
					t.Fatal(err)
				}
				if s.reduceNodes(4 * cheapSteps); s.extrapolation == 0 || op == schedule.Gather || op == schedule.Scatter {
					continue
				}
				if sched, err := schedule.New(op, algorithm, s.params(nodes)); err != nil || sched.Shape().Period > 0 {
					continue // periodic schedules are never reduced
				}
				some, err := s.time(likelyCase, nil)
				if err != nil {
					t.Fatal(err)
				}
				near(t, op.String()+" "+algorithm, some, all, 0.08)
				if _, err := s.timeWithin(0.999*some, likelyCase, nil); !errors.Is(err, sim.ErrSlower) {
					t.Errorf("%s %s takes longer than its limit: %v", op, algorithm, err)
				}
			}
		})
	}
}

// A ladder gives the time of the full simulation, where latency or bandwidth decides, on even and odd numbers of nodes.
func TestLadderMatchesFullSimulation(t *testing.T) {
	type layout struct {
		description string
		nodes       int
	}
	const leaves = "leaf: {nodes: 4, oversubscription: 2, latency_us: 1}\n"
	const racks = "nodes: 8\ngpus_per_node: 4\nnvlink: {domain: 32, gb_per_s: 900}\nnic: {gb_per_s: 50, rail_optimized: true}\n" +
		"leaf: {nodes: 16, oversubscription: 2, latency_us: 1}\n"
	layouts := []layout{{Example, 2048}, {small + leaves, 700}, {small, 1001}, {Example, 1251}, {racks, 1200}}
	if testing.Short() {
		layouts = layouts[:1]
	}
	compared := 0
	for _, c := range layouts {
		m := mustRead(t, c.description).Described()
		every(func(op schedule.Op, algorithm string) {
			for _, bytes := range []int64{1 << 10, 16 << 30} {
				s, err := m.study(op, algorithm, RoundSize(op, bytes, m.GPUs*c.nodes), c.nodes)
				if err != nil {
					t.Fatal(err)
				}
				if s.ladder == nil || testing.Short() && op != schedule.AllGather {
					continue
				}
				some, err := s.time(likelyCase, nil)
				s.ladder = nil
				all, fullErr := s.time(likelyCase, nil)
				if err := errors.Join(err, fullErr); err != nil {
					t.Fatal(err)
				}
				what := fmt.Sprintf("%s %s of %d B on %d nodes", op, algorithm, bytes, c.nodes)
				t.Logf("%s: %.4f", what, some/all)
				near(t, what, some, all, 0.08)
				compared++
			}
		})
	}
	if compared == 0 {
		t.Error("no case uses a ladder")
	}
}

// The native engine refuses more ranks than it can simulate in seconds. The model of NCCL has no such limit.
func TestTooManyRanksToSimulate(t *testing.T) {
	for _, c := range []struct {
		engine  string
		nodes   int
		refused bool
	}{{record.NativeEngine, 16_384, false}, {record.NativeEngine, 16_385, true}, {record.NCCLEngine, 131_072, false}} {
		q := Request{Cluster: mustRead(t, Example), Engine: c.engine, Ops: []schedule.Op{schedule.SendRecv},
			Algorithms: []string{record.BestAlgorithm}, Nodes: []int{c.nodes}, Sizes: []int64{1 << 20}}
		r, err := q.Run(t.Context())
		if errors.Is(err, ErrRequest) != c.refused || (r.Len() == 0) != c.refused {
			t.Errorf("%s on %d nodes: %d predictions, %v", c.engine, c.nodes, r.Len(), err)
		}
	}
}

// At any scale, every operation gets a prediction and no algorithm that could win is skipped.
func TestEveryOperationAtScale(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates 10 000 GPUs: not in -short")
	}
	m := mustRead(t, Example).Described()
	last := map[schedule.Op]float64{}
	for _, nodes := range []int{64, 1250} {
		for _, op := range schedule.Ops() {
			p, skipped, err := m.Fastest(op, RoundSize(op, 64<<20, 8*nodes), nodes)
			if err != nil || skipped != nil {
				t.Fatalf("%s on %d nodes: %v, left out: %v", op, nodes, err, skipped)
			}
			// The order of many messages on an uplink can cost 10 %.
			if p.Seconds < 0.88*last[op] {
				t.Errorf("%s takes %.4g s on %d nodes and more on fewer: %.4g s", op, p.Seconds, nodes, last[op])
			}
			last[op] = p.Seconds
		}
	}
}

func BenchmarkFastest10000(b *testing.B) { benchmarkFastest(b, 1250) }

func BenchmarkFastest100000(b *testing.B) { benchmarkFastest(b, 12500) }

// benchmarkFastest predicts the example cluster at a number of nodes.
func benchmarkFastest(b *testing.B, nodes int) {
	m := mustRead(b, Example).Described()
	for _, op := range schedule.Ops() {
		b.Run(op.String(), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, _, err := m.Fastest(op, RoundSize(op, 1<<30, 8*nodes), nodes); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
