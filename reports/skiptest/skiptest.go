// Package skiptest decides what happens to a test on a machine that lacks a tool or a right.
package skiptest

import (
	"os"
	"testing"
)

// Missing skips a test for the reason given. Under CI=true it fails instead, because CI installs what the tests need.
// A user other than root is no such reason: the workflow of pull requests has CI=true, but not root.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatalf(format, args...)
	}
	t.Skipf(format, args...)
}
