package pairs

import (
	"slices"
	"strings"
	"testing"
)

func TestUntested(t *testing.T) {
	for name, c := range map[string]struct {
		isDropped func(Sample) bool
		want      string
	}{
		"whole":                         {never, ""},
		"a port":                        {onPort21, "$ rail 1 (no value)"},
		"a node":                        {onNode2, ""}, // it does not pass
		"a rail that few have":          {func(s Sample) bool { return s.Rail == 1 && s.A+s.B > 1 }, ""},
		"each pair in one way":          {func(s Sample) bool { return s.A > s.B }, ""},
		"each pair in one way, but one": {func(s Sample) bool { return s.A > s.B && s.A+s.B != 3 }, ""},
		"a node does not send":          {func(s Sample) bool { return s.A == 2 }, "sending from $ (no value)"},
		"a node does not receive":       {func(s Sample) bool { return s.B == 2 }, "receiving on $ (no value)"},
	} {
		table := railsTable(6, 2, 48, never, OneWay)
		table.Bandwidth = slices.DeleteFunc(table.Bandwidth, c.isDropped)
		if got := strings.Join(table.Untested(), "; "); got != strings.ReplaceAll(c.want, "$", table.Nodes[2]) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestPortsBeyondTheRailsAreUntested(t *testing.T) {
	for ports, gaps := range map[int]int{1: 0, 2: 0, 3: 1} {
		table := railsTable(6, 2, 48, never, OneWay)
		table.portCounts.Count = ports
		if got := table.Untested(); len(got) != gaps {
			t.Errorf("2 rails on %d ports: %q", ports, got)
		}
	}
}
