package recording

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"path"
	"time"

	"busbw/reports/store/filetree"
	"busbw/worker/node"
)

// fileData is the outcome of reading a file.
type fileData struct {
	data []byte
	err  error
}

// Open implements fs.FS. It opens only regular files, and returns what the filter keeps of them.
func (r *Recorder) Open(name string) (fs.File, error) {
	at := name
	if isInSysfs(name) {
		at = r.trace(name)
	}
	key := cmp.Or(at, name)
	file, isKnown := r.contents[key]
	if !isKnown {
		file = r.read(name, at)
		r.contents[key] = file
	}
	if file.err != nil {
		return nil, file.err
	}
	return &openFile{Reader: bytes.NewReader(file.data), name: path.Base(name)}, nil
}

// read reads and filters a file, and records it under the path at, unless that is "".
func (r *Recorder) read(name, at string) fileData {
	if isInSysfs(name) && !r.mayOpen(name, at) {
		return fileData{err: &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}}
	}
	data, err := readEnd(r.root, name)
	if err != nil {
		if _, isRecorded := r.filter(name, nil); isRecorded && !isInSysfs(name) { // many attributes fail, and are recorded as empty
			r.noteUnreadable(name, err)
		}
		return fileData{err: err}
	}
	kept, isRecorded := r.filter(cmp.Or(at, name), data)
	switch {
	case isRecorded && at != "":
		r.store(at, filetree.File, kept)
	case len(kept) > 0:
		r.noteGap(fmt.Errorf("%q was read, but may not be recorded", name))
	}
	return fileData{data: kept}
}

// mayOpen reports whether an attribute, which is recorded under the path at, exists and is safe to read.
func (r *Recorder) mayOpen(name, at string) bool {
	if at == "" {
		return false
	}
	if !IsSafe(at) {
		r.noteGap(fmt.Errorf("%q was not read, because it is not known to be safe", name))
		return false
	}
	return true
}

// readEnd returns the last node.MaxFileBytes of a regular file. Opening a pipe or a device may block.
func readEnd(root fs.FS, name string) ([]byte, error) {
	info, err := fs.Stat(root, name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrInvalid}
	}
	f, err := root.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if seeker, ok := f.(io.Seeker); ok && info.Size() > node.MaxFileBytes {
		if _, err := seeker.Seek(-node.MaxFileBytes, io.SeekEnd); err != nil {
			return nil, err
		}
	}
	data, err := io.ReadAll(io.LimitReader(f, node.MaxFileBytes))
	return bytes.Clone(data), err // without the spare capacity: there are tens of thousands
}

// Put sets the contents of a file for the recording and for readers. The machine need not have that file.
func (r *Recorder) Put(name string, data []byte) {
	if isInSysfs(name) {
		dir := r.trace(path.Dir(name))
		if dir == "" {
			return
		}
		file := path.Join(dir, path.Base(name))
		r.resolved[name], r.resolved[file], name = file, file, file
	}
	r.contents[name] = fileData{data: data}
	r.store(name, filetree.File, data)
}

// openFile is a regular file in memory, and its own fs.FileInfo.
type openFile struct {
	*bytes.Reader
	name string
}

func (f *openFile) Stat() (fs.FileInfo, error) { return f, nil }
func (f *openFile) Close() error               { return nil }
func (f *openFile) Name() string               { return f.name }
func (f *openFile) Mode() fs.FileMode          { return 0o444 }
func (f *openFile) ModTime() time.Time         { return time.Time{} }
func (f *openFile) IsDir() bool                { return false }
func (f *openFile) Sys() any                   { return nil }
