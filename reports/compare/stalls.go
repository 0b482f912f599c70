package compare

import (
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// Launches are shown and ranked by their medians, but a job pays for every iteration. So the launches' means take the
// same tests. Those compare ranks, which one outlier in one launch cannot make significant.

// MeanLoss is a significant loss in the launches' means that exceeds the margin, and the loss in their medians.
type MeanLoss struct {
	Change float64 `json:"change"` // of speed; -0.5 takes twice as long
	P      float64 `json:"p"`
	// Stalls is true if the medians do not show it: their loss is within the margin, or less than half as large.
	Stalls bool `json:"stalls"`
}

// stallsVerdict replaces the verdict of the medians in tables.
const stallsVerdict = "stalls"

// newMeanLoss takes the changes of speed by means and by medians. It returns nil if the means add nothing.
func newMeanLoss(mean, median, p, margin float64) *MeanLoss {
	const rounding = 1e-9
	if mean > median-rounding {
		return nil
	}
	return &MeanLoss{Change: mean, P: p, Stalls: extraTime(median) <= max(margin, extraTime(mean)/2)}
}

func (l *MeanLoss) isStall() bool { return l != nil && l.Stalls }

// text follows the name of a setting.
func (l *MeanLoss) text() string {
	text := "takes " + textfmt.Percent(extraTime(l.Change)) + " longer on average"
	if l.Stalls {
		text = "stalls in some iterations, and so " + text
	}
	return text
}

// stallText adds the size, and the change of speed by medians.
func (l *MeanLoss) stallText(where string, median float64) string {
	return fmt.Sprintf("%s at %s (median: %s)", l.text(), where, ratioText(median))
}

// newMeansCell is newCell for the launches' means. Quantiles and a log's median do not give a mean.
func newMeansCell(rs []Sample, byBusbw bool) *Cell {
	rs = sliceutil.Filter(rs, func(r Sample) bool {
		isOnlyMedian := r.Stated != nil && len(r.Seconds) <= 1 && r.Stated.Time == record.StatedMedian
		return r.Thinned == 0 && !isOnlyMedian
	})
	for i := range rs {
		rs[i].byMean = true
	}
	return new(newCell(rs, byBusbw, CompareOptions{}))
}

// byMeans returns the row with the cells of the launches' means.
func byMeans(r Row) Row {
	r.Cells = sliceutil.Map(r.Cells, func(c Cell) Cell {
		if c.means == nil || c.invalid() {
			return Cell{}
		}
		return *c.means
	})
	return r
}

// judgeMeans sets the MeanLoss of a variant's cells, once their medians are judged.
func (c *Comparison) judgeMeans(side int) {
	means := &Comparison{Sides: c.Sides, Margin: c.Margin, Rows: sliceutil.Map(c.Rows, byMeans)}
	means.judge(side)
	for i := range c.Rows {
		if x, mean := &c.Rows[i].Cells[side], &means.Rows[i].Cells[side]; mean.Verdict == Slower {
			x.MeanLoss = newMeanLoss(*mean.Change, *x.Change, *mean.P, c.Margin)
			if x.MeanLoss.isStall() {
				x.Why = textfmt.Clauses(x.MeanLoss.text(), x.Why)
			}
		}
	}
}

// stallsText describes the worst stalls of each variant, or returns "".
func (c *Comparison) stallsText() string {
	var texts []string
	for side := 1; side < len(c.Sides); side++ {
		text, worst := "", 0.0
		for i := range c.Rows {
			r := &c.Rows[i]
			if x := &r.Cells[side]; x.MeanLoss.isStall() && x.MeanLoss.Change < worst {
				text, worst = x.MeanLoss.stallText(r.size()+c.inTable(r), *x.Change), x.MeanLoss.Change
			}
		}
		if text != "" {
			texts = append(texts, c.label(side)+" "+text)
		}
	}
	return textfmt.Some(texts)
}

// testMeans is testOnce for the launches' means.
func testMeans(rows []Row, side int, margin float64) *Entry {
	rows = sliceutil.Map(rows, byMeans)
	if slices.ContainsFunc(rows, func(r Row) bool { return r.Cells[0].invalid() }) {
		return nil
	}
	return testOnce(rows, side, margin)
}

// judgeMeans sets the MeanLoss of the entries whose medians were tested. Holm's correction covers all of them.
func (t *Tuning) judgeMeans() {
	var medians, means []*Entry
	for i := range t.Bands {
		b := &t.Bands[i]
		for _, e := range sliceutil.Pointers(b.Entries) {
			if e.P == nil {
				continue
			}
			if mean := testMeans(b.rows, e.Setting, t.Margin); mean != nil {
				medians, means = append(medians, e), append(means, mean)
			}
		}
	}
	for i, p := range stats.Holm(sliceutil.Map(means, func(e *Entry) float64 { return *e.P })) {
		if e := medians[i]; p < significanceLevel && means[i].Verdict == Slower {
			e.MeanLoss = newMeanLoss(*means[i].Change, *e.Change, p, t.Margin)
		}
	}
}

// stallOf describes the worst stalls of a setting, to follow its name, or returns "".
func (t *Tuning) stallOf(setting int) (text string) {
	worst := 0.0
	for i := range t.Bands {
		b := &t.Bands[i]
		for _, e := range b.Entries {
			if e.Setting == setting && e.MeanLoss.isStall() && e.MeanLoss.Change < worst {
				text, worst = e.MeanLoss.stallText(t.bandName(b), *e.Change), e.MeanLoss.Change
			}
		}
	}
	return text
}

func (t *Tuning) stalls(setting int) bool { return t.stallOf(setting) != "" }

// stallsText describes the worst stalls of each setting, or returns "".
func (t *Tuning) stallsText() string {
	var texts []string
	for i := range t.Settings {
		if text := t.stallOf(i); text != "" {
			texts = append(texts, t.label(i)+" "+text)
		}
	}
	return textfmt.Some(texts)
}

// losesOnAverage reports whether the means of the second side are significantly slower over some rows together.
func losesOnAverage(rows []Row, margin float64) bool {
	mean := testMeans(rows, 1, margin)
	return mean != nil && mean.Verdict == Slower
}

// reducedGain returns the second side's change by means if its whole interval is below half of the gain by medians, or nil.
func reducedGain(rows []Row, gain *Entry, margin float64) *Entry {
	if mean := testMeans(rows, 1, margin); mean != nil && mean.Between[1] < *gain.Change/2 {
		return mean
	}
	return nil
}
