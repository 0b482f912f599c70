// Package reports lets a Go program read busbw's results files, judge them and print them. It measures nothing.
// busbw itself uses the packages below it.
package reports

import (
	"io"

	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/store"
)

// Result is one measurement of one size. docs/reference/record.md describes its fields.
type Result = record.Result

// Conclusion is the verdict on results, with the closing lines that a command prints.
type Conclusion = conclusion.Conclusion

// ReadFile reads a results file of any release, which may be compressed. It skips an invalid record with a warning.
// With an error, it returns the results before it. The caller may change the results.
func ReadFile(name string) (results []Result, warnings []string, err error) {
	results, warnings, err = store.ReadFile(name)
	return store.Unshare(results), warnings, err
}

// Read is like [ReadFile] for an open stream. name identifies the stream in messages.
func Read(r io.Reader, name string) (results []Result, warnings []string, err error) {
	results, warnings, err = store.Read(r, name)
	return store.Unshare(results), warnings, err
}

// Conclude judges results. They may be a selection, so unlike busbw report it does not require all of a run.
func Conclude(results []Result) Conclusion { return conclusion.FromResults(results) }

// Render writes results in a format such as "table", "csv" or "json". docs/reference/formats.md describes the formats.
func Render(w io.Writer, format string, results []Result) error {
	return render.Render(w, format, results)
}
