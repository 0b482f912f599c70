package main

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"busbw/coordinator/accept"
	"busbw/coordinator/pairs/parse"
	"busbw/coordinator/verdict"
	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion"
	"busbw/reports/inputs"
	"busbw/reports/terminal/fmtutil"
)

// A report is the verdicts on each kind of input, and the one on all.
type report struct {
	args   []string
	set    *inputs.Set
	others *otherInputs

	results *verdict.FileVerdict // nil if there are none, or they are judged as a pair test
	tables  []verdict.PairTable
	checks  *verdict.Checks // nil without tool output
	end     conclusion.Conclusion

	amended *accept.Report // the acceptance with all other inputs, or nil
}

// judgeAll judges all inputs.
func (f *reportFlags) judgeAll(errs io.Writer, args []string, set *inputs.Set, others *otherInputs) (*report, error) {
	r := &report{args: args, set: set, others: others}
	hasResults := set.Ends.HasContent() || !set.Attachments.Empty()
	measured, noPairs := f.pairTablesOf(args, set)
	if f.judgesPairs() && measured == nil && !others.hasTables {
		return nil, usageError{fmt.Errorf("--min and --leaves need measurements between pairs of nodes: %w", noPairs)}
	}
	captures := others.captures(set.Unread, hasResults)
	if err := f.judgePairs(r, measured, hasResults); err != nil {
		return nil, err
	}
	var parts []conclusion.Conclusion
	if r.tables != nil {
		parts = append(parts, *verdict.OfPairs(r.tables))
	}
	if hasResults {
		noteRunning(errs, args, set)
		v := f.judgeResults(args, set, others.hasToolOutput)
		// The limits of a pair test replace those that it has stored, but hide no other fault.
		addsFault := !v.OK() && !(isPairTest(set) && f.judgesPairs()) && !(measured != nil && parts[0].Failed())
		if measured == nil {
			r.results, parts = &v, slices.Insert(parts, 0, v.Conclusion)
		} else if addsFault {
			parts = append(parts, v.Conclusion)
		}
	}
	unread := sliceutil.Map(set.Unread, func(u inputs.Unread) error { return u.Err })
	nodes := r.evidenceOfMeasurements()
	others.check.known = nodes.Known
	if accepted := r.acceptanceToAmend(f.certificate != ""); accepted != nil && r.results != nil {
		r.addFailedJobs(nodes)
		return r, f.amend(errs, r, accepted, nodes, captures, verdict.OfInputs(parts, unread))
	}
	if f.certificate != "" {
		return nil, usageError{errors.New(certificateFlag + " needs exactly one acceptance among the inputs")}
	}
	if others.hasToolOutput {
		found, err := others.check.judgeCaptures(errs, others.name, captures)
		switch {
		case err != nil && len(parts) == 0:
			return nil, err
		case err != nil:
			unread = append(unread, err)
		default:
			r.checks = others.check.conclude(found)
			nodes.AddToolOutput(r.checks.Statuses)
			parts = append(parts, r.checks.Conclusion)
		}
	}
	r.end = verdict.OfInputs(parts, unread)
	if r.checks != nil && len(parts) > 1 {
		r.describeNodes(nodes, parts)
	}
	return r, nil
}

// describeNodes sets the status line of a report that has measurements and tool output. The last part is that of the tool output.
func (r *report) describeNodes(nodes *verdict.NodeEvidence, parts []conclusion.Conclusion) {
	r.addFailedJobs(nodes)
	for _, a := range sliceutil.Pointers(r.set.Attachments.Accepted) {
		nodes.Add(nil, accept.StatusesOf(a))
	}
	measured := conclusion.Merge(parts[0], parts[1:len(parts)-1]...)
	hasDoubt := verdict.DoubtOfPass(parts) != ""
	if measured.Has(conclusion.Gap, conclusion.Omission) {
		for _, file := range sliceutil.Pointers(r.set.Files) {
			if !file.IsOfAcceptance() {
				nodes.AddUnfinished(file.Path, file.Text, file.Records)
			}
		}
	}
	looksSlow := hasDoubt && measured.Slow // without a profile, no rule says on which nodes
	hasUnchargedGap := (hasDoubt || measured.Has(conclusion.Gap)) && !nodes.IsCharged()
	if looksSlow || hasUnchargedGap {
		nodes.WithholdPasses()
	}
	nodes.MarkLacking(&r.end)
	r.end.Status = nodes.Describe()
	if r.end.OK() && hasDoubt {
		r.end.Status = "" // no rule has judged the measurements
	}
}

// evidenceOfMeasurements returns what the results, logs and pair tables show about single nodes, apart from acceptances.
func (r *report) evidenceOfMeasurements() *verdict.NodeEvidence {
	nodes := verdict.NewNodeEvidence(&r.set.Loaded, r.tables)
	nodes.AddTables(r.tables)
	if r.results != nil {
		nodes.AddLimits(r.results.Limits)
	}
	for _, file := range sliceutil.Pointers(r.set.Files) {
		if checks := file.Text.Attachments.Checks(); len(checks) > 0 {
			nodes.AddChecks(slices.Clone(checks), nodes.NodeOfFile(file.Path), nil)
		}
	}
	return nodes
}

// addFailedJobs comes after the tool output, which may be all that names the node in a log's path.
func (r *report) addFailedJobs(nodes *verdict.NodeEvidence) {
	for _, file := range sliceutil.Pointers(r.set.Files) {
		if why, hosts := file.Fault(); why != "" {
			nodes.AddFailedJob(file.Path, why, hosts)
		}
	}
}

// judgePairs judges the tables of the results and logs, which may be nil, and those of other programs.
func (f *reportFlags) judgePairs(r *report, measured *parse.Input, hasResults bool) error {
	if measured == nil && !r.others.hasTables {
		return nil
	}
	if err := readLeaves(&f.pairs.PairTests); err != nil {
		return usageError{err}
	}
	var err error
	if measured != nil {
		if r.tables, err = f.pairs.judgeTables(measured, nil); err != nil {
			return err
		}
	}
	if !r.others.hasTables {
		return nil
	}
	saved, err := r.others.tables.Input(r.others.name)
	if err != nil {
		return err
	}
	flags := f.pairs
	if hasResults || r.others.hasToolOutput { // the profile is for those
		flags.Profile = nil
	}
	tables, err := flags.judgeTables(saved, nil)
	if err == nil && flags.Profile != f.pairs.Profile {
		tables[0].End.AddUnjudged("the pair tables by the profile, because a table does not say what was measured")
	}
	r.tables = append(r.tables, tables...)
	return err
}

// judgeResults returns the verdict on the results, logs and stored reports. Beside checks that pass, a log's warning must come first.
func (f *reportFlags) judgeResults(args []string, set *inputs.Set, hasChecks bool) verdict.FileVerdict {
	for _, file := range set.Files {
		if f.format == fmtutil.JSONFormat && !file.Text.Own { // it is read like a results file
			file.Text.Annotate(file.Records)
		}
	}
	var sweeps []verdict.Sweep
	for _, dir := range sliceutil.Pointers(set.Stored) {
		if _, t, _ := judgeStoredSweep(dir); t != nil {
			sweeps = append(sweeps, verdict.Sweep{Stored: dir, Conclusion: t.Conclude()})
		}
	}
	v := verdict.OfFilesAndSweeps(args, &set.Loaded, f.loadedProfile, sweeps)
	if set.Ends.HasLogs() && (hasChecks || isStandaloneFormat(f.format)) {
		v.Conclusion = *v.Standalone()
	}
	return v
}
