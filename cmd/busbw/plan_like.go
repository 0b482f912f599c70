package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives/schedule"
	"busbw/coordinator/plan"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/inputs"
	"busbw/reports/record"
)

// readMeasurements reads the results of --like: files, logs and directories. files has the file of each result.
func readMeasurements(errs io.Writer, names []string) (all []record.Result, files []string, err error) {
	seen := inputs.FileSet{}
	for _, name := range inputs.ReadingOrder(names) {
		set, err := inputs.Read([]string{name}, inputs.Options{Seen: seen})
		var results []record.Result
		for i := range set.Files {
			file := &set.Files[i]
			own, failure := file.Results()
			if failure != "" {
				set.Warnings = append(set.Warnings, file.Path+": a job failed (see busbw report): "+textfmt.SanitizeText(failure))
			}
			results, files = append(results, own...), append(files, slices.Repeat([]string{file.Path}, len(own))...)
		}
		warn(errs, set.Warnings)
		if err != nil && !errors.Is(err, inputs.ErrNoResults) {
			return nil, nil, err
		}
		if len(results) == 0 && !set.HasRepeats {
			return nil, nil, fmt.Errorf("%s: no results found: --like needs the results file of a busbw run, or an nccl-tests log", name)
		}
		if gap := conclusion.PathGapsOf(results).RDMA; gap != "" {
			warn(errs, []string{name + " does not measure " + gap + ": what is fitted to it holds only for TCP"})
		}
		all = append(all, results...)
	}
	return all, files, nil
}

// takeInputs adds the arguments that are no descriptions to --like, whose pattern a shell has expanded. It returns the others.
func (f *planFlags) takeInputs(args []string) (descriptions []string) {
	for _, arg := range args {
		if len(f.like) == 0 || isDescription(arg) {
			descriptions = append(descriptions, arg)
		} else {
			f.like = append(f.like, arg)
		}
	}
	return descriptions
}

// isDescription reports whether a file parses as a description. So that its errors are shown, one with YAML's suffix counts too, and
// so does a pipe, which can be read only once.
func isDescription(name string) bool {
	if info, err := os.Stat(name); err == nil && !info.IsDir() && !info.Mode().IsRegular() {
		return true
	}
	_, err := readDescription(name)
	return err == nil || slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(name)) && !hasResults(name)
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
			"--op", strings.Join(sliceutil.Map(a.Ops, schedule.Op.String), ","),
		}
		if f.nodes != nil && a.CrossesNodes { // one node does not show the network
			words = append(words, "--nodes", strings.Join(sliceutil.Map(f.nodes, strconv.Itoa), ","))
		}
		fmt.Fprintf(w, "to extend %s:\n  %s\n", a.Title, strings.TrimSpace(strings.Join(append(words, f.otherFlags), " ")))
	}
}
