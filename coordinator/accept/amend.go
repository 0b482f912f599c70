package accept

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// An Amendment is what other inputs show about the nodes and the fabric of a stored acceptance.
type Amendment struct {
	Files    []string
	Findings []record.Finding    // those without a node are about the cluster
	Statuses []NodeStatus        // that the findings give their nodes
	Outcome  []conclusion.Reason // the failures and gaps that no finding shows
	Cause    string              // of those, as a findings line
	Step     string              // for those
}

// Amend adds other inputs to a report that ParseReport has returned. They can make a status worse, but never better.
func (r *Report) Amend(a Amendment) {
	before, verdictBefore, hadCauses := r.Statuses(), r.Verdict, len(r.Causes) > 0
	added, strangers := r.addFindings(a)
	r.addCauses(added)
	r.dropExamined()
	r.addToHealth(added)
	if len(a.Files) > 0 {
		r.Covered = textfmt.AppendUnique(r.Covered, "the files "+strings.Join(textfmt.PrintableAll(a.Files), ", "))
	}
	r.Verdict = worstOf(r.Verdict, r.overallVerdict())
	c := &r.Conclusion
	failsCluster := slices.ContainsFunc(added, func(f record.Finding) bool { return f.Node == "" && f.Verdict == record.Fail })
	if r.Verdict != verdictBefore || failsCluster || !slices.Equal(r.Statuses(), before) {
		c.Verdict = r.Verdict
		kept := c.ReasonsOf(conclusion.Gap, conclusion.Omission)
		*c = c.WithReasons(append(conclusion.OfAcceptance(r.Verdict, r.amendedSummary(), r.hasSkippedStage()), kept...)...)
		r.amendAdvice(added, hadCauses)
	}
	wasOK := c.OK()
	c.Add(a.Outcome...)
	if len(strangers) > 0 {
		c.MarkIncomplete("the output of " + textfmt.Some(textfmt.PrintableAll(strangers)) + " matches no node of the acceptance")
		a.Step = cmp.Or(a.Step, "name each file or its directory after its node, or leave it out")
	}
	if wasOK && !c.OK() {
		c.Behind = cmp.Or(a.Cause, c.Behind)
		c.DropStep()
		c.Propose(conclusion.StepAdvice, a.Step)
		r.Screen.Next = rowOf(conclusion.NextLabel, a.Step)
	}
	r.Verdict = worstOf(r.Verdict, c.Verdict)
	r.Gaps = sliceutil.Distinct(append(r.Gaps, r.gapsOf(sliceutil.Filter(added, isUnknown))...))
	r.amendSummary(len(a.Files))
}

func isUnknown(f record.Finding) bool { return f.Verdict == record.Unknown }

func worstOf(a, b record.Verdict) record.Verdict {
	worstFirst := []record.Verdict{record.Fail, record.Unknown, record.Warn, record.Pass, record.NA}
	return worstFirst[min(slices.Index(worstFirst, a), slices.Index(worstFirst, b))]
}

// rowOf returns a closing line, unless its text is empty.
func rowOf(label, text string) [][2]string {
	if text == "" {
		return nil
	}
	return [][2]string{{label, text}}
}

