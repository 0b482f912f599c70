package accept

import (
	"slices"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// cablesByNode returns the known cables of each node.
func (in *Input) cablesByNode() map[string][]record.Cable {
	byNode := map[string][]record.Cable{}
	for _, c := range in.Cables {
		byNode[c.Node] = append(byNode[c.Node], c)
	}
	return byNode
}

// cablesOf returns those of a node's cables that may be behind its failure. A fault of a slot or a GPU has none.
func (f *fault) cablesOf(byNode map[string][]record.Cable) (out []record.Cable) {
	p := f.root
	if f.group != nil && !f.group.members[0].root.likePeers {
		for _, member := range f.group.members {
			out = append(out, member.cablesOf(byNode)...)
		}
		return out
	}
	if f.verdict != record.Fail || p.ofSeveral {
		return nil
	}
	for _, c := range byNode[p.finding.Node] {
		link := place{record.Device{Name: c.Device, Port: c.Port}, findingid.LinkArea}
		if slices.ContainsFunc(p.covers(), func(at place) bool { return at.Name != "" && at.meets(link) }) {
			out = append(out, c)
		}
	}
	return out
}

// cablesOfAll returns the cables of causes that are merged, each once.
func cablesOfAll(causes []Cause) (out []record.Cable) {
	seen := map[record.Cable]bool{}
	for i := range causes {
		for _, c := range causes[i].Cables {
			if !seen[c] {
				seen[c], out = true, append(out, c)
			}
		}
	}
	return out
}
