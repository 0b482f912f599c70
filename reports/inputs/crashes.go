package inputs

import (
	"slices"

	"busbw/reports/imports"
	"busbw/reports/nccllog"
	"busbw/reports/record"
)

// FailedLaunch returns the record that stands for a log that failed before it showed a test.
func FailedLaunch(path, failure string) record.Result {
	return record.Result{
		Run: path, Op: record.UnknownOp, Source: record.ImportedSource, Error: failure, Stated: &record.Stated{Cut: true, Crash: failure},
	}
}

// LoadWithFailure reads one file, and returns why its job failed, or "". The results of that job are marked.
func LoadWithFailure(path string) (l imports.Loaded, failure string, err error) {
	l, err = imports.Load(path)
	failure = l.Ends.Failure(l.Results)
	markCrash(l.Results, failure)
	return l, failure, err
}

// markCrash charges the failure of a file, if any, to its last test, unless one of its tests already accounts for it.
// Only nccl-tests' own errors and those of launchers are assigned to a test while the log is parsed.
func markCrash(results []record.Result, failure string) {
	accounts := func(r record.Result) bool {
		return r.Error != "" || r.HasWrongData() || r.Stated != nil && r.Stated.Crash != ""
	}
	if failure == "" || nccllog.IsCancellation(failure) || slices.ContainsFunc(results, accounts) {
		return
	}
	for i := range results {
		if r := &results[i]; r.Run == results[len(results)-1].Run && r.Stated != nil {
			stated := *r.Stated // records may share it
			stated.Crash, r.Stated = failure, &stated
		}
	}
}

// storedFailure returns the first failure of the logs from which results were imported, or "".
func storedFailure(results []record.Result) string {
	for i := range results {
		if failure := results[i].LogFailure(); failure != "" {
			return failure
		}
	}
	return ""
}
