package verdict

import (
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// maxNamedOutcomes bounds the first line of a conclusion about several tables.
const maxNamedOutcomes = 3

// OfPairs returns the conclusion of all tables. Its first line covers them all; the speed, findings and next step are the worst one's.
func OfPairs(all []PairTable) *conclusion.Conclusion {
	if len(all) == 1 {
		return &all[0].End
	}
	ranked := sliceutil.Filter(sliceutil.Pointers(all), (*PairTable).HasOutcome)
	slices.SortStableFunc(ranked, func(a, b *PairTable) int { return b.severity() - a.severity() })
	worst := ranked[0]
	c := worst.End
	c.Nodes, c.Unjudged = summarizeTables(ranked), ""
	if lines := conclusion.SpeedLines(c.Speed); c.Speed != "" {
		lines[0] += " (" + worst.Name + ")"
		c.Speed = strings.Join(lines, "; ")
	}
	for i := range all {
		own := &all[i].End
		c.Found, c.Incomplete = c.Found || own.Found, c.Incomplete || own.Incomplete
		if c.Data == "" && own.Data != "" {
			c.Data = own.Data + " (" + all[i].Name + ")"
		}
		c.AddUnjudged(own.Unjudged)
	}
	if c.Verdict == record.Pass && c.Unjudged != "" {
		c.Nodes += "; " + conclusion.PartlyJudged
	}
	return &c
}

// HasOutcome reports whether a table counts. One that only supplements another does not, if it has too few nodes and flags nothing.
func (e *PairTable) HasOutcome() bool {
	hasTooFew := slices.ContainsFunc(e.Pairs.Levels, func(lv pairs.Level) bool { return lv.TooFewNodes() })
	isMerelyUnknown := e.End.Verdict == record.Unknown && e.End.OK() && len(e.Pairs.Culprits) == 0
	return !(e.isSupplement && hasTooFew && isMerelyUnknown)
}

// RequireVerdict makes a table incomplete if it has found nothing, but could not tell either. That is for busbw pairs, which is a
// gate; a report only shows the table.
func (e *PairTable) RequireVerdict() {
	if e.HasOutcome() && !e.End.Failed() && e.End.Verdict == record.Unknown {
		e.End.Incomplete = true
	}
}

// severity orders tables by their need for attention.
func (e *PairTable) severity() int {
	c := &e.End
	worstFirst := []bool{
		c.Verdict == record.Fail, c.Found, c.Incomplete, c.Verdict == record.Warn, c.Verdict != record.Pass,
		e.Pairs.Open != nil, !e.isSupplement, true,
	}
	return -slices.Index(worstFirst, true)
}

// summarizeTables returns the first line for several tables, the worst first. The GPUs of different tables may be of different
// machines, so only nodes are counted together.
func summarizeTables(ranked []*PairTable) string {
	var nodes, failed []string
	var others []*PairTable // that have more to say than which nodes failed
	for _, e := range ranked {
		var own []string
		if !e.Table.GPUs {
			own = e.FailedNodes()
			nodes, failed = append(nodes, e.Nodes...), append(failed, own...)
		}
		isPlainPass := e.End.Verdict == record.Pass && e.End.OK() && e.Pairs.Open == nil
		if e.End.Incomplete || len(own) == 0 && !isPlainPass {
			others = append(others, e)
		}
	}
	nodes, failed = sliceutil.Distinct(append(nodes, failed...)), sliceutil.Distinct(failed)
	slices.SortFunc(failed, textfmt.CompareNatural)
	if ranked[0].End.Verdict != record.Pass { // no word of a pass beside a failure
		others = sliceutil.Filter(others, func(e *PairTable) bool { return e.End.Verdict != record.Pass })
	}
	clauses := describeOutcomes(others)
	switch {
	case len(failed) > 0:
		names := textfmt.Printable(textfmt.Hostlist(failed))
		clauses = slices.Insert(clauses, 0, fmt.Sprintf("FAIL: %d of %s failed (%s)", len(failed), textfmt.Count(len(nodes), "node"), names))
	case len(clauses) > 0:
	case slices.ContainsFunc(ranked, func(e *PairTable) bool { return e.Table.GPUs }):
		return fmt.Sprintf("PASS: all %d tables passed", len(ranked))
	default:
		return "PASS: all " + textfmt.Count(len(nodes), "node") + " passed"
	}
	return strings.Join(clauses, "; ")
}

// outcome returns the first line of a table. It omits that the nodes of a bad path passed, since another table may fail them.
func (e *PairTable) outcome() string {
	return strings.Replace(e.End.Nodes, "; all "+textfmt.Count(len(e.Table.Nodes), "node")+" passed", "", 1)
}

// describeOutcomes returns each different first line, with the tables that have it.
func describeOutcomes(tables []*PairTable) (clauses []string) {
	for _, same := range sliceutil.GroupBy(tables, (*PairTable).outcome) {
		names := sliceutil.Map(same, func(e *PairTable) string { return e.Name })
		clauses = append(clauses, same[0].outcome()+", in "+textfmt.List(names, 2))
	}
	if more := len(clauses) - maxNamedOutcomes; more > 0 {
		return append(clauses[:maxNamedOutcomes], fmt.Sprintf("and %d more", more))
	}
	return clauses
}
