package compare

import (
	"bytes"
	"encoding/json"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/reports/record"
	"busbw/reports/testkit/goldentest"
	"busbw/reports/testkit/recordtest"
)

// trial returns n launches at one size of each band, with 1 % noise. speed is relative to the baseline, by size.
func trial(r *rand.Rand, name string, n int, speed map[int64]float64, effect string) Trial {
	t := Trial{Name: name, Lines: []string{"export NCCL_X=" + name}}
	for l := range n {
		day := 1 + 0.01*r.NormFloat64() // common to the whole launch
		for _, bytes := range []int64{1 << 10, 1 << 20, 64 << 20} {
			f := speed[bytes]
			if f == 0 {
				f = 1
			}
			s := recordtest.Sample("global", "ring",
				4, bytes, math.Round(1e12*(1e-5+float64(bytes)/1e9)/f*day*(1+0.005*r.NormFloat64()))/1e12)
			s.Launch, s.Auto, s.Wrong = l, true, new(int64(0))
			s.Time = s.Time.Add(time.Duration(l*100+r.IntN(100)) * time.Second)
			s.Config = map[string]string{"NCCL_X": name}
			s.Effective = map[string]string{"pieces": effect, "channels": "1"}
			t.Results = append(t.Results, s)
		}
	}
	return t
}

