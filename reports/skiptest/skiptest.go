// Package skiptest decides what happens to a test that may not run: it is long, its result is cached,
// or its machine lacks a tool or a right.
package skiptest

import (
	"flag"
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

// Denied skips a test that lacks a right. For root, that is a defect of the machine, and is treated like Missing.
func Denied(t testing.TB, format string, args ...any) {
	t.Helper()
	if os.Geteuid() == 0 {
		Missing(t, format, args...)
	}
	t.Skipf(format, args...)
}

// First returns the first n cases with -short, and otherwise all.
func First[Case any](n int, cases []Case) []Case {
	if testing.Short() {
		return cases[:n]
	}
	return cases
}

// NeverCache keeps go test from caching this run's result. The cache does not see what a child process reads, so a
// package that compiles the product must call this in TestMain. go test caches only a run that has logged its inputs.
func NeverCache() {
	flag.Parse()
	if err := flag.Set("test.testlogfile", ""); err != nil {
		panic(err)
	}
}
