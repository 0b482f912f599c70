package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/stats"
)

// entryIn returns what a job that follows the advice runs in a band. a may be nil.
func (a *Advice) entryIn(b *Band) *Entry {
	switch {
	case a == nil || a.Outcome == Refuted:
		return b.entry(0)
	case a.Setting == 0 && slices.Contains(a.won, b):
		return b.entry(b.Winner)
	}
	return b.entry(a.Setting)
}

// costText returns the line "cost": that of the advice, and a setting that is as fast with less. If there is neither,
// it describes the settings that differ most. a may be nil.
func (t *Tuning) costText(a *Advice) string {
	if a == nil || a.Outcome == Refuted {
		return cmp.Or(t.leanerText(nil, t.Settings[0].Cost), (&Comparison{Sides: t.sides()}).costText())
	}
	change := a.Cost.against(a.baselineCost)
	t.compareChannels(&change, a.entryIn, baselineEntry)
	text := change.text("the advice")
	if change.channels > 0 {
		text += costOfChannels
	}
	return textfmt.Clauses(text, t.leanerText(a, a.Cost))
}

// addedChannelsText is the part of the cost that JSON also lists as a warning, or "". a may be nil.
func (t *Tuning) addedChannelsText(a *Advice) string {
	var change costChange
	t.compareChannels(&change, a.entryIn, baselineEntry)
	if change.channels <= 0 {
		return ""
	}
	return change.text("the advice") + costOfChannels
}

const costOfChannels = ": each channel takes a multiprocessor from the job, so compare the job's step time"

func baselineEntry(b *Band) *Entry { return b.entry(0) }

// compareChannels sets the channels of a change to those of the band that adds the most, or else saves the most.
func (t *Tuning) compareChannels(change *costChange, mine, other func(*Band) *Entry) {
	change.channels = 0
	for i := range t.Bands {
		b := &t.Bands[i]
		own, theirs := mine(b).Channels, other(b).Channels
		addsMore := own-theirs > max(0, change.channels)
		savesMore := change.channels <= 0 && own-theirs < change.channels
		if min(own, theirs) > 0 && (addsMore || savesMore) {
			change.setChannels(own, theirs)
			change.channelsText += " at " + t.bandName(b)
		}
	}
}

// leanerText names the safe setting that saves the most against the advice and its cost, at the same speed, or returns "".
func (t *Tuning) leanerText(a *Advice, cost *SettingCost) (text string) {
	var most costChange
	for i, s := range t.Settings {
		isOther := i != 0 && (a == nil || i != a.Setting)
		isSafe := !t.breaksJobs(i) && s.caution == t.Settings[0].caution && !s.failed && !t.stalls(i)
		if !isOther || !isSafe || t.Workload.forbidsLines() || !t.isAsFast(i, a) {
			continue
		}
		change := s.Cost.against(cost)
		t.compareChannels(&change, func(b *Band) *Entry { return b.entry(i) }, a.entryIn)
		if change.isLess() && change.outweighs(most) {
			most = change
			own := slices.DeleteFunc(slices.Clone(s.Lines), func(l string) bool { return slices.Contains(t.Settings[0].Lines, l) })
			subject := fmt.Sprintf("%s is as fast at every measured size, within %s, and", t.label(i), textfmt.Percent(t.Margin))
			text = textfmt.Clauses(change.text(subject)+": "+textfmt.Printable(strings.Join(own, " && ")), t.unmeasuredRisk())
		}
	}
	return text
}

// isAsFast reports whether a setting's confidence intervals rule out a loss beyond the margin against the advice.
// "Not significantly slower" would not show that.
func (t *Tuning) isAsFast(setting int, a *Advice) bool {
	return len(t.Bands) > 0 && sliceutil.All(sliceutil.Pointers(t.Bands), func(b *Band) bool {
		between, ok := stats.RatioInterval(b.entry(setting).scores, a.entryIn(b).scores)
		return ok && between[0] >= 1-t.Margin
	})
}

// sides returns the name and the cost of each setting.
func (t *Tuning) sides() []SideInfo {
	return sliceutil.Map(t.Settings, func(s Tried) SideInfo { return SideInfo{Label: s.Name, Cost: s.Cost} })
}

// costTables lists the cost of each setting, and of the tuner file once it is measured.
func (t *Tuning) costTables() []Section {
	sides := t.sides()
	if a := t.Advice; a != nil && a.Setting == 0 && a.Cost != nil {
		sides = append(sides, SideInfo{Label: "tuner file", Cost: a.Cost})
	}
	return costTables(sides)
}