func mustTune(t *testing.T, trials []Trial, twice []record.Result) *Tuning {
	t.Helper()
	got, err := Tune(trials, twice, 0.02)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func sweepOfFive() ([]Trial, []record.Result) {
	r := rand.New(rand.NewPCG(41, 42))
	const n = 10
	base := trial(r, "base", n, nil, "1")
	large := trial(r, "large", n, map[int64]float64{64 << 20: 1.15, 1 << 10: 0.9}, "8")
	also := trial(r, "also", n, map[int64]float64{64 << 20: 1.15}, "8")
	inert := trial(r, "inert", n, nil, "1")
	wrong := trial(r, "wrong", n, map[int64]float64{1 << 10: 7, 1 << 20: 7, 64 << 20: 7}, "9")
	wrong.Results[4].Wrong = new(int64(12))
	twice := trial(r, "base", 6, nil, "1").Results
	for i := range twice {
		twice[i].Time = twice[i].Time.Add(-time.Hour)
	}
	return []Trial{base, large, also, inert, wrong}, twice
}

func TestTune(t *testing.T) {
	trials, twice := sweepOfFive()
	got := mustTune(t, trials, twice)
	if len(got.Bands) != 3 || got.Tests != 9 {
		t.Fatalf("%d bands, %d tests; expected 3 and 3 settings × 3", len(got.Bands), got.Tests)
	}
	small, medium, big := got.Bands[0], got.Bands[1], got.Bands[2]
	if small.Winner != 0 || medium.Winner != 0 {
		t.Errorf("small: %+v, medium: %+v; expected no winner", small, medium)
	}
	if big.Winner != 1 && big.Winner != 2 || len(big.Tied) != 1 || *big.Noise < 0.001 || *big.Noise > 0.05 {
		t.Errorf("large: %+v; expected one of the two fast ones, and the other tied", big)
	}
	for _, e := range small.Entries {
		if e.Setting == 1 && (e.Verdict != Slower || math.Abs(*e.Change+0.1) > 0.02) {
			t.Errorf("small: %+v; expected 10 %% slower", e)
		}
	}
	if s := got.Settings[4]; s.Out != Wrong || !strings.Contains(s.Why, "12 elements") {
		t.Errorf("the wrong one: %+v", s)
	}
	if !got.Settings[3].Inert || got.Settings[1].Inert || got.Settings[1].Effects[0] != "pieces 1 → 8" {
		t.Errorf("effects: %+v and %+v", got.Settings[3], got.Settings[1])
	}
	if len(got.One) != 3 || got.One[0].Setting != 2 || got.One[0].Worst > 0.03 || got.One[2].Setting != 0 &&
		got.One[2].Setting != 1 || got.One[2].Worst < 0.08 {
		t.Errorf("one for all: %+v; expected the one that is nowhere slow", got.One)
	}
	if got.Drift == nil || got.Drift.P < significanceLevel {
		t.Errorf("drift: %+v; expected none", got.Drift)
	}
	for _, f := range TuningFormats() {
		var b bytes.Buffer
		if err := got.Render(&b, f); err != nil {
			t.Fatal(err)
		}
		goldentest.Check(t, "testdata/tuning."+f, b.Bytes())
		if f == "json" {
			var again Tuning
			if err := json.Unmarshal(b.Bytes(), &again); err != nil || len(again.Bands) != 3 {
				t.Errorf("json: %v", err)
			}
		}
	}
}

func TestTuneFindsDrift(t *testing.T) {
	trials, twice := sweepOfFive()
	for i := range trials {
		for j := range trials[i].Results {
			if r := &trials[i].Results[j]; r.Launch >= 5 {
				r.Seconds[0] *= 1.05
			}
		}
	}
	got := mustTune(t, trials, twice)
	if got.Drift.P >= significanceLevel || got.Drift.Change > -0.03 ||
		!strings.Contains(strings.Join(got.Warnings, "\n"), "the machine changed") {
		t.Errorf("%+v, %q; expected a drift of 5 %%", got.Drift, got.Warnings)
	}
	if got.Bands[2].Winner == 0 {
		t.Errorf("the balanced order lost the winner: %+v", got.Bands[2])
	}
}

func TestTuneWarnsOfTooFewLaunches(t *testing.T) {
	r := rand.New(rand.NewPCG(45, 46))
	var trials []Trial
	for i := range 12 {
		trials = append(trials, trial(r, string(rune('a'+i)), 6, nil, string(rune('a'+i))))
	}
	got := mustTune(t, trials, nil)
	if got.Bands[0].Noise != nil || !strings.Contains(strings.Join(got.Warnings, "\n"), "33 tests are too many for 6 launches") {
		t.Errorf("noise %v, warnings %q", got.Bands[0].Noise, got.Warnings)
	}
	if n := LeastLaunches(33); n != 8 || LeastLaunches(23) != 6 || LeastLaunches(1) != 6 {
		t.Errorf("33 tests need %d launches, 23 need %d", n, LeastLaunches(23))
	}
	if _, err := Tune([]Trial{{Name: "base"}}, nil, 0); err == nil {
		t.Error("nothing was judged")
	}
}

// With too few launches the report mentions no tests. The baseline comes first, and effects seen in every case have
// no count.
func TestTuneOfTwoLaunches(t *testing.T) {
	r := rand.New(rand.NewPCG(47, 48))
	quick := map[int64]float64{1 << 10: 3, 1 << 20: 3, 64 << 20: 3}
	got := mustTune(t, []Trial{trial(r, "base", 2, nil, "1"), trial(r, "quick", 2, quick, "8")}, nil)
	var b strings.Builder
	if err := got.Render(&b, "md"); err != nil {
		t.Fatal(err)
	}
	text := b.String()
	text = strings.Join(strings.Fields(text), " ")
	if strings.Contains(text, "0 tests") || strings.Contains(text, "Holm") ||
		!strings.Contains(text, "6: fewer than 6 launches") || strings.Contains(text, "cases") {
		t.Error(text)
	}
	for _, band := range got.Bands {
		if band.Entries[0].Setting != 0 {
			t.Errorf("the base is not first: %+v", band.Entries)
		}
	}
}

func TestConclusionNamesTheWinnersLossAndCaution(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	mixed := trial(r, "mixed", 10, map[int64]float64{1 << 10: 1.5, 1 << 20: 1.5, 64 << 20: 0.8}, "8")
	mixed.Caution = "take care"
	c := mustTune(t, []Trial{trial(r, "base", 10, nil, "1"), mixed}, nil).Conclude()
	if !strings.Contains(c.Advice, "slower at 64 MiB") || !strings.Contains(c.Note, "take care") {
		t.Errorf("%+v: expected the loss at 64 MiB and the caution", c)
	}
}

func TestKnownStatesOfSettings(t *testing.T) {
	small, refused := ofBytes(8), func(r *record.Result) { r.Seconds, r.Error = nil, "77" }
	base := Trial{Results: records{taking(1, small), taking(1, ofBytes(16))}}
	for name, c := range map[string]struct {
		results records
		want    string // launches, disqualification, the numbers of the reason, some failed, all failed
	}{
		"the most launches":  {records{taking(1, small), taking(1, small, ofLaunch(1)), taking(1, ofBytes(16))}, "2 - - false false"},
		"not launched yet":   {nil, "0 - - false false"},
		"one size failed":    {records{taking(1, small), taking(1, ofBytes(16), refused)}, "1 - - true false"},
		"the first error":    {records{taking(1, small, refused), taking(1, ofBytes(16), asFailed)}, "0 - 77 true true"},
		"wrong, then failed": {records{taking(1, small, refused, wrongIn(3))}, "0 WRONG 8 3 true false"},
		"the first disqualification": {records{taking(1e-9, small, limitedTo(record.LineRateLimit, 10)), taking(1, ofBytes(16), wrongIn(3))},
			"1 ABOVE 8 14.00 10.00 false false"},
	} {
		got := mustTune(t, []Trial{base, {Results: c.results}}, nil)
		s := got.Settings[1]
		expectListed(t, name, c.want, s.Launches, s.Out, numbersOf(s.Why), s.failed, got.AllFailed())
	}
	if _, err := Tune([]Trial{{}, base}, nil, 0); err == nil || mustTune(t, []Trial{base}, nil).AllFailed() {
		t.Errorf("without a baseline: %v; or the baseline alone counts as failed", err)
	}
}

func TestBandsFollowTablesAndSizes(t *testing.T) {
	base := records{taking(1, ofOp("reduce"), ofBytes(65536)), taking(1, ofBytes(65536)), taking(1, ofBytes(16)), taking(1, ofBytes(8)),
		taking(1, ofBytes(8), ofLaunch(1), ofHosts("a spare node"))}
	got := mustTune(t, []Trial{{Results: base}, {Results: records{taking(1, asNCCL)}}}, nil)
	var bands []any
	for _, b := range got.Bands {
		bands = append(bands, b.firstRow.Op, b.From, b.To)
	}
	expectListed(t, "bands", "all_reduce 8 16 all_reduce 65536 65536 reduce 65536 65536", bands...)
	expectListed(t, "warnings; nodes, and those of a group with its ranks", "0 2 2 8", len(got.Warnings), numbersOf(got.measuredOn()))
}

// Twelve variants at two sizes are 24 tests, which take 8 launches.
func TestMoreLaunchesAreWantedOnlyForPooledSizes(t *testing.T) {
	for second, want := range map[int64]string{16: "8 8", 1 << 20: "0 -"} {
		trials := make([]Trial, 13)
		trials[0].Results = slices.Concat(launchesAt("a", 8, steadily(6, 1)...), launchesAt("a", second, steadily(6, 1)...))
		got := mustTune(t, trials, nil)
		expectListed(t, "launches and their warning", want, got.wanted, numbersOf(got.Warnings...))
	}
}
