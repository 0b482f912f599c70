// Package section splits captured text into one section per node, and has the helpers that all parsers of captures
// share. Nodes are recognized by headings, shell prompts, the banners of parallel shells, and line prefixes.
//
// This package is not API.
package section

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"busbw/reports/lazyregexp"
	"busbw/reports/nccllog"
)

// MaxBytes is the size limit of one capture.
const MaxBytes = 64 << 20

// MaxItems limits the number of entries that are collected from one output.
const MaxItems = 256

// MaxLine is the length at which lines are cut. No known output has longer lines.
const MaxLine = 16 << 10

// A Section is the part of a text that belongs to one node or heading.
type Section struct {
	Node    string
	Device  string // the device in the file's name, if any
	Heading string // the heading as written
	depth   int    // level of a Markdown heading; 0 otherwise
	Lines   []string
	joined  string // Lines as one string, which is faster to search; may be empty
	certain bool   // Node comes from a banner or a prompt, not from a heading that somebody wrote
	isSet   bool   // Node is a set of nodes with identical output: "gpu[01-03,05]"

	// These are set only in a text that is split line by line.
	Unlabelled bool            // the section has the lines that belong to no node
	Whole      []string        // all lines of the text, if Unlabelled
	Survived   map[string]bool // NCCL's lines that did not stop the job, according to the whole text
}

// Text returns the section's lines as one string.
func (s Section) Text() string {
	if s.joined != "" {
		return s.joined
	}
	return strings.Join(s.Lines, "\n")
}

// Mentions reports whether the heading or any line contains one of the words.
func (s Section) Mentions(words ...string) bool {
	if s.joined != "" {
		return ContainsAny(s.Heading, words) || ContainsAny(s.joined, words)
	}
	return ContainsAny(s.Heading, words) || slices.ContainsFunc(s.Lines, func(l string) bool { return ContainsAny(l, words) })
}

// ContainsAny reports whether l contains one of the words.
func ContainsAny(l string, words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(l, w) })
}

// Grep returns the first line that matches re, and its groups.
func (s Section) Grep(re *lazyregexp.Pattern) (line string, groups []string) {
	for _, l := range s.Lines {
		if m := re.FindStringSubmatch(l); m != nil {
			return l, m
		}
	}
	return "", nil
}

// SplitLines returns the lines of text without their newlines, each cut to MaxLine bytes.
func SplitLines(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for l := range strings.Lines(text) {
			l = strings.TrimSuffix(l, "\n")
			if !yield(l[:min(len(l), MaxLine)]) {
				return
			}
		}
	}
}

// Setting returns the last nonempty value that the section gives an NCCL variable, or "".
func (s Section) Setting(name string) (value string) {
	for _, l := range s.Lines {
		if !strings.Contains(l, name) {
			continue
		}
		for _, setting := range nccllog.FindSettings(l) {
			if setting.Name == name {
				value = cmp.Or(setting.Value, value)
			}
		}
	}
	return value
}
