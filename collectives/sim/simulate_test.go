package sim

import (
	"math"
	"math/bits"
	"testing"

	"busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
)

// The simulation matches the closed forms from the literature on a uniform fabric. c is the transfer time of a
// chunk, and s that of the whole buffer.
func TestSimulateEqualsClosedForms(t *testing.T) {
	const a = 3e-6
	f := schedule.Fabric{Intra: schedule.Uniform(a, 10)}
	for _, n := range []int{2, 4, 5, 7, 8, 13, 16, 31, 64} {
		bytes := int64(n) * 64 * 1000
		s := float64(bytes) / 10e9 // seconds
		c, m := s/float64(n), float64(n-1)
		log := float64(bits.Len(uint(n - 1)))
		power := n&(n-1) == 0
		for _, x := range []struct {
			op     schedule.Op
			name   string
			pieces int
			want   float64
			when   bool
		}{
			{schedule.AllReduce, "ring", 1, 2 * m * (a + c), true},
			{schedule.AllGather, "ring", 1, m * (a + c), true},
			{schedule.ReduceScatter, "ring", 1, m * (a + c), true},
			{schedule.AllReduce, "halving", 1, 2*log*a + 2*m*c, true},
			{schedule.AllGather, "halving", 1, log*a + m*c, true},
			{schedule.ReduceScatter, "halving", 1, log*a + m*c, true},
			{schedule.AllReduce, "doubling", 1, log * (a + s), power},
			{schedule.AllReduce, "oneshot", 1, a + m*s, true},
			{schedule.AllReduce, "direct", 1, 2*a + 2*m*c, true},
			{schedule.AllGather, "direct", 1, a + m*c, true},
			{schedule.ReduceScatter, "direct", 1, a + m*c, true},
			{schedule.AllToAll, "direct", 1, m * (a + c), true},
			{schedule.Gather, "direct", 1, a + m*c, true},
			{schedule.Scatter, "direct", 1, a + m*c, true},
			{schedule.SendRecv, "direct", 1, a + s, true},
			{schedule.Broadcast, "direct", 1, a + m*s, true},
			{schedule.Broadcast, "binomial", 1, log * (a + s), power},
			{schedule.Reduce, "binomial", 1, log * (a + s), power},
			{schedule.Broadcast, "chain", 1, m * (a + s), true},
			{schedule.Broadcast, "chain", 10, m*a + (10+m-1)*s/10, true},
			// In a full tree, each level receives the messages of two children in sequence.
			{schedule.AllReduce, "tree", 1, 2 * (log - 1) * (a + 2*s), n > 2 && (n+1)&n == 0},
			{schedule.Reduce, "chain", 10, m*a + (10+m-1)*s/10, true},
		} {
			if !x.when {
				continue
			}
			sched := scheduletest.MustNew(t, x.op, x.name, schedule.Params{Ranks: n, Pieces: x.pieces})
			got, err := Simulate(x.op, sched, bytes, f)
			if err != nil {
				t.Fatal(err)
			}
			if math.Abs(got-x.want) > 1e-9*x.want {
				t.Errorf("%s %s n=%d pieces=%d: %v s, want %v s", x.op, x.name, n, x.pieces, got, x.want)
			}
		}
	}
}

// A deeply pipelined double tree moves S each way at about link speed, and needs log n hops where the ring needs n.
func TestSimulatedTreeIsPipelined(t *testing.T) {
	f := schedule.Fabric{Intra: schedule.Uniform(5e-6, 10)}
	const bytes = 256 << 20
	s := scheduletest.MustNew(t, schedule.AllReduce, "tree", schedule.Params{Ranks: 64, Pieces: 512})
	got, err := Simulate(schedule.AllReduce, s, bytes, f)
	if err != nil {
		t.Fatal(err)
	}
	// 2S/B: an inner node's port receives S/2 from each child and S/2 from its parent.
	ideal := 2 * bytes / 10e9
	if got < ideal*0.99 || got > ideal*1.1 {
		t.Errorf("tree of 64: %v, want about %.3f s", got, ideal)
	}
	small, err := Simulate(schedule.AllReduce,
		scheduletest.MustNew(t, schedule.AllReduce, "tree", schedule.Params{Ranks: 64, Pieces: 1}), 64, f)
	if err != nil {
		t.Fatal(err)
	}
	if hops := small / 5e-6; hops < 6 || hops > 13 {
		t.Errorf("tree of 64, 64 B: %v = %.1f hops, want 2 log n at most", small, hops)
	}
	// Broadcast and reduce reach S/B.
	for _, op := range []schedule.Op{schedule.Broadcast, schedule.Reduce} {
		got, err := Simulate(op, scheduletest.MustNew(t, op, "tree", schedule.Params{Ranks: 64, Pieces: 512}), bytes, f)
		if err != nil {
			t.Fatal(err)
		}
		if ideal := bytes / 10e9; got < ideal*0.99 || got > ideal*1.1 {
			t.Errorf("%s tree of 64: %v, want about %.3f s", op, got, ideal)
		}
	}
}

