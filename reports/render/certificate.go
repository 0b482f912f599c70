package render

import (
	"cmp"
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

// heading returns the short name of a test.
func heading(t record.NodeTest) string { return textfmt.SanitizeText(cmp.Or(t.Heading, t.Name)) }

// newFigures returns the worst result of each test: between the nodes and inside them.
func newFigures(d *record.Details) []figures {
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
	if !slices.ContainsFunc(all, func(r record.ClusterResult) bool { return r.Heading != "" }) {
		return nil // earlier releases did not store where a test ran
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

// worstOfColumn returns the worst cell of test k, with its node as the part. It is nil if there is none.
func worstOfColumn(t *record.NodeTable, k int) (worst *record.NodeCell) {
	for _, row := range t.Rows {
		if k < len(row.Cells) && row.Cells[k] != nil && (worst == nil || row.Cells[k].IsWorse(worst, t.Tests[k].AtMost)) {
			worst = new(*row.Cells[k])
			worst.Part = row.Node
		}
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
