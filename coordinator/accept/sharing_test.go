package accept

import (
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func copiesOnNodes(f record.Finding, nodes string) (found []record.Finding) {
	for f.Node = range strings.FieldsSeq(nodes) {
		found = append(found, f)
	}
	return found
}

func TestOnlySettingsAreSharedChecks(t *testing.T) {
	for want, ids := range map[string][]string{
		"ss.": {findingid.PCIeACS, findingid.PCIeIOMMU, findingid.IOMMU, findingid.PCIeTransfers, findingid.GPUDirect, findingid.GPUPower,
			findingid.GPUMIG, findingid.RDMAPKey, findingid.RDMAGID, findingid.RDMAGIDIndex, findingid.Memlock},
		"aa.": {findingid.Member, findingid.NodeAnswer, findingid.GPUXid, findingid.RDMAPortState, findingid.PCIeLink, findingid.NICLoopback},
	} {
		for _, id := range ids {
			found := append(copiesOnNodes(failureAt("", id), "a b"), judgedAs(record.Warn, failureAt("c", id)))
			expectThat(t, id, want, sharedLetters(Input{Findings: found}))
		}
	}
}

func TestWhichSpeedsAreShared(t *testing.T) {
	expect := func(rule, want string, lists ...[]record.Finding) {
		t.Helper()
		expectThat(t, rule, want, sharedLetters(Input{Findings: slices.Concat(lists...)}))
	}
	x, y := ratesOf("x", 100, 100, 100), ratesOf("y", 100, 100, 100)
	expect("exactly 25 % below the better of few", "ss", ratesOf("", 100, 75))
	expect("exactly 5 % below the median", "sssss", ratesOf("", 100, 100, 100, 100, 95))
	expect("four are few", "ssss", ratesOf("", 100, 100, 100, 80))
	expect("rates below 1 GB/s", "ss", ratesOf("", 0.5, 0.5))
	expect("a slower part on most nodes", "ssssssss", x, y, ratesOf("z", 80, 60))
	expect("a slower part on one", "sssssssa", x, y, ratesOf("z", 95, 80))
	expect("a transfer that failed has no rate", "ssssaaaa", ratesOf("", 100, 100, 100, 80, 0, 0, 0, 0))
	expect("untested nodes do not count", ".....ss", passingNodes(5).Findings, ratesOf("", 100, 100))
	for _, other := range []func(*record.Finding){
		func(f *record.Finding) { f.ID = findingid.Soak }, func(f *record.Finding) { f.Measured.Test = "other" },
		func(f *record.Finding) { f.Measured.Heading = "other" },
	} {
		expect("another test", "ssa", x[:2], []record.Finding{variantOf(x[2], other)})
	}
	expect("a failed transfer of all", "ssa", x[:2], []record.Finding{variantOf(x[2], func(f *record.Finding) {
		f.Measured.Value, f.Nodes = 0, []string{"n0", "n1", "n2"}
	})})
	expectThat(t, "less latency is better", "0.25", rateOf(record.Measured{Value: 4, AtMost: true}))
}

// Three of five nodes have a port at 14 GB/s, each on another rail.
func TestSlowPortsAreComparedWithAllPairs(t *testing.T) {
	letters := func(others pairs.Sample) string {
		in := pairedInput(culpritAt14(pairs.Port, "a", 0), culpritAt14(pairs.Port, "b", 1), culpritAt14(pairs.Port, "c", 2))
		in.Table.Bandwidth, in.Findings = slices.Repeat([]pairs.Sample{others}, 9), in.pairFindings()
		for i := range in.Findings {
			in.Findings[i].Device = nicOf(i)
		}
		return sharedLetters(*in)
	}
	expectValues(t, "aaa sss", letters(pairs.Sample{Value: 48}), letters(pairs.Sample{Value: 14.5}))
	expectThat(t, "only with their direction", "sss", letters(pairs.Sample{Value: 48, Direction: pairs.Both}))
	m := measuredOf(new(culpritAt14(pairs.Port, "a")))
	expectValues(t, "14 45 GB/s true", m.Value, m.Limit, m.Unit, m.Network)
	expectThat(t, "failed transfers have no rate", "0 0",
		measuredOf(&pairs.Culprit{GBps: pairs.FailedGBps}).Value, measuredOf(&pairs.Culprit{GBps: 14, Wrong: true}).Value)
}

func TestBlockAtThreeQuartersIsAlike(t *testing.T) {
	m := record.Measured{Limit: 200}
	blocks := []Block{{GBps: 100, Failed: true, Measured: m}, {GBps: 75, Failed: true, Measured: m}}
	markAlike(blocks)
	expectValues(t, "true true", blocks[0].Alike, blocks[1].Alike)
}

func TestNumbersOfSharedFailures(t *testing.T) {
	expect := func(rule, want string, lists ...[]record.Finding) {
		t.Helper()
		text := new(Input).newSharing(lists...).summary()
		expectThat(t, rule, want, statedNumbers(strings.ReplaceAll(text, " one ", " 1 ")))
	}
	check := func(id, nodes string) []record.Finding { return copiesOnNodes(failureAt("", id), nodes) }
	acs, healthy, slow := check(findingid.PCIeACS, "n0 n1 n2"), passingNodes(5).Findings, ratesOf("", 170, 160, 140)
	expect("nothing is shared", "[]", healthy, acs[:2])
	expect("all nodes, one check", "[3 1]", acs, check(findingid.Memlock, "n0"))
	expect("four of five nodes, two checks", "[4 5 2]", healthy, acs, check(findingid.Memlock, "n1 n2 n3"))
	expect("160 of 200 is the median miss", "[3 1 20]", slow)
	expect("a check, and the worse of two limits", "[3 1 2 40]", acs, slow,
		copiesOnNodes(missingLimitAt(120, failureAt("", findingid.Soak)), "n0 n1"))
}

func TestWhyAFailedNodeIsNotBlamed(t *testing.T) {
	type findings = []record.Finding
	acs, xid, slow := failureAt("a", findingid.PCIeACS), failureAt("a", findingid.GPUXid), missingLimitAt(100, failureAt("a", findingid.Limit))
	job := judgedAs(record.Warn, failureAt("a", findingid.GPUProcesses))
	r := Report{shared: *new(Input).newSharing(copiesOnNodes(acs, "a b")),
		Causes: []Cause{{root: problemOfCulprit(culpritAt14(pairs.Undecided, "a b"))}}}
	for rule, c := range map[string]struct {
		verdict  record.Verdict
		status   Status
		findings findings
		want     string // it fails like most; beside a job; the clauses of the headline
	}{
		"a shared setting":     {record.Fail, Unverified, findings{acs}, "true false 2"},
		"slow beside a job":    {record.Fail, Unverified, findings{acs, slow, job}, "false true 0"},
		"a fault beside a job": {record.Fail, Unverified, findings{xid, job}, "false false 0"},
		"it is blamed":         {record.Fail, Failed, findings{acs, job}, "false false 0"},
		"it did not fail":      {record.Unknown, Unverified, findings{job}, "false false 0"},
	} {
		r.Nodes = []NodeReport{{Node: "a", Verdict: c.verdict, Status: c.status, Findings: c.findings}}
		expectThat(t, rule, c.want, r.failsLikeMost(&r.Nodes[0]), r.failsBesideAJob(&r.Nodes[0]), len(r.sharedClauses()))
	}
}

// The limit is 200 GB/s.
func TestThresholdsOfLikeItsPeers(t *testing.T) {
	for rule, c := range map[string]struct {
		want string
		gbps []float64
	}{
		"5 % below the median of five":  {"s.....", []float64{191, 201, 201, 201, 201, 201}},
		"just below that":               {"a.....", []float64{190.9, 201, 201, 201, 201, 201}},
		"five with itself":              {"s....", []float64{199, 201, 201, 201, 201}},
		"5 % below a single peer":       {"s.", []float64{191, 201}},
		"just below that peer":          {"a.", []float64{190.9, 201}},
		"two peers have no noise":       {"a..", []float64{190, 201, 220}},
		"slow parts are not peers":      {"aa...s", []float64{100, 100, 201, 201, 201, 199}},
		"nor do they widen the margin":  {"aaaa....", []float64{186, 186, 186, 186, 201, 201, 201, 201}},
		"a slow part beside a near one": {"as....", []float64{150, 199, 201, 201, 202, 202}},
	} {
		expectThat(t, rule, c.want, sharedLetters(Input{Findings: ratesOf("", c.gbps...)}))
	}
	flagged := ratesOf("", 200.1, 201, 201, 201, 201) // as a port that misses the limit with most partners
	flagged[0].Verdict = record.Fail
	expectThat(t, "its median reaches the limit", "s....", sharedLetters(Input{Findings: flagged}))
	relative := ratesOf("", 199, 201, 201, 201, 201)
	relative[0].Measured.Relative = true
	expectThat(t, "it stood out from other peers", "a....", sharedLetters(Input{Findings: relative}))
}

// The dips of an unsteady port are judged by its own usual rate, so there is no limit that a user could agree on.
func TestUnsteadyPortKeepsItsRemedyAmongNoisyPeers(t *testing.T) {
	in := cluster(6, 1, nil, nil)
	for i := range in.Table.Bandwidth {
		in.Table.Bandwidth[i].Value = 42 + float64(i%13)
	}
	in.Pairs.Culprits = []pairs.Culprit{{Kind: pairs.Port, Nodes: []string{"n1"}, Verdict: record.Warn, Confidence: record.ConfidenceMedium,
		GBps: 43, Want: 46, Unsteady: &pairs.Dips{Slow: 9, Tests: 180}, Why: []string{"it lagged"}}}
	said := strings.Join(strings.Fields(screenOf(t, Judge(in))), " ")
	if !strings.Contains(said, pairs.UnsteadyRemedy) || strings.Contains(said, likePeersRemedy) {
		t.Error(said)
	}
}
