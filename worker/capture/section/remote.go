package section

import "busbw/reports/imports/lineprefix"

// noMatch is the exit status of grep on a healthy node.
const noMatch = 1

// cutRemoteEnds returns a section for each line of pdsh or clush about hosts on which the command has failed, because they may have
// no other. It blanks those lines, which would otherwise belong to another node, or to one called clush.
func cutRemoteEnds(lines []string) (out []Section) {
	empty := &Input{} // they are part of no job
	for i, l := range lines {
		end, ok := lineprefix.ParseRemoteEnd(l)
		if !ok {
			continue
		}
		lines[i] = ""
		if end.Status != noMatch {
			out = append(out, Section{Node: end.Hosts, Heading: l, namedBy: bySet, isLost: end.IsLost(), Input: empty})
		}
	}
	return out
}
