package measure

import (
	"fmt"
	"time"

	"busbw/coordinator/drift"
	"busbw/reports/base/textfmt"
)

// A pace is how long a round of a watch took.
type pace struct {
	start   time.Duration // from the beginning of the watch
	traffic time.Duration // in which its links carried tests
	test    time.Duration // with the launch
}

// interval returns the time from the start of a round to that of the next.
func (o WatchOptions) interval(p pace) time.Duration {
	return max(o.Every, time.Duration(float64(p.traffic)*100/o.Share), p.test)
}

// slowRoundFactor is how many times as long as the first round a later one can take, because it repeats slow transfers alone.
const slowRoundFactor = 3

// tooShort explains why rounds like the first, with the earlier ones of the history, are too few. It returns "" if they are enough.
func (o WatchOptions) tooShort(nodes, earlier int, first pace) string {
	missing, interval := drift.RoundsNeeded(nodes, maxWatchPairs)-earlier, o.interval(first)
	if o.Length == 0 || interval <= 0 {
		return ""
	}
	rounds := int(max(0, o.Length-first.start-1)/interval) + 1
	if rounds >= missing {
		return ""
	}
	other := ""
	switch {
	case interval == o.Every:
		other = ", or lower --every"
	case interval > first.test:
		other = ", or raise --share"
	}
	slowest := o.interval(pace{traffic: slowRoundFactor * first.traffic, test: slowRoundFactor * first.test})
	enough := first.start + time.Duration(missing)*slowest
	return fmt.Sprintf("--soak %s is too short for a verdict: it allows %s, and %d are needed to detect a slowdown of any of %s; "+
		"use --soak %s%s", o.Length, textfmt.Count(rounds, "round"), missing, textfmt.Count(nodes, "node"),
		(enough + time.Second - 1).Truncate(time.Second), other)
}
