package measure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// A cable or uplink can become slow after the pair stage, and no collective need show it. So every acceptance ends with pairs.

const lastPairsFile = "pairs-last.jsonl.zst"

// recheckPairs ends the collectives with a few rounds of pairs, and with the whole pair stage if one has become slower.
// It is not needed if a soak follows, or if the search for unsteady ports has just repeated that stage.
func (a *acceptRun) recheckPairs(ctx context.Context, members []cluster.Member) error {
	if a.opts.Soak > 0 || a.steadiness.wasSearched {
		return nil
	}
	last, err := a.lastPairs(ctx, members, func(p *pairRun) {
		p.baseline, p.baselineShared = a.input.Pairs.Baseline(a.input.Table), a.input.Pairs.Sharing
	})
	a.addLastPairs(last, hostNames(members))
	return err
}

// pairsAfterSoak repeats the pair stage. The compute load goes on, so that no module cools down, unless the pairs need the GPUs'
// multiprocessors themselves: their limits are those of idle GPUs.
func (a *acceptRun) pairsAfterSoak(ctx context.Context, members []cluster.Member, burn *soakBurn) (*pairs.Report, error) {
	return a.lastPairs(ctx, members, func(p *pairRun) {
		if a.pairsUsedRDMA() && a.steadiness.path != onNCCL {
			p.checkLoad = burn.check
		}
	})
}

// lastPairs runs a pair test with the limits of the pair stage. The report is nil if the stage was not repeated.
// Workers on one machine have no network to test. The nodes that have failed in the collectives take part too: if their uplink was the
// cause, a node that remained on their leaf would be slow with everyone else.
func (a *acceptRun) lastPairs(ctx context.Context, members []cluster.Member, adjust func(*pairRun)) (*pairs.Report, error) {
	path := a.steadiness.path
	if a.input.Pairs == nil || a.input.Table.OneMachine {
		return nil, nil
	}
	hasNoBaseline := func(m cluster.Member) bool { return !slices.Contains(a.input.Table.Nodes, m.Host) }
	members = without(a.members, without(a.members, slices.Concat(members, a.failedInCollectives)))
	if members = slices.DeleteFunc(slices.Clone(a.remaining(members)), hasNoBaseline); len(members) < 2 {
		return nil, nil
	}
	fmt.Fprintf(a.Errs, "pairs after the load: %s\n", textfmt.Count(len(members), "node"))
	a.excuse(a.pairStageTime())
	report, _, err := a.extraPairs(ctx, members, path, lastPairsFile, func(p *pairRun) {
		p.opts.LongRounds, p.opts.withoutMNNVL = 0, len(a.racksWithPorts(members)) > 0
		adjust(p)
	})
	return report, a.pathError(path, err)
}

// addLastPairs adds what the last pairs have found to the report of the pair stage. None of the hosts passes unless it was good in
// both. last may be nil.
func (a *acceptRun) addLastPairs(last *pairs.Report, hosts []string) {
	if last == nil {
		return
	}
	a.input.Pairs = a.input.Pairs.WithFindingsOf(last)
	a.printNotes(last.SlowTests)
	before, after := a.input.Pairs.Good(), last.Good()
	open := sliceutil.Filter(hosts, func(host string) bool { return slices.Contains(before, host) && !slices.Contains(after, host) })
	if len(open) > 0 {
		a.input.Pairs.Withhold(open, "after the load, "+cmp.Or(last.Doubt, "some pairs were slow; see "+lastPairsFile))
	}
}

// pairStageTime returns how long the pair stage took.
func (a *acceptRun) pairStageTime() time.Duration {
	i := slices.IndexFunc(a.input.Stages, func(s accept.Stage) bool { return s.Name == pairsName })
	return time.Duration(a.input.Stages[i].Seconds * float64(time.Second))
}

// lastPairsCost estimates the last pair test of healthy nodes.
func (a *acceptRun) lastPairsCost(nodes int) time.Duration {
	switch {
	case nodes < 2:
		return 0
	case a.opts.Soak > 0:
		return a.usualRoundsCost(nodes)
	}
	return launchCost + time.Duration(min(nodes-1, bench.RecheckRounds))*(recheckRoundCost+2*a.opts.Time)
}
