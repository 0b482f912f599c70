// Package inputs is the way in for every command that reads files. It turns arguments into files, and files into values.
//
// A directory stands for its files at any depth. [Read] returns the results and logs among them, and offers the others to an
// [OtherReader]. [Find] returns them all unread, as a tree whose paths name nodes. These rules are shared:
//   - Hidden entries are skipped.
//   - A file counts once, whatever arguments and links lead to it.
//   - A link to a directory is named and not followed, because a copy of a machine can point into the live /sys.
//   - A sweep beside results is named and not read. So is an acceptance, except in a report.
//   - A file that looks like an input but cannot be read whole is an [Unread], and no command passes with one.
//   - A warning counts all other files.
package inputs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/reports/record/workload"
	"busbw/reports/store"
)

// ErrNoResults means that an argument stands for nothing that could be read.
var ErrNoResults = errors.New("no results in it")

// Options configure [Read]. Each may be zero.
type Options struct {
	MaxResultsFiles int                    // of one directory
	Skip            []fs.FileInfo          // files and subdirectories that no directory stands for
	NewChecker      func() imports.Checker // for each log
	OnlyLogs        bool                   // a directory does not stand for its results files
	OwnLevel        bool                   // a directory stands for its subdirectories only if it has no measurements itself
	Seen            FileSet                // the files of earlier calls, which are not read again; it gains those of this call
	Others          OtherReader            // with it, [Set.Unread] is no error, but for the caller to judge
	Take            func(*File)            // gets each file before the next is read, and its records are then dropped

	// Store gets the records of each file, with its text. With it, records beyond the limits of memory are no error: it then gets them
	// in parts, of which only the last has the text, and [Set.TooLarge] is set.
	Store func(records []record.Result, text *imports.Text) error
}

// An OtherReader reads the inputs that are neither results nor logs.
type OtherReader interface {
	// Read reports whether it has recognized a file. An error means that the file has such content, but cannot be read whole.
	Read(textio.Source) (isKnown bool, err error)
	// Recognizes reports whether Read would recognize a file, and does not take it.
	Recognizes(textio.Source) bool
	// ReadMatrices reads the matrices of GPUs in a log.
	ReadMatrices(textio.Source) error
}

// A File is a file that has been parsed, or a directory of NCCL Inspector's dumps.
type File struct {
	Path    string
	Named   bool
	Text    *imports.Text
	Records []record.Result
	Beside  []conclusion.Acceptance // that has judged its records, unless the report is among the files

	source                                textio.Source
	err                                   error
	hasNodes, hasWrongData, isOfOtherTool bool     // some record
	launches                              launches // see readLaunches
}

// A Set is what the arguments of a command hold.
type Set struct {
	imports.Loaded // of all files

	Files    []File
	Strays   []File   // texts without results in directories of logs
	LeftOut  []string // a line for each directory of which something was not read; Warnings has them too
	Unread   []Unread
	TooLarge error // why the records are missing, if only Options.Store got them

	HasRepeats bool // an argument stands for a file that had been read

	severalJobs error // why the calls are missing
}

// Read parses files, directories and "-", each file once. After an error, the set still has the files and warnings so far.
func Read(args []string, o Options) (*Set, error) {
	r := reader{Options: o, named: absolutePaths(args), seen: o.Seen, tasks: taskFiles{}}
	r.census.isInput = r.recognizes
	if r.seen == nil {
		r.seen = FileSet{}
	}
	err := r.readAll(r.tasks.join(ReadingOrder(args)))
	s := &r.set
	s.Unread = r.census.unread()
	for _, d := range r.directories {
		s.LeftOut = append(s.LeftOut, d.leftOut(s.Unread)...)
	}
	hasNothing := len(s.Files) == 0 && !r.hasOthers
	if len(s.Unread) > 0 && (o.Others == nil || hasNothing) && (err == nil || errors.Is(err, ErrNoResults)) {
		err = s.Unread[0].Err
	}
	if s.TooLarge != nil {
		for i := range s.Files {
			s.Files[i].Records = nil
		}
	}
	stored := s.Stored
	s.freeGarbage()
	s.Loaded = Join(s.Files)
	s.Stored, s.Warnings = stored, slices.Concat(asOneWarning(s.LeftOut), r.warnings, s.Warnings)
	s.shareRecords()
	s.freeGarbage()
	err = cmp.Or(err, r.addCalls())
	if err == nil && !s.Ends.HasContent() && s.Attachments.Empty() && !r.hasOthers {
		err = fmt.Errorf("%s: %w", strings.Join(args, ", "), ErrNoResults)
	}
	return s, err
}

