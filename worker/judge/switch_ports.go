package judge

import (
	"busbw/rdma"
	"busbw/rdma/ibdiag"
	"busbw/reports/record"
)

// cableCounters returns the counters of a switch port that neither congestion nor another cable can raise.
func cableCounters() []string {
	return []string{"symbol_error", "link_error_recovery", "link_downed", "port_rcv_errors", "local_link_integrity_errors"}
}

// SwitchPort judges the increases on a switch port. near is the port at the other end of its cable, or zero if that is
// of a switch. Only a node's cable can fail. examined reports whether every new error would have shown.
func SwitchPort(near record.TestedPort, p ibdiag.SwitchPort) (out []record.Finding, examined bool) {
	if p.After == nil {
		return nil, false
	}
	c := Counters{Origin: queryErrors, Node: near.Node, Subject: p.Subject, Device: near.Device, Gbps: p.Gbps, Interval: p.Interval,
		Address: p.Address, Before: rdma.Counters{}, After: rdma.Counters{}}
	examined = p.Before != nil
	for _, name := range cableCounters() {
		first, last := p.Before[name], p.After[name]
		c.Before[name], c.After[name] = first, last
		if last < first || rdma.Saturated(name, first) { // it was cleared, or cannot rise
			examined = false
		}
	}
	for _, f := range ErrorCounters([]Counters{c}) {
		switch {
		case f.Verdict == record.Unknown && near.Node != "":
		case f.Verdict != record.Fail && f.Verdict != record.Warn:
			continue
		case p.Before == nil:
			f.Verdict, f.Got = record.Warn, f.Got+"; the count may be older, because the switch missed the first reading"
		case near.Silent:
			f.Verdict, f.Got = record.Warn, f.Got+"; the node no longer answers, and a restart also raises this counter"
		case near.Node == "":
			f.Verdict = record.Warn
		}
		out = append(out, f)
	}
	return out, examined
}
