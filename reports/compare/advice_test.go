package compare

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// choosing makes a record one on NCCL, with what its log shows.
func choosing(algorithm, protocol, channels string) recordEdit {
	return func(r *record.Result) {
		r.Engine = record.NCCLEngine
		r.Effective = stringMap{record.NCCLAlgorithm: algorithm, record.NCCLProtocol: protocol, record.NCCLChannels: channels}
	}
}

// steadyTrial returns six launches of an algorithm, with a busbw for 101 B, 102 B and so on.
func steadyTrial(algorithm string, busbw ...float64) Trial {
	trial := Trial{Name: algorithm, Lines: []string{algorithm}}
	for i, gbps := range busbw {
		trial.Results = append(trial.Results, launchesAt(algorithm, int64(101+i), steadily(6, gbps)...)...)
	}
	recordtest.Modify(trial.Results, choosing(algorithm, "LL", "8"))
	return trial
}

// The baseline has 10 GB/s at both sizes.
func TestLinesOrTunerFile(t *testing.T) {
	unsafe := func(trial Trial) Trial {
		trial.Unsafe = true
		return trial
	}
	ring := steadyTrial("Ring", 10, 10)
	for name, c := range map[string]struct {
		trials []Trial
		want   string // setting, lines, rules, the sizes won; the numbers of the peak, and of the loss
	}{
		"no gain":            {[]Trial{ring, steadyTrial("Tree", 10, 9)}, ""},
		"lines lose nothing": {[]Trial{ring, steadyTrial("Tree", 15, 10)}, "1 [Tree] 0 [101] 50.0 101 -"},
		"lines lose 3 %":     {[]Trial{ring, steadyTrial("Tree", 15, 9.7)}, "0 [] 1 [101] 50.0 101 -"},
		// A lead of 2 % on average is 4.04 % at one of two sizes.
		"the file leads by less":   {[]Trial{ring, steadyTrial("Tree", 15, 10), steadyTrial("PAT", 5, 10.4)}, "1 [Tree] 0 [101] 50.0 101 -"},
		"the file leads by more":   {[]Trial{ring, steadyTrial("Tree", 15, 10), steadyTrial("PAT", 5, 10.41)}, "0 [] 2 [101 102] 50.0 101 -"},
		"a variant lacks the size": {[]Trial{ring, steadyTrial("PAT"), steadyTrial("Tree", 15)}, "0 [] 1 [101] 50.0 101 -"},
		"no file expresses it":     {[]Trial{ring, steadyTrial("PAT", 5, 5), steadyTrial("New", 15, 9)}, "2 [New] 0 [101] 50.0 101 10.0 102"},
		"a file for one of two":    {[]Trial{ring, steadyTrial("New", 20, 1), steadyTrial("PAT", 5, 11)}, "0 [] 1 [102] 10.0 102 -"},
		"unsafe lines":             {[]Trial{ring, unsafe(steadyTrial("NVLS", 10.3, 10))}, "0 [] 1 [101] 3.0 101 -"},
		"the best safe lines": {[]Trial{ring, unsafe(steadyTrial("New", 20, 20)), steadyTrial("Tree", 11, 12)},
			"2 [Tree] 0 [101 102] 20.0 102 -"},
		"an unsafe baseline": {[]Trial{unsafe(ring), unsafe(steadyTrial("NVLS", 15, 10))}, "1 [NVLS] 0 [101] 50.0 101 -"},
	} {
		sweep := mustTune(t, c.trials, nil)
		sweep.Advise(c.trials)
		var got []any
		if a := sweep.Advice; a != nil {
			var won []int64
			for _, b := range a.won {
				won = append(won, b.From)
			}
			got = []any{a.Setting, a.Lines, strings.Count(a.Rules, "\n"), won, numbersOf(a.peak), numbersOf(a.loss)}
			expectListed(t, name, "pending true", a.Outcome, sweep.advice() == a)
		}
		expectListed(t, name, c.want, got...)
	}
}

func TestAFileWarnsOfTheTunerThatItDisplaces(t *testing.T) {
	for _, c := range []struct {
		tuner, algorithm, want string // the displaced tuner, and the count of warnings
	}{{"ofi", "Tree", "ofi 1"}, {"busbw", "Tree", "- 0"}, {record.NoTuner, "Tree", "- 0"}, {"ofi", "New", "- 0"}} {
		trials := []Trial{steadyTrial("Ring", 10, 10), steadyTrial(c.algorithm, 15, 9)}
		trials[0].Results[1].Effective[record.NCCLTuner] = c.tuner
		sweep := mustTune(t, trials, nil)
		sweep.Advise(trials)
		expectListed(t, c.tuner+" and "+c.algorithm, c.want, sweep.Advice.Displaces, len(sweep.Warnings))
	}
}

