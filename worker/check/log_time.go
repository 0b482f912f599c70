package check

import (
	"fmt"
	"time"

	"busbw/reports/base/lazyregexp"
	"busbw/worker/capture/logs"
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

// lineTime returns a time to compare with that of other lines, or zero. It prefers the kernel's clock, which nobody sets.
func lineTime(line string, now time.Time) time.Time {
	if d, ok := kernelTime(line); ok {
		return time.Unix(0, 0).Add(d)
	}
	return logs.WallTime(line, now)
}

// lineAge returns the age of a log line, or 0 if it is unknown. uptime is in seconds.
func lineAge(line string, now time.Time, uptime float64) time.Duration {
	if at := logs.WallTime(line, now); !at.IsZero() && at.Before(now) {
		return now.Sub(at)
	}
	if d, ok := kernelTime(line); ok {
		return max(time.Duration(uptime*float64(time.Second))-d, 0)
	}
	return 0
}
