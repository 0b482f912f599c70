package inputs

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/imports/lineprefix"
	"busbw/reports/store"
)

// An Unread is a file or directory that looks like an input, but could not be read whole.
type Unread struct {
	Path string
	Err  error // begins with the path
}

// A census decides which of the files without a result look like inputs. That depends on the names of the others.
type census struct {
	isInput  recognizer
	known    map[nameKey]int  // the files and directories with something that was recognized
	isOfTool map[nameKey]bool // some of those are not logs or results
	isKnown  map[string]bool  // by the path of a directory
	hasInput map[string]bool  // likewise, with inputs that say nothing about the names of others
	unknown  []suspect
	damaged  []Unread
}

// A nameKey is equal for names that differ only in their numbers.
type nameKey struct {
	pattern string
	form    nameForm
}

type nameForm int

const (
	fileName nameForm = iota
	directoryName
	archiveName // without any suffix; an archive may hold a file or a directory of that name
	suffixOnly  // of a file without output, because not all nodes have numbers in their names
	parentOnly  // likewise, of an empty directory
)

func keyOf(path string, form nameForm) nameKey {
	name := filepath.Base(store.Unpacked(path))
	switch form {
	case archiveName:
		name = strings.TrimSuffix(name, filepath.Ext(name))
	case suffixOnly:
		name = filepath.Ext(name)
	case parentOnly:
		return nameKey{filepath.Dir(path), form}
	}
	return nameKey{textio.NamePattern(name), form}
}

// A suspect is a file or a directory in which nothing was recognized.
type suspect struct {
	path  string
	form  nameForm
	cause error // why it could not be read; nil if it was
}

// addKnown adds a file that was recognized, and the directories above it. isOfTool is true for tool output and pair tables.
func (c *census) addKnown(path string, isOfTool bool) {
	if c.known == nil {
		c.known, c.isOfTool, c.isKnown = map[nameKey]int{}, map[nameKey]bool{}, map[string]bool{}
	}
	count := func(path string, form nameForm) {
		key := keyOf(path, form)
		c.known[key]++
		c.isOfTool[key] = c.isOfTool[key] || isOfTool
	}
	if !c.isKnown[path] {
		count(path, suffixOnly)
	}
	for form := fileName; !c.isKnown[path]; path, form = filepath.Dir(path), directoryName {
		c.isKnown[path] = true
		count(path, form)
		count(path, archiveName)
		if form == directoryName && isOfTool {
			count(path, parentOnly)
		}
	}
}

// addInput clears the directories above a file that is accounted for, such as a task's log or a link to a file that was read.
func (c *census) addInput(path string) {
	if c.hasInput == nil {
		c.hasInput = map[string]bool{}
	}
	for dir := filepath.Dir(path); !c.hasInput[dir]; dir = filepath.Dir(dir) {
		c.hasInput[dir] = true
	}
}

// addDamaged adds a file of which a part was recognized, or that cannot be opened.
func (c *census) addDamaged(path string, cause error) {
	c.damaged = append(c.damaged, Unread{path, cause})
}

// addUnknown adds a file in which nothing was recognized. cause is nil if it was read to its end.
func (c *census) addUnknown(path string, cause error) {
	unpacked := store.Unpacked(path)
	if cause != nil && store.IsArchive(path) {
		isUnpacked, err := searchArchive(path, c.isInput)
		if err != nil {
			c.addDamaged(path, err)
		}
		if err != nil || isUnpacked {
			return
		}
	}
	switch {
	case errors.As(cause, new(textio.OtherFormatError)):
	case cause != nil && unpacked != path && exists(unpacked): // the user has unpacked it
	case cause != nil && (cannotOpen(cause) || store.HasInputSuffix(path)):
		c.addDamaged(path, cause)
	case cause != nil && unpacked != path:
		c.unknown = append(c.unknown, suspect{path, archiveName, cause})
	default:
		c.unknown = append(c.unknown, suspect{path, fileName, cause})
	}
}

