package ibdiag

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// Sweep is one complete run of ibqueryerrors without thresholds.
type Sweep struct {
	rows       map[sweptPort]map[string]uint64
	failures   int   // queries that were not answered
	failedLIDs []int // of those queries, sorted, as far as they are known
}

type sweptPort struct{ guid, port string }

// ParseSweep parses the output of one run of ibqueryerrors. It returns nil unless the run ended, and has checked any port.
func ParseSweep(stdout, stderr string) *Sweep {
	reports := ParseErrors(strings.Lines(stdout))
	if len(reports) != 1 || reports[0].PortsChecked == 0 {
		return nil
	}
	s := &Sweep{rows: map[sweptPort]map[string]uint64{}, failures: reports[0].FailedQueries}
	s.failedLIDs = slices.Sorted(slices.Values(ParseWarnings(strings.Lines(stderr)).FailedLIDs))
	for _, p := range reports[0].Ports {
		s.rows[sweptPort{NormalizeGUID(p.GUID), p.Port}] = KernelCounters(p.Counters)
	}
	return s
}

// Counters returns the nonzero counters of a port under the kernel's names, or nil if its switch may not have answered.
// guid is the normalized port GUID of the switch. s may be nil.
func (s *Sweep) Counters(guid string, lid, port int) map[string]uint64 {
	if s == nil {
		return nil
	}
	if row, ok := s.rows[sweptPort{guid, strconv.Itoa(port)}]; ok {
		return row
	}
	if _, failed := slices.BinarySearch(s.failedLIDs, lid); failed || len(s.failedLIDs) < s.failures {
		return nil
	}
	return map[string]uint64{}
}

// SwitchPort holds two readings of the switch port at the end of a cable. It counts the errors of what it receives.
type SwitchPort struct {
	Subject       string
	Address       string            // as arguments of perfquery
	Gbps          float64           // of the link; 0 if unknown
	Before, After map[string]uint64 // from Sweep.Counters
	Interval      time.Duration
}
