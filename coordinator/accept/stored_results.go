package accept

import (
	"io"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/stats"
	"busbw/reports/terminal"
)

// WorstMeasured returns the lowest bandwidth of each test among the stored results of an acceptance, named as its report
// would name it. It includes the tests that the report does not list, and has neither limits nor verdicts.
func WorstMeasured(results []record.Result) (worst []record.ClusterResult) {
	at := map[record.NodeTest]int{}
	add := func(m record.Measured) {
		if !hasValue(m) {
			return
		}
		test := record.NodeTest{Heading: m.Heading, Unit: "GB/s", Network: m.Network, ID: m.ID, Collective: m.Collective}
		if i, seen := at[test]; seen {
			worst[i].Value = min(worst[i].Value, m.Value)
			return
		}
		at[test] = len(worst)
		worst = append(worst, record.ClusterResult{NodeTest: test, NodeCell: record.NodeCell{Value: m.Value}})
	}
	for i := range results {
		for _, m := range bandwidthsOf(&results[i]) {
			add(m)
		}
	}
	for _, m := range portBandwidths(results) {
		add(m)
	}
	return worst
}

// WriteWorst writes the table of an acceptance that has no report, as far as its results show it.
func WriteWorst(out io.Writer, results []record.Result) error {
	between := [][]string{{strings.ToUpper(render.BetweenNodes), "WORST"}}
	inside := [][]string{{strings.ToUpper(render.InsideNodes), "WORST"}}
	for _, r := range WorstMeasured(results) {
		row := []string{textfmt.SanitizeText(r.Heading), textfmt.PreciseRate(r.Value) + " " + r.Unit}
		if r.Network {
			between = append(between, row)
		} else {
			inside = append(inside, row)
		}
	}
	withResults := sliceutil.Filter([][][]string{between, inside}, func(rows [][]string) bool { return len(rows) > 1 })
	if len(withResults) == 0 {
		return nil
	}
	return terminal.WriteColumns(out, slices.Concat(withResults...))
}

// bandwidthsOf returns the bandwidth of a device, or of each group of a collective.
func bandwidthsOf(r *record.Result) (all []record.Measured) {
	if r.Error != "" || r.HasWrongData() || r.Scope == record.PairScope {
		return nil
	}
	if r.Scope == record.DeviceScope {
		return []record.Measured{{ID: record.DeviceTest(r.Op, r.InGPU()), Heading: deviceTestName(r), Value: profile.DeviceGBps(r)}}
	}
	op, err := schedule.ParseOp(r.Op)
	if err != nil || len(r.Seconds) == 0 {
		return nil
	}
	add := func(nodes int, gbps float64) {
		m := record.Measured{Value: gbps}
		profile.SetCollective(&m, r, nodes)
		all = append(all, m)
	}
	switch r.Scope {
	case record.IntraScope:
		for _, gbps := range profile.GroupBusbw(r, op) {
			add(1, gbps)
		}
	case record.BlockScope:
		for g, gbps := range profile.GroupBusbw(r, op) {
			if nodes := len(blockHosts(r, g)); nodes > 1 {
				add(nodes, gbps)
			}
		}
	case record.GlobalScope:
		gbps, _ := profile.Busbw(op, r.Ranks, r.Bytes, stats.Median(r.Seconds))
		add(r.Nodes, gbps)
	}
	return all
}

// portBandwidths returns the best bandwidth of each port in each direction of the pair tests.
func portBandwidths(results []record.Result) (all []record.Measured) {
	table, _, err := pairs.FromResults(OwnPairTests(results))
	if err != nil {
		return nil
	}
	for _, direction := range []pairs.Direction{pairs.OneWay, pairs.Both} {
		for _, gbps := range slices.Concat(bestOfPorts(table, direction)...) {
			all = append(all, record.Measured{ID: portTest(direction), Heading: "port, " + direction.String(), Network: true, Value: gbps})
		}
	}
	return all
}

// OwnPairTests returns the pair tests that an acceptance judges ports by. Those on NCCL only confirm them.
func OwnPairTests(results []record.Result) []record.Result {
	return sliceutil.Filter(results, func(r record.Result) bool { return r.Scope == record.PairScope && r.Engine != record.NCCLEngine })
}
