package accept

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"busbw/reports/textfmt"
)

// formatSpeed formats a bandwidth in both GB/s and Gb/s.
func formatSpeed(gbps float64) string {
	if gbps < 1 {
		return fmt.Sprintf("%.3g GB/s (%.3g Gb/s)", gbps, 8*gbps)
	}
	return fmt.Sprintf("%.2f GB/s (%.0f Gb/s)", gbps, 8*gbps)
}

// formatSpeedAgainst is like formatSpeed, with enough digits to differ from a nearby limit in both units.
func formatSpeedAgainst(gbps, limit float64) string {
	if 8*math.Abs(gbps-limit) >= 1 {
		return formatSpeed(gbps)
	}
	inBytes, _ := textfmt.Distinct(gbps, limit)
	inBits, _ := textfmt.Distinct(8*gbps, 8*limit)
	return fmt.Sprintf("%s GB/s (%s Gb/s)", inBytes, inBits)
}

// formatRange formats the lowest and highest of vs: "5.12 to 5.82".
func formatRange(vs []float64) string {
	low, high := textfmt.Distinct(slices.Min(vs), slices.Max(vs))
	return low + " to " + high
}

// formatRates formats two rates with few digits, unless they would then look equal.
func formatRates(a, b float64) (textA, textB string) {
	if formatRate(a) == formatRate(b) {
		return textfmt.Distinct(a, b)
	}
	return formatRate(a), formatRate(b)
}

// formatAll returns "all 6 nodes", or "the node".
func formatAll(n int, noun string) string {
	if n == 1 {
		return "the " + noun
	}
	return "all " + textfmt.Count(n, noun)
}

// formatShare returns a clause such as "1 of 6 nodes failed (gpu-04)". It names some of the nodes, unless all are meant.
func formatShare(names []string, total int, noun, outcome string) string {
	if len(names) == total {
		return formatAll(total, noun) + " " + outcome
	}
	return oneLine(fmt.Sprintf("%d of %s %s (%s)", len(names), textfmt.Count(total, noun), outcome, textfmt.Some(names)))
}

// formatUnverified returns a clause on the nodes that neither passed nor failed.
func formatUnverified(names []string, total int, noun string) string {
	if len(names) == total && total > 1 {
		return "none of " + textfmt.Count(total, noun) + " could be verified"
	}
	return formatShare(names, total, noun, notVerified)
}

// formatRate formats a rate with few digits, but never as 0.
func formatRate(v float64) string {
	if v < 10 {
		return fmt.Sprintf("%.2g", v)
	}
	return fmt.Sprintf("%.0f", v)
}

// oneLine replaces control characters, which text from other machines may contain, with spaces.
func oneLine(s string) string {
	return strings.Map(func(c rune) rune {
		if c < ' ' || c >= 0x7f && c < 0xa0 {
			return ' '
		}
		return c
	}, s)
}
