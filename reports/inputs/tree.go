package inputs

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/store"
	"busbw/reports/store/filetree"
)

// A Tree is the files that the arguments of --from stand for. Documents and job scripts are among them.
type Tree struct {
	Name     string          // of all arguments, for errors
	Files    []textio.Source // in the order of the arguments, and then of their paths
	Blanks   []textio.Source // archives, other files that are no text, and empty subdirectories; they read as empty
	Unread   []Unread        // those of Blanks that look like inputs
	Warnings []string
}

// Find returns the named files, and those at any depth of the named directories. "-" is stdin. An error begins with the argument
// that caused it. The tree has its warnings even then.
func Find(args []string, stdin io.Reader) (*Tree, error) {
	t := &Tree{Name: strings.Join(args, ", ")}
	named := absolutePaths(args)
	for _, arg := range sliceutil.Filter(args, FileSet{}.Add) {
		if !isDir(arg) {
			t.Files = append(t.Files, namedSource(arg, stdin))
		} else if err := t.addDirectory(arg, named); err != nil {
			return t, fmt.Errorf("%s: %w", arg, err)
		}
	}
	t.Files, t.Warnings = withoutRepeatedSources(t.Files), asOneWarning(t.Warnings)
	if len(t.Files) == 0 {
		return t, fmt.Errorf("%s: the directory has no text file", t.Name)
	}
	return t, nil
}

func (t *Tree) addDirectory(name string, named map[string]bool) error {
	omitted := omissions{named: named}
	names := census{isInput: func(name string, _ []byte) bool { return store.HasInputSuffix(name) }}
	var paths []string
	hasResults := map[string]bool{} // by directory
	for pending := []string{name}; len(pending) > 0; pending = pending[1:] {
		dir, err := store.ReadDirectory(pending[0])
		if err != nil {
			return err
		}
		if dir.IsOutput() && hasResults[filepath.Dir(dir.Path)] {
			omitted.addOutput(dir.Path)
			continue
		}
		hasResults[filepath.Clean(dir.Path)] = slices.ContainsFunc(dir.Results, mayBeResults)
		files := slices.Concat(dir.Results, dir.Others, dir.Foreign)
		omitted.addLinks(&dir, files)
		names.addLinks(&dir, named)
		if dir.IsEmpty() && dir.Path != name && filepath.Dir(dir.Path) == filepath.Clean(name) { // the copy from its node may have failed
			t.Blanks = append(t.Blanks, blankSource(dir.Path))
		}
		pending = append(pending, subdirectoriesOf(&dir)...)
		files = slices.DeleteFunc(files, func(path string) bool { return filepath.Base(path) == filetree.InputsFile })
		if paths = append(paths, files...); len(paths) > maxFiles {
			return fmt.Errorf("more than %d files", maxFiles)
		}
	}
	slices.SortFunc(paths, func(a, b string) int { return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/")) })
	for _, path := range withoutRepeats(paths) {
		source := listedSource(path)
		refusal := refusalOf(source)
		if refusal == nil {
			t.Files = append(t.Files, source)
			names.addKnown(path, false)
			continue
		}
		names.addUnknown(path, refusal)
		t.Blanks = append(t.Blanks, blankSource(path))
		omitted.add(omission{noun: "file", reason: "without text", maxNames: maxNames}, []string{path})
	}
	for _, u := range names.unread() {
		t.Unread = append(t.Unread, u)
		if isLink := isDir(u.Path); isLink {
			t.Blanks = append(t.Blanks, blankSource(u.Path))
		}
	}
	t.Warnings = append(t.Warnings, omitted.warning(name)...)
	return nil
}

func blankSource(path string) textio.Source {
	return textio.Source{Path: path, Open: func() (*textio.Text, error) { return textio.New(strings.NewReader(""), path) }}
}

// refusalOf returns the error for a file whose format package textio refuses, and otherwise nil.
func refusalOf(source textio.Source) error {
	text, err := source.Open()
	switch {
	case err == nil:
		text.Close()
	case !cannotOpen(err):
		return err
	}
	return nil
}