// Traffic within nodes overlaps the ring between nodes, except for one block's reduce-scatter before and one
// block's all-gather after. x is a hop between nodes, and y a block's traffic within a node.
func TestSimulatedHierarchyEqualsItsClosedForm(t *testing.T) {
	const ai, ac, bi, bc = 1e-6, 5e-6, 400e9, 50e9
	for _, c := range []struct{ g, k, block int }{{2, 2, 320e3}, {8, 4, 320e3}, {8, 16, 320e3}, {4, 5, 320e3},
		{8, 1, 320e3}, {1, 6, 320e3}, {64, 4, 1 << 20}, {128, 8, 4 << 20}} {
		s := float64(c.g * c.k * c.block)
		f := schedule.Fabric{
			Intra: schedule.Uniform(ai, bi/1e9),
			Cross: schedule.Uniform(ac, bc/1e9),
			Node:  scheduletest.EvenNodes(c.g*c.k, c.g),
		}
		got, err := Simulate(schedule.AllReduce, scheduletest.MustNew(t, schedule.AllReduce, "hierarchical",
			schedule.Params{Ranks: c.g * c.k, Nodes: f.Node}), int64(s), f)
		x, y := ac+float64(c.block)/bc, float64(c.g-1)*float64(c.block)/bi
		want := 2*(y+float64(c.k-1)*max(x, y)) + 2*ai
		if c.g == 1 {
			want -= 2 * ai
		}
		if err != nil || math.Abs(got-want) > 1e-9*want {
			t.Errorf("%d nodes of %d: %v s, %v; want %v s", c.k, c.g, got, err, want)
		}
	}
}

// The planner's bounds hold: T is at least max(T_in, T_out), and exceeds it by at most one block's time at the
// start and end.
func TestSimulatedHierarchyStaysInItsBounds(t *testing.T) {
	const g, k, bytes = 8, 4, 1 << 30
	f := schedule.Fabric{Intra: schedule.Uniform(1e-6, 400), Cross: schedule.Uniform(5e-6, 50), Node: scheduletest.EvenNodes(g*k, g)}
	in := 2 * float64(g-1) / g * bytes / 400e9
	out := 2 * float64(k-1) / k * bytes / g / 50e9
	last := math.Inf(1)
	for _, pieces := range []int{1, 4, 16, 64} {
		d, err := Simulate(schedule.AllReduce, scheduletest.MustNew(t, schedule.AllReduce, "hierarchical",
			schedule.Params{Ranks: g * k, Nodes: f.Node, Pieces: pieces}), bytes, f)
		if err != nil {
			t.Fatal(err)
		}
		if upper := max(in, out) + in/k/float64(pieces) + 2*(k-1)*5e-6 + 2e-6; d < max(in, out) || d > upper {
			t.Errorf("%d pieces: %v, want %.5f to %.5f s", pieces, d, max(in, out), upper)
		}
		if d > last*(1+1e-9) {
			t.Errorf("%d pieces are slower than fewer: %v", pieces, d)
		}
		last = d
	}
	// A flat ring crosses nodes with 2(n-1)/n of S over one NIC at a time.
	flat, err := Simulate(schedule.AllReduce, scheduletest.MustNew(t, schedule.AllReduce, "ring", schedule.Params{Ranks: g * k}), bytes, f)
	if err != nil || flat < 4*last {
		t.Errorf("flat ring: %v, %v; hierarchical: %.4f s", flat, err, last)
	}
}

// Every NIC is busy from the first hop to the last: each of the 2(n-1) hops takes as long as one piece between
// nodes.
func TestSimulatedRailsEqualTheirClosedForm(t *testing.T) {
	const ac, bc = 5e-6, 50e9
	for _, c := range []struct{ perNode, nodes int }{{2, 2}, {8, 2}, {8, 3}, {8, 16}, {4, 5}} {
		g, n := c.perNode, c.perNode*c.nodes
		const piece = 1 << 20
		f := schedule.Fabric{Intra: schedule.Uniform(1e-6, 500), Cross: schedule.Uniform(ac, bc/1e9), Node: scheduletest.EvenNodes(n, g)}
		got, err := Simulate(schedule.AllReduce, scheduletest.MustNew(t, schedule.AllReduce, "rails",
			schedule.Params{Ranks: n, Nodes: f.Node, Pieces: g}), int64(n*g*piece), f)
		hops := 2 * float64(n-1)
		if err != nil || got < hops*piece/bc || got > hops*(ac+piece/bc) {
			t.Errorf("%d nodes of %d: %v s, %v; want %v to %v s", c.nodes, g, got, err, hops*piece/bc, hops*(ac+piece/bc))
		}
	}
}

