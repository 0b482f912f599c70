package drift

import (
	"fmt"
	"maps"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// nodeRounds counts the rounds of a watch in which a node took part. Busy nodes miss rounds.
type nodeRounds struct {
	byKind map[pairs.TestKind]int
	kind   pairs.TestKind // of the latest
	last   int            // the latest
	byRail map[int]int    // the latest round of each rail
}

// countRound adds the current round to a node's, once.
func (l *Log) countRound(node string, rail int, kind pairs.TestKind) {
	n := l.tested[node]
	if n == nil {
		n = &nodeRounds{byKind: map[pairs.TestKind]int{}, last: -1, byRail: map[int]int{}}
		l.tested[node] = n
	}
	if kind != n.kind && kind.OneRankPerPort { // it may have fewer rails on the same ports
		clear(n.byRail)
	}
	n.byRail[rail] = len(l.at) - 1
	if round := len(l.at) - 1; round > n.last {
		n.byKind[kind]++
		n.kind, n.last = kind, round
	}
}

// HasTested reports whether a node has a result.
func (l *Log) HasTested(node string) bool { return l.hosts[node] }

// coverage divides the nodes of a watch by whether their rounds could show a slowdown that lasts until its end.
type coverage struct {
	judged            int
	few, stale, never []string
	staleRails        []string // of judged nodes
}

// coverage leaves out nodes that are gone. It is empty for a soak, in which all nodes take part in every round.
func (l *Log) coverage() (c coverage) {
	if len(l.cases) > 0 {
		return c
	}
	c.never = sliceutil.Filter(l.busy, func(node string) bool { return !l.HasTested(node) && !l.Gone(node) })
	if len(l.at) < minRounds { // too few for any node
		return c
	}
	turn := max(minRounds, len(l.tested)) // more rounds than an idle node waits for its next test
	for _, node := range slices.Sorted(maps.Keys(l.tested)) {
		switch n := l.tested[node]; {
		case l.Gone(node):
		case n.byKind[n.kind] < minRounds:
			c.few = append(c.few, node)
		case len(l.at)-1-n.last > turn:
			c.stale = append(c.stale, node)
		default:
			c.judged++
			for _, rail := range slices.Sorted(maps.Keys(n.byRail)) {
				if n.last-n.byRail[rail] > turn {
					c.staleRails = append(c.staleRails, node+" "+pairs.RailName(rail))
				}
			}
		}
	}
	return c
}

func (c coverage) nodes() int { return c.judged + len(c.few) + len(c.stale) + len(c.never) }

// unjudged names the nodes that were not judged.
func (c coverage) unjudged() (out []string) {
	add := func(nodes []string, why string) {
		if len(nodes) > 0 {
			out = append(out, textfmt.Names(sliceutil.Map(nodes, textfmt.SanitizeNode))+" ("+why+")")
		}
	}
	add(c.never, "never tested")
	add(c.few, fmt.Sprintf("fewer than %d rounds of the latest kind of test", minRounds))
	add(slices.Concat(c.stale, c.staleRails), "not tested in the latest rounds")
	return out
}
