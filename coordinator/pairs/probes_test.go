package pairs

import (
	"slices"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/record"
)

func TestProbeNamesItsNodesAndRail(t *testing.T) {
	expectValues(t, "n2 → n0 rail 1", tableOf("0-2/1=1").probe(2, 0, 1, OneWay).Name)
	expectValues(t, "n0 with n2", tableOf("0-2=1").probe(0, 2, 0, Both).Name)
}

func TestSlowPortIsConfirmedWithAControl(t *testing.T) {
	expect := func(rule string, l *locator, want string) {
		l.proposeConfirmations()
		expectByRule(t, rule, want, probesOf(l.report.Next))
	}
	slow := func(s side, samples string) *locator {
		return goodPortsLocator(tableOf(samples)).withPorts(bad, 1, s, 1)
	}
	const three = "1-3/1=50 1-0/1=50 1-4/1=50 "
	expect("the lowest good partner", slow(duplex, three), "[1-0/1 2-0/1]")
	expect("a sender", slow(sends, "1>3/1=50"), "[1>3/1 0>3/1]")
	expect("a receiver", slow(receives, "3>1/1=50"), "[3>1/1 3>0/1]")
	expect("a suspect is neither partner nor control", slow(duplex, three+"1-0/1=50!").withPorts(suspect, 1, duplex, 0), "[1-3/1 2-3/1]")
	expect("no control across a gap", slow(duplex, three).withGap(1, 0, -1, 1, 0, 0), "[1-0/1 3-0/1]")
	expect("already measured alone", slow(duplex, three+"1-0/1=50! 2-3/1=50").withPorts(bad, 1, duplex, 2), "[2-3/1 0-3/1]")
	expect("again if it has only two partners", slow(duplex, "1-0/1=50! 1-3/1=50"), "[1-0/1 2-0/1]")
	expect("no good partner", slow(duplex, "1-2/1=50 2-3/1=50").withPorts(bad, 1, duplex, 2), "[2-3/1 0-3/1]")

	l := goodPortsLocator(tableOf(forNumbers("%d-0=50", 1, 5) + "3-0/1=50"))
	l.withPorts(bad, 0, duplex, 1, 2, 3, 4, 5).withPorts(bad, 1, duplex, 3)
	for u := range l.t.unit(5, 0, sends) {
		l.byLeafSwitch[u] = true
	}
	expect("three nodes represent a leaf", l, "[1-0/0 2-0/0 3-0/0 3-0/1 1-0/1 5-0/0]")
}

func TestEachProbeRunsOnce(t *testing.T) {
	parse := func(samples string) (probes []Probe) { // "!" asks for a repeat
		for _, s := range tableOf(samples).Bandwidth {
			probes = append(probes, Probe{A: s.A, B: s.B, Rail: s.Rail, Direction: s.Direction, repeat: s.Alone})
		}
		return probes
	}
	expect := func(rule, measured, next, try, want string) {
		r := &Report{Next: parse(next), Culprits: []Culprit{{Try: parse(try)}}}
		r.dedupProbes(tableOf(measured))
		expectByRule(t, rule, want, probesOf(r.Next))
	}
	expect("culprits come last", "", "2-3=0", "0-1=0 2-3=0", "[2-3/0 0-1/0]")
	expect("under load is not alone", "0-1=9", "0-1=0", "", "[0-1/0]")
	expect("both ways has no order", "2-3/1=9!", "2-3/1=0 3-2/1=0 2-3=0 2>3/1=0", "", "[2-3/0 2>3/1]")
	expect("one way has", "0>1=9!", "0>1=0 1>0=0", "", "[1>0/0]")
	expect("one repeat", "0-1=9!", "0-1=0!", "0-1=0!", "[0-1/0]")
	r := &Report{Next: parse(forNumbers("0-%d=0", 1, 65))}
	r.dedupProbes(&Table{})
	expectByRule(t, "at most 64", "64", len(r.Next))
}

func TestChoiceOfANewPartner(t *testing.T) {
	over := func(samples string) *locator { return goodPortsLocator(tableOf(samples)) }
	expect := func(rule string, l *locator, want string, nodes ...int) {
		var units []int
		for _, n := range nodes {
			for _, s := range sidesOf(l.lv.Direction) {
				units = append(units, l.t.unit(n, l.t.Rails-1, s))
			}
		}
		expectByRule(t, rule, want, probesOf(l.probesWithNewPartners(units)))
	}
	expect("the first new one", over("0-1=100 2-3=100"), "[0-2/0]", 0)
	expect("node 0", over("2-3=50"), "[2-0/0]", 2)
	expect("a good one", over("0-3=50").withPorts(suspect, 0, duplex, 1), "[0-2/0]", 0)
	expect("not across a gap", over("0-3/1=50").withGap(1, 0, 1, 0, 0), "[0-2/1]", 0)
	expect("the fewest slow pairs", over("0-4=50 1-4=50 1-4=50 2-4=50 3-4=50"), "[0-2/0]", 0)
	expect("a pair at the threshold is fast", over("0-4=50 1-4=94.9 2-4=95"), "[0-2/0]", 0)
	expect("an unused one, even with slow pairs", over("0-1=50 3-4=50 3-4=50"), "[0-2/0 1-3/0]", 0, 1)
	expect("a used one if none is left", over("1-2=50"), "[1-0/0 2-0/0]", 1, 2)
	expect("none for a port that has had all", over("0-1=50 0-2=50"), "[1-2/0]", 0, 1)
	expect("one for each port", over("0-1=50 2-3=100"), "[0-2/0 1-3/0]", 0, 0, 1)
	expect("one for each side", over("0>1/1=50 3>0/1=50"), "[0>2/1 1>0/1]", 0)
}

