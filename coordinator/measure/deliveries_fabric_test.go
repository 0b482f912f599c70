package measure

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/sliceutil"
)

// maxBusyMinutes is the modelled time in which an acceptance beside other traffic should end.
const maxBusyMinutes = 25

const slowUplinkRow = "slow-uplink"

// namesOtherTraffic reports whether the conclusion does.
func namesOtherTraffic(r *accept.Report) bool {
	return strings.Contains(r.Conclusion.Behind+r.Conclusion.Next, "other traffic")
}

// fabricRows are the deliveries whose links between switches are slow or noisy.
func fabricRows() []deliveryRow {
	noneAccepted := deliveryGoal{"none is accepted", func(n *deliveryTally) bool { return n.accepted == 0 }}
	allFail := deliveryGoal{"all faulty nodes fail", func(n *deliveryTally) bool { return n.faulty.share(accept.Failed) == 1 }}
	settled := deliveryGoal{"90 % pass or name other traffic in time", func(n *deliveryTally) bool {
		return 10*n.settled >= 9*len(n.minutes)
	}}
	finished := deliveryGoal{"all pass, and leave no step", func(n *deliveryTally) bool {
		return n.accepted == len(n.minutes) && n.leftAStep == 0
	}}
	all := []simcluster.Fabric{simcluster.NonBlocking, simcluster.Oversubscribed, simcluster.ECMP}
	nonBlocking, hgx, eight := all[:1], []int{simcluster.HGXPorts}, []int{8}
	return []deliveryRow{
		{slowUplinkRow, 200, all, []int{1, 2, simcluster.HGXPorts}, []int{5, 6, 7, 8, 9, 10, 12, 6}, slowUplinkOfAnyLeaf, nil},
		{"busy", 40, nonBlocking, hgx, []int{8, 8, 12, 8}, otherTraffic, []deliveryGoal{settled}},
		{"cable-and-traffic", 12, nonBlocking, hgx, eight, cableBesideOtherTraffic, []deliveryGoal{allFail, noneAccepted}},
		{"quiet", 20, nonBlocking, hgx, eight, (*siteAcceptance).AddQuietNoise, []deliveryGoal{finished}},
	}
}

// slowUplinkOfAnyLeaf slows the uplinks of one leaf, in a third of the deliveries only from some time on. The leaves are small and
// may be unequal, but no node is alone on one. Names may alternate between them.
func slowUplinkOfAnyLeaf(a *siteAcceptance) {
	r := rand.New(rand.NewPCG(a.Seed, 2))
	if a.Ports == 1 && r.IntN(8) == 0 {
		a.Nodes = ManyNodes + 2
	}
	sizes := sliceutil.Filter([]int{2, 3, 4, 4, 4, 6, 8}, func(k int) bool { return k < a.Nodes && a.Nodes%k != 1 })
	a.LeafNodes, a.Interleaved = sizes[r.IntN(len(sizes))], r.Float64() < 0.3
	if r.IntN(4) == 0 {
		a.listLeaves()
	}
	f := a.AddFault(simcluster.SlowUplinks)
	f.Share = 0.25 + 0.65*r.Float64()
	if r.IntN(3) == 0 {
		f.From = time.Duration(40+r.IntN(380)) * time.Second
	}
}

// listLeaves gives the acceptance the leaf of each node, as --leaves does.
func (a *siteAcceptance) listLeaves() {
	a.opts.Leaves.ByNode = map[string]string{}
	for node := range a.Nodes {
		a.opts.Leaves.ByNode[simcluster.Host(node)] = fmt.Sprint("leaf", a.LeafOf(node))
	}
}

// otherTraffic adds nodes to a cluster that is in service. Every fifth acceptance is a re-test of one node of 16.
func otherTraffic(a *siteAcceptance) {
	a.LeafNodes = 4
	a.AddOtherTraffic()
	if a.Seed%5 == 0 {
		a.Nodes = 16
		a.opts.Only, a.opts.Invocation.HasOnly = []string{simcluster.Host(int(a.Seed % 16))}, true
	}
}

func cableBesideOtherTraffic(a *siteAcceptance) {
	a.AddOtherTraffic()
	a.AddFault(simcluster.BadCable)
}

func TestSlowUplinkFailsNoNodeInALaterTest(t *testing.T) {
	for name, c := range map[string]struct{ nodes, leaf, behind int }{"pairs on NCCL": {6, 4, 5}, "blocks": {12, 3, 6}} {
		if testing.Short() && c.nodes > 8 {
			continue
		}
		simulate(t, name, func(t *testing.T) {
			a := newSiteAcceptance(t, 1, c.nodes, simcluster.HGXPorts, simcluster.NonBlocking)
			a.LeafNodes, a.Faults = c.leaf, []simcluster.Fault{{Kind: simcluster.SlowUplinks, Node: c.behind, Share: 0.6}}
			if got := a.run(t); got.OK() || strings.Contains(statusLetters(got.Report), "f") {
				t.Error(screenOf(t, got.Report))
			}
		})
	}
}

// namesUplinkOf reports whether the uplink of a leaf with two nodes has failed.
func namesUplinkOf(t *testing.T, r *accept.Report, a, b int) bool {
	screen := strings.Join(strings.Fields(screenOf(t, r)), " ")
	return strings.Contains(screen, fmt.Sprintf("fail uplink between {%s, %s} and", simcluster.Host(a), simcluster.Host(b)))
}

