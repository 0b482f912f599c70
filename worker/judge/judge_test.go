package judge

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

// expect checks fs against want. Each element of want is a verdict, optionally followed by text that the finding or
// its remedy must contain.
func expect(t *testing.T, name string, fs []record.Finding, want ...string) {
	t.Helper()
	if len(fs) != len(want) {
		t.Fatalf("%s: %d findings, want %d: %+v", name, len(fs), len(want), fs)
	}
	for i, w := range want {
		v, word, _ := strings.Cut(w, " ")
		if fs[i].Verdict != record.Verdict(v) || !strings.Contains(fs[i].Got+" "+fs[i].Remedy, word) {
			t.Errorf("%s: %+v, want %s with %q", name, fs[i], v, word)
		}
	}
}
