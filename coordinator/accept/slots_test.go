package accept

import (
	"testing"

	"busbw/reports/record"
)

// A lane carries 128/130 of its GT/s. The payload is 256/280 of that, less 3 %: 0.873 Gb/s for each GT/s.
// The flits of Gen6 carry 242/256 instead.
func TestPayloadRatesOfSlots(t *testing.T) {
	for gts, want := range map[float64]string{5: "[]", 8: "[4 28 8 56 16 112]", 16: "[4 56 8 112 16 224]", 32: "[4 112 8 224 16 447]",
		64: "[4 215 8 429 16 858]"} {
		var got []any
		for _, lanes := range []int{2, 4, 8, 16} {
			if s, ok := slotOf(record.Finding{Slot: &record.Slot{GTs: gts, Lanes: lanes}}); ok {
				got = append(got, lanes, s.gbps/gbit)
			}
		}
		expectValues(t, want, got)
	}
}

func TestWhichSlotsARateSuggests(t *testing.T) {
	for rule, c := range map[string]struct {
		gbps, healthy float64
		want          string
	}{
		"7 % below 224 is 208.32":     {208.4, 400, "[Gen4 x16 Gen5 x8]"},
		"further below":               {208.3, 400, "[]"},
		"7 % above 224 is 239.68":     {239.6, 400, "[Gen4 x16 Gen5 x8]"},
		"further above":               {239.7, 400, "[]"},
		"half of a slot of Gen6":      {429, 780, "[Gen5 x16 Gen6 x8]"},
		"healthy ones have 20 % more": {112, 134.5, "[Gen3 x16 Gen4 x8 Gen5 x4]"},
		"they may have the same slot": {112, 134.4, "[]"},
		"the slowest slot of a NIC":   {56, 400, "[Gen3 x8 Gen4 x4]"},
		"a slot that no NIC is in":    {28, 400, "[]"},
	} {
		var names []string
		for _, s := range slotsMatching(c.gbps*gbit, c.healthy*gbit) {
			names = append(names, s.name)
		}
		expectThat(t, rule, c.want, names)
	}
}
