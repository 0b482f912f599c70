package main

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strings"

	"busbw/coordinator/pairs/parse"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/inputs"
	"busbw/reports/terminal/fmtutil"
	"busbw/worker/capture"
)

// otherInputs collects the pair tables and the tool output among the inputs of a report. One file may have both.
type otherInputs struct {
	name  string // of all inputs, for errors
	check checkFlags

	tables                   parse.Collector
	files                    []capture.File // with tool output
	unknown                  []string       // the named files without any
	hasTables, hasToolOutput bool
	foreign                  error // why the first named file of JSON has no pairs
}

func (f *reportFlags) newOtherInputs(args []string) *otherInputs {
	o := &otherInputs{name: strings.Join(args, ", ")}
	o.check = checkFlags{from: args, format: f.format, profile: f.profile, allFlag: "--format " + fmtutil.DetailFormat}
	o.check.setProfile(f.loadedProfile)
	f.pairs.format, f.pairs.Profile = f.format, f.loadedProfile
	if f.format == fmtutil.DetailFormat {
		o.check.format, o.check.all, f.pairs.format = fmtutil.TableFormat, true, fmtutil.TableFormat
	}
	return o
}

// Read implements inputs.OtherReader.
func (o *otherInputs) Read(source textio.Source) (isKnown bool, err error) {
	file := capture.ReadFile(source, o.check.rate)
	noTable := parse.ErrNoTable
	isHugeWithoutTable := file.IsThinned && !beginsWithTable(source)
	if !file.IsKernelLog() && !isHugeWithoutTable { // searching for pairs takes five times as long as checking
		noTable = o.tables.ReadTables(source)
	}
	isProse := !source.Named && inputs.IsDocument(source.Path) && !file.ShowsDevices()
	isTable, isToolOutput := noTable == nil, file.HasToolOutput() && !isProse
	o.hasTables, o.hasToolOutput = o.hasTables || isTable, o.hasToolOutput || isToolOutput
	isEmpty := errors.Is(file.Err, textio.ErrEmpty)
	switch {
	case isToolOutput:
		o.files = append(o.files, file)
	case isTable:
	case file.Err != nil && !isEmpty && !errors.Is(file.Err, capture.ErrNothing):
		return false, file.Err
	case !parse.IsForeign(noTable):
		return false, noTable
	case source.Named:
		o.unknown = append(o.unknown, source.Path)
		if !parse.LacksPairs(noTable) {
			o.foreign = cmp.Or(o.foreign, noTable)
		}
	}
	return isTable || isToolOutput, nil
}

// Recognizes implements inputs.OtherReader.
func (o *otherInputs) Recognizes(source textio.Source) bool {
	isKnown, _ := (&otherInputs{check: o.check}).Read(source) // after an error, nothing was recognized
	return isKnown
}

// beginsWithTable looks only at the beginning of a file.
func beginsWithTable(source textio.Source) bool {
	text, err := source.Open()
	if err != nil {
		return false
	}
	defer text.Close()
	const headBytes = 1 << 20
	head := func() (*textio.Text, error) { return textio.New(bytes.NewReader(text.Peek(headBytes)), "") }
	return new(parse.Collector).ReadTables(textio.Source{Open: head}) == nil
}

// ReadMatrices implements inputs.OtherReader.
func (o *otherInputs) ReadMatrices(source textio.Source) error {
	err := o.tables.ReadMatrices(source)
	if o.hasTables = o.hasTables || err == nil; parse.IsForeign(err) {
		return nil
	}
	return err
}

// captures returns the tool output, and the files that show nothing about their node: the unread ones and the named ones. Beside
// results, their conclusion names those.
func (o *otherInputs) captures(unread []inputs.Unread, hasResults bool) []capture.File {
	silent := sliceutil.Map(unread, func(u inputs.Unread) string { return u.Path })
	if !hasResults {
		silent = sliceutil.Distinct(slices.Concat(o.unknown, silent))
	}
	for _, path := range silent {
		o.tables.Skip(path)
	}
	files := slices.Clone(o.files)
	for _, path := range silent {
		files = append(files, capture.File{Source: textio.Source{Path: path}, Err: capture.ErrNothing})
	}
	return files
}
