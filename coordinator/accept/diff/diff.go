// Package diff compares two stored acceptances, as before and after an upgrade: their set-up, the rows of their screens, and the
// statuses of their nodes. Each acceptance is one sample, so nothing here is a test of significance.
package diff

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"busbw/coordinator/accept"
	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// Side is one stored acceptance.
type Side struct {
	Label   string
	Report  conclusion.Acceptance
	Results []record.Result

	names nodename.Renames // of the baseline: what the variant calls its nodes
}

// Comparison is the result of Compare. In each pair of values, the baseline's comes first.
type Comparison struct {
	sides  [2]Side
	margin float64 // the smallest change that the conclusion counts; 0.02 is 2 %

	differ     []compare.Differ
	unrecorded [2][]string // items of the inventory that only the other side has
	rows       []row
	only       [2][]string // nodes that the other side lacks
	moves      []move
}

// A move is a change of status, and the nodes that made it.
type move struct {
	from, to accept.Status
	nodes    []string
}

// ErrOneSample means that a gate cannot be applied.
var ErrOneSample = errors.New("two acceptances are one sample each, so no change is significant")

// Compare compares an acceptance with an earlier one, the baseline.
func Compare(baseline, variant Side, margin float64) *Comparison {
	c := &Comparison{sides: [2]Side{baseline, variant}, margin: margin}
	for i := range c.sides {
		c.sides[i].Label = textfmt.SanitizeCell(c.sides[i].Label)
	}
	c.sides[0].names = nodename.Unify(variant.nodes(), baseline.nodes())
	c.compareSetups()
	c.compareNodes()
	c.compareResults()
	return c
}

// compareSetups lists what differs in the nodes' inventories and settings, and in how they were tested.
func (c *Comparison) compareSetups() {
	a, b := &c.sides[0], &c.sides[1]
	c.differ, c.unrecorded = compare.SetupDifferences(a.setup(), b.setup())
	for _, d := range []compare.Differ{
		{What: "profile", Values: []string{cmp.Or(a.Report.Profile, "none"), cmp.Or(b.Report.Profile, "none")}},
		{What: "pair tests", Values: []string{a.pairTests(), b.pairTests()}},
		{What: "version", Values: []string{a.release(), b.release()}},
	} {
		if d.Values[0] != d.Values[1] && !slices.Contains(d.Values, "") {
			c.differ = append(c.differ, d)
		}
	}
}

func (s *Side) nodes() []nodename.Node {
	names := sliceutil.Map(s.Report.Nodes, func(n conclusion.NodeVerdict) string { return n.Node })
	return nodename.Named(names, s.Report.Details.HostNames)
}

func (s *Side) setup() compare.Setup {
	return compare.Setup{Inventory: s.Report.Details.Inventory, Results: s.Results, Names: s.names}
}

// pairTests describes what the rows of the ports measure, or returns "" if there were no pair tests.
func (s *Side) pairTests() string {
	tests := accept.OwnPairTests(s.Results)
	kind := pairs.KindOf(tests)
	if kind == (pairs.TestKind{}) {
		return ""
	}
	text := textfmt.Size(record.PairMessageBytes(tests)) + " in " + cmp.Or(kind.Memory, record.MemoryHost) + " memory"
	if kind.OneRankPerPort {
		text += ", one rank per port at a time"
	}
	if kind.Streamed {
		return text + ", as RDMA writes"
	}
	return text + ", over " + kind.Link
}

// release returns the program that measured, or "" if it measured nothing.
func (s *Side) release() string {
	if len(s.Results) == 0 {
		return ""
	}
	return s.Results[0].Source
}

// statusOrder lists the statuses from best to worst.
func statusOrder() []accept.Status {
	return []accept.Status{accept.Passed, accept.Unverified, accept.Failed}
}

func severity(s accept.Status) int { return slices.Index(statusOrder(), s) }

func isPassing(v record.Verdict) bool { return v == record.Pass || v == record.Warn }

// statuses returns the status of each node. If workers share a name, the worst counts.
func (s *Side) statuses() map[string]accept.Status {
	all := map[string]accept.Status{}
	for _, n := range s.Report.Nodes {
		status := accept.Unverified
		switch {
		case isPassing(n.Verdict):
			status = accept.Passed
		case n.Verdict == record.Fail && !s.Report.Unverified[n.Node]:
			status = accept.Failed
		}
		if name := s.names.Of(n.Node); severity(status) > severity(all[name]) {
			all[name] = status
		}
	}
	return all
}

// compareNodes finds the nodes that only one side has, and those whose status changed, the worst outcome first.
func (c *Comparison) compareNodes() {
	statuses := [2]map[string]accept.Status{c.sides[0].statuses(), c.sides[1].statuses()}
	var common []string
	for side := range statuses {
		for _, node := range slices.SortedFunc(maps.Keys(statuses[side]), textfmt.CompareNatural) {
			if statuses[1-side][node] == "" {
				c.only[side] = append(c.only[side], node)
			} else if side == 0 {
				common = append(common, node)
			}
		}
	}
	for _, to := range slices.Backward(statusOrder()) {
		for _, from := range statusOrder() {
			nodes := sliceutil.Filter(common, func(node string) bool { return statuses[0][node] == from && statuses[1][node] == to })
			if from != to && len(nodes) > 0 {
				c.moves = append(c.moves, move{from, to, nodes})
			}
		}
	}
}

func (m move) isForTheWorse() bool { return severity(m.to) > severity(m.from) }

// HasCommonTests reports whether any test has a result on both sides.
func (c *Comparison) HasCommonTests() bool { return slices.ContainsFunc(c.rows, row.isJudged) }

// HasNewErrors reports whether a test failed to run in the variant, although none did in the baseline.
func (c *Comparison) HasNewErrors() bool {
	failed := func(r record.Result) bool { return r.Error != "" }
	return slices.ContainsFunc(c.sides[1].Results, failed) && !slices.ContainsFunc(c.sides[0].Results, failed)
}
