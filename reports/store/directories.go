package store

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/conclusion"
	"busbw/reports/textfmt"
)

// SweepManifest is the file that marks a directory as the output of a sweep.
const SweepManifest = "sweep.json"

// acceptanceReport is the file that marks a directory as the output of an acceptance.
const acceptanceReport = "report.json"

// SoakFile holds the rounds of an acceptance's soak.
const SoakFile = "soak.jsonl.zst"

// IsJudgedSoak reports whether path is the soak of an acceptance whose report has the verdict on it.
func IsJudgedSoak(path string) bool {
	return filepath.Base(path) == SoakFile && exists(filepath.Join(filepath.Dir(path), acceptanceReport))
}

// NetworkFile holds the results of an acceptance for which NCCL was kept from using NVLink between nodes.
const NetworkFile = "network.jsonl.zst"

// IsKeptApart reports whether path is a file of an acceptance that its directory does not stand for: a judged soak, or the
// tests of the network, which would be mixed with the same tests over NVLink.
func IsKeptApart(path string) bool {
	return IsJudgedSoak(path) || filepath.Base(path) == NetworkFile && exists(filepath.Join(filepath.Dir(path), "results.jsonl.zst"))
}

// IsAcceptanceReport reports whether path is the report of an acceptance, beside its results.
func IsAcceptanceReport(path string) bool {
	return filepath.Base(path) == acceptanceReport && exists(filepath.Join(filepath.Dir(path), "results.jsonl.zst"))
}

// Acceptance is the stored output of one busbw accept.
type Acceptance struct {
	Name   string // of the directory
	Report conclusion.Attachments
	Err    error // why the report could not be read
}

// Sweeps returns the names of the sweep directories in dir. The names begin with the time, so the oldest is first.
func Sweeps(dir string) ([]string, error) { return subdirsWith(dir, SweepManifest) }

// Acceptances returns the acceptances in dir, oldest first.
func Acceptances(dir string) ([]Acceptance, error) {
	names, err := subdirsWith(dir, acceptanceReport)
	var all []Acceptance
	for _, name := range names {
		a := Acceptance{Name: name}
		a.Report, a.Err = readAttachmentsFile(filepath.Join(dir, name, acceptanceReport))
		all = append(all, a)
	}
	return all, err
}

func readAttachmentsFile(path string) (conclusion.Attachments, error) {
	f, err := os.Open(path)
	if err != nil {
		return conclusion.Attachments{}, err
	}
	defer f.Close()
	return ReadAttachments(f, path)
}

// subdirsWith returns the sorted names of the subdirectories of dir that contain one of the given files.
func subdirsWith(dir string, files ...string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("results directory: %w", err)
	}
	var names []string
	for _, e := range entries {
		has := func(file string) bool { return exists(filepath.Join(dir, e.Name(), file)) }
		if e.IsDir() && slices.ContainsFunc(files, has) {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Resolve returns the path of the results file, sweep or acceptance that ref names. ref is a path, or a prefix of a
// name or run id in one of dirs.
func Resolve(dirs []string, ref string) (string, error) {
	name := strings.TrimRight(ref, "/") // shells complete directories with a slash
	if strings.Contains(name, "/") {
		if exists(name) {
			return name, nil
		}
		dirs, name = []string{filepath.Dir(name)}, filepath.Base(name)
	}
	var matches []string
	var notFound error
	for _, dir := range dirs {
		path, err := Find(dir, name)
		if errors.Is(err, ErrNoRun) {
			path, err = findSubdir(dir, name)
		}
		switch {
		case err == nil:
			matches = append(matches, path)
		case errors.Is(err, ErrNoRun) || !exists(dir):
			notFound = cmp.Or(notFound, err)
		default:
			return "", err
		}
	}
	switch {
	case len(matches) == 1:
		return matches[0], nil
	case len(matches) > 1:
		return "", ambiguousError(ref, matches)
	case exists(ref): // written with --output
		return ref, nil
	}
	return "", notFound
}

// findSubdir returns the sweep or acceptance in dir whose name (TIME-ID-sweep) or id begins with prefix.
func findSubdir(dir, prefix string) (string, error) {
	names, err := subdirsWith(dir, SweepManifest, acceptanceReport)
	if err != nil {
		return "", err
	}
	var matches []string
	for _, name := range names {
		if name == prefix {
			return filepath.Join(dir, name), nil
		}
		parts := strings.SplitN(name, "-", 3)
		if strings.HasPrefix(name, prefix) || len(parts) == 3 && strings.HasPrefix(parts[2], prefix) {
			matches = append(matches, filepath.Join(dir, name))
		}
	}
	switch len(matches) {
	case 0:
		return "", noRunError(dir, prefix)
	case 1:
		return matches[0], nil
	}
	return "", ambiguousError(prefix, matches)
}

func noRunError(dir, prefix string) error {
	return fmt.Errorf("%s has %w %q; busbw results lists them", dir, ErrNoRun, prefix)
}

func ambiguousError(prefix string, matches []string) error {
	return fmt.Errorf("%q is ambiguous: it matches %s; give more of the name", prefix, textfmt.List(matches, 5))
}
