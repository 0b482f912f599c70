package parse

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/stats"
)

var (
	quoted   = lazyregexp.New(`(?m)^[ \t]*[>#][> #]*`)
	grepLine = lazyregexp.New(`^(\S+):(?:# Avg bus bandwidth\s*:|(\d{6,})\s)\s*([\d.]+)\s*$`)
	average  = lazyregexp.New(`^[#\s]*Avg bus bandwidth\s*:\s*([\d.]+)\s*$`)
	wholeLog = lazyregexp.New(`nThread|algbw|Out of bounds|Rank +\d`)
)

// isGrepOutput reports whether text is an excerpt of two-node logs. That is either grep's output for files named
// after their nodes (the average of nccl-tests, or a large size of osu_bw), or the output of a loop.
func isGrepOutput(text []byte) bool {
	lines := bytes.SplitN(text[:min(len(text), 4096)], []byte("\n"), 3) // the first line may be the command
	return grepLine.Match(lines[0]) || len(lines) > 1 && grepLine.Match(lines[1]) || isLoopOutput(text)
}

// isLoopOutput reports whether text has only the average lines of nccl-tests, with a pair of nodes named above the
// first.
func isLoopOutput(text []byte) bool {
	text = text[:min(len(text), 64<<10)]
	before, _, ok := bytes.Cut(text, []byte("Avg bus bandwidth"))
	bare := len(bytes.Trim(before[bytes.LastIndexByte(before, '\n')+1:], "# ")) == 0
	return ok && bare && !wholeLog.Match(text) && slices.ContainsFunc(strings.Split(string(before), "\n"), func(l string) bool {
		return pairInLine(l) != ""
	})
}

// rewriteLoop rewrites the output of a loop as lines "nodeA nodeB value", keeping the line numbers. A pair without
// an average has failed, unless it is the last.
func rewriteLoop(text []byte) []byte {
	lines := strings.Split(string(text), "\n")
	at, pair := -1, ""
	for i, line := range lines {
		if m := average.FindStringSubmatch(line); m != nil && pair != "" {
			lines[i], at = pair+" "+m[1]+" GB/s", -1
		} else if next := pairInLine(line); next != "" && next != pair {
			if at >= 0 {
				lines[at] = pair + " FAILED"
			}
			lines[i], at, pair = "", i, next
		}
	}
	return []byte(strings.Join(lines, "\n"))
}

// rewriteExcerpts removes quote and comment marks from GPU matrices, and rewrites the output of grep or a loop as
// pair lines.
func rewriteExcerpts(text []byte) []byte {
	if bytes.Contains(text, []byte(`D\D`)) || bytes.Contains(text, []byte("PU(row)")) {
		return []byte(quoted.ReplaceAllString(string(text), ""))
	}
	if isLoopOutput(text) {
		return rewriteLoop(text)
	}
	if !isGrepOutput(text) {
		return text
	}
	var out []byte
	for line := range strings.Lines(string(text)) {
		if m := grepLine.FindStringSubmatch(line); m != nil && len(path.Base(m[1])) < 256 &&
			(m[2] == "" || strings.Contains(m[1], "bw")) {
			if ends, ok := pairInFileName(path.Base(m[1])); ok {
				line = fmt.Sprintln(ends[0], ends[1], m[3], []string{"GB/s", "MB/s"}[stats.Bit(m[2] != "")])
			}
		}
		out = append(out, line...)
	}
	return out
}
