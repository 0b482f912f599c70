package accept

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// advice is what the conclusion of an acceptance says beside its verdict.
type advice struct {
	findings string
	remedy   string
	command  string // to run after the remedy
	note     string
	unjudged string // what was not judged, besides the gaps that the screen lists
	isListed bool   // findings and remedy repeat a cause or a finding, which the screen lists anyway
}

// next returns the remedy and the command as one step.
func (a *advice) next() string {
	if a.command == "" {
		return textfmt.OneLine(a.remedy)
	}
	return thenRetest(a.remedy, a.command)
}

// conclude sets the advice and the conclusion of an acceptance.
func (in *Input) conclude(r *Report) {
	c, retest := in.baseConclusion(r.Verdict), in.newRetester(r.Nodes, r.Set)
	a := in.advise(r, retest)
	if c.Data != "" && len(retest.open) == 0 {
		a.remedy, a.command = "find the part with busbw pairs, which validates the data of each pair", retest.of(nil)
	}
	if in.HungInNode && namedCauses(r.Causes) == nil {
		a.remedy, a.isListed = record.SuspectP2P, false
	}
	if in.OwnError != "" {
		a = in.withOwnError(a, r, retest)
	}
	if in.NCCLError.IsKnown() {
		a = in.withNCCLError(a, r, retest)
	}
	if in.HungInNode && a.remedy != record.SuspectP2P { // another step comes first
		a.note = textfmt.Clauses(a.note, "for the hang, "+record.SuspectP2P)
	}
	if r.OK() && in.isRetest() {
		command, note := in.deliveryAdvice()
		a.command, a.note = command, textfmt.Clauses(a.note, note)
	}
	if len(in.ReplacedPartners) > 0 && slices.ContainsFunc(r.Nodes, func(n NodeReport) bool { return n.Status == Unverified }) {
		reasons := textfmt.List(sliceutil.Map(in.ReplacedPartners, ReplacedPartner.String), 2) // too few may have remained
		a.note = textfmt.Clauses(textfmt.OneLine(reasons), a.note)
	}
	if hint := in.fasterInterface(); hint != "" {
		a.note = textfmt.Clauses(hint, a.note)
	}
	if len(r.Passing()) > 0 {
		c.AddUnjudged(in.pathGap())
	}
	c.AddUnjudged(r.unreadWithoutRoot())
	a.unjudged = c.Unjudged
	if len(r.Passing()) > 0 {
		others := r.gapsOf(slices.DeleteFunc(r.findingsWith(record.Unknown), conclusion.NeedsRoot))
		c.AddUnjudged(textfmt.OneLine(textfmt.List(others, 1)))
	}
	summary := r.summary() + in.partnersClause(r)
	if !in.isRetest() && len(in.OtherWorkers) > 0 { // a re-test is about its nodes alone
		r.LeftOut = in.OtherWorkers
		summary += textfmt.OneLine("; present but left out: " + textfmt.Hostlist(r.LeftOut))
	}
	c.Verdict, c.Behind, c.Note = r.Verdict, textfmt.OneLine(a.findings), a.note
	c.Propose(conclusion.StepAdvice, a.next())
	c.Add(conclusion.OfAcceptance(r.Verdict, summary, r.hasSkippedStage())...)
	if in.Ended != "" {
		c.MarkIncomplete(in.Ended)
	}
	r.advice, r.Conclusion, r.Retest = a, c, in.commandWith(in.verb(), in.passedOn(""))
}

// DescribeLost names hosts whose worker is dead, for the line of what was not judged. It returns "" if there are none.
func DescribeLost(hosts []string) string {
	if len(hosts) == 0 {
		return ""
	}
	return textfmt.Hostlist(textfmt.PrintableAll(hosts)) + " (" + deadWorker + ")"
}

const deadWorker = "the worker is dead"

// DeadWorkerRemedy is the step for a host whose worker is dead.
const DeadWorkerRemedy = "start its worker again, or leave the node out with --exclude"

// Dead is what such a host lacks.
func Dead() Untested {
	return Untested{Test: "all tests", Why: deadWorker, Remedy: DeadWorkerRemedy, Skipped: true}
}

// DeadWorkers returns a finding for each such host, which keeps it from passing.
func DeadWorkers(hosts []string) []record.Finding {
	return sliceutil.Map(hosts, func(host string) record.Finding { return *Dead().of(host) })
}

// fasterInterface says how to measure a faster interface that all nodes have, or returns "".
func (in *Input) fasterInterface() string {
	for i := range in.Results {
		if hint, ok := in.Results[i].Gaps.Lookup(record.GapInterface); ok {
			return textfmt.OneLine(hint)
		}
	}
	return ""
}

// pathGap names what pair tests over TCP leave open on nodes that pass, because NCCL has used their ports, or returns "".
func (in *Input) pathGap() string {
	for i := range in.Results {
		if r := &in.Results[i]; r.Scope == record.PairScope {
			if why, fellBack := conclusion.TCPFallback(r); fellBack {
				return "RDMA writes between the ports, because the pairs ran over TCP (" + why + ")"
			}
		}
	}
	return ""
}

