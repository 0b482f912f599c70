package conclusion

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion/findingmerge"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// FindingGroup is a finding and all nodes that have it.
type FindingGroup struct {
	*record.Finding
	Nodes []string
}

// GroupFindings merges the findings of one cause on several devices, and then those that differ only in their node.
// The most severe come first.
func GroupFindings(fs []record.Finding) (out []FindingGroup) {
	fs = findingmerge.Findings(fs)
	type key struct {
		id, subject, got, want string
		verdict                record.Verdict
	}
	keyOf := func(f *record.Finding) key { return key{f.ID, f.Subject, f.Got, f.Want, f.Verdict} }
	for _, group := range sliceutil.GroupBy(sliceutil.Pointers(fs), keyOf) {
		named := sliceutil.Filter(group, func(f *record.Finding) bool { return f.Node != "" })
		nodes := sliceutil.Map(named, func(f *record.Finding) string { return f.Node })
		out = append(out, FindingGroup{group[0], sliceutil.Distinct(nodes)})
	}
	rank := func(g FindingGroup) int {
		if IsDriverMessage(*g.Finding) { // before the passes, so that a list that is cut has it
			return slices.Index(record.Verdicts, record.Unknown)
		}
		return slices.Index(record.Verdicts, g.Verdict)
	}
	slices.SortStableFunc(out, func(a, b FindingGroup) int { return rank(a) - rank(b) })
	return out
}

// IsDriverMessage reports whether a finding shows an unrecognized message of a live node's driver. It has no verdict, because healthy
// nodes log such lines too, but it may name the cause of a failure.
func IsDriverMessage(f record.Finding) bool {
	return f.ID == findingid.KernelLog && f.Verdict == record.NA
}

// Tally counts findings as text and HTML show them: one cause on many devices of a node counts once.
func Tally(fs []record.Finding) string { return record.Tally(findingmerge.Findings(fs)) }

// DescribeChecks returns the tally as a clause, or "" if there are no findings.
func DescribeChecks(fs []record.Finding) string {
	if len(fs) == 0 {
		return ""
	}
	return "checks: " + Tally(fs)
}

// FromFindings summarizes the findings of checks. next is the step to suggest if no finding has a remedy, or "".
func FromFindings(fs []record.Finding, next string) Conclusion {
	worst := record.Worst(fs)
	c, reason := Conclusion{Verdict: worst}, Stating(worst, readiness(worst, fs))
	reason.Aside = DescribeChecks(fs)
	c.Add(reason)
	c.Propose(StepGoOn, next)
	if len(fs) == 0 {
		return c
	}
	c.AddUnjudged(describeGaps(fs))
	benchmark := slices.IndexFunc(fs, isUnjudgedBenchmark)
	if benchmark >= 0 {
		c.Data = "not checked: the input holds a benchmark table or error, which only busbw report judges"
		c.Propose(StepDecide, textfmt.Printable(fs[benchmark].Remedy))
	}
	if c.Verdict != record.Fail && c.Verdict != record.Warn {
		if benchmark < 0 {
			c.Behind = "none"
		}
		if i := slices.IndexFunc(fs, IsGap); i >= 0 {
			c.Propose(StepDecide, firstStep(textfmt.Printable(fs[i].Remedy)))
		}
		return c
	}
	groups := slices.DeleteFunc(GroupFindings(fs), func(g FindingGroup) bool { return g.Verdict != c.Verdict })
	first := record.FirstCause(sliceutil.Map(groups, func(g FindingGroup) *record.Finding { return g.Finding }))
	if c.Verdict == record.Warn && first.Rank == record.KnownCause {
		first = mostTelling(groups, fs).Finding
	}
	c.Behind = describeFinding(first)
	if len(groups) > 1 {
		c.Behind += fmt.Sprintf("; and %d more", len(groups)-1)
	}
	warnings := sliceutil.Filter(sliceutil.Pointers(fs), func(f *record.Finding) bool { return f.Verdict == record.Warn })
	cause := record.FirstCause(append([]*record.Finding{first}, warnings...))
	if cause != first {
		c.Behind += "; " + describeFinding(cause)
	}
	c.Propose(StepAdvice, firstStep(textfmt.Printable(cause.Remedy)))
	return c
}

// mostTelling returns the first warning that sets nodes apart. Those that all nodes share follow, and then the limits by design.
func mostTelling(warnings []FindingGroup, all []record.Finding) FindingGroup {
	nodes := map[string]bool{}
	for i := range all {
		nodes[all[i].Node] = true
	}
	delete(nodes, "")
	rank := func(g FindingGroup) int {
		switch {
		case g.State == record.ByDesign:
			return 2
		case len(g.Nodes) == len(nodes):
			return 1
		}
		return 0
	}
	return slices.MinFunc(warnings, func(a, b FindingGroup) int { return rank(a) - rank(b) })
}

