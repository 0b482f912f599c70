package accept

import (
	"strings"
	"testing"

	"busbw/coordinator/pairs"
)

func TestASharedLossIsDescribedWithItsRate(t *testing.T) {
	in := Input{Pairs: &pairs.Report{}}
	loss := pairs.Culprit{Kind: pairs.Undecided, Nodes: []string{"a", "b", "c"}, GBps: 24.5, Decide: pairs.SharedSlowdownRemedy}
	if _, _, what := in.describeCulprit(&loss); !strings.Contains(what, "became slower") || !strings.Contains(what, "24.50 GB/s") {
		t.Error(what)
	}
}