// Join returns the contents of files as one.
func Join(files []File) (all imports.Loaded) {
	var parts [][]record.Result
	for i := range files {
		f := &files[i]
		if len(f.Records) > 0 {
			parts = append(parts, f.Records)
		}
		all.Ends.Add(f.Text)
		all.Warnings = append(all.Warnings, f.warnings()...)
		if store.IsMainResults(f.Path) {
			all.Beside = append(all.Beside, f.Beside...)
		}
	}
	if len(parts) == 1 {
		all.Records = parts[0] // avoid a copy in the usual case
	} else {
		all.Records = slices.Concat(parts...)
	}
	all.Attachments = Attachments(files)
	all.SelectResults()
	return all
}

// Attachments returns those of files as one.
func Attachments(files []File) (all conclusion.Attachments) {
	for i := range files {
		all.Add(files[i].Text.Attachments)
	}
	return all
}

func (f *File) warnings() []string {
	all := slices.Clone(f.Text.Warnings)
	for i := range f.Text.Runs {
		for _, note := range f.Text.Runs[i].Notes {
			all = append(all, f.Text.Runs[i].Run+": "+note)
		}
	}
	return textio.MergeWarnings(all)
}

// ManyRecords is the number from which records, with 11 MiB, take a large part of the memory.
const ManyRecords = 1 << 13

// freeGarbage goes before and after the files' records are joined. They are then in memory twice, and the collector would let the heap
// grow to twice that.
func (s *Set) freeGarbage() {
	if sliceutil.Sum(sliceutil.Map(s.Files, func(f File) int { return len(f.Records) })) >= ManyRecords {
		debug.FreeOSMemory()
	}
}

// shareRecords gives each file and each stored directory its part of all records, so that they are in memory once.
func (s *Set) shareRecords() {
	byPath, rest := map[string][]record.Result{}, s.Records
	for i := range s.Files {
		f := &s.Files[i]
		n := len(f.Records)
		f.Records, rest = rest[:n:n], rest[n:]
		byPath[f.Path] = f.Records
	}
	for i := range s.Stored {
		s.Stored[i].Records = byPath
	}
}

// A reader builds a set.
type reader struct {
	Options
	set         Set
	named       map[string]bool // the absolute paths of the arguments
	seen        FileSet         // the files that earlier arguments stand for
	tasks       taskFiles
	warnings    []string
	calls       workload.Tally    // of all files, which would take too much memory with a tally each
	callers     nccllog.Processes // of those calls
	stored      int               // the number of files that Store has got
	spare       []record.Result   // an empty block, from the last file
	census      census
	copies      copies
	directories []*search
	hasOthers   bool
	hasReport   bool
}

func (r *reader) readAll(args []string) error {
	for _, arg := range args {
		first, read := len(r.set.Files), r.readNamed
		if isDir(arg) {
			read = r.readDirectory
		}
		if err := read(arg); err != nil {
			return err
		}
		for i := first; i < len(r.set.Files); i++ {
			r.seen.Add(r.set.Files[i].Path)
		}
	}
	return r.storeFiles()
}

func (r *reader) readNamed(path string) error {
	if !r.seen.Add(path) {
		r.set.HasRepeats = true
		return nil
	}
	source := namedSource(path, os.Stdin)
	if r.Others != nil && isStream(path) {
		stream, err := openStream(path)
		if err != nil {
			return err
		}
		defer stream.Close()
		source.Open = stream.replay
	}
	f := r.parse(source, new(store.MemoryBudget))
	isKnown, err := r.offer(&f)
	switch {
	case isKnown:
		return nil
	case err != nil && f.isBlank():
		return err
	case err != nil:
		r.census.addDamaged(path, err)
	case f.isBlank() && !f.Text.IsOfNCCL && f.err == nil:
		r.census.addUnknown(path, nil)
	}
	if report := filepath.Join(filepath.Dir(path), store.AcceptanceReport); !r.named[absolute(report)] {
		if f.Beside, err = AcceptanceBeside(path, f.Records); err != nil {
			r.warnings = append(r.warnings, fmt.Sprintf("%v; cannot tell whether these nodes were accepted", err))
		}
	}
	return r.add(f)
}

// offer gives the reader of other inputs, if there is one, a file that is not a log, or the matrices in one that is.
func (r *reader) offer(f *File) (isKnown bool, err error) {
	switch {
	case r.Others == nil || f.Text == nil:
	case f.isBlank() && f.err == nil && f.Text.Damage == nil:
		isKnown, err = r.Others.Read(f.source)
	case f.Text.HasGPUMatrix:
		err = r.Others.ReadMatrices(f.source)
	}
	if isKnown {
		r.hasOthers = true
		r.census.addKnown(f.Path, true)
	}
	return isKnown, err
}

