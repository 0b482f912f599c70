package accept

import (
	"maps"
	"strings"
	"testing"

	"busbw/coordinator/profile"
)

func TestTrayFailsOnlyWithTwoPartnersOfWhichOneIsFast(t *testing.T) {
	for name, c := range map[string]struct {
		blocks map[string]float64 // GB/s by trays, beside a-b and c-d at 190
		fails  bool               // x
	}{
		"slow with two":             {map[string]float64{"x-a": 95, "x-y": 95}, true},
		"the test ended after one":  {map[string]float64{"x-a": 95}, false},
		"its partners are slow too": {map[string]float64{"x-y": 95, "x-z": 95, "y-z": 95}, false},
		"fast with a third":         {map[string]float64{"x-a": 95, "x-b": 95, "x-c": 190}, false},
	} {
		maps.Copy(c.blocks, map[string]float64{"a-b": 190, "c-d": 190})
		var blocks []profile.Outcome
		for trays, gbps := range c.blocks {
			blocks = append(blocks, profile.Outcome{Hosts: strings.Split(trays, "-"), GBps: gbps})
		}
		if got := newNetworkPeers(blocks).Fails("x"); got != c.fails {
			t.Errorf("%s: fails %t, want %t", name, got, c.fails)
		}
	}
}
