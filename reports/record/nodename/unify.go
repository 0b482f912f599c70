package nodename

import (
	"cmp"
	"maps"

	"busbw/reports/base/sliceutil"
)

// Renames holds new names by the old ones.
type Renames map[string]string

// Of returns the new name of a node, which may be the old one.
func (r Renames) Of(name string) string { return cmp.Or(r[name], name) }

// OfAll returns the new names of nodes.
func (r Renames) OfAll(names []string) []string { return sliceutil.Map(names, r.Of) }

// Unify gives each machine the name that it has in the first group that knows it. A group is the nodes of one command, which are
// different machines, and so never get the same name.
func Unify(groups ...[]Node) Renames {
	renames, known := Renames{}, NewIndex(nil)
	for _, group := range groups {
		claims := map[string][]string{} // the names in this group, by new name
		for _, n := range group {
			name, _ := known.Find(n)
			renames[n.Name] = cmp.Or(name, n.Name)
			claims[renames[n.Name]] = appendNew(claims[renames[n.Name]], n.Name)
		}
		for _, n := range group {
			if len(claims[renames[n.Name]]) > 1 {
				renames[n.Name] = n.Name
			}
			known.addAs(n, renames[n.Name])
		}
	}
	maps.DeleteFunc(renames, func(old, name string) bool { return old == name })
	return renames
}
