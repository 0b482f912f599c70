package record

import (
	"cmp"
	"maps"
	"slices"

	"busbw/reports/base/textfmt"
)

// Names of the items of an inventory.
const (
	ItemSystem   = "system" // vendor and product name
	ItemGPU      = "GPU model"
	ItemDriver   = "GPU driver"
	ItemCUDA     = "CUDA" // the latest version that the driver supports
	ItemNCCL     = "NCCL"
	ItemNIC      = "NIC model"
	ItemFirmware = "NIC firmware"
	ItemKernel   = "kernel"
)

// Inventory is the hardware and software of a set of nodes. What is unknown is absent.
type Inventory []InventoryItem

// InventoryItem is one property. The nodes differ if it has several values; the most common is first.
type InventoryItem struct {
	Name   string           `json:"name"`
	Values []InventoryValue `json:"values"`
}

// InventoryValue is a value and the nodes that have it.
type InventoryValue struct {
	Value string   `json:"value"`
	Nodes []string `json:"nodes,omitempty"` // absent if the source does not name them
}

// maxItemBytes bounds a value that a node reports.
const maxItemBytes = 400

// NodeInventories holds the items of each node, by node and item name.
type NodeInventories map[string]map[string]string

// Add records the items of a node. Empty values are ignored, and earlier ones are kept.
func (n NodeInventories) Add(node string, items map[string]string) {
	if n[node] == nil {
		n[node] = map[string]string{}
	}
	for name, value := range items {
		n[node][name] = cmp.Or(n[node][name], textfmt.Clean(value, maxItemBytes))
	}
}

// Inventory groups the nodes by their values. It adds what the results have stored.
func (n NodeInventories) Inventory(results []Result) (out Inventory) {
	var nccl []InventoryValue
	for i := range results {
		for _, item := range results[i].Inventory {
			for _, v := range item.Values {
				for _, node := range v.Nodes {
					n.Add(node, map[string]string{item.Name: v.Value})
				}
			}
		}
		if nccl == nil {
			for _, v := range NCCLVersions(&results[i]) {
				nccl = append(nccl, InventoryValue{Value: v})
			}
		}
	}
	for _, name := range []string{ItemSystem, ItemGPU, ItemDriver, ItemCUDA, ItemNCCL, ItemNIC, ItemFirmware, ItemKernel} {
		values := n.values(name)
		if name == ItemNCCL && values == nil {
			values = nccl
		}
		if values != nil {
			out = append(out, InventoryItem{Name: name, Values: values})
		}
	}
	return out
}

// NCCLVersions returns the distinct versions on a result's nodes, such as "2.23.4" and "2.27.7 (/opt/libnccl.so.2)".
// They are stored with slashes between them.
func NCCLVersions(r *Result) (versions []string) {
	text := r.Effective[NCCLVersion]
	start, depth := 0, 0
	for i, c := range text {
		switch {
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == '/' && depth <= 0:
			versions, start = append(versions, text[start:i]), i+1
		}
	}
	if start < len(text) {
		versions = append(versions, text[start:])
	}
	return versions
}

// values returns the distinct values of an item, the most common first.
func (n NodeInventories) values(name string) (out []InventoryValue) {
	nodes := map[string][]string{}
	for node, items := range n {
		if v := items[name]; v != "" {
			nodes[v] = append(nodes[v], node)
		}
	}
	for _, v := range slices.Sorted(maps.Keys(nodes)) {
		slices.Sort(nodes[v])
		out = append(out, InventoryValue{Value: v, Nodes: nodes[v]})
	}
	slices.SortStableFunc(out, func(a, b InventoryValue) int { return cmp.Compare(len(b.Nodes), len(a.Nodes)) })
	return out
}
