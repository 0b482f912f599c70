package textfmt

import (
	"math"
	"strings"
	"testing"
)

func TestUnits(t *testing.T) {
	for n, want := range map[int64]string{0: "0 B", 8: "8 B", 1000: "1000 B", 1024: "1 KiB", 1536: "1536 B",
		65536: "64 KiB", 1 << 20: "1 MiB", 3 << 19: "1536 KiB", 1 << 40: "1 TiB", 1 << 50: "1024 TiB"} {
		if got := Size(n); got != want {
			t.Errorf("%d: %q, want %q", n, got, want)
		}
	}
	for s, want := range map[float64]string{0: "0.000 ns", 5e-10: "0.500 ns", 1.2344e-6: "1.234 µs",
		9.9996e-6: "10.00 µs", 0.99996e-3: "1.000 ms", 123.44e-6: "123.4 µs", 2: "2.000 s", 12345: "12345 s"} {
		if got := Time(s); got != want {
			t.Errorf("%g s: %q, want %q", s, got, want)
		}
	}
	for g, want := range map[float64]string{0.00381: "0.0038", 0.018: "0.018", 0.01: "0.010", 0.1: "0.10", 5.318: "5.32",
		99.999: "100.0", 1234.56: "1234.6", 1e-5: "0.000010", 3e-7: "3.0e-07"} {
		if got := Rate(g); got != want {
			t.Errorf("%g GB/s: %q, want %q", g, got, want)
		}
	}
	for r, want := range map[float64]string{0.5: "50 %", 0.0996: "10 %", 0.0312: "3.1 %", 0.0001: "<0.1 %", 0: "0.0 %", 1.2: "120 %"} {
		if got := Percent(r); got != want {
			t.Errorf("%g: %q, want %q", r, got, want)
		}
	}
	if OptionalRate(math.NaN(), false) != None || OptionalPercent(0, false) != None {
		t.Error("what is absent is not printed as such")
	}
	if got := Sanitize("a\tb\x1b\u202e"+strings.Repeat("x", 50), 10); got != "a b??xxxxx…" {
		t.Errorf("clean: %q", got)
	}
}

func TestDistinct(t *testing.T) {
	for _, c := range []struct {
		a, b float64
		want string
	}{
		{45.1, 49, "45.10 49.00"}, {0.0184, 0.0242, "0.018 0.024"}, {49.001, 49.004, "49.001 49.004"},
		{399.99, 400, "399.99 400.00"}, {450, 450, "450.0 450.0"}, {0, 0.00452, "0.0000 0.0045"}, {0.0996, 0.00996, "0.100 0.010"},
	} {
		if a, b := Distinct(c.a, c.b); a+" "+b != c.want {
			t.Errorf("Distinct(%g, %g) = %s %s, want %s", c.a, c.b, a, b, c.want)
		}
	}
}
