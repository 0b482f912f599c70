package pairs

import "testing"

func TestPortsThatSlowedMidway(t *testing.T) {
	const twice = "0-1=100 0-2=50 0-3=50 "
	slowed := func(r Report, samples string) []string { return r.SlowedMidway(tableOf(samples)) }
	expectByRule(t, "80 % is not slow", "[]", slowed(Report{}, "0-1=100 0-2=80 0-3=80"))
	expectByRule(t, "rails are apart", "[]", slowed(Report{}, "0-1/1=100 0-2=50 0-3=50"))
	expectByRule(t, "directions are apart", "[]", slowed(Report{}, "0>1=100 0-2=50 0-3=50"))
	expectByRule(t, "each node once, in order", "[n0 n1 n4]",
		slowed(Report{}, "4>0=100 4>2=50 4>3=50 0>2=50 0>3=50 1-0=100 1-2=50 1-3=50 0-2=50 0-3=50"))
	expectByRule(t, "one machine", "[]", new(Report).SlowedMidway(editedTable(tableOf(twice), markAsOneMachine)))
	expectByRule(t, "all nodes passed", "[]", slowed(Report{Cleared: []string{"n0", "n1", "n2", "n3"}}, twice))
	expectByRule(t, "one node is open", "[n0]", slowed(Report{Cleared: []string{"n0", "n1", "n2"}}, twice))
	path := Report{Culprits: []Culprit{{Kind: Path, Nodes: []string{"n0", "n2"}}, {Kind: Port, Nodes: []string{"n0"}}}}
	expectByRule(t, "the end of a path that was fast before", "[n0]", slowed(path, "0-1=100 0-2=50"))
}

func TestSlowSenderHasNotSlowedDown(t *testing.T) {
	for first, want := range map[float64]int{24: 0, 48: 1} {
		table := &Table{Nodes: []string{"a", "b", "c"}, Rails: 1, Bandwidth: []Sample{
			{A: 0, B: 1, Value: first}, {A: 1, B: 0, Value: 48}, {A: 0, B: 2, Value: 24}, {A: 0, B: 1, Value: 24},
		}}
		if got := (&Report{}).SlowedMidway(table); len(got) != want {
			t.Errorf("a sends at %g GB/s, then at 24: %v slowed down, expected %d nodes", first, got, want)
		}
	}
}
