package hosttest

import (
	"os"
	"testing"
)

// Name returns the host name, which a run on this machine alone gives its node.
func Name(t testing.TB) string {
	t.Helper()
	name, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	return name
}
