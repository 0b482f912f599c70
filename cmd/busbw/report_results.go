package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/coordinator/measure"
	"busbw/coordinator/pairs"
	"busbw/coordinator/pairs/parse"
	"busbw/coordinator/verdict"
	"busbw/reports/base/atomicfile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/store"
	"busbw/reports/terminal/fmtutil"
)

func (f *reportFlags) judgesPairs() bool { return f.pairs.MinGBps > 0 || f.pairs.Leaves.File != "" }

// isPairTest reports whether a set has the results of busbw pairs, and nothing else.
func isPairTest(set *inputs.Set) bool {
	isOfPairs := func(r record.Result) bool { return r.Verb == record.PairsVerb }
	return len(set.Records) > 0 && sliceutil.All(set.Records, isOfPairs) && set.Attachments.Empty() && !set.Ends.HasLogs()
}

// pairTablesOf returns the tables of results and logs, if they are to be shown as a pair test. Otherwise it returns why not.
func (f *reportFlags) pairTablesOf(args []string, set *inputs.Set) (*parse.Input, error) {
	if !f.judgesPairs() && (f.format != fmtutil.TableFormat || !isPairTest(set)) {
		return nil, pairs.ErrNoPairs
	}
	var all parse.Collector
	for _, file := range slices.Concat(set.Files, set.Strays) {
		if file.Text == nil || !file.Text.Attachments.Empty() {
			continue
		}
		if err := all.AddLog(file.Path, file.Records, file.Text); err != nil {
			return nil, fmt.Errorf("%s: %w", file.Path, err)
		}
	}
	return all.Input(strings.Join(args, ", "))
}

// judge returns the verdict on all files. A sweep that was stopped while it measured its advice has all launches of its variants, so
// only their comparison shows that it is unfinished.
func (f *reportFlags) judge(args []string, set *inputs.Set) verdict.FileVerdict {
	v := verdict.OfFiles(args, &set.Loaded, f.loadedProfile)
	for i := range set.Stored {
		if _, t, _ := judgeStoredSweep(&set.Stored[i]); t != nil {
			v.AddSweep(t)
		}
	}
	return v
}

// showResults shows results, logs and stored reports. tables may be nil. The verdict on all files sets the exit status, so it follows
// each view that ends otherwise.
func (f *reportFlags) showResults(out, errs io.Writer, args []string, set *inputs.Set, tables *parse.Input) error {
	noteRunning(errs, args, set)
	for _, file := range set.Files {
		if f.format == fmtutil.JSONFormat && !file.Text.Own { // it is read like a results file
			file.Text.Annotate(file.Records)
		}
	}
	v := f.judge(args, set)
	if tables != nil && f.judgesPairs() {
		return f.judgeAsPairs(out, errs, set, tables, &v)
	}
	views, rest, err := f.showViews(out, errs, set, tables)
	if err != nil {
		return err
	}
	c := &v.Conclusion
	if set.Ends.HasLogs() && isStandaloneFormat(f.format) {
		c = v.Standalone()
	}
	if rest != nil {
		if err := f.writeMeasurements(out, errs, rest, &v, c, set.LeftOut); err != nil {
			return err
		}
	}
	if f.plot && len(set.Results) > 0 {
		if err := render.Plot(out, set.Results); err != nil {
			return err
		}
	}
	if err := writeLimits(out, errs, f.format, v.Limits); err != nil {
		return err
	}
	isTerminal, accepted := isTerminalFormat(f.format), set.Attachments.Accepted
	if isTerminal {
		writeChanges(out, v.Changes)
	}
	hasOnlyOneView := len(views) == 1 && len(set.Stored) <= 1 && rest == nil
	viewHasConcluded := hasOnlyOneView && v.Limits.Name == "" && endsAlike(views[0], c)
	switch {
	case viewHasConcluded:
	case len(accepted) > 1 && isTerminal:
		err = writeEachConclusion(out, conclusion.OfEach(accepted), c)
	case len(views) > 0:
		err = writeEachConclusion(out, nil, c)
	case set.Ends.HasContent() || isTerminal && c.Nodes != "":
		err = writeConclusion(out, errs, f.format, c, v.Unreadable)
	}
	if err != nil {
		return err
	}
	return exitError(c, v.Unreadable)
}

// endsAlike reports whether two conclusions give the same exit status.
func endsAlike(a, b *conclusion.Conclusion) bool {
	hasFound := func(c *conclusion.Conclusion) bool { return c.Failed() || c.Unverified }
	return hasFound(a) == hasFound(b) && (hasFound(a) || a.Incomplete == b.Incomplete)
}

