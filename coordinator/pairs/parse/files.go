package parse

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/imports"
	"busbw/reports/lazyregexp"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/textfmt"
	"busbw/reports/textio"
)

// collector accumulates the content of several files.
type collector struct {
	tables   []*pairs.Table
	results  []record.Result
	records  map[*pairs.Table][]record.Result // of the tables that busbw measured
	perf     *perfLogs
	cuts     []TruncatedRun
	notes    []string
	failures map[string]string // by file: the error in a log without results
	first    NoPairsError      // the first file, in case none has pairs
}

// NoPairsError means that no file holds pair measurements.
type NoPairsError struct {
	File  string // the first file
	Start []byte // the beginning of its text, by which a caller may recognize another format
	err   error
}

func (e *NoPairsError) Error() string { return e.err.Error() }
func (e *NoPairsError) Unwrap() error { return e.err }

// noPairs returns err as a NoPairsError.
func (g *collector) noPairs(err error) error {
	return &NoPairsError{File: g.first.File, Start: g.first.Start, err: err}
}

// Files parses the named files and all files in the named directories; "-" is stdin. They may hold text tables,
// results of busbw, and logs of two-node runs. An error begins with the name that caused it.
func Files(names []string, stdin io.Reader) (*Input, error) {
	files, err := listFiles(names)
	if err != nil {
		return nil, err
	}
	g := &collector{failures: map[string]string{}, perf: &perfLogs{}, records: map[*pairs.Table][]record.Result{}}
	var unknown []string
	var last error
	fileOf := map[*pairs.Table]string{}
	for _, name := range files {
		before := len(g.tables)
		err := g.readFile(name, stdin)
		for _, t := range g.tables[before:] {
			fileOf[t] = name
		}
		if errors.Is(err, ErrNoTable) || errors.Is(err, pairs.ErrNoPairs) {
			unknown, last = append(unknown, name), err
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	unknown, err = g.addPerftestTables(unknown)
	if errors.Is(err, ErrNoPerfPairs) {
		err = g.noPairs(err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", names[0], err)
	}
	if len(g.records) > 0 { // beside its pair tests, busbw's other results form no table
		g.results = slices.DeleteFunc(g.results, func(r record.Result) bool { return !r.IsImported() || r.Scope == pairs.Scope })
	}
	if len(g.results) > 0 { // a log without results belongs to a failed run
		unknown = slices.DeleteFunc(unknown, func(name string) bool {
			if namesPair(name) {
				g.results = append(g.results, record.Result{Run: name, Error: cmp.Or(g.failures[name], "no result in its log")})
				return true
			}
			return false
		})
	}
	if len(g.results) > 0 { // look for two-node runs
		runs := FromRuns(g.results, g.cuts...)
		g.tables, g.notes = append(runs.Tables, g.tables...), append(g.notes, runs.Notes...)
	}
	switch {
	case len(g.tables) > 0:
	case last != nil && len(files) == 1:
		return nil, fmt.Errorf("%s: %w", names[0], g.noPairs(last))
	default:
		return nil, g.noPairs(fmt.Errorf("%s: %w, and there is no two-node log of nccl-tests in %s",
			names[0], pairs.ErrNoPairs, textfmt.Count(len(files), "file")))
	}
	return &Input{Tables: g.tables, Records: g.records, Files: fileOf, Notes: g.notes, Skipped: unknown}, nil
}

// listFiles returns the named files, and those that the named directories and their subdirectories stand for.
func listFiles(names []string) ([]string, error) {
	files, err := textio.ListFiles(names)
	if err != nil {
		return nil, err
	}
	isRead, isInput := map[string]bool{}, map[string]bool{} // by directory, and by file
	for _, name := range names {
		isInput[filepath.Clean(name)] = true
	}
	for _, file := range files {
		dir := filepath.Dir(file)
		if isInput[filepath.Clean(file)] || isRead[dir] {
			continue
		}
		d, err := store.ReadDirectory(dir)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
		isRead[dir] = true
		for _, path := range slices.Concat(d.Results, d.Others) {
			isInput[path] = true
		}
	}
	return slices.DeleteFunc(files, func(file string) bool { return !isInput[filepath.Clean(file)] }), nil
}

// Input is the content of the files given to [Files].
type Input struct {
	Tables  []*pairs.Table                   // at least one
	Records map[*pairs.Table][]record.Result // behind each table that busbw measured itself, with the incidents
	Files   map[*pairs.Table]string          // of each table that comes from a single file
	Notes   []string                         // what was left out of a file, or assumed
	Skipped []string                         // the files without pairs
}

// ncclLogMarker matches the output of nccl-tests and the records of busbw, but not pair tables.
var ncclLogMarker = lazyregexp.New(
	`"format":\s*\d|# nThread|out-of-place|Out of bounds values|Avg bus bandwidth|NCCL (?:INFO|WARN) |Test (?:NCCL ` +
		`|CUDA )?failure|\balgbw\s+busbw\s+#?(?:wrong|error)`)

// readFile detects the format of one file and parses it.
func (g *collector) readFile(name string, stdin io.Reader) (err error) {
	var text *textio.Text
	if name == "-" {
		text, err = textio.New(stdin, "standard input")
	} else {
		text, err = textio.Open(name)
	}
	if err != nil {
		return err
	}
	defer text.Close()
	defer func() { g.notes = append(g.notes, text.TakeWarnings()...) }()
	start := text.Peek(64 << 10)
	if g.first.File == "" {
		g.first.File, g.first.Start = name, bytes.Clone(start)
	}
	bare, _ := stripPrefixes(start)
	switch log := ncclLogMarker.Match(start) && !isGrepOutput(bare); {
	case log && gpuMatrixMarker.Match(start):
		return g.readMixed(name, text)
	case log:
		return g.readLog(name, text)
	case perftestMarker.Match(start):
		return g.readPerftest(name, text)
	}
	return g.readTables(text)
}

// readTables parses text as pair tables.
func (g *collector) readTables(text io.Reader) error {
	tables, notes, err := Read(text)
	if err == nil {
		g.tables, g.notes = append(g.tables, tables...), append(g.notes, notes...)
	}
	return err
}

// maxMixedText is the size limit, in bytes, of a text that is parsed both as a log and as tables.
const maxMixedText = 512 << 20

var (
	perftestMarker = lazyregexp.New(
		`(?:BW|Latency)[ _]Test\b|#bytes\s+#iterations|local address: LID|\bib_(?:write|read|send|atomic)_bw |` +
			`Unable to (?:init the socket|find the Infiniband)|Port number \d+ state is`)
	perftestNoise   = lazyregexp.New(`(?m)^[ \t>*]*(?:Port number \d|Couldn't connect to |\d+[ \t]+\d{3,}[ \t]).*`)
	gpuMatrixMarker = lazyregexp.New(`P2P=\w+ Bandwidth|PU\(row\)`)
)

// perfLogs collects the logs of perftest. They are evaluated together, because one log may identify an address in
// another.
type perfLogs struct {
	results []record.Result
	calls   []imports.PerfCall
	held    store.MemoryBudget
	beside  collector // tables in the same texts; used if the logs yield no pair
}

// readPerftest parses a text that may be a log of perftest.
func (g *collector) readPerftest(name string, in io.Reader) error {
	text, err := textio.ReadAll(in, maxMixedText)
	if err != nil {
		return err
	}
	var rs []record.Result
	read, err := imports.Read(bytes.NewReader(text), name, func(r record.Result) error {
		rs = append(rs, r)
		return g.perf.held.Add(&r)
	})
	if err != nil || len(rs) == 0 {
		return g.readTables(bytes.NewReader(text))
	}
	if tables, notes := tablesInPerftestLog(text); len(tables) > 0 {
		onlyErrors := !slices.ContainsFunc(rs, func(r record.Result) bool { return r.Error == "" })
		into := &g.perf.beside
		if tables[0].GPUs || onlyErrors {
			into = g
		}
		into.tables, into.notes = append(into.tables, tables...), append(into.notes, notes...)
		if onlyErrors {
			return nil
		}
	}
	g.perf.results, g.notes = append(g.perf.results, rs...), append(g.notes, read.Warnings...)
	for _, c := range read.Calls {
		g.perf.calls = append(g.perf.calls, *c)
	}
	return nil
}

// addPerftestTables builds tables from all perftest logs. Unrecognized files count as failed perftest runs, unless
// there are other logs too; in that case it returns them.
func (g *collector) addPerftestTables(unknown []string) ([]string, error) {
	p := g.perf
	if len(p.results) == 0 {
		return unknown, nil
	}
	if len(g.results) == 0 {
		for _, name := range unknown {
			p.calls = append(p.calls, imports.PerfCall{File: name, Run: name})
			p.results = append(p.results, record.Result{Run: name, Error: cmp.Or(g.failures[name], "no result in its log")})
		}
		unknown = nil
	}
	runs, err := FromPerftest(p.results, p.calls)
	if errors.Is(err, ErrNoPerfPairs) && len(g.tables)+len(g.results)+len(p.beside.tables) > 0 {
		runs, err = Runs{Tables: p.beside.tables, Notes: append(p.beside.notes, err.Error())}, nil
	}
	g.tables, g.notes = append(g.tables, runs.Tables...), append(g.notes, runs.Notes...)
	return unknown, err
}

// readMixed parses a text that has both a log of nccl-tests and GPU matrices.
func (g *collector) readMixed(name string, in io.Reader) error {
	text, err := textio.ReadAll(in, maxMixedText)
	if err != nil {
		return err
	}
	noTable := g.readTables(bytes.NewReader(text))
	if err := g.readLog(name, bytes.NewReader(text)); noTable != nil || !errors.Is(err, pairs.ErrNoPairs) {
		return err
	}
	return nil
}

// truncatedRuns returns the tests of a log that end before their summary.
func truncatedRuns(worlds []imports.Run) (cuts []TruncatedRun) {
	for _, w := range worlds {
		switch {
		case w.State == imports.NoSummary || w.State == imports.Unreadable:
			cuts = append(cuts, TruncatedRun{Run: w.Run, Why: w.EndedBy})
		case w.Rows > 0 && (w.State == imports.Hang || w.State == imports.Failed):
			cuts = append(cuts, TruncatedRun{Run: w.Run, Why: w.Cause})
		}
	}
	return cuts
}

// readLog parses results of busbw or a log of nccl-tests.
func (g *collector) readLog(name string, text io.Reader) error {
	var rs, incidents []record.Result
	held := store.MemoryBudget{}
	read, err := imports.Read(text, name, func(r record.Result) error {
		if r.IsIncident() {
			incidents = append(incidents, r)
		} else {
			rs = append(rs, r)
		}
		return held.Add(&r)
	})
	if err != nil {
		return err
	}
	g.notes = append(g.notes, read.Warnings...)
	g.results = append(g.results, rs...)
	g.cuts = append(g.cuts, truncatedRuns(read.Runs)...)
	if len(rs) == 0 && len(read.Findings) > 0 {
		g.failures[name] = read.Findings[0].Got
	}
	t, notes, err := pairs.FromResults(rs)
	if errors.Is(err, pairs.ErrNoPairs) {
		if len(rs) == 0 {
			return err
		}
		return nil // it may be a two-node run
	}
	if err != nil {
		return err
	}
	g.tables, g.notes, g.records[t] = append(g.tables, t), append(g.notes, notes...), append(rs, incidents...)
	return nil
}
