package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"busbw/reports/base/textfmt"
	"busbw/reports/inputs"
	"busbw/reports/render"
	"busbw/reports/store"
	"busbw/reports/terminal/fmtutil"
)

// The default parents of what commands store.
const (
	resultsDir  = "results"
	acceptances = "acceptance"
)

func resultsCommand() *cobra.Command {
	dir, format := resultsDir, ""
	cmd := &cobra.Command{
		Use:   "results",
		Short: "List, show, prune and archive stored results",
		Long: `List what busbw run, pairs, link, sweep and accept have stored in results/ and
acceptance/, or in --dir. Results files come first, newest first, with their
command, ranks, nodes, best busbw and wrong data. Sweeps and acceptances follow.

"3 of 12" results means that the run was interrupted; to continue it, repeat its
command with --resume FILE. "running" means that a command is writing the file,
and "unfinished" that it was killed.

.busbw-index.json in the directory is only a cache and may be deleted at any
time. prune and archive do not touch sweeps, acceptances, running files and the
files of other programs.`,
		Example: `  busbw results
  busbw report 3f2a1b9c                      # show one, by a prefix of its id or file name
  busbw results prune --keep 20 --dry-run
  busbw results prune --older 720h
  busbw results archive                      # compress plain files with zstd`,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := noArgs(cmd, args); err != nil {
				return usageError{fmt.Errorf("%w; to list the results, run busbw results", err)}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return listResults(cmd.OutOrStdout(), format, resultDirs(cmd)...)
		},
	}
	checkedFormatFlag(cmd, &format, tableOrJSON())
	cmd.PersistentFlags().StringVar(&dir, "dir", dir, "directory of results files (acceptance/ is also listed and shown)")
	cmd.AddCommand(showCommand(), pruneCommand(&dir), archiveCommand(&dir))
	return cmd
}

// resultDirs returns the directories to search: --dir, or the default ones.
func resultDirs(cmd *cobra.Command) []string {
	if dir := cmd.Flag("dir"); dir.Changed {
		return []string{dir.Value.String()}
	}
	return defaultResultDirs()
}

// defaultResultDirs returns those that exist, or else the first, so that an error names it.
func defaultResultDirs() (dirs []string) {
	for _, d := range []string{resultsDir, acceptances} {
		if _, err := os.Stat(d); err == nil {
			dirs = append(dirs, d)
		}
	}
	if dirs == nil {
		return []string{resultsDir}
	}
	return dirs
}

func showCommand() *cobra.Command {
	format := fmtutil.TableFormat
	cmd := &cobra.Command{
		Use:   "show RUN",
		Short: "Like report, for one run, sweep or acceptance",
		Long: `Show one entry of busbw results, as busbw report does. RUN is its path, or a prefix
of its id, file name or directory name. For a sweep, the formats md, html and json
also show which settings are better, instead of its launches.`,
		Example: "  busbw results show 3f2a1b9c --format detail\n  busbw results show results/20261130-101500-3f2a-sweep --format json",
		Args:    oneArg("RUN, a path or a prefix of a run id, file name or directory name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := store.Resolve(resultDirs(cmd), args[0])
			if err != nil {
				return err
			}
			return showStored(cmd.OutOrStdout(), cmd.ErrOrStderr(), path, format)
		},
	}
	checkedFormatFlag(cmd, &format, render.Formats())
	return cmd
}

// showStored is busbw report, except that a sweep has its own report in all formats, and its own exit status.
func showStored(out, errs io.Writer, path, format string) error {
	if !store.IsSweep(path) || !slices.Contains(sweepFormats(), format) {
		return (&reportFlags{format: format}).run(out, errs, []string{path})
	}
	set, err := inputs.Read([]string{path}, inputs.Options{})
	warn(errs, set.Warnings)
	if len(set.Stored) == 0 || err != nil && !errors.Is(err, inputs.ErrNoResults) { // it may not have a launch yet
		return cmp.Or(err, fmt.Errorf("%s holds no sweep", path))
	}
	c, err := showSweep(out, errs, &set.Stored[0], format)
	if err != nil {
		return err
	}
	return exitError(c, nil)
}

func pruneCommand(dir *string) *cobra.Command {
	var o store.PruneOptions
	cmd := &cobra.Command{
		Use:   "prune",
		Short: "Delete old results files",
		Long: `Delete all results files but the newest --keep, or those older than --older.
With both flags, a file must meet both conditions. A file is as old as its last result.
Files that are unreadable or hold no results of busbw are kept, and are not counted.`,
		Example: "  busbw results prune --keep 20 --dry-run\n  busbw results prune --older 720h --keep 10",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Keep < 0 || o.OlderThan < 0 || !cmd.Flags().Changed("keep") && !cmd.Flags().Changed("older") {
				return usageError{errors.New("say what to delete: --keep N (at least 0), --older DURATION (720h is 30 days), or both")}
			}
			pruned, total, err := store.Prune(*dir, o)
			var bytes int64
			for _, e := range pruned {
				fmt.Fprintln(cmd.OutOrStdout(), filepath.Join(*dir, e.File))
				bytes += e.Size
			}
			if err != nil {
				return err
			}
			action := "deleted"
			if o.DryRun {
				action = "would be deleted"
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "%d of %s %s, %.1f MB\n", len(pruned), textfmt.Count(total, "file"), action,
				float64(bytes)/1e6)
			return nil
		},
	}
	cmd.Flags().IntVar(&o.Keep, "keep", 0, "keep the newest N files")
	cmd.Flags().DurationVar(&o.OlderThan, "older", 0, "delete only files older than this, for example 720h")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "only list what would be deleted")
	return cmd
}

func archiveCommand(dir *string) *cobra.Command {
	return &cobra.Command{
		Use:     "archive",
		Short:   "Compress plain results files with zstd",
		Example: "  busbw results archive --dir results",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			archives, saved, err := store.ArchiveAll(*dir)
			for _, name := range archives {
				fmt.Fprintln(cmd.OutOrStdout(), filepath.Join(*dir, name))
			}
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "%s archived, %.1f MB saved\n", textfmt.Count(len(archives), "file"), float64(saved)/1e6)
			return nil
		},
	}
}

// oneArg requires exactly one argument, which what describes.
func oneArg(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != 1 {
			return usageError{fmt.Errorf("%s takes one argument, %s; got %d", cmd.CommandPath(), what, len(args))}
		}
		return nil
	}
}
