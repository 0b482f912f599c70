package inputs

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
)

// A fileID is the same for all names of a file or directory.
type fileID struct{ device, inode uint64 }

// idOf returns false for a pipe, and for a path that cannot be opened.
func idOf(path string) (id fileID, ok bool) {
	info, err := os.Stat(path)
	if path == "-" || err != nil || !info.Mode().IsRegular() && !info.IsDir() {
		return id, false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || stat.Ino == 0 { // some network file systems have no inode numbers
		return id, false
	}
	return fileID{stat.Dev, stat.Ino}, true
}

// A FileSet holds files, by whatever name they were added.
type FileSet map[fileID]bool

// Add adds a file, and reports whether it is new.
func (s FileSet) Add(path string) bool {
	id, ok := idOf(path)
	isNew := !s[id]
	if ok {
		s[id] = true
	}
	return isNew
}

func (s FileSet) has(path string) bool {
	id, _ := idOf(path)
	return s[id]
}

// onceEach keeps one item for each file: the first that is preferred, or else the first.
func onceEach[T any](items []T, pathOf func(T) string, isPreferred func(T) bool) (kept []T) {
	seen, isKept := FileSet{}, make([]bool, len(items))
	for _, preferred := range []bool{true, false} {
		for i, item := range items {
			if isPreferred(item) == preferred {
				isKept[i] = seen.Add(pathOf(item))
			}
		}
	}
	for i, item := range items {
		if isKept[i] {
			kept = append(kept, item)
		}
	}
	return kept
}

// withoutRepeats keeps one path for each file, and prefers one that is no symbolic link.
func withoutRepeats(paths []string) []string {
	return onceEach(paths, func(path string) string { return path }, func(path string) bool {
		info, err := os.Lstat(path)
		return err != nil || info.Mode().Type() != fs.ModeSymlink
	})
}

// withoutRepeatedSources keeps one source for each file, and prefers one that the user has named.
func withoutRepeatedSources(files []textio.Source) []textio.Source {
	return onceEach(files, func(f textio.Source) string { return f.Path }, func(f textio.Source) bool { return f.Named })
}

// ReadingOrder returns the arguments without repeats. Those within a named directory come last, so that the directory is read whole.
func ReadingOrder(args []string) []string {
	dirs := FileSet{}
	for _, dir := range sliceutil.Filter(args, isDir) {
		dirs.Add(dir)
	}
	isWithin := func(arg string) bool {
		path, err := filepath.EvalSymlinks(absolute(arg))
		for err == nil && path != filepath.Dir(path) {
			if path = filepath.Dir(path); dirs.has(path) {
				return true
			}
		}
		return false
	}
	if args = sliceutil.Filter(args, FileSet{}.Add); len(dirs) == 0 {
		return args
	}
	within := sliceutil.Filter(args, isWithin)
	return append(slices.DeleteFunc(args, isWithin), within...)
}
