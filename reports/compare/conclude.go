package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// Conclude summarizes how each variant compares with the baseline.
func (c *Comparison) Conclude() conclusion.Conclusion {
	out := conclusion.Conclusion{Verdict: record.Pass}
	wrong := ""
	for i := range c.Rows {
		for side := range c.Rows[i].Cells {
			if x := &c.Rows[i].Cells[side]; wrong == "" && (x.Verdict == Wrong || x.Verdict == Beyond) {
				wrong = fmt.Sprintf("FAILED in %s: %s of %s: %s", textfmt.SanitizeCell(c.Sides[side].Label),
					textfmt.SanitizeCell(c.Rows[i].Op), c.Rows[i].size(), textfmt.SanitizeText(x.Why))
			}
		}
	}
	if wrong != "" {
		out.Verdict, out.Data = record.Fail, wrong
	}
	var all []outcome
	for side := 1; side < len(c.Sides); side++ {
		all = append(all, c.outcome(side))
	}
	slices.SortStableFunc(all, func(a, b outcome) int { return cmp.Compare(b.size, a.size) })
	out.Speed = c.speedText(all)
	var notes []string
	few, noisy := slices.ContainsFunc(all, func(o outcome) bool { return o.few }), false
	for _, o := range all {
		noisy = noisy || o.inconclusive()
		if o.hidden != "" && !o.inconclusive() && len(notes) < maxSentences {
			notes = append(notes, fmt.Sprintf("%s is %s", c.label(o.side), o.hidden))
		}
	}
	switch {
	case few:
		out.Next = c.repeatAdvice()
	case noisy || notes != nil:
		out.Next = c.noiseAdvice()
	}
	out.Behind = c.failuresText()
	c.addUnjudged(&out)
	notes = append(notes, c.describeCarriers(&out)...)
	lost := slices.ContainsFunc(c.gaps, func(g gap) bool { return g.lost != nil || g.aborted != nil })
	if wrong == "" && (few || noisy || lost || out.Behind != "") {
		out.Verdict = record.Unknown
	}
	if c.sequential {
		notes = append(notes, "measured at different times: a change in the machine would look the same")
	}
	out.Note = strings.Join(notes, "; ")
	return out
}

// failuresText names the sides that have cases without a result or ended early, each with its first error.
func (c *Comparison) failuresText() string {
	var parts []string
	for side := range c.Sides {
		if failed := c.failedCells(side); len(failed) > 0 {
			parts = append(parts, fmt.Sprintf("%s failed to run in %d of %s: %s", c.label(side), len(failed),
				textfmt.Count(len(c.Rows), "case"), textfmt.Sanitize(failed[0].Why, 200)))
		} else if end := c.gap(side).end; end != "" {
			parts = append(parts, c.label(side)+" "+end)
		}
	}
	return textfmt.Some(parts)
}

func (c *Comparison) failedCells(side int) (failed []*Cell) {
	for i := range c.Rows {
		if x := &c.Rows[i].Cells[side]; x.Verdict == Failed {
			failed = append(failed, x)
		}
	}
	return failed
}

func (c *Comparison) label(side int) string { return textfmt.SanitizeCell(c.Sides[side].Label) }

// Up to maxSentences variants get a sentence each. Of more, the first does, and up to maxListed others are listed.
const (
	maxSentences = 2
	maxListed    = 8
)

// speedText describes the variants, which are sorted by their mean change, and names the best side.
func (c *Comparison) speedText(all []outcome) string {
	var parts, listed []string
	for i, o := range all {
		switch {
		case i == 0 || len(all) <= maxSentences:
			parts = append(parts, o.sentence)
		case i <= maxListed:
			listed = append(listed, c.label(o.side)+" "+o.brief)
		case i == maxListed+1:
			listed = append(listed, fmt.Sprintf("%d more with smaller changes", len(all)-i))
		}
	}
	common, over := c.commonRows(all)
	if best, ok := c.best(all, common); ok && (len(all) > 1 || all[0].mixed) {
		text := "best over " + over + ": " + c.label(best)
		if slices.ContainsFunc(all, func(o outcome) bool { return o.few }) {
			text += " (too few launches to confirm)"
		}
		parts = slices.Insert(parts, 1, text)
	}
	if listed != nil {
		parts = append(parts, "the others on average: "+strings.Join(listed, ", "))
	}
	return strings.Join(parts, "; ")
}

// contenders returns the variants that can be the best: those that are faster somewhere, and have no invalid result.
func (c *Comparison) contenders(all []outcome) (sides []int) {
	for _, o := range all {
		if o.faster && !c.disqualified(o.side) {
			sides = append(sides, o.side)
		}
	}
	return sides
}

