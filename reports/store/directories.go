package store

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// SweepManifest is the file that marks a directory as the output of a sweep.
const SweepManifest = "sweep.json"

// AcceptanceReport is the file that marks a directory as the output of an acceptance, and the only one that has its verdict.
const AcceptanceReport = "report.json"

// AcceptanceResults is the main results file of an acceptance.
const AcceptanceResults = "results.jsonl.zst"

// PageFile is the report of an acceptance or a sweep for a browser.
const PageFile = "report.html"

// SoakFile holds the rounds of an acceptance's soak.
const SoakFile = "soak.jsonl.zst"

// NetworkFile holds the results of an acceptance for which NCCL was kept from using NVLink between nodes.
const NetworkFile = "network.jsonl.zst"

// Directory holds the paths of the visible entries of a directory, in the order of their names.
type Directory struct {
	Path    string
	Results []string // results files
	Report  string   // the report.json of an acceptance, or ""
	Others  []string // the rest, such as logs; nil for an acceptance or a sweep, whose own files repeat its results
	Own     []string // the rest of an acceptance or a sweep that busbw wrote
	Foreign []string // the rest of an acceptance or a sweep that it did not

	Subdirectories []string
	Links          []string // all of them; those to files are also in the lists above
}

// ReadDirectory lists dir. Its files lack the links to files that it lists anyway. Of an acceptance, they also lack a soak that the
// report has judged, and the tests of the network, which would be mixed with the same tests over NVLink.
func ReadDirectory(dir string) (Directory, error) {
	d := Directory{Path: dir}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return d, err
	}
	has := func(name string) bool { return exists(filepath.Join(dir, name)) }
	isAcceptance := has(AcceptanceReport) && has(AcceptanceResults)
	isOutput := isAcceptance || has(SweepManifest)
	for _, e := range entries {
		name, path := e.Name(), filepath.Join(dir, e.Name())
		if strings.HasPrefix(name, ".") {
			continue
		}
		if e.Type() == os.ModeSymlink {
			d.Links = append(d.Links, path)
		}
		switch {
		case e.IsDir():
			d.Subdirectories = append(d.Subdirectories, path)
		case !isListed(dir, e), name == SoakFile && has(AcceptanceReport), name == NetworkFile && has(AcceptanceResults):
		case strings.HasSuffix(name, ".jsonl"), strings.HasSuffix(name, ".jsonl.zst"):
			d.Results = append(d.Results, path)
		case name == AcceptanceReport:
			if d.Report = path; !isAcceptance { // it may be another program's
				d.Others = append(d.Others, path)
			}
		case !isOutput:
			d.Others = append(d.Others, path)
		case isOwnFile(name):
			d.Own = append(d.Own, path)
		default:
			d.Foreign = append(d.Foreign, path)
		}
	}
	return d, nil
}

// Lists reports whether d has a file of that name among its results or its own files.
func (d *Directory) Lists(name string) bool {
	path := filepath.Join(d.Path, name)
	return slices.Contains(d.Results, path) || slices.Contains(d.Own, path)
}

// IsOutput reports whether d is that of a sweep, or of an acceptance with its report.
func (d *Directory) IsOutput() bool {
	return d.Lists(SweepManifest) || d.Lists(AcceptanceResults) && d.Report != ""
}

// Output is what has been read of the directory of a sweep or an acceptance, finished or not.
type Output struct {
	Directory
	Manifest      []byte                     // nil unless it is a sweep
	Records       map[string][]record.Result // by the path of their file
	Confirmations map[string]Confirmation    // of a sweep, by their path
}

// LacksVerdict reports whether o is an acceptance that has not written its report: it is running, was killed, or had a full disk.
func (o *Output) LacksVerdict() bool {
	isOfAcceptance := func(r record.Result) bool { return r.Verb == record.AcceptVerb }
	return o.Report == "" && slices.ContainsFunc(o.Records[filepath.Join(o.Path, AcceptanceResults)], isOfAcceptance)
}

// IsSweep reports whether dir is the output of a sweep.
func IsSweep(dir string) bool { return exists(filepath.Join(dir, SweepManifest)) }

// IsMainResults reports whether a file has the name of the main results of an acceptance.
func IsMainResults(path string) bool { return filepath.Base(path) == AcceptanceResults }

// isOwnFile reports whether any release writes a file of this name beside the results and the report of an acceptance or a sweep.
func isOwnFile(name string) bool {
	return slices.Contains([]string{
		"failing_nodes.txt", "passing_nodes.txt", "node_status.txt", "report.md", PageFile, "junit.xml", "auto-profile.yaml",
		SweepManifest, "nccl_tuner.conf", "next.yaml", SkippedFile,
	}, name)
}

// IsEmpty reports whether the directory lists nothing.
func (d *Directory) IsEmpty() bool {
	return len(d.Results)+len(d.Others)+len(d.Foreign)+len(d.Subdirectories)+len(d.Links) == 0
}

// inputName matches the usual names of logs and results, also if they are compressed or rotated. Schedulers write run.sh.o4711.
var inputName = lazyregexp.New(`(?i)(?:\.(?:log|out|err|txt|csv|tsv|jsonl?|[oe]\d+)|^std(?:out|err))(?:[.-]\d+)*(?:` + packing + `)*$`)

// packing matches the suffix of a compressed file or an archive.
const packing = `\.(?:gz|zst|bz2|xz|lz4|zip|tar|tgz)`

var packingSuffixes = lazyregexp.New(`(?i)(?:` + packing + `)+$`)

// HasInputSuffix reports whether a file has the usual name of a log, a table or results.
func HasInputSuffix(path string) bool { return inputName.MatchString(filepath.Base(path)) }

var archiveName = lazyregexp.New(`(?i)\.(?:zip|tar|tgz)(?:` + packing + `)*$`)

// IsArchive reports whether a file has the name of an archive.
func IsArchive(path string) bool { return archiveName.MatchString(path) }

// Unpacked returns a path without the suffixes of compression and archives.
func Unpacked(path string) string { return packingSuffixes.ReplaceAllString(path, "") }

// isListed reports whether an entry of dir is a file, or a link to a file that dir does not show under its own name.
func isListed(dir string, e os.DirEntry) bool {
	if e.Type()&os.ModeSymlink == 0 {
		return e.Type().IsRegular()
	}
	path := filepath.Join(dir, e.Name())
	target, err := filepath.EvalSymlinks(path)
	if err != nil { // if an input is lost, its reader names the cause
		lost, _ := os.Readlink(path)
		return inputName.MatchString(e.Name()) || inputName.MatchString(filepath.Base(lost))
	}
	info, err := os.Stat(target)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	beside, err := os.Lstat(filepath.Join(dir, filepath.Base(target)))
	return err != nil || !os.SameFile(info, beside) || filepath.Ext(target) != filepath.Ext(e.Name())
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
	names, err := subdirsWith(dir, AcceptanceReport)
	var all []Acceptance
	for _, name := range names {
		a := Acceptance{Name: name}
		a.Report, a.Err = readAttachmentsFile(filepath.Join(dir, name, AcceptanceReport))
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
	names, err := subdirsWith(dir, SweepManifest, AcceptanceReport)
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

// ErrAmbiguous is the error for a prefix of several names or run ids.
var ErrAmbiguous = errors.New("is ambiguous")

func ambiguousError(prefix string, matches []string) error {
	return fmt.Errorf("%q %w: it matches %s; give more of the name", prefix, ErrAmbiguous, textfmt.List(matches, 5))
}
