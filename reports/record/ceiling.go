package record

import (
	"fmt"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/textfmt"
)

// IdealBoundLabel names the busbw of an algorithm that sends as little between nodes as possible.
const IdealBoundLabel = "ideal algorithm"

const ringAlgorithm = "ring"

// A Ceiling is the busbw at which the narrowest link of a result is full. Tables, pages and conclusions show shares of it.
// A Limit holds for any algorithm, so it proves a result impossible, but full ports may reach only half of it.
type Ceiling struct {
	GBps float64
	Line LineRate // of one node, for one group; zero if the narrowest link is not the network
	// Algorithm is the one whose traffic GBps assumes. It is "" if the line rate allows every algorithm the same.
	Algorithm string

	name string
}

// Label names GBps.
func (c Ceiling) Label() string {
	switch {
	case c.Line.GBps == 0:
		return c.name
	case IsLowerRate(c.Line.GBps, c.GBps) || IsLowerRate(c.GBps, c.Line.GBps):
		return "busbw at the " + c.Line.Label()
	}
	return c.Line.Label()
}

// String returns the name and the rate of the link.
func (c Ceiling) String() string {
	if c.Line.GBps > 0 {
		return fmt.Sprintf("%s, %s GB/s", c.Line.Label(), textfmt.PreciseRate(c.Line.GBps))
	}
	return fmt.Sprintf("%s, %s GB/s", c.name, textfmt.PreciseRate(c.GBps))
}

// ShareText formats a share of the ceiling, with the algorithm if that matters: "92 % as a ring".
func (c Ceiling) ShareText(share float64) string {
	switch c.Algorithm {
	case "":
		return textfmt.Percent(share)
	case ringAlgorithm:
		return textfmt.Percent(share) + " as a ring"
	}
	return textfmt.Percent(share) + " with " + c.Algorithm
}

// Ceiling returns the ceiling of a result. It is zero without a limit.
func (r *Result) Ceiling() Ceiling {
	if r.Limit == nil {
		return Ceiling{}
	}
	line := r.LineRate()
	gain, algorithm := r.gainOfAlgorithm()
	if line.GBps > 0 && (r.Limit.IsLineRate() || gain*line.GBps < r.Limit.GBps) {
		return Ceiling{GBps: gain * line.GBps, Line: line, Algorithm: algorithm}
	}
	return Ceiling{GBps: r.Limit.GBps, name: r.Limit.Label()}
}

// LineRate returns the part of a node's line rate that one group has. It is zero if it is unknown.
func (r *Result) LineRate() LineRate {
	switch l, t := r.Limit, r.Traffic(); {
	case l == nil:
		return LineRate{}
	case l.Line.GBps > 0:
		return l.Line
	case !l.IsLineRate():
		return LineRate{}
	case l.Rate > 0 && t.SpansNodes():
		return LineRate{GBps: l.Rate}.Among(float64(r.Groups*t.Nodes) / float64(max(1, r.Nodes)))
	default: // a test of ports, or a file without Rate
		return LineRate{GBps: l.GBps / t.idealGain()}
	}
}

// IdealBound returns the busbw of an ideal algorithm at the line rate. ok is false unless that is above the line rate.
func (r *Result) IdealBound() (gbps float64, ok bool) {
	line := r.LineRate().GBps
	gbps = line * r.Traffic().idealGain()
	return gbps, IsLowerRate(line, gbps)
}

// Traffic describes one group of r. It is zero unless r is a collective.
func (r *Result) Traffic() Traffic {
	op, err := schedule.ParseOp(r.Op)
	switch {
	case err != nil || r.Scope == PairScope:
		return Traffic{}
	case r.Scope == CrossScope:
		return Traffic{Op: op, Ranks: r.Ranks, Nodes: r.Ranks}
	case len(r.Blocks) > 0:
		return Traffic{Op: op, Ranks: r.Ranks, Nodes: len(r.Blocks[0])}
	}
	return Traffic{Op: op, Ranks: r.Ranks, Nodes: r.NodesPerGroup()}
}

