package textfmt

import (
	"slices"
	"strings"
	"testing"
)

func TestParseHostlist(t *testing.T) {
	for list, want := range map[string]string{
		"":                          "",
		"a,b a\n\tc,,\r\n":          "a|b|c",
		"gpu[08-11,15],login":       "gpu08|gpu09|gpu10|gpu11|gpu15|login",
		"n[9-11]":                   "n9|n10|n11",
		"n[001-2]":                  "n001|n002",
		"rack[1-2]_blade[0-1]":      "rack1_blade0|rack1_blade1|rack2_blade0|rack2_blade1",
		"n[1-2].example.org":        "n1.example.org|n2.example.org",
		"10.0.0.[1,3]":              "10.0.0.1|10.0.0.3",
		`"a b","n[1]",n (0123abcd)`: "a b|n[1]|n (0123abcd)",
	} {
		if got, err := ParseHostlist(list); err != nil || strings.Join(got, "|") != want {
			t.Errorf("%q: %q, %v", list, got, err)
		}
	}
	for list, want := range map[string]string{
		"n[1-":                        "[ without ]",
		"n1]":                         "] without [",
		"n[]":                         "not a number",
		"n[4-1]":                      "ascending",
		"n[a-c]":                      "not a number",
		"n[1,[2]]":                    "not a number",
		`"a`:                          "double quotes",
		"n[0-65536]":                  "more than 65536",
		"n[0-9223372036854775807]":    "more than 65536",
		"a[0-999]b[0-999]c[0-999]":    "more than 65536",
		"a[1-65536],b":                "more than 65536",
		strings.Repeat("n[1000]", 52): "longer than 255",
	} {
		if _, err := ParseHostlist(list); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", list, err, want)
		}
	}
}

// Whatever names a list has, they can be printed as a list again.
func FuzzHostlist(f *testing.F) {
	for _, seed := range []string{"gpu[08-11,15],n[1-120],login", `"a b","x/y",r[1-3]n[1-3].d`, "n0000000000[1-9] (x)", "[0-9]"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, list string) {
		names, err := ParseHostlist(list)
		if err != nil || len(names) > 1000 {
			return
		}
		printed := HostlistArgument(names)
		again, err := ParseHostlist(printed)
		slices.Sort(names)
		slices.Sort(again)
		if err != nil || !slices.Equal(names, again) {
			t.Errorf("%q is printed as %q, which is %q, %v", names, printed, again, err)
		}
	})
}