// judgeAsPairs judges by --min and --leaves. These replace the limits that a pair test has stored, but hide no other fault.
func (f *reportFlags) judgeAsPairs(out, errs io.Writer, set *inputs.Set, tables *parse.Input, v *verdict.FileVerdict) error {
	err := f.pairs.judgeTables(out, tables, nil)
	ofFiles := exitError(&v.Conclusion, v.Unreadable)
	if isPairTest(set) || !isWorse(ofFiles, err) {
		return err
	}
	if isTerminalFormat(f.format) {
		return cmp.Or(writeEachConclusion(out, nil, &v.Conclusion), ofFiles)
	}
	return cmp.Or(writeConclusion(out, errs, f.format, &v.Conclusion, v.Unreadable), ofFiles)
}

// isWorse reports whether outcome a must replace b: anything replaces a pass, and a fault replaces "incomplete".
func isWorse(a, b error) bool {
	if b == nil {
		return a != nil
	}
	return errors.Is(a, errFound) && isConcluded(b)
}

// writeMeasurements renders records with their findings. c is the conclusion of all files.
func (f *reportFlags) writeMeasurements(out, errs io.Writer, loaded *imports.Loaded, v *verdict.FileVerdict, c *conclusion.Conclusion,
	leftOut []string,
) error {
	shown, logged := loaded.Attachments, loaded.Ends.Findings()
	if f.hasListedFindings && !isStandaloneFormat(f.format) {
		logged = nil
	}
	shown.Final = c
	if f.format == fmtutil.HTMLFormat || f.format == fmtutil.MarkdownFormat { // their readers do not see the warnings
		noted := *c
		noted.AddNote(strings.Join(leftOut, "; "))
		shown = v.Page
		shown.Final = &noted
	}
	shown.Findings = slices.Concat(shown.Findings, logged, measure.MissingGPUFindings(loaded.Records), attachedLimits(v.Limits, f.format))
	records := loaded.Results
	if f.format == fmtutil.JSONFormat {
		records = loaded.Records
	}
	if err := render.RenderWith(out, f.format, records, shown); errors.Is(err, render.ErrNoPlace) {
		return usageError{err}
	} else if err != nil {
		return err
	}
	noteNotShown(errs, f.format, loaded, logged)
	noteDifferences(errs, f.format, loaded.Results)
	if f.format == fmtutil.NCCLFormat && render.LacksHalf(loaded.Results) {
		fmt.Fprintln(errs, "busbw: note: N/A marks sizes that were measured only in place or only out of place; "+
			"programs that parse the text of nccl-tests expect both (busbw run --inplace both)")
	}
	return nil
}

// noteNotShown names what a format has no place for.
func noteNotShown(errs io.Writer, format string, loaded *imports.Loaded, logged []record.Finding) {
	around, hasResults := loaded.Attachments, len(loaded.Results) > 0
	findings, hasCalls := len(around.Findings)+len(logged), len(around.Calls) > 0
	around.Calls = nil
	var hidden []string
	if (hasResults || hasCalls) && (findings > 0 || !around.Empty()) {
		hidden = append(hidden, textfmt.Count(findings, "finding"))
	}
	if hasResults && hasCalls {
		hidden = append(hidden, "the calls of a job")
	}
	if hidden != nil && !render.ShowsAttachments(format) {
		fmt.Fprintf(errs, "busbw: note: %s are not shown in %s; html, md, table and detail show them\n", strings.Join(hidden, " and "), format)
	}
}

// writeEachConclusion writes some conclusions, and then that of all files.
func writeEachConclusion(out io.Writer, each []conclusion.Titled, ofAll *conclusion.Conclusion) error {
	for _, c := range append(each, conclusion.Titled{Title: "all files", Conclusion: *ofAll}) {
		fmt.Fprint(out, "\n", c.Title, ":")
		if err := c.Write(out); err != nil {
			return err
		}
	}
	return nil
}

// noteRunning says which of the named files and stored directories a command is still writing.
func noteRunning(errs io.Writer, args []string, set *inputs.Set) {
	dirs := sliceutil.Map(set.Stored, func(o store.Output) string { return o.Path })
	for _, name := range sliceutil.Distinct(slices.Concat(args, dirs)) {
		if name != "-" && (atomicfile.IsLocked(name) || measure.IsRunning(name)) {
			fmt.Fprintf(errs, "busbw: note: the command that writes %s is still running\n", textfmt.Printable(name))
		}
	}
}
