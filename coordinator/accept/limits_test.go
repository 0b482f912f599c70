package accept

import (
	"slices"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// An intra limit judges each node by its best size.
func TestRates(t *testing.T) {
	p := &Profile{Name: "site", Limits: []Limit{
		{Test: "all_reduce", Scope: record.IntraScope, Bytes: 1 << 20, AtLeast: 10, Unit: "GB/s", Source: "us"},
		{Test: "all_reduce", Scope: record.GlobalScope, Nodes: 8, AtLeast: 10, Unit: "GB/s", Source: "us"},
		{Test: pairTest, AtLeast: 1, Unit: "GB/s", Source: "us"},
	}}
	inside := func(bytes int64, a, b float64) record.Result { // a and b are each node's GB/s
		s := func(gbps float64) float64 { return float64(bytes) / gbps / 1e9 }
		return record.Result{Op: "all_reduce", Scope: record.IntraScope, Memory: record.MemoryHost, Ranks: 2, Groups: 2, Nodes: 2, Bytes: bytes, Hosts: []string{"a", "b"},
			Seconds: []float64{s(min(a, b))}, RankP50: []float64{s(a), s(a), s(b), s(b)}}
	}
	found := p.Rates([]record.Result{inside(1<<20, 5, 5), inside(4<<20, 20, 8), inside(64<<10, 99, 99)}, nil)
	var got []string
	for _, f := range found {
		got = append(got, f.Node+" "+string(f.Verdict))
	}
	if want := []string{"a pass", "b fail"}; !slices.Equal(got, want) {
		t.Fatalf("%q, want %q", got, want)
	}
	c := conclusion.Conclusion{Verdict: record.Pass, Speed: "all_reduce"}
	if missed := c.Reached("site", found); !missed || c.Verdict != record.Fail ||
		c.Speed != "all_reduce; MISSED profile site: b: all_reduce, intra, 1 MiB or more: 8.00 GB/s (64 Gb/s), expected at least 10 GB/s" {
		t.Errorf("%t %+v", missed, c)
	}
}

// A value that just misses its limit does not print like the limit, in either unit.
func TestNearMissIsVisible(t *testing.T) {
	for _, c := range []struct {
		limit Limit
		gbps  float64
		want  string
	}{
		{Limit{AtLeast: 390, Unit: "Gb/s"}, 48.72, "48.72 GB/s (389.8 Gb/s)"},
		{Limit{AtLeast: 10, Unit: "GB/s"}, 9.999, "9.999 GB/s (79.99 Gb/s)"},
		{Limit{AtLeast: 0.024, Unit: "GB/s"}, 0.0239, "0.0239 GB/s (0.191 Gb/s)"},
	} {
		if f := new(Profile).finding(&c.limit, "", c.gbps); f.Verdict != record.Fail || f.Got != c.want {
			t.Errorf("%s: %s, %q; want fail, %q", c.limit.Text(), f.Verdict, f.Got, c.want)
		}
	}
}
