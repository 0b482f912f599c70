package compare

import (
	"strings"
	"testing"

	"busbw/reports/conclusion"
)

// The advice is the line 55. It peaks at 66, and the command 77 would measure it.
func TestEachOutcomeOfAdvice(t *testing.T) {
	gain := &Entry{Launches: 8, Change: new(0.3), Between: &[2]float64{0.2, 0.4}}
	for name, c := range map[string]struct {
		advice Advice
		want   string // as conclusionNumbers; the count of lines, of which one marks unconfirmed advice
	}{
		"confirmed": {Advice{Setting: 1, Outcome: Confirmed, Gain: gain, Overall: &Entry{Change: new(0.1)}},
			"pass||11 66 8 30.0 95 20.0 40.0 10.0||| 1"},
		"a confirmed file":  {Advice{Outcome: Confirmed, Caution: "88"}, "pass||66||88| 1"},
		"pending":           {Advice{Setting: 1, Outcome: Pending}, "unknown||11 66|||77 2"},
		"skipped":           {Advice{Outcome: Skipped}, "unknown||66|||77 2"},
		"unplanned":         {Advice{Setting: 1, Outcome: Unplanned}, "unknown||11 66||| 2"},
		"an unplanned file": {Advice{Outcome: Unplanned}, "unknown||66|||77 2"},
		"refuted":           {Advice{Setting: 1, Outcome: Refuted, Why: "99"}, "unknown||11 99||| 0"},
		"disqualified":      {Advice{Setting: 1, Outcome: Refuted, disqualified: true}, "fail|11|11||| 0"},
	} {
		sweep := sweepOfBands(bandWith(judgedEntry(Faster, 0.5)))
		c.advice.Lines, c.advice.peak, c.advice.Resume = []string{"55"}, "66", "77"
		sweep.Advice = &c.advice
		lines, _ := sweep.instructions()
		expectListed(t, name, c.want, conclusionNumbers(sweep), len(lines))
		if next := sweep.Conclude().Next; (next == keepSettings) != (c.advice.Outcome == Refuted) {
			t.Errorf("%s: the next step is %q", name, next)
		}
	}
}

func TestEachRuleHasARow(t *testing.T) {
	sweep := Tuning{Advice: &Advice{rules: []tunedRange{
		{tunerLine: tunerLine{from: 8, to: 64, nodes: 2, ranks: 16, tunerChoice: tunerChoice{channels: 1}}, speeds: []float64{1.21, 1.44}},
		{tunerLine: tunerLine{from: 128, to: 128, nodes: anyCount, ranks: 72}, speeds: []float64{1.5}},
	}}}
	_, affects := sweep.instructions()
	for i, want := range []string{"8 64 2 16 1 32.0", "128 72 50.0"} {
		expectListed(t, "sizes, group, channels and gain", want, numbersOf(affects.Rows[i]...))
		expectListed(t, "columns", "5 5", len(affects.Heads), len(affects.Rows[i]))
	}
}

func TestACommentIsNoShellLine(t *testing.T) {
	for lines, want := range map[string]bool{"# a graph": false, "export A=1|# a graph": true} {
		sweep := Tuning{Settings: []Tried{{Name: "base"}, {Name: "graphs=on"}}}
		sweep.Advice = &Advice{Setting: 1, Outcome: Confirmed, Lines: strings.Split(lines, "|")}
		var c conclusion.Conclusion
		sweep.concludeAdvice(&c, sweep.Advice)
		if strings.Contains(c.Advice, "shell lines") != want || strings.Contains(c.Next, "shell lines") != want {
			t.Errorf("%s: %q, then %q", lines, c.Advice, c.Next)
		}
	}
}
