package inputs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/store"
	"busbw/reports/textfmt"
	"busbw/reports/textio"
)

const (
	maxReportFiles = 512 // more results files than a sweep of settings writes
	maxLogFiles    = 20_000

	// A warning has this many names for each reason. It gives only examples of files, because those were seen to hold no test.
	maxNamedFiles       = 2
	maxNamedDirectories = 100
)

// Expand replaces each directory among names by its results files, or else by its logs, or else by those of its subdirectories.
// leftOut has a line for each directory of which something is not read.
func Expand(names []string) (files, leftOut []string, err error) {
	for _, name := range names {
		if name == "-" || !isDir(name) {
			files = append(files, name)
			continue
		}
		found, omitted, err := expandTree(name)
		if err != nil {
			return nil, leftOut, err
		}
		files = append(files, found...)
		if len(omitted) > 0 {
			leftOut = append(leftOut, textfmt.Printable(name)+": left out "+strings.Join(omitted, ", "))
		}
		if len(found) == 0 {
			return nil, leftOut, fmt.Errorf("%s: %w: expected results files, logs of a benchmark or dumps of NCCL Inspector "+
				"(busbw check --from reads captures of nodes)", name, errNoResults)
		}
	}
	return files, leftOut, nil
}

// An omission is a reason to leave out an entry of a directory.
type omission struct {
	noun, reason string
	maxNames     int
}

// omissions holds the paths that are left out, in the order of their reasons.
type omissions struct {
	reasons []omission
	paths   map[omission][]string
}

func (o *omissions) addFiles(noun, reason string, paths []string) {
	o.add(omission{noun, reason, maxNamedFiles}, paths)
}

func (o *omissions) add(why omission, paths []string) {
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

// describe returns a text for each reason. It names files as dir shows them.
func (o *omissions) describe(dir string) (texts []string) {
	for _, why := range o.reasons {
		names := sliceutil.Map(o.paths[why], func(path string) string {
			return textfmt.SanitizeCell(strings.TrimPrefix(path, filepath.Clean(dir)+string(filepath.Separator)))
		})
		texts = append(texts, fmt.Sprintf("%s %s (%s)", textfmt.Count(len(names), why.noun), why.reason, textfmt.List(names, why.maxNames)))
	}
	return texts
}

// A listing collects the files that one argument stands for.
type listing struct {
	files     []string
	documents []string // Markdown and source code, which quote results and errors; not read yet
	omitted   omissions
	budget    store.MemoryBudget
}

// expandTree returns the first of these that has results: a directory, its subdirectories, and the documents of both.
func expandTree(name string) (files, omitted []string, err error) {
	var l listing
	if err := l.addTree(name); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", name, err)
	}
	return l.files, l.omitted.describe(name), nil
}

func (l *listing) addTree(name string) error {
	below, err := l.addDirectories([]string{name})
	if err == nil && len(l.files) == 0 {
		below, err = l.addDirectories(below)
	}
	if err != nil {
		return err
	}
	l.omitted.add(omission{"subdirectory", "not read", maxNamedDirectories}, slices.DeleteFunc(below, isConfirmation))
	if len(l.files) == 0 {
		return l.addLogs(l.documents)
	}
	l.omitted.addFiles("file", "of Markdown or source code", l.documents)
	return nil
}

// isConfirmation reports whether dir holds the launches with which a sweep has confirmed its advice. It is part of the sweep.
func isConfirmation(dir string) bool {
	_, err := os.Stat(filepath.Join(filepath.Dir(dir), store.SweepManifest))
	return err == nil && strings.HasPrefix(filepath.Base(dir), "confirm-")
}

// subdirectoriesAndLinks returns the visible ones of dir, in natural order.
func subdirectoriesAndLinks(dir string) (subdirectories, links []string, err error) {
	entries, err := os.ReadDir(dir)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return textfmt.CompareNatural(a.Name(), b.Name()) })
	for _, e := range entries {
		switch path := filepath.Join(dir, e.Name()); {
		case strings.HasPrefix(e.Name(), "."):
		case e.IsDir():
			subdirectories = append(subdirectories, path)
		case e.Type() == fs.ModeSymlink:
			links = append(links, path)
		}
	}
	return subdirectories, links, err
}

