// Package skiptest decides what happens to a test that may not run: it is long, its result is cached,
// or its machine lacks a tool or a right.
package skiptest

import (
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strings"
	"testing"
)

const (
	countVariable = "BUSBW_TEST_SKIPS" // names the file of .ci/count-skips
	lastLineMark  = "!"                // begins a line of that file that is printed last, instead of being counted
)

// Missing skips a test for the reason given. Under CI=true it fails instead, because CI installs what the tests need.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	if inCI() {
		t.Fatalf(format, args...)
	}
	count(1, fmt.Sprintf(format, args...))
	t.Skipf(format, args...)
}

// All skips all tests of a package if .ci/count-skips will report that. Otherwise, and in CI, the package fails: go test would
// print only "ok". It is for TestMain, and ends the process.
func All(reason, remedy string) {
	tests, err := countTests()
	if err != nil || inCI() || os.Getenv(countVariable) == "" {
		log.Fatalf("no test of this package can run: %s. %s", reason, remedy)
	}
	count(tests, reason)
	count(1, lastLineMark+reason+". "+remedy)
	fmt.Println("testing: warning: no tests to run\nskipped:", reason) // go test then marks the package [no tests to run]
	os.Exit(0)
}

// AllBut runs only one test of a package, and counts the others as skipped. It is for TestMain, and ends the process.
func AllBut(m *testing.M, test, reason string) {
	flag.Parse()
	if isListing := flag.Lookup("test.list").Value.String() != ""; !isListing {
		tests, _ := countTests()
		count(max(0, tests-1), reason)
		fmt.Println("skipped:", reason)
	}
	_ = flag.Set("test.run", "^"+test+"$") // the flag exists
	os.Exit(m.Run())
}

func countTests() (int, error) {
	names, err := exec.Command(os.Args[0], "-test.list=^(Test|Fuzz|Example)").Output()
	return strings.Count(string(names), "\n"), err
}

// NeedRoot skips a test for other users. It does so in CI too, which repeats such tests as root (.ci/longtests).
func NeedRoot(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		count(1, "root is required")
		t.Skip("root is required")
	}
}

func inCI() bool { return os.Getenv("CI") == "true" }

// count appends a line for each skipped test to the file of .ci/count-skips. That has a new name each time, so go test
// does not take such a package's result from its cache.
func count(tests int, reason string) {
	if file, err := os.OpenFile(os.Getenv(countVariable), os.O_WRONLY|os.O_APPEND, 0); err == nil {
		defer file.Close()
		fmt.Fprint(file, strings.Repeat(strings.Join(strings.Fields(reason), " ")+"\n", tests))
	}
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
