package render

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion/scaling"
)

// page returns the grids as sections with the charts of a plan.
func (g *measuredGrids) page() pagePlan {
	p := pagePlan{Name: "Measured by size and nodes", IsMeasured: true, Basis: append(slices.Clip(g.facts), headerRow{"note", g.legend()})}
	for i, t := range g.tables {
		p.Groups = append(p.Groups, newMeasuredGroup(fmt.Sprintf("m%d", i), t))
	}
	return p
}

func newMeasuredGroup(id string, t *scaling.Table) planGroup {
	g := planGroup{ID: id, Heading: textfmt.SanitizeCell(t.Op), IsMeasured: true, Notes: gridNotes(t)}
	g.Detail = strings.TrimLeft(strings.TrimPrefix(t.Title, g.Heading), ", ")
	g.Grid = measuredGrid(t).pageTable("Measured "+GridUnit(t.Sizes), sliceutil.Map(t.Columns, columnHeading))
	g.Grid.Label = g.Grid.Name + ", " + t.Title + " " + id
	if layouts := sliceutil.Distinct(sliceutil.Map(t.Columns, layoutText)); len(layouts) > 1 {
		g.Chart.Layouts = layouts
	}
	for _, c := range t.Cells {
		m := c.Measurement
		m.Stats.Interval = nil
		if c.Launches > 1 {
			m.Stats.Interval = &[2]float64{c.Fastest, c.Slowest}
		}
		p, ok := newCurvePoint(&m, "")
		if !ok {
			continue
		}
		p.Unsure = CellMarks(c) != ""
		p.Text = fmt.Sprintf("%s: %s, busbw %s GB/s", placeText(c), textfmt.Time(m.Stats.Median), textfmt.OptionalRate(m.Busbw()))
		g.HasBusbw = g.HasBusbw || p.Bus != nil
		g.Chart.Points = append(g.Chart.Points, planPoint{curvePoint: p, Nodes: c.Nodes, Layout: layoutText(c.Column)})
	}
	if len(g.Chart.Points) > 0 {
		g.chooseCurves(sharedSizes(t), slices.Compact(sliceutil.Map(t.Columns, func(c scaling.Column) int { return c.Nodes })))
		g.BySize = g.BySize || len(t.Sizes) > 1
	}
	return g
}

// columnHeading has two lines, so that eight columns fit the page.
func columnHeading(c scaling.Column) string { return strings.Replace(columnText(c), ", ", "\n", 1) }

// sharedSizes returns the size at which the columns are compared, after the smaller ones that most columns have.
func sharedSizes(t *scaling.Table) []int64 {
	places := sliceutil.Map(sliceutil.Filter(t.Cells, (*scaling.Cell).Valid), func(c *scaling.Cell) scaling.Place { return c.Place })
	if len(places) == 0 {
		return t.Sizes
	}
	common, columns := scaling.CommonSize(places), map[int64]int{}
	for _, p := range places {
		columns[p.Size]++
	}
	return append(sliceutil.Filter(t.Sizes, func(size int64) bool { return size < common && 2*columns[size] > len(t.Columns) }), common)
}

// layoutText is equal for the columns that one curve over the nodes may connect.
func layoutText(c scaling.Column) string {
	if c.Nodes == 0 {
		return textfmt.Count(c.Ranks, "rank")
	}
	return fmt.Sprintf("%.4g per node", float64(c.Ranks*c.Groups)/float64(c.Nodes))
}
