package compare

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
)

// judgedEntry returns an entry of six equal launches.
func judgedEntry(verdict string, change float64) Entry {
	return Entry{Verdict: verdict, Change: &change, Between: &[2]float64{change, change}, Launches: 6, scores: steadily(6, 1+change)}
}

func gainOn(channels int, change float64) Entry {
	e := judgedEntry(Faster, change)
	e.Channels = channels
	return e
}

// bandWith returns a band of a steady baseline and some variants.
func bandWith(variants ...Entry) Band {
	b := Band{Entries: append([]Entry{judgedEntry("", 0)}, variants...)}
	for i := range b.Entries {
		b.Entries[i].Setting = i
	}
	return b
}

// sweepOfBands gives the bands the sizes 101 B, 102 B and so on, and their settings the names 10, 11 and so on.
func sweepOfBands(bands ...Band) *Tuning {
	t := &Tuning{Margin: 0.02, Tests: 1, Bands: bands}
	for i := range bands {
		bands[i].From, bands[i].To = int64(101+i), int64(101+i)
	}
	for i := range bands[0].Entries {
		t.Settings = append(t.Settings, Tried{Name: fmt.Sprint(10 + i), Launches: 6})
	}
	return t
}

func TestAGainMustExceedMarginAndNoise(t *testing.T) {
	for name, c := range map[string]struct {
		margin, noise float64
		want          string
	}{"beyond both": {0.149, 0.149, "faster slower 2"}, "the margin": {0.151, 0.01, "~ ~ 0"}, "the noise": {0.01, 0.151, "~ ~ 0"}} {
		got := sweepOfBands(bandWith(Entry{}, Entry{scores: scatteredGain()}, Entry{scores: steadily(5, 20)}),
			bandWith(Entry{scores: withoutTies(6, 10)}), bandWith(Entry{scores: scatteredGain()}))
		for i, base := range [][]float64{withoutTies(6, 10), scatteredGain(), nil} {
			got.Bands[i].Entries[0].scores, got.Bands[i].Noise = base, &c.noise
		}
		got.Margin = c.margin
		got.judge()
		gain, few, alone := got.Bands[0].entry(2), got.Bands[0].entry(3), got.Bands[2].entry(1)
		expectListed(t, name, c.want, gain.Verdict, got.Bands[1].entry(1).Verdict, got.Bands[0].Winner)
		expectListed(t, "the gain, in one of two tests", "0.35 0.15..0.6 0.0043 2", gain.Change, gain.Between, gain.P, got.Tests)
		expectListed(t, "five launches, and no baseline", "1 n<6 - -", few.Change, few.Verdict, alone.Change, alone.Verdict)
	}
}

func TestSpeedShowsTheEffectOfAnOpaqueVariable(t *testing.T) {
	opaque := []string{"NCCL_BUFFSIZE"}
	for name, c := range map[string]struct {
		setting Tried
		change  float64
		want    string // inert, effects, winner, warnings
	}{
		"faster":             {Tried{Inert: true, opaque: opaque}, 0.5, "false 1 1 0"},
		"slower":             {Tried{Inert: true, opaque: opaque}, -0.5, "false 1 0 0"},
		"equal":              {Tried{Inert: true, opaque: opaque}, 0, "true 0 0 0"},
		"known effects stay": {Tried{opaque: opaque, Effects: []string{"a", "b"}}, 0.5, "false 2 1 0"},
		"faster without any": {Tried{Inert: true}, 0.5, "true 0 0 1"},
		"slower without any": {Tried{Inert: true}, -0.5, "true 0 0 1"},
	} {
		got := sweepOfBands(bandWith(judgedEntry("", c.change)))
		got.Settings[1] = c.setting
		got.judge()
		expectListed(t, name, c.want, got.Settings[1].Inert, len(got.Settings[1].Effects), got.Bands[0].Winner, len(got.Warnings))
	}
}

