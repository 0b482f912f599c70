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
)

// Expand replaces each directory among names by its results files, or else by its logs, or else by those of its subdirectories.
// leftOut has a line for each directory of which something is not read.
func Expand(names []string) (files, leftOut []string, err error) {
	named := absolutePaths(names)
	for _, name := range names {
		if name == "-" || !isDir(name) {
			files = append(files, name)
			continue
		}
		found, omitted, err := expandTree(name, named)
		if err != nil {
			return nil, leftOut, err
		}
		files, leftOut = append(files, found...), append(leftOut, omitted...)
		if len(found) == 0 {
			return nil, leftOut, fmt.Errorf("%s: %w: expected results files, logs of a benchmark or dumps of NCCL Inspector "+
				"(busbw check --from reads captures of nodes)", name, errNoResults)
		}
	}
	return files, leftOut, nil
}

// A listing collects the files that one argument stands for.
type listing struct {
	files     []string
	documents []string // Markdown and source code, which quote results and errors; not read yet
	omitted   omissions
	budget    store.MemoryBudget
}

// expandTree returns the first of these that has results: a directory, its subdirectories, and the documents of both.
func expandTree(name string, named map[string]bool) (files, omitted []string, err error) {
	l := listing{omitted: omissions{named: named}}
	if err := l.addTree(name); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", name, err)
	}
	return l.files, l.omitted.warning(name), nil
}

func (l *listing) addTree(name string) error {
	below, err := l.addDirectories([]string{name})
	if err == nil && len(l.files) == 0 {
		below, err = l.addDirectories(below)
	}
	if err != nil {
		return err
	}
	l.omitted.addSubdirectories(below)
	if len(l.files) == 0 {
		return l.addLogs(l.documents)
	}
	l.omitted.addFiles("file", "of Markdown or source code", l.documents)
	return nil
}

// A directory is what its entries stand for.
type directory struct {
	store.Directory
	hasDumps              bool     // of NCCL Inspector, and no results files
	subdirectories, links []string // the visible ones, in natural order
}

func readDirectory(name string) (d directory, err error) {
	if d.Directory, err = store.ReadDirectory(name); err != nil {
		return d, err
	}
	d.hasDumps = len(d.Results) == 0 && imports.HasDumps(name)
	entries, err := os.ReadDir(name)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return textfmt.CompareNatural(a.Name(), b.Name()) })
	for _, e := range entries {
		switch path := filepath.Join(name, e.Name()); {
		case strings.HasPrefix(e.Name(), "."):
		case e.IsDir():
			d.subdirectories = append(d.subdirectories, path)
		case e.Type() == fs.ModeSymlink:
			d.links = append(d.links, path)
		}
	}
	return d, err
}

// addDirectories adds the results files of each directory, or else its dumps or its logs, and returns their subdirectories.
// It follows no link to a directory, because the files of one such as "latest" would count twice.
func (l *listing) addDirectories(names []string) (below []string, err error) {
	var others []string
	stored := 0
	for _, name := range names {
		dir, err := readDirectory(name)
		if err != nil {
			return nil, err
		}
		below = append(below, dir.subdirectories...)
		switch stored += len(dir.Results); {
		case stored > maxReportFiles:
			return nil, fmt.Errorf("%d files; name those that the report should show (busbw results --dir %s lists them)",
				stored, textfmt.ShellQuote(name))
		case len(dir.Results) > 0:
			l.addResults(dir.Directory)
		case dir.hasDumps:
			l.files = append(l.files, name)
		default:
			others = append(others, dir.Others...)
		}
		l.omitted.addEntries(dir, len(dir.Results) == 0)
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
