package profile

import (
	"fmt"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func predict200To300(Shape) (Band, bool) { return Band{Slow: 200, Fast: 300}, true }

func TestShapeThatIsPredicted(t *testing.T) {
	for _, c := range []struct {
		rule, engine, domain string
		nodes, ranks         int
		want                 Shape
	}{
		{"three nodes", "nccl", "", 3, 24, Shape{Op: schedule.AllToAll, Bytes: 64, Nodes: 3, RanksPerNode: 8, NoRack: true}},
		{"in a rack", "nccl", InsideDomain, 2, 2, Shape{Op: schedule.AllToAll, Bytes: 64, Nodes: 2, RanksPerNode: 1}},
		{"not on NCCL", "native", "", 3, 24, Shape{}},
		{"unknown nodes", "nccl", "", 0, 24, Shape{}},
		{"one rank", "nccl", "", 1, 1, Shape{}},
		{"unequal nodes", "nccl", "", 3, 25, Shape{}},
	} {
		var asked Shape
		g := &measurement{op: schedule.AllToAll, nodes: c.nodes, domain: c.domain,
			result: &record.Result{Engine: c.engine, Ranks: c.ranks, Bytes: 64}}
		_, ok := new(Profile).band(func(s Shape) (Band, bool) {
			asked = s
			return Band{}, true
		}, g)
		if asked != c.want || ok != (c.want != Shape{}) {
			t.Errorf("%s: %+v, %t, expected %+v", c.rule, asked, ok, c.want)
		}
	}
}

func TestMissBeyondTheScaleOfItsSources(t *testing.T) {
	for _, c := range []struct {
		rule         string
		sourceNodes  int
		gbps         float64
		predict      Predictor
		before, want record.Verdict
	}{
		{"at the slow end", 12, 200, predict200To300, record.Fail, record.Warn},
		{"below it", 12, 199.9, predict200To300, record.Fail, record.Fail},
		{"a source has as many nodes", 13, 200, predict200To300, record.Fail, record.Fail},
		{"the limit holds at any scale", 0, 200, predict200To300, record.Fail, record.Fail},
		{"no prediction", 12, 200, nil, record.Fail, record.Fail},
		{"a pass", 12, 400, predict200To300, record.Pass, record.Pass},
	} {
		g := &measurement{nodes: 13, gbps: c.gbps, result: &record.Result{Engine: record.NCCLEngine, Ranks: 104}}
		f := (&Profile{SourceNodes: c.sourceNodes}).excuseScale(record.Finding{Verdict: c.before}, g, c.predict)
		expectThat(t, c.rule, string(c.want), f.Verdict)
	}
}

// These measurements have no size, which excuses them.
func TestResultBelowHalfOfItsPrediction(t *testing.T) {
	judged := func(all ...measurement) string {
		for i := range all {
			all[i].group, all[i].nodes = fmt.Sprint(i), 1
			all[i].result = &record.Result{Op: all[i].op.String(), Engine: record.NCCLEngine, Ranks: 8}
		}
		return foundAs(findingid.Limit, new(Profile).predictedFindings(all, map[testKey]bool{}, predict200To300)...)
	}
	expectThat(t, "half of the slow end", ":warn :unknown", judged(measurement{gbps: 99.9}, measurement{gbps: 100}))
	expectThat(t, "equal findings are one", ":warn", judged(measurement{}, measurement{}))
	expectThat(t, "two tests are two", ":warn :warn", judged(measurement{}, measurement{op: schedule.AllToAll}))
	expectThat(t, "several nodes", ":warn", judged(measurement{scope: record.IntraScope, hosts: []string{"a", "b"}}))
	expectThat(t, "another scope", ":warn", judged(measurement{scope: record.GlobalScope, hosts: []string{"a"}}))
}

// Of each group, the fastest result at the largest size meets the prediction for its shape.
func TestPredictionJudgesTheLargestSize(t *testing.T) {
	on := func(node string, bytes int64, gbps float64) measurement {
		r := &record.Result{Op: "all_reduce", Engine: record.NCCLEngine, Ranks: 2, Bytes: bytes}
		return measurement{result: r, scope: record.IntraScope, hosts: []string{node}, group: node, nodes: 1, bytes: bytes, gbps: gbps}
	}
	predict := func(s Shape) (Band, bool) {
		return Band{200, 300}, s == Shape{Bytes: 8, Nodes: 1, RanksPerNode: 2, NoRack: true}
	}
	all := []measurement{on("a", 4, 900), on("a", 8, 99), on("a", 2, 900), on("b", 8, 99), on("c", 8, 99), on("c", 8, 101), on("c", 8, 98)}
	judged := map[testKey]bool{}
	expectValues(t, "[]", new(Profile).predictedFindings(all, judged, nil))
	expectValues(t, "[a:warn b:warn c:unknown]", valuesOf(new(Profile).predictedFindings(all, judged, predict)))
	expectValues(t, "[]", new(Profile).predictedFindings(all, judged, predict))
}
