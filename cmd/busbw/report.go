package main

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"busbw/coordinator/accept"
	"busbw/reports"
	"busbw/reports/inputs"
	"busbw/reports/textfmt"
)

func reportCommand() *cobra.Command {
	format, plot, profile := "table", false, ""
	cmd := &cobra.Command{
		Use:   "report FILE…",
		Short: "Render stored results in any format",
		Long: `Render the results of one or more runs. FILE is a results file of busbw (JSON
lines, plain or zstd), or the log of another benchmark (see busbw import --help).
"-" reads standard input. A directory of busbw accept or sweep stands for its
files.

FILE may also be the JSON output of busbw check, topo or accept. The html page
then shows the findings with their remedies, and the topology of GPUs and NICs.

With --profile, each test is shown beside the limit for its size and number of
nodes.

Exit status: 0 success, 1 error, 2 usage error, 3 the input has wrong data or a
failed check, or misses a limit of --profile.`,
		Example: `  busbw report results/20261130-101500-3f2a.jsonl.zst
  busbw report --plot results/20261130-101500-3f2a.jsonl.zst
  busbw report --profile hgx-h100-ndr FILE
  busbw report --format html FILE > report.html
  busbw report --format html FILE check.json topo.json > report.html
  busbw report --format html acceptance/20261130-101500-3f2a > report.html
  busbw report --format nccl results/*.jsonl.zst
  zstdcat FILE | busbw report --format csv -`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usageError{fmt.Errorf("%s needs a file; busbw run writes one to results/", cmd.CommandPath())}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, files []string) error {
			if err := checkFormat(format, reports.Formats()); err != nil {
				return err
			}
			p, err := optionalProfile(profile)
			if err != nil {
				return err
			}
			return renderWithProfile(cmd.OutOrStdout(), cmd.ErrOrStderr(), files, format, plot, p)
		},
	}
	formatFlag(cmd.Flags(), &format, reports.Formats())
	cmd.Flags().BoolVar(&plot, "plot", false, "also plot busbw and time against size in the terminal")
	cmd.Flags().StringVar(&profile, "profile", "", profileUsage)
	return cmd
}

// renderFiles renders the results of all files as one report. It returns errFound for wrong data or a failed check.
func renderFiles(out, errs io.Writer, files []string, format string, plot bool) error {
	return renderWithProfile(out, errs, files, format, plot, nil)
}

// renderWithProfile is like renderFiles, and also returns errFound for a missed limit. profile may be nil.
func renderWithProfile(out, errs io.Writer, files []string, format string, plot bool, profile *accept.Profile) error {
	loaded, err := inputs.Load(files)
	warn(errs, loaded.Warnings)
	if err != nil {
		return err
	}
	all, around := loaded.Results, loaded.Attachments
	shown := around
	if len(around.Accepted) == 0 && (format == reports.HTMLFormat || format == reports.MarkdownFormat) {
		shown.Add(accept.AttachmentsOfResults(all))
	}
	limits := judgeByProfile(profile, all)
	shown.Findings = slices.Concat(shown.Findings, limits.attached(format))
	if err := reports.RenderWith(out, format, all, shown); errors.Is(err, reports.ErrNoPlace) {
		return usageError{err}
	} else if err != nil {
		return err
	}
	if len(all) > 0 && !around.Empty() && !reports.ShowsAttachments(format) {
		fmt.Fprintf(errs, "busbw: note: %s are not shown in %s; html, md, table and detail show them\n",
			textfmt.Count(len(around.Findings), "finding"), format)
	}
	if format == reports.NCCLFormat && reports.LacksHalf(all) {
		fmt.Fprintln(errs, "busbw: note: N/A marks sizes that were measured only in place or only out of place; "+
			"programs that parse the text of nccl-tests expect both (busbw run --inplace both)")
	}
	if plot && len(all) > 0 {
		if err := reports.Plot(out, all); err != nil {
			return err
		}
	}
	if err := limits.write(out, errs, format); err != nil {
		return err
	}
	if len(all) > 0 && (format == reports.TableFormat || format == reports.DetailFormat) {
		c := loaded.Ends.Conclude(all)
		limits.conclude(&c)
		if err := c.Write(out); err != nil {
			return err
		}
	}
	if limits.missed() || reports.HasWrongData(all) || len(around.Findings) > 0 && reports.Worst(around.Findings) == reports.Fail {
		return errFound
	}
	return nil
}
