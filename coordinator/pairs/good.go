package pairs

import (
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// A withholding names nodes whose tests were unfair or incomplete.
type withholding struct {
	nodes []string
	isAll bool
}

// Good returns the nodes for which the test is evidence: they are cleared, no culprit implicates them, and nothing is withheld.
// Package accept decides their status.
func (r *Report) Good() []string {
	open := map[string]bool{}
	for _, w := range r.withheld {
		if w.isAll {
			return nil
		}
		for _, node := range w.nodes {
			open[node] = true
		}
	}
	for _, c := range sliceutil.Pointers(r.Culprits) {
		if c.Kind == All {
			return nil
		}
		for _, node := range c.Nodes {
			open[node] = open[node] || c.implicates(node)
		}
	}
	for _, node := range r.lackingPorts() {
		open[node] = true
	}
	return sliceutil.Filter(r.Cleared, func(node string) bool { return !open[node] })
}

// Withhold records why the test is no evidence for some nodes.
func (r *Report) Withhold(nodes []string, why string) {
	r.withheld, r.Doubt = append(slices.Clip(r.withheld), withholding{nodes: nodes}), why
}

// WithholdAll records why the test is no evidence for any node. It may still show slow ones.
func (r *Report) WithholdAll(why string) {
	r.withheld, r.Doubt = append(slices.Clip(r.withheld), withholding{isAll: true}), why
}

// HoldBusy withholds the nodes whose ports could not be timed.
func (r *Report) HoldBusy(more conclusion.BusyCPUs) {
	if len(more.Nodes) > 0 {
		r.Busy = r.Busy.With(more)
		r.Withhold(more.Unverified, r.Busy.String())
	}
}

// doubtNodes withholds nodes that would be good by a part of their values. why has a %s for their names.
func (r *Report) doubtNodes(nodes []string, why string) {
	good := r.Good()
	if nodes = sliceutil.Filter(nodes, func(n string) bool { return slices.Contains(good, n) }); len(nodes) > 0 {
		r.Withhold(nodes, fmt.Sprintf(why, textfmt.Some(nodes)))
	}
}

// Suspects reports whether a node may be slow, by a port or by a shared loss, although the evidence is too weak to fail it. r may be nil.
func (r *Report) Suspects(node string) bool {
	return r != nil && slices.ContainsFunc(r.Culprits, func(c Culprit) bool {
		return c.Verdict == record.Warn && (c.isInOneNode() || c.SharedLoss) && c.implicates(node)
	})
}

// HasReference reports whether a node was compared with more than its peers: with a limit, or with a line rate that it reaches.
func (r *Report) HasReference(node string) bool {
	return slices.ContainsFunc(r.Levels, func(lv Level) bool { return lv.Absolute > 0 }) || slices.Contains(r.atLineRate, node)
}
