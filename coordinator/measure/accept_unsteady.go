package measure

import (
	"context"
	"fmt"
	"slices"

	"busbw/coordinator/accept"
	"busbw/coordinator/cluster"
	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/stats/straggler"
)

// laterLongRounds search for the cause of a slow test that was fast when repeated (our choice).
const laterLongRounds = 2 * pairs.MinLongRounds

// steadiness is what an acceptance knows about ports that may be slow only at times. The pair stage of a few nodes is over in
// seconds, so such a port often shows first in a later test.
type steadiness struct {
	path    dataPath // of the pair stage
	isOpen  bool     // that stage was asked for fewer than laterLongRounds
	inDoubt bool     // a later test was slow, and fast when it was repeated

	wasSearched bool // searchUnsteadyPorts has repeated the pair stage
}

// hasRecovered reports whether a block that had missed its limit was clearly faster in a repeat.
func hasRecovered(before, after []accept.Block) bool {
	return slices.ContainsFunc(before, func(b accept.Block) bool {
		return b.Failed && slices.ContainsFunc(after, func(a accept.Block) bool {
			return a.Limit == b.Limit && slices.Equal(a.Hosts, b.Hosts) && straggler.SinglePair.Slow(b.GBps, a.GBps)
		})
	})
}

// withoutSuspects leaves out the nodes that the pair tests suspect. They cannot pass, and a slow spell would look
// like a constant fault of a healthy partner.
func (a *acceptRun) withoutSuspects(members []cluster.Member) []cluster.Member {
	steady := sliceutil.Filter(members, func(m cluster.Member) bool { return !a.input.Pairs.Suspects(m.Host) })
	if n := len(members) - len(steady); n > 0 {
		fmt.Fprintf(a.Errs, "collectives: excluding %s that the pair tests suspect\n", textfmt.Count(n, "node"))
	}
	return steady
}

// searchUnsteadyPorts measures long rounds of pairs if a fast repeat has excused a slow test. What they find counts like a
// finding of the pair stage.
func (a *acceptRun) searchUnsteadyPorts(ctx context.Context, members []cluster.Member) error {
	s := a.steadiness
	members = a.able(a.remaining(members), s.path)
	if !s.isOpen || !s.inDoubt || len(members) < 2 || a.input.Table.OneMachine {
		return nil
	}
	report, _, err := a.extraPairs(ctx, members, s.path, longPairsName, func(p *pairRun) {
		// It repeats all usual rounds, so that the nodes of a small leaf meet. A part of them would leave healthy nodes in doubt.
		a.excuse(a.usualRoundsCost(len(members)))
		p.limits = a.pairLimits
		p.opts.LongRounds = laterLongRounds
		p.opts.withoutMNNVL = len(a.racksWithPorts(members)) > 0
	})
	if report != nil {
		a.steadiness.wasSearched = true
		a.input.Pairs = a.input.Pairs.WithFindingsOf(report)
		a.printNotes(report.SlowTests)
	}
	return a.pathError(s.path, err)
}
