package section

import (
	"cmp"
	"slices"
	"strings"

	"busbw/reports/nccllog"
	"busbw/reports/textio"
)

// shortName returns a host's name as NCCL prints it: without its domain.
func shortName(host string) string {
	name, _, _ := strings.Cut(host, ".")
	return name
}

// jobHosts relates the hosts in NCCL's lines to the names of the sections that hold those lines.
type jobHosts struct {
	count    int
	below    map[string][]string // by a section's node; at most two
	nodes    map[string]string   // the sections' nodes, by their short names
	patterns map[string]bool     // of the hosts' names
}

func findHosts(all []Section) jobHosts {
	h := jobHosts{below: map[string][]string{}, nodes: map[string]string{}, patterns: map[string]bool{}}
	seen := map[string]bool{}
	for _, s := range all {
		if s.Node != "" {
			h.nodes[shortName(s.Node)] = s.Node
		}
		for _, l := range s.Lines {
			host := nccllog.Host(l)
			if host == "" {
				continue
			}
			if !seen[host] {
				seen[host], h.patterns[textio.NamePattern(host)] = true, true
			}
			if below := h.below[s.Node]; len(below) < 2 && !slices.Contains(below, host) {
				h.below[s.Node] = append(below, host)
			}
		}
	}
	h.count = len(seen)
	return h
}

// assignHosts gives NCCL's lines to the hosts that wrote them. The log of a single host needs no name.
func assignHosts(all []Section) (out []Section) {
	h := findHosts(all)
	if h.count == 0 || h.count == 1 && len(h.nodes) == 0 {
		return all
	}
	for _, s := range all {
		switch hosts := h.below[s.Node]; {
		case len(hosts) == 0, len(hosts) == 1 && h.isNameOf(s, hosts[0]):
			out = append(out, s)
		case len(hosts) == 1 && s.Node != "" && h.nodes[hosts[0]] == "":
			s.Node = hosts[0]
			out = append(out, s)
		default:
			out = append(out, h.divide(s)...)
		}
	}
	return out
}

// isNameOf reports whether a section keeps its name for the only host in it. A tool that reached a node knows it better
// than a container does.
func (h jobHosts) isNameOf(s Section, host string) bool {
	switch {
	case s.Node == host, shortName(s.Node) == host:
		return true
	case s.namedBy == byFile:
		return h.count == 1
	}
	return s.namedBy != byHeading
}

// divide returns a section for each host. The other lines keep their node until NCCL names another, if that may be one
// of the job's hosts. Otherwise they have none.
func (h jobHosts) divide(s Section) (out []Section) {
	others := s.Node
	if !h.patterns[textio.NamePattern(shortName(others))] {
		others = ""
	}
	index := map[string]int{}
	for i, l := range s.Lines {
		node := others
		if host := nccllog.Host(l); host != "" {
			if node = cmp.Or(h.nodes[host], host); node != others {
				others = ""
			}
		}
		if _, ok := index[node]; !ok {
			index[node] = len(out)
			out = append(out, Section{Node: node, Heading: s.Heading, Title: s.Title, Input: s.Input})
		}
		out[index[node]].add(l, s.Number(i))
	}
	return out
}
