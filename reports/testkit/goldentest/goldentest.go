package goldentest

import (
	"bytes"
	"flag"
	"os"
	"regexp"
	"strconv"
	"testing"
)

// Update is the -update flag. Run go test ./PACKAGE -update, then review the changes with git diff.
var Update = flag.Bool("update", false, "write golden files and the manual's tables anew")

// Check fails the test if got differs from the golden file, except in the last digits of long fractions.
// With -update, it rewrites the file first.
func Check(t testing.TB, file string, got []byte) {
	t.Helper()
	if *Update {
		if err := os.WriteFile(file, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(rounded(got), rounded(want)) {
		t.Errorf("%s differs from this (go test -update writes it anew):\n%s", file, got)
	}
}

// rounded shortens long decimal fractions to ten digits. On arm64, Go fuses multiplications and additions, which changes the last of 17.
func rounded(text []byte) []byte {
	return regexp.MustCompile(`\d+\.\d{10,}`).ReplaceAllFunc(text, func(number []byte) []byte {
		x, _ := strconv.ParseFloat(string(number), 64) // the pattern matches only numbers
		return strconv.AppendFloat(nil, x, 'g', 10, 64)
	})
}
