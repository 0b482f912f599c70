package measure

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/profile"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// lastPairsRows are the deliveries whose verdict depends on a test alone, or on the last pairs.
func lastPairsRows() []deliveryRow {
	allAccepted := deliveryGoal{"all are accepted", func(n *deliveryTally) bool { return n.accepted == len(n.minutes) }}
	noneAccepted := deliveryGoal{"none is accepted", func(n *deliveryTally) bool { return n.accepted == 0 }}
	nonePass := deliveryGoal{"no faulty node passes", func(n *deliveryTally) bool { return n.faulty[accept.Passed] == 0 }}
	all := []simcluster.Fabric{simcluster.NonBlocking, simcluster.Oversubscribed, simcluster.ECMP}
	few, caught := []int{1, 2}, []deliveryGoal{noneAccepted, nonePass}
	return []deliveryRow{
		{"soak-healthy", 27, all, []int{1}, []int{8, 16, 64}, withSoak, []deliveryGoal{allAccepted}},
		{"soak-cable", 18, all, []int{2, simcluster.HGXPorts}, []int{8}, cableInSoak, caught},
		{"soak-uplink", 12, all, few, []int{12, 48}, uplinkInSoak, []deliveryGoal{noneAccepted}},
		{"after-pairs", 18, all, few, []int{8}, cableAfterPairStage, caught},
		{"hidden-uplink", 24, all[1:], few, []int{24, 48}, slowUplinkAmongSharedOnes, []deliveryGoal{noneAccepted}},
		{"large-uplink", 8, all[2:], []int{1}, []int{128}, slowUplinkOfALargeLeaf, []deliveryGoal{noneAccepted}},
	}
}

func withSoak(a *siteAcceptance) {
	a.opts.Soak = 30 * time.Minute
	if a.opts.Profile == nil {
		a.opts.Profile = profile.NewAuto()
	}
}

// addSoakFault adds a fault that begins at the start of the soak, at its end, or between.
func (a *siteAcceptance) addSoakFault(kind simcluster.FaultKind) {
	withSoak(a)
	r := rand.New(rand.NewPCG(a.Seed, 4))
	f := a.AddFault(kind)
	f.InSoak, f.Share, f.From = true, 0.3+0.5*r.Float64(), time.Duration([]int{0, 30, 90, 600, 1770, 1790}[r.IntN(6)])*time.Second
}

func cableInSoak(a *siteAcceptance) { a.addSoakFault(simcluster.LateCable) }

// uplinkInSoak stays below the share that an oversubscribed uplink has anyway.
func uplinkInSoak(a *siteAcceptance) {
	a.LeafNodes = 4
	a.addSoakFault(simcluster.SlowUplinks)
	a.Faults[0].Share /= 2
}

// cableAfterPairStage slows a cable in the collectives. The pair stage of eight nodes on a non-blocking fabric has ended by 100 s.
func cableAfterPairStage(a *siteAcceptance) {
	a.AddFault(simcluster.LateCable).From = time.Duration(100+rand.New(rand.NewPCG(a.Seed, 5)).IntN(80)) * time.Second
}

// slowUplinkAmongSharedOnes often leaves a pair no less than it would get under load anyway.
func slowUplinkAmongSharedOnes(a *siteAcceptance) {
	a.LeafNodes, a.QueuePairs, a.opts.Profile = 4, 1, profile.NewAuto()
	a.AddFault(simcluster.SlowUplinks).Share = 0.3 + 0.5*rand.New(rand.NewPCG(a.Seed, 6)).Float64()
}

func slowUplinkOfALargeLeaf(a *siteAcceptance) {
	a.LeafNodes, a.QueuePairs, a.opts.Profile = 16, 4, profile.NewAuto()
	a.AddFault(simcluster.SlowUplinks).Share = 0.4
}

// The rounds of this seed pair no two nodes of the slow leaf, and one of them is slow in the other direction than the rest.
func TestNodeMeetsTheLeafMatesThatOthersFound(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	simulate(t, "accept", func(t *testing.T) {
		a := newSiteAcceptance(t, 135, 48, 2, simcluster.ECMP)
		slowUplinkAmongSharedOnes(a)
		if got := a.run(t); got.OK() || strings.Contains(statusLetters(got.Report), "f") {
			t.Error(screenOf(t, got.Report))
		}
	})
}

