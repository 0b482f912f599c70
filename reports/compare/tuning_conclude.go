package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/textfmt"
)

// Conclude returns the largest change and the best setting of a sweep, and how to set it.
func (t *Tuning) Conclude() conclusion.Conclusion {
	c := conclusion.Conclusion{Verdict: record.Pass}
	var out, inert, failed, findings []string
	for i := range t.Settings {
		if t.Settings[i].Out != "" {
			out = append(out, t.label(i))
		}
		switch s := &t.Settings[i]; {
		case s.failed:
			failed = append(failed, t.label(i))
		case i > 0 && s.Inert && s.Launches > 0:
			inert = append(inert, t.label(i))
		}
	}
	if len(failed) > 0 {
		findings = append(findings, "some or all cases failed with "+textfmt.List(failed, 3))
	}
	if len(inert) > 0 {
		findings = append(findings, "no effect of "+textfmt.List(inert, 3))
	}
	c.Behind = strings.Join(findings, "; ")
	switch {
	case t.AllFailed():
		c.Verdict, c.Speed, c.Next = record.Unknown, nothingToCompare, "correct what the report lists after \"no result\", and sweep again"
	case t.Tests == 0:
		c.Verdict, c.Speed = record.Unknown, t.untestedText()
	default:
		t.concludeTested(&c)
	}
	if t.Advice != nil {
		t.concludeAdvice(&c)
	}
	if len(out) > 0 {
		c.Verdict, c.Data = record.Fail, "FAILED with "+textfmt.List(out, 3)+": disqualified, regardless of speed"
	}
	if t.Incomplete != "" {
		c.MarkIncomplete(t.Incomplete)
	}
	return c
}

const nothingToCompare = "no result: every setting but the baseline failed"

// AllFailed reports whether each setting but the baseline has only errors.
func (t *Tuning) AllFailed() bool {
	ran := func(s Tried) bool { return !s.failed || s.Launches > 0 || s.Out != "" }
	return len(t.Settings) > 1 && !slices.ContainsFunc(t.Settings[1:], ran)
}

// largest returns the entry with the largest change among those that match, and its band, or nil. Settings without
// an effect are left out, because their changes are noise.
func (t *Tuning) largest(match func(*Entry) bool) (most *Entry, in *Band) {
	for i := range t.Bands {
		for j := range t.Bands[i].Entries {
			e := &t.Bands[i].Entries[j]
			if e.Setting == 0 || e.Change == nil || t.Settings[e.Setting].Inert || !match(e) {
				continue
			}
			if most == nil || magnitude(*e.Change) > magnitude(*most.Change) {
				most, in = e, &t.Bands[i]
			}
		}
	}
	return most, in
}

// bandName names a band in a sentence. It includes the table's title only if there are several.
func (t *Tuning) bandName(b *Band) string {
	if t.Bands[0].Head != t.Bands[len(t.Bands)-1].Head {
		return b.where()
	}
	return b.sizes()
}

// untestedText describes a sweep that has too few launches for any test.
func (t *Tuning) untestedText() string {
	need := fmt.Sprintf("each setting needs %d launches", stats.MinSamplesForInterval)
	e, b := t.largest(func(*Entry) bool { return true })
	if e == nil {
		return "no result yet: " + need
	}
	text := fmt.Sprintf("%s is %s, %s (%s)", t.label(e.Setting), ratioText(*e.Change),
		measuredText(min(e.Launches, b.Entries[0].Launches)), t.bandName(b))
	return fmt.Sprintf("%s; best so far: %s; %s for a verdict", text, t.label(t.fastestOnAverage()), need)
}

// fastestOnAverage returns the setting with the highest geometric mean over all bands, whatever its significance.
func (t *Tuning) fastestOnAverage() (best int) {
	sums, counts := make([]float64, len(t.Settings)), make([]int, len(t.Settings))
	for i := range t.Bands {
		for _, e := range t.Bands[i].Entries {
			if e.Change != nil {
				sums[e.Setting] += math.Log1p(*e.Change)
				counts[e.Setting]++
			}
		}
	}
	for i, s := range t.Settings {
		if counts[i] == len(t.Bands) && !s.Inert && sums[i] > sums[best] {
			best = i
		}
	}
	return best
}