// addFindings gives the nodes their findings and statuses. It returns the findings that it has added, and the nodes of the others.
func (r *Report) addFindings(a Amendment) (added []record.Finding, strangers []string) {
	byNode, given := map[string][]record.Finding{}, map[string]NodeStatus{}
	stored := map[string][]record.Finding{"": r.Set}
	for _, n := range r.Nodes {
		byNode[n.Node], stored[n.Node] = nil, n.Findings
	}
	for _, f := range a.Findings {
		saysSame := func(g record.Finding) bool {
			return g.ID == f.ID && g.Subject == f.Subject && g.Verdict == f.Verdict && g.Got == f.Got
		}
		if slices.ContainsFunc(stored[f.Node], saysSame) { // as when a file is given again
			continue
		}
		own, isNode := byNode[f.Node]
		f.Explained = f.Verdict == record.Fail
		switch {
		case isNode:
			byNode[f.Node], added = append(own, f), append(added, f)
		case f.Node == "":
			r.Set, added = append(r.Set, f), append(added, f)
		default:
			strangers = append(strangers, f.Node)
		}
	}
	for _, s := range WorstStatuses(a.Statuses) {
		given[s.Node] = s
	}
	verdicts := map[string]record.Verdict{}
	for _, n := range sliceutil.Pointers(r.Nodes) {
		if n.Findings = append(n.Findings, byNode[n.Node]...); byNode[n.Node] == nil {
			continue
		}
		status := n.Status
		if s := given[n.Node]; s.Status.severity() > status.severity() {
			status = s.Status
		}
		n.setStatus(status, reasonAmong(n.Node, n.Findings))
		verdicts[n.Node] = n.Verdict
	}
	if r.NodeTable != nil {
		for _, row := range sliceutil.Pointers(r.NodeTable.Rows) {
			row.Verdict = cmp.Or(verdicts[row.Node], row.Verdict)
		}
	}
	return added, sliceutil.Distinct(strangers)
}

// reasonAmong returns the finding that explains why a node without a failure does not pass.
func reasonAmong(node string, findings []record.Finding) *record.Finding {
	if i := slices.IndexFunc(findings, isUnknown); i >= 0 {
		return &findings[i]
	}
	return Untested{Test: "its other inputs", Why: "they do not clear it"}.of(node)
}

// addCauses lists the new failures and warnings on the screen, and the failures on the certificate.
func (r *Report) addCauses(added []record.Finding) {
	problems := sliceutil.Filter(added, func(f record.Finding) bool { return f.Verdict == record.Fail || f.Verdict == record.Warn })
	causes := causesOfFindings(problems)
	r.Causes = append(r.Causes, causes...)
	s := screenBuilder{fixes: map[string]bool{}}
	for i, c := range causes[:min(len(causes), maxListedCauses)] {
		if s.entry(c.Verdict, c.Text); !s.fixes[c.Remedy] {
			s.Entries[i].Fix, s.fixes[c.Remedy] = c.Remedy, true
		}
	}
	if more := causes[len(s.Entries):]; len(more) > 0 {
		s.entry(more[0].Verdict, fmt.Sprintf("and %d more in the report", len(more)))
	}
	s.addUnknowns(sliceutil.Filter(added, isUnknown))
	r.Screen.Entries = append(r.Screen.Entries, s.Entries...)
	slices.SortStableFunc(r.Screen.Entries, func(a, b Entry) int { return compareVerdicts(a.Verdict, b.Verdict) })

	base, isOfCluster := r.retestBase()
	for _, g := range conclusion.GroupFindings(problems) {
		if g.Verdict != record.Fail {
			continue
		}
		f := record.Failure{ID: g.ID, Nodes: g.Nodes, Part: g.Subject, Got: g.Got, Want: g.Want, Remedy: g.Remedy, Command: base}
		if len(g.Nodes) > 0 && !isOfCluster {
			f.Command += " " + hostFlag(onlyFlag, g.Nodes)
		}
		for _, id := range r.Identities {
			if slices.Equal(g.Nodes, []string{id.Node}) {
				f.Identifiers = identifiersOf(g.Device.Name, id.Parts)
			}
		}
		r.Failures = append(r.Failures, f)
	}
}

// addToHealth counts the new checks among those of the acceptance.
func (r *Report) addToHealth(added []record.Finding) {
	h, more := r.Health, (&Input{Findings: added}).healthResult()
	if h == nil || more.Judged+more.Unknown == 0 {
		return
	}
	switch {
	case more.Judged == 0:
	case more.Verdict == h.Verdict:
		h.Nodes = union(h.Nodes, more.Nodes)
	case h.Judged == 0 || compareVerdicts(more.Verdict, h.Verdict) < 0:
		h.Outcome = more.Outcome
	}
	h.Judged, h.Failed, h.Unknown, h.IDs = h.Judged+more.Judged, h.Failed+more.Failed, h.Unknown+more.Unknown, union(h.IDs, more.IDs)
}

