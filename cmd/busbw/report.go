package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"busbw/coordinator/measure"
	"busbw/coordinator/profile"
	"busbw/coordinator/verdict"
	"busbw/reports/atomicfile"
	"busbw/reports/conclusion"
	"busbw/reports/fmtutil"
	"busbw/reports/inputs"
	"busbw/reports/render"
	"busbw/reports/textfmt"
)

func reportCommand() *cobra.Command {
	format, plot := "table", false
	var profile profileFlags
	cmd := &cobra.Command{
		Use:   "report FILE…",
		Short: "Render stored results in any format",
		Long: `Render the results of one or more runs. FILE is a results file of busbw (JSON
lines, plain or zstd), or the log of another benchmark (see busbw import --help).
"-" reads standard input. A directory stands for its results files, or else for
its logs, or else for its subdirectories. Tests from several files, or on
several numbers of nodes, are shown as a grid. Several acceptances each get a
conclusion, and the worst sets the exit status.

FILE may also be the JSON output of busbw check, topo or accept. The html page
then shows the findings with their remedies, and the topology of GPUs and NICs.

With --profile, each test is shown beside the limit for its size and number of
nodes.

Exit status: 0 success, 1 error, 2 usage error, 3 the input has wrong data, a
failure, something slow or an incomplete run, or misses a limit of --profile.`,
		Example: `  busbw report results/20261130-101500-3f2a.jsonl.zst
  busbw report --plot results/20261130-101500-3f2a.jsonl.zst
  busbw report --profile hgx-h100-ndr FILE
  busbw report --format html FILE > report.html
  busbw report --format html FILE check.json topo.json > report.html
  busbw report --format html acceptance/20261130-101500-3f2a > report.html
  busbw report --format nccl results/*.jsonl.zst
  zstdcat FILE | busbw report --format csv -`,
		Args: needsArgs("a file; busbw run writes one to results/"),
		RunE: func(cmd *cobra.Command, files []string) error {
			p, err := profile.load(cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			return renderWithProfile(cmd.OutOrStdout(), cmd.ErrOrStderr(), files, format, plot, p)
		},
	}
	checkedFormatFlag(cmd, &format, render.Formats())
	cmd.Flags().BoolVar(&plot, "plot", false, "also plot busbw and time against size in the terminal")
	profile.add(cmd.Flags(), profileUsage, statedNetwork)
	return cmd
}

// renderFiles renders the results of all files as one report. It returns errFound unless its conclusion is OK.
func renderFiles(out, errs io.Writer, files []string, format string, plot bool) error {
	return renderWithProfile(out, errs, files, format, plot, nil)
}

// renderWithProfile is like renderFiles, and also judges the results by a profile. profile may be nil.
func renderWithProfile(out, errs io.Writer, files []string, format string, plot bool, profile *profile.Profile) error {
	loaded, err := inputs.LoadChecked(files, newLogChecker)
	warn(errs, loaded.Warnings)
	if err != nil {
		return err
	}
	noteRunning(errs, slices.Concat(files, loaded.Subdirectories))
	v := verdict.OfFiles(files, &loaded, profile)
	all, around, logged := loaded.Results, loaded.Attachments, loaded.Ends.Findings()
	shown, c := around, &v.Conclusion
	isDocument := format == fmtutil.HTMLFormat || format == fmtutil.MarkdownFormat
	if isDocument {
		shown = v.Page
	}
	if loaded.Ends.HasLogs() && isStandaloneFormat(format) {
		c = v.Standalone().Final
	}
	shown.Final = c
	if isDocument { // its readers do not see the warnings
		noted := *c
		noted.AddNote(strings.Join(loaded.LeftOut, "; "))
		shown.Final = &noted
	}
	shown.Findings = slices.Concat(shown.Findings, logged, measure.MissingGPUFindings(loaded.Records), attachedLimits(v.Limits, format))
	records := all
	if format == fmtutil.JSONFormat {
		records = loaded.Records
	}
	hasOnlyAcceptances := len(around.Accepted) == max(len(files), len(loaded.Subdirectories))
	if format == fmtutil.TableFormat && len(around.Accepted) > 1 && hasOnlyAcceptances {
		fmt.Fprintln(out, "For the measurements and findings of an acceptance, name it alone.")
	} else if err := render.RenderWith(out, format, records, shown); errors.Is(err, render.ErrNoPlace) {
		return usageError{err}
	} else if err != nil {
		return err
	}
	if len(all) > 0 && (!around.Empty() || len(logged) > 0) && !render.ShowsAttachments(format) {
		fmt.Fprintf(errs, "busbw: note: %s are not shown in %s; html, md, table and detail show them\n",
			textfmt.Count(len(around.Findings)+len(logged), "finding"), format)
	}
	noteDifferences(errs, format, all)
	if format == fmtutil.NCCLFormat && render.LacksHalf(all) {
		fmt.Fprintln(errs, "busbw: note: N/A marks sizes that were measured only in place or only out of place; "+
			"programs that parse the text of nccl-tests expect both (busbw run --inplace both)")
	}
	if plot && len(all) > 0 {
		if err := render.Plot(out, all); err != nil {
			return err
		}
	}
	if err := writeLimits(out, errs, format, v.Limits); err != nil {
		return err
	}
	if isTerminalFormat(format) {
		writeChanges(out, v.Changes)
	}
	if len(around.Accepted) > 1 && isTerminalFormat(format) {
		err = writeEachConclusion(out, around.Accepted, c)
	} else if loaded.Ends.HasContent() || isTerminalFormat(format) && c.Nodes != "" {
		err = writeConclusion(out, errs, format, c)
	}
	if err != nil {
		return err
	}
	return exitError(c, v.Unreadable)
}

// writeEachConclusion writes the conclusion of each acceptance, and then that of all files.
func writeEachConclusion(out io.Writer, accepted []conclusion.Acceptance, ofAll *conclusion.Conclusion) error {
	all := append(conclusion.OfEach(accepted), conclusion.Titled{Title: "all files", Conclusion: *ofAll})
	for _, c := range all {
		fmt.Fprint(out, "\n", c.Title, ":")
		if err := c.Write(out); err != nil {
			return err
		}
	}
	return nil
}

// noteRunning says which of the files and directories a command is still writing.
func noteRunning(errs io.Writer, files []string) {
	for _, name := range files {
		if name != "-" && (atomicfile.IsLocked(name) || measure.IsRunning(name)) {
			fmt.Fprintf(errs, "busbw: note: the command that writes %s is still running\n", textfmt.Printable(name))
		}
	}
}