func TestSimulateCountsCombines(t *testing.T) {
	f := schedule.Fabric{Intra: schedule.Uniform(0, 10)}
	s := scheduletest.MustNew(t, schedule.AllReduce, "ring", schedule.Params{Ranks: 4})
	free, err := Simulate(schedule.AllReduce, s, 4000*64, f)
	if err != nil {
		t.Fatal(err)
	}
	f.CombineGBps = 20
	slow, err := Simulate(schedule.AllReduce, s, 4000*64, f)
	if want := free + 3*3.2e-6; err != nil || math.Abs(slow-want) > 1e-9*want {
		t.Errorf("with combining at 20 GB/s: %v, %v; want %v", slow, err, want)
	}
}

// With several pieces, the link stays busy while a chunk is combined.
func TestPiecesHideCombines(t *testing.T) {
	f := schedule.Fabric{Intra: schedule.Uniform(0, 10), CombineGBps: 10}
	var d [2]float64
	for i, pieces := range []int{1, 16} {
		var err error
		if d[i], err = Simulate(schedule.AllReduce, scheduletest.MustNew(t, schedule.AllReduce, "ring",
			schedule.Params{Ranks: 8, Pieces: pieces}), 64<<20, f); err != nil {
			t.Fatal(err)
		}
	}
	if wire := 14.0 / 8 * (64 << 20) / 10e9; d[1] > 1.1*wire || d[0] < 1.4*wire {
		t.Errorf("ring of 8: %v in one piece, %v in 16; the wire alone takes %.4f s", d[0], d[1], wire)
	}
}

func TestSimulateRefusesADeadlock(t *testing.T) {
	broken := explicitSchedule{schedule.Shape{Ranks: 2, Blocks: 1, Pieces: 1, Channels: 1},
		[][]schedule.Step{{{Kind: schedule.Recv, Peer: 1}}, nil}}
	if _, err := Simulate(schedule.Broadcast, broken, 64, schedule.Fabric{Intra: schedule.Uniform(1e-6, 10)}); err == nil {
		t.Error("a schedule that never ends was timed")
	}
}

func BenchmarkSimulateRing1000(b *testing.B) {
	s := scheduletest.MustNew(b, schedule.AllReduce, "ring", schedule.Params{Ranks: 1000})
	steps := 0
	for r := range 1000 {
		steps += s.Len(r)
	}
	for b.Loop() {
		if _, err := Simulate(schedule.AllReduce, s, 1<<30, schedule.Fabric{Intra: schedule.Uniform(1e-6, 50)}); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(steps), "ns/step")
}

// Two ranks that share a NIC get half of it each. rails uses every NIC, and a ring only one.
func TestSharedPorts(t *testing.T) {
	const g, k, bytes = 4, 4, 1 << 30
	sim := func(name string, pieces int, f schedule.Fabric) float64 {
		t.Helper()
		d, err := Simulate(schedule.AllReduce, scheduletest.MustNew(t, schedule.AllReduce, name,
			schedule.Params{Ranks: g * k, Nodes: f.Node, Pieces: pieces}), bytes, f)
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	f := schedule.Fabric{Intra: schedule.Uniform(0, 1e6), Cross: schedule.Uniform(0, 50), Node: scheduletest.EvenNodes(g*k, g)}
	out := 2 * float64(g*k-1) / (g * k) * bytes / 50e9 // time over one NIC
	near := func(what string, got, want float64) {
		t.Helper()
		if math.Abs(got-want) > 0.05*want {
			t.Errorf("%s: %.5f s, want %.5f s", what, got, want)
		}
	}
	near("ring", sim("ring", 1, f), out)
	near("rails", sim("rails", 128, f), out/g)
	hier := 2 * float64(k-1) / k * bytes / g / 50e9
	near("hierarchical", sim("hierarchical", 1, f), hier)
	f.NIC = scheduletest.EvenNodes(g*k, 2)
	near("ring, two ranks a NIC", sim("ring", 1, f), out)
	near("rails, two ranks a NIC", sim("rails", 128, f), 2*out/g)
	near("hierarchical, two ranks a NIC", sim("hierarchical", 1, f), 2*hier)
	// One node per leaf, with 2:1 oversubscription.
	f.NIC, f.Leaf, f.Spine, f.UplinkGBps = nil, f.Node, schedule.Uniform(0, 50), g*50/2
	near("hierarchical, 2:1", sim("hierarchical", 1, f), 2*hier)
	near("ring, 2:1", sim("ring", 1, f), out) // only one NIC uses the uplink
}
