package measure

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/profile"
	"busbw/reports/testkit/skiptest"
)

// The leaves have four nodes each, so node 4 of five is alone on its own.
func TestNodeAloneOnItsLeafFailsOnlyWithEvidence(t *testing.T) {
	type fault = simcluster.Fault
	const uplinks = simcluster.SlowUplinks
	for _, c := range skiptest.First(3, []struct {
		name         string
		nodes, ports int
		fault        fault
		want         byte
	}{
		{"its uplinks", 5, 1, fault{Kind: uplinks}, 'u'},
		{"its cable, beside a node of its leaf", 6, 1, fault{Kind: simcluster.BadCable}, 'f'},
		{"its NIC, which is slow in loopback", 5, 1, fault{Kind: simcluster.SlowNIC}, 'f'},
		{"its only cable", 5, 1, fault{Kind: simcluster.BadCable}, 'u'},
		{"its only cable, with errors", 5, 1, fault{Kind: simcluster.CableErrors}, 'f'},
		{"one of its two cables", 5, 2, fault{Kind: simcluster.BadCable}, 'f'},
		{"one of its two cables, in the soak", 5, 2, fault{Kind: simcluster.LateCable, InSoak: true, From: 4 * time.Minute}, 'f'},
		{"the uplinks of two ports", 5, 2, fault{Kind: uplinks}, 'u'},
		{"the uplinks of eight ports", 5, simcluster.HGXPorts, fault{Kind: uplinks}, 'u'},
		{"its uplinks, in the pair stage", 5, 2, fault{Kind: uplinks, From: 30 * time.Second}, 'u'},
		{"its uplinks, in the collectives", 5, 2, fault{Kind: uplinks, From: 70 * time.Second}, 'u'},
		{"its uplinks, in the last collectives", 5, 2, fault{Kind: uplinks, From: 100 * time.Second}, 'u'},
		{"its uplink, in the soak", 5, 1, fault{Kind: uplinks, InSoak: true, From: 4 * time.Minute}, 'u'},
		{"its uplinks, in the soak", 5, 2, fault{Kind: uplinks, InSoak: true, From: 4 * time.Minute}, 'u'},
	}) {
		simulate(t, c.name, func(t *testing.T) {
			a := newSiteAcceptance(t, 1, c.nodes, c.ports, simcluster.NonBlocking)
			a.LeafNodes, a.opts.Profile, c.fault.Node, c.fault.Share = 4, profile.NewAuto(), 4, 0.6
			if a.Faults = []fault{c.fault}; c.fault.InSoak {
				a.opts.Soak = 8 * time.Minute
			}
			a.listLeaves()
			got := a.run(t)
			statuses, screen := statusLetters(got.Report), strings.Join(strings.Fields(screenOf(t, got.Report)), " ")
			namesUplinks := strings.Contains(screen, "own leaf switch") || strings.Contains(screen, "the uplinks to its partners")
			if statuses[4] != c.want || strings.Contains(statuses[:4], "f") || namesUplinks != (c.want == 'u') {
				t.Error(statuses, screenOf(t, got.Report))
			}
		})
	}
}

// Its partners are all on another leaf. Other jobs on the uplinks make its rate vary, and a bad cable does not.
func TestReplacedNodeFailsForItsCableAndNotForBusyUplinks(t *testing.T) {
	for _, seed := range skiptest.First(1, []uint64{3, 0, 1, 2, 4, 5, 6, 7, 9, 10, 13, 15, 19, 21}) {
		replaced := func(t *testing.T) *siteAcceptance {
			a := newSiteAcceptance(t, seed, 5, []int{1, 2, simcluster.HGXPorts}[seed%3], simcluster.NonBlocking)
			a.LeafNodes, a.opts.Profile, a.opts.Only, a.opts.Invocation.HasOnly = 4, profile.NewAuto(), []string{simcluster.Host(4)}, true
			return a
		}
		simulate(t, fmt.Sprint("busy uplinks ", seed), func(t *testing.T) {
			a := replaced(t)
			if a.AddOtherTraffic(); seed%2 == 0 {
				a.listLeaves()
			}
			if got := a.run(t); statusLetters(got.Report) == "f" {
				t.Error(screenOf(t, got.Report))
			}
		})
		simulate(t, fmt.Sprint("a cable ", seed), func(t *testing.T) {
			a := replaced(t)
			a.AddQuietNoise()
			a.Faults = []simcluster.Fault{{Kind: simcluster.BadCable, Node: 4, Share: 0.4 + 0.02*float64(seed)}}
			if got := a.run(t); statusLetters(got.Report) != "f" {
				t.Error(screenOf(t, got.Report))
			}
		})
	}
}
