package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives"
	"busbw/coordinator/plan"
	"busbw/reports/conclusion"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// readMeasurements reads the results of --like: files, logs and directories. files has the file of each result.
func readMeasurements(errs io.Writer, names []string) (all []record.Result, files []string, err error) {
	for _, name := range names {
		results, from, warnings, err := readLike(name)
		if err != nil {
			warn(errs, warnings)
			return nil, nil, err
		}
		if len(results) == 0 {
			return nil, nil, fmt.Errorf("%s: no results found: --like needs the results file of a busbw run, or an nccl-tests log", name)
		}
		warn(errs, warnings)
		if gap := conclusion.PathGapsOf(results).RDMA; gap != "" {
			warn(errs, []string{name + " does not measure " + gap + ": what is fitted to it holds only for TCP"})
		}
		all, files = append(all, results...), append(files, from...)
	}
	return all, files, nil
}

func readLike(name string) (results []record.Result, files, warnings []string, err error) {
	paths, warnings, err := inputs.Expand([]string{name})
	if err != nil {
		return nil, nil, warnings, err
	}
	for _, path := range paths {
		file, failure, err := inputs.LoadWithFailure(path)
		warnings = append(warnings, file.Warnings...)
		if err != nil {
			return nil, nil, warnings, err
		}
		if failure != "" {
			warnings = append(warnings, path+": a job failed (see busbw report): "+textfmt.SanitizeText(failure))
		}
		results, files = append(results, file.Results...), append(files, slices.Repeat([]string{path}, len(file.Results))...)
	}
	return results, files, warnings, nil
}

// writeAlternatives names each table that the plan has not extended, with the command that does. Commands are not wrapped.
func (f *planFlags) writeAlternatives(w io.Writer, all []plan.Alternative) {
	for _, a := range all {
		if a.Files == nil {
			fmt.Fprintf(w, "not extended, and no choice of files selects it: %s\n", a.Title)
			continue
		}
		words := []string{
			"busbw plan --like", textfmt.ShellQuote(plan.LikeArgument(a.Files)),
			"--op", strings.Join(sliceutil.Map(a.Ops, collectives.Op.String), ","),
		}
		if f.nodes != nil && a.CrossesNodes { // one node does not show the network
			words = append(words, "--nodes", strings.Join(sliceutil.Map(f.nodes, strconv.Itoa), ","))
		}
		fmt.Fprintf(w, "to extend %s:\n  %s\n", a.Title, strings.TrimSpace(strings.Join(append(words, f.otherFlags), " ")))
	}
}
