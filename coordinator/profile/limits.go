package profile

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Got and Remedy of a finding in the warning band of its limit.
const (
	nearLimitText   = ", only just above the limit"
	nearLimitRemedy = "compare with healthy nodes of the same type"
)

// warnBand is the share above a limit within which a measurement gets a warning, unless the profile sets its own.
const warnBand = 0.05

// warnLevel returns the bandwidth in GB/s below which a measurement that reaches the limit gets a warning.
func (p *Profile) warnLevel(l *Limit) float64 {
	if p.WarnPercent != nil {
		return l.Value() * (1 + *p.WarnPercent/100)
	}
	return l.Value() * (1 + warnBand)
}

// WarnIfNear makes f a warning if its bandwidth, which reaches the limit, is within the band above it.
func (p *Profile) WarnIfNear(l *Limit, gbps float64, f *record.Finding) {
	if gbps < p.warnLevel(l) {
		f.Verdict, f.Got, f.Remedy = record.Warn, f.Got+nearLimitText, nearLimitRemedy
	}
}

// pairLimitsOf is PairLimits for one NIC, or for the typical one if nic is "".
func (p *Profile) pairLimitsOf(nic, link, memory string, bytes int64) pairs.Limits {
	l := pairs.Limits{Oversubscription: p.MaxOversubscription}
	bothWays := "" // the origin of that limit
	for _, x := range p.Limits {
		if !x.appliesToPairs(link, memory, bytes) {
			continue
		}
		x = p.inSlot(x, nic, memory)
		l.QueuePairs, l.OfMedians = max(l.QueuePairs, x.QueuePairs), l.OfMedians || x.ofMedians
		switch x.Test {
		case PairTest:
			l.GBps, l.OfPort = x.Value(), x.Percent.Port > 0
			l.Source = p.Name + ": " + x.origin()
			if bytes < int64(x.LenientBelow) { // see NarrowMisses
				l.GBps *= 1 - lenience
				l.Source += fmt.Sprintf("; less %g %% below %s", 100*lenience, x.LenientBelow)
			}
		case BothWaysTest:
			l.BothGBps = x.Value()
			bothWays = x.origin()
		}
	}
	switch {
	case bothWays == "" || l.Source == p.Name+": "+bothWays:
	case l.Source == "":
		l.Source = p.Name + ": " + bothWays
	default:
		l.Source += "; both ways: " + bothWays
	}
	return l
}

// LimitsPairs reports whether the profile, which may be nil, has a limit for the bandwidth of a pair.
func (p *Profile) LimitsPairs() bool {
	return p != nil && slices.ContainsFunc(p.Limits, func(l Limit) bool { return l.Test == PairTest })
}

func (l *Limit) appliesToPairs(link, memory string, bytes int64) bool {
	sameLink := l.Link == "" || l.Link == link
	sameEngine := l.Engine != record.NCCLEngine || link == record.LinkNCCL
	return sameLink && sameEngine && memoryMatches(l.Memory, memory) && l.coversSize(bytes)
}

// collectiveFindings returns a finding for each node in the intra scope. Otherwise it returns findings for the set:
// one for each block that does not pass, and one for the slowest of those that do. If the limit applies to none, one says so.
func (p *Profile) collectiveFindings(l *Limit, measurements []measurement) (out []record.Finding) {
	var slowest *measurement
	var inapplicable []record.Finding
	passed := 0
	for i := range measurements {
		g := &measurements[i]
		f := p.judgeMeasurement(l, g)
		switch {
		case l.Scope == record.IntraScope:
		case f.Verdict == record.NA:
			inapplicable = []record.Finding{f}
			continue
		case f.Verdict == record.Pass:
			passed++
			if slowest == nil || g.gbps < slowest.gbps {
				slowest = g
			}
			continue
		case len(g.hosts) < len(g.result.Hosts) || l.MaxNodes > 0:
			f.Subject += " over " + strings.Join(g.hosts, ", ")
		}
		out = append(out, f)
	}
	if slowest != nil {
		f := p.judgeMeasurement(l, slowest)
		if passed > 1 {
			f.Got += fmt.Sprintf(", the slowest of %d blocks that reach the limit", passed)
		}
		out = append(out, f)
	}
	if out == nil {
		return inapplicable
	}
	return out
}

// judgeMeasurement compares a measurement with the limit for its size and ranks. NVLink is faster than the network, so a result
// over NVLink can miss a limit of the network, but cannot show that the network reaches it.
func (p *Profile) judgeMeasurement(l *Limit, g *measurement) record.Finding {
	node := ""
	if l.Scope == record.IntraScope && len(g.hosts) == 1 {
		node = g.hosts[0]
	}
	at := l.at(g)
	f := p.finding(&at, node, g.gbps)
	SetCollective(&f.Measured, g.result, g.nodes)
	if l.Mean {
		f.Measured.AddCondition("mean of sizes")
		f.Measured.MinBytes = int64(l.Bytes)
	}
	if l.Scope == record.CrossScope || l.Domain != "" {
		f.Measured.AddCondition(strings.TrimSpace(l.Scope + " " + l.Domain))
	}
	if node != "" {
		f.Device.Class = record.GPUs
	} else if l.Scope != record.IntraScope {
		f.Nodes = g.hosts
	}
	if l.hasLatency() || l.PerRank { // the limit depends on these
		f.Got += fmt.Sprintf(" at %s on %d ranks", nominalSize(g.bytes), g.result.Ranks)
	}
	if g.onlyNVLink && l.isForNetwork() && f.Verdict != record.Fail {
		f.Verdict, f.Remedy = record.NA, ""
		f.Got = textfmt.Speed(g.gbps) + " over NVLink alone, which says nothing about the network"
	}
	return f
}

