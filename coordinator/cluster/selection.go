package cluster

import (
	"cmp"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record/nodename"
)

// Names is a set of names that a user gave for nodes.
type Names struct {
	all   []string
	index nodename.Index
	exact map[string]bool
}

// NewNames returns the set of the names.
func NewNames(names []string) Names {
	n := Names{all: names, index: nodename.NewIndex(nodename.Named(names, nil)), exact: map[string]bool{}}
	for _, name := range names {
		n.exact[name] = true
	}
	return n
}

// Has reports whether one of the names refers to m's node, or to m as "HOST (ID)".
func (n Names) Has(m Member) bool {
	return len(n.all) > 0 && (n.index.Has(m.Node()) || n.exact[m.String()])
}

// Split returns the members that are named, and the others.
func (n Names) Split(members []Member) (named, others []Member) {
	for _, m := range members {
		if n.Has(m) {
			named = append(named, m)
		} else {
			others = append(others, m)
		}
	}
	return named, others
}

// Missing returns the names that refer to none of the members.
func (n Names) Missing(members []Member) []string {
	nodes, withID := nodename.NewIndex(sliceutil.Map(members, Member.Node)), map[string]bool{}
	for _, m := range members {
		withID[m.String()] = true
	}
	return slices.DeleteFunc(slices.Clone(n.all), func(name string) bool { return withID[name] || nodes.Has(nodename.Node{Name: name}) })
}

// A Selection restricts a command to some of a cluster's workers. The zero value selects all.
type Selection struct {
	nodelist, exclude Names
	known             []nodename.Node
}

// NewSelection selects the nodes of nodelist, or all if it is empty, except those of exclude. Filter knows both names of the
// known nodes.
func NewSelection(nodelist, exclude []string, known ...nodename.Node) Selection {
	return Selection{NewNames(nodelist), NewNames(exclude), known}
}

// Selects reports whether the command may use m.
func (s Selection) Selects(m Member) bool {
	return (len(s.nodelist.all) == 0 || s.nodelist.Has(m)) && !s.exclude.Has(m)
}

// Filter returns those of the host names that are selected.
func (s Selection) Filter(hosts []string) []string {
	known, hostNames := nodename.NewIndex(s.known), nodename.HostNames(s.known)
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool {
		name, _ := known.Find(nodename.Node{Name: host})
		return !s.Selects(Member{Host: cmp.Or(name, host), HostName: hostNames[name]})
	})
}
