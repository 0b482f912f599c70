package pairs

import (
	"cmp"
	"slices"

	"busbw/reports/base/sliceutil"
)

const notRepeated = "the tests ended before the slow ones were repeated"

// Unfinished withdraws what only all rounds could show: that a node is healthy, that every pair, or every pair of a leaf, is slow,
// and any slow part that was not confirmed.
func (r *Report) Unfinished(t *Table) {
	r.WithholdAll("the pair tests did not finish")
	r.Culprits = slices.DeleteFunc(r.Culprits, func(c Culprit) bool { return c.Kind == All || c.Kind == Leaf })
	r.doubtUnconfirmed(t)
}

// RequireConfirmations ends the judgement of a test that runs the measurements which its report proposes. If some are left, it was
// cut short, and only the parts that it had confirmed count.
func (r *Report) RequireConfirmations(t *Table) {
	if r.HasProposals() {
		r.doubtUnconfirmed(t)
	}
}

// HasProposals reports whether the report asks for further measurements.
func (r *Report) HasProposals() bool { return len(r.Next) > 0 || len(r.Together) > 0 }

func (r *Report) doubtUnconfirmed(t *Table) {
	routes := [...][]route{OneWay: t.routes(OneWay), Both: t.routes(Both)}
	for _, c := range sliceutil.Pointers(r.Culprits) {
		if c.needsConfirmation() && !t.confirms(c, routes[c.Direction]) {
			c.downgrade(notRepeated)
			c.Steady, c.isUnconfirmed = false, true
			r.Doubt = cmp.Or(r.Doubt, notRepeated)
		}
	}
}

// needsConfirmation reports whether c rests only on the usual rounds, which other load may have slowed.
func (c *Culprit) needsConfirmation() bool {
	hasLongRounds := c.Unsteady != nil || c.wasFaster
	return c.established() && c.Kind != All && c.GBps > FailedGBps && !hasLongRounds
}

// confirms reports whether a culprit was slow alone as often as proposeConfirmations and flagPath ask for: once if it has a pattern
// of slow pairs, and otherwise three times.
func (t *Table) confirms(c *Culprit, routes []route) bool {
	slowPairs, timesAlone := map[indexPair]bool{}, 0
	for _, r := range routes {
		isOwn := c.Kind == Uplink || c.Covers(t, Sample{A: r.a, B: r.b, Rail: r.rail, Direction: c.Direction}) // an uplink has no Nodes
		if isOwn && r.value() < c.Want {
			slowPairs[pairOf(r.a, r.b)], timesAlone = true, max(timesAlone, r.timesAlone)
		}
	}
	return timesAlone >= confirmations || timesAlone > 0 && len(slowPairs) >= minPattern
}
