package main

import (
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

// expectGateJUnit checks that the JUnit report of a gate agrees with its exit status. It returns what junitOf does.
func expectGateJUnit(t *testing.T, name string, want int, files ...string) (names []string, failures int) {
	t.Helper()
	var text strings.Builder
	var status int
	names, failures = junitOf(t, func(format string, out io.Writer) error {
		end := (&compareFlags{margin: "2%", format: format, failIf: "slower=5%"}).run(io.MultiWriter(out, &text), io.Discard, files)
		status = statusOf(end)
		return end
	})
	if hasError := strings.Contains(text.String(), "<error"); status != want || failures > 0 != (want == exitFound) ||
		hasError != (want == exitFail) {
		t.Errorf("%s: exit status %d, expected %d, with the report\n%s", name, status, want, &text)
	}
	return names, failures
}

func TestGateJUnitKeepsItsNames(t *testing.T) {
	t.Chdir(t.TempDir())
	random := rand.New(rand.NewPCG(5, 6))
	write := func(file string, launches int, slowdown float64, last int64) {
		n, text := wholeTest(), ""
		n.factor, n.slowdown, n.keep, n.cut = 32, slowdown, upToSize(last), last < n.max
		for range launches {
			text += n.log(random)
		}
		clitest.WriteFile(t, file, text)
	}
	write("old", 8, 1, 1<<30)
	write("same", 8, 1, 1<<30)
	want, _ := expectGateJUnit(t, "same", exitOK, "old", "same")
	if len(want) != 11 { // five sizes in two placements, and the conclusion
		t.Fatalf("cases: %q", want)
	}
	write("slow", 8, 1.2, 1<<30)
	write("cut", 8, 1, 1<<25)
	write("few", 2, 1.2, 1<<30)
	for _, c := range []struct {
		file             string
		status, failures int
	}{{"slow", exitFound, 11}, {"cut", exitFound, 3}, {"few", exitFail, 0}} {
		if got, failures := expectGateJUnit(t, c.file, c.status, "old", c.file); !slices.Equal(got, want) || failures != c.failures {
			t.Errorf("%s: %d failures, expected %d, in %q", c.file, failures, c.failures, got)
		}
	}
	expectGateJUnit(t, "no such file", exitFail, "old", "missing")
}
