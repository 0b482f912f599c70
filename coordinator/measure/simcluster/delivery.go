package simcluster

import (
	"math/rand/v2"
	"slices"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// HGXPorts is the number of ports and GPUs of an HGX node.
const HGXPorts = 8

// A Delivery is new nodes on a Network, with known faults.
type Delivery struct {
	Seed         uint64 // of its noise, its routes and the spells of its faults
	Nodes, Ports int    // each port has a GPU
	Network
	Faults []Fault
}

// DrawDelivery returns healthy nodes on two or four leaves, which have at least four nodes each.
func DrawDelivery(seed uint64, nodes, ports int, fabric Fabric) Delivery {
	d := Delivery{Seed: seed, Nodes: nodes, Ports: ports}
	r := d.source(0)
	d.Network = Network{Fabric: fabric, LeafNodes: max(4, nodes/pick(r, 2, 4)), Ratio: 2, QueuePairs: pick(r, 1, 4)}
	d.PauseRate = pick(r, 0, 0.02)
	return d
}

// source returns the nth of the delivery's independent sources of random numbers.
func (d *Delivery) source(n int) *rand.Rand {
	return rand.New(rand.NewPCG(d.Seed, uint64(n+1)*0x9e3779b97f4a7c15))
}

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

// AddBurst adds other traffic for 5 to 60 s of an acceptance, which reaches all transfers or a third of them.
func (d *Delivery) AddBurst() {
	r, latest := d.source(1), time.Duration(200+5*min(d.Nodes, 32))*time.Second
	d.Burst = Burst{At: duration(between(r, 0, latest.Seconds())), For: duration(between(r, 5, 60)), Reach: pick(r, 1, 1./3)}
}

// AddFault gives a random healthy node a fault of one of the kinds. The result is valid until the next call.
func (d *Delivery) AddFault(kinds ...FaultKind) *Fault {
	r := d.source(3 + len(d.Faults))
	f := drawFault(r, pick(r, kinds...))
	f.Node, f.Index = slices.DeleteFunc(r.Perm(d.Nodes), d.IsFaulty)[0], r.IntN(d.Ports)
	d.Faults = append(d.Faults, f)
	return &d.Faults[len(d.Faults)-1]
}

// IsFaulty reports whether a node has a fault of its own.
func (d *Delivery) IsFaulty(node int) bool {
	return slices.ContainsFunc(d.Faults, func(f Fault) bool { return f.Node == node && f.Kind != SlowUplinks })
}

// LeafOf returns the number of a node's leaf switch on each rail.
func (d *Delivery) LeafOf(node int) int {
	if d.Interleaved {
		return node % ((d.Nodes + d.LeafNodes - 1) / d.LeafNodes)
	}
	return node / d.LeafNodes
}

// Profile returns the name of the built-in profile for the nodes, or "" if there is none.
func (d *Delivery) Profile() string {
	switch {
	case d.Ports != HGXPorts:
		return ""
	case d.Fabric == ECMP:
		return "hgx-h200-roce"
	}
	return "hgx-h100-ndr"
}

// Start returns the cluster of a delivery, whose clock starts now. Its Network replaces all other settings for rates between nodes.
func (d *Delivery) Start() *Cluster {
	s := &site{Delivery: *d, random: d.source(2), began: time.Now(), health: map[Port]float64{}}
	for node := range d.Nodes {
		for rail := range d.Ports {
			s.health[Port{node, rail}] = between(s.random, 1-portSpread, 1)
		}
	}
	c := &Cluster{Nodes: d.Nodes, Ranks: d.Ports, GPUs: &GPUs{}, Spread: Spread{Seed: d.Seed, Width: 0.01}, site: s}
	c.SlowParts, c.TopologyOf = map[Part]float64{}, c.deliveredTopology
	var later []record.Finding
	for _, f := range d.Faults {
		s.spells = append(s.spells, f.drawSpells(s.random))
		c.Findings = append(c.Findings, c.plant(f)...)
		later = append(later, f.counterFindings()...)
	}
	c.Later = func(host string) ([]record.Finding, error) {
		return sliceutil.Filter(slices.Concat(c.Findings, later), func(f record.Finding) bool { return f.Node == host }), nil
	}
	return c
}

// linkLayer returns the link layer of all ports.
func (c *Cluster) linkLayer() string {
	if c.site != nil && c.site.Fabric == ECMP {
		return "Ethernet"
	}
	return "InfiniBand"
}

// deliveredTopology is FullTopology with the GPUs of the delivery's profile, and its faults.
func (c *Cluster) deliveredTopology(host string) record.Topology {
	t := c.FullTopology(host)
	if c.site.Fabric == ECMP {
		for i := range t.GPUs {
			t.GPUs[i].Name = "NVIDIA H200"
		}
	}
	for _, f := range c.site.Faults {
		switch {
		case Host(f.Node) != host:
		case f.Kind == HalfRatePort:
			t.NICs[f.Index].Gbps = new(200.0)
		case f.Kind == DeadNVLink:
			t.GPUs[f.Index].NVLinks[7] = record.NVLink{Link: 7, Up: new(false)}
		}
	}
	return t
}
