package inputs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/imports"
	"busbw/reports/imports/inspector"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/store/filetree"
)

// maxManifestBytes bounds the manifest of a sweep.
const maxManifestBytes = 1 << 20

// A search reads what one directory stands for.
type search struct {
	*reader
	name    string
	isFound bool
	omitted omissions

	files, resultsFiles int
	results             []string           // not read yet: a log has more than its import, so it goes first
	documents           []string           // Markdown and source code, which quote results and errors; not read yet
	measured            map[string]bool    // the directories in which a sweep or an acceptance lies beside other measurements
	budget              store.MemoryBudget // of all logs
	strays              []File             // texts without results
	foreign             []string           // the files in which nothing was recognized
	unopened            []string           // those that are no text, such as archives
}

// readDirectory reads a directory level by level. Its documents count only if it has nothing else.
func (r *reader) readDirectory(name string) (err error) {
	s := &search{reader: r, name: name, omitted: omissions{named: r.named}, measured: map[string]bool{}}
	r.directories = append(r.directories, s)
	first := len(s.set.Files)
	for level := []string{name}; len(level) > 0; {
		if s.OwnLevel && s.isFound {
			s.omitted.addUnread("subdirectory", level)
			break
		}
		if level, err = s.readLevel(level); err != nil {
			return err
		}
	}
	if err := s.readDocuments(); err != nil {
		return err
	}
	s.keepLogsOfNCCL(len(s.set.Files) > first)
	for _, path := range s.unread(s.unskipped(s.results)) {
		if err := s.addListed(s.parse(listedSource(path), new(store.MemoryBudget))); err != nil {
			return err
		}
	}
	if !s.isFound {
		return fmt.Errorf("%s: %w: expected results files, logs of a benchmark or dumps of NCCL Inspector "+
			"(busbw report also reads pair tables and tool output)", name, ErrNoResults)
	}
	return nil
}

// readDocuments reads the documents if the directory has nothing else. Otherwise only a report reads Markdown, in which users collect
// tables, tool output and whole logs.
func (s *search) readDocuments() error {
	if !s.isFound {
		return s.readTexts(s.documents)
	}
	for _, path := range s.unread(s.documents) {
		name := strings.ToLower(filepath.Base(path))
		if mayHaveInputs := filepath.Ext(name) == ".md" && !strings.HasPrefix(name, "readme"); !mayHaveInputs || s.Others == nil {
			s.foreign = append(s.foreign, path)
		} else if err := s.readMarkdown(path); err != nil {
			return err
		}
	}
	return nil
}

// readMarkdown takes a log only if it names its hosts, because notes quote rows and errors.
func (s *search) readMarkdown(path string) error {
	if f := s.parse(listedSource(path), &s.budget); f.Text != nil && !f.Text.Own && f.namesHosts() {
		return s.addListed(f)
	}
	if isKnown, _ := s.Others.Read(listedSource(path)); isKnown {
		s.seen.Add(path)
	} else {
		s.foreign = append(s.foreign, path)
	}
	return nil
}

// readLevel reads the dumps and texts of some directories, notes their results files, and returns their subdirectories.
func (s *search) readLevel(names []string) (below []string, err error) {
	var texts []string
	for _, name := range names {
		dir, err := store.ReadDirectory(name)
		switch {
		case err != nil && name == s.name:
			return nil, fmt.Errorf("%s: %w", name, err)
		case err != nil:
			s.census.addDamaged(name, err)
			continue
		case name != s.name && s.measured[filepath.Dir(name)] && s.wouldMix(&dir):
			s.omitted.addOutput(name)
			continue
		case name != s.name:
			s.census.addDirectory(&dir)
		}
		own, err := s.list(&dir)
		if err != nil {
			return nil, err
		}
		subdirectories := slices.SortedFunc(slices.Values(s.unskipped(subdirectoriesOf(&dir))), textfmt.CompareNatural)
		if dir.IsOutput() && s.Others == nil && !s.OnlyLogs { // a comparison or a fit would mix other measurements with its own
			s.omitted.addUnread("file", own)
			s.omitted.addUnread("subdirectory", subdirectories)
		} else {
			texts, below = append(texts, own...), append(below, subdirectories...)
		}
	}
	s.documents = append(s.documents, sliceutil.Filter(texts, IsDocument)...)
	return below, s.readTexts(slices.DeleteFunc(texts, IsDocument))
}

