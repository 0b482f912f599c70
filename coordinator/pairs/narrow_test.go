package pairs

import (
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/record"
)

// The healthy ports differ by up to 2 %, and a tenth to a quarter of them miss the limit. Rail 1 of n3 has a bad cable.
func TestLimitAmongHealthyPortsCostsNoRepeats(t *testing.T) {
	for seed := range uint64(10) {
		r, f := rand.New(rand.NewPCG(seed, 1)), newFake(seed, 12, 4, 0)
		f.noise, f.limit = 0.001, Limits{GBps: f.level * (0.982 + 0.003*r.Float64())}
		mustFail := map[string]bool{"n3": true}
		for n, name := range f.names {
			for rail := range f.rails {
				share := 1 - 0.02*r.Float64()
				f.slowNIC(n, rail, share)
				mustFail[name] = mustFail[name] || share*f.level < f.limit.GBps
			}
		}
		f.slowNIC(3, 1, 0.8)
		table := f.measured(0)
		got, err := Judge(table, f.limit)
		if err != nil {
			t.Fatal(err)
		}
		if probes := slices.Concat(got.Next, got.HostProbes(table)); len(probes) > 5 || len(probes) == 0 {
			t.Errorf("seed %d: %d repeats, expected those of the cable and their controls", seed, len(probes))
		}
		isCable := func(c Culprit) bool {
			return c.Kind == Port && c.Nodes[0] == "n3" && c.Rails[0] == 1 && c.Verdict == record.Fail && c.GBps < 0.81*f.level
		}
		if !slices.ContainsFunc(got.Culprits, isCable) || slices.ContainsFunc(got.Good(), func(n string) bool { return mustFail[n] }) {
			t.Errorf("seed %d: %v pass, and the culprits are %+v", seed, got.Good(), got.Culprits)
		}
	}
}

func TestPortAtTheThresholdIsSlowOnBothSides(t *testing.T) {
	f := newFake(1, 8, 2, 0)
	f.noise, f.limit = 0, Limits{GBps: 0.98 * f.level}
	f.port[[3]int{3, 1, 0}], f.port[[3]int{3, 1, 1}] = 0.949, 0.951
	if got := f.run(t, 0).Culprits; len(got) != 1 || got[0].Side != "" {
		t.Errorf("%+v", got)
	}
}
