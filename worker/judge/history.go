package judge

import (
	"fmt"
	"strings"
	"time"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// episodeGap is busbw's own. One hang of a GPU's firmware logs Xid 119 at each time-out, for several minutes.
const episodeGap = time.Hour

// Episodes returns the number of episodes in the lines of one code and device, given their times. Lines that are less than
// an hour apart are one episode. A line without a time is one of its own.
func Episodes(times []time.Time) (n int) {
	for i, at := range times {
		if i == 0 || at.IsZero() || times[i-1].IsZero() || at.Sub(times[i-1]).Abs() >= episodeGap {
			n++
		}
	}
	return n
}

// History is what a live node knows about the lines of the kernel log behind one finding.
type History struct {
	Age      time.Duration // of the last line; 0 if it is new, or its time is unknown
	Episodes int           // of the code that has most
	Settled  string        // the reading that shows the fault to be over; "" if there is none, or if a line is new
	Unless   string        // when the remedy still applies to a settled fault
	Lasting  bool          // no reading on this node can settle it
	Harmless bool          // a repair logs such lines too, so they may repeat
}

// Judge turns a failure into a warning if it happened once and is over, because a repair without a reboot leaves it in the
// log. It adds the age to both.
func (h History) Judge(f *record.Finding) {
	if f.Verdict != record.Fail && f.Verdict != record.Warn {
		return
	}
	isRepeated := h.Episodes > 1 && !h.Harmless
	switch {
	case f.Verdict == record.Fail && h.Settled != "" && !isRepeated:
		f.Verdict, f.Remedy = record.Warn, h.Unless+", "+f.Remedy
		f.Got += fmt.Sprintf(" (%s; %s)", ageText(h.Age), h.Settled)
	case h.Age > 0 && isRepeated:
		f.Got += fmt.Sprintf(" (%d episodes, the last %s)", h.Episodes, ageText(h.Age))
	case h.Age > 0:
		f.Got += fmt.Sprintf(" (%s)", ageText(h.Age))
	}
	switch {
	case f.Verdict != record.Fail || h.Harmless:
	case isRepeated || h.Lasting:
		f.Remedy = withReboot(f.Remedy, "the kernel log")
	default:
		f.Remedy += "; a reboot clears the kernel log"
	}
}

// withReboot adds the reboot that a re-test needs to the first clause of a remedy, because a conclusion shows only that.
func withReboot(remedy, toClear string) string {
	first, _, _ := strings.Cut(remedy, ";")
	if strings.Contains(first, "reboot") {
		return remedy
	}
	return first + ", and reboot to clear " + toClear + remedy[len(first):]
}

func ageText(age time.Duration) string {
	const day = 24 * time.Hour
	in := func(unit time.Duration, name string) string {
		return textfmt.Count(max(1, int(age.Round(unit)/unit)), name) + " ago"
	}
	switch {
	case age <= 0:
		return "before the test"
	case age < 2*time.Hour:
		return in(time.Minute, "minute")
	case age < 2*day:
		return in(time.Hour, "hour")
	}
	return in(day, "day")
}
