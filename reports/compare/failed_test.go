package compare

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestASideThatFailedToRunIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		side, cases   int
		speed, behind string
	}{
		"the variant":  {1, 2, "new failed to run", "new failed to run in 2 of 2 cases: no memory"},
		"one size":     {1, 1, "new against old", "new failed to run in 1 of 2 cases: no memory"},
		"the baseline": {0, 2, "old failed to run", "old failed to run in 2 of 2 cases: no memory"},
	} {
		sides := []Side{once("old", 10, 20), once("new", 10, 30)}
		for i := range c.cases {
			r := &sides[c.side].Results[i]
			r.Error, r.Seconds, r.Stated = "no memory", nil, nil
		}
		got := mustCompare(t, sides, CompareOptions{}).Conclude()
		if got.Verdict != record.Unknown || !strings.Contains(got.Speed, c.speed) || got.Behind != c.behind {
			t.Errorf("%s: verdict %s, speed %q, findings %q", name, got.Verdict, got.Speed, got.Behind)
		}
	}
}
