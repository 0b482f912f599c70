package profile

import (
	"testing"

	"busbw/reports/record"
)

// A limit is lost to the GPUs' memory if its size was asked for, and not reached.
func TestLimitsBeyondMemory(t *testing.T) {
	const needed = 8 << 30
	p := &Profile{Limits: []Limit{{Test: "all_reduce", Scope: record.IntraScope, Bytes: needed, AtLeast: 1, Unit: "GB/s"}}}
	for _, c := range []struct {
		asked, reached int64
		want           int
	}{{needed, needed / 2, 1}, {2 * needed, needed / 2, 1}, {needed / 2, needed / 4, 0}, {2 * needed, needed, 0}, {0, needed / 2, 0}} {
		results := []record.Result{logRow("all_reduce", 1, 2, c.reached, 10), logRow("all_reduce", 1, 2, 1<<20, 10)}
		for i := range results {
			results[i].LoweredFrom = c.asked
		}
		if got := p.BeyondMemory(results); len(got) != c.want {
			t.Errorf("lowered from %d to %d bytes: %q, expected %d limits", c.asked, c.reached, got, c.want)
		}
	}
}
