package bench

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// isolatedRails returns an error that names two rails if the rails are separate networks and all nodes agree on the
// network of each. Otherwise it returns nil.
func isolatedRails(nodes []launch.OpenReply) error {
	first := nodes[0].RDMA.Rails
	other := -1
	for _, n := range nodes {
		if len(n.RDMA.Rails) != len(first) {
			return nil
		}
		for i, r := range n.RDMA.Rails {
			if r.Network == "" || r.Network != first[i].Network {
				return nil
			}
			if r.Network != first[0].Network && other < 0 {
				other = i
			}
		}
	}
	if other < 0 {
		return nil
	}
	a, b := first[0], first[other]
	return fmt.Errorf("the networks of %s (%s) and %s (%s) are not connected",
		textfmt.Clean(a.Name, 64), textfmt.Clean(a.Network, 64), textfmt.Clean(b.Name, 64), textfmt.Clean(b.Network, 64))
}

// FitToRails restricts the cases to algorithms that stay on their rail if the rails are isolated. It returns an
// error if an operation has no such algorithm. Call it after Open.
func (b *Bench) FitToRails(cases []Case) ([]Case, error) {
	if b.railsIsolated == nil {
		return cases, nil
	}
	for i := range cases {
		cases[i] = b.withRails(cases[i])
		c := &cases[i]
		if c.nccl || !c.mayCrossRails() {
			continue
		}
		candidates := c.candidates
		if !c.auto {
			candidates = []string{c.algo}
		}
		fit, err := c.keepOnRails(candidates, b.railsIsolated)
		if err != nil {
			return nil, err
		}
		c.candidates = fit
		if c.auto {
			c.algo = fit[0]
			c.pieces = b.req.piecesOf(*c, b.gpu)
		}
	}
	return cases, nil
}

// crossRailForbidden returns an error if NCCL_CROSS_NIC forbids traffic between rails and the case may have some.
func (r *Request) crossRailForbidden(c Case) error {
	if r.env().CrossNIC != "0" || !c.mayCrossRails() {
		return nil
	}
	return errors.New("NCCL_CROSS_NIC is 0")
}

// spansRails reports whether a group has several nodes, and several ranks on one of them.
func spansRails(p schedule.Params) bool {
	l, even := layoutOf(p)
	return !even || l.Nodes > 1 && l.PerNode > 1
}

// mayCrossRails reports whether some algorithm sends between rails in some group of the case.
func (c Case) mayCrossRails() bool {
	return c.offRail != "" || spansRails(c.params) || slices.ContainsFunc(c.smallerCases(), Case.mayCrossRails)
}

// keepOnRails is railAligned for all groups of the case.
func (c Case) keepOnRails(candidates []string, why error) (_ []string, err error) {
	if c.offRail != "" {
		return nil, fmt.Errorf("split %s: %s needs traffic between rails, but %w", c.split.Rule, c.offRail, why)
	}
	for _, own := range append([]Case{c}, c.smallerCases()...) {
		if !spansRails(own.params) {
			continue
		}
		if candidates, err = railAligned(c.op, own.params, candidates, why); err != nil {
			return nil, err
		}
	}
	return candidates, nil
}

// railAligned returns the candidates that send between nodes only to the same local rank. If there are none, the
// error wraps why.
func railAligned(op schedule.Op, p schedule.Params, candidates []string, why error) ([]string, error) {
	l, even := layoutOf(p)
	crosses := func(name string) bool { return !even || !l.IsRailLocal(op, name) }
	keep := slices.DeleteFunc(slices.Clone(candidates), crosses)
	if len(keep) == 0 {
		fit := slices.DeleteFunc(schedule.Algorithms(op), crosses)
		if len(fit) == 0 {
			return nil, fmt.Errorf("%s needs traffic between rails, but %w", op, why)
		}
		return nil, fmt.Errorf("%s with %s needs traffic between rails, but %w; use %s",
			op, strings.Join(candidates, " or "), why, strings.Join(fit, " or "))
	}
	return keep, nil
}

// substitutes returns the rails whose own port is down. A node that has no other rail is measured on these.
func substitutes(nodes []launch.OpenReply) (out []record.Substitute) {
	for node, n := range nodes {
		if !slices.ContainsFunc(n.RDMA.Rails, func(r launch.Rail) bool { return r.Replaces == "" }) {
			continue
		}
		for rail, r := range n.RDMA.Rails {
			if r.Replaces != "" {
				out = append(out, record.Substitute{Node: node, Rail: rail, Port: textfmt.Clean(r.Replaces, 128)})
			}
		}
	}
	return out
}

// onOwnPorts returns the pairs that have no substitute at either end.
func (b *Bench) onOwnPorts(pairs []record.Pair) []record.Pair {
	if b.verbs == nil || len(b.verbs.Substitutes) == 0 {
		return pairs
	}
	down := map[pairPort]bool{}
	for _, x := range b.verbs.Substitutes {
		down[pairPort{x.Node, x.Rail}] = true
	}
	return slices.DeleteFunc(slices.Clone(pairs), func(p record.Pair) bool {
		return down[pairPort{p.A, p.Rail}] || down[pairPort{p.B, p.Rail}]
	})
}