// commonRows returns the rows in which every contender has a change, and their name in a sentence.
func (c *Comparison) commonRows(all []outcome) (rows []*Row, name string) {
	sides := c.contenders(all)
	name = "all sizes"
	for i := range c.Rows {
		r := &c.Rows[i]
		has := func(side int) bool { return r.Cells[side].Change != nil }
		switch {
		case !slices.ContainsFunc(sides, func(side int) bool { return !has(side) }):
			rows = append(rows, r)
		case slices.ContainsFunc(sides, has):
			name = "the sizes common to all"
		}
	}
	return rows, name
}

// best returns the baseline or the contender with the highest mean speed over rows. ok is false if no side stands out.
func (c *Comparison) best(all []outcome, rows []*Row) (side int, ok bool) {
	if len(rows) == 0 {
		return 0, false
	}
	most := math.Inf(-1)
	baselineValid := !c.disqualified(0)
	if baselineValid {
		most = 0
	}
	for _, contender := range c.contenders(all) {
		sum := 0.0
		for _, r := range rows {
			sum += math.Log1p(*r.Cells[contender].Change)
		}
		if sum > most {
			side, most = contender, sum
		}
	}
	if side > 0 {
		return side, true
	}
	return 0, baselineValid && !slices.ContainsFunc(all, outcome.inconclusive) &&
		slices.ContainsFunc(all, func(o outcome) bool { return o.size > 0 })
}

// disqualified reports whether a side has a wrong, impossible or failed result, or has lost some.
func (c *Comparison) disqualified(side int) bool {
	return c.gap(side).lost != nil || slices.ContainsFunc(c.Rows, func(r Row) bool {
		v := r.Cells[side].Verdict
		return v == Wrong || v == Beyond || v == Failed
	})
}

// noiseAdvice returns what to change if noise hides differences.
func (c *Comparison) noiseAdvice() string {
	most := 0
	for _, s := range c.Sides {
		most = max(most, s.Launches)
	}
	if len(c.importTimings) > 0 {
		return fmt.Sprintf("measure again on idle nodes, %d times each, with more iterations (-n)", 2*most)
	}
	return fmt.Sprintf("measure again on idle nodes, with --launches %d and a longer --time", 2*most)
}

// repeatAdvice returns how to get enough launches. Results do not record their command line, so it is prose.
func (c *Comparison) repeatAdvice() string {
	if len(c.importTimings) > 0 { // imported results
		return fmt.Sprintf("collect %d logs of each setting, each from its own launch", LeastLaunches(len(c.Rows)))
	}
	return fmt.Sprintf("measure each setting again, with busbw run --launches %d", LeastLaunches(len(c.Rows)))
}

// rowName names a row in a sentence. It uses the full table title only if the short name is ambiguous.
func (c *Comparison) rowName(r *Row) string {
	for i := range c.Rows {
		if o := &c.Rows[i]; o != r && o.Op == r.Op && o.Scope == r.Scope && o.Bytes == r.Bytes {
			return r.title() + ", " + r.size()
		}
	}
	name := textfmt.SanitizeCell(r.Op) + " of " + r.size()
	if r.Scope != "" {
		name += ", scope " + textfmt.SanitizeCell(r.Scope)
	}
	return name
}

// An outcome is how a variant compares with the baseline over all rows.
type outcome struct {
	side     int
	sentence string
	brief    string  // its mean change, to follow its name in a list
	size     float64 // its mean change as a factor of at least 1; 0 if all its changes may be noise
	faster   bool    // at some size, as far as is known
	mixed    bool    // it is also slower at some size
	few      bool    // it has too few launches for a test
	hidden   string  // where noise hides large differences, or ""
}

// inconclusive reports whether noise hides large differences, and no other was found.
func (o outcome) inconclusive() bool { return o.hidden != "" && o.size == 0 }

// magnitude makes changes of speed comparable: twice as fast is as large as half as fast.
func magnitude(change float64) float64 { return math.Abs(math.Log1p(change)) }

// largestChange returns the row with a variant's largest change, or nil. Significant changes come first, and those
// that were tested in vain last.
func (c *Comparison) largestChange(side int) (at *Row) {
	weight := map[string]int{Faster: 1, Slower: 1, Same: -1}
	for i := range c.Rows {
		x := &c.Rows[i].Cells[side]
		if x.Change == nil {
			continue
		}
		if at != nil {
			y := &at.Cells[side]
			if cmp.Or(cmp.Compare(weight[x.Verdict], weight[y.Verdict]), cmp.Compare(magnitude(*x.Change), magnitude(*y.Change))) < 0 {
				continue
			}
		}
		at = &c.Rows[i]
	}
	return at
}

