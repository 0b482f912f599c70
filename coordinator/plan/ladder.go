package plan

import (
	"math/bits"

	"busbw/collectives/sim"
)

// A ladder extrapolates a schedule in which a rank has steps for each other rank, such as a ring. With messages of the same size,
// its time is a + b·nodes + c·log nodes, so three smaller clusters determine it.
type ladder struct {
	rungs        [3]int  // nodes; the second gap is twice the first
	gaps         float64 // from the last rung to the case, in units of the first gap
	doublings    float64 // from the last rung to the case
	bytesPerNode int64   // keeps the blocks as large as in the case; 0 unless there is one for each rank
}

// minLadderSteps is the number of steps from which a ladder is used. A prediction simulates them nine times.
const minLadderSteps = 2 * cheapSteps

// newLadder returns nil if the case is cheap to simulate, or no cluster that is much smaller has all its kinds of paths.
// whole is the simulator for one piece on s.simulatedNodes.
func (s *study) newLadder(whole *sim.Simulator, pieces int) *ladder {
	m, shape, l := s.m, whole.Shape(), &ladder{}
	bytes := s.bytesOn(s.simulatedNodes())
	if shape.Blocks == shape.Ranks {
		l.bytesPerNode = shape.BlockLen(s.op, s.bytes, 1) * int64(m.GPUs) // a large simulation also takes all blocks for the first
		bytes = l.bytesPerNode * int64(s.nodes)
	}
	steps := whole.Steps(bytes) * float64(pieces) * float64(s.nodes) / float64(s.simulatedNodes())
	unit := m.domainNodes()
	units, first := s.nodes/unit, 4 // in NVLink domains
	if steps < minLadderSteps {
		return nil
	}
	stepsOn := func(n int) float64 { return steps * float64(n) / float64(units) }
	for first*unit < 2*m.Leaf.Nodes || stepsOn(8*first) <= cheapSteps/2 { // the last rung of twice as many is still cheap
		first *= 2
	}
	if 8*first > units {
		return nil
	}
	odd := units % 2 // rings on rails take other paths through an odd number of nodes
	for i := range l.rungs {
		l.rungs[i] = (first<<i - odd) * unit
	}
	l.gaps = float64(s.nodes-l.rungs[2]) / float64(first*unit)
	l.doublings = float64(bits.Len(uint(units-1)) - bits.Len(uint(4*first-1)))
	return l
}

func (l *ladder) extrapolate(simulate func(nodes int) (float64, error)) (seconds float64, err error) {
	var t [len(l.rungs)]float64
	for i, nodes := range l.rungs {
		if t[i], err = simulate(nodes); err != nil {
			return 0, err
		}
	}
	perGap := max(0, (t[2]-t[1])-(t[1]-t[0]))
	perDoubling := t[2] - t[1] - 2*perGap
	return t[2] + l.gaps*perGap + l.doublings*perDoubling, nil
}
