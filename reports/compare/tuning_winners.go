package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/stats"
)

// judge tests every setting in every band against the baseline, and picks the winners. Holm's correction covers all
// tests of the sweep.
func (t *Tuning) judge() {
	var p []float64
	var at []*Entry
	var floors, least []float64 // least has the smallest p that the sample sizes allow
	fewest := math.MaxInt
	for _, b := range t.testedBands() {
		base := &b.Entries[0]
		floor := t.Margin
		if b.Noise != nil {
			floor = max(floor, *b.Noise)
		}
		for j := range b.Entries {
			e := &b.Entries[j]
			if len(e.scores) == 0 || len(base.scores) == 0 {
				continue
			}
			e.Change = new(stats.Median(e.scores)/stats.Median(base.scores) - 1)
			if e.Setting == 0 {
				continue
			}
			fewest = min(fewest, len(e.scores), len(base.scores))
			between, ok := stats.RatioInterval(e.scores, base.scores)
			if !ok {
				e.Verdict = TooFew
				continue
			}
			e.Between = &[2]float64{between[0] - 1, between[1] - 1}
			_, q := stats.MannWhitney(e.scores, base.scores)
			p, at, floors = append(p, q), append(at, e), append(floors, floor)
			least = append(least, 2*stats.MannWhitneyCDF(len(base.scores), len(e.scores), 0))
		}
	}
	t.Tests = len(p)
	for i, q := range stats.Holm(p) {
		e := at[i]
		e.P = new(q)
		e.Verdict = verdictFor([2]float64{1 + e.Between[0], 1 + e.Between[1]}, q, floors[i])
		e.underpowered = min(q, least[i]*float64(t.Tests)) >= significanceLevel
		if s := &t.Settings[e.Setting]; s.Inert && s.opaque != nil && (e.Verdict == Faster || e.Verdict == Slower) {
			s.Inert = false
			s.Effects = []string{"NCCL read " + textfmt.SanitizeText(strings.Join(s.opaque, ", ")) + "; only the speed shows the effect"}
		}
	}
	t.judgeMeans()
	t.findSideEffects()
	if need := LeastLaunches(max(t.Tests, 1)); t.Tests > 0 && fewest < need {
		t.Warnings = append(t.Warnings,
			fmt.Sprintf("%d tests are too many for %d launches per setting: no difference can be significant; "+
				"use %d launches or fewer settings",
				t.Tests, fewest, need))
	}
	for _, b := range t.testedBands() {
		t.pickWinner(b)
	}
}

// pickWinner sorts a band, baseline first, and finds its winner. A setting without any effect cannot win, because
// its lead is noise. In a tie, fewer channels win, because they take multiprocessors from the job.
func (t *Tuning) pickWinner(b *Band) {
	base := b.Entries[0]
	slices.SortStableFunc(b.Entries, func(x, y Entry) int {
		switch {
		case x.Setting == 0 || y.Setting == 0, x.Change == nil && y.Change == nil:
			return cmp.Compare(x.Setting, y.Setting)
		case x.Change == nil:
			return 1
		case y.Change == nil:
			return -1
		}
		return cmp.Compare(*y.Change, *x.Change)
	})
	best := base
	for _, e := range b.Entries {
		inert := t.Settings[e.Setting].Inert
		if inert && (e.Verdict == Faster || e.Verdict == Slower) {
			t.Warnings = append(t.Warnings, fmt.Sprintf("%s, %s: %s is significantly %s, but the ranks report no effect from it: "+
				"either its effect is not reported, or the noise is larger than the A/A test found",
				b.where(), t.Settings[e.Setting].Name, t.Settings[e.Setting].Name, e.Verdict))
		}
		if best.Setting == 0 && e.gains() && !inert {
			best = e
		}
	}
	fastest := best
	for _, e := range b.Entries {
		qualifies := e.gains() && !t.Settings[e.Setting].Inert && !e.trails(&fastest, t.Margin)
		if qualifies && isFewer(e.Channels, best.Channels) {
			best = e
		}
	}
	b.Winner = best.Setting
	mayWin := func(e Entry) bool { return e.Setting != 0 && e.Verdict != Slower }
	b.Inconclusive = t.Tests > 0 && b.Winner == 0 && slices.ContainsFunc(b.Entries, mayWin) && b.hidden() > maxHidden
	for _, e := range b.Entries {
		if e.Setting != best.Setting && len(e.scores) > 0 && !e.trails(&best, 0) && !e.MeanLoss.isStall() {
			b.Tied = append(b.Tied, e.Setting)
		}
	}
}