func TestSlowPairsAreRepeatedAlone(t *testing.T) {
	expect := func(rule, samples, want string) {
		l := goodPortsLocator(tableOf(samples))
		units := []int{l.t.unit(2, 1, receives), l.t.unit(2, 1, sends), l.t.unit(2, 1, duplex)}
		expectByRule(t, rule, want, probesOf(l.repeatProbes(units)))
	}
	expect("only slow ones", "2-0/1=95 2-3/1=94.9", "[2-3/1]")
	expect("only by their sender", "0>2/1=50 2>3/1=50", "[2>3/1]")
	expect("at most four", forNumbers("2-%d/1=50", 3, 7), "[2-3/1 2-4/1 2-5/1 2-6/1]")
}

func TestUnmeasuredPortGetsTheNextNodeOfItsLeaf(t *testing.T) {
	expect := func(rule string, earlier, now partition, want string) {
		l := goodPortsLocator(tableOf("0>5/1=1")).withPorts(unmeasured, 0, sends, 0, 3).withPorts(unmeasured, 1, receives, 4)
		earlier.members = [][]int{{0}, {1, 2, 3}, {4, 5}}
		now.members = earlier.members
		l.earlier, l.partitions = []*partition{&earlier}, []*partition{&now}
		l.proposeWithinLeaves()
		expectByRule(t, rule, want, probesOf(l.report.Next))
	}
	expect("on all rails", partition{}, partition{rail: -1, fromLeaves: true}, "[3>1/0 5>4/1]")
	expect("on one rail", partition{}, partition{rail: 0, fromLeaves: true}, "[3>1/0]")
	expect("from the earlier direction", partition{rail: 1, fromLeaves: true}, partition{}, "[5>4/1]")
}

// Two nodes have no other partner, and each of their tests may have run alone. One slow test must not decide.
func TestSlowPairOfTwoNodesIsRepeated(t *testing.T) {
	for seed := range uint64(28) {
		for _, lasts := range []bool{false, true} {
			f := newFake(seed, 2, 2+int(seed%7), 0)
			f.limit = Limits{Tested: conclusion.OverRDMA}
			f.slowNIC(1, 1, 0.5)
			table := f.measured(0)
			for i := range table.Bandwidth {
				table.Bandwidth[i].Alone = true
			}
			if !lasts {
				clear(f.port)
			}
			first := len(table.Bandwidth)
			r := f.settle(t, table)
			repeats, most := len(table.Bandwidth)-first, 3*(confirmations-1) // each way, and both
			if got := subjects(r); len(got) > 0 != lasts || repeats == 0 || repeats > most {
				t.Errorf("seed %d, lasting %v: %q after %d repeats", seed, lasts, got, repeats)
			}
		}
	}
}

// Among three nodes, a port has only two partners. Interference in a few tests must not fail it, and a lasting fault must.
func TestPortOfThreeNodesIsRepeated(t *testing.T) {
	for seed := range uint64(24) {
		for slowRepeats := range confirmations + 1 {
			f := newFake(seed, 3, 1+int(seed%4), 0)
			if seed%2 == 0 {
				f.limit = Limits{Tested: conclusion.OverRDMA}
			}
			fault := f.slowCable(int(seed%3), f.rails-1, side(seed/12), 0.6)
			table := f.measured(0)
			for range slowRepeats {
				r, err := Judge(table, f.limit)
				if err != nil {
					t.Fatal(err)
				}
				for _, p := range r.Next {
					table.Bandwidth = append(table.Bandwidth, f.sample(p.A, p.B, p.Rail, p.Direction, true))
				}
			}
			clear(f.port)
			r := f.settle(t, table)
			failed := slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return c.Verdict == record.Fail })
			if lasts := slowRepeats == confirmations; failed != lasts || lasts && !slices.Contains(subjects(r), fault) {
				t.Errorf("seed %d, slow in %d repeats: %q, failed: %t", seed, slowRepeats, subjects(r), failed)
			}
		}
	}
}