// No round of these soaks is slower than an earlier one, so only the last pairs can show the cable.
func TestSoakEndsWithThePairStage(t *testing.T) {
	for _, c := range skiptest.First(2, []struct {
		engine     string
		soak, from time.Duration
	}{
		{"", 3 * time.Minute, 0},
		{record.NCCLEngine, time.Minute, 0},
		{"", time.Second, 0},
		{"", 3 * time.Minute, 179 * time.Second},
	}) {
		simulate(t, fmt.Sprint(c), func(t *testing.T) {
			a := newSiteAcceptance(t, 1, 5, 2, simcluster.NonBlocking)
			a.opts.Soak, a.opts.Engine, a.opts.Profile = c.soak, c.engine, profile.NewAuto()
			a.Faults = []simcluster.Fault{{Kind: simcluster.LateCable, Node: 3, Index: 1, Share: 0.7, InSoak: true, From: c.from}}
			if got := a.run(t); statusLetters(got.Report) != "pppfp" {
				t.Error(screenOf(t, got.Report))
			}
		})
	}
}

// Each fault begins in the last collectives, whose blocks have no limit.
func TestAcceptanceWithoutASoakEndsWithPairs(t *testing.T) {
	for _, c := range skiptest.First(2, []struct {
		fabric   simcluster.Fabric
		kind     simcluster.FaultKind
		statuses string
	}{
		{simcluster.NonBlocking, simcluster.LateCable, "pppfpp"},
		{simcluster.NonBlocking, simcluster.SlowUplinks, "uuuuuu"},
		{simcluster.Oversubscribed, simcluster.LateCable, "pppfpp"},
	}) {
		simulate(t, fmt.Sprint(c), func(t *testing.T) {
			run := func(faults ...simcluster.Fault) *AcceptResult {
				a := newSiteAcceptance(t, 1, 6, 1, c.fabric)
				a.LeafNodes, a.Faults, a.opts.Profile, a.opts.MaxOversubscription = 3, faults, profile.NewAuto(), a.Ratio
				return a.run(t)
			}
			healthy := run()
			from := time.Duration(healthy.Seconds-25) * time.Second
			got := run(simcluster.Fault{Kind: c.kind, Node: 3, Share: 0.8, From: from})
			if statuses := statusLetters(got.Report); !healthy.OK() || got.OK() || strings.Index(statuses, "f") != strings.Index(c.statuses, "f") {
				t.Error(statuses, screenOf(t, healthy.Report), screenOf(t, got.Report))
			}
		})
	}
}

// The rounds give gpu002 no partner on its own leaf.
func TestSuspectBehindASlowUplinkMeetsItsLeaf(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	simulate(t, "accept", func(t *testing.T) {
		a := newSiteAcceptance(t, 4, 128, 1, simcluster.ECMP)
		a.Network, a.opts.Profile = simcluster.Network{Fabric: simcluster.ECMP, LeafNodes: 16, QueuePairs: 4}, profile.NewAuto()
		a.Faults = []simcluster.Fault{{Kind: simcluster.SlowUplinks, Node: 10, Share: 0.4}}
		if got := a.run(t); got.OK() || strings.Contains(statusLetters(got.Report), "f") {
			t.Error(screenOf(t, got.Report))
		}
	})
}

// Nodes 4 and 5 miss a limit in their block, and node 3 of the same leaf does not.
func TestLastPairsKeepTheNodesThatFailedInCollectives(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	for _, soak := range []time.Duration{0, 4 * time.Minute} {
		simulate(t, fmt.Sprint(soak), func(t *testing.T) {
			a := newSiteAcceptance(t, 17026, 8, simcluster.HGXPorts, simcluster.Oversubscribed)
			a.LeafNodes, a.opts.MaxOversubscription, a.opts.Soak = 3, a.Ratio, soak
			a.Faults = []simcluster.Fault{{Kind: simcluster.SlowUplinks, Node: 5, Share: 0.667, From: 368 * time.Second}}
			if got := a.run(t); got.OK() || strings.Contains(statusLetters(got.Report), "f") {
				t.Error(screenOf(t, got.Report))
			}
		})
	}
}
