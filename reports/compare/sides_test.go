package compare

import (
	"fmt"
	"testing"
)

// Files are split into a side for each setting, if the first setting then has something to be compared with.
func TestKnownSidesOfSettings(t *testing.T) {
	side := func(label string, bytes int64, algorithms ...string) Side {
		s := Side{Label: label, Results: launchesAt(label, bytes, steadily(len(algorithms), 40)...)}
		for i, algorithm := range algorithms {
			s.Results[i].Algorithm = algorithm
		}
		return s
	}
	for _, c := range []struct {
		sides []Side
		want  string
	}{
		{[]Side{side("a", 1024, "ring", "tree", "ring"), side("b", 1024, "direct")}, "[a:1 2 a:2 1 b 1]"},
		{[]Side{side("a", 1024, "ring", "tree"), side("b", 2048, "direct")}, "[]"},
		{[]Side{side("a", 1024, "ring"), side("b", 1024, "direct")}, "[]"},
	} {
		var got []any
		for _, part := range splitBySetting(c.sides, []string{"algorithm"}) {
			got = append(got, part.Label, len(part.Results))
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("sides and their results: %v, want %s", got, c.want)
		}
	}
}

// A setting trails another from six launches on, if that one is faster by more than the margin.
func TestThresholdsOfTrailing(t *testing.T) {
	trails := func(launches int, score float64) bool {
		return (&Entry{scores: steadily(launches, score)}).trails(&Entry{scores: steadily(8, 100)}, 0.25)
	}
	if got := fmt.Sprint(trails(6, 79.9), trails(6, 80.1), trails(5, 50)); got != "true false false" {
		t.Errorf("beyond the margin, within it, and with five launches: %s", got)
	}
}
