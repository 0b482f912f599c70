package sim

import (
	"math"
	"math/rand/v2"
	"testing"

	"busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
)

// aperiodic hides a schedule's period, so that every rank is simulated.
type aperiodic struct{ schedule.Schedule }

func (a aperiodic) Shape() schedule.Shape {
	s := a.Schedule.Shape()
	s.Period = 0
	return s
}

// randomFabric returns a fabric with g ranks per node, and randomly adds combining costs and leaf switches.
func randomFabric(rng *rand.Rand, n, g int) schedule.Fabric {
	intra := schedule.Path{
		{UpTo: 4 << 10, Class: schedule.Class{Alpha: 1e-6, GBps: 100}},
		{Class: schedule.Class{Alpha: 2e-6, GBps: 300}},
	}
	f := schedule.Fabric{
		Intra: intra,
		Cross: schedule.Uniform(5e-6, 50),
		Spine: schedule.Uniform(9e-6, 40),
		Node:  scheduletest.EvenNodes(n, g),
	}
	if rng.IntN(2) == 0 {
		f.CombineGBps = 200
	}
	if rng.IntN(2) == 0 {
		f.Leaf = scheduletest.EvenNodes(n, 2*g)
	}
	return f
}

// Simulating one rank of each kind gives the same time as simulating all.
func TestSymmetryIsExact(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	scheduletest.Each(func(op schedule.Op, name string) {
		for range 12 {
			g := 1 + rng.IntN(4)
			n := 4 * g * (1 + rng.IntN(3))
			p := schedule.Params{Ranks: n, Pieces: 1 + rng.IntN(5)}
			p.Channels = 1 + rng.IntN(min(2, p.Pieces))
			f := randomFabric(rng, n, g)
			p.Nodes = f.Node
			s := scheduletest.MustNew(t, op, name, p)
			bytes := int64(n) * 64 * (1 + rng.Int64N(3000))
			got, err := Simulate(op, s, bytes, f)
			if err != nil {
				t.Fatal(err)
			}
			want, err := Simulate(op, aperiodic{s}, bytes, f)
			if err != nil || got != want {
				t.Errorf("%s %s %+v, %d B: %v s; all ranks simulated: %v s, %v", op, name, p, bytes, got, want, err)
			}
		}
	})
}

// The same holds with shared ports, apart from the order of simultaneous messages.
func TestSymmetryWithSharedPorts(t *testing.T) {
	const g, k = 4, 8
	f := schedule.Fabric{
		Intra:      schedule.Uniform(1e-6, 300),
		Cross:      schedule.Uniform(5e-6, 50),
		Node:       scheduletest.EvenNodes(g*k, g),
		NIC:        scheduletest.EvenNodes(g*k, 2),
		Leaf:       scheduletest.EvenNodes(g*k, 2*g),
		UplinkGBps: 60,
	}
	for _, name := range []string{"ring", "rails", "hierarchical", "halving"} {
		s := scheduletest.MustNew(t, schedule.AllReduce, name, schedule.Params{Ranks: g * k, Nodes: f.Node, Pieces: 8})
		got, err := Simulate(schedule.AllReduce, s, g*k<<20, f)
		if err != nil {
			t.Fatal(err)
		}
		want, err := Simulate(schedule.AllReduce, aperiodic{s}, g*k<<20, f)
		if err != nil || math.Abs(got-want) > 0.02*want {
			t.Errorf("%s: %v s; all ranks simulated: %v s, %v", name, got, want, err)
		}
	}
}

// The ranks of one rail share a leaf switch and its uplink. A flat ring changes rails between nodes, so all nodes
// use the same uplink.
func TestSymmetryWithSharedUplink(t *testing.T) {
	const g, k, bytes = 4, 8, 32 << 20
	f := schedule.Fabric{
		Intra:      schedule.Uniform(0, 1e6),
		Cross:      schedule.Uniform(0, 50),
		Spine:      schedule.Uniform(0, 50),
		Node:       scheduletest.EvenNodes(g*k, g),
		Leaf:       make([]int, g*k),
		UplinkGBps: 50 * k / 4,
	}
	for r := range f.Leaf {
		f.Leaf[r] = r % g
	}
	got, err := Simulate(schedule.AllReduce, scheduletest.MustNew(t, schedule.AllReduce, "ring",
		schedule.Params{Ranks: g * k, Nodes: f.Node}), bytes, f)
	if want := 4 * 2 * float64(g*k-1) / (g * k) * bytes / 50e9; err != nil || math.Abs(got-want) > 0.02*want {
		t.Errorf("%v s, %v; want %v s", got, err, want)
	}
}

// With too many steps, blocks that differ by cache-line rounding all count as the largest. That gives a tight upper
// bound.
func TestUnevenBlocksAreBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("nine million steps: not in -short")
	}
	const n, bytes = 3000, 3000*3000 + 17
	f := schedule.Fabric{Intra: schedule.Uniform(1e-6, 10)}
	s := scheduletest.MustNew(t, schedule.AllReduce, "ring", schedule.Params{Ranks: n})
	if s.Len(0)*n <= fullSteps {
		t.Fatal("not large enough to be rounded")
	}
	got, err := Simulate(schedule.AllReduce, s, bytes, f)
	if err != nil {
		t.Fatal(err)
	}
	all, err := Simulate(schedule.AllReduce, aperiodic{s}, bytes, f)
	if err != nil || got < all || got > all*(1+1e-9) {
		t.Errorf("%v s; all ranks simulated: %v s, %v", got, all, err)
	}
}

