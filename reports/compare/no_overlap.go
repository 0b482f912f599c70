package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
)

// noOverlapError returns the error of a comparison without rows.
func (c *Comparison) noOverlapError(sides []Input, apart []string) error {
	for side := 1; side < len(sides); side++ {
		if g := c.gap(side); g.lost != nil && g.end != "" {
			return fmt.Errorf("%w: %s %w; it %s", ErrNothingInCommon, sides[side].Label, ErrLost, g.end)
		}
	}
	if end := c.gap(0).end; end != "" && len(measuredOps(sides[0].Samples)) == 0 {
		return fmt.Errorf("%w: %s %s", ErrNothingInCommon, sides[0].Label, end)
	}
	return fmt.Errorf("%w: %s", ErrNothingInCommon, explainNoOverlap(sides, apart))
}

// explainNoOverlap returns why the sides have no case in common.
func explainNoOverlap(sides []Input, apart []string) string {
	var why []string
	for _, d := range slices.Concat([]string{"op", "scope", "dtype", "size"}, apart) {
		values := disjointValues(sides, func(r *Sample) string { return caseField(r, d) })
		if values == "" {
			continue
		}
		if d == "scope" {
			if ranks := disjointRanks(sides); ranks != "" {
				why = append(why, "the test has "+ranks)
				if !anySide(sides, func(r Sample) bool { return r.Groups > 1 }) {
					continue // each scope is only a name for all ranks
				}
			}
		}
		why = append(why, d+" is "+values)
	}
	if why == nil {
		return "the inputs share no combination of operation, scope and size"
	}
	return strings.Join(why, "; ")
}

// disjointRanks is disjointValues for the ranks and nodes that took part. It returns "" if some are unknown.
func disjointRanks(sides []Input) string {
	if anySide(sides, func(r Sample) bool { return r.Ranks == 0 }) {
		return ""
	}
	lacksNodes := anySide(sides, func(r Sample) bool { return r.Nodes == 0 })
	return disjointValues(sides, func(r *Sample) string {
		ranks := textfmt.Count(r.TotalRanks(), "rank")
		if lacksNodes {
			return ranks
		}
		return ranks + " on " + textfmt.Count(r.Nodes, "node")
	})
}

// disjointValues returns a text such as "float in A and half in B", or "" if the baseline shares a value with a variant.
func disjointValues(sides []Input, of func(*Sample) string) string {
	const maxListed = 5
	values := make([][]string, len(sides))
	for i, s := range sides {
		for j := range s.Samples {
			values[i] = textfmt.AppendUnique(values[i], cmp.Or(textfmt.SanitizeCell(of(&s.Samples[j])), "unknown"))
		}
	}
	ofVariants := slices.Concat(values[1:]...)
	if slices.ContainsFunc(values[0], func(v string) bool { return slices.Contains(ofVariants, v) }) {
		return ""
	}
	var parts []string
	for i, v := range values {
		if len(v) > maxListed {
			v = append(v[:maxListed], "…")
		}
		parts = append(parts, strings.Join(v, ", ")+" in "+sides[i].Label)
	}
	return strings.Join(parts, " and ")
}

func caseField(r *Sample, d string) string {
	switch d {
	case "op":
		return r.Op
	case "scope":
		return r.Scope
	case "dtype":
		return r.Dtype
	case "size":
		if !r.HasSize() {
			return ""
		}
		return textfmt.Size(r.RequestedBytes())
	}
	return dimension(r, d)
}
