package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"busbw/coordinator/measure"
	"busbw/reports/base/atomicfile"
	"busbw/reports/record"
	"busbw/reports/record/cmdline"
	"busbw/reports/render"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// maxLaunches bounds --launches and -N.
const maxLaunches = 1000

// applyOutputFlags applies the flags of nccl-tests that concern the cycles and the output of a run.
func (f *runFlags) applyOutputFlags(fl *pflag.FlagSet) error {
	if err := checkJSONFile(f.jsonFile); err != nil {
		return err
	}
	switch {
	case f.cycles == 1:
	case fl.Changed("launches") || fl.Changed("soak"):
		return fmt.Errorf("-N %d repeats the run: omit --launches and --soak", f.cycles)
	case f.cycles == 0:
		f.Repeat = measure.Forever
	default:
		f.Launches = f.cycles
	}
	if f.as.isSet() && len(f.Counts) <= 1 && !fl.Changed("format") {
		f.format = fmtutil.NCCLFormat
	}
	if f.format == fmtutil.NCCLFormat || f.jsonFile != "" {
		f.inPlace, f.emptyRows = cmp.Or(f.inPlace, "both"), true
	}
	f.emptyRows = f.emptyRows || f.as.isSet()
	if f.format == fmtutil.TableFormat && (f.perIter || f.timestamps != 0 || f.cpuTime != 0 || f.cycles != 1) {
		f.format = fmtutil.DetailFormat // it has their columns, and a line for each launch
	}
	return nil
}

func (f *runFlags) outputOptions() render.NCCLTestsOptions {
	o := render.NCCLTestsOptions{EachCycle: f.cycles > 1, Timestamps: f.timestamps != 0, PerIteration: f.perIter,
		Memory: f.memoryReport != 0}
	if f.perIter {
		o.Skip = f.perIterSkip
	}
	return o
}

// writeNCCLText completes --format nccl. Parsers of nccl-tests take the numbers of any table for those of their test.
func (f *runFlags) writeNCCLText(out, errs io.Writer, results []record.Result) error {
	if n := len(render.NCCLTests(results, f.outputOptions())); n > 1 {
		fmt.Fprintf(errs, "busbw: note: the output has %d tables, but parsers of nccl-tests expect one: "+
			"select one test, as with --op all_reduce --scope global\n", n)
	}
	return cmp.Or(f.ncclTable, render.NewNCCLTable(out, f.outputOptions())).Finish(results)
}

// noteDifferences says how results differ from those of nccl-tests, if their format has no header for that.
func noteDifferences(errs io.Writer, format string, results []record.Result) {
	if render.HasHeader(format) {
		return
	}
	for _, text := range render.NCCLTestsDifferences(results) {
		fmt.Fprintf(errs, "busbw: note: %s\n", text)
	}
}

// jsonSuffix is the only type of file that nccl-tests' -J writes.
const jsonSuffix = ".json"

// checkJSONFile validates -J before anything is measured.
func checkJSONFile(path string) error {
	if path == "" {
		return nil
	}
	if !strings.HasSuffix(path, jsonSuffix) {
		return fmt.Errorf("-J %q: expected a name that ends in %s", path, jsonSuffix)
	}
	if _, err := os.Stat(filepath.Dir(path) + "/."); err != nil {
		return fmt.Errorf("-J %q: %w", path, errors.Unwrap(err))
	}
	return nil
}

// writeJSONReports writes the files of -J. A report holds one test, so each test but the first gets a file with a longer name.
func (f *runFlags) writeJSONReports(errs io.Writer, results []record.Result) error {
	if f.jsonFile == "" {
		return nil
	}
	for i, test := range render.NCCLTests(results, f.outputOptions()) {
		path := f.jsonFile
		if i > 0 {
			path = strings.TrimSuffix(path, jsonSuffix) + "." + test.Name() + jsonSuffix
		}
		path = unusedName(path)
		if err := atomicfile.Create(path, func(w io.Writer) error { return test.WriteJSON(w, cmdline.Args(os.Args)) }); err != nil {
			return fmt.Errorf("-J: %w", err)
		}
		terminal.Notice(errs, "JSON report of "+test.Name()+" in "+path)
	}
	return nil
}

// unusedName returns path, or path.0, path.1 and so on if it exists. nccl-tests never overwrites a report.
func unusedName(path string) string {
	name := path
	for n := 0; ; n++ {
		if _, err := os.Lstat(name); err != nil {
			return name
		}
		name = fmt.Sprintf("%s.%d", path, n)
	}
}
