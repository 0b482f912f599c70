package textio

import (
	"fmt"
	"slices"
	"testing"
)

func TestEachWarningOnce(t *testing.T) {
	var w Warnings
	for i := range 300 {
		w.Add(fmt.Sprintf("a.log:%d", i+3), fmt.Sprintf("a row is cut off after %d fields: %q", i%4, fmt.Sprint("x\" ", i)))
	}
	w.Add("a.log:9", "it is empty")
	want := []string{`a.log:3: a row is cut off after 0 fields: "x\" 0"; and 299 more like it`, "a.log:9: it is empty"}
	if got := w.List(); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	both := append(w.List(), "b.log:1: a row is cut off after 7 fields: \"y\"; and 4 more like it")
	want[0] = `a.log:3: a row is cut off after 0 fields: "x\" 0"; and 304 more like it`
	if got := MergeWarnings(both); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	for i := range 2 * maxKinds {
		w.Add("", fmt.Sprintf("%c", 'a'+rune(i)))
	}
	if got := w.List(); len(got) != maxKinds+1 {
		t.Errorf("%d lines", len(got))
	}
}
