package measure

import (
	"fmt"
	"testing"

	"busbw/coordinator/profile"
	"busbw/reports/record"
)

// Nodes that are too few to be compared are judged by their own hardware, unless the user gave limits.
func TestFewNodesGetTheProfileAuto(t *testing.T) {
	for _, c := range []struct {
		nodes     int
		share     float64 // of the first port of gpu001
		autoIfFew bool
		profile   string
		want      record.Verdict
		failing   string
	}{
		{2, 1, true, profile.Auto, record.Pass, ""},
		{4, 0.5, true, profile.Auto, record.Fail, "gpu001"},
		{5, 1, true, "", record.Pass, ""},
		{2, 1, false, "", record.Unknown, "gpu000 gpu001"},
	} {
		simulate(t, fmt.Sprintf("%+v", c), func(t *testing.T) {
			sim, o := slottedNodes{lanes: []int{16, 16}, share: c.share}.cluster(t, c.nodes)
			o.Profile, o.Invocation.Flags, o.AutoIfFew = nil, nil, c.autoIfFew
			got := mustAccept(t, sim, o)
			expectVerdict(t, got, c.want, c.failing)
			if got.Profile != c.profile {
				t.Errorf("profile %q, expected %q", got.Profile, c.profile)
			}
		})
	}
}
