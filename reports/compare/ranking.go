package compare

import (
	"cmp"
	"math"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/stats/sizerange"
)

// rankingTexts concludes on several variants: the winners or the tie, a heading, and one row for each side, the fastest first.
func (c *Comparison) rankingTexts(all []outcome) []string {
	t := c.contest(all)
	lines := c.winnerTexts(t)
	compared := sliceutil.Filter(all, func(o outcome) bool { return o.sizes > 0 })
	sharedEvidence := ""
	if texts := sliceutil.Distinct(sliceutil.Map(compared, outcome.evidenceText)); len(texts) == 1 {
		sharedEvidence = texts[0]
	}
	lines = append(lines, joinPhrases(textfmt.And(sliceutil.Map(t.figures(), figure.name))+c.tableOf(t.headline), sharedEvidence))

	rows := append([]outcome{{side: 0}}, all...)
	slices.SortStableFunc(rows, func(a, b outcome) int { return cmp.Compare(t.score(b.side), t.score(a.side)) })
	for _, o := range rows {
		lines = append(lines, c.rankingRow(t, o, sharedEvidence == ""))
	}
	return lines
}

// winnerTexts names the winners or the tie of the headline's curve, and the winners of a few others.
func (c *Comparison) winnerTexts(t contest) (texts []string) {
	if t.curves == nil {
		return []string{"no winner: the inputs have no valid results in common"}
	}
	for _, curve := range t.curves {
		if leads := c.leads(curve, t.variants); leads != nil {
			texts = append(texts, c.leadsText(leads))
		} else if texts == nil {
			texts = append(texts, c.tieText(curve, t.variants))
		}
	}
	if omitted := len(texts) - 1 - maxOtherCurves; omitted > 0 {
		texts = append(texts[:1+maxOtherCurves], "the tables have the winners of "+textfmt.Count(omitted, "more test"))
	}
	return texts
}

// tieText names the sides that lose no range of a curve without a winner. A tie needs a test, too.
func (c *Comparison) tieText(curve []*Row, variants []int) string {
	tied := sliceutil.Filter(variants, func(side int) bool {
		isTested := sliceutil.All(curve, func(r *Row) bool { return !r.Cells[side].isUntested() })
		return isTested && sliceutil.All(c.judgeRanges(curve, side, 0), func(r sizerange.Range) bool { return r.Direction == sizerange.Tie })
	})
	if !c.disqualified(0) {
		tied = append(tied, 0)
	}
	slices.Sort(tied)
	text := "no winner"
	if name := c.curveName(curve[0]); name != "" {
		text += " in " + name
	}
	switch {
	case len(tied) > 1:
		text += ": " + textfmt.And(sliceutil.Map(tied, c.label)) + " tie"
	case slices.ContainsFunc(variants, func(side int) bool { return curve[0].Cells[side].isUntested() }):
		text += " without a test"
	}
	return text
}

// ranks reports whether a side has the figures of the contest.
func (t contest) ranks(side int) bool {
	return t.curves != nil && (side == 0 || slices.Contains(t.variants, side))
}

// score orders the rows by their first figure.
func (t contest) score(side int) float64 {
	if !t.ranks(side) {
		return math.Inf(-1)
	}
	return t.figures()[0].gain(side)
}

func (c *Comparison) rankingRow(t contest, o outcome, withEvidence bool) string {
	var phrases []string
	switch {
	case o.side != 0 && o.sizes == 0:
		return c.absentText(o.side)
	case c.disqualified(o.side):
		return c.label(o.side) + ": not ranked, because results are wrong, failed or missing"
	case t.ranks(o.side):
		phrases = sliceutil.Map(t.figures(), func(f figure) string { return f.valueText(o.side) })
	default:
		phrases = sliceutil.Map(o.figures(), func(f figure) string { return f.name() + " " + f.valueText(o.side) })
	}
	if o.side == 0 {
		return c.label(0) + ": " + joinPhrases(append(phrases, "baseline")...)
	}
	if withEvidence {
		phrases = append(phrases, o.evidenceText())
	}
	table := c.tableOf(t.headline)
	showsGain := t.ranks(o.side) &&
		slices.ContainsFunc(t.figures(), func(f figure) bool { return f.row.Cells[o.side].direction() == sizerange.Faster })
	if o.gain != nil && o.loss == nil && !showsGain {
		phrases = append(phrases, "largest gain: "+c.changeIn(o.gain, o.side, table))
	}
	return c.label(o.side) + ": " + joinPhrases(append(phrases, c.lossText(o, table))...)
}

// name returns a text such as "bandwidth at 1 GiB".
func (f figure) name() string {
	if f.latency {
		return "latency at " + f.row.size()
	}
	return "bandwidth at " + f.row.size()
}

// valueText returns a text such as "36.53 GB/s (+510 %)".
func (f figure) valueText(side int) string {
	mine, _ := f.values(side)
	text := textfmt.PreciseRate(mine) + " GB/s"
	switch {
	case mine <= 0:
		return "unknown"
	case f.latency:
		text = textfmt.Time(mine)
	}
	if side == 0 {
		return text
	}
	return text + " (" + f.changeText(side) + ")"
}
