package profile

import (
	"testing"

	"busbw/reports/record"
)

// Each predicate holds for the first value, and not for the second.
func TestThresholds(t *testing.T) {
	onNCCL := func(nodes int, gbps float64) *measurement {
		return &measurement{result: &record.Result{Engine: record.NCCLEngine, Ranks: 8 * nodes}, nodes: nodes, gbps: gbps}
	}
	isExcused := func(g *measurement) bool {
		predict := func(Shape) (Band, bool) { return Band{Slow: 200, Fast: 300}, true }
		return (&Profile{SourceNodes: 16}).excuseScale(record.Finding{Verdict: record.Fail}, g, predict).Verdict == record.Warn
	}
	rack := &Profile{GPUs: &GPUs{DomainNodes: 16}}
	limit := &Limit{Bytes: 1024, MaxBytes: 4096, Nodes: 2, MaxNodes: 4}
	for name, c := range map[string]struct {
		holds   func(float64) bool
		yes, no float64
	}{
		"hopeless": {func(x float64) bool {
			return new(Profile).predictedFinding(onNCCL(2, x), Band{200, 300}, predict200To300).Verdict != record.Unknown
		}, 99.9, 100.1},
		"within a prediction": {func(x float64) bool { return isExcused(onNCCL(17, x)) }, 200.1, 199.9},
		"beyond the sources":  {func(x float64) bool { return isExcused(onNCCL(int(x), 250)) }, 17, 16},
		"latency": {func(x float64) bool {
			return portTest(&record.Result{Op: "write_lat", Bytes: int64(x)}) == LatencyTest
		}, 64, 65},
		"full domains":     {func(x float64) bool { return rack.areFullDomains([]int{16, int(x)}) }, 12, 11},
		"a rounded size":   {func(x float64) bool { return limit.coversSize(int64(x)) }, 1022, 1021},
		"the least size":   {func(x float64) bool { return limit.coversSize(int64(x)) }, 1024, 512},
		"the largest size": {func(x float64) bool { return limit.coversSize(int64(x)) }, 4096, 4097},
		"the fewest nodes": {func(x float64) bool { return limit.coversNodes(int(x)) }, 2, 1},
		"the most nodes":   {func(x float64) bool { return limit.coversNodes(int(x)) }, 4, 5},
	} {
		if !c.holds(c.yes) || c.holds(c.no) {
			t.Errorf("%s: %t for %g, and %t for %g", name, c.holds(c.yes), c.yes, c.holds(c.no), c.no)
		}
	}
}