func TestKnownWinnersOfABand(t *testing.T) {
	unproven, once := gainOn(2, 0.6), Entry{Change: new(0.1), scores: []float64{1.1}}
	unproven.Verdict = Same
	for name, c := range map[string]struct {
		variants []Entry
		inert    int
		want     string // the order, the winner and its ties
	}{
		"the fastest":               {[]Entry{{}, gainOn(8, 0.2), {}, gainOn(8, 0.5), judgedEntry(Slower, -0.5), {}}, 0, "[0 4 2 5 1 3 6] 4 []"},
		"fewer channels within 2 %": {[]Entry{gainOn(8, 0.528), gainOn(1, 0.5)}, 0, "[0 1 2] 2 [1]"},
		"fewer channels beyond 2 %": {[]Entry{gainOn(8, 0.532), gainOn(1, 0.5)}, 0, "[0 1 2] 1 []"},
		"2 % of the fastest":        {[]Entry{gainOn(8, 0.54), gainOn(4, 0.52), gainOn(2, 0.5)}, 0, "[0 1 2 3] 2 [1]"},
		"the fewest channels":       {[]Entry{gainOn(8, 0.52), gainOn(2, 0.51), gainOn(4, 0.5)}, 0, "[0 1 2 3] 2 [1]"},
		"equal or unknown channels": {[]Entry{gainOn(8, 0.51), gainOn(8, 0.5), gainOn(0, 0.5)}, 0, "[0 1 2 3] 1 []"},
		"not without an effect":     {[]Entry{gainOn(8, 0.5), gainOn(2, 0.6)}, 2, "[0 2 1] 1 [2]"},
		"not without significance":  {[]Entry{gainOn(8, 0.5), unproven}, 0, "[0 2 1] 1 [2]"},
		"one launch cannot trail":   {[]Entry{gainOn(8, 0.5), once}, 0, "[0 1 2] 1 [2]"},
		"the baseline":              {[]Entry{judgedEntry(Slower, -0.1), judgedEntry(Same, 0)}, 0, "[0 2 1] 0 [2]"},
	} {
		got := sweepOfBands(bandWith(c.variants...))
		got.Settings[c.inert].Inert = c.inert > 0
		b := &got.Bands[0]
		got.pickWinner(b)
		var order []int
		for _, e := range b.Entries {
			order = append(order, e.Setting)
		}
		expectListed(t, name, c.want, order, b.Winner, b.Tied)
	}
}

func TestWhenABandIsInconclusive(t *testing.T) {
	for name, c := range map[string]struct {
		variant Entry
		noise   float64
		tests   int
		want    string
	}{
		"noise of 20 %":       {judgedEntry(Same, 0.1), 0.2, 1, "0.2 false"},
		"noise of 20.1 %":     {judgedEntry(Same, 0.1), 0.201, 1, "0.201 true"},
		"an interval of 30 %": {judgedEntry(Same, -0.3), 0.1, 1, "0.3 true"},
		"a winner":            {judgedEntry(Faster, 0.5), 0.3, 1, "0.3 false"},
		"only losers":         {judgedEntry(Slower, -0.5), 0.3, 1, "0.3 false"},
		"nothing was tested":  {judgedEntry(TooFew, 0.1), 0.3, 0, "0.3 false"},
	} {
		got := sweepOfBands(bandWith(c.variant))
		b := &got.Bands[0]
		got.Tests, b.Noise = c.tests, &c.noise
		got.pickWinner(b)
		expectListed(t, name, c.want, b.hidden(), b.Inconclusive)
	}
}

