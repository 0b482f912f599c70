package pairs

import "testing"

func TestSlowestOpenPairIsRelativeToItsThreshold(t *testing.T) {
	r, seen := &Report{}, map[indexPair]bool{}
	note := func(w Direction, slow float64, samples string) []any {
		l := classifiedLocator(tableOf(samples), w)
		l.lv.Slow = slow
		for i := range l.routes {
			l.openRoutes = append(l.openRoutes, &l.routes[i])
		}
		r.noteOpenPairs(l, seen)
		return []any{r.Open.Count, probesOf([]Probe{r.Open.Slowest}), r.Open.GBps, r.Open.Slow}
	}
	expectByRule(t, "a pair counts once", "2 [1>0/1] 90 100", note(OneWay, 100, "0>1=92 1>0/1=90 2>3=90")...)
	expectByRule(t, "92 % is not slower", "2 [1>0/1] 90 100", note(Both, 50, "0-1=46")...)
	expectByRule(t, "88 % is", "3 [1-2/0] 44 50", note(Both, 50, "1-2=44")...)
}

// The rule states the threshold in GB/s and percent, and then the one for three measurements alone.
func TestThresholdsForASinglePair(t *testing.T) {
	for rule, c := range map[string]struct {
		table    Table
		bimodal  bool
		slowPair float64
		want     string
	}{
		"measured":        {Table{}, true, 95, "[85 15 95 3]"},
		"a wider margin":  {Table{}, false, 80, "[80 20]"},
		"saved":           {Table{Saved: true}, false, 95, "[85 15]"},
		"saved and apart": {Table{Saved: true}, true, 95, "[90 10]"},
		"saved GPUs":      {Table{Saved: true, GPUs: true}, true, 95, "[85 15]"},
	} {
		l := &locator{t: &c.table, bimodal: c.bimodal, lv: Level{Typical: 100, SlowPair: c.slowPair}}
		expectByRule(t, "no pair is open", "", l.singlePairRule())
		l.openRoutes = []*route{{}}
		expectByRule(t, rule, c.want, printedNumbers(l.singlePairRule()))
	}
	for count, want := range map[int]string{1: "[44 45]", 2: "[44 45 2]"} {
		expectByRule(t, "other open pairs are counted", want, printedNumbers((&OpenPairs{Count: count, GBps: 44, Slow: 45}).String()))
	}
}
