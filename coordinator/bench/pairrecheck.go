package bench

import (
	"context"
	"slices"
	"time"

	"busbw/coordinator/launch"
	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// RecheckRounds is the number of usual rounds in a recheck. Two connect all nodes.
const RecheckRounds = 2

// maxRecheckTries is how often a recheck measures a slow transfer (our choice). Each try has fewer, so fewer routes collide.
const maxRecheckTries = 4

// Recheck measures a few rounds one way, and reports whether all of their transfers have kept up with the baseline. It stops at the
// first that has not. shared may be nil. Its links would hide the loss of a port, so pairs that avoid them are measured too.
func (p *PairRounds) Recheck(ctx context.Context, base *pairs.Baseline, shared *pairs.Sharing) (all []record.Result, ok bool, err error) {
	rounds := pairs.Rounds(len(p.Bench.Nodes), RecheckRounds)
	usual := len(rounds)
	if shared != nil {
		hosts := sliceutil.Map(p.Bench.Nodes, func(n launch.Node) string { return n.Host })
		rounds = append(rounds, QuietRounds(shared, hosts, 1)...)
	}
	for i, round := range rounds {
		if i == usual {
			base = base.OfPorts()
		}
		for _, d := range directionsOf(pairs.OneWay) {
			results, ok, err := p.measureUntilFast(ctx, base, round, d, len(all)+2*(len(rounds)-i))
			if all = append(all, results...); err != nil || !ok {
				return all, false, err
			}
		}
	}
	return all, true, nil
}

// measureUntilFast measures a round, and then its slow transfers together again: those of a slow uplink still fill it.
func (p *PairRounds) measureUntilFast(
	ctx context.Context, base *pairs.Baseline, round [][2]int, d Direction, expected int,
) (all []record.Result, ok bool, err error) {
	slow := p.tester().onEveryRail(round)
	if p.tester().streams() {
		slow = p.Bench.onOwnPorts(slow)
	}
	for try := 0; try < maxRecheckTries && len(slow) > 0; try++ {
		if time.Now().After(p.Deadline) {
			return all, false, ErrBudget
		}
		results, err := p.measurePairs(ctx, slow, d, expected)
		if err != nil {
			return all, false, err
		}
		isFast := map[record.Pair]bool{}
		for _, pair := range slices.Concat(sliceutil.Map(results, base.KeptUp)...) {
			isFast[pair] = true
		}
		all, slow = append(all, results...), sliceutil.Filter(slow, func(pair record.Pair) bool { return !isFast[pair] })
	}
	return all, len(slow) == 0, nil
}
