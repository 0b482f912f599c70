package accept

import (
	"strings"
	"testing"

	"busbw/coordinator/pairs"
)

func TestASharedLossIsDescribedWithItsRate(t *testing.T) {
	in := Input{Pairs: &pairs.Report{}}
	loss := pairs.Culprit{Kind: pairs.Undecided, GBps: 24.5, Decide: pairs.SharedSlowdownRemedy, SharedLoss: true}
	loss.Nodes, loss.Rails = []string{"n1", "n2", "n3"}, []int{2}
	who, _, what := in.describeCulprit(&loss)
	if who != "pairs of n1, n2, n3 rail 2" || !strings.Contains(what, "became slower") || !strings.Contains(what, "24.50 GB/s") {
		t.Error(who, what)
	}
}
