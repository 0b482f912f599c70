// Package inputs turns the file arguments of busbw report and busbw compare into results. An argument may name a
// results file, another benchmark's log, a directory, standard input, or one run of a file.
//
// This package is not API. Other programs use package reports.
package inputs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/store"
)

// Load reads files and directories for one report; see [Expand]. After an error, the result still has the warnings so far.
func Load(names []string) (imports.Loaded, error) {
	return LoadChecked(names, func() imports.Checker { return nil })
}

// LoadChecked is like [Load], and has a new checker read each log.
func LoadChecked(names []string, newChecker func() imports.Checker) (all imports.Loaded, err error) {
	files, leftOut, err := Expand(names)
	all.LeftOut, all.Warnings = leftOut, asOneWarning(leftOut)
	if err != nil {
		return all, err
	}
	all.Subdirectories = subdirectoriesOf(files, names)
	var parts [][]record.Result
	for _, file := range files {
		l, err := imports.LoadChecked(file, newChecker())
		all.Warnings = append(all.Warnings, l.Warnings...)
		if err != nil {
			return all, err
		}
		parts = append(parts, l.Records)
		all.Ends.Join(l.Ends)
		all.Attachments.Add(l.Attachments)
	}
	if len(parts) == 1 {
		all.Records = parts[0] // avoid a copy in the usual case
	} else {
		all.Records = slices.Concat(parts...)
	}
	all.SelectResults()
	if !all.Ends.HasContent() && all.Attachments.Empty() {
		return all, fmt.Errorf("%s: %w", strings.Join(names, ", "), errNoResults)
	}
	return all, nil
}

// subdirectoriesOf returns the directories of files that are directly below one of names, and are not named themselves.
func subdirectoriesOf(files, names []string) []string {
	names = sliceutil.Map(names, filepath.Clean)
	return sliceutil.Filter(sliceutil.Distinct(sliceutil.Map(files, filepath.Dir)), func(dir string) bool {
		return slices.Contains(names, filepath.Dir(dir)) && !slices.Contains(names, dir)
	})
}

var errNoResults = errors.New("no results in it")

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// readResultsDir reads the results files of a directory in the order of their names.
func readResultsDir(dir string) (all []record.Result, warnings []string, err error) {
	files, warnings, err := readResultsFiles(dir, nil)
	for _, f := range files {
		all = append(all, f.results...)
	}
	return all, warnings, err
}

// A resultsFile is a file that has results.
type resultsFile struct {
	path    string
	time    time.Time // of its first record, or of the file if no record has a time, as for results prune
	results []record.Result
}

// readResultsFiles reads the results files of a directory in the order of their names, except those in skip.
func readResultsFiles(dir string, skip []fs.FileInfo) (all []resultsFile, warnings []string, err error) {
	files, err := store.ReadDirectory(dir)
	if err != nil {
		return nil, nil, fmt.Errorf("directory of results: %w", err)
	}
	for _, path := range files.Results {
		info, err := os.Stat(path)
		if err != nil {
			return nil, warnings, err
		}
		if slices.ContainsFunc(skip, func(s fs.FileInfo) bool { return os.SameFile(s, info) }) {
			continue
		}
		results, more, err := store.ReadFile(path)
		if err != nil {
			return nil, warnings, err
		}
		warnings = append(warnings, more...)
		markCrash(results, storedFailure(results))
		f := resultsFile{path: path, results: record.WithoutRetried(record.WithoutIncidents(results))}
		if f.time, _ = record.Period(results); f.time.IsZero() {
			f.time = info.ModTime()
		}
		if len(f.results) > 0 {
			all = append(all, f)
		}
	}
	if len(all) == 0 {
		return nil, warnings, fmt.Errorf("%s: %w (expected .jsonl or .jsonl.zst files)", dir, errNoResults)
	}
	return all, warnings, nil
}

// readLogDir reads a directory of NCCL Inspector dumps, or else of other benchmarks' logs.
func readLogDir(dir string) (all []record.Result, warnings []string, err error) {
	dumps, dumpsErr := imports.Load(dir)
	if !errors.Is(dumpsErr, imports.ErrNoDumps) {
		return dumps.Results, dumps.Warnings, dumpsErr
	}
	files, err := store.ReadDirectory(dir)
	if err != nil {
		return nil, nil, err
	}
	var budget store.MemoryBudget
	var ends imports.Ends
	var failed []record.Result // the launches without a usable test
	for _, path := range slices.Concat(files.Results, files.Others) {
		l, err := imports.Load(path)
		if err != nil {
			warnings = append(warnings, "left out: "+err.Error())
			continue
		}
		failure := l.Ends.Failure(l.Results)
		lacksRanks := slices.ContainsFunc(l.Results, func(r record.Result) bool { return r.Ranks == 0 && r.Error == "" })
		if failure != "" && (len(l.Results) == 0 || lacksRanks) {
			failed = append(failed, FailedLaunch(path, failure))
		}
		markCrash(l.Results, failure)
		if lacksRanks {
			warnings = append(warnings, path+" is left out: without its number of ranks it cannot be matched with other logs")
			continue
		}
		for i := range l.Results {
			if err := budget.Add(&l.Results[i]); err != nil {
				return nil, nil, fmt.Errorf("%s: %w", dir, err)
			}
		}
		all = append(all, l.Results...)
		warnings = append(warnings, l.Warnings...)
		ends.Join(l.Ends)
	}
	if len(all)+len(failed) == 0 {
		return nil, warnings, dumpsErr
	}
	ends.MarkFailed(all) // a log that failed may lack whole tests
	return append(all, failed...), warnings, nil
}
