package section

import (
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
)

// nodeSetHeading matches the heading of nodes with identical output: "gpu[01-03,05] (4)" from clush -b, or the
// same without the count from dshbak -c.
var nodeSetHeading = lazyregexp.New(`^(?:([\w.,\[\]-]+) \(\d+\)|([\w.-]+[,\[][\w.,\[\]-]+))$`)

// maxSetNodes limits the number of nodes that the sets in one text expand to.
const maxSetNodes = 1 << 14

// expandNodeSets gives each node of a set its own section, so that majorities count nodes. A set that is malformed
// or would make the text too long is treated as one node.
func expandNodeSets(all []Section) (out []Section) {
	nodes, bytes := maxSetNodes, MaxBytes
	for _, s := range all {
		if s.namedBy != bySet {
			out = append(out, s)
			continue
		}
		size := len(s.Heading) + len(s.Text())
		names, err := textfmt.ParseHostlistUpTo(s.Node, max(0, min(nodes, bytes/size)))
		if err != nil || len(names) == 0 {
			names, nodes = []string{Shorten(s.Node)}, nodes/2 // failed attempts use up the budget too
		}
		nodes, bytes = nodes-len(names), bytes-len(names)*size
		for _, name := range names {
			s.Node = name
			out = append(out, s)
		}
	}
	return out
}
