package pairs

import (
	"cmp"
	"slices"

	"busbw/reports/stats"
)

// HostProbes returns one measurement for each slow part that a port's path to GPU memory could explain. Run in host
// memory, it tells GPUDirect from the cable.
func (r *Report) HostProbes(t *Table) (probes []Probe) {
	goodNodes := r.Good()
	for i := range r.Culprits {
		c := &r.Culprits[i]
		isInFabric := c.Kind == Uplink || c.Kind == Path
		isConstantFault := c.established() && !c.likeOthers && c.Unsteady == nil
		if isInFabric || !isConstantFault || len(probes) == maxProbes {
			continue
		}
		// Repeat its slowest test, with a good partner if it had one.
		var slowest *Sample
		good := func(s *Sample) bool {
			return slices.Contains(goodNodes, t.Nodes[s.A]) || slices.Contains(goodNodes, t.Nodes[s.B])
		}
		samples := cmp.Or(r.judged, t).Bandwidth
		for k := range samples {
			s := &samples[k]
			if s.Value >= c.Want || !c.Covers(t, *s) {
				continue
			}
			if slowest == nil || cmp.Or(stats.Bit(good(slowest))-stats.Bit(good(s)), cmp.Compare(s.Value, slowest.Value)) < 0 {
				slowest = s
			}
		}
		if slowest == nil {
			continue
		}
		if p := t.probe(slowest.A, slowest.B, slowest.Rail, slowest.Direction); !slices.Contains(probes, p) {
			probes = append(probes, p)
		}
	}
	return probes
}

// Covers reports whether s tests a port of c in the direction in which it is slow.
func (c *Culprit) Covers(t *Table, s Sample) bool {
	if s.Direction != c.Direction || c.Rails != nil && !slices.Contains(c.Rails, s.Rail) {
		return false
	}
	return c.Kind == All || c.Side != Receiving && slices.Contains(c.Nodes, t.Nodes[s.A]) ||
		c.Side != Sending && slices.Contains(c.Nodes, t.Nodes[s.B])
}
