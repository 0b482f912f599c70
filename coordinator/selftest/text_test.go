package selftest

import (
	"strings"
	"testing"
)

// A layer that passes on some nodes does not cover those that lack it.
func TestVerdictNamesWhatNodesLack(t *testing.T) {
	layers := func(a, b Status) (all []Outcome) {
		for _, l := range []Layer{Driver, Kernels} {
			all = append(all, outcome(l, a, "a"), outcome(l, b, "b"))
		}
		return append(all, outcome(DefaultRun, Pass, "a"), outcome(DefaultRun, Pass, "b"), outcome(DefaultRun, NA, "ab"))
	}
	for want, outcomes := range map[string][]Outcome{
		"PASS: 3 layers passed":                                   layers(Pass, Pass),
		"PASS: 1 layer passed, 2 n/a":                             layers(NA, NA),
		"PASS: 3 layers passed; not judged: driver, kernels on b": layers(Pass, NA),
	} {
		if got := (&Report{Outcomes: outcomes}).verdict(); got != want {
			t.Errorf("%q, expected %q", got, want)
		}
	}
}

func TestNoVariableCuresWrongCopiesOfTheDriver(t *testing.T) {
	failed, run := outcome(PeerCopies, Fail, "a"), outcome(DefaultRun, Pass, "a")
	failed.Avoid = "NCCL_P2P_DISABLE=1"
	run.With = []string{failed.Avoid}
	for _, failed.ByDriver = range []bool{false, true} {
		got := (&Report{Outcomes: []Outcome{failed, run}}).avoidance(failed)
		if strings.Contains(got, "only NCCL") != failed.ByDriver || strings.Contains(got, "passes") == failed.ByDriver {
			t.Errorf("by the driver: %t: %s", failed.ByDriver, got)
		}
	}
}