// wouldMix reports whether the measurements of dir must stay apart from those beside it. A report judges an acceptance by itself.
func (s *search) wouldMix(dir *store.Directory) bool {
	return dir.Lists(store.SweepManifest) || dir.IsOutput() && s.Others == nil
}

// subdirectoriesOf returns those that may hold inputs. Confirmations are part of their sweep, and the logs of a selftest lie beside
// the recording of its node.
func subdirectoriesOf(dir *store.Directory) []string {
	switch {
	case slices.Contains(dir.Others, filepath.Join(dir.Path, filetree.InputsFile)):
		return nil
	case dir.Lists(store.SweepManifest):
		return slices.DeleteFunc(slices.Clone(dir.Subdirectories), store.IsConfirmation)
	}
	return dir.Subdirectories
}

// list notes the results files of a directory, reads its dumps, and returns its other files.
func (s *search) list(dir *store.Directory) (texts []string, err error) {
	if err := s.addStored(*dir); err != nil {
		return nil, err
	}
	var results []string
	texts = slices.Concat(dir.Others, dir.Foreign)
	for _, path := range dir.Results {
		if dir.IsOutput() || mayBeResults(path) {
			results = append(results, path)
		} else {
			texts = append(texts, path)
		}
	}
	s.omitted.addLinks(dir, slices.Concat(results, texts))
	s.census.addLinks(dir, s.named)
	if len(results) > 0 && !s.OnlyLogs {
		s.isFound, s.measured[filepath.Clean(dir.Path)] = true, true
		s.results, s.resultsFiles = append(s.results, results...), s.resultsFiles+len(results)
		if dir.IsOutput() && dir.Report != "" {
			s.results = append(s.results, dir.Report)
		}
	}
	switch s.files += len(texts); {
	case s.MaxResultsFiles > 0 && s.resultsFiles > s.MaxResultsFiles:
		return nil, fmt.Errorf("%s: %d files; name those that the report should show (busbw results --dir %s lists them)",
			s.name, s.resultsFiles, textfmt.ShellQuote(dir.Path))
	case s.files > maxFiles:
		return nil, fmt.Errorf("%s: %d files, expected at most %d; name those to read", s.name, s.files, maxFiles)
	}
	return s.readDumps(dir.Path, texts)
}

// mayBeResults reports whether a file is not known to hold something else. Other programs write JSON lines too.
func mayBeResults(path string) bool {
	in, err := textio.Open(path)
	if err != nil {
		return true
	}
	defer in.Close()
	return imports.HasRecords(in)
}

// readTexts reads files of unknown content, and then leaves out the extracts among the logs.
func (s *search) readTexts(paths []string) error {
	first := len(s.set.Files)
	for _, path := range s.tasks.join(s.unread(s.unskipped(slices.SortedFunc(slices.Values(paths), textfmt.CompareNatural)))) {
		if err := s.readText(path); err != nil {
			return err
		}
	}
	if s.set.TooLarge == nil { // otherwise they have been stored
		s.set.Files = append(s.set.Files[:first], s.withoutExtracts(s.set.Files[first:])...)
	}
	return nil
}

