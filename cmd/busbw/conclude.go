package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"

	"busbw/coordinator/measure"
	"busbw/coordinator/verdict"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/render"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// exitError returns what a command returns after it has shown its conclusion. end is the error that ended it early, if any.
func exitError(c *conclusion.Conclusion, end error) error {
	switch {
	case end != nil && strings.Contains(textfmt.SanitizeText(c.Nodes), end.Error()):
		return concludedError{end}
	case end != nil:
		return end
	case c.Failed() || c.Unverified:
		return errFound
	case c.Incomplete: // it has found no fault, but cannot tell that there is none
		return concludedError{errors.New(textfmt.SanitizeText(cmp.Or(c.Nodes, c.Unjudged)))}
	}
	return nil
}

// A concludedError has been printed in full as part of a conclusion.
type concludedError struct{ error }

func (e concludedError) Unwrap() error { return e.error }

func isConcluded(err error) bool {
	_, is := errors.AsType[concludedError](err)
	return is
}

// writeConclusion ends the output of a command. Formats for programs have no place for it, so there what went wrong or
// was not judged goes to errs. end is that of exitError.
func writeConclusion(out, errs io.Writer, format string, c *conclusion.Conclusion, end error) error {
	if isTerminalFormat(format) {
		return c.Write(out)
	}
	isClosingError := end == nil && isConcluded(exitError(c, nil)) && !outputsShareTerminal()
	if !c.OK() && !isClosingError {
		terminal.Notice(errs, "busbw: "+textfmt.SanitizeText(c.Nodes))
	}
	if c.Found {
		terminal.Notice(errs, "busbw: "+textfmt.SanitizeText(cmp.Or(c.Change, c.Speed, c.Behind)))
	}
	if c.Unjudged != "" {
		terminal.Notice(errs, "busbw: "+conclusion.UnjudgedLabel+": "+textfmt.SanitizeText(c.Unjudged))
	}
	return nil
}

// writeErrorAsJUnit writes a report for a command that failed before it had one. To a CI server, a missing report is not a failure.
func writeErrorAsJUnit(out io.Writer, err error) error {
	if errors.Is(err, measure.ErrInterrupted) {
		err = context.Canceled
	}
	c := verdict.OfError(err)
	return render.RenderWith(out, fmtutil.JUnitFormat, nil, conclusion.Attachments{Final: &c})
}
