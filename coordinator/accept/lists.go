package accept

import (
	"net/netip"
	"slices"
	"strings"
)

// Passing returns the short names of the nodes that passed, with or without warnings.
func (r *Report) Passing() []string {
	failing := map[string]bool{}
	for _, name := range r.Failing() {
		failing[name] = true // another worker may have the same name
	}
	return slices.DeleteFunc(r.shortNames(true), func(name string) bool { return failing[name] })
}

// Failing returns the short names of all other nodes: those to avoid, also if they are dead or were not measured.
func (r *Report) Failing() []string { return r.shortNames(false) }

// shortNames returns the nodes that passed, or those that did not. A name loses its domain, as in Slurm, unless another
// node would then have the same name.
func (r *Report) shortNames(passed bool) (out []string) {
	owner, ambiguous := map[string]string{}, map[string]bool{}
	for _, n := range r.Nodes {
		short := withoutDomain(n.Node)
		if other, taken := owner[short]; taken && other != n.Node {
			ambiguous[short] = true
		}
		owner[short] = n.Node
	}
	listed := map[string]bool{}
	for _, n := range r.Nodes {
		name := withoutDomain(n.Node)
		if ambiguous[name] {
			name = n.Node
		}
		if isPassing(n.Verdict) == passed && !listed[name] {
			listed[name] = true
			out = append(out, name)
		}
	}
	return out
}

// withoutDomain returns the first label of a host name. It keeps an address whole, also one that a domain follows.
func withoutDomain(name string) string {
	first, _, _ := strings.Cut(name, ".")
	if _, err := netip.ParseAddr(name); err == nil || strings.Trim(first, "0123456789") == "" {
		return name
	}
	return first
}
