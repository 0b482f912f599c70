package section

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/imports/lineprefix"
)

// Split divides a text into sections by its line prefixes or, if they do not name nodes, by its banners, prompts and
// headings. The hosts in NCCL's lines then correct the result. A node may have several sections.
func Split(text string) []Section {
	lines, ends, byNode := stripPrefixes(text)
	if byNode {
		return append(assignHosts(groupByLabel(lines)), expandNodeSets(ends)...)
	}
	chapters := splitByHeading(sliceutil.Map(lines, func(l lineprefix.Line) string { return l.Text }))
	if !slices.ContainsFunc(chapters, func(s Section) bool { return s.Input != chapters[0].Input }) {
		for i := range chapters { // its prefixes still tell its ranks apart
			chapters[i].Input = nil
		}
	}
	return expandNodeSets(append(assignHosts(chapters), ends...))
}

// SplitExpanded is like Split, but applies expand to each section. That handles JSON which could not be parsed while its
// lines had prefixes.
func SplitExpanded(text string, expand func(string) string) []Section {
	all := Split(text)
	var last []string
	for i, s := range all {
		if len(s.Lines) > 0 && len(last) > 0 && &s.Lines[0] == &last[0] { // the nodes of a set share their text
			all[i].Lines, all[i].numbers, all[i].joined, all[i].filter = all[i-1].Lines, all[i-1].numbers, all[i-1].joined, all[i-1].filter
			continue
		}
		last = s.Lines
		was := s.Text()
		all[i].joined = expand(was)
		all[i].filter = trigramsOf(all[i].joined)
		if all[i].joined != was {
			all[i].Lines, all[i].numbers = slices.Collect(SplitLines(all[i].joined)), nil
		}
	}
	return all
}
