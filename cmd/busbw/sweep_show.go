package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"busbw/coordinator/measure"
	"busbw/reports"
	"busbw/reports/atomicfile"
	"busbw/reports/textfmt"
	"busbw/worker/nccl/tuner"
)

// tunerName is the default file name of NCCL's CSV tuner plugin.
const tunerName = "nccl_tuner.conf"

// keepTuner writes a file for NCCL's tuner plugin that gives each size its winner, if there are any.
func keepTuner(errs io.Writer, dir string, t *reports.Tuning, trials []reports.Trial) error {
	text, won := t.Tuner(trials)
	if won == 0 {
		return nil
	}
	path := filepath.Join(dir, tunerName)
	if err := atomicfile.Replace(path, atomicfile.Text(text)); err != nil {
		return err
	}
	fmt.Fprintf(errs, "%s in %s; to give each its winner, switch on busbw's tuner plugin:\n", textfmt.Count(won, "range"), path)
	for _, line := range tunerLines(path) {
		fmt.Fprintln(errs, "  "+line)
	}
	return nil
}

// renderSweep writes the report of a sweep. A table begins with what the sweep does not show.
func renderSweep(out io.Writer, s *measure.SweepResult, t *reports.Tuning, format string) error {
	if format == reports.TableFormat && s.IsNativeOnGPUs() {
		fmt.Fprintf(out, "note: %s\n\n", measure.NativeSweepNote)
	}
	return t.Render(out, format)
}

// showSweep renders the results so far of the sweep in dir, and says how to resume it. It writes nothing to dir,
// because the sweep may still be running.
func showSweep(out, errs io.Writer, dir, format string) error {
	s, err := measure.ReadSweep(dir)
	if err != nil {
		return err
	}
	margin, err := percent(marginOf(&s.Manifest))
	if err != nil {
		return fmt.Errorf("%s: its margin: %w", dir, err)
	}
	t, wrong, err := s.Compare(margin)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", dir, err)
	case t != nil:
		if err := renderSweep(out, s, t, format); err != nil {
			return err
		}
	}
	done, planned := s.Launches()
	switch {
	case done < planned:
		fmt.Fprintf(errs, "%d of %s saved; unless it is still running, continue with busbw sweep --resume %s\n",
			done, textfmt.Count(planned, "launch"), textfmt.ShellQuote(dir))
	default:
		fmt.Fprintf(errs, "all %s saved; busbw compare and busbw report read the files in %s\n",
			textfmt.Count(planned, "launch"), textfmt.ShellQuote(dir))
	}
	if t != nil && format == reports.TableFormat {
		c := t.Conclude()
		if err := c.Write(out); err != nil {
			return err
		}
	}
	switch {
	case t == nil:
		return fmt.Errorf("%s: nothing to show: no launch of the baseline is saved yet", dir)
	case wrong:
		return errFound
	}
	return nil
}

// sweepFormat reports whether a sweep has its own report in format. Other formats show its launches as runs.
func sweepFormat(format string) bool { return slices.Contains(reports.TuningFormats(), format) }

// show prints the results of a sweep. err is the error that ended it, if any.
func (f *sweepFlags) show(out, errs io.Writer, s *measure.SweepResult, margin float64, err error) error {
	canceled := errors.Is(err, context.Canceled)
	t, wrong, terr := s.Compare(margin)
	if terr == nil && t != nil {
		terr = renderSweep(out, s, t, f.format)
		if s.Manifest.Engine == reports.NCCLEngine {
			terr = errors.Join(terr, keepTuner(errs, s.Dir, t, s.Trials()))
		}
	}
	fmt.Fprintf(errs, "every launch is saved in %s (seed %d)\n", s.Dir, s.Manifest.Seed)
	if terr == nil && t != nil && f.format == reports.TableFormat {
		c := t.Conclude()
		done, planned := s.Launches()
		switch {
		case !canceled && c.Next != "":
		case !canceled && done >= planned && f.Budget == 0: // a resume would have nothing to do
			c.Next = "sweep again without --launches: busbw then runs as many as a verdict needs"
		default:
			c.Next = "busbw sweep --resume " + textfmt.ShellQuote(s.Dir)
		}
		terr = c.Write(out)
	}
	switch {
	case canceled:
		return errors.Join(terr, fmt.Errorf("interrupted: continue with busbw sweep --resume %s", textfmt.ShellQuote(s.Dir)))
	case err != nil, terr != nil:
		return errors.Join(terr, err)
	case wrong:
		return errFound
	case t != nil && t.AllFailed():
		return errors.New("no setting was compared with the baseline, because all failed")
	case !s.HasComparison():
		return fmt.Errorf("no setting was compared with another: continue with busbw sweep --resume %s and a larger --budget",
			textfmt.ShellQuote(s.Dir))
	}
	return nil
}

// tunerLines returns the shell lines that make NCCL apply a tuner file with busbw's plugin.
func tunerLines(file string) []string {
	if absolute, err := filepath.Abs(file); err == nil {
		file = absolute
	}
	lines := []string{"# Every node needs both files at these paths."}
	executable, err := os.Executable()
	plugin, found := tuner.Find(executable)
	if err != nil || !found {
		plugin = tuner.Packaged
		lines = append(lines, "# The plugin was not installed with this busbw: it comes with the packages and with make install.")
	}
	return append(lines, "export NCCL_TUNER_PLUGIN="+textfmt.ShellQuote(plugin), "export NCCL_TUNER_CONFIG_FILE="+textfmt.ShellQuote(file))
}
