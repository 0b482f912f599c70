package textfmt

import (
	"maps"
	"strings"
	"testing"
)

func FuzzParseCounts(f *testing.F) {
	f.Add("NVIDIA L40S", "")
	f.Add("-1 × a, 99999999999 × b", "0 × c")
	f.Fuzz(func(t *testing.T, a, b string) {
		for value, n := range ParseCounts(a + b) {
			if n <= 0 {
				t.Errorf("%d of %q", n, value)
			}
		}
		if a == b || strings.Contains(a+b, ",") {
			return
		}
		if got := ParseCounts(CountEach([]string{a, b, a})); !maps.Equal(got, map[string]int{a: 2, b: 1}) {
			t.Errorf("two of %q and one of %q: %v", a, b, got)
		}
	})
}
