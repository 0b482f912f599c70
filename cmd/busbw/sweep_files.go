package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"busbw/coordinator/measure"
	"busbw/reports/base/atomicfile"
	"busbw/reports/compare"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/terminal/fmtutil"
)

// keepSweepFiles writes the files that a sweep derives from its results. matrix is that of its follow-up, or "". If the command
// has measured nothing, it writes only those that are missing: the user may have edited the others.
func keepSweepFiles(errs io.Writer, s *measure.SweepResult, t *compare.Tuning, matrix string) error {
	keep := func(name string, kind atomicfile.Kind, write func(io.Writer) error) error {
		path := filepath.Join(s.Dir, name)
		if _, err := os.Lstat(path); err == nil && !s.Measured {
			return nil
		}
		err := atomicfile.Replace(path, kind, write)
		if errors.Is(err, os.ErrExist) {
			return fmt.Errorf("%w; move it away, and run %s", err, measure.ResumeSweepCommand(s.Dir))
		}
		return err
	}
	page := atomicfile.KindByHead("the page of a sweep", `<title>busbw, comparison with `)
	err := keep(store.PageFile, page, func(w io.Writer) error { return renderSweep(w, t, fmtutil.HTMLFormat) })
	if matrix != "" {
		kind := atomicfile.KindByHead("the matrix of a follow-up", `^engine: \w+\nbase: \{.*\}\nvariants:\n`)
		err = errors.Join(err, keep(measure.NextMatrixName, kind, atomicfile.Text(matrix)))
	}
	if s.Manifest.Engine != record.NCCLEngine {
		return err
	}
	rules, won := t.Tuner(s.Trials())
	if won == 0 {
		return err
	}
	path := filepath.Join(s.Dir, measure.TunerName)
	if stored, err := os.ReadFile(path); err == nil && !s.Measured && !bytes.Equal(stored, []byte(rules)) {
		fmt.Fprintf(errs, "busbw: note: %s differs from what these results give, and is kept; to get it anew, delete it and resume\n", path)
	}
	kind := atomicfile.KindByHead("a tuner file of busbw", `^# For busbw's tuner plugin`)
	return errors.Join(err, keep(measure.TunerName, kind, atomicfile.Text(rules)))
}
