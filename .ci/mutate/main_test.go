package main

import (
	"os"
	"slices"
	"testing"
	"time"
)

// The test of this module is far from the limit and never passes the second condition, and one of its tests is broken.
func TestKnownSurvivors(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod": "module m\ngo 1.26",
		"m.go": `package m
import "fmt"
func slow(n int, known bool) bool { return known && n < 100 }
func text(n int) string { return fmt.Sprint(n+1, " nodes") }
func first[T any](a [1]int) int { return a[0] }`,
		"m_test.go": `package m
import "testing"
func TestBroken(t *testing.T) { slow(1, true); t.Fail() }
func TestSlow(t *testing.T) { if !slow(1, true) || slow(150, true) { t.Fail() } }`,
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	o := options{count: 100, limit: time.Minute, journal: journal{"caught"}}
	sample, err := run(o, []string{"."})
	var left []string
	for _, f := range survivors(sample, "m") {
		left = append(left, f.with)
	}
	slices.Sort(left)
	if want := []string{"(true || (known))", "n <= 100"}; err != nil || len(sample) != 5 || !slices.Equal(left, want) {
		t.Errorf("%q of %d faults survive, want %q of 5; %v", left, len(sample), want, err)
	}
	o.tests = "TestBroken"
	if sample, err = run(o, []string{"."}); err != nil || len(sample) != 2 || sample[0].reached {
		t.Errorf("after the journal, %v are drawn, want the 2 survivors, which no chosen test reaches; %v", sample, err)
	}
}
