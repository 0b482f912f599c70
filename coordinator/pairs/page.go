package pairs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// maxInSummary is the number of culprits that the heading of a matrix names.
const maxInSummary = 3

// MatrixVerdicts returns what a renderer needs to draw the verdict on t: one entry for each direction mode measured.
func (r *Report) MatrixVerdicts(t *Table) []straggler.PairVerdict {
	var verdicts []straggler.PairVerdict
	for _, w := range directions() {
		if !slices.ContainsFunc(t.Bandwidth, func(s Sample) bool { return s.Direction == w }) {
			continue
		}
		// A part that is slow in one direction is left out of the bidirectional analysis, but is slow there too.
		culprits := slices.DeleteFunc(slices.Clone(r.Culprits), func(c Culprit) bool { return c.Direction > w || !c.established() })
		v := straggler.PairVerdict{
			Title: t.Title, Bidirectional: w == Both,
			Passed: r.Verdict() == record.Pass, Summary: r.summary(t, culprits), Nodes: slowNodes(t, culprits, w),
		}
		for _, lv := range r.Levels {
			if lv.Direction == w { // the last is that of the slowest slots, so no healthy pair is drawn as slow
				v.Typical, v.SlowBelow = lv.Typical, lv.Slow
			}
		}
		verdicts = append(verdicts, v)
	}
	return verdicts
}

// established reports whether the measurements show that c is slow.
func (c *Culprit) established() bool { return c.Verdict == record.Fail || c.Verdict == record.Warn }

// summary returns the heading of a matrix that shows culprits.
func (r *Report) summary(t *Table, culprits []Culprit) string {
	var clauses []string
	for i := range culprits[:min(len(culprits), maxInSummary)] {
		clauses = append(clauses, culprits[i].clause(t))
	}
	switch more := len(culprits) - len(clauses); {
	case more > 0:
		return fmt.Sprintf("%s; and %d more", strings.Join(clauses, "; "), more)
	case len(clauses) > 0:
		return strings.Join(clauses, "; ")
	case r.Sharing != nil && len(r.Good()) == len(t.Nodes):
		return "No node is slow; " + r.Sharing.Summary()
	case len(r.lackingPorts()) > 0:
		return "Too few ports on " + textfmt.Some(r.lackingPorts())
	case r.Found():
		return "Nothing is slow in one direction; see the bidirectional test"
	case r.Verdict() == record.Pass, len(r.Culprits) == 0 && len(r.Good()) == len(t.Nodes):
		return "No node is slow"
	case r.Doubt != "":
		return "Unknown: " + r.Doubt
	}
	return "Unknown"
}

// clause describes c in a few words, such as "gpu-04 mlx5_2:1 sends slowly".
func (c *Culprit) clause(t *Table) string {
	switch {
	case c.Wrong:
		return c.fullSubject() + " has wrong data"
	case c.Kind == Undecided:
		return "slow, but not located: " + c.Subject()
	case c.Kind != Node && c.Kind != Port:
		return c.fullSubject() + " is slow"
	}
	name := t.portName(c)
	if c.Down != "" {
		return name + " is not active"
	}
	switch c.Side {
	case Sending:
		return name + " sends slowly"
	case Receiving:
		return name + " receives slowly"
	case BothSides:
		return name + " is slow when it sends and receives at once"
	}
	return name + " is slow"
}

// portName returns the node of c with its slow port, by device name if that is known and else by rail.
func (t *Table) portName(c *Culprit) string {
	if len(c.Rails) == 1 {
		if device := cmp.Or(c.Down, t.railPort(slices.Index(t.Nodes, c.Nodes[0]), c.Rails[0])); device != "" {
			return c.Nodes[0] + " " + device
		}
	}
	bare := *c
	bare.Side = ""
	return bare.Subject()
}

// slowNodes returns the nodes whose row or column a matrix highlights.
func slowNodes(t *Table, culprits []Culprit, w Direction) []straggler.SlowNode {
	var nodes []straggler.SlowNode
	for i, name := range t.Nodes {
		n := straggler.SlowNode{Index: i}
		for _, c := range culprits {
			if (c.Kind == Node || c.Kind == Port || c.Kind == Leaf) && slices.Contains(c.Nodes, name) {
				n.Sending = n.Sending || w == Both || c.Side != Receiving
				n.Receiving = n.Receiving || w == Both || c.Side != Sending
			}
		}
		if n.Sending || n.Receiving {
			nodes = append(nodes, n)
		}
	}
	return nodes
}
