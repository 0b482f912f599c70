package render

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

// writePlanner writes a table for capacity planning: the results of each operation by size and number of nodes,
// next to their limits. Each row has the best algorithm of all runs.
func writePlanner(b *bytes.Buffer, results []record.Result, _ terminal.Terminal) error {
	type place struct {
		op, dtype, scope string
		size             int64
		nodes, ranks     int
		placement        string
	}
	best := map[place]*record.Measurement{}
	measurements := record.Measurements(results)
	omitted := 0
	for i := range measurements {
		m := &measurements[i]
		bus, ok := m.Busbw()
		if !ok {
			omitted++
			continue
		}
		p := place{m.Op, m.Dtype, m.Scope, m.RequestedBytes(), m.Nodes, m.Ranks, m.Placement()}
		if g := best[p]; g != nil {
			if m.IsPrediction() && !g.IsPrediction() {
				continue // a measurement beats a prediction
			}
			if other, _ := g.Busbw(); m.IsPrediction() == g.IsPrediction() && other >= bus {
				continue
			}
		}
		best[p] = m
	}
	order := slices.SortedFunc(maps.Keys(best), func(a, b place) int {
		return cmp.Or(cmp.Compare(a.op, b.op), cmp.Compare(a.dtype, b.dtype),
			cmp.Compare(b.placement, a.placement), // out of place first
			cmp.Compare(record.ScopeOrder(a.scope), record.ScopeOrder(b.scope)), cmp.Compare(a.scope, b.scope),
			cmp.Compare(a.size, b.size), cmp.Compare(a.nodes, b.nodes), cmp.Compare(a.ranks, b.ranks))
	})
	heads := []string{"SIZE", "NODES", "RANKS", "SCOPE", "ALGORITHM", "TIME", "95% CI", "ALGBW GB/s", "BUSBW GB/s",
		"LIMIT GB/s", "SHARE", "LIMITED BY"}
	const align = "lrrllrrrrrrl"
	for at := 0; at < len(order); {
		first := order[at]
		var rows [][]string
		for ; at < len(order) && order[at].op == first.op && order[at].dtype == first.dtype &&
			order[at].placement == first.placement; at++ {
			p, m := order[at], best[order[at]]
			c := formatCells(m, false)
			limit, mark := textfmt.None, ""
			if m.Limit != nil {
				limit = m.Ceiling().Label()
			}
			if m.IsNoisy() {
				mark = "?"
			}
			if m.IsPrediction() {
				c.algorithm, mark = c.algorithm+", predicted", ""
			}
			if m.Model != nil {
				limit = cmp.Or(textfmt.SanitizeCell(m.Model.Bottleneck), limit)
				if len(m.Model.Extrapolated) > 0 {
					mark = "*"
				}
			}
			rows = append(rows, []string{textfmt.Size(p.size), terminal.CountCell(p.nodes), terminal.CountCell(p.ranks),
				c.scope, c.algorithm, c.time, c.interval, c.algbw, c.busbw + mark, c.limit, c.share, limit})
		}
		fmt.Fprintf(b, "%s %s, %s\n", textfmt.SanitizeCell(first.op), textfmt.SanitizeCell(first.dtype), first.placement)
		if err := terminal.DrawTo(b, heads, align, rows, nil); err != nil {
			return err
		}
		b.WriteByte('\n')
	}
	b.WriteString("Each row has the best algorithm and run. GB: 1e9 bytes. RANKS: per group. SHARE: busbw / limit. ?: noisy.\n")
	if slices.ContainsFunc(order, func(p place) bool { return p.scope == record.CrossScope }) {
		b.WriteString("In scope cross, bandwidths are per rank.\n")
	}
	if slices.ContainsFunc(measurements, func(m record.Measurement) bool { return m.IsPrediction() }) {
		b.WriteString("In predicted rows, 95% CI holds the model's range instead. *: extrapolated.\n")
	}
	if omitted > 0 {
		fmt.Fprintf(b, "Left out: %s without a bandwidth (wrong data, failed, or a single rank).\n", textfmt.Count(omitted, "result"))
	}
	return nil
}