// addDirectories adds the results files of each directory, or else its dumps or its logs, and returns their subdirectories.
// It follows no link to a directory, because the files of one such as "latest" would count twice.
func (l *listing) addDirectories(names []string) (below []string, err error) {
	var others []string
	stored := 0
	for _, name := range names {
		dir, err := store.ReadDirectory(name)
		if err != nil {
			return nil, err
		}
		subdirectories, links, err := subdirectoriesAndLinks(name)
		if err != nil {
			return nil, err
		}
		below = append(below, subdirectories...)
		unread := sliceutil.Filter(links, isDir)
		switch stored += len(dir.Results); {
		case stored > maxReportFiles:
			return nil, fmt.Errorf("%d files; name those that the report should show (busbw results --dir %s lists them)",
				stored, textfmt.ShellQuote(name))
		case len(dir.Results) > 0:
			l.addResults(dir)
		case imports.HasDumps(name):
			l.files, unread = append(l.files, name), links // their reader takes only regular files
		default:
			others = append(others, dir.Others...)
		}
		l.omitted.add(omission{"link", "not followed", maxNamedDirectories}, unread)
		if n := len(others) + len(l.documents); n > maxLogFiles {
			return nil, fmt.Errorf("%d files, expected at most %d; name those to read", n, maxLogFiles)
		}
	}
	l.documents = append(l.documents, sliceutil.Filter(others, isDocument)...)
	return below, l.addLogs(slices.DeleteFunc(others, isDocument))
}

// addResults leaves out the logs beside results files. The results may have been imported from them, and would then count twice.
func (l *listing) addResults(dir store.Directory) {
	l.files = append(l.files, dir.Results...)
	if dir.Report != "" {
		l.files = append(l.files, dir.Report)
	}
	isLog := func(path string) bool { return !isDocument(path) && !textio.IsBinary(path) && survey(path, nil).isLog }
	l.omitted.addFiles("log", "beside results files", sliceutil.Filter(dir.Others[:min(len(dir.Others), maxLogFiles)], isLog))
}

// isDocument reports whether the last suffix is that of Markdown or source code. Schedulers name a job's log run.sh.o4711.
func isDocument(path string) bool {
	return slices.Contains([]string{
		".md", ".markdown", ".mdx", ".rst", ".html", ".ipynb", ".sh", ".bash", ".zsh", ".csh", ".ps1", ".sbatch", ".slurm", ".pbs", ".lsf",
		".py", ".pl", ".rb", ".awk", ".js", ".ts", ".go", ".rs", ".java", ".c", ".cc", ".cpp", ".cxx", ".cu", ".h", ".hpp", ".cuh",
		".mk", ".cmake", ".yaml", ".yml", ".patch", ".diff",
	}, strings.ToLower(filepath.Ext(path)))
}

// contents is what decides whether a file of a directory is read.
type contents struct {
	path       string
	isLog      bool // it shows a test, or what went wrong before one
	isRequired bool // it is a report of busbw, or it cannot be opened, which its reader will say
	records    int
	hasNodes   bool
	isBad      bool
	overBudget error
}

// survey reads a file without keeping its records. budget may be nil.
func survey(path string, budget *store.MemoryBudget) contents {
	c := contents{path: path}
	text, err := imports.File(path, func(r record.Result) error {
		c.records++
		c.hasNodes = c.hasNodes || r.Nodes > 0
		c.isBad = c.isBad || r.HasWrongData()
		if budget != nil {
			c.overBudget = budget.Add(&r)
		}
		return c.overBudget
	})
	_, c.isRequired = errors.AsType[*fs.PathError](err)
	if text != nil {
		c.isBad = c.isBad || text.Bad()
		c.isLog = c.records > 0 || len(text.Runs) > 0 || c.isBad || record.Worst(text.Findings) == record.Warn
		c.isRequired = c.isRequired || !text.Attachments.Empty()
	}
	return c
}

func (c contents) stem() string { return strings.TrimSuffix(c.path, filepath.Ext(c.path)) }

// addLogs leaves out the files without results. If some logs list their nodes, it also leaves out those that do not, which are
// mostly extracts. One that shows a fault stays, unless the log of the same name shows one too.
func (l *listing) addLogs(paths []string) error {
	var binaries []string
	var all []contents
	anyHasNodes, isReported := false, map[string]bool{}
	for _, path := range slices.SortedFunc(slices.Values(paths), textfmt.CompareNatural) {
		if textio.IsBinary(path) { // parsing a container image would take an hour
			binaries = append(binaries, path)
			continue
		}
		c := survey(path, &l.budget)
		if c.overBudget != nil {
			return fmt.Errorf("its logs have the limits of one results file: %w", c.overBudget)
		}
		all = append(all, c)
		anyHasNodes = anyHasNodes || c.hasNodes
		if c.hasNodes && c.isBad {
			isReported[c.stem()] = true
		}
	}
	var stray, extracts []string
	for _, c := range all {
		isExtract := c.records > 0 && !c.hasNodes && anyHasNodes
		switch {
		case !c.isLog && !c.isRequired:
			stray = append(stray, c.path)
		case isExtract && (!c.isBad || isReported[c.stem()]):
			extracts = append(extracts, c.path)
		default:
			l.files = append(l.files, c.path)
		}
	}
	l.omitted.addFiles("file", "without nodes", extracts)
	l.omitted.addFiles("file", "without results", stray)
	l.omitted.addFiles("file", "without text", binaries)
	return nil
}
