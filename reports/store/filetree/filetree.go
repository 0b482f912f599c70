// Package filetree holds a bounded tree of directories, files and symbolic links, in which a worker sends the recording of
// its node. Whatever a worker sends, a Tree can be unpacked without touching or pointing to anything outside its directory.
package filetree

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
)

// InputsFile is at the top of a recording, and tells it from other directories.
const InputsFile = "busbw-recording.json"

// Kind is the type of an entry.
type Kind string

// The values of Kind.
const (
	Dir  Kind = "dir"
	File Kind = "file"
	Link Kind = "link"
)

// Entry is a directory, file or link.
type Entry struct {
	Path string `json:"path"` // relative, with slashes
	Kind Kind   `json:"kind"`
	Data []byte `json:"data,omitempty"` // a file's contents, or a link's target
}

// The limits of a tree. The manual states the first two.
const (
	MaxEntries = 200_000
	MaxBytes   = 32 << 20 // of all paths and data

	maxPathBytes = 1024
	maxNameBytes = 255 // NAME_MAX
)

// ErrTooLarge means that an entry would take a tree beyond its limits.
var ErrTooLarge = fmt.Errorf("it exceeds the limit of %d MiB or %d files", MaxBytes>>20, MaxEntries)

// Tree is a set of entries. The zero value is empty.
type Tree struct {
	entries map[string]Entry
	isLink  map[string]bool // by path in lower case, because some file systems ignore case
	bytes   int
}

// Add adds an entry to a directory of the tree, or replaces one of the same kind.
//
// No entry is below a link, and a link climbs only at its start. So it climbs through real directories, and then descends
// through entries that obey the same rule: no chain of links leads out either.
func (t *Tree) Add(e Entry) error {
	if err := t.check(e); err != nil {
		return fmt.Errorf("%.200q: %w", e.Path, err)
	}
	old, exists := t.entries[e.Path]
	bytes := t.bytes + e.size() - old.size()
	if bytes > MaxBytes || !exists && len(t.entries) == MaxEntries {
		return ErrTooLarge
	}
	if t.entries == nil {
		t.entries, t.isLink = map[string]Entry{}, map[string]bool{}
	}
	t.entries[e.Path], t.isLink[strings.ToLower(e.Path)], t.bytes = e, e.Kind == Link, bytes
	return nil
}

func (e Entry) size() int { return len(e.Path) + len(e.Data) }

func (t *Tree) check(e Entry) error {
	old, exists := t.entries[e.Path]
	twinIsLink, hasTwin := t.isLink[strings.ToLower(e.Path)]
	changesKind := exists && old.Kind != e.Kind
	collidesWithLink := !exists && hasTwin && (twinIsLink || e.Kind == Link) // where case is ignored
	switch parent := path.Dir(e.Path); {
	case !isPlainPath(e.Path):
		return errors.New("not a plain relative path")
	case e.Kind != Dir && e.Kind != File && e.Kind != Link:
		return errors.New("not a directory, file or link")
	case parent != "." && t.entries[parent].Kind != Dir:
		return errors.New("not in a directory")
	case changesKind, collidesWithLink:
		return errors.New("another entry has that name")
	case e.Kind == Link && !StaysInside(e.Path, string(e.Data)):
		return errors.New("the link may lead outside")
	}
	return nil
}

// isPlainPath reports whether a path only descends, and has only printable ASCII without backslashes.
func isPlainPath(name string) bool {
	isOdd := func(c rune) bool { return c < ' ' || c > '~' || c == '\\' }
	if len(name) > maxPathBytes || name == "." || !fs.ValidPath(name) || strings.ContainsFunc(name, isOdd) {
		return false
	}
	return !slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool { return len(part) > maxNameBytes })
}

// StaysInside reports whether a link climbs only at the start of its target, and stays within its own top-level directory.
func StaysInside(link, target string) bool {
	room, rest := strings.Count(link, "/")-1, target+"/"
	for strings.HasPrefix(rest, "../") {
		room, rest = room-1, rest[len("../"):]
	}
	return room >= 0 && len(target) <= maxPathBytes && (rest == "" || isPlainPath(strings.TrimSuffix(rest, "/")))
}

// Has reports whether the tree has an entry at a path.
func (t *Tree) Has(name string) bool {
	_, exists := t.entries[name]
	return exists
}

// Entries returns the entries by path, so each directory comes before its contents.
func (t *Tree) Entries() []Entry {
	return slices.SortedFunc(maps.Values(t.entries), func(a, b Entry) int { return strings.Compare(a.Path, b.Path) })
}
