package compare

import "testing"

// In this sweep, setting 11 gains 50 % at 101 B and loses 40 % at 102 B, and setting 12 changes nothing.
func TestKnownConclusionsOfSweeps(t *testing.T) {
	noGain := func(s *Tuning) { s.Bands = s.Bands[1:] }
	for name, c := range map[string]struct {
		edit func(*Tuning)
		want string // the verdict | the numbers of validation | speed | findings | note | next
	}{
		"a gain at one size": {func(*Tuning) {}, "unknown||11 50.0 101||2.0|"},
		"no gain":            {noGain, "pass||||2.0|"},
		"the highest noise":  {func(s *Tuning) { s.Bands[0].Noise, s.Bands[1].Noise = new(0.07), new(0.05) }, "unknown||11 50.0 101||7.0|"},
		"pooled sizes":       {func(s *Tuning) { noGain(s); s.wanted = 8 }, "unknown||||2.0|8"},
		"noise hides a size": {func(s *Tuning) { s.Bands[1].Noise, s.Bands[1].Inconclusive = new(0.3), true },
			"unknown||11 50.0 101||1 2 30|"},
		"noise and no gain": {func(s *Tuning) { noGain(s); s.Bands[0].Noise, s.Bands[0].Inconclusive = new(0.3), true },
			"unknown||1 1 30|||12"},
		"no effect":           {func(s *Tuning) { s.Settings[1].Inert, s.Settings[1].Launches = true, 1 }, "pass|||11|2.0|"},
		"not launched yet":    {func(s *Tuning) { s.Settings[2].Inert, s.Settings[2].Launches = true, 0 }, "unknown||11 50.0 101||2.0|"},
		"failed in some case": {func(s *Tuning) { s.Settings[2].failed, s.Settings[2].Inert = true, true }, "unknown||11 50.0 101|12|2.0|"},
		"all failed":          {func(s *Tuning) { s.Settings[1], s.Settings[2] = Tried{failed: true}, Tried{failed: true} }, "unknown|||||"},
		"disqualified":        {func(s *Tuning) { s.Settings[2].Out = Wrong }, "fail|12|11 50.0 101||2.0|"},
		"incomplete":          {func(s *Tuning) { s.Incomplete = "stopped" }, "unknown||11 50.0 101||2.0|"},
		"untested": {func(s *Tuning) { s.Tests, s.Bands, s.Bands[0].Entries[1].Launches = 0, s.Bands[:1], 3 },
			"unknown||6 11 50.0 101 3|||"},
		"an unsafe loser":    {func(s *Tuning) { s.Settings[2].Unsafe = true }, "unknown||11 50.0 101||2.0|"},
		"an unsafe winner":   {func(s *Tuning) { s.Settings[1].Unsafe = true }, "unknown||11 50.0 101|11 50.0 101|2.0|"},
		"which a file uses":  {func(s *Tuning) { s.Settings[1].Unsafe, s.Advice = true, &Advice{} }, "unknown|||11||"},
		"beside other lines": {func(s *Tuning) { s.Settings[1].Unsafe, s.Advice = true, &Advice{Setting: 2} }, "unknown||12|11 50.0 101||"},
		"lines without Advise": {func(s *Tuning) { s.One, s.Settings[1].Lines = []Choice{{Setting: 1}}, []string{"77"} },
			"pass||11 50.0 101 40.0 102 102|||77"},
	} {
		sweep := sweepOfBands(bandWith(judgedEntry(Faster, 0.5), judgedEntry(Same, 0)), bandWith(judgedEntry(Slower, -0.4), judgedEntry(Same, 0)))
		sweep.Bands[0].Winner = 1
		c.edit(sweep)
		expectListed(t, name, c.want, conclusionNumbers(sweep))
	}
}

func conclusionNumbers(sweep *Tuning) string {
	c := sweep.Conclude()
	text := string(c.Verdict)
	for _, line := range []string{c.Data, c.Advice, c.Behind, c.Note, c.Next} {
		text += "|" + numbersOf(line)
	}
	return text
}

// Setting 4 lacks a size, and setting 5 has no effect.
func TestLargestAndFastestOfASweep(t *testing.T) {
	e := func(change float64) Entry { return judgedEntry(TooFew, change) }
	sweep := sweepOfBands(bandWith(e(0.9), e(0.3), e(0.3), e(0.95), e(9)), bandWith(e(-0.5), e(0.3), e(0.3), Entry{}, e(9)))
	sweep.Settings[5].Inert = true
	most, in := sweep.largest(func(*Band, *Entry) bool { return true })
	base, _ := sweep.largest(func(_ *Band, e *Entry) bool { return e.Setting == 0 })
	expectListed(t, "the largest change; that of the baseline", "1 102 true", most.Setting, in.From, base == nil)
	expectListed(t, "the first with the highest mean", "2", sweep.fastestOnAverage())
	*sweep.Bands[0].Entries[3].Change = 0.31
	expectListed(t, "a slightly higher mean", "3", sweep.fastestOnAverage())
}