// gainOfAlgorithm returns the busbw at a line rate of 1, and Ceiling.Algorithm.
func (r *Result) gainOfAlgorithm() (gain float64, algorithm string) {
	t := r.Traffic()
	if !t.dependsOnAlgorithm() {
		return t.idealGain(), ""
	}
	algorithm = strings.Join(r.algorithms(), "/") // several count as unknown
	gain, known := t.gainOf(algorithm)
	switch {
	case !IsLowerRate(gain, t.idealGain()) && !IsLowerRate(1, gain):
		return gain, ""
	case !known:
		return gain, ringAlgorithm
	}
	return gain, algorithm
}

// Utilization returns Busbw divided by the Ceiling. ok is false if there is no reliable limit.
func (m *Measurement) Utilization() (share float64, ok bool) {
	if _, ok := m.Share(); !ok {
		return 0, false
	}
	bus, _ := m.Busbw()
	return bus / m.Ceiling().GBps, true
}

// CeilingText returns the name and rate of the narrowest link, and whose it is.
func (m *Measurement) CeilingText() string {
	if c := m.Ceiling(); c.Line.GBps > 0 {
		return m.lineRateText()
	}
	return m.otherLimitText()
}

// LimitText names the links that bound the result, whichever algorithm ran, and the bound of an ideal algorithm.
func (m *Measurement) LimitText() string {
	if m.Limit.IsLineRate() {
		if ideal, ok := m.IdealBound(); ok {
			return fmt.Sprintf("%s (%s: %s)", m.lineRateText(), IdealBoundLabel, textfmt.PreciseRate(ideal))
		}
		return m.lineRateText()
	}
	if IsLowerRate(m.LineRate().GBps, m.Limit.GBps) {
		return m.lineRateText() + ", and " + m.otherLimitText()
	}
	return m.otherLimitText()
}

func (m *Measurement) lineRateText() string {
	text := Ceiling{Line: m.LineRate()}.String()
	t := m.Traffic()
	switch hasSeveralPerNode := t.SpansNodes() && t.Ranks > t.Nodes; {
	case m.LineRate().OneRank:
		return text + " for the one rank that receives"
	case hasSeveralPerNode && m.Groups*t.Nodes > m.Nodes:
		return text + " per node and group"
	case hasSeveralPerNode:
		return text + " per node"
	case m.HasStandardScope() && m.Groups > 1:
		return text + " per rank"
	}
	return text
}

// otherLimitText adds "per rank" to the limit if groups share the hardware, or if each GPU has a link of its own.
func (m *Measurement) otherLimitText() string {
	if m.HasStandardScope() && (m.Groups > 1 || m.Limit.IsPeerLink()) {
		return m.Limit.String() + " per rank"
	}
	return m.Limit.String()
}

// WhyAboveRing explains a busbw above the rate of the narrowest link, which is all that a ring reaches. It returns "" for
// a lower busbw, and for an impossible one.
func (m *Measurement) WhyAboveRing() string {
	share, ok := m.Utilization()
	if !ok || m.ExceedsRatedLimit() {
		return ""
	}
	c, t := m.Ceiling(), m.Traffic()
	if c.Line.GBps == 0 {
		if allowed, why := m.AllowanceOverLimit(); share > 1 && share <= allowed {
			return "over 100 % is possible: " + why
		}
	}
	bus, _ := m.Busbw()
	line := m.LineRate().GBps
	if !IsLowerRate(line, bus) {
		return ""
	}
	_, isKnown := t.gainOf(strings.Join(m.algorithms(), "/"))
	inSwitches, _ := m.AllowanceOverLimit()
	isOpen := !isKnown && t.dependsOnAlgorithm()
	switch {
	case share <= 1 && !t.dependsOnAlgorithm():
		return "busbw also counts what stays within a node"
	case share <= 1:
		return "it sends less between nodes than a ring"
	case isOpen && bus <= line*t.idealGain():
		return "other algorithms send less between nodes"
	case isOpen && bus <= line*inSwitches:
		return "switches that reduce (SHARP) allow more"
	case share > LimitTolerance:
		return "so it took another algorithm or a wider path"
	}
	return ""
}
