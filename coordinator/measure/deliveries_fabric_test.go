package measure

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/sliceutil"
)

// maxBusyMinutes is the modelled time in which an acceptance beside other traffic should end.
const maxBusyMinutes = 25

const slowUplinkRow = "slow-uplink"

// maxWronged returns in how many of a row's acceptances a healthy node may fail.
func (row *deliveryRow) maxWronged(acceptances int) int {
	if row.name == slowUplinkRow { // one that becomes slow in the last pairs looks like its nodes
		return acceptances / 100
	}
	return 0
}

// namesOtherTraffic reports whether the conclusion does.
func namesOtherTraffic(r *accept.Report) bool {
	return strings.Contains(r.Conclusion.Behind+r.Conclusion.Next, "other traffic")
}

// fabricRows are the deliveries whose links between switches are slow or noisy.
func fabricRows() []deliveryRow {
	noneAccepted := deliveryGoal{"none is accepted", func(n *deliveryTally) bool { return n.accepted == 0 }}
	allFail := deliveryGoal{"all faulty nodes fail", func(n *deliveryTally) bool { return n.faulty.share(accept.Failed) == 1 }}
	settled := deliveryGoal{"90 % pass or name other traffic in time", func(n *deliveryTally) bool { return 10*n.settled >= 9*len(n.minutes) }}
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
