package accept

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"busbw/collectives"
	"busbw/coordinator/pairs"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/textfmt"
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
		return l.value() * (1 + *p.WarnPercent/100)
	}
	return l.value() * (1 + warnBand)
}

// WarnIfNear makes f a warning if its bandwidth, which reaches the limit, is within the band above it.
func (p *Profile) WarnIfNear(l *Limit, gbps float64, f *record.Finding) {
	if gbps < p.warnLevel(l) {
		f.Verdict, f.Got, f.Remedy = record.Warn, f.Got+nearLimitText, nearLimitRemedy
	}
}

// PairLimits returns the profile's limits for pair tests with the given link, memory and message size. Those that
// it lacks are zero. Of several that apply, the last counts.
func (p *Profile) PairLimits(link, memory string, bytes int64) pairs.Limits {
	var l pairs.Limits
	if p == nil {
		return l
	}
	l.Oversubscription = p.MaxOversubscription
	for _, x := range p.Limits {
		if !x.appliesToPairs(link, memory, bytes) {
			continue
		}
		switch x.Test {
		case pairTest:
			l.GBps, l.OfPort = x.value(), x.Percent.Port > 0
			l.Source = p.Name + ": " + x.Source
			if bytes < int64(x.LenientBelow) { // see NarrowMisses
				l.GBps *= 1 - lenience
				l.Source += fmt.Sprintf("; less %g %% below %s", 100*lenience, x.LenientBelow)
			}
		case bothWaysTest:
			l.BothGBps = x.value()
			l.Source = cmp.Or(l.Source, p.Name+": "+x.Source)
		}
	}
	return l
}

// LimitsPairs reports whether the profile, which may be nil, has a limit for the bandwidth of a pair.
func (p *Profile) LimitsPairs() bool {
	return p != nil && slices.ContainsFunc(p.Limits, func(l Limit) bool { return l.Test == pairTest })
}

func (l *Limit) appliesToPairs(link, memory string, bytes int64) bool {
	sameLink := l.Link == "" || l.Link == link
	sameEngine := l.Engine != record.NCCLEngine || link == record.LinkNCCL
	return sameLink && sameEngine && memoryMatches(l.Memory, memory) && l.coversSize(bytes)
}

// collectiveFindings returns a finding for each node in the intra scope. Otherwise it returns findings for the set:
// one for each block that does not pass, and one for the slowest of those that do.
func (p *Profile) collectiveFindings(l *Limit, measurements []measurement) (out []record.Finding) {
	var slowest *measurement
	passed := 0
	for i := range measurements {
		g := &measurements[i]
		f := p.judgeMeasurement(l, g)
		switch {
		case l.Scope == record.IntraScope:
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
	return out
}

// judgeMeasurement compares a measurement with the limit for its size and ranks.
func (p *Profile) judgeMeasurement(l *Limit, g *measurement) record.Finding {
	node := ""
	if l.Scope == record.IntraScope && len(g.hosts) == 1 {
		node = g.hosts[0]
	}
	at := l.at(g)
	f := p.finding(&at, node, g.gbps)
	setCollective(&f.Measured, g.result, g.nodes)
	if l.Mean {
		f.Measured.Heading += ", mean of sizes"
		f.Measured.MinBytes = int64(l.Bytes)
	}
	if l.Scope == record.CrossScope || l.Domain != "" {
		f.Measured.Heading += ", " + strings.TrimSpace(l.Scope+" "+l.Domain)
	}
	if node != "" {
		f.Device.Class = record.GPUs
	} else if l.Scope != record.IntraScope {
		f.Nodes = g.hosts
	}
	if l.hasLatency() || l.PerRank { // the limit depends on these
		f.Got += fmt.Sprintf(" at %s on %d ranks", nominalSize(g.bytes), g.result.Ranks)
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

// forProfile returns the part of the input that the profile judges.
func (in *Input) forProfile() *Acceptance {
	if in.Profile == nil {
		return &Acceptance{}
	}
	kind := pairs.KindOf(in.Results) // without the index, which a caller that only judges blocks does not need
	return &Acceptance{Profile: in.Profile, Nodes: in.Nodes, Results: in.Results, Topologies: in.Topologies,
		HasPairs: in.Table != nil, PairLink: linkOf(kind), PairMemory: memoryOf(kind), Slowdown: in.fabric().slowdown}
}

// Block is a set of nodes that an acceptance judged against a limit on an operation.
type Block struct {
	Hosts    []string
	Op       collectives.Op
	Limit    *Limit
	GBps     float64 // busbw; the best of repeated measurements
	Want     string  // the limit for this block, with its source
	BareWant string  // without its source
	Failed   bool
	Alike    bool            // all blocks of its size miss the limit, and it is not slower than the others
	Measured record.Measured // without a Test
	onNCCL   bool
}

// JudgeBlocks judges each set of several nodes that was measured against each limit that applies to it.
func JudgeBlocks(in Input) (out []Block) {
	for _, outcomes := range in.forProfile().Outcomes(func(l *Limit) bool { return l.Scope == record.GlobalScope }) {
		var blocks []Block
		for _, o := range outcomes {
			f := o.Finding
			f.Measured.Test, f.Measured.Op = "", ""
			blocks = append(blocks, Block{Hosts: o.Hosts, Op: o.Op, Limit: o.Limit, GBps: o.GBps, Want: f.Want, BareWant: f.BareWant,
				Failed: f.Verdict == record.Fail, Measured: f.Measured, onNCCL: o.OnNCCL})
		}
		markAlike(blocks)
		out = append(out, blocks...)
	}
	return out
}

// describe returns the test and conditions of a limit.
func (l *Limit) describe() string {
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
	f := record.Finding{ID: findingid.Limit, Verdict: record.Unknown, Subject: l.describe(), Got: why}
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
func (l *Limit) SetExpected(f *record.Finding) { expectation{l.Text(), l.Source}.setIn(f) }

// finding compares v, in GB/s or seconds, with the limit.
func (p *Profile) finding(l *Limit, node string, v float64) record.Finding {
	f := record.Finding{ID: findingid.Limit, Verdict: record.Pass, Node: node, Subject: l.describe()}
	l.SetExpected(&f)
	f.Measured = l.measured(v)
	want := l.value()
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

// UnusedProfileNotes returns a note if the profile has no limit for the pair tests as they ran.
func (in *Input) UnusedProfileNotes() []string {
	bytes := pairs.MessageBytes(in.Results)
	if l := in.Profile.PairLimits(in.link(), in.memory(), bytes); in.Profile == nil || l.GBps > 0 || l.BothGBps > 0 {
		return nil
	}
	return []string{fmt.Sprintf("profile %s has no limit for pairs over %s in %s memory, with %s",
		in.Profile.Name, in.link(), in.memory(), Size(bytes))}
}

// link returns the link that the pair tests used.
func (in *Input) link() string { return linkOf(in.index().pairKind) }

func linkOf(k pairs.TestKind) string { return cmp.Or(k.Link, "an unknown link") }

func (in *Input) memory() string { return memoryOf(in.index().pairKind) }

func memoryOf(k pairs.TestKind) string { return cmp.Or(k.Memory, record.MemoryHost) }