// amendedSummary is summary for a stored report, which no longer shows what its failures share.
func (r *Report) amendedSummary() string {
	var failed, unverified, clauses []string
	for _, s := range r.Statuses() {
		switch s.Status {
		case Failed:
			failed = append(failed, s.Node)
		case Unverified:
			unverified = append(unverified, s.Node)
		}
	}
	total := len(r.Statuses())
	if len(failed) > 0 {
		clauses = append(clauses, formatShare(failed, total, "node", "failed"))
	}
	if i := slices.IndexFunc(r.Set, func(f record.Finding) bool { return f.Verdict == record.Fail }); i >= 0 {
		clauses = append(clauses, textfmt.OneLine("the cluster failed: "+r.Set[i].Subject))
	}
	if len(unverified) > 0 {
		clauses = append(clauses, formatUnverified(unverified, total, "node"))
	}
	if clauses == nil {
		return formatAll(total, "node") + " passed, with warnings"
	}
	return strings.Join(clauses, "; ")
}

// amendAdvice makes the findings and the re-test those of all nodes that do not pass.
func (r *Report) amendAdvice(added []record.Finding, hadCauses bool) {
	c, first := &r.Conclusion, conclusion.FromFindings(added, "")
	if first.Verdict == record.Fail || first.Verdict == record.Warn {
		if !hadCauses { // the line says that there are none
			c.Behind = ""
		}
		c.Behind = textfmt.Clauses(c.Behind, first.Behind)
	}
	if r.OK() {
		return
	}
	var open []string
	for _, s := range r.Statuses() {
		if s.Status != Passed {
			open = append(open, s.Node)
		}
	}
	command, isOfCluster := r.retestBase()
	if !isOfCluster && len(open) > 0 && len(open) < len(r.Nodes) {
		command += " " + hostFlag(onlyFlag, open)
	}
	c.DropStep()
	c.Propose(conclusion.StepAdvice, thenRetest("apply the fixes, and save the tools' output again", command))
	r.Screen.Next = rowOf(conclusion.RetestLabel, command)
}

// retestBase returns the re-test without --only, and whether a failure needs a test of the whole cluster. The commands of the
// failures know best, because they have the soak and the long rounds that showed them.
func (r *Report) retestBase() (command string, isOfCluster bool) {
	for _, f := range r.Failures {
		base, _, hasOnly := strings.Cut(f.Command, " "+onlyFlag+" ")
		if !hasOnly && f.Command != "" {
			return f.Command, true
		}
		if len(base) > len(command) {
			command = base
		}
	}
	var flags string
	if r.Profile != "" {
		flags = "--profile " + textfmt.ShellQuote(r.Profile)
	}
	return cmp.Or(command, r.Retest, new(Input).commandWith(record.AcceptVerb, flags)), false
}

// amendSummary renews the closing lines of the screen that follow from the conclusion.
func (r *Report) amendSummary(files int) {
	renewed := conclusion.Conclusion{Nodes: r.Conclusion.Nodes, Status: DescribeStatuses(r.Statuses())}
	rows := renewed.Rows()
	for _, row := range r.Screen.Summary {
		if row[0] != conclusion.ResultLabel && row[0] != conclusion.StatusLabel && row[0] != conclusion.UnjudgedLabel {
			rows = append(rows, row)
		}
	}
	rows = append(rows, rowOf(conclusion.UnjudgedLabel, r.Conclusion.Unjudged)...)
	if files > 0 {
		rows = append(rows, [2]string{conclusion.NoteLabel, "this includes " + textfmt.Count(files, "other file")})
	}
	r.Screen.Summary = rows
}
