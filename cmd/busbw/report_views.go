package main

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"busbw/coordinator/accept"
	"busbw/coordinator/pairs/parse"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/terminal/fmtutil"
)

// showViews shows a pair test, sweeps and acceptances as their own commands did, and returns the conclusions that they ended with.
// rest is what remains to be shown, or nil.
func (f *reportFlags) showViews(out, errs io.Writer, set *inputs.Set, tables *parse.Input) (
	views []*conclusion.Conclusion, rest *imports.Loaded, err error,
) {
	if f.format != fmtutil.TableFormat {
		return nil, &set.Loaded, nil
	}
	if tables != nil { // unlike busbw pairs, a report does not require a verdict
		all, err := f.pairs.pairJudge().Parsed(tables)
		if err != nil {
			return nil, nil, err
		}
		c, err := f.pairs.write(out, all)
		return []*conclusion.Conclusion{c}, nil, err
	}
	isShown := map[string]bool{} // by directory
	for i := range set.Stored {
		c, ok, err := showDirectory(out, errs, set, &set.Stored[i])
		if err != nil {
			return nil, nil, err
		}
		if c != nil {
			views = append(views, c)
		}
		isShown[filepath.Clean(set.Stored[i].Path)] = ok
	}
	if len(set.Attachments.Accepted) > 1 && len(set.Stored) > 0 {
		fmt.Fprintln(out, "For the measurements and findings of an acceptance, name it alone.")
	}
	others := sliceutil.Filter(set.Files, func(file inputs.File) bool {
		isPart := !file.Named || slices.Contains([]string{store.SoakFile, store.NetworkFile}, filepath.Base(file.Path))
		return !isPart || !isShown[filepath.Dir(file.Path)]
	})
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

// showDirectory shows a sweep or an acceptance of a set. c is its conclusion, if it has printed one. Unless ok, its measurements have
// yet to be shown.
func showDirectory(out, errs io.Writer, set *inputs.Set, dir *store.Output) (c *conclusion.Conclusion, ok bool, err error) {
	report := slices.IndexFunc(set.Files, func(file inputs.File) bool {
		return file.Path == dir.Report && len(file.Text.Attachments.Accepted) > 0
	})
	switch {
	case report >= 0 && len(set.Attachments.Accepted) > 1: // each gets its conclusion
		return nil, true, nil
	case report < 0 && dir.Manifest == nil && !dir.LacksVerdict():
		return nil, false, nil
	case len(set.Stored) > 1:
		fmt.Fprintf(out, "\n== %s\n", textfmt.Printable(dir.Path))
	}
	switch {
	case report >= 0:
		c, err = showAcceptance(out, dir, set.Files[report].Text)
	case dir.Manifest == nil:
		fmt.Fprintln(out, "This acceptance has no report, so its health checks and limits are not shown.")
		err = accept.WriteWorst(out, measurements(dir, filepath.Join(dir.Path, store.AcceptanceResults)))
	default:
		if c, err = showSweep(out, errs, dir, fmtutil.TableFormat); c == nil {
			warn(errs, []string{err.Error()})
			return nil, false, nil
		}
	}
	return c, true, err
}

// measurements returns those in some files of a directory.
func measurements(dir *store.Output, paths ...string) (results []record.Result) {
	for _, path := range paths {
		results = append(results, record.WithoutRetried(record.WithoutIncidents(dir.Records[path]))...)
	}
	return results
}

// showAcceptance prints the screen of an acceptance, and returns how that ends.
func showAcceptance(out io.Writer, dir *store.Output, text *imports.Text) (*conclusion.Conclusion, error) {
	report, err := accept.ParseReport(text.Report, &text.Attachments.Accepted[0], measurements(dir, dir.Results...))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir.Path, err)
	}
	page := ""
	if dir.Lists(store.PageFile) {
		page = filepath.Join(dir.Path, store.PageFile)
	}
	c := text.Attachments.Accepted[0].Conclusion
	c.Unverified = c.Incomplete && !report.OK() && !c.Failed()
	return &c, report.WriteTable(out, page)
}
