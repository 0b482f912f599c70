package profile

import (
	"slices"
	"testing"

	"busbw/reports/record"
)

// NICs count by their links, and the limits of a pair follow the rate of a plane.
func TestLinksInAProfile(t *testing.T) {
	nics := func(n int, gbps, adapter float64, links ...float64) []record.NIC {
		return slices.Repeat([]record.NIC{{RDMA: true, Up: new(true), Gbps: &gbps, AdapterGbps: adapter, Links: links}}, n)
	}
	for name, c := range map[string]struct {
		nics  []record.NIC
		count int
		gbps  float64
		want  record.Verdict
		limit float64
	}{
		"bonds as ports":        {nics(8, 400, 0, 200, 200), 16, 200, record.Pass, 360},
		"bonds as NICs":         {nics(8, 400, 0, 200, 200), 8, 400, record.Pass, 360},
		"slow members":          {nics(8, 300, 0, 200, 100), 16, 200, record.Fail, 360},
		"planes":                {nics(8, 800, 800, 200, 200, 200, 200), 8, 400, record.Pass, 180},
		"a NIC is missing":      {nics(7, 800, 800, 200, 200, 200, 200), 8, 400, record.Fail, 180},
		"a device per plane":    {nics(32, 200, 800), 8, 800, record.Pass, 90},
		"planes at full rate":   {nics(8, 800, 800, 400, 400), 8, 400, record.Pass, 360},
		"twice as many, slower": {nics(16, 200, 0), 8, 400, record.Fail, 360},
	} {
		p := &Profile{NICs: &NICs{Count: c.count, Gbps: c.gbps}, Limits: []Limit{{Test: PairTest, AtLeast: 360}}}
		node := record.Topology{NICs: c.nics}
		found, _ := p.Hardware(node)
		if limit := p.For(FoundInTopologies([]record.Topology{node})).Limits[0].AtLeast; found[0].Verdict != c.want || limit != c.limit {
			t.Errorf("%s: %+v, limit %g", name, found[0], limit)
		}
	}
}
