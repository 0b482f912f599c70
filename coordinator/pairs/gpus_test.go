package pairs

import (
	"fmt"
	"slices"
	"testing"

	"busbw/reports/record"
)

// The last values are the threshold, the good GPUs, and whether there is a doubt.
func TestHostCopiesAgainstTheTypicalGPU(t *testing.T) {
	const four = " 0>2=100 0>3=100 0>4=100 0>5=100"
	for rule, c := range map[string]struct {
		samples string
		test    GPUTest
		want    string
	}{
		"at 85 %":           {"0>1=85" + four, OtherTest, "85 [n1 n2 n3 n4 n5] false"},
		"at 70 %":           {"0>1=70" + four, OtherTest, "node [n1] [] 70 warn medium 85 [n2 n3 n4 n5] false"},
		"below 70 %":        {"1>0=69.9" + four, OtherTest, "node [n1] [] 69.9 fail high 85 [n2 n3 n4 n5] false"},
		"all copy at once":  {"0>1=50" + four, ConcurrentHostCopy, "node [n1] [] 50 unknown low 85 [n2 n3 n4 n5] true"},
		"two directions":    {"0-1=10" + four, OtherTest, "85 [n2 n3 n4 n5 n1] false"},
		"a single GPU":      {"0>1=100", OtherTest, "85 [] true"},
		"noise widens it":   {"0-1=100 0-2=93.232", OtherTest, "79 [n1 n2] false"}, // 3.5 × 6.768 / 1.128 = 21 %
		"but only to 30 %":  {"0-1=100 0-2=82", OtherTest, "70 [n1 n2] false"},
		"one of two at 1/2": {"0-1=100 0-2=50", OtherTest, "node [n2] [] 50 fail high 70 [n1] false"},
	} {
		table := tableOf(c.samples)
		table.Host, table.GPUs, table.Test = true, true, c.test
		r := reportOf(t, table, Limits{})
		lv := r.Levels[0]
		expectByRule(t, rule, c.want, blamedParts(r.Culprits...), float32(lv.Slow), r.Good(), r.Doubt != "")
		for _, cu := range r.Culprits {
			expectByRule(t, rule, fmt.Sprint(lv.Slow, lv.Direction, true), cu.Want, cu.Direction, cu.GPUs)
		}
	}
}

func TestBridgesAreTwiceAsFastAsOtherPairs(t *testing.T) {
	for rule, c := range map[string]struct{ samples, want string }{
		"twice as fast":              {"0-2=40 3-1=30 0-1=15", "[2 3 0 1] [40 30 40 30]"},
		"too close to one bridge":    {"0-2=40 3-1=30 0-1=15.1", "[] []"},
		"too close to the other":     {"0-2=40 3-1=30 1-0=15.1", "[] []"},
		"as slow as a PCIe switch":   {"0-2=39.9 3-1=30 0-1=1", "[] []"},
		"a GPU without a sample":     {"0-2=100", "[] []"},
		"a sender without a bridge":  {"0>1=100 2>0=10", "[] []"},
		"a target without a bridge":  {"0>1=100 0>2=10", "[] []"},
		"the faster direction holds": {"0>1=99 1>0=100 0>1=90", "[1 0] [100 100]"},
	} {
		partner, best := tableOf(c.samples).findBridges()
		expectByRule(t, rule, c.want, partner, best)
	}
}

func TestSlowBridgeIsFlaggedOnce(t *testing.T) {
	const byDesign = "uplink [] [] 10 unknown low"
	for rule, c := range map[string]struct {
		bridges []float64
		want    string
	}{
		"intact bridges": {[]float64{100, 100, 100}, byDesign},
		"of six GPUs":    {[]float64{100, 75, 100}, "path [n2 n3] [] 75 fail high; " + byDesign},
		"of four GPUs":   {[]float64{100, 75}, "path [n2 n3] [] 75 warn low"}, // too few pairs to show groups
	} {
		table := slowAmong(2*len(c.bridges), 10, func(_, _ int) bool { return true })
		for i, s := range table.Bandwidth {
			if s.A/2 == s.B/2 {
				table.Bandwidth[i].Value = c.bridges[s.A/2]
			}
		}
		before := slices.Clone(table.Bandwidth)
		r := editedTable(table, markAsGPUs).judgeGPUs()
		expectByRule(t, rule, c.want+" true", blamedParts(r.Culprits...), slices.Equal(before, table.Bandwidth))
		if cu := r.Culprits[0]; cu.Kind == Path {
			expectByRule(t, rule, "80 both ways true", cu.Want, cu.Direction, cu.GPUs)
		}
	}
	r := editedTable(tableOf("0-1=100 2-3=98 4-5=97"), markAsGPUs).judgeGPUs()
	expectByRule(t, "intact bridges keep their values", "98", r.Levels[0].Typical)
	r = editedTable(tableOf("0-1=100 2-3=75 2-0=10"), markAsGPUs).judgeGPUs()
	expectByRule(t, "so do the other paths of a slow bridge", "2", len(r.Culprits))
}

func TestSymmetricGPUsAreSlowByDesign(t *testing.T) {
	const square = "0-1=100 1-2=50 2-3=100 3-0=50"
	for rule, c := range map[string]struct {
		samples string
		kind    Kind
		gbps    float64
		want    string
	}{
		"over 15 % below the best": {square, Path, 84.9, "unknown true"},
		"15 % below":               {square, Path, 85, "fail false"},
		"a gap has its own rule":   {square, Uplink, 50, "fail false"},
		"GPUs differ by 10 %":      {"0-1=100 1-2=50 2-3=90 3-0=50", Path, 50, "fail false"},
		"failed copies":            {"0-1=100 1-2=1e-6 2-3=100 3-0=1e-6", Path, 0, "fail false"},
		"one way, senders count":   {"0>1=100 1>0=100 2>0=100 0>2=50 1>2=50 2>1=50", Path, 50, "unknown true"},
	} {
		r := &Report{Culprits: []Culprit{{Kind: c.kind, GBps: c.gbps, Verdict: record.Fail}}}
		tableOf(c.samples).downgradeIfSymmetric(r)
		expectByRule(t, rule, c.want, r.Culprits[0].Verdict, r.Doubt != "")
	}
}
