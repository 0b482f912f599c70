package diff

import (
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
	"busbw/reports/record"
)

// maxFailures is the number of new failures that the conclusion states. It counts the others.
const maxFailures = 2

// A fault identifies a failure on one node. A shared part has no node.
type fault struct{ id, part, node string }

// newFailures returns the variant's failures, each with only the nodes that did not have it in the baseline.
func (c *Comparison) newFailures() (found []record.Failure) {
	before, after := &c.sides[0].Report, &c.sides[1].Report
	if before.Verdict == record.Fail && len(before.Details.Failures) == 0 {
		return nil // early releases do not list their failures
	}
	known := map[fault]bool{}
	for _, f := range before.Details.Failures {
		known[fault{id: f.ID, part: f.Part}] = true
		for _, node := range f.Nodes {
			known[fault{f.ID, f.Part, node}] = true
		}
	}
	for _, f := range after.Details.Failures {
		f.Nodes = sliceutil.Filter(f.Nodes, func(node string) bool { return !known[fault{f.ID, f.Part, node}] })
		if len(f.Nodes) > 0 || !known[fault{id: f.ID, part: f.Part}] {
			found = append(found, f)
		}
	}
	return found
}

// setback says what fails only in the variant, and what to do about it. text is "" if nothing got worse.
func (c *Comparison) setback() (text, remedy string) {
	variant := &c.sides[1]
	if failures := c.newFailures(); len(failures) > 0 {
		parts := sliceutil.Map(failures[:min(len(failures), maxFailures)], failureText)
		if more := len(failures) - len(parts); more > 0 {
			parts = append(parts, textfmt.Count(more, "more new failure")+" in its report")
		}
		return "new failure in " + variant.Label + ": " + strings.Join(parts, "; "), textfmt.SanitizeText(failures[0].Remedy)
	}
	if !c.noLongerPasses() && !slices.ContainsFunc(c.moves, move.isForTheWorse) {
		return "", ""
	}
	own := variant.Report.Conclusion // for example, it was interrupted
	return variant.Label + ": " + textfmt.SanitizeText(textfmt.Clauses(own.Nodes, own.Behind)), ""
}

// failureText returns a text such as "gpu[000-007]: NCCL's network: sockets, expected the node's RDMA ports".
func failureText(f record.Failure) string {
	const maxLen = 160 // of each field; the report has the rest
	text := textfmt.Sanitize(f.Got, maxLen)
	if f.Part != "" {
		text = textfmt.Sanitize(f.Part, maxLen) + ": " + text
	}
	if len(f.Nodes) > 0 {
		text = compare.NameNodes(f.Nodes) + ": " + text
	}
	if f.Want != "" {
		text += ", expected " + textfmt.Sanitize(f.Want, maxLen)
	}
	if f.Cause != "" {
		text += " (likely cause: " + textfmt.Sanitize(f.Cause, maxLen) + ")"
	}
	return text
}
