package verdict

import (
	"slices"

	"busbw/coordinator/measure"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/store"
)

// A FileVerdict is the verdict on stored results, reports and logs.
type FileVerdict struct {
	Verdict
	Page conclusion.Attachments // those of the files, and the verdicts on their last pair test

	logged []record.Finding
}

// OfFiles returns the verdict on what was loaded from the arguments in files. For busbw's own files, it is that of the commands which
// wrote them. It gives the records of loaded the line rates of --network. If p is nil, each run is judged by the
// profile that it has stored.
func OfFiles(files []string, loaded *imports.Loaded, p *profile.Profile) (v FileVerdict) {
	var unrestored error
	if p == nil {
		v.Limits, unrestored = byStoredProfiles(loaded)
	} else {
		v.Limits = byOneProfile(p, loaded)
	}
	v.Page, v.logged = loaded.Attachments, loaded.Ends.Findings()
	c := &v.Conclusion
	var accepted conclusion.Conclusion // of the acceptances, whose step holds only if no later rule changes their outcome
	if all := slices.Concat(v.Page.Accepted, loaded.Beside); len(all) > 0 {
		accepted = ofAcceptances(all, *loaded, v.Limits)
		*c = accepted
		c.DropStep()
		v.Limits.conclude(c)
	} else {
		*c = ofRecords(*loaded, v.Limits, &v.Page)
		addYardsticks(c, loaded.Results, v.Limits)
		if slices.ContainsFunc(loaded.Records, isOfJudgedAcceptance(loaded.Stored)) {
			c.AddUnjudged("the nodes of the acceptance, whose verdict is in its report.json")
		}
	}
	v.Changes = addHistory(c, loaded.Records)
	addChecks(c, *loaded)
	requireGPUDirect(c, p, v.logged)
	addUnfinished(c, files, loaded, p != nil && !p.Implied)
	if c.OK() { // a failure in a log decides the exit status
		markEnd(c, loaded.Ends.Unreadable())
	}
	if accepted.Failed() || !c.Failed() && c.Incomplete == accepted.Incomplete {
		c.Propose(accepted.Step().Kind, accepted.Next)
	}
	addExpectation(c, loaded.Results, v.Limits, files)
	adviseUnjudged(c, loaded.Results, v.Limits, files)
	advisePlan(c, loaded.Results, files)
	if cut := loaded.Ends.CutTests(loaded.Results); cut > 0 && v.Limits.isGate && c.OK() {
		c.MarkIncomplete("the summary is missing from " + textfmt.Count(cut, "test") + ", which may have stopped")
		c.Propose(conclusion.StepUndecided, conclusion.NextWholeLog)
	}
	v.Limits.requireEvidence(c)
	if unrestored != nil && c.OK() {
		c.MarkIncomplete(textfmt.SanitizeText(unrestored.Error()) + "; give --profile")
	}
	if calls := loaded.Attachments.Calls; len(calls) > 0 && len(loaded.Records) == 0 && c.OK() && c.Nodes == "" {
		c.Data = ""
		c.Add(conclusion.Reason{Kind: conclusion.Summary, Text: calls.Summary()})
		if _, err := calls.Tests(); err != nil {
			c.AddNote("--workload cannot measure this job: " + err.Error())
		} else {
			c.Propose(conclusion.StepGoOn, "busbw run --workload "+textfmt.ShellQuote(likeArgument(files))+" --ssh HOSTS")
		}
	}
	c.AddNote(loaded.Ends.Unlisted())
	c.FillIn(v.Limits.wordForFiles)
	return v
}

// requireGPUDirect fails the logs in which NCCL disabled GPUDirect RDMA, if p demands it. It changes their findings.
func requireGPUDirect(c *conclusion.Conclusion, p *profile.Profile, logged []record.Finding) {
	for _, f := range sliceutil.Pointers(logged) {
		if p.EnforceGPUDirect(f) {
			c.Fail("NCCL disabled GPUDirect RDMA, which profile " + textfmt.SanitizeCell(p.Name) + " demands")
			c.Propose(conclusion.StepSlowPath, f.Remedy)
		}
	}
}

// A Sweep is a stored sweep with its own conclusion.
type Sweep struct {
	Stored     *store.Output
	Conclusion conclusion.Conclusion
}

