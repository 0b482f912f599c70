package bench

import "busbw/reports/record"

// takeInventory returns the inventory of the nodes at its first call, and then nil, so that a launch stores it once.
func (b *Bench) takeInventory() record.Inventory {
	if b.inventoried {
		return nil
	}
	b.inventoried = true
	nodes := record.NodeInventories{}
	for i, r := range b.opened {
		nodes.Add(b.Nodes[i].Host, r.Inventory)
	}
	return nodes.Inventory(nil)
}
