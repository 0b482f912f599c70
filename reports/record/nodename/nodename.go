// Package nodename decides whether two names are the same node. Case is ignored, a name may lack its domain or the end of it,
// and a node also answers to its own host name.
package nodename

import (
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// A Node is the names of one machine.
type Node struct {
	Name     string // as typed, and as reports show it
	HostName string // what the machine calls itself; "" if that is unknown, or Distinguish has removed it
}

// Named returns the nodes of these names. hostNames, which may be nil, is by name.
func Named(names []string, hostNames map[string]string) []Node {
	return sliceutil.Map(names, func(name string) Node { return Node{Name: name, HostName: hostNames[name]} })
}

// HostNames returns the known host names by name, or nil if there are none.
func HostNames(nodes []Node) map[string]string {
	hostNames := map[string]string{}
	for _, n := range nodes {
		if n.HostName != "" {
			hostNames[n.Name] = n.HostName
		}
	}
	if len(hostNames) == 0 {
		return nil
	}
	return hostNames
}

// Distinguish returns the nodes without the host names that identify nothing: those that several nodes share, as on cloned images,
// those that are another node's name, and "localhost".
func Distinguish(nodes []Node) []Node {
	index := NewIndex(nodes)
	index.Add(Node{Name: "localhost"})
	return sliceutil.Map(nodes, func(n Node) Node {
		owners := slices.Concat(index.matches(Node{Name: n.HostName})...)
		if _, isOwn := onlyName(owners); !isOwn || n.HostName == n.Name {
			n.HostName = ""
		}
		return n
	})
}

// Same reports whether two names are the same node, if nothing else is known of them.
func Same(a, b string) bool { return NewIndex([]Node{{Name: a}}).Has(Node{Name: b}) }

// An Index finds nodes by any of their names. The zero value is empty, and cannot be added to.
type Index struct {
	exact            map[string]string // what the index calls a node, by its name
	names, hostNames spellings
}

// NewIndex returns the index of nodes.
func NewIndex(nodes []Node) Index {
	x := Index{exact: map[string]string{}, names: newSpellings(), hostNames: newSpellings()}
	for _, n := range nodes {
		x.Add(n)
	}
	return x
}

// Add adds a node.
func (x Index) Add(n Node) { x.addAs(n, n.Name) }

func (x Index) addAs(n Node, name string) {
	x.exact[n.Name] = name
	x.names.add(n.Name, name)
	x.hostNames.add(n.HostName, name)
}

// matches returns nodes that are the same as n, by kind of evidence, the strongest first.
func (x Index) matches(n Node) [][]string {
	var exact []string
	if name, ok := x.exact[n.Name]; ok {
		exact = []string{name}
	}
	return [][]string{exact, x.names.find(n.Name), x.hostNames.find(n.Name), x.names.find(n.HostName), x.hostNames.find(n.HostName)}
}

// onlyName returns the name that all of names are. It reports false if they differ, or there are none.
func onlyName(names []string) (only string, ok bool) {
	if names = slices.Compact(names); len(names) != 1 {
		return "", false
	}
	return names[0], true
}

// Has reports whether any node is the same as n.
func (x Index) Has(n Node) bool { return len(slices.Concat(x.matches(n)...)) > 0 }

// Find returns the name of the node that is the same as n. It reports false if there is none, or if several fit equally well.
func (x Index) Find(n Node) (name string, ok bool) {
	for _, m := range x.matches(n) {
		if len(m) > 0 {
			return onlyName(m)
		}
	}
	return "", false
}

// spellings holds nodes by a name in lower case, and by its shorter forms.
type spellings struct{ whole, shortened map[string][]string }

func newSpellings() spellings {
	return spellings{whole: map[string][]string{}, shortened: map[string][]string{}}
}

func (s spellings) add(spelling, node string) {
	if spelling == "" {
		return
	}
	spelling = strings.ToLower(spelling)
	s.whole[spelling] = appendNew(s.whole[spelling], node)
	for _, short := range shorterForms(spelling) {
		s.shortened[short] = appendNew(s.shortened[short], node)
	}
}

// appendNew appends a node, unless it is there already. Two show that a name is ambiguous, even if thousands share it.
func appendNew(nodes []string, node string) []string {
	if len(nodes) == 2 || slices.Contains(nodes, node) {
		return nodes
	}
	return append(nodes, node)
}

func (s spellings) find(spelling string) []string {
	spelling = strings.ToLower(spelling)
	nodes := slices.Concat(s.whole[spelling], s.shortened[spelling])
	for _, short := range shorterForms(spelling) {
		nodes = append(nodes, s.whole[short]...)
	}
	return nodes
}

// shorterForms returns "a" and "a.b" for "a.b.c". A part of an address is no name.
func shorterForms(name string) (forms []string) {
	for i := range min(len(name), textfmt.MaxHostName) {
		if name[i] == '.' && !isPartOfAddress(name[:i]) {
			forms = append(forms, name[:i])
		}
	}
	return forms
}

func isPartOfAddress(text string) bool {
	if strings.Trim(text, "0123456789.") != "" {
		return false
	}
	_, err := netip.ParseAddr(text)
	return err != nil
}

// InPath returns the node that a path names between separators, as in "dcgm/gpu01-diag.txt", or "". The last element that has one
// counts, and in it the longest name. A later name of the same series is that of an unknown node, as in "gpu01/collected/gpu77.txt".
func (x Index) InPath(path string) string {
	if len(x.exact) == 0 {
		return ""
	}
	elements := strings.Split(path, "/")
	for at, element := range slices.Backward(elements) {
		starts, ends := []int{0}, []int{}
		for i, c := range element {
			if strings.ContainsRune("-_. ", c) {
				starts, ends = append(starts, i+1), append(ends, i)
			}
		}
		var best, written string
		for _, start := range starts {
			for _, end := range append(ends, len(element)) {
				if end-start <= len(written) {
					continue
				}
				if name, ok := x.Find(Node{Name: element[start:end]}); ok {
					best, written = name, element[start:end]
				}
			}
		}
		if hasSibling(strings.Join(elements[at+1:], "/"), written) {
			return ""
		}
		if best != "" {
			return best
		}
	}
	return ""
}

// hasSibling reports whether a text has a numbered name with any digits in the place of its own.
func hasSibling(text, name string) bool {
	mask := func(c rune) rune {
		if unicode.IsDigit(c) {
			return '0'
		}
		return c
	}
	return strings.ContainsFunc(name, unicode.IsDigit) && strings.Contains(strings.Map(mask, text), strings.Map(mask, name))
}
