package textfmt

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// None is printed for a value that is unknown or does not apply.
const None = "—"

// Size formats a size in the largest binary unit that divides it: "64 KiB", "1000 B". It never rounds, so different
// sizes print differently.
func Size(n int64) string {
	units := [...]string{"B", "KiB", "MiB", "GiB", "TiB"}
	u := 0
	for n != 0 && n%1024 == 0 && u < len(units)-1 {
		n /= 1024
		u++
	}
	return fmt.Sprintf("%d %s", n, units[u])
}

// ParseSize parses a size that a user has typed: 8, 64K, 1.5M, 16GiB. All units are powers of 1024, as in nccl-tests.
func ParseSize(s string) (int64, error) {
	t := strings.ToUpper(strings.TrimSpace(s))
	t = strings.TrimSuffix(strings.TrimSuffix(t, "IB"), "B")
	mult := int64(1)
	for i, unit := range []string{"K", "M", "G", "T"} {
		if number, ok := strings.CutSuffix(t, unit); ok {
			t, mult = number, 1<<(10*(i+1))
			break
		}
	}
	t = strings.TrimSpace(t)
	if n, err := strconv.ParseInt(t, 10, 64); err == nil && n >= 0 && n <= math.MaxInt64/mult {
		return n * mult, nil
	}
	x, err := strconv.ParseFloat(t, 64) // nccl-tests takes 0.5G and 1e9, and rounds down
	if err != nil || !(x >= 0) {
		return 0, fmt.Errorf("size %q: expected a number of bytes with an optional K, M, G or T, for example 8, 64K, 1MiB", s)
	}
	if x *= float64(mult); x >= math.MaxInt64 {
		return 0, fmt.Errorf("size %q is too large", s)
	}
	return int64(x), nil
}

// Time formats a time with four significant digits and a suitable unit.
func Time(seconds float64) string {
	for _, u := range [...]struct {
		name string
		size float64
	}{{"s", 1}, {"ms", 1e-3}, {"µs", 1e-6}, {"ns", 1e-9}} {
		if v := seconds / u.size; v >= 0.99995 || u.name == "ns" { // 0.99995 rounds to 1.000
			return fourDigits(v) + " " + u.name
		}
	}
	return None
}

// fourDigits formats v with four significant digits and no exponent.
func fourDigits(v float64) string {
	switch {
	case v < 9.9995:
		return strconv.FormatFloat(v, 'f', 3, 64)
	case v < 99.995:
		return strconv.FormatFloat(v, 'f', 2, 64)
	case v < 999.95:
		return strconv.FormatFloat(v, 'f', 1, 64)
	}
	return strconv.FormatFloat(v, 'f', 0, 64)
}

// Rate formats a bandwidth in GB/s (1e9 bytes) for a table. It is like PreciseRate, but uses an exponent for a value that is
// too small for eight columns.
func Rate(gbps float64) string {
	if gbps > 0 && gbps < 1e-5 {
		return strconv.FormatFloat(gbps, 'e', 1, 64)
	}
	return PreciseRate(gbps)
}

// OptionalRate is like Rate, but returns None unless ok.
func OptionalRate(gbps float64, ok bool) string {
	if !ok {
		return None
	}
	return Rate(gbps)
}

// Percent formats a ratio as a percentage, with one decimal below 10 %.
func Percent(ratio float64) string {
	switch p := 100 * ratio; {
	case p >= 9.95:
		return strconv.FormatFloat(p, 'f', 0, 64) + " %"
	case p >= 0.05 || p == 0:
		return strconv.FormatFloat(p, 'f', 1, 64) + " %"
	}
	return "<0.1 %"
}

// OptionalPercent is like Percent, but returns None unless ok.
func OptionalPercent(ratio float64, ok bool) string {
	if !ok {
		return None
	}
	return Percent(ratio)
}

// PreciseRate formats a bandwidth with two decimals as in nccl-tests, and one from 100 up. It keeps at least two significant digits.
func PreciseRate(gbps float64) string {
	return strconv.FormatFloat(gbps, 'f', preciseDecimals(gbps), 64)
}

func preciseDecimals(v float64) int {
	switch v = math.Abs(v); {
	case v >= 99.995:
		return 1
	case v > 0 && v < 0.0995:
		return 1 - int(math.Floor(math.Log10(v/0.995)))
	}
	return 2
}

// Distinct formats a and b like PreciseRate, with as many more decimals as it takes to print unequal numbers differently.
func Distinct(a, b float64) (textA, textB string) {
	const maxDecimals = 17
	for decimals := max(preciseDecimals(a), preciseDecimals(b)); ; decimals++ {
		textA = strconv.FormatFloat(a, 'f', decimals, 64)
		textB = strconv.FormatFloat(b, 'f', decimals, 64)
		if a == b || textA != textB || decimals >= maxDecimals {
			return textA, textB
		}
	}
}

// Speed formats a bandwidth in both GB/s and Gb/s.
func Speed(gbps float64) string {
	if gbps < 1 {
		return fmt.Sprintf("%.3g GB/s (%.3g Gb/s)", gbps, 8*gbps)
	}
	return fmt.Sprintf("%.2f GB/s (%.0f Gb/s)", gbps, 8*gbps)
}

// SpeedAgainst is like Speed, with enough digits to differ from a nearby limit in both units.
func SpeedAgainst(gbps, limit float64) string {
	if 8*math.Abs(gbps-limit) >= 1 {
		return Speed(gbps)
	}
	inBytes, _ := Distinct(gbps, limit)
	inBits, _ := Distinct(8*gbps, 8*limit)
	return fmt.Sprintf("%s GB/s (%s Gb/s)", inBytes, inBits)
}

// Spread formats the lowest and highest of vs: "5.12 to 5.82".
func Spread(vs []float64) string {
	low, high := Distinct(slices.Min(vs), slices.Max(vs))
	return low + " to " + high
}

// ShortRate formats a rate with few digits, but never as 0.
func ShortRate(v float64) string {
	if v > 0 && v < 1 {
		return PreciseRate(v)
	}
	if v < 10 {
		return fmt.Sprintf("%.2g", v)
	}
	return fmt.Sprintf("%.0f", v)
}
