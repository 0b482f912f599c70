package compare

import "testing"

// The baseline crashed in 1 of 8 launches. Fisher's tail includes the observed count: for 5 of 8 it is
// (448 + 28)/8008 = 0.059, and for 6 of 8 it is (224 + 8)/11440 = 0.020.
func TestThresholdOfMoreCrashes(t *testing.T) {
	crashing := func(name string, crashed int) Side {
		results := launchesAt(name, 8, steadily(8, 10)...)
		for i := range crashed {
			results[i].Seconds, results[i].Error = nil, "segmentation fault"
		}
		return Side{name, results}
	}
	for crashed := 1; crashed < 8; crashed++ {
		found := mustCompare(t, []Side{crashing("a", 1), crashing("b", crashed)}, CompareOptions{}).Regressions(0.05)
		if (found != nil) != (crashed >= 6) {
			t.Errorf("%d of 8 launches crashed: %q", crashed, found)
		}
	}
}
