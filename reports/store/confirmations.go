package store

import (
	"errors"
	"path/filepath"
	"slices"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textio"
	"busbw/reports/record"
)

// SkippedFile says why a confirmation was skipped.
const SkippedFile = "skipped.txt"

const maxSkippedBytes = 1 << 20

var confirmationName = lazyregexp.New(`^confirm-(\d+|tuner-[0-9a-f]+)$`)

// IsConfirmation reports whether path has the name of a subdirectory in which a sweep measures its advice.
func IsConfirmation(path string) bool { return confirmationName.MatchString(filepath.Base(path)) }

// A Confirmation is what such a subdirectory holds.
type Confirmation struct {
	Records map[string][]record.Result // by the path of their file
	Skipped string                     // why it was skipped, or ""
	Err     error                      // it matters only if the sweep still gives this advice
}

// ReadConfirmations reads those of the sweep in d. Their paths are the keys.
func (d *Directory) ReadConfirmations() map[string]Confirmation {
	all := map[string]Confirmation{}
	for _, path := range slices.Concat(d.Subdirectories, d.Links) {
		if IsConfirmation(path) {
			all[path] = ReadConfirmation(path)
		}
	}
	return all
}

// ReadConfirmation reads the confirmation in a directory.
func ReadConfirmation(path string) Confirmation {
	dir, err := ReadDirectory(path)
	c := Confirmation{Records: map[string][]record.Result{}, Err: err}
	for _, file := range dir.Results {
		c.Records[file], _, err = ReadFile(file)
		c.Err = errors.Join(c.Err, err)
	}
	if file := filepath.Join(path, SkippedFile); slices.Contains(dir.Others, file) {
		why, err := textio.ReadFile(file, maxSkippedBytes)
		c.Skipped, c.Err = string(why), errors.Join(c.Err, err)
	}
	return c
}
