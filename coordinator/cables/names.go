package cables

import (
	"cmp"
	"slices"

	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// NodeNames returns a function that turns the name of a node in a map, or in a tool's output, into that of its topology.
func NodeNames(nodes []record.Topology) func(name string) string {
	index := nodename.NewIndex(record.NodesOfTopologies(nodes))
	return func(name string) string {
		found, _ := index.Find(nodename.Node{Name: name, HostName: shortHost(name)}) // a fabric may have a domain of its own
		return cmp.Or(found, name)
	}
}

// KeepNames returns now, with the names that an earlier map has for the same nodes.
func KeepNames(before, now []Cable, nodes []record.Topology) []Cable {
	names, nameOf := nodename.Renames{}, NodeNames(nodes)
	for _, c := range before {
		names[nameOf(c.Node)] = c.Node
	}
	now = slices.Clone(now)
	for i := range now {
		now[i].Node = names.Of(now[i].Node)
	}
	return now
}
