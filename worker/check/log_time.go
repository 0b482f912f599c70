package check

import (
	"fmt"
	"strings"
	"time"

	"busbw/reports/base/lazyregexp"
)

// sinceBoot matches the kernel's own time stamp, in seconds.
var sinceBoot = lazyregexp.New(`\[ *(\d{1,9}\.\d+)\]`)

// uptime returns the seconds since the boot, or 0 if they are unknown.
func (s *snapshot) uptime() (seconds float64) {
	fmt.Sscan(s.readFile("proc/uptime"), &seconds)
	return seconds
}

// kernelTime returns how long after the boot a line was logged.
func kernelTime(line string) (d time.Duration, ok bool) {
	m := sinceBoot.FindStringSubmatch(line)
	if m == nil {
		return 0, false
	}
	d, err := time.ParseDuration(m[1] + "s")
	return d, err == nil
}

// wallTime returns the date at the start of a line of syslog, journalctl or dmesg, or zero.
func wallTime(line string, now time.Time) time.Time {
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

// lineTime returns a time to compare with that of other lines, or zero. It prefers the kernel's clock, which nobody sets.
func lineTime(line string, now time.Time) time.Time {
	if d, ok := kernelTime(line); ok {
		return time.Unix(0, 0).Add(d)
	}
	return wallTime(line, now)
}

// lineAge returns the age of a log line, or 0 if it is unknown. uptime is in seconds.
func lineAge(line string, now time.Time, uptime float64) time.Duration {
	if at := wallTime(line, now); !at.IsZero() && at.Before(now) {
		return now.Sub(at)
	}
	if d, ok := kernelTime(line); ok {
		return max(time.Duration(uptime*float64(time.Second))-d, 0)
	}
	return 0
}
