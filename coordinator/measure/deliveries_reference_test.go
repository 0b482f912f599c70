package measure

import (
	"context"
	"io"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
)

// referenceRows are deliveries whose acceptance has no --profile.
func referenceRows() []deliveryRow {
	noneAccepted := deliveryGoal{"none is accepted", func(n *deliveryTally) bool { return n.accepted == 0 }}
	nonePass := deliveryGoal{"no faulty node passes", func(n *deliveryTally) bool { return n.faulty[accept.Passed] == 0 }}
	allAccepted := deliveryGoal{"all are accepted", func(n *deliveryTally) bool { return n.accepted == len(n.minutes) }}
	fewPass := deliveryGoal{"at most 2 of 72 faulty nodes pass", func(n *deliveryTally) bool { return n.faulty.share(accept.Passed) <= 2.0/72 }}
	mostVerified := deliveryGoal{"at most 30 % of the healthy nodes are unverified", func(n *deliveryTally) bool {
		return n.healthy.share(accept.Unverified) <= 0.3
	}}
	all := []simcluster.Fabric{simcluster.NonBlocking, simcluster.Oversubscribed, simcluster.ECMP}
	hgx, ports, nodes := []int{simcluster.HGXPorts}, []int{2, simcluster.HGXPorts}, []int{6, 8, 12}
	return []deliveryRow{
		{"all-ports-slow", 12, all[:1], ports, nodes, withoutProfile(allPortsSlow), []deliveryGoal{noneAccepted, nonePass}},
		{"all-slow-on-nccl", 8, all[:1], hgx, nodes, withoutProfile(allSlowOnNCCL), []deliveryGoal{noneAccepted, nonePass}},
		{"second-fault", 72, all, ports, []int{8, 12}, withoutProfile(faultBesideSlowUplink), []deliveryGoal{fewPass, mostVerified, noneAccepted}},
		{"no-profile", 40, []simcluster.Fabric{simcluster.NonBlocking, simcluster.ECMP}, ports, nodes, withoutProfile(noFault),
			[]deliveryGoal{allAccepted}},
		{"ratio-not-stated", 14, all[1:2], ports, nodes, withoutProfile(followRetest), []deliveryGoal{allAccepted}},
	}
}

// withoutProfile takes the profile and the ratio from an acceptance, and gives it two or three leaves.
func withoutProfile(plant func(*siteAcceptance)) func(*siteAcceptance) {
	return func(a *siteAcceptance) {
		a.opts.Profile, a.opts.MaxOversubscription = nil, 0
		a.LeafNodes = max(3, a.Nodes/(2+a.random(4).IntN(2)))
		plant(a)
	}
}

func (a *siteAcceptance) random(stream uint64) *rand.Rand {
	return rand.New(rand.NewPCG(a.Seed, stream))
}

func allPortsSlow(a *siteAcceptance) {
	share := 0.02 + 0.8*a.random(5).Float64()
	for i := range a.Nodes * a.Ports {
		a.Faults = append(a.Faults, simcluster.Fault{Kind: simcluster.BadCable, Node: i / a.Ports, Index: i % a.Ports, Share: share})
	}
}

func allSlowOnNCCL(a *siteAcceptance) {
	share := 0.2 + 0.5*a.random(5).Float64()
	for node := range a.Nodes {
		a.Faults = append(a.Faults, simcluster.Fault{Kind: simcluster.NodeOnNCCL, Node: node, Share: share})
	}
}

// faultBesideSlowUplink adds a fault that the pair stage may not see: it begins late, or shows only on NCCL.
func faultBesideSlowUplink(a *siteAcceptance) {
	r := a.random(5)
	kind := []simcluster.FaultKind{simcluster.LateCable, simcluster.NodeOnNCCL, simcluster.PortOnNCCL}[r.IntN(3)]
	second := simcluster.Fault{Kind: kind, Node: r.IntN(a.Nodes), Share: 0.3 + 0.4*r.Float64()}
	if kind == simcluster.LateCable {
		second.From = time.Duration(40+r.IntN(60)) * time.Second
	}
	a.Faults = []simcluster.Fault{{Kind: simcluster.SlowUplinks, Node: r.IntN(a.Nodes), Share: 0.3 + 0.5*r.Float64()}, second}
}

var retestRatio = regexp.MustCompile(`busbw accept .*--max-oversubscription ([0-9.]+)`)

// followRetest runs a first acceptance, and takes the ratio from its printed re-test.
func followRetest(a *siteAcceptance) {
	first := a.opts
	first.Out = filepath.Join(first.Out, "first")
	a.opts.Out = filepath.Join(a.opts.Out, "second")
	if got, _ := Accept(context.Background(), setupOn(a.Start(), io.Discard), first); got != nil {
		if match := retestRatio.FindStringSubmatch(got.Conclusion.Next); match != nil {
			a.opts.MaxOversubscription, _ = strconv.ParseFloat(match[1], 64) // without it, the goal is missed
		}
	}
}
