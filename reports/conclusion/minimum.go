package conclusion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// A place is where a minimum must be reached.
type place struct {
	op, scope, engine, hosts, unit string
	count                          string // in a series
}

// A peak is the best result of a place.
type peak struct {
	place
	gbps float64
	of   *record.Measurement
}

// peaksOf returns the peak of each place, and names the places that have no bandwidth.
func peaksOf(results []record.Result) (peaks []peak, skipped []string) {
	isSeries := IsSeries(results)
	index := map[place]int{}
	var withoutRate []place
	for _, m := range sliceutil.Pointers(record.Measurements(results)) {
		rate, ok := m.Busbw()
		if m.LinkTest() && strings.HasSuffix(m.Op, naming.Bandwidth) {
			rate, ok = m.Algbw()
		}
		p := place{op: m.Op, scope: m.Scope, engine: m.Engine, unit: joinWords("GB/s", perText(m))}
		if isSeries {
			p.count = onNodes(m.Nodes)
		}
		if !ok && m.HasStandardScope() && !slices.Contains(withoutRate, p) {
			withoutRate = append(withoutRate, p)
		}
		if !ok || m.IsPrediction() || IsSoakProbe(&m.Result) {
			continue
		}
		if m.LinkTest() {
			p.hosts = strings.Join(m.Hosts, " - ")
		}
		if i, had := index[p]; !had {
			index[p], peaks = len(peaks), append(peaks, peak{p, rate, m})
		} else if rate > peaks[i].gbps {
			peaks[i] = peak{p, rate, m}
		}
	}
	for _, p := range withoutRate {
		if _, judged := index[p]; !judged {
			skipped = textfmt.AppendUnique(skipped, textfmt.Words(p.op, p.scope, p.count))
		}
	}
	return peaks, skipped
}

// CheckMinimum requires every operation to reach minimum GB/s in every scope and on every node count, with its best size and algorithm.
// It compares the busbw, or the payload rate of link tests. The outcome goes into the speed line, where source names
// the threshold. If no result has a bandwidth, the conclusion is incomplete.
func (c *Conclusion) CheckMinimum(results []record.Result, minimum float64, source string) (missed bool) {
	peaks, skipped := peaksOf(record.WithoutCopies(results))
	if len(peaks) == 0 {
		if len(results) > 0 {
			c.MarkUnmatched(source, minimum, "no result has a bandwidth")
		}
		return false
	}
	if skipped != nil {
		c.AddUnjudged(fmt.Sprintf("%s for %s, where no result has a bandwidth", source, textfmt.Some(skipped)))
	}
	below := sliceutil.Filter(peaks, func(p peak) bool { return p.gbps < minimum })
	if len(below) == 0 {
		met := fmt.Sprintf("meets %s %s GB/s", source, textfmt.PreciseRate(minimum))
		if c.OK() && !slices.Contains(c.metMinimums, met) { // once for all runs
			c.Speed, c.metMinimums = textfmt.Clauses(c.Speed, met), append(slices.Clip(c.metMinimums), met)
		}
		return false
	}
	worst := slices.MinFunc(below, func(a, b peak) int { return cmp.Compare(a.gbps, b.gbps) })
	where := textfmt.Words(worst.scope, worst.count)
	if worst.hosts != "" {
		where = textfmt.SanitizeNode(worst.hosts)
	} else if slices.ContainsFunc(peaks, func(p peak) bool { return p.engine != worst.engine }) {
		where = textfmt.Words(worst.scope, worst.engine, worst.count)
	}
	want, got := textfmt.Distinct(minimum, worst.gbps)
	c.Speed = fmt.Sprintf("MISSED %s %s GB/s: %s reaches %s %s, %s less",
		source, want, joinWords(textfmt.SanitizeCell(worst.op), where), got, worst.unit, textfmt.Percent(1-worst.gbps/minimum))
	if len(below) > 1 {
		c.Speed += fmt.Sprintf("; %d of %d are below it", len(below), len(peaks))
	}
	if others := otherScopes(peaks, below); c.OK() && c.explainScope(worst, below, others, minimum) {
		c.nextScopes = others
		c.Propose(StepScopes, "repeat the run with --scope "+textfmt.ShellQuote(others))
	} else {
		c.Propose(StepMissedMinimum, NextCheck)
	}
	c.Add(Reason{Kind: Miss, Text: fmt.Sprintf("below %s %s GB/s", source, want)})
	return true
}

// otherScopes lists the scopes that have no peak in below, or else the one that adds up the ports of a node, or returns "".
func otherScopes(peaks, below []peak) string {
	scopeOf := func(p peak) string { return textfmt.SanitizeCell(p.scope) }
	missed := sliceutil.Distinct(sliceutil.Map(below, scopeOf))
	met := sliceutil.Filter(sliceutil.Distinct(sliceutil.Map(peaks, scopeOf)), func(s string) bool { return !slices.Contains(missed, s) })
	if len(met) == 0 && sliceutil.All(below, peak.isOfOnePort) {
		return record.GlobalScope
	}
	return strings.Join(met, ",")
}

// isOfOnePort reports whether a bandwidth is that of one among several ranks of a node.
func (p peak) isOfOnePort() bool { return p.scope == record.CrossScope && p.of.Groups > 1 }

// explainScope notes if a minimum is missed only in scopes that it cannot be meant for, and reports whether to repeat the run in the
// others. A port that has trained down lowers the line rate too, so the note gives that rate, and clears nothing.
func (c *Conclusion) explainScope(worst peak, below []peak, others string, minimum float64) (repeatInOthers bool) {
	isOutOfReach := func(p peak) bool { return p.of.Ceiling().Line.GBps > 0 && p.of.Ceiling().GBps < minimum }
	lacksLineRate := func(p peak) bool { return p.isOfOnePort() && p.of.Ceiling().Line.GBps == 0 }
	_, fellBack := TCPFallback(&worst.of.Result)
	var note string
	switch {
	case worst.of.LinkTest() || fellBack:
		return false
	case sliceutil.All(below, isOutOfReach):
		note = fmt.Sprintf("scope %s cannot reach the minimum: its line rate allows %s %s",
			textfmt.SanitizeCell(worst.scope), textfmt.PreciseRate(worst.of.Ceiling().GBps), worst.unit)
		if others != "" {
			note += "; if that rate is as ordered, give --scope " + textfmt.ShellQuote(others)
			repeatInOthers = true
		}
	case sliceutil.All(below, lacksLineRate):
		note = fmt.Sprintf("only scope cross misses the minimum, and its result is %s; for a minimum of whole nodes, give --scope %s",
			perText(worst.of), textfmt.ShellQuote(others))
	}
	c.AddNote(note)
	return repeatInOthers
}
