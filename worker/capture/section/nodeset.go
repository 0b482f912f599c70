package section

import (
	"fmt"
	"strings"

	"busbw/reports/lazyregexp"
)

var (
	// nodeSetHeading matches the heading of nodes with identical output: "gpu[01-03,05] (4)" from clush -b, or the
	// same without the count from dshbak -c.
	nodeSetHeading = lazyregexp.New(`^(?:([\w.,\[\]-]+) \(\d+\)|([\w.-]+[,\[][\w.,\[\]-]+))$`)
	setItem        = lazyregexp.New(`(?:[^,\[]|\[[^\]]*\])+`)
	setRange       = lazyregexp.New(`^(\d{1,9})(?:-(\d{1,9}))?$`)
)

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
		names := parseNodeSet(s.Node, min(nodes, bytes/size))
		if names == nil {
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

// parseNodeSet returns the names in "a,r[1-2]n[01-03,05]". It returns nil if the set is malformed or has more than
// limit names.
func parseNodeSet(set string, limit int) (out []string) {
	for todo := setItem.FindAllStringSubmatch(set, -1); len(todo) > 0; todo = todo[1:] {
		before, rest, ranged := strings.Cut(todo[0][0], "[")
		if len(out)+len(todo) > limit || strings.Count(rest, "[") > 4 {
			return nil
		}
		if !ranged {
			out = append(out, before)
			continue
		}
		ranges, after, _ := strings.Cut(rest, "]")
		for r := range strings.SplitSeq(ranges, ",") {
			m := setRange.FindStringSubmatch(r)
			if m == nil || len(todo)+Int(m[2])-Int(m[1]) > limit {
				return nil
			}
			for n := Int(m[1]); n <= max(Int(m[1]), Int(m[2])); n++ {
				todo = append(todo, []string{fmt.Sprintf("%s%0*d%s", before, len(m[1]), n, after)})
			}
		}
	}
	return out
}
