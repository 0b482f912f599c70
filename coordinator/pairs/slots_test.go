package pairs

import (
	"slices"
	"testing"

	"busbw/reports/record"
)

// Only the NIC mlx5_1 is in a narrow slot. One node that uses it on rail 0 must not lower the limit of that rail.
func TestRailHasTheLimitOfMostNodes(t *testing.T) {
	limits := Limits{GBps: 90, Slots: []SlotLimits{{NIC: "mlx5_1", GBps: 45}}}
	for gbps, want := range map[float64]record.Verdict{91: record.Pass, 89: record.Fail} {
		table := railsTable(5, 2, gbps, func(s Sample) bool { return s.Rail == 0 }, OneWay)
		table.ports = slices.Repeat([]string{"mlx5_0:1", "mlx5_1:1"}, 5)
		table.ports[0] = "mlx5_1:1"
		r, err := Judge(table, limits)
		if err != nil {
			t.Fatal(err)
		}
		if r.Verdict() != want || (len(r.Good()) == 5) != (want == record.Pass) {
			t.Errorf("rail 0 at %g GB/s: %s, expected %s; good: %q", gbps, r.Verdict(), want, r.Good())
		}
	}
}