func TestWhichBandsARuleTunes(t *testing.T) {
	for rule, want := range map[tunerLine]bool{
		{op: "all_reduce", from: 16, to: 16, nodes: 2, ranks: 8}: true,
		{op: "all_reduce", from: 17, to: 32, nodes: 2, ranks: 8}: false,
		{op: "all_reduce", from: 8, to: 15, nodes: 2, ranks: 8}:  false,
		{op: "all_reduce", from: 16, to: 16, nodes: 2, ranks: 4}: false,
		{op: "reduce", from: 16, to: 16, nodes: 2, ranks: 8}:     false,
	} {
		if got := sampleBand(8, 32).isTuned([]tunedRange{{tunerLine: rule}}, records{taking(1, ofBytes(16))}); got != want {
			t.Errorf("16 B under %q: %t", rule, got)
		}
	}
}

// The advice won at 102 and 103 B. The fresh baseline has 10 GB/s from 101 to 104 B.
func TestKnownConfirmations(t *testing.T) {
	fresh := func(busbw ...float64) records { return steadyTrial("Tree", busbw...).Results }
	base := fresh(10, 10, 10, 10)
	five := func(all records) records {
		return slices.DeleteFunc(slices.Clone(all), func(r record.Result) bool { return r.Launch == 5 })
	}
	head := mustTune(t, []Trial{{Results: base}}, nil).Bands[0].Head
	for name, c := range map[string]struct {
		setting       int
		base, advised records
		want          string // the outcome, disqualified, the numbers of the reason; then gain, overall change, peak and loss
	}{
		"a file":            {0, base, fresh(10, 18, 12.5, 10), "confirmed false - 0.5 0.2247 80.0 102 -"},
		"lines may lose":    {1, base, fresh(8, 12.5, 18, 9), "confirmed false - 0.5 0.1282 80.0 103 20.0 101"}, // ⁴√1.62
		"a file may not":    {0, base, fresh(9, 12.5, 18, 8), "unconfirmed false - 0.5 0.1282 80.0 103 20.0 104"},
		"within the margin": {0, base, fresh(9.9, 18, 12.5, 10), "confirmed false - 0.5 0.2217 80.0 102 -"},        // ⁴√2.2275
		"close extremes":    {1, base, fresh(8.1, 19.6, 20.25, 8), "confirmed false - 0.9922 0.2664 103 20.0 104"}, // √3.969, ⁴√2.5719
		"a gain elsewhere":  {1, base, fresh(40, 10, 10, 40), "unconfirmed false - 0 1 - -"},
		"a missing size":    {1, base, fresh(20, 20, 20), "unconfirmed false 104"},
		"a missing launch":  {1, base, five(fresh(20, 20, 20, 20)), "unconfirmed false 101"},
		"five launches":     {1, five(base), five(fresh(20, 20, 20, 20)), "unconfirmed false -"},
		"five at one size":  {1, base[1:], fresh(20, 20, 20, 20), "unconfirmed false -"},
		"only other sizes":  {1, base[:6], fresh(20), "unconfirmed false -"},
		"wrong data":        {1, base, recordtest.Modify(fresh(20, 20, 20, 20), wrongIn(1)), "unconfirmed true 101 6"},
	} {
		a := &Advice{Setting: c.setting, won: []*Band{{Head: "another table", From: 101, To: 104}, {Head: head, From: 102, To: 103}}}
		if err := (&Tuning{Margin: 0.02, Advice: a}).Confirm(c.base, c.advised); err != nil {
			t.Fatal(err)
		}
		got := []any{a.Outcome, a.disqualified, numbersOf(a.Why)}
		if a.Gain != nil || a.Overall != nil {
			got = append(got, a.Gain.Change, a.Overall.Change, numbersOf(a.peak), numbersOf(a.loss))
		}
		expectListed(t, name, c.want, got...)
	}
}

func TestKnownSingleTest(t *testing.T) {
	row := newRow(bySideOf([]records{launchesAt("a", 8, withoutTies(7, 10)...), launchesAt("b", 8, scatteredGain()...)}), nil, CompareOptions{})
	for margin, verdict := range map[float64]string{0.149: Faster, 0.151: Same} {
		e := testOnce([]Row{row}, 1, margin)
		expectListed(t, "p is 2/C(13, 6)", "6 0.35 0.15..0.6 0.0012 "+verdict, e.Launches, e.Change, e.Between, e.P, e.Verdict)
	}
}

// Each baseline launch has 5 GB/s at one size and 20 at the other. Its mean is 10, though each size's median is 12.5.
func TestASingleTestComparesWholeLaunches(t *testing.T) {
	var rows []Row
	for _, base := range [][]float64{{5, 5, 5, 20, 20, 20}, {20, 20, 20, 5, 5, 5}} {
		rows = append(rows, newRow(bySideOf([]records{launchesAt("a", 8, base...), launchesAt("b", 8, steadily(6, 15)...)}), nil, CompareOptions{}))
	}
	expectListed(t, "change", "0.5", testOnce(rows, 1, 0).Change)
}