// add adds a file to the set, and returns its error.
func (r *reader) add(f File) error {
	r.census.addInput(f.Path)
	if t := f.Text; t != nil && (t.Records > 0 || t.Workload != nil) {
		r.census.addKnown(f.Path, false)
	}
	// A comparison counts the launches that it has, and a command that was killed leaves its last record cut off.
	if t := f.Text; t != nil && t.Damage != nil && (r.Others != nil || !t.Own) {
		r.census.addDamaged(f.Path, t.Damage)
	}
	if f.Text != nil && r.set.TooLarge == nil && r.copies.drop(&f) {
		return f.err
	}
	if f.Text != nil && r.Take != nil {
		r.Take(&f)
		f.Records = nil
	}
	if f.Text != nil {
		r.set.Files = append(r.set.Files, f)
	}
	if f.Text != nil && f.Text.Workload != nil {
		r.calls.Take(f.Text.Workload)
		r.callers.Take(f.Path, &f.Text.Callers)
	}
	return f.err
}

// parse reads one file, and counts its records against budget.
func (r *reader) parse(source textio.Source, budget *store.MemoryBudget) File {
	return r.collect(source, budget, func(emit func(record.Result) error) (*imports.Text, error) {
		in, err := source.Open()
		if err != nil {
			return nil, err
		}
		defer in.Close()
		var checker imports.Checker
		if r.NewChecker != nil {
			checker = r.NewChecker()
		}
		if files := r.withTasks(source); len(files) > 1 {
			return imports.ReadTasks(files, checker, emit)
		}
		return imports.ReadChecked(in, source.Path, checker, emit)
	})
}

// collect returns the file that parse reads.
func (r *reader) collect(source textio.Source, budget *store.MemoryBudget, parse parseFunc) File {
	const maxBlock = 1024
	var blocks [][]record.Result // a single slice would be copied each time it grows
	f := File{Path: source.Path, Named: source.Named, source: source}
	f.Text, f.err = parse(func(result record.Result) error {
		if err := budget.Add(&result); err != nil {
			if err := r.spill(blocks, fmt.Errorf("%s: %w", source.Path, err)); err != nil {
				return stopError{err}
			}
			blocks, *budget = nil, store.MemoryBudget{}
		}
		if n := len(blocks); n == 0 || len(blocks[n-1]) == maxBlock {
			blocks, r.spare = append(blocks, r.spare), nil
		}
		last := &blocks[len(blocks)-1]
		*last = append(*last, result)
		return nil
	})
	f.Records = slices.Concat(blocks...)
	if len(blocks) > 0 {
		clear(blocks[0])
		r.spare = blocks[0][:0]
	}
	f.hasNodes = slices.ContainsFunc(f.Records, func(r record.Result) bool { return r.Nodes > 0 })
	f.isOfOtherTool = slices.ContainsFunc(f.Records, func(r record.Result) bool {
		return r.Engine == record.PerftestEngine || r.Engine == record.MPIEngine || r.Engine == record.GlooEngine
	})
	f.hasWrongData = record.HasWrongData(f.Records)
	if f.Text != nil && len(f.Text.Attachments.Accepted) > 0 && !r.hasReport {
		r.hasReport = true
	} else if f.Text != nil {
		f.Text.Report = nil // only a single acceptance is shown from its text, which can be large
	}
	return f
}

type parseFunc func(emit func(record.Result) error) (*imports.Text, error)

// A stopError ends the reading, whatever the file holds.
type stopError struct{ error }

func (e stopError) Unwrap() error { return e.error }

// spill passes all records so far to Store, because they exceed the limits of memory. blocks are those of the current file.
func (r *reader) spill(blocks [][]record.Result, exceeded error) error {
	if r.Store == nil {
		return exceeded
	}
	r.set.TooLarge = exceeded
	err := r.storeFiles()
	for _, block := range blocks {
		err = cmp.Or(err, r.Store(block, nil))
	}
	return err
}

// storeFiles passes the files that it has not passed yet to Store.
func (r *reader) storeFiles() error {
	for ; r.Store != nil && r.stored < len(r.set.Files); r.stored++ {
		f := &r.set.Files[r.stored]
		if err := r.Store(f.Records, f.Text); err != nil {
			return err
		}
		if r.set.TooLarge != nil {
			f.Records = nil
		}
	}
	return nil
}

// isBlank reports whether a file is a text in which the parsers of results and logs have found nothing.
func (f *File) isBlank() bool {
	return f.Text != nil && !f.Text.Own && f.Text.IsEmpty() && !f.hasBadNames()
}

// hasBadNames reports whether a file was refused for the names in its results or calls.
func (f *File) hasBadNames() bool { return errors.Is(f.err, textio.ErrNotUTF8) }