// noOutput matches a text that is empty, or ends with the shell's reason for not running a command.
var noOutput = lazyregexp.New(`(?:^|: (?:command )?not found|: No such file or directory|: Permission denied)\s*$`)

// notRunOn returns the first hosts on which pdsh or clush could not run its command, or "".
func notRunOn(text []byte) string {
	for line := range strings.Lines(string(text)) {
		if end, ok := lineprefix.ParseRemoteEnd(line); ok && end.DidNotRun() {
			return end.Hosts
		}
	}
	return ""
}

// addBlank adds a text in which nothing was recognized, in addition to addUnknown.
func (c *census) addBlank(path string) {
	const maxBytes = 64 << 10
	text, err := textio.ReadFile(path, maxBytes)
	switch hosts := notRunOn(text); {
	case err != nil:
	case hosts != "":
		c.addDamaged(path, fmt.Errorf("%s: the command did not run on %s", path, textfmt.SanitizeCell(hosts)))
	case len(text) == 0 && store.IsArchive(path):
		c.addDamaged(path, fmt.Errorf("%s: %w", path, textio.ErrEmpty))
	case store.HasInputSuffix(path) && noOutput.Match(text):
		c.unknown = append(c.unknown, suspect{path: path, form: suffixOnly})
	}
}

// addDirectory adds a subdirectory. The copy from its node may have failed.
func (c *census) addDirectory(dir *store.Directory) {
	c.unknown = append(c.unknown, suspect{path: dir.Path, form: directoryName})
	if dir.IsEmpty() {
		c.unknown = append(c.unknown, suspect{path: dir.Path, form: parentOnly})
	}
}

// addLinks adds the links to directories, which are not followed unless they are among the named paths.
func (c *census) addLinks(dir *store.Directory, named map[string]bool) {
	for _, link := range dir.Links {
		if isDir(link) && !named[absolute(link)] {
			cause := fmt.Errorf("%s: it is a link to a directory; to read it, name it", link)
			c.unknown = append(c.unknown, suspect{link, directoryName, cause})
		}
	}
}

// unread returns the damaged files, and the others that are named like those that were recognized. The name of a log counts for a
// readable file only if half of its bearers were recognized, because most ranks of a job print nothing.
func (c *census) unread() []Unread {
	suspects := sliceutil.Filter(c.unknown, func(s suspect) bool { return !c.isKnown[s.path] && !c.hasInput[s.path] })
	silent := map[nameKey]int{}
	for _, s := range suspects {
		silent[keyOf(s.path, s.form)]++
	}
	all := slices.Clone(c.damaged)
	for _, s := range suspects {
		switch key, known := keyOf(s.path, s.form), c.countKnown(s); {
		case s.form == suffixOnly && silent[keyOf(s.path, fileName)] > 1: // a name that several nodes use, such as stderr.txt
		case known > 0 && s.cause != nil:
			all = append(all, Unread{s.path, s.cause})
		case known >= silent[key] || c.isOfTool[key]:
			all = append(all, Unread{s.path, fmt.Errorf("%s: nothing in it is recognized, unlike in others like it", s.path)})
		}
	}
	byPath := sliceutil.GroupBy(all, func(u Unread) string { return u.Path })
	return sliceutil.Map(byPath, func(reasons []Unread) Unread { return reasons[0] })
}

// countKnown counts what was recognized and has a name like s. A file such as gpu3.txt may stand for a node beside gpu1/ and gpu2/.
func (c *census) countKnown(s suspect) int {
	known := c.known[keyOf(s.path, s.form)]
	if stem := strings.TrimSuffix(s.path, filepath.Ext(s.path)); s.form == fileName && store.HasInputSuffix(s.path) && !exists(stem) {
		if key := keyOf(stem, directoryName); strings.Contains(key.pattern, "#") {
			known += c.known[key]
		}
	}
	return known
}