// OfFilesAndSweeps is OfFiles for files among which are sweeps. These end as their command did, unless a profile judges them too.
func OfFilesAndSweeps(files []string, loaded *imports.Loaded, p *profile.Profile, sweeps []Sweep) (v FileVerdict) {
	if len(sweeps) == 0 {
		return OfFiles(files, loaded, p)
	}
	var all []conclusion.Conclusion
	isOfSweep := map[string]bool{} // by run
	for _, s := range sweeps {
		all = append(all, s.Conclusion)
		for _, path := range s.Stored.Results {
			for _, r := range sliceutil.Pointers(s.Stored.Records[path]) {
				isOfSweep[r.Run] = true
			}
		}
	}
	rest := *loaded
	if p == nil {
		rest = selectRecords(rest, func(r record.Result) bool { return !isOfSweep[r.Run] })
	}
	if len(rest.Records) > 0 || rest.Ends.HasLogs() || !rest.Attachments.Empty() || len(rest.Stored) > len(sweeps) {
		v = OfFiles(files, &rest, p)
		all = slices.Insert(all, 0, v.Conclusion)
	}
	v.Conclusion = conclusion.Merge(all[0], all[1:]...)
	return v
}

// addUnfinished adds the runs, sweeps and acceptances that have not stored all that they planned.
func addUnfinished(c *conclusion.Conclusion, files []string, loaded *imports.Loaded, isGate bool) {
	if loaded.Ends.HasUnfinishedRun(loaded.Results) && c.OK() {
		c.MarkIncomplete("the text is of a run that did not finish")
	}
	if slices.Contains(files, "-") && !isGate { // it may be a selection, made with jq
		c.AddUnjudged(missingResults(loaded.Results), missingPairTests(loaded.Results))
	} else {
		markMissing(c, loaded.Results)
	}
	for i := range loaded.Stored {
		stored := &loaded.Stored[i]
		if sweep, err := measure.SweepOf(stored); err == nil && sweep.Unfinished() != "" {
			c.MarkIncomplete(sweep.Unfinished())
		}
		if stored.LacksVerdict() {
			c.MarkIncomplete("the acceptance has not stored a verdict, so no node has passed")
			c.Propose(conclusion.StepUnfinished, "repeat busbw accept, unless it is still running")
		}
	}
}

// wordForFiles adds the profile to a step. Files do not say how to reach their nodes.
func (l Limits) wordForFiles(step conclusion.Step) string {
	switch step.Kind {
	case conclusion.StepStraggler:
		return step.Text + l.profile.Flags()
	case conclusion.StepMissedLimit, conclusion.StepSlowPorts:
		command := step.Text + " --ssh HOSTS" + l.profile.Flags() + "  # finds the slow part"
		if l.Notes != nil {
			return "if the nodes have other ports than assumed, add --network; otherwise: " + command
		}
		return command
	}
	return step.Text
}

// Standalone returns the conclusion of logs for a page or a JUnit report. These are read without the exit status and the summary, so a
// warning too becomes the first line.
func (v *FileVerdict) Standalone() *conclusion.Conclusion {
	return imports.LeadWithWarning(v.Conclusion, slices.Concat(v.logged, v.Limits.Findings))
}

// DoubtOfPass says why one kind of input that passes cannot speak for measurements that have no verdict, or returns "".
func DoubtOfPass(parts []conclusion.Conclusion) string {
	unjudged := sliceutil.Filter(parts, func(c conclusion.Conclusion) bool { return c.Nodes == "" })
	switch {
	case slices.ContainsFunc(unjudged, func(c conclusion.Conclusion) bool { return c.Slow }):
		return "the measurements look slow; give --profile to judge them"
	case slices.ContainsFunc(unjudged, func(c conclusion.Conclusion) bool { return c.Has(conclusion.Omission) }):
		return "no fault was found, but the measurements are incomplete"
	}
	return ""
}

// OfInputs returns the conclusion of a report from those of each kind of input. unread says why files could not be read whole.
func OfInputs(parts []conclusion.Conclusion, unread []error) (c conclusion.Conclusion) {
	if len(parts) > 0 {
		c = conclusion.Merge(parts[0], parts[1:]...)
	}
	if doubt := DoubtOfPass(parts); doubt != "" && c.OK() && c.Nodes != "" {
		c.Verdict = record.Warn
		c.Add(conclusion.Stating(record.Warn, doubt))
	}
	if len(unread) == 0 {
		return c
	}
	if !c.Failed() {
		c.DropStep()
		c.Propose(conclusion.StepUndecided, "get that file again; if it is no input, move it away")
	}
	causes := sliceutil.Map(unread, func(err error) string { return textfmt.SanitizeText(err.Error()) })
	c.MarkIncomplete("could not read " + textfmt.List(causes, 2))
	return c
}
