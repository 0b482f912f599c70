// Package recording copies what is read from a machine's root file system, so that the same code can read it again on another
// machine. Package check decides what may be kept of each file, and adds the inputs that are not files.
//
// Below sys, links and listings are recorded as they are. Elsewhere a link is replaced by what it points to, because its
// target may name a user or a process.
package recording

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"sync"

	"busbw/reports/store/filetree"
)

// A Filter returns what readers see of a file, and whether that is recorded. data is nil for a file that was only listed.
type Filter func(name string, data []byte) (kept []byte, isRecorded bool)

// Recorder is a root file system that records what is read from it. It reads each file once. Only Close may be called
// concurrently with other methods.
type Recorder struct {
	Refusals
	root     fs.FS
	filter   Filter
	resolved map[string]string   // paths below sys without links, by the path that was asked for; "" if there is none
	contents map[string]fileData // by resolved path

	mu       sync.Mutex
	tree     *filetree.Tree // nil after Close
	gap      error          // about the first thing that was not recorded
	tooLarge bool
}

// New returns a recorder of root.
func New(root fs.FS, filter Filter) *Recorder {
	r := &Recorder{root: root, filter: filter, resolved: map[string]string{"sys": "sys"}, contents: map[string]fileData{},
		tree: &filetree.Tree{}, Refusals: Refusals{Unreadable: map[string]string{}}}
	r.store("sys", filetree.Dir, nil)
	r.store("proc", filetree.Dir, nil)
	return r
}

// Close ends the recording and returns it. gap describes the first thing that it lacks, if any.
func (r *Recorder) Close() (tree *filetree.Tree, gap error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	tree, r.tree = r.tree, nil
	return tree, r.gap
}

// IsFull reports whether something was not recorded for lack of room.
func (r *Recorder) IsFull() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.tooLarge
}

func (r *Recorder) noteGap(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gap = cmp.Or(r.gap, err)
}

// store adds an entry and its directories. Without data, it leaves an existing entry as it is.
func (r *Recorder) store(name string, kind filetree.Kind, data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tree == nil || data == nil && r.tree.Has(name) {
		return
	}
	if err := addWithParents(r.tree, filetree.Entry{Path: name, Kind: kind, Data: data}); err != nil {
		r.gap, r.tooLarge = cmp.Or(r.gap, err), r.tooLarge || errors.Is(err, filetree.ErrTooLarge)
	}
}

func addWithParents(tree *filetree.Tree, e filetree.Entry) error {
	if parent := path.Dir(e.Path); parent != "." && parent != "/" && !tree.Has(parent) {
		if err := addWithParents(tree, filetree.Entry{Path: parent, Kind: filetree.Dir}); err != nil {
			return err
		}
	}
	return tree.Add(e)
}

func isInSysfs(name string) bool { return strings.HasPrefix(name+"/", "sys/") }

// trace records that a path exists, with the links on the way to it. It returns where the recording has it, or "" if nowhere.
func (r *Recorder) trace(name string) string {
	if !fs.ValidPath(name) {
		return ""
	}
	if isInSysfs(name) {
		const maxLinks = 40 // as in Linux (path_resolution(7))
		return r.resolve(name, maxLinks)
	}
	info, err := fs.Stat(r.root, name)
	if err != nil {
		return ""
	}
	r.store(name, kindOf(info), nil)
	return name
}

// kindOf returns the kind that stands for a file. A device becomes an empty file, which anybody can unpack.
func kindOf(info fs.FileInfo) filetree.Kind {
	if info.IsDir() {
		return filetree.Dir
	}
	return filetree.File
}

// resolve is trace for a path below sys. It follows a chain of at most links links.
func (r *Recorder) resolve(name string, links int) string {
	at, isKnown := r.resolved[name]
	if isKnown {
		return at
	}
	switch dir := r.resolve(path.Dir(name), links); dir {
	case "":
	case path.Dir(name):
		at = r.resolveLast(name, links)
	default:
		at = r.resolve(path.Join(dir, path.Base(name)), links)
	}
	r.resolved[name] = at
	return at
}

// resolveLast resolves a path of which only the last part may be a link.
func (r *Recorder) resolveLast(name string, links int) string {
	info, err := fs.Lstat(r.root, name)
	if err != nil {
		return ""
	}
	if info.Mode()&fs.ModeSymlink == 0 {
		if _, isRecorded := r.filter(name, nil); isRecorded || info.IsDir() {
			r.store(name, kindOf(info), nil)
		}
		return name
	}
	to, err := fs.ReadLink(r.root, name)
	if err != nil || links == 0 {
		return ""
	}
	target := path.Join(path.Dir(name), to)
	if path.IsAbs(to) {
		target = path.Clean(to)[1:]
	}
	if !isInSysfs(target) {
		r.noteGap(fmt.Errorf("the link %q leads out of /sys", name))
		return ""
	}
	if !filetree.StaysInside(name, to) {
		to, _ = filepath.Rel(path.Dir(name), target) // both are below sys
	}
	r.store(name, filetree.Link, []byte(to))
	return r.resolve(target, links-1)
}

// Stat implements fs.StatFS.
func (r *Recorder) Stat(name string) (fs.FileInfo, error) {
	r.trace(name)
	return fs.Stat(r.root, name)
}

// Lstat implements fs.ReadLinkFS.
func (r *Recorder) Lstat(name string) (fs.FileInfo, error) {
	r.trace(name)
	return fs.Lstat(r.root, name)
}

// ReadLink implements fs.ReadLinkFS.
func (r *Recorder) ReadLink(name string) (string, error) {
	r.trace(name)
	return fs.ReadLink(r.root, name)
}

// ReadDir implements fs.ReadDirFS. Of the processes and of all devices, only those that are then used are recorded.
func (r *Recorder) ReadDir(name string) ([]fs.DirEntry, error) {
	r.trace(name)
	entries, err := fs.ReadDir(r.root, name)
	r.noteUnreadable(name, err)
	if name != "proc" && name != "dev" {
		for _, e := range entries {
			r.trace(path.Join(name, e.Name()))
		}
	}
	return entries, err
}
