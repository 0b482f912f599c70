package main

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"busbw/coordinator/profile"
	"busbw/coordinator/verdict"
	"busbw/reports/conclusion"
	"busbw/reports/fmtutil"
	"busbw/reports/imports"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/store"
	"busbw/reports/textfmt"
	"busbw/worker/capture"
)

// The numbers of records that import prints. --output gets all of them.
const (
	maxShown      = 20000   // of one file
	maxShownOfAll = 1 << 18 // as many as a directory may have, so that its grid is complete
)

func importCommand() *cobra.Command {
	format, output := "table", ""
	var profile profileFlags
	cmd := &cobra.Command{
		Use:   "import FILE…",
		Short: "Read the logs of nccl-tests, rccl-tests, perftest and gloo's benchmark",
		Long: `Convert the output of other benchmarks into results. "-" reads standard input.
A directory stands for the logs in it.

Supported: nccl-tests and rccl-tests of every version (text, JSON, CSV or Markdown),
perftest (text or JSON), the OSU micro-benchmarks, gloo's benchmark, and the dumps of
NCCL Inspector (a file or a directory). A log may have launcher prefixes, NCCL's own
messages and several tests, and may be truncated.

The output lists the runs (communicators) in each file with their ranks, then the results,
and ends with a conclusion: validation, speed, what such GPUs should reach, NCCL's path,
findings (also those of busbw check --from) and the next step. Values that the
log lacks stay unknown, and inferred values are marked. The records written with --output
work in busbw report and busbw compare like those of busbw run. The formats html, md and
junit include the findings and the conclusion.

With --profile, each test is shown beside the limit for its size and number of nodes.
A log does not show the ports of its nodes: --network states them, and otherwise the output
says which were assumed.

Exit status: 0 success; 1 nothing to import, or a table of which no row could be read;
2 usage error; 3 an error ended the job, a test failed, hung, was
truncated before its first result or found wrong data, the ranks did not form one
communicator, an RDMA port or work request failed, or a limit of --profile was missed.`,
		Example: `  busbw import slurm-1234.out
  mpirun … all_reduce_perf -b 8 -e 8G -f 2 | busbw import -
  busbw import --profile hgx-h100-ndr all_reduce.log
  busbw import --profile hgx-b300 --network 8x400 all_gather.log
  busbw import -o results/nccl.jsonl.zst *.log
  busbw import --format md run.json`,
		Args: needsArgs("a file; - reads standard input"),
		RunE: func(cmd *cobra.Command, files []string) error {
			p, err := profile.load(cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			return importFiles(cmd.OutOrStdout(), cmd.ErrOrStderr(), files, format, output, p)
		},
	}
	checkedFormatFlag(cmd, &format, render.Formats())
	cmd.Flags().Lookup("format").Usage += "; except with table, the summary goes to standard error"
	cmd.Flags().StringVarP(&output, "output", "o", output, "new results file for the records; it is written whole or not at all")
	profile.add(cmd.Flags(), profileUsage, statedNetwork)
	return cmd
}

func importFiles(out, errs io.Writer, files []string, format, output string, profile *profile.Profile) error {
	logs, leftOut, err := inputs.Expand(files) // before the output, which may be in one of the directories
	for _, line := range leftOut {
		warn(errs, []string{line})
	}
	if err != nil {
		return err
	}
	im := importer{out: out, errs: errs, format: format, profile: profile}
	if output != "" {
		if im.stored.file, err = store.NewDraft(output); err != nil {
			return err
		}
		defer im.stored.file.Close()
	}
	for _, name := range logs {
		if err := im.read(name); err != nil {
			return err
		}
	}
	if !im.ends.HasContent() {
		return fmt.Errorf("%s: nothing to import", strings.Join(files, ", "))
	}
	if output == "" {
		return im.show(files, "")
	}
	if im.ends.Unreadable() != nil { // the file would pass without that test
		warn(errs, []string{output + " was not written, because a test could not be read"})
		return im.show(files, "")
	}
	if err := im.stored.file.Commit(); err != nil {
		return err
	}
	return im.show(files, output)
}

// An importer holds what the files of one import have given so far.
type importer struct {
	out, errs io.Writer
	format    string
	profile   *profile.Profile // may be nil
	stored    recordStore

	shown    []record.Result // the first maxShown of each file
	first    int             // the index in shown at which the current file begins
	more     int             // the number of records beyond them
	unshown  []record.Result // those of them that the conclusion needs
	ends     imports.Ends
	verdicts conclusion.Attachments // of checks and acceptances among the files
}

func (im *importer) add(r record.Result) error {
	if len(im.shown) < min(im.first+maxShown, maxShownOfAll) {
		im.shown = append(im.shown, r)
		return im.stored.add(r)
	}
	im.more++
	isJudged := im.profile != nil || !r.IsImported() // a results file of busbw is in memory anyway
	if isJudged || r.HasWrongData() && len(im.unshown) < maxShown {
		im.unshown = append(im.unshown, r)
	}
	return im.stored.add(r)
}

func newLogChecker() imports.Checker { return new(capture.BenchmarkLog) }

// read imports one file, and describes its runs.
func (im *importer) read(name string) error {
	im.first = len(im.shown)
	text, err := imports.CheckedFile(name, newLogChecker(), im.add)
	if text == nil {
		return err
	}
	err = errors.Join(err, im.stored.addEarlyFailure(text), im.stored.flush(text))
	if im.format == fmtutil.JSONFormat { // it is read like a results file
		text.Annotate(im.shown[im.first:])
	}
	head := im.out
	if im.format != fmtutil.TableFormat {
		head = im.errs
	}
	if err := text.Describe(head); err != nil {
		return err
	}
	warn(im.errs, text.Warnings)
	im.ends.Add(text)
	im.verdicts.Add(text.Attachments)
	return err
}

// show prints the results, the limits and the conclusion. output is the results file, or "".
func (im *importer) show(files []string, output string) error {
	out, errs, format := im.out, im.errs, im.format
	loaded := imports.Loaded{Records: append(im.shown, im.unshown...), Ends: im.ends, Attachments: im.verdicts}
	v := verdict.OfFiles(files, &loaded, im.profile)
	attached := conclusion.Attachments{Findings: attachedLimits(v.Limits, format), Final: &v.Conclusion}
	isReport := isStandaloneFormat(format)
	if isReport {
		attached = v.Standalone()
	}
	if len(im.shown) > 0 || isReport {
		if format == fmtutil.TableFormat {
			fmt.Fprintln(out)
		}
		if err := render.RenderWith(out, format, loaded.Records[:len(im.shown)], attached); err != nil {
			return err
		}
	}
	if im.more > 0 {
		fmt.Fprintf(errs, "%s more not shown; --output keeps all\n", textfmt.Count(im.more, "result"))
	}
	if output != "" {
		fmt.Fprintf(errs, "%s kept in %s\n", textfmt.Count(len(im.shown)+im.more, "result"), output)
	}
	if err := writeLimits(out, errs, format, v.Limits); err != nil {
		return err
	}
	return exitError(attached.Final, errors.Join(v.Unreadable, writeConclusion(out, errs, format, attached.Final)))
}

// recordStore writes the records of --output. It holds back up to maxShown records, until the outcome of their log is known.
type recordStore struct {
	file    *store.Draft // nil without --output
	pending []record.Result
}

func (s *recordStore) add(r record.Result) error {
	if s.file == nil {
		return nil
	}
	if len(s.pending) == maxShown {
		if err := s.flush(nil); err != nil {
			return err
		}
	}
	s.pending = append(s.pending, r)
	return nil
}

// addEarlyFailure adds a record for a job that failed before its first test.
func (s *recordStore) addEarlyFailure(text *imports.Text) error {
	var ends imports.Ends
	ends.Add(text)
	failure := ends.Failure(nil)
	if text.Records > 0 || failure == "" {
		return nil
	}
	return s.add(inputs.FailedLaunch(text.Name, failure))
}

// flush writes the pending records. text is their log, or nil if it has not ended yet.
func (s *recordStore) flush(text *imports.Text) error {
	pending := s.pending
	s.pending = s.pending[:0]
	if len(pending) == 0 {
		return nil
	}
	if text != nil {
		text.Annotate(pending)
	}
	return s.file.WriteAll(pending)
}
