package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure"
	"busbw/coordinator/pairs"
	"busbw/coordinator/pairs/parse"
	"busbw/coordinator/verdict"
	"busbw/reports/atomicfile"
	"busbw/reports/conclusion"
	"busbw/reports/fmtutil"
	"busbw/reports/imports"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/sliceutil"
	"busbw/reports/store"
	"busbw/reports/textfmt"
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
		c = v.Standalone().Final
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
	switch {
	case len(views) == 1 && rest == nil && v.Limits.Name == "" && endsAlike(views[0], c):
	case len(accepted) > 1 && isTerminal:
		err = writeEachConclusion(out, conclusion.OfEach(accepted), c)
	case len(views) > 0:
		err = writeEachConclusion(out, nil, c)
	case set.Ends.HasContent() || isTerminal && c.Nodes != "":
		err = writeConclusion(out, errs, f.format, c)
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
	if err := f.pairs.prepareForReport(); err != nil {
		return err
	}
	err := f.pairs.judgeTables(out, tables, nil)
	ofFiles := exitError(&v.Conclusion, v.Unreadable)
	if isWorse := ofFiles != nil && (err == nil || errors.Is(ofFiles, errFound) && isConcluded(err)); !isWorse || isPairTest(set) {
		return err
	}
	if isTerminalFormat(f.format) {
		return cmp.Or(writeEachConclusion(out, nil, &v.Conclusion), ofFiles)
	}
	return cmp.Or(writeConclusion(out, errs, f.format, &v.Conclusion), ofFiles)
}

// showViews shows a pair test, sweeps and an acceptance as their own commands did, and returns the conclusions that they ended with.
// rest is what remains to be shown, or nil.
func (f *reportFlags) showViews(out, errs io.Writer, set *inputs.Set, tables *parse.Input) (
	views []*conclusion.Conclusion, rest *imports.Loaded, err error,
) {
	if f.format != fmtutil.TableFormat {
		return nil, &set.Loaded, nil
	}
	if tables != nil {
		c, err := f.pairs.showPairTest(out, tables)
		return []*conclusion.Conclusion{c}, nil, err
	}
	isShown := map[string]bool{} // by directory
	for i := range set.Stored {
		stored := &set.Stored[i]
		var c *conclusion.Conclusion
		report := acceptanceIn(set, stored)
		switch {
		case report != nil && len(set.Attachments.Accepted) > 1: // each gets its conclusion
			isShown[filepath.Clean(stored.Path)] = true
		case report != nil:
			c, err = showAcceptance(out, stored, report)
		case stored.Manifest != nil:
			if len(set.Stored) > 1 {
				fmt.Fprintf(out, "\n== %s\n", textfmt.Printable(stored.Path))
			}
			if c, err = showSweep(out, errs, stored, f.format); c == nil { // its launches can still be shown
				warn(errs, []string{err.Error()})
				err = nil
			}
		}
		if err != nil {
			return nil, nil, err
		}
		if c != nil {
			views, isShown[filepath.Clean(stored.Path)] = append(views, c), true
		}
	}
	if len(isShown) > len(views) {
		fmt.Fprintln(out, "For the measurements and findings of an acceptance, name it alone.")
	}
	others := sliceutil.Filter(set.Files, func(file inputs.File) bool { return file.Named || !isShown[filepath.Dir(file.Path)] })
	switch len(others) {
	case len(set.Files):
		return views, &set.Loaded, nil
	case 0:
		return views, nil, nil
	}
	fmt.Fprintln(out)
	joined := inputs.Join(others)
	joined.Attachments.Calls = set.Attachments.Calls
	return views, &joined, nil
}

// acceptanceIn returns the report of the acceptance in a directory, or nil.
func acceptanceIn(set *inputs.Set, dir *store.Output) *imports.Text {
	for _, file := range set.Files {
		if file.Path == dir.Report && len(file.Text.Attachments.Accepted) > 0 {
			return file.Text
		}
	}
	return nil
}

// showAcceptance prints the screen of an acceptance, and returns how that ends.
func showAcceptance(out io.Writer, dir *store.Output, text *imports.Text) (*conclusion.Conclusion, error) {
	var results []record.Result
	for _, path := range dir.Results {
		results = append(results, record.WithoutRetried(record.WithoutIncidents(dir.Records[path]))...)
	}
	report, err := accept.ParseReport(text.Report, &text.Attachments.Accepted[0], results)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir.Path, err)
	}
	page := ""
	if dir.Lists(store.PageFile) {
		page = filepath.Join(dir.Path, store.PageFile)
	}
	c := text.Attachments.Accepted[0].Conclusion()
	c.Unverified = c.Incomplete && !report.OK() && !c.Failed()
	return &c, report.WriteTable(out, page)
}

// writeMeasurements renders records with their findings. c is the conclusion of all files.
func (f *reportFlags) writeMeasurements(out, errs io.Writer, loaded *imports.Loaded, v *verdict.FileVerdict, c *conclusion.Conclusion,
	leftOut []string,
) error {
	around, logged := loaded.Attachments, loaded.Ends.Findings()
	shown := around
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
	noteNotShown(errs, f.format, loaded)
	noteDifferences(errs, f.format, loaded.Results)
	if f.format == fmtutil.NCCLFormat && render.LacksHalf(loaded.Results) {
		fmt.Fprintln(errs, "busbw: note: N/A marks sizes that were measured only in place or only out of place; "+
			"programs that parse the text of nccl-tests expect both (busbw run --inplace both)")
	}
	return nil
}

// noteNotShown names what a format has no place for.
func noteNotShown(errs io.Writer, format string, loaded *imports.Loaded) {
	around, hasResults := loaded.Attachments, len(loaded.Results) > 0
	findings, hasCalls := len(around.Findings)+len(loaded.Ends.Findings()), len(around.Calls) > 0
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
