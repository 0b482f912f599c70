package inputs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/textio"
)

// The files by which the directory of an acceptance is known.
const (
	acceptanceReport  = "report.json"
	acceptanceResults = "results.jsonl.zst"
)

// maxReportBytes is the limit of package store for a report.
const maxReportBytes = 512 << 20

// HasReport reports whether dir holds the report of an acceptance.
func HasReport(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, acceptanceReport))
	return err == nil && info.Mode().IsRegular()
}

// ReadReportText returns the JSON text of the report in dir, however it was saved.
func ReadReportText(dir string) ([]byte, error) {
	in, err := textio.Open(filepath.Join(dir, acceptanceReport))
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return in.All(maxReportBytes)
}

// FindAcceptance returns the label and the directory of the acceptance that an argument of a comparison names: by its
// directory, its report or its results, with an optional "label=" before it. ok is false for any other argument.
func FindAcceptance(arg string) (label, dir string, ok bool) {
	label, dir, labelled := strings.Cut(arg, "=")
	if _, err := os.Stat(arg); !labelled || label == "" || !errors.Is(err, fs.ErrNotExist) {
		label, dir = "", arg
	}
	if name := filepath.Base(dir); name == acceptanceReport || name == acceptanceResults {
		dir = filepath.Dir(dir)
	}
	if label == "" {
		label = defaultLabel(dir)
	}
	return label, dir, HasReport(dir)
}

// NetworkFiles returns the results of the network of each rack acceptance that the arguments name. ReadVariant leaves them out.
func NetworkFiles(args []string) (paths []string) {
	for _, arg := range args {
		_, dir, ok := FindAcceptance(arg)
		path := filepath.Join(dir, store.NetworkFile)
		if _, err := os.Stat(path); ok && err == nil {
			paths = append(paths, path)
		}
	}
	return paths
}

// ErrNoAcceptance means that a report is unreadable, or is that of another command, such as busbw check.
var ErrNoAcceptance = errors.New("it is not the report of an acceptance")

// ReadAcceptance reads the report and the results in dir. An acceptance that could measure nothing has no results.
func ReadAcceptance(dir string) (report conclusion.Acceptance, results []record.Result, warnings []string, err error) {
	path := filepath.Join(dir, acceptanceReport)
	l, err := imports.Load(path)
	if err != nil {
		return report, nil, append(l.Warnings, "left out: "+err.Error()), fmt.Errorf("%s: %w", path, ErrNoAcceptance)
	}
	if len(l.Attachments.Accepted) == 0 {
		return report, nil, nil, fmt.Errorf("%s: %w", path, ErrNoAcceptance)
	}
	results, warnings, err = readResultsDir(dir)
	if errors.Is(err, errNoResults) {
		err = nil
	}
	return l.Attachments.Accepted[0], results, slices.Concat(leftOutOf(dir, false, nil), l.Warnings, warnings), err
}
