package render

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func writeFindingsJUnit(w io.Writer, fs []record.Finding) error {
	suites := junitFindings(fs)
	return suites.write(w)
}

// junitFindings returns a test case for each check, and one for each node. A finding cannot be a case of its own: its subject, its
// device, its node and the number of findings all depend on what is wrong.
func junitFindings(fs []record.Finding) junitSuites {
	all := junitSuites{Name: "busbw"}
	if len(fs) == 0 {
		return all
	}
	checks := junitSuite{Name: "busbw checks"}
	for _, own := range sliceutil.GroupBy(fs, checkOf) {
		checks.Cases = append(checks.Cases, junitVerdict(textfmt.Printable(checkOf(own[0])), "all nodes", own))
	}
	all.add(checks)
	ofNodes := sliceutil.Filter(fs, func(f record.Finding) bool { return f.Node != "" })
	nodes := sliceutil.GroupBy(ofNodes, func(f record.Finding) string { return f.Node })
	for _, own := range nodes {
		node := textfmt.Printable(own[0].Node)
		c := junitVerdict("node", node, own)
		if len(nodes) == 1 { // it has a new name in each container
			c.Name = "this node"
		}
		all.add(junitSuite{Name: node, Cases: []junitCase{c}})
	}
	return all
}

// checkOf names the check of a finding. A kernel log without errors gives one finding, but each kind of error has an id of its own.
func checkOf(f record.Finding) string {
	if strings.HasPrefix(f.ID, "kernel-") || slices.Contains([]string{findingid.GPUXid, findingid.GPUSXid, findingid.IOMMU}, f.ID) {
		return findingid.KernelLog
	}
	return f.ID
}

// junitOutcome is what a finding makes of its test case. The highest one decides.
type junitOutcome int

const (
	junitNotApplicable junitOutcome = iota
	junitPassed
	junitWarned
	junitUnknown
	junitAccepted    // in spite of what is unknown
	junitNotAccepted // although nothing failed
	junitFailed
)

func junitOutcomeOf(f record.Finding) junitOutcome {
	switch {
	case f.Verdict == record.Fail:
		return junitFailed
	case f.ID == findingid.Acceptance && f.Verdict == record.Unknown:
		return junitNotAccepted
	case f.ID == findingid.Acceptance:
		return junitAccepted
	case f.Verdict == record.Unknown:
		return junitUnknown
	case f.Verdict == record.Warn:
		return junitWarned
	case f.Verdict == record.Pass:
		return junitPassed
	}
	return junitNotApplicable
}

// junitVerdict returns one test case for findings. Its text has those that failed, warn or are unknown, the worst first.
func junitVerdict(class, name string, fs []record.Finding) junitCase {
	fs = slices.SortedStableFunc(slices.Values(fs), func(a, b record.Finding) int { return int(junitOutcomeOf(b) - junitOutcomeOf(a)) })
	var text strings.Builder
	for _, f := range fs {
		if f.Verdict != record.Pass && f.Verdict != record.NA {
			writeJUnitFinding(&text, f)
		}
	}
	c, worst := junitCase{Class: class, Name: name}, fs[0]
	message := junitSubject(worst) + ": " + textfmt.Printable(worst.Got)
	switch junitOutcomeOf(worst) {
	case junitFailed:
		c.Failure = &junitMsg{Message: message, Text: text.String()}
	case junitNotAccepted:
		c.Error = &junitMsg{Message: message, Text: text.String()}
	case junitUnknown, junitNotApplicable:
		c.Skipped, c.Out = &junitMsg{Message: string(worst.Verdict) + ": " + message}, text.String()
	default:
		c.Out = text.String()
	}
	return c
}

func junitSubject(f record.Finding) string {
	return textfmt.Printable(strings.TrimPrefix(f.Node+": "+f.Subject, ": "))
}

func writeJUnitFinding(w io.Writer, f record.Finding) {
	fmt.Fprintf(w, "%s %s: %s\n", f.Verdict, textfmt.Printable(f.ID), junitSubject(f))
	fmt.Fprintf(w, "  found: %s\n  expected: %s\n", textfmt.Printable(f.Got), textfmt.Printable(f.Want))
	for _, e := range f.Evidence {
		fmt.Fprintf(w, "  evidence: %s: %s\n", textfmt.Printable(e.From), textfmt.Printable(e.Value))
	}
	if f.Remedy != "" {
		fmt.Fprintf(w, "  fix: %s\n", textfmt.Printable(f.Remedy))
	}
}
