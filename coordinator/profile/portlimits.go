package profile

import (
	"fmt"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
	"busbw/reports/stats"
)

// portMeasurement is a bandwidth in GB/s or a latency in seconds of one port, with one partner.
type portMeasurement struct {
	owner string // the node, or the run of a log
	node  string // "" in a log
	port  string
	rail  int // of a pair test
	value float64
	bytes int64  // the largest size that the port was measured with
	limit *Limit // for its slot
}

// lenience is the share by which a pair may miss a limit with messages below Limit.LenientBelow. One queue pair does not always
// fill a port with those: healthy ports have missed 90 % by one percent at perftest's default of 64 KiB.
const lenience = 0.05

// NarrowMisses returns a warning for each node whose pair tests pass only through lenience. The profile may be nil.
func (p *Profile) NarrowMisses(results []record.Result) (out []record.Finding) {
	if p == nil {
		return nil
	}
	for i := range p.Limits {
		if l := &p.Limits[i]; l.LenientBelow > 0 && record.PairMessageBytes(results) < int64(l.LenientBelow) {
			out = append(out, p.portFindings(l, results)...)
		}
	}
	return slices.DeleteFunc(out, func(f record.Finding) bool { return f.Verdict != record.Warn })
}

// portFindings judges a limit on pairs or on loopback by the best measurement of each port, so that a slow partner does
// not count against it. There is one finding for the worst port of each node, or for each test of a log.
func (p *Profile) portFindings(l *Limit, results []record.Result) (out []record.Finding) {
	better := func(a, b portMeasurement) bool {
		return (a.value/a.limit.Value() < b.value/b.limit.Value()) == (l.Test == LatencyTest)
	}
	type key struct{ owner, port string }
	best := map[key]portMeasurement{}
	var ports []key
	names := record.PairPortNames(results)
	for i := range results {
		for _, g := range l.portMeasurements(&results[i]) {
			k := key{g.owner, g.port}
			old, seen := best[k]
			if !seen {
				ports = append(ports, k)
			}
			g.limit = l
			if own := names[g.node]; g.rail < len(own) && p.found.Slots != nil {
				g.limit = new(p.inSlot(*l, record.PortDevice(own[g.rail]).Name, results[i].Memory))
			}
			if seen && !better(g, old) {
				g = old
			}
			g.bytes = max(old.bytes, results[i].Bytes)
			best[k] = g
		}
	}
	byOwner := sliceutil.GroupBy(ports, func(k key) string { return k.owner })
	for _, owned := range byOwner {
		g := best[owned[0]] // becomes the owner's worst port
		for _, k := range owned[1:] {
			if better(g, best[k]) {
				g = best[k]
			}
		}
		f := p.finding(g.limit, g.node, g.value)
		if own := names[g.node]; g.rail < len(own) {
			f.Device = record.PortDevice(own[g.rail])
		}
		if g.port != "" {
			f.Got += " on " + g.port
		}
		if g.node == "" && len(byOwner) > 1 {
			f.Got += " in " + g.owner
		}
		if f.Verdict == record.Fail && g.bytes < int64(l.LenientBelow) && g.value >= (1-lenience)*g.limit.Value() {
			f.Verdict, f.Remedy = record.Warn, fmt.Sprintf("repeat the test with messages of %s or more", l.LenientBelow)
			f.Got += fmt.Sprintf(", with messages of only %s", Size(g.bytes))
			f.Excuse = fmt.Sprintf("messages of %s may not fill a port", Size(g.bytes))
		}
		if f.Verdict == record.Fail && l.Test == LatencyTest {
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
	if l.followsNetwork() && ncclpath.Of(r.Effective).OnlyNVLink() { // no byte has crossed a port
		return nil
	}
	add := func(g portMeasurement, seconds float64) {
		g.value = seconds
		if l.Test != LatencyTest {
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
	seconds := r.RankTimes()
	switch {
	case l.Percentile == 99:
		seconds = r.RankP99
	case l.ofMedians:
		seconds = r.RankP50
	}
	if len(seconds) != 2*len(r.Pairs) {
		return nil
	}
	users := l.usersOfPorts(r)
	for i, pair := range r.Pairs {
		for end, n := range []int{pair.A, pair.B} {
			g := portMeasurement{owner: r.Hosts[n], node: r.Hosts[n], port: pairs.RailName(pair.Rail), rail: pair.Rail}
			if l.Test == PairTest && end == *r.Root {
				g.port += ", sending"
			} else if l.Test == PairTest {
				g.port += ", receiving"
			}
			add(g, max(seconds[2*i], seconds[2*i+1])/float64(max(1, users[nodePortOf(r, n, pair.Rail)])))
		}
	}
	return out
}

// A nodePort is an RDMA port in a pair test.
type nodePort struct {
	node int
	name string
}

// nodePortOf returns the port of a node's rail. Its name is "" if the result lacks it.
func nodePortOf(r *record.Result, node, rail int) nodePort {
	if r.Verbs == nil || rail >= len(r.Verbs.Rails)/len(r.Hosts) {
		return nodePort{node: node}
	}
	return nodePort{node, r.Verbs.Rails[node*(len(r.Verbs.Rails)/len(r.Hosts))+rail]}
}

// usersOfPorts counts the rails that used each port at once in a pair test, if the limit is for a whole port.
func (l *Limit) usersOfPorts(r *record.Result) map[nodePort]int {
	users := map[nodePort]int{}
	for _, pair := range r.Pairs {
		for _, node := range []int{pair.A, pair.B} {
			if port := nodePortOf(r, node, pair.Rail); l.Percent.Port > 0 && port.name != "" {
				users[port]++
			}
		}
	}
	return users
}

// portTest returns the test of a profile that a result measures on ports, or "". Besides busbw's pair tests, these
// are the RDMA writes of perftest and of busbw link.
func portTest(r *record.Result) string {
	pair := r.Scope == record.PairScope
	switch {
	case r.Op == naming.WriteLatency && r.Scope != record.IntraScope && r.Bytes <= maxLatencyBytes:
		return LatencyTest
	case pair && r.Bytes <= maxLatencyBytes, !pair && r.Op != naming.WriteBandwidth:
		return ""
	case r.Scope == record.IntraScope:
		return LoopbackTest
	case pair && r.Root == nil, r.Config["bidirectional"] == "true":
		return BothWaysTest
	}
	return PairTest
}

// maxLatencyBytes is the largest message whose time counts as latency.
const maxLatencyBytes = 64
