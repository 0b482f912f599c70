package inputs

import (
	"testing"

	"busbw/reports/compare"
)

// Equal file names get the fewest directories that distinguish them. Other duplicates get a number.
func TestMakeLabelsUnique(t *testing.T) {
	for _, c := range []struct{ from, labels, want []string }{
		{[]string{"/r/a/log.txt", "/r/b/log.txt"}, []string{"log.txt", "log.txt"}, []string{"a/log.txt", "b/log.txt"}},
		{[]string{"/a/x/log.txt", "/b/x/log.txt", "/c/other"}, []string{"log.txt", "log.txt", "other"},
			[]string{"a/x/log.txt", "b/x/log.txt", "other"}},
		{[]string{"/a/log.txt", "/a/log.txt"}, []string{"log.txt", "log.txt"}, []string{"log.txt", "log.txt (2)"}},
		{[]string{"new=/a/log", "new=/b/log"}, []string{"new", "new"}, []string{"new", "new (2)"}},
		{[]string{"/a/log.txt", "/b/run"}, []string{"log.txt", "run"}, []string{"log.txt", "run"}},
	} {
		var sides []compare.Input
		for _, l := range c.labels {
			sides = append(sides, compare.Input{Label: l})
		}
		MakeLabelsUnique(sides, c.from)
		for i := range sides {
			if sides[i].Label != c.want[i] {
				t.Errorf("%q: %q, want %q", c.from, sides[i].Label, c.want[i])
			}
		}
	}
}
