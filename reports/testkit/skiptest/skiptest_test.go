package skiptest

import (
	"os/exec"
	"strings"
	"testing"
)

// NeverCache relies on how the go command works, which a new release of Go may change.
func TestNeverCache(t *testing.T) {
	for range 2 {
		out, err := exec.Command("go", "test", "-vet=off", "./testdata/uncached").CombinedOutput()
		if err != nil || !strings.HasPrefix(string(out), "ok") || strings.Contains(string(out), "(cached)") {
			t.Fatalf("%v: %s", err, out)
		}
	}
}
