package render

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// figures is a table of the worst results of a whole cluster.
type figures struct {
	Name string
	Rows []figureRow
}

type figureRow struct {
	Test, Unit, Expected string
	nodeCellText
}

// Verdict returns what the row says about its result. One that has no limit has not passed.
func (r figureRow) Verdict() string {
	if r.Limit == "" {
		return cmp.Or(r.Note, textfmt.None)
	}
	return cmp.Or(r.Note, string(record.Pass))
}

// heading returns the short name of a test.
func heading(t record.NodeTest) string { return textfmt.SanitizeText(cmp.Or(t.Heading, t.Name)) }

// newFigures returns the worst result of each test: between the nodes and inside them.
func newFigures(d *record.Details) []figures {
	if d.Covered == nil {
		return nil // earlier releases stored neither this nor where a test ran
	}
	all := slices.Clone(d.Collectives[:min(len(d.Collectives), maxNodeTests)])
	for i := range all {
		all[i].Network = true
	}
	if t := d.NodeTable; t != nil {
		for k, test := range t.Tests[:min(len(t.Tests), maxNodeTests)] {
			if worst := worstOfColumn(t, k); worst != nil {
				all = append(all, record.ClusterResult{NodeTest: test, NodeCell: *worst})
			}
		}
	}
	groups := []figures{{Name: "Between nodes"}, {Name: "Inside each node"}}
	for _, r := range all {
		group := &groups[1]
		if r.Network {
			group = &groups[0]
		}
		group.Rows = append(group.Rows, figureRow{
			heading(r.NodeTest), textfmt.SanitizeCell(r.Unit), textfmt.SanitizeText(r.Expected), newNodeCell(&r.NodeCell, r.AtMost),
		})
	}
	return slices.DeleteFunc(groups, func(g figures) bool { return g.Rows == nil })
}

// worstOfColumn returns the worst cell of test k, or nil if there is none. Its part is its node, and the number of
// other nodes with the same verdict.
func worstOfColumn(t *record.NodeTable, k int) (worst *record.NodeCell) {
	nodes := map[record.Verdict]int{}
	for _, row := range t.Rows {
		if k >= len(row.Cells) || row.Cells[k] == nil {
			continue
		}
		cell := *row.Cells[k]
		nodes[cell.Verdict]++
		if worst == nil || cell.IsWorse(worst, t.Tests[k].AtMost) {
			cell.Part, worst = row.Node, &cell
		}
	}
	if worst != nil && nodes[worst.Verdict] > 1 {
		worst.Part += fmt.Sprintf(" and %d more", nodes[worst.Verdict]-1)
	}
	return worst
}

// identityText holds the identifiers of a node, one line for each part.
type identityText struct {
	Node  string
	Parts []headerRow
}

func newIdentityText(id record.Identity) identityText {
	const maxIdentifiers = 128
	out := identityText{Node: textfmt.SanitizeCell(id.Node)}
	for _, p := range id.Parts[:min(len(id.Parts), maxIdentifiers)] {
		part, text := textfmt.SanitizeCell(p.Part), textfmt.Sanitize(p.Kind+" "+p.Value, 120)
		if n := len(out.Parts); n > 0 && out.Parts[n-1].Label == part {
			out.Parts[n-1].Text += ", " + text
		} else {
			out.Parts = append(out.Parts, headerRow{Label: part, Text: text})
		}
	}
	return out
}
