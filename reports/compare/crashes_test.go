package compare

import (
	"testing"

	"busbw/reports/record"
)

func crashingSide(name string, crashed, launches int) Side {
	results := launchesAt(name, 8, steadily(launches, 10)...)
	for i := range crashed {
		results[i].Seconds, results[i].Error = nil, "segmentation fault"
	}
	return Side{name, results}
}

// The baseline crashed in 1 of 8 launches. Fisher's tail includes the observed count: for 5 of 8 it is
// (448 + 28)/8008 = 0.059, and for 6 of 8 it is (224 + 8)/11440 = 0.020.
func TestThresholdOfMoreCrashes(t *testing.T) {
	for crashed := 1; crashed < 8; crashed++ {
		found := mustCompare(t, []Side{crashingSide("a", 1, 8), crashingSide("b", crashed, 8)}, CompareOptions{}).Regressions(0.05)
		if (found != nil) != (crashed >= 6) {
			t.Errorf("%d of 8 launches crashed: %q", crashed, found)
		}
	}
}

func TestAVariantThatCrashesDoesNotPass(t *testing.T) {
	for _, c := range []struct {
		before, ofBefore, after, ofAfter int
		want                             record.Verdict
	}{
		{3, 10, 0, 10, record.Pass},
		{0, 10, 1, 10, record.Fail},
		{1, 10, 1, 10, record.Unknown},
		{3, 10, 2, 10, record.Unknown},
		{1, 12, 5, 12, record.Unknown},
		{1, 12, 6, 12, record.Fail},
		{10, 100, 16, 100, record.Unknown},
		{5, 100, 2, 10, record.Unknown},
	} {
		sides := []Side{crashingSide("a", c.before, c.ofBefore), crashingSide("b", c.after, c.ofAfter)}
		g := ApplyGate(mustCompare(t, sides, CompareOptions{Gated: true}), 0.05)
		if g.Conclusion.Failed() != (c.want == record.Fail) || (g.Undecided != "") != (c.want == record.Unknown) {
			t.Errorf("%+v: regressions %q, undecided %q", c, g.Regressions, g.Undecided)
		}
	}
}
