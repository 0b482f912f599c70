package inputs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/store"
)

// maxMemberBytes bounds what is searched of each file in an archive.
const maxMemberBytes = 4 << 20

// A recognizer reports whether a file in an archive is an input, from its name and its beginning.
type recognizer func(name string, head []byte) bool

// searchArchive returns an error unless all inputs in an archive also lie beside it. The archive of a program's source has none.
func searchArchive(path string, isInput recognizer) (isUnpacked bool, err error) {
	err = textio.WalkArchive(path, func(name string, size int64, contents io.Reader) error {
		if isCopy := liesBeside(path, name, size); isCopy || IsDocument(name) {
			isUnpacked = isUnpacked || isCopy
			return nil
		}
		head, err := io.ReadAll(io.LimitReader(contents, maxMemberBytes))
		if err != nil {
			return err
		}
		if store.IsArchive(name) || isInput(name, head) {
			return errors.New("it holds " + textfmt.SanitizeCell(name))
		}
		return nil
	})
	if err != nil {
		return false, fmt.Errorf("%s: unpack the archive first (%w)", path, err)
	}
	return isUnpacked, nil
}

// liesBeside reports whether a member of an archive lies beside it, in a directory of its name, or around it.
func liesBeside(archive, member string, size int64) bool {
	dir := filepath.Dir(archive)
	return slices.ContainsFunc([]string{dir, store.Unpacked(archive), filepath.Join(dir, "..")}, func(place string) bool {
		info, err := os.Stat(filepath.Join(place, member))
		return err == nil && info.Size() == size
	})
}

// recognizes is the recognizer of [Read].
func (r *reader) recognizes(name string, head []byte) bool {
	source := textio.Source{Path: name, Open: func() (*textio.Text, error) { return textio.New(bytes.NewReader(head), name) }}
	in, err := source.Open()
	if err != nil {
		return store.HasInputSuffix(name)
	}
	defer in.Close()
	f := File{Path: name}
	f.Text, f.err = imports.ReadChecked(in, name, nil, func(record.Result) error { return nil })
	return f.isLog() || r.Others != nil && r.Others.Recognizes(source)
}