// outcome compares a variant with the baseline.
func (c *Comparison) outcome(side int) outcome {
	o := outcome{side: side}
	a, b := c.label(0), c.label(side)
	at := c.largestChange(side)
	switch {
	case at != nil:
	case c.failedCells(side) != nil:
		return outcome{side: side, sentence: b + " failed to run", brief: "(failed to run)"}
	case c.failedCells(0) != nil:
		return outcome{side: side, sentence: fmt.Sprintf("%s cannot be judged, because %s failed to run", b, a), brief: "(unknown)"}
	default:
		o.sentence, o.brief = fmt.Sprintf("%s has nothing to compare with %s", b, a), "(nothing to compare)"
		return o
	}
	all, faster, slower, noisy := map[int64]bool{}, map[int64]bool{}, map[int64]bool{}, map[int64]bool{} // sizes
	rows, logSum, hidden := 0, 0.0, 0.0
	for i := range c.Rows {
		x, size := &c.Rows[i].Cells[side], c.Rows[i].Bytes
		if x.Change == nil {
			continue
		}
		all[size] = true
		logSum += math.Log1p(*x.Change)
		rows++
		o.few = o.few || x.lacksLaunches()
		untested := x.lacksLaunches() || x.Verdict == Guessed
		switch {
		case x.Verdict == Faster, untested && *x.Change > c.Margin:
			faster[size] = true
		case x.Verdict == Slower, untested && *x.Change < -c.Margin:
			slower[size] = true
		case x.Inconclusive && !untested:
			noisy[size], hidden = true, max(hidden, reach(*x.Between))
		}
	}
	mean := math.Exp(logSum/float64(rows)) - 1
	o.faster, o.mixed = len(faster) > 0, len(faster) > 0 && len(slower) > 0
	sizes := textfmt.Count(len(all), "size")
	if len(noisy) > 0 {
		o.hidden = fmt.Sprintf("unknown at %d of %s: %s", len(noisy), sizes, hiddenText(hidden))
	}
	cell := &at.Cells[side]
	o.size, o.brief = math.Exp(magnitude(mean)), changeText(mean)
	describe := func(how, largest string) string {
		lead := fmt.Sprintf("%s against %s: %s", b, a, ratioText(mean))
		if rows == 1 {
			return fmt.Sprintf("%s, %s (%s)", lead, how, c.rowName(at))
		}
		return fmt.Sprintf("%s on average over %d cases, %s; %s: %s in %s", lead, rows, how, largest, ratioText(*cell.Change), c.rowName(at))
	}
	switch {
	case cell.lacksLaunches():
		o.few, o.sentence = true, describe(measuredText(min(at.Cells[0].Launches, cell.Launches)), "largest change")
	case cell.Verdict == Guessed:
		o.sentence = describe("predicted", "largest change")
	case cell.Verdict == Same && o.hidden != "":
		o.sentence, o.brief, o.size = fmt.Sprintf("the difference between %s and %s is %s", b, a, o.hidden), "(unknown)", 0
	case cell.Verdict == Same:
		o.sentence = fmt.Sprintf("no significant difference between %s and %s (%s on average over %s)", b, a, o.brief, sizes)
		o.brief, o.size = "(not significant)", 0
	default:
		o.sentence = describe(fmt.Sprintf("faster at %d and slower at %d of %s", len(faster), len(slower), sizes), "largest significant change")
	}
	return o
}

// ratioText describes a relative change of speed: "6 times as fast", "15.0 % slower".
func ratioText(change float64) string {
	times := func(ratio float64) string {
		if ratio >= 10 {
			return fmt.Sprintf("%.0f times", ratio)
		}
		return strings.TrimSuffix(fmt.Sprintf("%.1f", ratio), ".0") + " times"
	}
	switch {
	case change >= 1:
		return times(1+change) + " as fast"
	case change <= -0.5:
		return times(1/(1+change)) + " as slow"
	case change >= 0.0005:
		return fmt.Sprintf("%.1f %% faster", 100*change)
	case change <= -0.0005:
		return fmt.Sprintf("%.1f %% slower", -100*change)
	}
	return "equally fast"
}

// measuredText describes a number of launches that is too small for a verdict.
func measuredText(launches int) string {
	switch launches {
	case 1:
		return "measured once"
	case 2:
		return "measured twice"
	}
	return fmt.Sprintf("measured only %d times", launches)
}

// hiddenText describes the largest change that noise may hide.
func hiddenText(change float64) string {
	return "noise hides differences of up to " + textfmt.Percent(change)
}
