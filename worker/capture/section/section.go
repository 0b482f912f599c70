// Package section splits captured text into one section per node, and has the helpers that all parsers of captures
// share. The hosts in NCCL's lines name nodes first; then line prefixes, banners, prompts, and headings that are host names.
// Other headings name nodes if the same devices repeat below them.
package section

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/imports/nccllog"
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
	Title   string // the start of a heading that names no node, such as "before"
	Lines   []string
	numbers []int    // of Lines in Input, from 1; nil if they are unknown
	joined  string   // Lines as one string, which is faster to search; may be empty
	filter  trigrams // of joined
	namedBy naming

	unclear string // the heading or the devices that show another node, which could not be told apart
	isLost  bool   // Heading says that the node did not answer, or that its command was cut off

	Input      *Input // the output of which Lines are a part; nil if that is the whole text
	Unlabelled bool   // the section has the lines without a prefix, of a text whose prefixes name nodes
}

// An Input is a part of a text that could be a file of its own, such as the output below a banner. Its job is read alone.
type Input struct{ lines []string }

// Text returns the lines as one string.
func (in *Input) Text() string { return strings.Join(in.lines, "\n") + "\n" }

// add appends a line and returns its number.
func (in *Input) add(line string) int {
	in.lines = append(in.lines, line)
	return len(in.lines)
}

// naming is the source of a node's name.
type naming int

const (
	byHeading naming = iota // or by a line with only the name
	byFile                  // the banner of a file, which may be a rank's log
	byPrompt                // the host may only have served to reach others
	byTool                  // a launcher's prefix or a banner
	bySet                   // Node is a set of nodes with identical output: "gpu[01-03,05]"
)

// Number returns the number that Lines[i] has in its input, or 0 if that is unknown.
func (s Section) Number(i int) int {
	if s.numbers == nil {
		return 0
	}
	return s.numbers[i]
}

func (s *Section) add(line string, number int) {
	s.Lines, s.numbers = append(s.Lines, line), append(s.numbers, number)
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
		isInText := func(w string) bool { return s.filter.mayContain(w) && strings.Contains(s.joined, w) }
		return ContainsAny(s.Heading, words) || slices.ContainsFunc(words, isInText)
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
	for setting := range nccllog.Settings(s.Lines) {
		if setting.Name == name {
			value = cmp.Or(setting.Value, value)
		}
	}
	return value
}
