package main

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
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
func why(known bool) string { if known == false { return "it is unknown" }; return "" }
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
	o.text = true
	if sample, err = run(o, []string{"."}); err != nil || len(sample) != 3 {
		t.Errorf("with -text, %v are drawn, want the 2 survivors and the condition of why; %v", sample, err)
	}
}

func TestFilesLimitTheirPackage(t *testing.T) {
	t.Chdir(t.TempDir())
	code := func(pkg, function string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte("package " + pkg + "\nfunc " + function + "(n int) bool { return n < 100 }")}
	}
	module := fstest.MapFS{
		"go.mod": {Data: []byte("module m\ngo 1.26")}, "a/named.go": code("a", "named"), "a/other.go": code("a", "other"),
		"a/a_test.go": code("a", "helper"), "b/whole.go": code("b", "whole"),
	}
	if err := os.CopyFS(".", module); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"./a": "named other", "a/named.go": "named", "./a/named.go ./b": "named whole", "a/named.go a/other.go": "named other",
		"a/a_test.go": "", "a/named.go a/absent.go": "",
	} {
		patterns, files, err := splitArguments(strings.Fields(args))
		if err != nil {
			t.Fatal(err)
		}
		targets, err := load(patterns)
		if err != nil {
			t.Fatal(err)
		}
		faults, err := faultsIn(targets, files, false)
		var functions []string
		for _, f := range faults {
			functions = append(functions, f.function.Name.Name)
		}
		if got := strings.Join(slices.Compact(functions), " "); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: faults in %q, %v; want them in %q", args, got, err, want)
		}
	}
}