// nominalSize returns the power of two from which a size was rounded, or else the size.
func nominalSize(bytes int64) Size {
	if n := int64(1) << bits.Len64(uint64(bytes)); isRounded(bytes, n) {
		return Size(n)
	}
	return Size(bytes)
}

// Describe returns the test and conditions of a limit.
func (l *Limit) Describe() string {
	parts := slices.DeleteFunc([]string{l.Test, l.Scope, l.Memory, l.Engine, l.Link}, func(s string) bool { return s == "" })
	add := func(format string, args ...any) { parts = append(parts, fmt.Sprintf(format, args...)) }
	if l.Ranks > 0 {
		add("%d ranks", l.Ranks)
	}
	switch {
	case l.MaxNodes > 0 && l.MaxNodes == max(l.Nodes, 2):
		add("%d nodes", l.MaxNodes)
	case l.MaxNodes > 0:
		add("%d to %d nodes", max(l.Nodes, 2), l.MaxNodes)
	case l.Nodes > 0:
		add("%d nodes or more", l.Nodes)
	}
	switch l.Domain {
	case InsideDomain:
		add("inside an NVLink domain")
		if l.NVLS { // the limit for rings has the same conditions otherwise
			add("with NVLS")
		}
	case BetweenDomains:
		add("between NVLink domains")
	}
	switch {
	case l.Mean:
		add("mean of %s to %s", l.Bytes, l.MaxBytes)
	case l.MaxBytes > 0 && l.MaxBytes == l.Bytes:
		add("%s", l.Bytes)
	case l.MaxBytes > 0:
		add("%s to %s", l.Bytes, l.MaxBytes)
	case l.Bytes > 0:
		add("%s or more", l.Bytes)
	}
	if l.Percentile > 0 {
		add("p%d", l.Percentile)
	}
	return strings.Join(parts, ", ")
}

func (l *Limit) unmeasured(why string) record.Finding {
	f := record.Finding{ID: findingid.Limit, Verdict: record.Unknown, Subject: l.Describe(), Got: why}
	f.NeedsNCCL = l.Engine == record.NCCLEngine
	l.SetExpected(&f)
	return f
}

// expectation is an expected value and its source.
type expectation struct{ value, source string }

// setIn makes e the expected value of f.
func (e expectation) setIn(f *record.Finding) {
	f.Want, f.BareWant = e.value+" ("+e.source+")", e.value
}

// SetExpected makes the limit, with its source, the expected value of f.
func (l *Limit) SetExpected(f *record.Finding) {
	expectation{l.Text(), l.origin()}.setIn(f)
	if l.isShare() {
		f.Basis, _, _ = strings.Cut(l.terms, ",") // the rate and the arithmetic follow
	}
	if f.Basis != "" && l.hasLatency() {
		f.Basis += ", less latency"
	}
}

// origin returns the arithmetic behind the limit, and its source.
func (l *Limit) origin() string { return textfmt.Clauses(l.terms, l.Source) }

// finding compares v, in GB/s or seconds, with the limit.
func (p *Profile) finding(l *Limit, node string, v float64) record.Finding {
	f := record.Finding{ID: findingid.Limit, Verdict: record.Pass, Node: node, Subject: l.Describe()}
	l.SetExpected(&f)
	f.Measured = l.measured(v)
	want := l.Value()
	f.Got = textfmt.SpeedAgainst(v, want)
	switch {
	case l.AtMost > 0:
		micros, _ := textfmt.Distinct(v*1e6, want*1e6)
		f.Got = micros + " µs"
		if v > want {
			f.Verdict = record.Fail
		}
	case v < want:
		f.Verdict = record.Fail
	default:
		p.WarnIfNear(l, v, &f)
	}
	if f.Verdict == record.Fail {
		f.Remedy = "compare with a cluster that reaches the limit; check that the profile matches this hardware"
	}
	return f
}

// SetCollective names the collective of result r, which ran on so many nodes, in m.
func SetCollective(m *record.Measured, r *record.Result, nodes int) {
	size := nominalSize(r.RequestedBytes())
	m.Heading, m.Network = fmt.Sprintf("%s %s", r.Op, size), nodes > 1
	m.Collective = record.CollectiveTest{Op: r.Op, Size: size.String(), Nodes: nodes}
	if m.Network {
		m.Heading += fmt.Sprintf(", %d nodes", nodes)
	}
	if r.InGPU() {
		m.Op, m.Bytes, m.Ranks = r.Op, int64(size), r.Ranks
	} else {
		m.AddCondition("host memory")
	}
	if r.Engine != record.NCCLEngine {
		m.AddCondition("native")
	}
}

// measured returns v, in GB/s or seconds, beside the limit.
func (l *Limit) measured(v float64) record.Measured {
	if l.AtMost > 0 {
		percentile := cmp.Or(l.Percentile, 50)
		return record.Measured{Test: l.Describe(), Heading: fmt.Sprintf("latency p%d", percentile), Network: true,
			ID: record.LatencyTest(percentile), Unit: "µs", Value: v * 1e6, Limit: l.Value() * 1e6, AtMost: true}
	}
	return record.Measured{Test: l.Describe(), Unit: "GB/s", Value: v, Limit: l.Value()}
}
