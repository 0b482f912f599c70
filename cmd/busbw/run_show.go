package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"busbw/coordinator/measure"
	"busbw/reports"
	"busbw/reports/conclusion"
	"busbw/reports/render"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

// show prints the outcome of a run and returns the command's error. end is the error that ended the run early, if
// any.
func (f *runFlags) show(out, errs io.Writer, got measure.Outcome, end error) error {
	missed, err := f.print(out, errs, got, end != nil)
	switch {
	case err != nil:
		return err
	case errors.Is(end, context.Canceled) && got.Stored.Records == 0:
		return measure.ErrInterrupted
	case errors.Is(end, context.Canceled):
		return fmt.Errorf("interrupted: to continue, repeat the command with --resume %s", textfmt.ShellQuote(got.Stored.Path))
	case end != nil:
		return end
	case reports.HasWrongData(got.Results), missed:
		return errFound
	}
	return failed(got.Results)
}

// print writes the tables, the path of the results file and the conclusion. missed reports whether a limit was
// missed or something got slower.
func (f *runFlags) print(out, errs io.Writer, got measure.Outcome, interrupted bool) (missed bool, err error) {
	if len(got.Results) == 0 {
		return false, nil
	}
	var limits []reports.Finding
	if f.loadedProfile != nil {
		limits = f.loadedProfile.Rates(got.Results)
	}
	if f.format == reports.NCCLFormat {
		err = render.WriteNCCLTests(out, got.Results, f.outputOptions())
	} else {
		err = reports.RenderWith(out, f.format, got.Results, reports.Attachments{Findings: limits})
	}
	if err != nil {
		return false, err
	}
	if got.Stored.Records > 0 {
		terminal.Notice(errs, got.Stored.String())
	}
	forPeople := f.format == reports.TableFormat || f.format == reports.DetailFormat
	if !forPeople {
		out = errs
	}
	c, missed := f.conclude(got.Results, limits, got.Stored.Path, interrupted)
	if got.Drift != nil {
		missed = f.changed(out, &c, got.Drift, got.Stored.Path) || missed
	}
	if forPeople {
		return missed, c.Write(out)
	}
	if missed {
		terminal.Notice(errs, "busbw: "+cmp.Or(c.Change, c.Speed))
	}
	return missed, nil
}

// failed returns an error if any case could not be measured.
func failed(all []reports.Result) error {
	n, first := 0, ""
	for _, r := range all {
		if r.Error != "" {
			n++
			if first == "" {
				first = r.Error
			}
		}
	}
	if n == 0 {
		return nil
	}
	return fmt.Errorf("%d of %s could not be measured: %s", n, textfmt.Count(len(all), "case"), first)
}

// conclude summarizes the results, checks them against --min and the profile, and fills in the next command with
// the flags of this run.
func (f *runFlags) conclude(all []reports.Result, limits []reports.Finding, path string,
	interrupted bool) (c reports.Conclusion, missed bool) {
	c = reports.Conclude(all)
	if f.minGBps > 0 {
		missed = c.Against(all, f.minGBps, "--min")
	}
	if f.loadedProfile != nil {
		missed = c.Reached(f.loadedProfile.Name, limits) || missed
	}
	switch {
	case interrupted || c.Next == conclusion.NextResume:
		c.Next = resumeCommand(os.Args, path)
	case c.Next == conclusion.NextPairs:
		c.Next = f.command("pairs")
	case c.Next == "":
		c.Next = "busbw report --plot " + textfmt.ShellQuote(path)
	}
	c.Next = f.cluster.withLauncher(c.Next)
	return c, missed
}

// resumeCommand returns the command line that continues a run.
func resumeCommand(args []string, path string) string {
	words := []string{"busbw"}
	for _, a := range args[1:] {
		words = append(words, textfmt.ShellQuote(a))
	}
	if text := strings.Join(words, " "); strings.Contains(text, "--resume") {
		return text
	}
	return strings.Join(append(words, "--resume", textfmt.ShellQuote(path)), " ")
}
