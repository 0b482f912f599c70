package cluster

import (
	"slices"
	"strings"
)

// SameNode reports whether two names refer to the same node. Case is ignored, and one name may lack the domain.
func SameNode(a, b string) bool {
	if strings.EqualFold(a, b) {
		return true
	}
	x, _, full := strings.Cut(a, ".")
	y, _, whole := strings.Cut(b, ".")
	return full != whole && strings.EqualFold(x, y) && strings.Trim(x, "0123456789") != ""
}

// Names is a set of names that a user gave for nodes.
type Names struct {
	all     []string
	byLabel map[string][]string // by the first label, in lower case
}

// NewNames returns the set of the names.
func NewNames(names []string) Names {
	n := Names{all: names, byLabel: map[string][]string{}}
	for _, name := range names {
		n.byLabel[firstLabel(name)] = append(n.byLabel[firstLabel(name)], name)
	}
	return n
}

func firstLabel(name string) string {
	label, _, _ := strings.Cut(name, ".")
	return strings.ToLower(label)
}

// matching returns the names that refer to m: by its host name, with all or a part of the domain, or as "HOST (ID)".
func (n Names) matching(m Member) (names []string) {
	if len(n.all) == 0 {
		return nil
	}
	for _, name := range n.byLabel[firstLabel(m.Host)] {
		if SameNode(name, m.Host) || strings.Contains(name, ".") && strings.HasPrefix(m.Host, name+".") {
			names = append(names, name)
		}
	}
	if exact := m.String(); slices.Contains(n.byLabel[firstLabel(exact)], exact) {
		names = append(names, exact)
	}
	return names
}

// Has reports whether one of the names refers to m.
func (n Names) Has(m Member) bool { return len(n.matching(m)) > 0 }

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
	found := map[string]bool{}
	for _, m := range members {
		for _, name := range n.matching(m) {
			found[name] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(n.all), func(name string) bool { return found[name] })
}

// A Selection restricts a command to some of a cluster's workers. The zero value selects all.
type Selection struct{ nodelist, exclude Names }

// NewSelection selects the nodes of nodelist, or all if it is empty, except those of exclude.
func NewSelection(nodelist, exclude []string) Selection {
	return Selection{NewNames(nodelist), NewNames(exclude)}
}

// Selects reports whether the command may use m.
func (s Selection) Selects(m Member) bool {
	return (len(s.nodelist.all) == 0 || s.nodelist.Has(m)) && !s.exclude.Has(m)
}

// Filter returns those of the host names that are selected.
func (s Selection) Filter(hosts []string) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !s.Selects(Member{Host: host}) })
}