// The rounds of a large set do not show its groups, and the two nodes of the slow leaf are fast with each other.
func TestSlowUplinkOfALargeSetDoesNotPass(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	simulate(t, "accept", func(t *testing.T) {
		a := newSiteAcceptance(t, 640045, ManyNodes+2, 1, simcluster.Oversubscribed)
		a.LeafNodes, a.Interleaved, a.opts.MaxOversubscription = 2, true, a.Ratio
		a.Faults = []simcluster.Fault{{Kind: simcluster.SlowUplinks, Node: 7, Share: 0.568}}
		got := a.run(t)
		if statuses := statusLetters(got.Report); got.OK() || strings.Contains(statuses, "f") || !namesUplinkOf(t, got.Report, 7, 24) {
			t.Error(statuses, screenOf(t, got.Report))
		}
		if screen := strings.Join(strings.Fields(screenOf(t, got.Report)), " "); strings.Contains(screen, "swap the cable") {
			t.Error("a healthy cable is blamed:", screen)
		}
	})
}

// Two slow nodes fail if they are slow with each other too, and only then.
func TestSlowUplinkIsToldFromTwoCables(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	for seed, share := range []float64{0.55, 0.7, 0.85} {
		const leaves = ManyNodes/2 + 1
		node := 3 + 4*seed
		for want, faults := range map[string][]simcluster.Fault{
			"uu": {{Kind: simcluster.SlowUplinks, Node: node, Share: share}},
			"ff": {{Kind: simcluster.BadCable, Node: node, Share: share}, {Kind: simcluster.BadCable, Node: node + leaves, Share: share}},
		} {
			simulate(t, fmt.Sprint(want, share), func(t *testing.T) {
				a := newSiteAcceptance(t, 640046+uint64(seed), 2*leaves, 1, simcluster.Oversubscribed)
				a.LeafNodes, a.Interleaved, a.opts.MaxOversubscription, a.Faults = 2, true, a.Ratio, faults
				got := a.run(t)
				statuses := statusLetters(got.Report)
				two := string([]byte{statuses[node], statuses[node+leaves]})
				isUplinkNamed := want == "uu" && two == "pp" && !got.OK() && namesUplinkOf(t, got.Report, node, node+leaves)
				if two != want && !isUplinkNamed || strings.Count(statuses, "f") != strings.Count(want, "f") {
					t.Error(statuses, screenOf(t, got.Report))
				}
			})
		}
	}
}

func TestAcceptanceBesideOtherTraffic(t *testing.T) {
	simulate(t, "a bad cable", func(t *testing.T) {
		a := newSiteAcceptance(t, 1, 8, 2, simcluster.NonBlocking)
		a.AddOtherTraffic()
		a.Faults = []simcluster.Fault{{Kind: simcluster.BadCable, Node: 2, Index: 1, Share: 0.8}}
		got := a.run(t)
		if statusLetters(got.Report) != "uufuuuuu" || len(got.Failures) != 2 || !namesOtherTraffic(got.Report) || got.Seconds > 5*60 {
			t.Errorf("after %.0f s: %s", got.Seconds, screenOf(t, got.Report))
		}
	})
	simulate(t, "a re-test keeps its partners", func(t *testing.T) {
		a := newSiteAcceptance(t, 1, 16, 2, simcluster.NonBlocking)
		a.LeafNodes, a.opts.Only = 4, []string{simcluster.Host(4)}
		a.AddOtherTraffic()
		a.Faults = []simcluster.Fault{{Kind: simcluster.BadCable, Node: 5, Share: 0.8}}
		got := a.run(t)
		hasFaultyPartner := slices.ContainsFunc(got.Partners, func(n accept.NodeReport) bool { return n.Node == simcluster.Host(5) })
		if statusLetters(got.Report) != "u" || !namesOtherTraffic(got.Report) || !hasFaultyPartner {
			t.Error(screenOf(t, got.Report))
		}
	})
}

func TestPassOnAQuietFabricLeavesNoStep(t *testing.T) {
	simulate(t, "accept", func(t *testing.T) {
		a := newSiteAcceptance(t, 1, 8, simcluster.HGXPorts, simcluster.NonBlocking)
		a.AddQuietNoise()
		if got := a.run(t); !got.OK() || got.Conclusion.Next != "" || got.Conclusion.Behind != "none" {
			t.Error(screenOf(t, got.Report))
		}
	})
}

// The pairs take this uplink for the stated oversubscription, so only blocks of two nodes show it.
func TestSlowNodesOfBlocksMeetEachOther(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	simulate(t, "accept", func(t *testing.T) {
		a := newSiteAcceptance(t, 17179, 9, simcluster.HGXPorts, simcluster.Oversubscribed)
		a.LeafNodes, a.Interleaved, a.opts.MaxOversubscription = 3, true, a.Ratio
		a.Faults = []simcluster.Fault{{Kind: simcluster.SlowUplinks, Node: 3, Share: 0.505}}
		if got := a.run(t); statusLetters(got.Report) != "uppuppupp" {
			t.Error(screenOf(t, got.Report))
		}
	})
}

// Colliding routes and an uplink that slows down in the usual rounds leave many slow paths, and only those are repeated.
// With seed 191, the two nodes of a leaf are slow in different directions.
func TestRepeatsAcrossASlowUplinkFailNoPort(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	for _, seed := range []uint64{17045, 530054, 191} {
		simulate(t, fmt.Sprint(seed), func(t *testing.T) {
			n := newDeliveryTally()
			if fabricRows()[0].play(t, seed, n); n.wronged > 0 || n.accepted > 0 {
				t.Errorf("repeat: make test-deliveries ROWS=%s FIRST_SEED=%d DELIVERIES=1", slowUplinkRow, seed)
			}
		})
	}
}
