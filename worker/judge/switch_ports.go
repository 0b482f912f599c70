package judge

import (
	"slices"
	"time"

	"busbw/rdma"
	"busbw/reports/record"
)

// SwitchPort is the port of a switch at the end of a cable. It counts the errors of what it receives.
type SwitchPort struct {
	FabricPort
	LID     int     // of the switch
	Gbps    float64 // of the link; 0 if unknown
	Subject string
	Node    string // at the other end; "" if that is a switch
	Device  record.Device
	Silent  bool // the node no longer answers
}

// cableCounters returns the counters of a switch port that neither congestion nor another cable can raise.
func cableCounters() []string {
	return []string{"symbol_error", "link_error_recovery", "link_downed", "port_rcv_errors", "local_link_integrity_errors"}
}

// SwitchPorts judges the increases between two readings that were taken without thresholds. Only a node's cable can fail.
// examined is the number of ports of nodes on which every new error would have shown.
func SwitchPorts(ports []SwitchPort, before, after FabricReading, interval time.Duration) (out []record.Finding, examined int) {
	was, now := indexReading(before), indexReading(after)
	for _, p := range ports {
		if !now.hasRead(p) {
			continue
		}
		c := Counters{Origin: queryErrors, Node: p.Node, Subject: p.Subject, Device: p.Device, Gbps: p.Gbps, Interval: interval,
			Before: rdma.Counters{}, After: rdma.Counters{}}
		complete := was.hasRead(p)
		for _, name := range cableCounters() {
			first, last := was.counters[p.FabricPort][name], now.counters[p.FabricPort][name]
			c.Before[name], c.After[name] = first, last
			if last < first || rdma.Saturated(name, first) { // it was cleared, or cannot rise
				complete = false
			}
		}
		if complete && p.Node != "" {
			examined++
		}
		for _, f := range ErrorCounters([]Counters{c}) {
			switch {
			case f.Verdict == record.Unknown && p.Node != "":
			case f.Verdict != record.Fail && f.Verdict != record.Warn:
				continue
			case !was.hasRead(p):
				f.Verdict, f.Got = record.Warn, f.Got+"; the count may be older, because the switch missed the first reading"
			case p.Silent:
				f.Verdict, f.Got = record.Warn, f.Got+"; the node no longer answers, and a restart also raises this counter"
			case p.Node == "":
				f.Verdict = record.Warn
			}
			out = append(out, f)
		}
	}
	return out, examined
}

// hasRead reports whether the switch answered for a port. A port without a row has no errors, or was not reached.
func (r indexedReading) hasRead(p SwitchPort) bool {
	if _, hasRow := r.counters[p.FabricPort]; hasRow {
		return true
	}
	_, failed := slices.BinarySearch(r.FailedLIDs, p.LID)
	return len(r.FailedLIDs) >= r.Failures && !failed
}
