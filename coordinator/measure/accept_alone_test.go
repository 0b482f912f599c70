package measure

import (
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/coordinator/profile"
)

// A node without pairs passes only if one of its rates has met a limit.
func TestOneNodeNeedsAReference(t *testing.T) {
	_, stated := gpuAcceptance(t, 0, 0, "limits:\n  - {test: all_reduce, scope: intra, bytes: 1GiB, at_least: 300, unit: GB/s, source: a test}\n")
	ofCollectives := stated.Profile
	for _, c := range []struct {
		name    string
		ranks   int
		busbw   float64
		profile *profile.Profile
		want    accept.Status
	}{
		{"a limit is met", 8, 480, ofCollectives, accept.Passed},
		{"no profile", 8, 48, nil, accept.Unverified},
		{"no limit applies to one rank", 1, 480, ofCollectives, accept.Unverified},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 1, c.ranks, "")
			sim.GPUs.Busbw, o.Profile = func([]int, int) float64 { return c.busbw }, c.profile
			got := mustAccept(t, sim, o)
			if status := got.Nodes[0].Status; status != c.want || got.OK() != (c.want == accept.Passed) {
				t.Errorf("%s, want %s: %+v", status, c.want, got.Conclusion)
			}
			if c.want == accept.Unverified && !strings.Contains(got.Conclusion.Next, "with other nodes") {
				t.Errorf("the next step is %q", got.Conclusion.Next)
			}
		})
	}
}