// hidden returns the largest change of speed that may have gone unnoticed in the band: its noise, or what the
// interval of a setting without a significant difference contains.
func (b *Band) hidden() (change float64) {
	if b.Noise != nil {
		change = *b.Noise
	}
	for _, e := range b.Entries {
		if e.Verdict == Same {
			change = max(change, reach(*e.Between))
		}
	}
	return change
}

// trails reports whether an entry is significantly slower than another, by more than the margin.
func (e *Entry) trails(other *Entry, margin float64) bool {
	if min(len(e.scores), len(other.scores)) < stats.MinSamplesForInterval {
		return false
	}
	if _, p := stats.MannWhitney(e.scores, other.scores); p >= significanceLevel {
		return false
	}
	between, ok := stats.RatioInterval(e.scores, other.scores)
	return ok && between[1] < 1/(1+margin)
}

// isFewer compares two channel counts, of which 0 is unknown.
func isFewer(channels, than int) bool { return 0 < channels && channels < than }

// rankOverall ranks the baseline and the settings that are significantly faster in some band by their cost if used
// at all sizes. Other settings are not candidates, whatever their medians. Of those that tie with the cheapest in
// every band, the one with the fewest channels comes first. A workload has one such band, its total.
func (t *Tuning) rankOverall() {
	bands := t.rankedBands()
	for i, s := range t.Settings {
		isCandidate := i == 0 || slices.ContainsFunc(bands, func(b Band) bool { return b.beatsBaseline(i) })
		if s.Out != "" || s.Inert || !isCandidate || t.stalls(i) {
			continue
		}
		c := Choice{Setting: i}
		var sum float64
		complete := true
		for j := range bands {
			b := &bands[j]
			mine := b.entry(i).speed()
			best := max(mine, b.entry(b.Winner).speed())
			if complete = mine > 0; !complete {
				break
			}
			cost := max(0, 1-mine/best)
			sum += math.Log(mine / best)
			if cost >= c.Worst {
				c.Worst, c.Where = cost, b.where()
			}
		}
		if complete && len(bands) > 0 {
			c.Mean = max(0, -math.Expm1(sum/float64(len(bands))))
			t.One = append(t.One, c)
		}
	}
	slices.SortStableFunc(t.One, func(a, b Choice) int { return cmp.Compare(a.Mean, b.Mean) })
	if len(t.One) == 0 || t.One[0].Setting == 0 {
		return
	}
	cheapest := t.One[0].Setting
	for i, c := range t.One {
		trails := func(b Band) bool { return b.entry(c.Setting).trails(b.entry(cheapest), t.Margin) }
		leaner := isFewer(t.totalChannels(c.Setting), t.totalChannels(t.One[0].Setting))
		if c.Setting != 0 && leaner && !slices.ContainsFunc(bands, trails) {
			copy(t.One[1:], t.One[:i])
			t.One[0] = c
		}
	}
}

func (t *Tuning) totalChannels(setting int) (sum int) {
	for i := range t.Bands {
		sum += t.Bands[i].entry(setting).Channels
	}
	return sum
}

// beatsBaseline reports whether a setting is significantly faster than the baseline in this band.
func (b *Band) beatsBaseline(setting int) bool {
	return b.entry(setting).gains()
}

// gains reports whether the entry is significantly faster, and does not stall.
func (e *Entry) gains() bool { return e.Verdict == Faster && !e.MeanLoss.isStall() }

// speed returns the speed relative to the baseline's, or 0 without a result.
func (e *Entry) speed() float64 {
	if e.Change == nil {
		return 0
	}
	return 1 + *e.Change
}
