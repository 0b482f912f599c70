package accept

import (
	"fmt"

	"busbw/reports/base/textfmt"
)

// formatRates formats two rates with few digits, unless they would then look equal.
func formatRates(a, b float64) (textA, textB string) {
	if textfmt.ShortRate(a) == textfmt.ShortRate(b) {
		return textfmt.Distinct(a, b)
	}
	return textfmt.ShortRate(a), textfmt.ShortRate(b)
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
	return textfmt.OneLine(fmt.Sprintf("%d of %s %s (%s)", len(names), textfmt.Count(total, noun), outcome, textfmt.Some(names)))
}

// formatUnverified returns a clause on the nodes that neither passed nor failed.
func formatUnverified(names []string, total int, noun string) string {
	if len(names) == total && total > 1 {
		return "none of " + textfmt.Count(total, noun) + " could be verified"
	}
	return formatShare(names, total, noun, notVerified)
}
