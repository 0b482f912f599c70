package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// notRecorded is the value of a side whose files lack an item of the inventory.
const notRecorded = "(not recorded)"

// The Config keys of the versions of NCCL and nccl-tests in an imported log.
const (
	loggedNCCLVersion  = "nccl_version"
	loggedTestsVersion = "nccl_tests"
)

// Limits of the text of one item on one side.
const (
	maxItemValues  = 3
	maxHostlistLen = 48 // characters; a longer list becomes a count
)

// alignNames gives the sides one name for each node: that of the first side which has it.
func alignNames(sides []Input) {
	var runs [][]nodename.Node
	for _, s := range sides {
		for _, run := range sliceutil.Runs(s.Samples, func(a, b Sample) bool { return a.Run == b.Run }) {
			runs = append(runs, record.NodesOf(sliceutil.Map(run, Sample.record)))
		}
	}
	names := nodename.Unify(runs...)
	if len(names) == 0 {
		return
	}
	for _, same := range sliceutil.GroupBy(allRecords(sides), func(r *Sample) *record.Result { return r.Result }) {
		renamed := record.Renamed(*same[0].Result, names)
		for _, r := range same {
			r.Result = &renamed
		}
	}
	for _, same := range sliceutil.Runs(allRecords(sides), func(a, b *Sample) bool { return slices.Equal(a.Hosts, b.Hosts) }) {
		renamed := names.OfAll(same[0].Hosts)
		for _, r := range same {
			r.launchValues = new(*r.launchValues)
			r.Hosts = renamed
		}
	}
}

// A nodeSet holds node names.
type nodeSet map[string]bool

// itemValues holds the nodes that have each value of one item. A set is empty if the source names no nodes.
type itemValues map[string]nodeSet

// inventoryOf returns what the launches of a side have recorded. An item has an entry for each launch, because a node may have changed.
func inventoryOf(results []Sample) (all record.Inventory) {
	sameLaunch := func(a, b Sample) bool { return a.Run == b.Run && a.Launch == b.Launch }
	for _, launch := range sliceutil.Runs(results, sameLaunch) {
		all = append(all, record.NodeInventories{}.Inventory(sliceutil.Map(launch, Sample.record))...)
	}
	return all
}

// valuesOfItem merges all entries of one item.
func valuesOfItem(inventory record.Inventory, name string) itemValues {
	values := itemValues{}
	for _, item := range inventory {
		if item.Name != name {
			continue
		}
		for _, v := range item.Values {
			if values[v.Value] == nil {
				values[v.Value] = nodeSet{}
			}
			for _, node := range v.Nodes {
				values[v.Value][node] = true
			}
		}
	}
	return values
}

// differsFrom reports whether the sides have other values, or a node that both have has changed. Other nodes with the same values
// are no difference.
func (v itemValues) differsFrom(other itemValues) bool {
	if len(v) == 0 || len(other) == 0 {
		return false
	}
	if !slices.Equal(slices.Sorted(maps.Keys(v)), slices.Sorted(maps.Keys(other))) {
		return true
	}
	return v.hasChangedIn(other) || other.hasChangedIn(v)
}

// hasChangedIn reports whether other lists one of the nodes, but not with the value that it has in v.
func (v itemValues) hasChangedIn(other itemValues) bool {
	listed := nodeSet{}
	for _, nodes := range other {
		maps.Copy(listed, nodes)
	}
	for value, nodes := range v {
		for node := range nodes {
			if listed[node] && !other[value][node] {
				return true
			}
		}
	}
	return false
}

// String lists the values, the most common first: "570.86.15 on 12 nodes, 580.65.06 on gpu[012-015]".
func (v itemValues) String() string {
	values := slices.SortedFunc(maps.Keys(v), func(a, b string) int { return cmp.Or(len(v[b])-len(v[a]), strings.Compare(a, b)) })
	if len(values) <= 1 {
		return cmp.Or(append(values, notRecorded)...)
	}
	var parts []string
	for i, value := range values[:min(len(values), maxItemValues)] {
		nodes := slices.SortedFunc(maps.Keys(v[value]), textfmt.CompareNatural)
		switch isMostCommon := i == 0 && len(nodes) > len(v[values[1]]); {
		case len(nodes) == 0:
			parts = append(parts, value)
		case isMostCommon:
			parts = append(parts, value+" on "+textfmt.Count(len(nodes), "node"))
		default:
			parts = append(parts, value+" on "+NameNodes(nodes))
		}
	}
	if more := len(values) - maxItemValues; more > 0 {
		parts = append(parts, "and "+textfmt.Count(more, "more value"))
	}
	return strings.Join(parts, ", ")
}

// NameNodes returns a short text for any number of nodes: their host list, or else their number and the first.
func NameNodes(nodes []string) string {
	list := textfmt.Hostlist(nodes)
	if len(list) > maxHostlistLen && len(nodes) > 1 {
		return fmt.Sprintf("%d nodes (%s, …)", len(nodes), textfmt.SanitizeNode(nodes[0]))
	}
	return textfmt.SanitizeText(list)
}

// itemNames returns the names of the items that any of the inventories has.
func itemNames(inventories []record.Inventory) []string {
	return sliceutil.Distinct(sliceutil.Map(slices.Concat(inventories...), func(item record.InventoryItem) string { return item.Name }))
}

// addInventoryDifferences adds one difference for each item that differs between the sides that record it.
func (c *Comparison) addInventoryDifferences(inventories []record.Inventory) {
	followsFrom := map[string]string{record.ItemCUDA: record.ItemDriver, record.ItemNCCL: libraryDimension}
	for _, name := range itemNames(inventories) {
		if name == record.ItemNCCL && c.differsIn(loggedNCCLVersion) {
			continue
		}
		sides := sliceutil.Map(inventories, func(inventory record.Inventory) itemValues { return valuesOfItem(inventory, name) })
		recorded := sliceutil.Filter(sides, func(v itemValues) bool { return len(v) > 0 })
		if len(recorded) > 1 && slices.ContainsFunc(recorded[1:], recorded[0].differsFrom) {
			c.Differ = append(c.Differ, Differ{
				What: name, Values: sliceutil.Map(sides, itemValues.String), Follows: c.differsIn(followsFrom[name]),
			})
		}
	}
}

func (c *Comparison) differsIn(what string) bool {
	return slices.ContainsFunc(c.Differ, func(d Differ) bool { return d.What == what })
}
