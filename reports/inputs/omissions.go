package inputs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/sliceutil"
	"busbw/reports/store"
	"busbw/reports/textfmt"
	"busbw/reports/textio"
)

// A warning has this many names for each reason.
const (
	maxExamples = 2 // of files that were seen to hold no test, or that may repeat one
	maxNames    = 100
)

// LeftOut returns the warning, if any, of a command that reads the files in dir and nothing below it.
func LeftOut(dir string) []string { return leftOutOf(dir, true, nil) }

// leftOutOf is like [LeftOut]. Unless readsLogs, only the results files are read. named are read in any case.
func leftOutOf(name string, readsLogs bool, named []string) []string {
	dir, err := readDirectory(name)
	if err != nil {
		return nil // the reader of its files reports it
	}
	o := omissions{named: absolutePaths(named)}
	o.addEntries(dir, readsLogs)
	o.addSubdirectories(dir.subdirectories)
	return o.warning(name)
}

// LeftOutOfTrees returns the warning, if any, of a command that reads names with [textio.ListFiles].
func LeftOutOfTrees(names []string) []string {
	var lines []string
	named := absolutePaths(names)
	for _, name := range names {
		links, _ := textio.ListLinks(name) // ListFiles reports the same error
		o := omissions{named: named}
		o.addLinks(links)
		lines = append(lines, o.warning(name)...)
	}
	return asOneWarning(lines)
}

// asOneWarning joins the lines about several directories, which would otherwise be merged as similar warnings.
func asOneWarning(lines []string) []string {
	if len(lines) == 0 {
		return nil
	}
	return []string{strings.Join(lines, "; ")}
}

// An omission is a reason to leave out an entry of a directory.
type omission struct {
	noun, reason string
	maxNames     int
	isReadable   bool // the user may want to name it
}

// omissions holds the paths that are left out, in the order of their reasons.
type omissions struct {
	named   map[string]bool // the absolute paths of the arguments, which are read
	reasons []omission
	paths   map[omission][]string
}

func absolutePaths(names []string) map[string]bool {
	paths := map[string]bool{}
	for _, name := range names {
		if path, err := filepath.Abs(name); err == nil {
			paths[path] = true
		}
	}
	return paths
}

func (o *omissions) add(why omission, paths []string) {
	paths = sliceutil.Filter(paths, func(path string) bool {
		absolute, _ := filepath.Abs(path)
		return !o.named[absolute]
	})
	if len(paths) == 0 {
		return
	}
	if o.paths == nil {
		o.paths = map[omission][]string{}
	}
	if o.paths[why] == nil {
		o.reasons = append(o.reasons, why)
	}
	o.paths[why] = append(o.paths[why], paths...)
}

func (o *omissions) addFiles(noun, reason string, paths []string) {
	o.add(omission{noun: noun, reason: reason, maxNames: maxExamples}, paths)
}

func (o *omissions) addSubdirectories(paths []string) {
	o.add(omission{noun: "subdirectory", reason: "not read", maxNames: maxNames, isReadable: true}, slices.DeleteFunc(paths, isConfirmation))
}

// isConfirmation reports whether dir holds the launches with which a sweep has confirmed its advice. It is part of the sweep.
func isConfirmation(dir string) bool {
	return exists(filepath.Join(filepath.Dir(dir), store.SweepManifest)) && strings.HasPrefix(filepath.Base(dir), "confirm-")
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func (o *omissions) addLinks(paths []string) {
	o.add(omission{noun: "link", reason: "not followed", maxNames: maxNames, isReadable: true}, sliceutil.Filter(paths, exists))
	o.add(omission{noun: "link", reason: "without a target", maxNames: maxNames}, slices.DeleteFunc(paths, exists))
}

// addEntries adds the logs and links of dir that are not read. Unless readsLogs, only its results files are.
func (o *omissions) addEntries(dir directory, readsLogs bool) {
	read := dir.Results
	if readsLogs {
		read = slices.Concat(read, dir.Others)
	} else {
		o.addFiles("log", "beside results files", logsAmong(dir.Others))
	}
	o.add(omission{noun: "log", reason: "not read", maxNames: maxNames, isReadable: true}, logsAmong(dir.Foreign))
	read = slices.Sorted(slices.Values(read))
	o.addLinks(sliceutil.Filter(dir.links, func(link string) bool {
		_, isRead := slices.BinarySearch(read, link)
		// The reader of dumps takes only regular files. The others fail on a link without a target.
		return dir.hasDumps || isDir(link) || !exists(link) && !isRead
	}))
}

func logsAmong(paths []string) []string {
	return sliceutil.Filter(paths[:min(len(paths), maxLogFiles)], func(path string) bool {
		return !isDocument(path) && !textio.IsBinary(path) && survey(path, nil).isLog
	})
}

// warning returns one line, or none if nothing is left out. It names files as dir shows them.
func (o *omissions) warning(dir string) []string {
	if len(o.reasons) == 0 {
		return nil
	}
	var texts []string
	advice := ""
	for _, why := range o.reasons {
		names := sliceutil.Map(o.paths[why], func(path string) string {
			return textfmt.SanitizeCell(strings.TrimPrefix(path, filepath.Clean(dir)+string(filepath.Separator)))
		})
		texts = append(texts, fmt.Sprintf("%s %s (%s)", textfmt.Count(len(names), why.noun), why.reason, textfmt.List(names, why.maxNames)))
		if why.isReadable { // subdirectories come last, and are the best example
			advice = "; to read one, name it: " + textfmt.ShellQuote(o.paths[why][0])
		}
	}
	return []string{textfmt.Printable(dir) + ": left out " + strings.Join(texts, ", ") + textfmt.Printable(advice)}
}
