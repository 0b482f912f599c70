package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"busbw/reports"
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