// concludeTested fills in the speed, the note and the next step of a sweep that has tests.
func (t *Tuning) concludeTested(c *conclusion.Conclusion) {
	best := t.bestSetting()
	lead, where := t.largest(func(e *Entry) bool { return e.Verdict == Faster || e.Verdict == Slower })
	gain, gainAt := t.largest(func(e *Entry) bool { return e.Verdict == Faster && (best == 0 || e.Setting == best) })
	loss, lossAt := t.largest(func(e *Entry) bool { return e.Verdict == Slower && e.Setting == best })
	var parts []string
	if lead != nil && lead != loss && (lead != gain || best == 0) {
		parts = append(parts, fmt.Sprintf("%s is %s at %s", t.label(lead.Setting), ratioText(*lead.Change), t.bandName(where)))
	}
	noise := t.Margin
	for i := range t.Bands {
		if n := t.Bands[i].Noise; n != nil {
			noise = max(noise, *n)
		}
	}
	c.Note = fmt.Sprintf("differences below %s cannot be told from noise", textfmt.Percent(noise))
	hidden := t.inconclusiveText()
	switch {
	case best != 0:
		won := 0
		for i := range t.Bands {
			if t.Bands[i].beatsBaseline(best) {
				won++
			}
		}
		parts = append(parts, fmt.Sprintf("%s is the best single setting: %s at %s%s, faster in %d of %d size ranges",
			t.label(best), ratioText(*gain.Change), t.bandName(gainAt), gainAt.channelsText(best), won, len(t.Bands)))
		if loss != nil {
			parts[len(parts)-1] += fmt.Sprintf(", but %s at %s", ratioText(*loss.Change), t.bandName(lossAt))
		}
		c.Note = cmp.Or(hidden, c.Note)
		if caution := t.Settings[best].caution; caution != "" {
			c.Note = caution + "; " + c.Note
		}
		c.Next = textfmt.Printable(strings.Join(t.Settings[best].Lines, "; "))
	case hidden != "":
		parts = append(parts, hidden)
		c.Verdict, c.Note, c.Next = record.Unknown, "", t.noiseAdvice()
	case gain != nil:
		parts = append(parts, "over all sizes, the baseline is the best single setting")
		c.Next = fmt.Sprintf("use %s only for jobs of %s", t.label(gain.Setting), t.bandName(gainAt))
	case t.wanted > 0:
		parts = append(parts, "no setting is significantly faster over a whole size range, but gains and losses in one can cancel")
		c.Verdict, c.Next = record.Unknown, fmt.Sprintf("sweep again with --launches %d, to judge each size", t.wanted)
	default:
		parts = append(parts, "the baseline is the best: no setting is significantly faster")
		c.Next = "keep the current settings"
	}
	c.Speed = strings.Join(parts, "; ")
}

// bestSetting returns the best single setting, which is 0 for the baseline.
func (t *Tuning) bestSetting() int {
	if len(t.One) == 0 {
		return 0
	}
	return t.One[0].Setting
}

// inconclusiveText says in how many bands noise hides large differences, or returns "" if it does in none.
func (t *Tuning) inconclusiveText() string {
	bands, hidden := 0, 0.0
	for i := range t.Bands {
		if b := &t.Bands[i]; b.Inconclusive {
			bands++
			hidden = max(hidden, b.hidden())
		}
	}
	if bands == 0 {
		return ""
	}
	return fmt.Sprintf("inconclusive in %d of %d size ranges: %s", bands, len(t.Bands), hiddenText(hidden))
}

// noiseAdvice returns what to change if noise hides differences.
func (t *Tuning) noiseAdvice() string {
	return fmt.Sprintf("sweep again on idle nodes, with --launches %d and a longer --time", 2*t.Settings[0].Launches)
}
