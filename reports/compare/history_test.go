package compare

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// A nightly is a directory of results, to which each night adds a file with one run of eight launches.
type nightly struct {
	random                  *rand.Rand
	sizes                   int
	launchNoise, nightNoise float64 // standard deviations, as fractions
	results                 []record.Result
	files                   History
}

func newNightly(seed uint64, sizes int) *nightly {
	return &nightly{random: rand.New(rand.NewPCG(seed, 9)), sizes: sizes, launchNoise: 0.02, nightNoise: 0.005, files: History{}}
}

// measure returns a night that takes so many times as long as a good one.
func (n *nightly) measure(time float64, edits ...recordEdit) (today []record.Result) {
	time *= 1 + n.nightNoise*n.random.NormFloat64()
	for launch := range 8 {
		for size := range n.sizes {
			r := recordtest.Sample("cross", "ring", 2, 1<<(20+size), 1e-3*time*(1+n.launchNoise*n.random.NormFloat64()))
			r.Run, r.Launch, r.Hosts = fmt.Sprintf("night%02d", len(n.files)), launch, []string{"a", "b"}
			for _, edit := range edits {
				edit(&r)
			}
			today = append(today, r)
		}
	}
	return today
}

func (n *nightly) store(night []record.Result) {
	n.results, n.files[night[0].Run] = append(n.results, night...), night[0].Run
}

func (n *nightly) judge(t *testing.T, today []record.Result) Gate {
	t.Helper()
	sides := []Side{{"baseline", n.results}, {"today", today}}
	return ApplyGate(mustCompare(t, sides, CompareOptions{Margin: 0.02, Gated: true, History: n.files}), 0.05)
}

// night measures, judges and stores one night.
func (n *nightly) night(t *testing.T, time float64, edits ...recordEdit) Gate {
	t.Helper()
	today := n.measure(time, edits...)
	defer n.store(today)
	return n.judge(t, today)
}

func withConfig(pairs ...string) recordEdit {
	config := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		config[pair[0]] = pair[1]
	}
	return func(r *record.Result) { r.Config = config }
}

func nightlySeeds(all uint64) uint64 {
	if testing.Short() {
		return 1
	}
	return all
}

func TestANightlyGateRarelyFailsWithoutALoss(t *testing.T) {
	verdicts, nights := map[record.Verdict]int{}, 0
	for seed := range nightlySeeds(10) {
		n := newNightly(seed, 6)
		n.store(n.measure(1))
		for range 10 {
			verdicts[n.night(t, 1).Conclusion.Verdict]++
			nights++
		}
	}
	t.Logf("%d nights: %v", nights, verdicts)
	if alarms := nights - verdicts[record.Pass]; alarms > nights/100 {
		t.Errorf("%d nights: %v, expected at most 1 %% that do not pass", nights, verdicts)
	}
}

func TestALossNeverBecomesTheBaseline(t *testing.T) {
	const good, nights = 3, 16
	for name, c := range map[string]struct {
		time      func(night int) float64 // from the first night after the good ones
		edit      func(night int) recordEdit
		firstFail int
	}{
		"lasting":  {time: func(int) float64 { return 1.25 }},
		"creeping": {time: func(night int) float64 { return math.Pow(1.01, float64(night)) }, firstFail: 8},
		"by an upgrade": {time: func(int) float64 { return 1.25 },
			edit: func(night int) recordEdit { return withConfig(loggedNCCLVersion, fmt.Sprint(night >= 0)) }},
		"on new hosts each night": {time: func(int) float64 { return 1.25 },
			edit: func(night int) recordEdit {
				return func(r *record.Result) { r.Hosts = []string{"a", fmt.Sprint(night)} }
			}},
	} {
		if c.edit == nil {
			c.edit = func(int) recordEdit { return withConfig() }
		}
		for seed := range nightlySeeds(3) {
			n := newNightly(seed, 2)
			for night := -good; night < 0; night++ {
				n.store(n.measure(1, c.edit(night)))
			}
			for night := range nights {
				if night < c.firstFail || testing.Short() && night < nights-1 {
					n.store(n.measure(c.time(night), c.edit(night)))
				} else if g := n.night(t, c.time(night), c.edit(night)); !g.Conclusion.Failed() {
					t.Errorf("%s, seed %d: night %d is %s", name, seed, night, g.Conclusion.Verdict)
				}
			}
			today := n.measure(c.time(nights), c.edit(nights))
			faster := n.judge(t, today).FasterFiles
			n.results = sliceutil.Filter(n.results, func(r record.Result) bool { return !slices.Contains(faster, r.Run) })
			if g := n.judge(t, today); len(faster) < good || g.Conclusion.Failed() {
				t.Errorf("%s, seed %d: without %v, the regressions are %q", name, seed, faster, g.Regressions)
			}
		}
	}
}

func TestTheLossOfALaterGainFails(t *testing.T) {
	n := newNightly(1, 2)
	for _, time := range []float64{1, 1, 0.8, 0.8, 0.8, 0.8, 0.8, 0.8, 0.8, 0.8} {
		n.store(n.measure(time))
	}
	if g := n.night(t, 1); g.Conclusion.Verdict == record.Pass || len(g.FasterFiles) != 8 || g.FasterFiles[0] != "night02" {
		t.Errorf("%s, with the faster files %v", g.Conclusion.Verdict, g.FasterFiles)
	}
}

// Two nightly jobs share a directory. One has a slower setting, and both get a new version of NCCL.
func TestASettingThatIsStillMeasuredIsAnotherTest(t *testing.T) {
	n := newNightly(1, 2)
	for night := range 6 {
		version := fmt.Sprint(night / 3)
		n.store(n.measure(1, withConfig("NCCL_ALGO", "Ring", loggedNCCLVersion, version)))
		tree := n.measure(1.5, withConfig("NCCL_ALGO", "Tree", loggedNCCLVersion, version))
		if night%3 > 0 {
			if g := n.judge(t, tree); g.Conclusion.Verdict != record.Pass {
				t.Errorf("night %d: %s: %q", night, g.Conclusion.Verdict, g.Regressions)
			}
		}
		n.store(tree)
	}
}