// readText reads a file as a log, or else as another input.
func (s *search) readText(path string) error {
	if textio.IsBinary(path) { // parsing a container image would take an hour
		s.addForeign(path, fmt.Errorf("%s: it is not text, or is damaged", path))
		return nil
	}
	f := s.parse(listedSource(path), &s.budget)
	isKnown, err := s.offer(&f)
	if err != nil {
		s.census.addDamaged(path, err)
	}
	switch isOwn := f.Text != nil && f.Text.Own; {
	case isKnown:
		s.isFound = true
		s.seen.Add(path)
	case f.isLog() || isOwn || errors.As(f.err, new(stopError)):
		s.isFound = true
		if s.Others == nil { // a report judges each by itself, but a comparison or a fit would mix them
			s.measured[filepath.Dir(path)] = true
		}
		return s.addListed(f)
	case f.Text == nil:
		s.addForeign(path, f.err)
	default:
		s.strays = append(s.strays, f)
		s.census.addBlank(path)
		if cause := cmp.Or(f.err, f.Text.Damage); cause != nil || !f.Text.IsOfNCCL {
			s.addForeign(path, cause)
		} else {
			s.census.addInput(path)
		}
	}
	return nil
}

// addListed adds a file of the directory. If it cannot be read whole, the others still count.
func (s *search) addListed(f File) error {
	err := s.add(f)
	if err == nil || errors.As(err, new(stopError)) {
		return err
	}
	s.census.addDamaged(f.Path, err)
	return nil
}

// addForeign adds a file in which nothing was recognized. cause is nil if it was read to its end.
func (s *search) addForeign(path string, cause error) {
	if cause != nil && !errors.As(cause, new(textio.OtherFormatError)) {
		s.unopened = append(s.unopened, path)
	} else {
		s.foreign = append(s.foreign, path)
	}
	s.census.addUnknown(path, cause)
}

// keepLogsOfNCCL adds the logs of healthy nodes and jobs if there are others, because they show what differs in those.
func (s *search) keepLogsOfNCCL(hasLogs bool) {
	for _, f := range s.strays {
		switch isOfNCCL := f.err == nil && f.Text.IsOfNCCL; {
		case isOfNCCL && hasLogs && !IsDocument(f.Path):
			s.set.Files = append(s.set.Files, f)
		case isOfNCCL:
			s.set.Strays, s.foreign = append(s.set.Strays, f), append(s.foreign, f.Path)
		default:
			s.set.Strays = append(s.set.Strays, f)
		}
	}
}

// leftOut returns the line about what the directory does not stand for, if there is anything.
func (s *search) leftOut(unread []Unread) []string {
	isUnread := map[string]bool{}
	for _, u := range unread {
		isUnread[u.Path] = true
	}
	if s.isFound { // otherwise the error says that of all files
		isNoGap := func(path string) bool { return !isUnread[path] }
		s.omitted.addFiles("file", "without results", sliceutil.Filter(s.foreign, isNoGap))
		s.omitted.addFiles("file", "that busbw does not unpack or read", sliceutil.Filter(s.unopened, isNoGap))
	}
	return s.omitted.warning(s.name)
}

func (s *search) unskipped(paths []string) []string {
	return sliceutil.Filter(paths, func(path string) bool {
		info, err := os.Stat(path)
		isSkipped := err == nil && slices.ContainsFunc(s.Skip, func(skipped fs.FileInfo) bool { return os.SameFile(skipped, info) })
		if isSkipped {
			s.census.addInput(path)
		}
		return !isSkipped
	})
}

// unread returns one path for each file that no earlier argument stands for.
func (s *search) unread(paths []string) []string {
	distinct := withoutRepeats(paths)
	fresh := slices.DeleteFunc(slices.Clone(distinct), s.seen.has)
	if len(fresh) < len(distinct) {
		s.isFound, s.set.HasRepeats = true, true
	}
	if len(fresh) < len(paths) {
		isFresh := absolutePaths(fresh)
		for _, path := range sliceutil.Filter(paths, func(path string) bool { return !isFresh[absolute(path)] }) {
			s.census.addInput(path)
		}
	}
	return fresh
}

