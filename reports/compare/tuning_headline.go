package compare

import (
	"cmp"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/stats"
)

// comparison returns the sweep size by size, with a side for each setting. A size within a range was not tested, so it has
// the verdict of the range only if it agrees with it.
func (t *Tuning) comparison() *Comparison {
	c := &Comparison{Margin: t.Margin, Sides: t.sides()}
	for i := range t.Bands {
		b := &t.Bands[i]
		for _, r := range b.rows {
			r.Cells = slices.Clone(r.Cells)
			for _, e := range b.Entries {
				x := &r.Cells[e.Setting]
				if e.Setting == 0 || x.invalid() || t.Settings[e.Setting].Out != "" {
					continue
				}
				x.Change, x.Verdict = new(stats.Median(x.speeds)/stats.Median(r.Cells[0].speeds)-1), TooFew
				agrees := e.Verdict == Faster && *x.Change > 0 || e.Verdict == Slower && *x.Change < 0
				if len(b.rows) == 1 || agrees {
					x.Verdict, x.underpowered = e.Verdict, e.underpowered
				}
			}
			c.Rows = append(c.Rows, r)
		}
	}
	return c
}

// subject returns the setting that the advice is about, or 0 if it names none.
func (t *Tuning) subject() int {
	a := t.advice()
	switch {
	case t.Tests == 0:
		return t.fastestOnAverage()
	case a != nil && a.Setting != 0:
		return a.Setting
	}
	gain, _ := t.largest(func(b *Band, e *Entry) bool { return isWinner(b, e) && (a == nil || slices.Contains(a.won, b)) })
	if gain == nil {
		return 0
	}
	return gain.Setting
}

// concludeSpeed states the headline, the largest loss and the ranges of the advice's subject, or else of the setting that changed most.
// Without advice, it also names the other settings that lose, because the table shows only the best at each size.
func (t *Tuning) concludeSpeed(out *conclusion.Conclusion, c *Comparison) {
	subject := t.subject()
	all := slices.DeleteFunc(c.outcomes(), func(o outcome) bool { return o.sizes == 0 })
	rank := func(o outcome) int {
		switch {
		case o.side == subject:
			return 0
		case t.Settings[o.side].Inert:
			return 3
		case o.insignificant():
			return 2
		}
		return 1
	}
	slices.SortStableFunc(all, func(a, b outcome) int { return cmp.Compare(rank(a), rank(b)) })
	if len(all) == 0 {
		return
	}
	first := all[0]
	figures, ranges := textfmt.Clauses(c.headlineTexts(first, "")...), textfmt.Clauses(c.rangeTexts(first)...)
	if a := t.advice(); a != nil {
		loss := c.lossText(first, c.tableOf(first.headline))
		if a.Setting == 0 { // the tuner file's rules are listed with their own ranges
			ranges = ""
			if first.loss != nil && !a.uses(first.side, first.loss) {
				loss += ", which the tuner file avoids"
			}
		}
		out.Speed = textfmt.Clauses(figures, loss, ranges)
		return
	}
	var losers []string
	for _, o := range all[1:] {
		if o.loss != nil && !t.Settings[o.side].Inert {
			losers = append(losers, t.label(o.side)+" ("+c.lossText(o, "")+")")
		}
	}
	out.Speed = textfmt.Clauses(figures, c.summaryText(first), ranges)
	if losers != nil {
		out.Speed += "; other settings that are slower at some sizes: " + textfmt.Some(losers)
	}
}

// uses reports whether the tuner file may choose a setting for a row's operation and size.
func (a *Advice) uses(setting int, r *Row) bool {
	return slices.ContainsFunc(a.won, func(b *Band) bool {
		return b.beatsBaseline(setting) && b.firstRow.Op == r.Op && b.From <= r.Bytes && r.Bytes <= b.To
	})
}
