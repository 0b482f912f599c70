package judge

import (
	"fmt"
	"maps"
	"slices"

	"busbw/rdma"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

var (
	errorName = lazyregexp.New(`(?i)err|drop|discard|fail|timeout|retries|crc|fcs|bad|down`)
	// correctedName matches what forward error correction has repaired. Every fast link counts that.
	correctedName = lazyregexp.New(`(?i)(?:^|[^n])correct|err_lane`)
)

// NamesErrors reports whether the name of a port's counter suggests errors. Most of a driver's counters show traffic.
func NamesErrors(counter string) bool {
	return errorName.MatchString(counter) && !correctedName.MatchString(counter)
}

// Unread reports the counters of a port that suggest errors but have no rule, if they rose or, in one reading, are not zero.
func (c Counters) Unread() []record.Finding {
	counts := maps.Clone(c.Before)
	if c.After != nil {
		counts = c.increases()
	}
	maps.DeleteFunc(counts, func(name string, n uint64) bool { return n == 0 || IsHealthCounter(name) || !NamesErrors(name) })
	return UnreadCounters(counts, c.Node, c.Subject, c.Origin)
}

// UnreadCounters returns a finding about counters of saved output that were not understood, if there are any. It warns
// unless all are zero, because what else the output shows must not make it pass unnoticed.
func UnreadCounters(counts rdma.Counters, node, subject string, from Origin) []record.Finding {
	if len(counts) == 0 {
		return nil
	}
	f := record.Finding{ID: findingid.Output, Node: node, Subject: subject, Verdict: record.Unknown, Want: "counters that busbw knows",
		Remedy: "look them up in the vendor's documentation: they were not judged"}
	var zero, others []string
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		if counts[name] == 0 {
			zero = append(zero, name)
		} else {
			others, f.Verdict = append(others, fmt.Sprintf("%s (%d)", name, counts[name])), record.Warn
		}
	}
	names := joinNames(append(others, zero...))
	f.Got, f.Evidence = "counters that were not understood: "+names, []record.Evidence{from.evidence("", names)}
	return []record.Finding{f}
}
