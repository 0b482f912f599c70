package simcluster

import (
	"maps"
	"math"
	"testing"
	"time"
)

// acrossLeaves returns the flows of rail 0 from the first nodes of a leaf of four to the next leaf.
func acrossLeaves(flows int) *transfer {
	t := &transfer{routes: routes{}, queuePairs: 1, to: time.Second}
	for node := range flows {
		t.flows = append(t.flows, flow{node, 4 + node, 0})
	}
	return t
}

func TestUplinksAreSharedEvenly(t *testing.T) {
	d := DrawDelivery(1, 8, 2, Oversubscribed)
	for flows, want := range map[int]float64{2: 1, 3: 2. / 3, 4: 0.5} {
		x := acrossLeaves(flows)
		inLeaf, back, otherRail := flow{0, 1, 0}, flow{4, 0, 0}, flow{0, 4, 1}
		x.flows = append(x.flows, inLeaf, back, otherRail)
		got := d.Start().site.fabricShares(x)
		if math.Abs(got[x.flows[0]]-want) > 1e-9 || got[inLeaf] != 1 || got[back] != 1 || got[otherRail] != 1 {
			t.Errorf("%d flows across: %v, want %.2f for those and 1 for the others", flows, got, want)
		}
	}
}

func TestCollisionsLastAsLongAsTheConnections(t *testing.T) {
	const connections = 2000
	d := DrawDelivery(1, 8, 1, ECMP)
	s, mean := d.Start().site, 0.0
	for range connections {
		x := acrossLeaves(4)
		first, second := s.fabricShares(x), s.fabricShares(x)
		if !maps.Equal(first, second) {
			t.Fatalf("the same connections had %v, and then %v", first, second)
		}
		mean += first[x.flows[0]] / connections
	}
	if usedSpines := 1 - math.Pow(0.75, 4); math.Abs(mean-usedSpines) > 0.02 {
		t.Errorf("four flows on four spines have a mean share of %.3f, want %.3f", mean, usedSpines)
	}
}

func TestFaultsSlowTheirOwnFlows(t *testing.T) {
	out, in, otherRail, inLeaf := flow{1, 5, 0}, flow{5, 1, 0}, flow{1, 5, 1}, flow{1, 2, 0}
	for _, c := range []struct {
		fault  Fault
		onNCCL bool
		want   map[flow]float64 // over an hour
	}{
		{fault: Fault{Kind: BadCable}, want: map[flow]float64{out: 0.4, in: 0.4, otherRail: 1}},
		{fault: Fault{Kind: BadCable, InSoak: true}, want: map[flow]float64{out: 1}},
		{fault: Fault{Kind: LateCable, From: 10 * time.Minute, Until: 30 * time.Minute}, want: map[flow]float64{out: 0.8}},
		{fault: Fault{Kind: UnsteadySender, Duty: 0.25, Spell: time.Second}, want: map[flow]float64{out: 0.85, in: 1}},
		{fault: Fault{Kind: UnsteadyReceiver, Duty: 0.5, Spell: time.Second}, want: map[flow]float64{out: 1, in: 0.7}},
		{fault: Fault{Kind: NodeOnNCCL}, want: map[flow]float64{out: 1}},
		{fault: Fault{Kind: NodeOnNCCL}, onNCCL: true, want: map[flow]float64{in: 0.4, otherRail: 0.4}},
		{fault: Fault{Kind: SlowUplinks}, want: map[flow]float64{in: 0.4, otherRail: 0.4, inLeaf: 1}},
	} {
		d := DrawDelivery(1, 8, 2, NonBlocking)
		c.fault.Node, c.fault.Share = 1, 0.4
		d.Faults = []Fault{c.fault}
		s := d.Start().site
		for f, want := range c.want {
			if got := s.leftByFaults(f, &transfer{onNCCL: c.onNCCL, to: time.Hour}); math.Abs(got-want) > 0.02 {
				t.Errorf("%+v leaves %.3f to %+v, want %g", c.fault, got, f, want)
			}
		}
	}
}
