package bench

import (
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/collectives/schedule"
	"busbw/collectives/sim"
	"busbw/reports/record"
)

// busiestNode returns the most that a node sends to or receives from the others, and the largest piece, in messages.
func busiestNode(t *testing.T, b *Bench, c Case) (most, piece float64) {
	t.Helper()
	c.params.Pieces = c.pieces
	s, err := schedule.New(c.op, c.algo, c.params)
	if err == nil && (s.Shape().TreeOfNodes || !testing.Short()) {
		err = sim.Check(c.op, s, c.params.Root)
	}
	if err != nil {
		t.Fatal(err)
	}
	sent, received := make([]int64, len(b.Nodes)), make([]int64, len(b.Nodes))
	for rank, node := range c.params.Nodes {
		for i := range s.Len(rank) {
			if st := s.Step(rank, i); st.Kind == schedule.Send && c.params.Nodes[st.Peer] != node {
				_, n := s.Shape().Span(c.op, int(st.Chunk), c.count, c.dtype.Size())
				sent[node] += n
				received[c.params.Nodes[st.Peer]] += n
				piece = max(piece, float64(n)/float64(c.count))
			}
		}
	}
	return float64(max(slices.Max(sent), slices.Max(received))) / float64(c.count), piece
}

// neededMessages returns the bound on a node's traffic in one direction.
func neededMessages(op schedule.Op, nodes [][]int) (most float64) {
	switch op {
	case schedule.AllReduce:
		return 2
	case schedule.AllToAll: // each rank has a message of its own
		all := len(slices.Concat(nodes...))
		for _, node := range nodes {
			most = max(most, float64(len(node)*(all-len(node)))/float64(all))
		}
		return most
	default:
		return 1
	}
}

// Whatever the ranks, NICs and root, no node sends or receives more than its algorithm needs, within one piece per
// rail. That also holds for auto, even if it measured wrongly how many ranks share a NIC.
func TestTrafficBetweenNodes(t *testing.T) {
	seeds := 300
	if testing.Short() {
		seeds = 24
	}
	for seed := range seeds {
		rng := rand.New(rand.NewPCG(86, uint64(seed)))
		perNode, nics, unequal := 1+rng.IntN(8), 1+rng.IntN(8), seed%4 == 3
		if seed%8 < 3 {
			perNode, nics = 8, 1+seed%8
		}
		layout := make([][]int, 2+rng.IntN(8))
		for i := range layout {
			if unequal {
				perNode = 1 + rng.IntN(8)
			}
			for rank := range perNode {
				layout[i] = append(layout[i], rank*nics/perNode)
			}
		}
		for _, op := range schedule.Ops() {
			for _, algorithm := range []string{record.AutoAlgorithm, "ring", "tree", "hierarchical"} {
				_, err := schedule.Resolve(op, algorithm)
				if err != nil && algorithm != record.AutoAlgorithm || unequal && algorithm == "hierarchical" {
					continue
				}
				req := globalRequest(op, algorithm, 64)
				req.Root, req.Sizes = rng.IntN(len(slices.Concat(layout...))), []int64{16 << 20 << rng.IntN(3)}
				b, c := benchOnNICs(t, req, layout...)
				b.gpu = rng.IntN(2) == 0
				b.Calibration = Calibration{paths: &pathModel{
					intra: schedule.Uniform(1e-6, 100), cross: schedule.Uniform(10e-6, 0.05+10*rng.Float64()), ranksPerNIC: 1 + rng.IntN(perNode),
				}}
				if c, err = b.resolveAuto(t.Context(), b.withRails(c)); err != nil {
					t.Fatal(err)
				}
				most, piece := busiestNode(t, b, c)
				if bound := neededMessages(op, layout); most > bound+piece*float64(max(1, len(c.params.Rails))) {
					t.Errorf("seed %d, %s by %s, root %d, NICs %v: %.4f messages, expected %.2f", seed, c, c.algo, req.Root, layout, most, bound)
				}
			}
		}
	}
}

func TestTreeOnOneNICIsOfNodes(t *testing.T) {
	b, c := benchOnNICs(t, globalRequest(schedule.AllReduce, "tree", 64), slices.Repeat([][]int{{0, 0}}, 4)...)
	r := analyzed(t, b, c)
	if most, _ := busiestNode(t, b, b.withRails(c)); most != 2 || r.Schedules != record.ScheduleVersion || !r.TreeOfNodes {
		t.Errorf("%.2f messages, stored version %d, tree of nodes %t", most, r.Schedules, r.TreeOfNodes)
	}
}
