package ibdiag

import (
	"iter"
	"strings"

	"busbw/reports/base/lazyregexp"
)

// Warnings are what the tools print on standard error about devices that do not answer.
type Warnings struct {
	FailedLIDs   []int // one for each query that ErrorReport.FailedQueries counts
	Undiscovered int   // queries of the discovery that failed; it omits what is behind them
}

var (
	// ibwarn: [17392] print_errors: IB_GSI_PORT_COUNTERS query failed on leaf2, Lid 6 port 255
	failedQuery = lazyregexp.New(`query failed on .*, Lid (\d+) port \d+\s*$`)
	// query_smp.c:186; umad (DR path slid 0; dlid 0; 0,1,33,3 Attr 0x11:0) bad status 110; Connection timed out
	// The attributes are NodeInfo and PortInfo. The discovery goes on without the others.
	failedDiscovery = lazyregexp.New(`\(DR path [^)]* Attr 0x1[15]:\d+\) bad status`)
)

// ParseWarnings returns the warnings in lines, and ignores all other text.
func ParseWarnings(lines iter.Seq[string]) (w Warnings) {
	for line := range lines {
		if strings.Contains(line, "bad status") && failedDiscovery.MatchString(line) {
			w.Undiscovered++
		} else if m := failedQuery.FindStringSubmatch(line); m != nil && len(w.FailedLIDs) < maxLinks {
			w.FailedLIDs = append(w.FailedLIDs, atoi(m[1]))
		}
	}
	return w
}
