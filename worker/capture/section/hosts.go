package section

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/textio"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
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
		} else if host := hostOfMemoryError(l); host != "" && h.patterns[textio.NamePattern(host)] {
			node = cmp.Or(h.nodes[host], host)
		}
		if _, ok := index[node]; !ok {
			index[node] = len(out)
			out = append(out, Section{Node: node, Heading: s.Heading, Title: s.Title, Input: s.Input, unclear: s.unclear})
		}
		out[index[node]].add(l, s.Number(i))
	}
	return out
}

// hostOfMemoryError returns the host for which nccl-tests reports an error of GPU memory on a line, or "".
func hostOfMemoryError(line string) string {
	if e, ok := hardware.CUDAErrorIn(line); ok && e.ID == findingid.GPUMemory {
		return nccllog.TestHost(line)
	}
	return ""
}

// repairHosts restores the host names in NCCL's lines. Processes that share a log overwrite parts of each other's lines, so
// that "gpu01:7:8" becomes "proxygpu01:7:8" or "01:7:8".
func repairHosts(lines []string) []string {
	const (
		maxName = 255 // of DNS
		rarity  = 10  // the true name is more than this many times as frequent
	)
	linesOf, hostOf := map[string]int{}, map[string]string{} // by host, and by process
	for _, l := range lines {
		if process := nccllog.Process(l); process != "" && len(process) <= maxName {
			hostOf[process] = process[:strings.LastIndex(process, ":")]
			linesOf[hostOf[process]]++
		}
	}
	repaired := map[string]string{}
	consider := func(damaged, whole string) {
		rare, frequent := hostOf[damaged], hostOf[whole]
		isLikelier := linesOf[frequent] > max(rarity*linesOf[rare], linesOf[hostOf[repaired[damaged]]])
		if isLikelier && textio.NamePattern(rare) != textio.NamePattern(frequent) { // 1-gpu and 11-gpu are two hosts
			repaired[damaged] = whole
		}
	}
	for _, process := range slices.Sorted(maps.Keys(hostOf)) {
		for i := 1; i < len(hostOf[process]); i++ {
			if end := process[i:]; hostOf[end] != "" {
				consider(process, end)
				consider(end, process)
			}
		}
	}
	for i := 0; i < len(lines) && len(repaired) > 0; i++ {
		if process := nccllog.Process(lines[i]); repaired[process] != "" {
			lines[i] = strings.Replace(lines[i], process+":", repaired[process]+":", 1)
		}
	}
	return lines
}
