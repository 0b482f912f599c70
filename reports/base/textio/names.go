package textio

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// ErrNotUTF8 means that a name has lost characters. It may then equal another name, as süd-1 and söd-1 of Windows-1252 do.
var ErrNotUTF8 = errors.New("is not UTF-8")

// IsDamaged reports whether a name has a byte that is not UTF-8, or the U+FFFD that stands for one in clean text.
func IsDamaged(name string) bool { return strings.ContainsRune(name, utf8.RuneError) }

// CheckName refuses the first damaged one of the names that a file has in a line.
func CheckName(line int, names ...string) error {
	for _, name := range names {
		if IsDamaged(name) {
			return fmt.Errorf("line %d: %.80q %w; save the file as UTF-8", line, name, ErrNotUTF8)
		}
	}
	return nil
}

// CheckNamesIn is [CheckName] for names whose lines the parser of a text has not kept.
func CheckNamesIn(text []byte, names ...string) error {
	for _, name := range names {
		if !IsDamaged(name) {
			continue
		}
		at := bytes.Index(text, []byte(name))
		if at < 0 { // the parser has changed it
			at = max(0, bytes.IndexRune(text, utf8.RuneError))
		}
		return CheckName(1+bytes.Count(text[:at], []byte("\n")), name)
	}
	return nil
}

// CheckNameInPath is [CheckName] for a name that is taken from the path of a file.
func CheckNameInPath(path, name string) error {
	if IsDamaged(name) {
		return fmt.Errorf("%q: the name %q in this path %w; rename the file in UTF-8", path, name, ErrNotUTF8)
	}
	return nil
}
