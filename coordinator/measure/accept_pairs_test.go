package measure

import (
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

func TestLoneNodeBehindAnotherSwitch(t *testing.T) {
	const hostLimit = "limits:\n  - {test: pair, memory: host, bytes: 1MiB, at_least: 1, unit: GB/s, source: a test}\n"
	for name, c := range map[string]struct {
		loss         float64
		noQueuePairs bool
		limits       string
		verdict      record.Verdict
		failing      string
	}{
		"RDMA writes have cleared it": {0.19, false, "", record.Pass, ""},
		"it is over 20 % slower":      {0.21, false, "", record.Fail, "gpu005"},
		"only NCCL tests the ports":   {0.1, true, "", record.Fail, "gpu005"},
		"TCP does not clear them":     {0.1, true, hostLimit, record.Fail, "gpu005"},
	} {
		simulate(t, name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 6, 2, c.limits)
			o.MinGBps, o.MinBothGBps = 0, 0
			sim.Levels, sim.GPUs.NoQueuePairs = simcluster.Levels{NodesPerSwitch: 5, Loss: c.loss}, c.noQueuePairs
			expectVerdict(t, mustAccept(t, sim, o), c.verdict, c.failing)
		})
	}
}

func TestFasterMinorityWithoutQueuePairs(t *testing.T) {
	for _, size := range []int{2, 5} {
		simulate(t, fmt.Sprint(size), func(t *testing.T) {
			sim, o := gpuAcceptance(t, 8, 2, "")
			o.MinGBps, o.MinBothGBps = 0, 0
			sim.Levels, sim.GPUs.NoQueuePairs = simcluster.Levels{NodesPerSwitch: size, Loss: 0.15}, true
			var progress strings.Builder
			got, err := Accept(t.Context(), setupOn(sim, &progress), o)
			if err != nil {
				t.Fatal(err)
			}
			if statusLetters(got.Report) != "uuuuuuuu" || len(got.Failures) > 0 {
				t.Error(screenOf(t, got.Report))
			}
			if !strings.Contains(progress.String(), "lower level") {
				t.Errorf("no note on the levels:\n%s", &progress)
			}
		})
	}
}
