package logs

import (
	"slices"
	"strings"
	"time"

	"busbw/reports/base/lazyregexp"
	"busbw/worker/capture/section"
)

// bootLine matches the kernel's first message.
var bootLine = lazyregexp.New(`(?:^|kernel: |\[ *0\.\d+\] )Linux version \d`)

// hasTime matches a message of the kernel. Saved output may also have the same words from /proc/version, after the log.
var hasTime = lazyregexp.New(`kernel: |\] Linux version`)

func isBoot(line string) bool {
	return strings.Contains(line, "Linux version") && bootLine.MatchString(line)
}

// SinceLastBoot removes earlier boots from a log: no repair could clear their errors.
func SinceLastBoot(log string) string {
	start, at := 0, 0
	for line := range strings.Lines(log) {
		if isBoot(line) {
			start = at
		}
		at += len(line)
	}
	return log[start:]
}

// withoutEarlierBoots is SinceLastBoot for saved output, whose lines need not be in order or of one node.
func withoutEarlierBoots(s section.Section) []string {
	for i, line := range slices.Backward(s.Lines) {
		if isBoot(line) && hasTime.MatchString(line) {
			if precedeBoot(s.Lines[:i], line, s.Node) {
				return s.Lines[i:]
			}
			break
		}
	}
	return s.Lines
}

// precedeBoot reports whether lines were logged before a boot of a node, which may be "". Their place does not show that: journalctl -r
// and cat kern.log* print the newest first, and a loop over nodes prints a boot of each.
func precedeBoot(lines []string, boot, node string) bool {
	booted := WallTime(boot, time.Time{})
	if booted.IsZero() {
		return node != ""
	}
	now := booted.AddDate(0, 6, 0) // a date without a year is then the one nearest to the boot
	isLater := func(line string) bool {
		at := WallTime(line, now)
		return !at.IsZero() && at.After(booted)
	}
	return !slices.ContainsFunc(lines, func(line string) bool { return hasKernelWord(line) && isLater(line) })
}

// WallTime returns the date at the start of a line of syslog, journalctl or dmesg, or zero.
func WallTime(line string, now time.Time) time.Time {
	first, _, _ := strings.Cut(line, " ")
	start := func(layout string) string { return line[:min(len(line), len(layout))] }
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05-0700"} {
		if at, err := time.Parse(layout, first); err == nil {
			return at
		}
	}
	for _, layout := range []string{"[" + time.ANSIC + "]", "Mon " + time.DateTime} {
		if at, err := time.ParseInLocation(layout, start(layout), now.Location()); err == nil {
			return at
		}
	}
	at, err := time.ParseInLocation(time.Stamp, start(time.Stamp), now.Location()) // it has no year
	if err != nil {
		return time.Time{}
	}
	if at = at.AddDate(now.Year(), 0, 0); at.After(now.AddDate(0, 0, 1)) { // a day allows for another time zone
		return at.AddDate(-1, 0, 0)
	}
	return at
}