func (in *Input) advise(r *Report, retest *retester) advice {
	causes, fabric := namedCauses(r.Causes), in.fabricFault()
	broken, noNCCL := r.firstWithRemedy(findingid.Launch), r.firstWithRemedy(findingid.NCCL)
	switch {
	case r.OK() && r.Coverage != nil && noNCCL != nil: // more is open than after any other warning
		return advice{findings: "warning: no " + noNCCL.Subject + ": " + noNCCL.Got, remedy: noNCCL.Remedy, isListed: true}
	case r.Verdict == record.Unknown && !r.hasSkippedStage() && broken != nil:
		return advice{findings: inconclusive(broken), remedy: broken.Remedy, command: retest.ofAll(nil), isListed: true}
	case len(causes) > 0 && causes[0].sweeps():
		return adviceOn(causes, "")
	case len(causes) > 0:
		return adviceOn(causes, retest.ofAll(suspectsOf(causes)))
	case r.SetupFault != "":
		return advice{findings: "a setup problem: " + r.SetupFault, remedy: in.SetupRemedy, command: retest.of(nil), isListed: true}
	case fabric != nil && fabric.Verdict == r.Verdict:
		return advice{findings: fabric.Subject + ": " + gotAndWant(*fabric), remedy: fabric.Remedy, command: retest.of(nil), isListed: true}
	case r.Verdict == record.Unknown && in.lacksPartners(r):
		return advice{findings: "too few partners: the other nodes are busy or faulty", command: retest.of(nil),
			remedy: "free two nodes as partners; busbw finds them, or name them with " +
				hostFlag("--nodelist", retest.open) + ",NODE1,NODE2"}
	case r.Verdict == record.Unknown:
		return in.adviseOnUnknown(r, retest)
	}
	worst := slices.DeleteFunc(slices.Clone(r.Causes), func(c Cause) bool { return c.Verdict != r.Verdict })
	switch {
	case r.Verdict == record.Fail:
		return adviceOn(worst, retest.of(nil))
	case len(worst) > 0:
		a := adviceOn(worst, "")
		a.findings = "warning: " + a.findings
		return a
	}
	findings, next := in.openPairs()
	return advice{findings: findings, remedy: next, isListed: next == ""}
}

// adviceOn names the causes, and the remedy for the first.
func adviceOn(causes []Cause, command string) advice {
	if len(causes) == 0 { // they are all on partners
		return advice{command: command}
	}
	return advice{findings: summarizeCauses(causes), remedy: causes[0].Remedy, command: command, isListed: true}
}

func (in *Input) adviseOnUnknown(r *Report, retest *retester) advice {
	if f := r.openMiss(); f != nil {
		return advice{findings: "unknown: " + f.Subject + ": " + gotAndWant(*f), remedy: f.Remedy, command: retest.of(nil), isListed: true}
	}
	doubt := ""
	if in.Pairs != nil && !r.hasSkippedStage() { // longer tests would not complete a stage
		doubt = in.Pairs.Doubt
	}
	if doubt != "" || len(r.Gaps) == 0 {
		why := in.withUnconfirmedNode(cmp.Or(doubt, "nothing was verified"))
		a := in.followUp(record.AcceptVerb)
		a.findings = "unknown: " + why
		return a
	}
	a := advice{findings: "unknown: " + in.withUnconfirmedNode(r.Gaps[0]), command: retest.ofAll(nil), isListed: true}
	if f := r.firstWithRemedy(findingid.RequiredTest); f != nil && (!r.hasSkippedStage() || in.Untested[f.Node].Skipped) {
		a.findings, a.remedy = inconclusive(f), f.Remedy
		if f.State == record.ByDesign { // no repair makes the same command pass
			a.command = ""
		}
		busy := slices.DeleteFunc(slices.Clone(r.Causes), func(c Cause) bool { return c.ID != findingid.GPUProcesses })
		if in.Untested[f.Node].Skipped && len(busy) > 0 {
			a.findings = "not measured: " + summarizeCauses(busy)
		}
	}
	return a
}

// withOwnError returns the advice after an error that did not depend on the nodes.
func (in *Input) withOwnError(a advice, r *Report, retest *retester) advice {
	why := "busbw's own code may be the cause, so no node is blamed: " + textfmt.OneLine(in.OwnError)
	if in.Pairs == nil && len(in.Nodes) > 1 { // no test has shown that the network carries data
		why = "the nodes may be on different fabrics; otherwise the network or " + why
	}
	const otherEngine = "to accept with NCCL alone, add --engine nccl"
	const selftest = "busbw selftest  # on one node; " + otherEngine
	switch {
	case len(r.Quarantined()) > 0 || namedCauses(r.Causes) != nil:
		a.note = why + "; " + selftest
		return a
	case in.validationFailure() != "": // one node spoils the data of its whole group, so it may be the cause after all
		return advice{findings: why, remedy: "run busbw selftest on all nodes (" + otherEngine + ")", command: retest.ofAll(nil)}
	}
	return advice{findings: why, command: selftest}
}

// withNCCLError returns the advice after NCCL has ended a stage for a known cause. No re-test passes before that is repaired,
// so it goes before the other causes, whose fixes are listed with them.
func (in *Input) withNCCLError(a advice, r *Report, retest *retester) advice {
	findings, causes := conclusion.DescribeErrorCause(in.NCCLError), namedCauses(r.Causes)
	if len(causes) > 0 {
		findings += "; " + summarizeCauses(causes)
	}
	return advice{findings: findings, remedy: in.NCCLError.Remedy, command: retest.ofAll(suspectsOf(causes)), note: a.note}
}

// inconclusive words a test that a node did not complete.
func inconclusive(f *record.Finding) string {
	return textfmt.OneLine(fmt.Sprintf("unknown: %s: %s: %s", f.Node, f.Subject, f.Got))
}

// firstWithRemedy returns a node's unknown finding that has the id and a remedy, or nil.
func (r *Report) firstWithRemedy(id string) *record.Finding {
	for _, n := range r.Nodes {
		for i := range n.Findings {
			if f := &n.Findings[i]; f.ID == id && f.Verdict == record.Unknown && f.Remedy != "" {
				return f
			}
		}
	}
	return nil
}