// offRails hides a schedule's rail symmetry.
type offRails struct{ schedule.Schedule }

func (o offRails) Shape() schedule.Shape {
	shape := o.Schedule.Shape()
	shape.OnRails = false
	return shape
}

// Simulating one rank gives exactly the same time as simulating a node, and is done only where that holds.
func TestRailSymmetryIsExact(t *testing.T) {
	const perNode, bytes = 4, 1 << 28
	node := func(r int) int { return r / perNode }
	rail := func(r int) int { return r/perNode/8*perNode + r%perNode }
	for _, c := range []struct {
		name            string
		nodes           int
		node, nic, leaf func(int) int
		alike           bool
	}{
		{"two nodes", 2, node, nil, nil, true},
		{"no leaves", 7, node, nil, nil, true},
		{"leaves by rail", 61, node, nil, rail, true},
		{"leaves by node", 61, node, nil, func(r int) int { return r / 32 }, false},
		{"two rails on a leaf", 61, node, nil, func(r int) int { return rail(r) / 2 }, false},
		{"shared NICs", 7, node, func(r int) int { return r / 2 }, nil, false},
		{"smaller nodes", 7, func(r int) int { return r / 2 }, nil, nil, false},
	} {
		ranks := c.nodes * perNode
		byRank := func(of func(int) int) (all []int) {
			for r := 0; of != nil && r < ranks; r++ {
				all = append(all, of(r))
			}
			return all
		}
		f := schedule.Fabric{Intra: schedule.Uniform(1e-6, 200), Cross: schedule.Uniform(5e-6, 40),
			Spine: schedule.Uniform(7e-6, 40), CombineGBps: 900, UplinkGBps: 100,
			Node: byRank(c.node), NIC: byRank(c.nic), Leaf: byRank(c.leaf)}
		for _, op := range []schedule.Op{schedule.AllReduce, schedule.AllGather, schedule.ReduceScatter} {
			for _, name := range []string{"hierarchical", "hier-halving"} {
				s := scheduletest.MustNew(t, op, name, schedule.Params{Ranks: ranks, Nodes: byRank(node), Pieces: 3})
				if alike := mustSimulator(t, op, s, f).symmetric(); alike != c.alike {
					t.Errorf("%s, %s %s: rails are alike: %v", c.name, op, name, alike)
				}
				got, err := Simulate(op, s, bytes, f)
				want, errAll := Simulate(op, offRails{s}, bytes, f)
				if got != want || err != nil || errAll != nil {
					t.Errorf("%s, %s %s: %g s (%v), want %g s (%v)", c.name, op, name, got, err, want, errAll)
				}
			}
		}
	}
}

// The leaf model matches a simulation of all ranks, for full and partly filled leaves, with and without rails.
func TestLeafModelMatchesFullSimulation(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates all of some hundred ranks: not in -short")
	}
	mixed := 0
	for _, c := range []struct {
		nodes, perNode, perLeaf int
		rails                   bool
		over                    float64
	}{{66, 4, 8, true, 2}, {50, 8, 16, false, 2}, {64, 8, 16, true, 4}, {64, 4, 64, true, 4}} {
		n := c.nodes * c.perNode
		f := schedule.Fabric{
			Intra: schedule.Uniform(1.5e-6, 350),
			Cross: schedule.Uniform(6e-6, 42),
			Spine: schedule.Uniform(7.5e-6, 42),
			Node:  scheduletest.EvenNodes(n, c.perNode),
			Leaf:  make([]int, n),
		}
		onLeaf := c.perLeaf * c.perNode
		f.UplinkGBps = float64(onLeaf) * 42 / c.over
		if c.rails {
			f.UplinkGBps /= float64(c.perNode)
		}
		for r := range f.Leaf {
			f.Leaf[r] = r / onLeaf
			if c.rails {
				f.Leaf[r] = r/onLeaf*c.perNode + r%c.perNode
			}
		}
		scheduletest.Each(func(op schedule.Op, name string) {
			p := schedule.Params{Ranks: n, Nodes: f.Node}
			bytes := int64(1<<28) / int64(n) / 64 * int64(n) * 64
			p.Pieces = schedule.Pieces(op, name, p, bytes, 512<<10)
			s := scheduletest.MustNew(t, op, name, p)
			if mustSimulator(t, op, s, f).newModel(bytes, f).leafModel == nil || float64(n)*float64(s.Len(0)) > 400_000 {
				return
			}
			mixed++
			got, err := Simulate(op, s, bytes, f)
			if err != nil {
				t.Fatal(err)
			}
			want, err := Simulate(op, aperiodic{s}, bytes, f)
			off := 0.02
			if op == schedule.AllToAll { // while some ranks need no uplink, lagging ones get more of it
				off = 0.2
			}
			if err != nil || math.Abs(got-want) > off*want {
				t.Errorf("%+v: %s %s: %v s; all ranks simulated: %v s, %v", c, op, name, got, want, err)
			}
		})
	}
	if mixed < 20 {
		t.Errorf("only %d cases are simulated so", mixed)
	}
}
