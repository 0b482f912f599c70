package inputs

import (
	"cmp"
	"io/fs"
	"slices"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/compare"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/imports/nccllog"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
)

func failureOf(text *imports.Text, results []record.Result) string {
	var ends imports.Ends
	ends.Add(text)
	return ends.Failure(results)
}

// Storable returns the records of a text as a results file keeps them: with what the text says about its job. If that failed before
// its first test, one record stands for it.
func Storable(records []record.Result, text *imports.Text) []record.Result {
	records = slices.Clone(records)
	if failure := failureOf(text, nil); text.Records == 0 && failure != "" {
		records = append(records, parser.FailedLaunch(text.Name, failure))
	}
	text.Annotate(records)
	return records
}

// Results returns the measurements of a file, and why its job failed, or "". It marks the results of that job.
func (f *File) Results() (results []record.Result, failure string) {
	results = record.WithoutRetried(record.WithoutIncidents(f.Records))
	failure = failureOf(f.Text, results)
	markCrash(results, failure)
	return results, failure
}

// launches is what a comparison keeps of a file.
type launches struct {
	samples []compare.Sample
	began   time.Time       // zero if no record has a time
	losses  []record.Result // the incidents in which a run went on without nodes or GPUs
}

// readLaunches reads an argument of a comparison, in which a job without a usable test counts too.
func readLaunches(path string, isBaseline bool, skip []fs.FileInfo) (*Set, error) {
	var pool compare.Pool
	set, err := Read([]string{path}, Options{Skip: skip, OwnLevel: isBaseline, Take: func(f *File) {
		results, failure := f.Results()
		lacksRanks := slices.ContainsFunc(results, func(r record.Result) bool { return r.Ranks == 0 && r.Error == "" })
		if failure != "" && (len(results) == 0 || f.isListedLog() && lacksRanks) {
			results = []record.Result{parser.FailedLaunch(f.Path, failure)}
		}
		if path == "-" {
			for i := range results {
				results[i].Planned = 0 // it may be a selection, made with jq
			}
		}
		f.launches.began, _ = record.Period(f.Records)
		f.launches.losses = sliceutil.Filter(f.Records, record.Result.IsLoss)
		f.launches.samples = pool.Samples(results)
	}})
	markFailedLogs(set.Files, &pool)
	return set, err
}

func (f *File) isListedLog() bool { return !f.Named && !f.Text.Own }

// markFailedLogs marks the samples of all files if a log failed, because that may lack whole tests. Only its own log
// explains why a test was cut.
func markFailedLogs(files []File, pool *compare.Pool) {
	var ends imports.Ends
	for _, f := range files {
		if f.Named || f.isListedLog() {
			ends.Add(f.Text)
		}
	}
	if ends.Failure(nil) == "" {
		return
	}
	for _, f := range files {
		hasFailed := !f.Text.Own && failureOf(f.Text, nil) != ""
		pool.Edit(f.launches.samples, func(results []record.Result) {
			unmarked := slices.Clone(results)
			ends.MarkFailed(results)
			for i, r := range unmarked {
				if r.Stated != nil && r.Stated.Cut && !hasFailed {
					results[i] = r
				}
			}
		})
	}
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

// IsOfAcceptance reports whether an acceptance has stored the file's records. It has judged them itself.
func (f *File) IsOfAcceptance() bool {
	return len(f.Records) > 0 && f.Records[0].Verb == record.AcceptVerb
}

// Fault returns why the job of a file failed or had wrong data, or "", and the hosts of the tests that show it.
func (f *File) Fault() (why string, hosts []string) {
	if f.IsOfAcceptance() {
		return "", nil
	}
	why = failureOf(f.Text, f.Records)
	for _, r := range sliceutil.Pointers(f.Records) {
		if r.HasWrongData() {
			why, hosts = cmp.Or(why, conclusion.WrongData), append(hosts, r.Hosts...)
		}
	}
	if why != "" && hosts == nil {
		for i := range f.Text.Runs {
			hosts = append(hosts, f.Text.Runs[i].Hosts...)
		}
	}
	return why, hosts
}
