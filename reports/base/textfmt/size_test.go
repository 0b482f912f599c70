package textfmt

import "testing"

func TestParseSize(t *testing.T) {
	for in, want := range map[string]int64{"8": 8, "64K": 64 << 10, "64k": 64 << 10, "1MiB": 1 << 20,
		"1mb": 1 << 20, "2G": 2 << 30, "3T": 3 << 40, "0": 0, "5B": 5, "1.5M": 3 << 19, "1e9": 1e9} {
		if got, err := ParseSize(in); err != nil || got != want {
			t.Errorf("%q is %d, %v; want %d", in, got, err, want)
		}
	}
	for _, in := range []string{"", "K", "-1", "nan", "inf", "9999999T", "1X", "8 8"} {
		if got, err := ParseSize(in); err == nil {
			t.Errorf("%q gave %d, want an error", in, got)
		}
	}
}
