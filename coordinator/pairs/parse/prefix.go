package parse

import (
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/imports/lineprefix"
)

// prefixSample is the number of leading lines that decide whether a text has launcher prefixes.
const prefixSample = 200

// stripPrefixes removes the prefixes of srun, mpirun, kubectl, pdsh and the like from text. If several hosts ran a GPU
// test at once, their lines are grouped by host, and note lists the hosts in that order.
func stripPrefixes(text []byte) (stripped []byte, note string) {
	head := strings.Split(string(text[:min(len(text), maxSniff)]), "\n")
	head = head[:min(len(head), prefixSample)]
	if hasDateColumn(head) {
		return text, ""
	}
	accept := prefixRule(head, isGPUTool(text))
	if slices.EqualFunc(head, lineprefix.StripAll(head, accept), func(s string, l lineprefix.Line) bool { return s == l.Text }) {
		return text, "" // the usual case: a large table is not copied
	}
	lines := lineprefix.StripAll(strings.Split(string(text), "\n"), accept)
	if isGPUTool(text) {
		if hosts := groupByLabel(lines); len(hosts) > 1 {
			note = "the matrices are from several sources, in this order: " + textfmt.Some(hosts)
		}
	}
	stripped = make([]byte, 0, len(text))
	for _, l := range lines {
		stripped = append(stripped, l.Text...)
		stripped = append(stripped, '\n')
	}
	return stripped[:len(stripped)-1], note
}

// hasDateColumn reports whether lines contain the header of a table with a date column, whose values look like the
// timestamps of a log.
func hasDateColumn(lines []string) bool {
	return slices.ContainsFunc(lines, func(line string) bool {
		p, _ := lineprefix.Cut(line)
		before, _, _ := strings.Cut(line, ":")
		names := strings.Fields(separators.Replace(before))
		return p.Kind == lineprefix.None && (dateHeader.MatchString(before) || slices.ContainsFunc(names, timeHeader.MatchString)) &&
			bandwidthColumn(strings.Fields(line)) >= 0
	})
}

// prefixRule returns the rule that tells prefixes from content in a text that begins with head. In a pair table,
// "gpu01: " may be the first node of a pair, the name of a matrix row, or a file name that grep printed.
func prefixRule(head []string, gpuTool bool) func(lineprefix.Candidate) bool {
	return func(c lineprefix.Candidate) bool {
		if !c.Kind.Ambiguous() {
			return c.Likely()
		}
		if gpuTool {
			return c.Repeated()
		}
		var total, withPair, asNode int
		for _, line := range head {
			label, rest, ok := cutThrough(c.Kind, line)
			words := strings.Fields(separators.Replace(rest))
			if !ok || len(words) == 0 || words[0] == "#" {
				continue
			}
			total++
			switch {
			case pairInLine(rest) != "":
				withPair++
			case textio.NamePattern(label) == textio.NamePattern(words[0]), len(c.Names) > 1 && c.Kind != lineprefix.Srun:
				asNode++
			}
		}
		return 2*withPair > total || c.Repeated() && 2*asNode < total
	}
}

// cutThrough removes the prefixes of line up to and including the first one of the given kind.
func cutThrough(kind lineprefix.Kind, line string) (label, rest string, ok bool) {
	for {
		if p, rest, ok := kind.Cut(line); ok {
			return p.Name(), rest, true
		}
		p, rest := lineprefix.Cut(line)
		if p.Kind == lineprefix.None {
			return "", line, false
		}
		line = rest
	}
}

// groupByLabel sorts interleaved lines by the first appearance of their label, and returns the labels in that order.
func groupByLabel(lines []lineprefix.Line) (labels []string) {
	position := map[string]int{}
	for _, l := range lines {
		if _, seen := position[l.Label]; !seen && l.Label != "" {
			position[l.Label] = len(labels)
			labels = append(labels, l.Name())
		}
	}
	slices.SortStableFunc(lines, func(a, b lineprefix.Line) int { return position[a.Label] - position[b.Label] })
	return labels
}