func TestTrailingNeedsBothTheTestAndTheInterval(t *testing.T) {
	for name, c := range map[string]struct {
		scores []float64
		others int // launches of the other setting, at 10
		margin float64
		want   bool
	}{
		"the whole interval":   {[]float64{5, 5, 5, 7.9, 7.9, 7.9}, 6, 0.25, true},
		"a part of it":         {[]float64{5, 5, 5, 8.1, 8.1, 8.1}, 6, 0.25, false},
		"U = 5, so p is 0.041": {[]float64{1, 2, 3, 4, 5, 10 + 4.5e-9}, 6, 0, true},
		"U = 7, so p is 0.051": {[]float64{1, 2, 3, 4, 5, 11}, 7, 0, false}, // though the interval ends at 8
	} {
		if got := (&Entry{scores: c.scores}).trails(&Entry{scores: withoutTies(c.others, 10)}, c.margin); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestKnownOrderOfSingleSettings(t *testing.T) {
	lean := func(b Band) Band {
		b.Entries[0].Channels = 1
		return b
	}
	for name, c := range map[string]struct {
		bands []Band
		first Tried
		want  string
	}{
		"the cheapest first":        {[]Band{bandWith(gainOn(8, 0.2), gainOn(8, 0.5))}, Tried{}, "2 1 0"},
		"not a disqualified one":    {[]Band{bandWith(gainOn(8, 0.2), gainOn(8, 0.5))}, Tried{Out: Wrong}, "2 0"},
		"not one without effect":    {[]Band{bandWith(gainOn(8, 0.2), gainOn(8, 0.5))}, Tried{Inert: true}, "2 0"},
		"not an insignificant":      {[]Band{bandWith(judgedEntry(Same, 0.9), gainOn(8, 0.5))}, Tried{}, "2 0"},
		"not one that lacks a size": {[]Band{bandWith(Entry{}, gainOn(8, 0.1)), bandWith(gainOn(8, 0.9), gainOn(8, 0.1))}, Tried{}, "2 0"},
		"fewer channels in a tie":   {[]Band{bandWith(gainOn(8, 0.52), gainOn(8, 0.51), gainOn(4, 0.5), gainOn(2, 0.485))}, Tried{}, "3 1 2 4 0"},
		"the fewest of them":        {[]Band{bandWith(gainOn(2, 0.51), gainOn(8, 0.52), gainOn(4, 0.5))}, Tried{}, "1 2 3 0"},
		"over all sizes": {[]Band{bandWith(gainOn(8, 0.51), gainOn(2, 0.5)), bandWith(gainOn(8, 0.51), gainOn(8, 0.5))}, Tried{},
			"2 1 0"},
		"a tie at only one size": {[]Band{bandWith(gainOn(8, 0.5), gainOn(2, 0.5)), bandWith(gainOn(8, 0.6), gainOn(2, 0.5))}, Tried{},
			"1 2 0"},
		"never the baseline":     {[]Band{lean(bandWith(gainOn(8, 0.01)))}, Tried{}, "1 0"},
		"which wins by its cost": {[]Band{bandWith(gainOn(2, 0.1)), bandWith(judgedEntry(Slower, -0.5))}, Tried{}, "0 1"},
	} {
		got := sweepOfBands(c.bands...)
		got.Settings[1] = c.first
		for i := range got.Bands {
			got.Bands[i].Winner = slices.MaxFunc(got.Bands[i].Entries, func(a, b Entry) int {
				return cmp.Compare(a.logChange(), b.logChange())
			}).Setting
		}
		got.rankOverall()
		var order []any
		for _, choice := range got.One {
			order = append(order, choice.Setting)
		}
		expectListed(t, name, c.want, order...)
	}
}

// An insignificant lead at 103 B neither costs the others, nor pays for a loss: 0.512 is 0.8³, and 0.729 is 0.9³.
func TestCostsAreAgainstWinners(t *testing.T) {
	got := sweepOfBands(bandWith(judgedEntry(Faster, 1/0.729-1)), bandWith(judgedEntry(Slower, -0.488)), bandWith(judgedEntry(Same, 0.5)))
	got.Bands[0].Winner = 1
	got.rankOverall()
	for i, want := range []string{"0 0.1 0.271 101", "1 0.2 0.488 102"} {
		expectListed(t, "setting, mean, worst and its size", want, got.One[i].Setting, got.One[i].Mean, got.One[i].Worst,
			numbersOf(got.One[i].Where))
	}
}

func TestTheCheapestBaselineIsNotTradedForChannels(t *testing.T) {
	got := sweepOfBands(bandWith(gainOn(2, 0.03)), bandWith(judgedEntry(Same, -0.018)), bandWith(judgedEntry(Same, -0.019)))
	got.Bands[0].Winner, got.Bands[0].Entries[0].Channels = 1, 8
	got.rankOverall()
	expectListed(t, "the first setting, and the worst cost of the second", "0 0.019", got.One[0].Setting, got.One[1].Worst)
}
