package logs

import (
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

// processName matches the name of the process in an Xid or a mismatch of versions. Linux cuts it to 15 bytes.
var processName = lazyregexp.New(`(pid=\d+, name=)[^,]{1,15}|(API mismatch: the client ')[^']*`)

// UsedLines returns the lines of a kernel log that can matter to ParseKernel and UnknownMessages, without the names of GPU processes.
func UsedLines(log string) (used []string) {
	lines := slices.Collect(section.SplitLines(log))
	joined := strings.Split(joinWrapped(lines), "\n")
	wrappedUntil := -1
	for i, line := range lines {
		if joined[i] != line {
			wrappedUntil = i + 2 // the message has three lines
		}
		isWrapped := i <= wrappedUntil && strings.Contains(line, "NVRM:")
		if isWrapped || isKnownLine(line) || looksLikeError(line) {
			used = append(used, processName.ReplaceAllString(line, "${1}${2}"+record.Redacted))
		}
	}
	return used
}

// isKnownLine reports whether a line is an event for ParseKernel, or changes the meaning of later ones.
func isKnownLine(line string) bool {
	if strings.Contains(line, driverLoaded) {
		return true
	}
	if !hasKernelWord(line) {
		return false
	}
	isOfGPUDriver := xidLine.MatchString(line) || fallenOffBus.MatchString(line) || driverProgress.MatchString(line)
	return isOfGPUDriver || slices.ContainsFunc(kernelEvents, func(e kernelEvent) bool { return e.line.MatchString(line) })
}
