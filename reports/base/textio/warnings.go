package textio

import (
	"fmt"
	"strconv"
	"strings"
)

// Warnings collects the warnings about a text, one per kind, because a defect often repeats in hundreds of lines.
type Warnings struct {
	kinds   []warning
	at      map[string]int // index in kinds, by the text without numbers and quotations
	dropped int            // warnings of kinds beyond maxKinds
}

type warning struct {
	text string
	more int
}

const (
	maxKinds     = 40
	repeatSuffix = " more like it"
)

// Add records a warning about a place such as "file:3". It keeps the first of each kind and counts the others.
func (w *Warnings) Add(at, what string) {
	more := 0
	if head, tail, ok := strings.Cut(what, "; and "); ok { // from an earlier call of List
		if n, err := strconv.Atoi(strings.TrimSuffix(tail, repeatSuffix)); err == nil && strings.HasSuffix(tail, repeatSuffix) {
			what, more = head, n
		}
	}
	key := NamePattern(removeQuoted(what))
	if i, ok := w.at[key]; ok {
		w.kinds[i].more += 1 + more
		return
	}
	if len(w.kinds) == maxKinds {
		w.dropped += 1 + more
		return
	}
	if w.at == nil {
		w.at = map[string]int{}
	}
	w.at[key] = len(w.kinds)
	if at != "" {
		what = at + ": " + what
	}
	w.kinds = append(w.kinds, warning{what, more})
}

// List returns one line per kind.
func (w *Warnings) List() (list []string) {
	for _, k := range w.kinds {
		if k.more > 0 {
			k.text += fmt.Sprintf("; and %d%s", k.more, repeatSuffix)
		}
		list = append(list, k.text)
	}
	if w.dropped > 0 {
		list = append(list, fmt.Sprintf("%d warnings of other kinds are not listed", w.dropped))
	}
	return list
}

// MergeWarnings merges warnings of the form "place: text" so that each kind appears once.
func MergeWarnings(list []string) []string {
	var w Warnings
	for _, l := range list {
		at, what, ok := strings.Cut(l, ": ")
		if !ok {
			at, what = "", l
		}
		w.Add(at, what)
	}
	return w.List()
}

// removeQuoted removes everything in double quotes.
func removeQuoted(s string) string {
	var b strings.Builder
	for {
		head, rest, ok := strings.Cut(s, `"`)
		b.WriteString(head)
		if !ok {
			return b.String()
		}
		end := 0
		for end < len(rest) && rest[end] != '"' {
			if rest[end] == '\\' {
				end++
			}
			end++
		}
		s = rest[min(end+1, len(rest)):]
	}
}
