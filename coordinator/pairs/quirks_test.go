package pairs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// mildlySlowTable returns ten saved pairs, of which the first reach 95 % of the level and the rest 85 %, and a failed report.
func mildlySlowTable(title string, fast int) (*Table, *Report) {
	table := tableOf(strings.Repeat("0-1=95 ", fast) + strings.Repeat("1-2=85 ", 10-fast))
	table.Saved, table.Title = true, title
	return table, &Report{Levels: []Level{{Typical: 100}}, Culprits: []Culprit{{Verdict: record.Fail}, {Verdict: record.Fail}}}
}

func TestFewFasterPairsMayBeTheException(t *testing.T) {
	for rule, c := range map[string]struct {
		edit func(*Table, *Report)
		want string
	}{
		"one of ten":     {func(*Table, *Report) {}, "unknown true"},
		"one of six":     {func(t *Table, _ *Report) { t.Bandwidth = t.Bandwidth[:6] }, "unknown true"},
		"two of ten":     {func(t *Table, _ *Report) { t.Bandwidth[1].Value = 95 }, "fail false"},
		"one of five":    {func(t *Table, _ *Report) { t.Bandwidth = t.Bandwidth[:5] }, "fail false"},
		"a slower pair":  {func(t *Table, _ *Report) { t.plus("0-2=84.9") }, "fail false"},
		"measured":       {func(t *Table, _ *Report) { t.Saved = false }, "fail false"},
		"GPUs":           {func(t *Table, _ *Report) { t.GPUs = true }, "fail false"},
		"known leaves":   {func(t *Table, _ *Report) { t.Leaf = t.Nodes }, "fail false"},
		"two directions": {func(_ *Table, r *Report) { r.Levels = append(r.Levels, r.Levels[0]) }, "fail false"},
		"a limit":        {func(_ *Table, r *Report) { r.Levels[0].Absolute = 0.5 }, "fail false"},
	} {
		other, its := mildlySlowTable("all_reduce 16 ranks", 1)
		c.edit(other, its)
		other.downgradeIfFewAreFaster(its)
		expectByRule(t, rule, c.want, its.Verdict(), its.Doubt != "")
		table, r := mildlySlowTable("all_reduce 2 ranks", 8)
		table.DowngradeIfBimodal(r, other, its)
		expectByRule(t, rule+" in another table", c.want, r.Verdict(), r.Doubt != "")
	}
}

func TestTablesThatExcuseEachOther(t *testing.T) {
	for rule, c := range map[string]struct {
		edit func(*Table, *Report)
		want string
	}{
		"nodes in another order": {func(t *Table, _ *Report) { slices.Reverse(t.Nodes) }, "unknown true"},
		"other nodes":            {func(t *Table, _ *Report) { t.Nodes[1] = "x" }, "fail false"},
		"the same test":          {func(t *Table, _ *Report) { t.Title = "all_reduce 16 ranks" }, "fail false"},
		"another operation":      {func(t *Table, _ *Report) { t.Title = "alltoall 2 ranks" }, "fail false"},
		"a clearly slow pair":    {func(t *Table, _ *Report) { t.plus("0-2=84.9") }, "fail false"},
		"nothing established":    {func(_ *Table, r *Report) { r.Culprits = []Culprit{{Verdict: record.Unknown}} }, "unknown false"},
	} {
		other, its := mildlySlowTable("all_reduce 16 ranks", 1)
		table, r := mildlySlowTable("all_reduce 2 ranks", 8)
		c.edit(table, r)
		table.DowngradeIfBimodal(r, other, its)
		expectByRule(t, rule, c.want, r.Verdict(), r.Doubt != "")
	}
}

func TestPatternsOfHealthyGPUs(t *testing.T) {
	for rule, c := range map[string]struct {
		test  GPUTest
		model string
		kind  Kind
		gbps  float64 // of 400
		want  string
	}{
		"a staged path at 40 %":  {StagedCopy, "", Path, 160, "unknown true"},
		"a staged GPU":           {StagedCopy, "", Node, 320, "fail false"},
		"an A100 above 75 %":     {BidirectionalCopy, "A100-SXM4-40GB", Node, 301, "unknown true"},
		"an A100 at 75 %":        {BidirectionalCopy, "A100-SXM4-40GB", Node, 300, "fail false"},
		"an A100, one direction": {UnidirectionalCopy, "A100-SXM4-40GB", Path, 320, "fail false"},
		"an H200":                {BidirectionalCopy, "H200", Node, 320, "fail false"},
		"an unknown model":       {BidirectionalCopy, "", Path, 320, "fail false"},
	} {
		r := &Report{Levels: []Level{{Typical: 400}}}
		r.Culprits = []Culprit{{Kind: Node, GBps: 1, Verdict: record.Fail}, {Kind: c.kind, GBps: c.gbps, Verdict: record.Fail}}
		(&Table{Test: c.test, Platform: PlatformIn([]byte(c.model))}).downgradeKnownPatterns(r)
		expectByRule(t, rule, "fail "+c.want, r.Culprits[0].Verdict, r.Culprits[1].Verdict, r.Doubt != "")
	}
}

func TestFourNodesOnTwoSwitches(t *testing.T) {
	are := func(inside, across, slowest float64, edit func(*Table)) bool {
		table := tableOf(fmt.Sprintf("0-1=%g 0-2=100 1-3=%g 0-3=%[3]g 1-2=%[3]g 2-3=%[3]g 3-0=%[3]g", slowest, inside, across))
		table.Saved = true
		return editedTable(table, edit).isTwoPairsOfNodes()
	}
	expectByRule(t, "within 5 % inside", "true false", are(95, 50, 50, nil), are(94.9, 50, 50, nil))
	expectByRule(t, "within 5 % across", "true false", are(99, 52.5, 50, nil), are(99, 52.6, 50, nil))
	expectByRule(t, "15 % slower across", "true false", are(99, 85, 85, nil), are(99, 85.1, 85, nil))
	for rule, edit := range map[string]func(*Table){
		"GPUs": markAsGPUs, "one machine": markAsOneMachine,
		"measured":       func(t *Table) { t.Saved = false },
		"two rails":      func(t *Table) { t.Rails = 2 },
		"five nodes":     func(t *Table) { t.Nodes = append(t.Nodes, "n4") },
		"a missing pair": func(t *Table) { t.Bandwidth = t.Bandwidth[1:] },
	} {
		expectByRule(t, rule, "false", are(99, 50, 50, edit))
	}
}
