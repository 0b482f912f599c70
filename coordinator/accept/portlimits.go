package accept

import (
	"busbw/rdma/naming"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// portMeasurement is a bandwidth in GB/s or a latency in seconds of one port, with one partner.
type portMeasurement struct {
	owner string // the node, or the run of a log
	node  string // "" in a log
	port  string
	rail  int // of a pair test
	value float64
}

// portFindings judges a limit on pairs or on loopback by the best measurement of each port, so that a slow partner does
// not count against it. There is one finding for the worst port of each node, or for each test of a log.
func (p *Profile) portFindings(l *Limit, results []record.Result) (out []record.Finding) {
	better := func(a, b portMeasurement) bool { return (a.value < b.value) == (l.Test == latencyTest) }
	type key struct{ owner, port string }
	best := map[key]portMeasurement{}
	var ports []key
	for i := range results {
		for _, g := range l.portMeasurements(&results[i]) {
			k := key{g.owner, g.port}
			old, seen := best[k]
			if !seen {
				ports = append(ports, k)
			}
			if !seen || better(g, old) {
				best[k] = g
			}
		}
	}
	worst := map[string]portMeasurement{}
	var owners []string
	for _, k := range ports {
		old, seen := worst[k.owner]
		if !seen {
			owners = append(owners, k.owner)
		}
		if !seen || better(old, best[k]) {
			worst[k.owner] = best[k]
		}
	}
	names := portNames(results)
	for _, owner := range owners {
		g := worst[owner]
		f := p.finding(l, g.node, g.value)
		if own := names[g.node]; g.rail < len(own) {
			f.Device = record.PortDevice(own[g.rail])
		}
		if g.port != "" {
			f.Got += " on " + g.port
		}
		if f.Verdict == record.Fail && l.Test == latencyTest {
			f.Remedy = "check the port's cable and error counters, the CPU governor and the NUMA node; reproduce with busbw link"
		}
		out = append(out, f)
	}
	return out
}

// portMeasurements returns the measurements of a result to which the limit applies.
func (l *Limit) portMeasurements(r *record.Result) (out []portMeasurement) {
	if r.Error != "" || r.HasWrongData() || portTest(r) != l.Test || !l.appliesToPairs(r.Link, r.Memory, r.Bytes) {
		return nil
	}
	add := func(g portMeasurement, seconds float64) {
		g.value = seconds
		if l.Test != latencyTest {
			g.value = float64(r.Bytes) / seconds / 1e9
		}
		if seconds > 0 && g.value > 0 {
			out = append(out, g)
		}
	}
	if r.Scope != record.PairScope {
		g := portMeasurement{owner: r.Run, port: r.Config[record.DeviceName]}
		switch {
		case l.Percentile == 99 && r.Stated != nil && r.Stated.P99 != nil:
			add(g, *r.Stated.P99)
		case len(r.Seconds) > 0: // a median above the limit of p99 misses it, too
			add(g, stats.Median(r.Seconds))
		}
		return out
	}
	seconds := r.RankP50
	if l.Percentile == 99 {
		seconds = r.RankP99
	}
	if len(seconds) != 2*len(r.Pairs) {
		return nil
	}
	for i, pair := range r.Pairs {
		for end, n := range []int{pair.A, pair.B} {
			g := portMeasurement{owner: r.Hosts[n], node: r.Hosts[n], port: railName(pair.Rail), rail: pair.Rail}
			if l.Test == pairTest && end == *r.Root {
				g.port += ", sending"
			} else if l.Test == pairTest {
				g.port += ", receiving"
			}
			add(g, max(seconds[2*i], seconds[2*i+1]))
		}
	}
	return out
}

// portTest returns the test of a profile that a result measures on ports, or "". Besides busbw's pair tests, these
// are the RDMA writes of perftest and of busbw link.
func portTest(r *record.Result) string {
	pair := r.Scope == record.PairScope
	switch {
	case r.Op == naming.WriteLatency && r.Scope != record.IntraScope && r.Bytes <= maxLatencyBytes:
		return latencyTest
	case pair && r.Bytes <= maxLatencyBytes, !pair && r.Op != naming.WriteBandwidth:
		return ""
	case r.Scope == record.IntraScope:
		return loopbackTest
	case pair && r.Root == nil, r.Config["bidirectional"] == "true":
		return bothWaysTest
	}
	return pairTest
}

// maxLatencyBytes is the largest message whose time counts as latency.
const maxLatencyBytes = 64
