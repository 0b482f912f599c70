package compare

import (
	"slices"
	"testing"

	"busbw/reports/testkit/recordtest"
)

// Two settings alternate, and the second is twice as fast. The launches are listed from the last to the first.
func TestKnownDrift(t *testing.T) {
	for name, c := range map[string]struct {
		busbw []float64
		want  string // the change, whether it is significant, and the warnings
	}{
		"slower":      {slices.Concat(withoutTies(6, 40), withoutTies(6, 30)), "-0.25 true 1"},
		"by 1 %":      {slices.Concat(steadily(6, 40), steadily(6, 39.6)), "-0.01 true 0"},
		"steady":      {steadily(12, 40), "0 false 0"},
		"11 launches": {steadily(11, 40), ""},
	} {
		trials := make([]Trial, 3)
		for i, gbps := range slices.Backward(c.busbw) {
			seconds := 70 / gbps / float64(1+i%2)
			trials[i%2].Results = append(trials[i%2].Results, // a launch counts from its earliest record
				taking(seconds, ofLaunch(i), lasting(99-i, 0)), taking(seconds, ofLaunch(i), lasting(i, 0), ofBytes(8)),
				taking(seconds, ofLaunch(i), lasting(199-i, 0), ofBytes(16)))
			trials[2].Results = append(trials[2].Results, taking(1, ofLaunch(i), wrongIn(1)))
		}
		trials[1].Results = recordtest.Modify(trials[1].Results, asTree)
		var got []any
		if sweep := mustTune(t, trials, nil); sweep.Drift != nil {
			got = []any{sweep.Drift.Change, sweep.Drift.P < 0.01, len(sweep.Warnings)}
		}
		expectListed(t, name, c.want, got...)
	}
}