// addStored adds a directory to the set's if it is that of a sweep or an acceptance.
func (s *search) addStored(dir store.Directory) (err error) {
	if len(dir.Results) > 0 && sliceutil.All(dir.Results, s.seen.has) {
		return nil
	}
	o := store.Output{Directory: dir}
	if dir.Lists(store.SweepManifest) {
		if o.Manifest, err = textio.ReadFile(filepath.Join(dir.Path, store.SweepManifest), maxManifestBytes); cannotOpen(err) {
			return err
		}
		o.Confirmations = dir.ReadConfirmations()
	}
	if o.Manifest != nil || dir.Report != "" || dir.Lists(store.AcceptanceResults) {
		s.set.Stored = append(s.set.Stored, o)
	}
	return nil
}

// readDumps reads the dumps of NCCL Inspector in a directory as one text, and returns its other files.
func (s *search) readDumps(dir string, paths []string) (rest []string, err error) {
	var files []textio.Source
	for _, path := range s.unread(paths) {
		if file := listedSource(path); inspector.IsDump(file) {
			files = append(files, file)
			s.seen.Add(path)
		} else {
			rest = append(rest, path)
		}
	}
	if files == nil {
		return rest, nil
	}
	s.isFound = true
	parse := func(emit func(record.Result) error) (*imports.Text, error) {
		return imports.ReadDumps(files, dir, emit)
	}
	return rest, s.add(s.collect(listedSource(dir), new(store.MemoryBudget), parse))
}

// IsDocument reports whether the last suffix is that of Markdown or source code. Schedulers name a job's log run.sh.o4711.
func IsDocument(path string) bool {
	return slices.Contains([]string{
		".md", ".markdown", ".mdx", ".rst", ".html", ".ipynb", ".sh", ".bash", ".zsh", ".csh", ".ps1", ".sbatch", ".slurm", ".pbs", ".lsf",
		".py", ".pl", ".rb", ".awk", ".js", ".ts", ".go", ".rs", ".java", ".c", ".cc", ".cpp", ".cxx", ".cu", ".h", ".hpp", ".cuh",
		".mk", ".cmake", ".yaml", ".yml", ".patch", ".diff",
	}, strings.ToLower(filepath.Ext(path)))
}

// isLog reports whether a file shows a test, what went wrong before one or the calls of a job, or is a report of busbw.
func (f *File) isLog() bool {
	t := f.Text
	return t != nil && (t.Records > 0 || len(t.Runs) > 0 || t.Bad() || record.Worst(t.Findings) == record.Warn || t.Workload != nil ||
		!t.Attachments.Empty() || f.hasBadNames())
}

// withoutExtracts leaves out the logs that do not list their nodes if others do, because those are mostly extracts. One that shows
// a fault stays, unless the log of the same name shows one too.
func (s *search) withoutExtracts(logs []File) []File {
	hasNodes := func(f File) bool { return f.hasNodes }
	isBad := func(f File) bool { return f.Text.Bad() || f.hasWrongData }
	stem := func(f File) string { return strings.TrimSuffix(f.Path, filepath.Ext(f.Path)) }
	isReported := map[string]bool{} // for each log that lists its nodes
	for _, f := range sliceutil.Filter(logs, hasNodes) {
		isReported[stem(f)] = isReported[stem(f)] || isBad(f)
	}
	return sliceutil.Filter(logs, func(f File) bool {
		lacksNodes := f.Text.Records > 0 && !f.namesHosts() && !f.isOfOtherTool && !f.Text.Own
		isExtract := len(isReported) > 0 && lacksNodes && (!isBad(f) || isReported[stem(f)])
		if isExtract {
			s.omitted.addFiles("file", "without nodes", []string{f.Path})
		}
		return !isExtract
	})
}

// namesHosts reports whether a log names any host of its tests, even if its list of ranks has lost lines or is damaged.
func (f *File) namesHosts() bool {
	hasHosts := func(run parser.TestRun) bool { return len(run.Hosts) > 0 }
	return f.hasNodes || f.Text.BadName != nil || slices.ContainsFunc(f.Text.Runs, hasHosts)
}
