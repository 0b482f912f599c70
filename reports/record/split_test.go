package record

import (
	"fmt"
	"testing"
)

// The colors are those of run() in nccl-tests' src/common.cu.
func TestSplitGroups(t *testing.T) {
	for text, want := range map[string]string{
		"AND 0x3":  "[[0 4] [1 5] [2 6] [3 7]]",
		"&0b11":    "[[0 4] [1 5] [2 6] [3 7]]",
		"mod4":     "[[0 4] [1 5] [2 6] [3 7]]",
		"% 2":      "[[0 2 4 6] [1 3 5 7]]",
		"and 5":    "[[0 2] [1 3] [4 6] [5 7]]",
		"OR 0x3":   "[[0 1 2 3] [4 5 6 7]]",
		"|2":       "[[0 2] [1 3] [4 6] [5 7]]",
		"DIV 0x4":  "[[0 1 2 3] [4 5 6 7]]",
		"/ 010":    "[[0 1 2 3 4 5 6 7]]",
		"AND 0x0 ": "[[0 1 2 3 4 5 6 7]]",
	} {
		rule, err := ParseSplit(text)
		if got := fmt.Sprint(rule.Groups(8)); err != nil || got != want {
			t.Errorf("%q: %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "7", "AND", "MOD 0", "DIV 0", "XOR 1", "AND -1", "AND 7 7"} {
		if rule, err := ParseSplit(text); err == nil {
			t.Errorf("%q is %s, want an error", text, rule)
		}
	}
}

func TestSplitMaskIsHexadecimal(t *testing.T) {
	for text, want := range map[string]string{"0x7": "AND 0x7", "10": "AND 0x10", "F": "AND 0xf", "0b1": "AND 0xb1", "0": "AND 0x0"} {
		if rule, err := ParseSplitMask(text); err != nil || rule.String() != want {
			t.Errorf("%q is %s, %v; want %s", text, rule, err, want)
		}
	}
	if rule, err := ParseSplitMask("AND 7"); err == nil {
		t.Errorf("got %s, want an error", rule)
	}
}

func TestKeyTellsSplitsApart(t *testing.T) {
	key := func(rule string) string { return (&Result{Split: &Split{Rule: rule}}).Key() }
	if key("AND 0x7") != key("MOD 8") || key("OR 0x7") != key("DIV 8") {
		t.Error("rules that form the same groups have different keys")
	}
	if key("MOD 8") == key("DIV 8") || key("AND 0x6") == key("MOD 7") || key("MOD 8") == new(Result).Key() {
		t.Error("rules that form different groups have the same key")
	}
}

func TestSlowestGroupOverLaunches(t *testing.T) {
	var launches []Result
	split := &Split{Names: []string{"a", "b"}}
	for _, ranks := range [][]float64{{9, 1, 2, 2}, {1, 1, 2, 3}, {1, 1, 3, 2}} { // group 0 is disturbed once
		launches = append(launches, Result{Ranks: 2, Groups: 2, Split: split, Seconds: []float64{3}, RankP50: ranks})
	}
	m := MergeLaunches(launches)
	if g, ok := m.SlowestGroup(); !ok || g != 1 || m.GroupSeconds[1] != 3 {
		t.Errorf("group %d, %t, of %v", g, ok, m.GroupSeconds)
	}
}

func TestAverageIsAMean(t *testing.T) {
	r := Result{Seconds: []float64{1, 1, 7}}
	for average, want := range map[string]float64{"": 1, AverageMean: 3, AverageMax: 3} {
		r.Average = average
		if m := MergeLaunches([]Result{r}); m.Stats.Median != want || m.IsMedian() != (average == "") {
			t.Errorf("average %q: %g s (%s), want %g", average, m.Stats.Median, m.Timing(), want)
		}
	}
}

func FuzzParseSplit(f *testing.F) {
	for _, text := range []string{"AND 0x7", "|0b1", "mod 3", "/8"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, parse := range []func(string) (SplitRule, error){ParseSplit, ParseSplitMask} {
			rule, err := parse(text)
			if err != nil {
				continue
			}
			if again, err := ParseSplit(rule.String()); err != nil || again != rule {
				t.Errorf("%q is %s, which reads back as %s, %v", text, rule, again, err)
			}
			if a, b := fmt.Sprint(rule.Groups(20)), fmt.Sprint(rule.normal().Groups(20)); a != b {
				t.Errorf("%s forms %s, its normal form %s", rule, a, b)
			}
		}
	})
}
