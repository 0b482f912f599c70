package bench

import (
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// takeInventory returns the inventory of the nodes at its first call, and then nil, so that a launch stores it once.
func (b *Bench) takeInventory() record.Inventory {
	if b.inventoried {
		return nil
	}
	b.inventoried = true
	return b.Inventory()
}

// Inventory returns the hardware and software of the opened nodes.
func (b *Bench) Inventory() record.Inventory {
	nodes := record.NodeInventories{}
	for i, r := range b.opened {
		nodes.Add(b.Nodes[i].Host, r.Inventory)
	}
	return nodes.Inventory(nil)
}

// takeHostNames returns the host names of the nodes at its first call, and then nil.
func (b *Bench) takeHostNames() map[string]string {
	if b.named {
		return nil
	}
	b.named = true
	namesOf := func(n launch.Node) nodename.Node { return nodename.Node{Name: n.Host, HostName: n.HostName} }
	return nodename.HostNames(sliceutil.Map(b.Nodes, namesOf))
}

// ProcessesOn returns a finding for each GPU of a node's ranks that was in use when the launch began.
func (b *Bench) ProcessesOn(node int) []record.Finding {
	if !b.gpu {
		return nil
	}
	found := b.opened[node].GPUs.Processes
	found = found[:min(len(found), b.Nodes[node].Ranks)]
	for i := range found {
		found[i].Node = b.Nodes[node].Host
	}
	return found
}
