package inputs

import (
	"cmp"
	"path/filepath"
	"slices"

	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/store"
)

// AcceptanceBeside returns the acceptance that has judged the records of a file, if its report lies beside that. The records alone do
// not show a lost node or an interrupt, nor that a refused test was expected.
func AcceptanceBeside(path string, records []record.Result) ([]conclusion.Acceptance, error) {
	report := filepath.Join(filepath.Dir(path), store.AcceptanceReport)
	isOfAcceptance := func(r record.Result) bool { return r.Verb == record.AcceptVerb }
	if path == "-" || !slices.ContainsFunc(records, isOfAcceptance) || !exists(report) {
		return nil, nil
	}
	set, err := Read([]string{report}, Options{})
	return set.Attachments.Accepted, err
}

// FindAcceptance returns the label and the directory of the acceptance that an argument of a comparison names: by its
// directory, its report or its results, with an optional "label=" before it. ok is false for any other argument.
func FindAcceptance(arg string) (label, dir string, ok bool) {
	label, dir = cutLabel(arg)
	if name := filepath.Base(dir); name == store.AcceptanceReport || name == store.AcceptanceResults {
		dir = filepath.Dir(dir)
	}
	return cmp.Or(label, defaultLabel(dir)), dir, exists(filepath.Join(dir, store.AcceptanceReport))
}

// NetworkFiles returns the results of the network of each rack acceptance that the arguments name. ReadVariant leaves them out.
func NetworkFiles(args []string) (paths []string) {
	for _, arg := range args {
		_, dir, ok := FindAcceptance(arg)
		path := filepath.Join(dir, store.NetworkFile)
		if ok && exists(path) {
			paths = append(paths, path)
		}
	}
	return paths
}
