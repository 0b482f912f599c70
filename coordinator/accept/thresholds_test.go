package accept

import (
	"slices"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Each rule applies to the values of inside, and not to those of outside.
func TestThresholdsOfRules(t *testing.T) {
	hasCause := func(want reason) func(float64) bool {
		return func(gbps float64) bool {
			got, _ := (&diagnosis{gbps: gbps, healthyGBps: 1000_000, culprit: new(pairs.Culprit)}).causeFromRate()
			return got == want
		}
	}
	loopback := func(gbps, line float64) *record.Result {
		return new(loopbackResult("n0", "mlx5_0", record.MemoryHost, gbps, line))
	}
	ports := &profile.Profile{GPUs: &profile.GPUs{NVLinks: 18, DomainNodes: 16}, NICs: &profile.NICs{Gbps: 400},
		Limits: []profile.Limit{{Test: profile.LoopbackTest, AtLeast: 40}}}
	for name, c := range map[string]struct {
		applies         func(float64) bool
		inside, outside []float64
	}{
		"half of the lanes":      {hasCause(halfWidth), []float64{421e3, 599e3}, []float64{419e3, 601e3}},
		"a quarter of the lanes": {hasCause(quarterWidth), []float64{211e3, 289e3}, []float64{209e3, 291e3}},
		"a setting": {func(x float64) bool {
			return (&diagnosis{gbps: x, healthyGBps: 100, checks: []record.Finding{{ID: findingid.PCIeACS}}}).setting() != nil
		}, []float64{1, 96.9}, []float64{97.1}},
		"without NVLink": {func(x float64) bool {
			f := record.Finding{ID: findingid.Limit, Measured: record.Measured{Value: x, Limit: 400}}
			return (&Input{Profile: ports}).diagnoseLimit(&problem{finding: f, places: []place{{Device: record.Device{Class: record.GPUs}}}}) != nil
		}, []float64{0.5, 49.9}, []float64{0, 50.1}},
		"above the line rate": {func(x float64) bool {
			table := &pairs.Table{Nodes: []string{"a", "b"}, Bandwidth: []pairs.Sample{{B: 1, Value: x}}}
			in := Input{Profile: ports, Table: table, indexed: &index{pairKind: pairs.TestKind{Link: record.LinkVerbs}}}
			return in.aboveLineRate() != nil
		}, []float64{51.01}, []float64{50.99}},
		"a port of the profile": {func(x float64) bool { return ports.DeviceLimit(loopback(10, x)) != nil }, []float64{380.1}, []float64{379.9}},
		"enough for two memories": {func(x float64) bool {
			_, ok := memoryTestOf(&record.Result{Bytes: int64(x), Seconds: []float64{1}})
			return ok
		}, []float64{1 << 20}, []float64{1<<20 - 1}},
		"a straggler among ranks": {func(x float64) bool {
			times := append(slices.Repeat([]float64{1}, int(x)-1), 2)
			r := record.Result{Scope: record.IntraScope, Groups: 1, Hosts: []string{"a"}, Ranks: int(x), RankP50: times, Start: "x", Bytes: 1 << 20}
			return (&Input{Results: []record.Result{r}}).slowRank() != nil
		}, []float64{4}, []float64{3}},
	} {
		for _, x := range slices.Concat(c.inside, c.outside) {
			if want := slices.Contains(c.inside, x); c.applies(x) != want {
				t.Errorf("%s at %g: want %t", name, x, want)
			}
		}
	}
}

func TestKnownPartners(t *testing.T) {
	if PartnersFor(1) != minPartners || PartnersFor(10) != 20 {
		t.Errorf("partners: %d and %d", PartnersFor(1), PartnersFor(10))
	}
}