func isUnjudgedBenchmark(f record.Finding) bool { return f.ID == findingid.Benchmark }

// IsGap reports whether a finding says that a node lacks the evidence for a pass: its job broke off, an output is missing,
// its GPU driver could not be read, it shows no RDMA device although most nodes do, its devices could not be compared
// with the profile, or it has failed a health check that may not fit it.
func IsGap(f record.Finding) bool {
	isDriverUnread := f.ID == findingid.GPUDriver && f.Device == record.Device{}
	lacksRDMA := f.Difference != nil && f.Difference.Fact == record.RDMADevicesFact
	isOpen := f.ID == findingid.Launch || f.ID == findingid.RequiredTest || f.ID == findingid.Hardware || f.ID == findingid.HealthCheck
	return f.Verdict == record.Unknown && (isDriverUnread || lacksRDMA || isOpen)
}

// describeGaps names what could not be judged, and on which nodes.
func describeGaps(fs []record.Finding) string {
	const maxNamed = 5
	var parts []string
	for _, g := range GroupFindings(sliceutil.Filter(fs, IsGap)) {
		text := g.Subject
		if g.ID == findingid.Hardware {
			text += " against the profile"
		}
		if len(g.Nodes) > 0 {
			text += " on " + textfmt.Hostlist(g.Nodes)
		}
		parts = append(parts, textfmt.Printable(text))
	}
	if parts = sliceutil.Distinct(parts); len(parts) > maxNamed {
		parts = append(parts[:maxNamed], fmt.Sprintf("and %d more", len(parts)-maxNamed))
	}
	return strings.Join(parts, "; ")
}

func isEvidence(f record.Finding) bool { return f.Verdict == record.Pass || f.Verdict == record.Fail }

// readiness returns the sentence that follows the verdict of a set of findings.
func readiness(verdict record.Verdict, fs []record.Finding) string {
	var failed []string
	nodes, checked := map[string]bool{}, map[string]bool{} // as for a node's status, warnings alone are no evidence
	for _, f := range fs {
		if f.Node == "" { // the local node, or a comparison of all nodes
			continue
		}
		nodes[f.Node] = true
		if isEvidence(f) {
			checked[f.Node] = true
		}
		if f.Verdict == record.Fail {
			failed = textfmt.AppendUnique(failed, textfmt.SanitizeNode(f.Node))
		}
	}
	n := len(nodes)
	ready := "ready for tests"
	if n > 1 {
		ready = fmt.Sprintf("%d of %d nodes are ready for tests", len(checked), n)
	}
	var text string
	switch {
	case verdict == record.Pass:
		text = ready
	case verdict == record.Warn && (slices.ContainsFunc(fs, isUnjudgedBenchmark) || slices.ContainsFunc(fs, IsGap)):
		text = "there are warnings, and some checks could not be made"
	case verdict == record.Warn && !slices.ContainsFunc(fs, isEvidence):
		return "there are warnings, and no check passed"
	case verdict == record.Warn:
		text = ready + ", with warnings"
	case verdict == record.NA:
		return "no check applies"
	case len(checked) == 0 && verdict == record.Unknown && (n > 0 || len(fs) == 0):
		return "nothing could be checked"
	case verdict == record.Unknown:
		text = "nothing failed, but some checks could not be made"
	case n <= 1:
		text = "not ready for service"
	case len(failed) == 0:
		text = fmt.Sprintf("a check across the %d nodes failed", n)
	default:
		text = fmt.Sprintf("%d of %d nodes failed a check (%s)", len(failed), n, textfmt.Some(failed))
	}
	if unchecked := n - len(checked); unchecked > 0 {
		text += fmt.Sprintf(", %s could not be checked", textfmt.Count(unchecked, "node"))
	}
	return text
}

// describeFinding returns "node: subject: value", without the node if f has none.
func describeFinding(f *record.Finding) string {
	text := f.Subject + ": " + f.Got
	if f.Node != "" {
		text = f.Node + ": " + text
	}
	return textfmt.Printable(text)
}

// firstStep returns a remedy up to its first semicolon outside parentheses.
func firstStep(remedy string) string {
	depth := 0
	for i, c := range remedy {
		switch c {
		case '(':
			depth++
		case ')':
			depth--
		case ';':
			if depth <= 0 {
				return remedy[:i]
			}
		}
	}
	return remedy
}
