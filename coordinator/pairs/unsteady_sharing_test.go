package pairs

import (
	"math"
	"slices"
	"testing"
)

func crossesUplink(s Sample) bool { return s.A < 4 != (s.B < 4) }

// behindUplink measures the usual rounds of two leaves of four nodes, whose uplink halves the pairs that run together.
func behindUplink(fault func(Sample, float64) float64) *timedFabric {
	f := newTimedFabric(8, 1, product(fault, slowWhen(0.5, crossesUplink, always)))
	for _, round := range Rounds(8, 0) {
		f.Bandwidth = append(f.Bandwidth, f.round(round, 0.1)...)
	}
	witnesses := [][2]int{{2, 6}, {3, 7}}
	f.Bandwidth = append(f.Bandwidth, f.round(witnesses, 0.1)...)
	together := f.share
	f.share = fault
	for _, pair := range witnesses {
		f.Bandwidth = append(f.Bandwidth, f.round([][2]int{pair}, 0.1)...)
	}
	f.share = together
	return f
}

func TestLongRoundsBehindASharedUplink(t *testing.T) {
	l := Limits{GBps: 40, BothGBps: 40}
	r, done := behindUplink(product()).judgeLongRounds(t, 0, l)
	if r.Sharing == nil || len(r.Good) != 8 || len(r.Findings()) != 1 || done != MinLongRounds {
		t.Errorf("healthy: %v pass after %d long rounds: %+v", r.Good, done, r.Findings())
	}
	for name, isSlow := range map[string]func(float64) bool{
		"from 10 s on": after(10),
		"at times":     func(now float64) bool { return math.Mod(now, 20) > 15 },
	} {
		r, _ := behindUplink(slowWhen(0.5, onNode1, isSlow)).judgeLongRounds(t, 0, l)
		otherFails := slices.ContainsFunc(failedAlone(r), func(node string) bool { return node != "n1" })
		if r.Sharing == nil || !r.IsUnsteady("n1") || otherFails {
			t.Errorf("n1 is slow %s: %v pass: %+v", name, r.Good, r.Findings())
		}
	}
}

// A shared uplink explains the dips of the usual rounds, in which the partners change, but not those of the long rounds.
func TestFewDipsBehindASharedUplink(t *testing.T) {
	inTwoLongRounds := func(now float64) bool { return now > 3.5 && now < 9.5 }
	f := behindUplink(slowWhen(0.5, onNode1, inTwoLongRounds))
	l := Limits{GBps: 40, BothGBps: 40}
	if r := reportOf(t, &f.Table, l); r.LongRounds() != 0 || len(r.Notes) > 0 {
		t.Errorf("the usual rounds ask for %d long rounds, with the notes %q", r.LongRounds(), r.Notes)
	}
	if r, done := f.judgeLongRounds(t, 0, l); done != MaxLongRounds || len(r.Notes) != 1 {
		t.Errorf("%d long rounds, with the notes %q", done, r.Notes)
	}
}
