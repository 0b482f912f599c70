package measure

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/profile"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// h100Limits returns the limits of the shipped profile, without the hardware that simulated nodes lack.
func h100Limits(t *testing.T) *profile.Profile {
	p, err := profile.Builtin("hgx-h100-ndr")
	if err != nil {
		t.Fatal(err)
	}
	p.GPUs, p.NICs = nil, nil
	return p
}

// The estimate is within a quarter of the simulated duration.
func TestEstimatedDuration(t *testing.T) {
	for _, c := range skiptest.First(1, []struct {
		nodes, ranks int
		change       func(*AcceptOptions)
	}{
		{1, 8, func(o *AcceptOptions) { o.Profile = h100Limits(t) }},
		{2, 8, func(o *AcceptOptions) { o.Profile = h100Limits(t) }},
		{16, 8, func(o *AcceptOptions) { o.Profile = h100Limits(t) }},
		{6, 2, func(o *AcceptOptions) { o.Time = time.Second }},
		{6, 2, func(o *AcceptOptions) { o.Memory = record.MemoryHost }},
		{5, 2, func(o *AcceptOptions) { o.Soak = 10 * time.Minute }},
		{6, 2, func(o *AcceptOptions) { o.Engine = record.NCCLEngine }},
		{40, 2, func(*AcceptOptions) {}},
	}) {
		simulate(t, fmt.Sprint(c.nodes), func(t *testing.T) {
			if testing.Short() && c.nodes > 6 {
				t.Skip("takes seconds")
			}
			sim, o := gpuAcceptance(t, c.nodes, c.ranks, "")
			sim.GPUs.Busbw = func([]int, int) float64 { return 480 }
			c.change(&o)
			estimate := (&acceptRun{launcher: &launcher{members: sim.Workers()}, opts: o}).estimate()
			var log strings.Builder
			began := time.Now()
			got, err := Accept(t.Context(), setupOn(sim, &log), o)
			if err != nil {
				t.Fatal(err)
			}
			took := time.Since(began)
			t.Logf("estimated %s, simulated %s", estimate, took)
			if ratio := estimate.Seconds() / took.Seconds(); ratio < 0.75 || ratio > 1.25 {
				t.Errorf("the estimate is %.2f times the duration", ratio)
			}
			last := fmt.Sprintf("stage %[1]d of %[1]d, ", len(got.Stages))
			if !strings.HasPrefix(log.String(), "estimated duration: "+formatMinutes(estimate)) || !strings.Contains(log.String(), last) {
				t.Errorf("no estimate, or no %q:\n%s", last, &log)
			}
			if alone := strings.Contains(got.Conclusion.Nodes, accept.AloneText); alone != (c.nodes == 1) {
				t.Errorf("headline: %s", got.Conclusion.Nodes)
			}
		})
	}
}
