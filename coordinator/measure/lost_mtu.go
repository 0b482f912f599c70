package measure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

const (
	belowMTUBytes = 8
	aboveMTUBytes = 256 << 10 // several packets of any MTU
	trialTime     = 10 * time.Millisecond
)

const (
	onlySmallText = "messages of 8 B pass, but those of 256 KiB do not"
	mtuAdvice     = "with that of the nodes (ip link); test with ping -M do -s SIZE"
)

// A trialOutcome says which messages pass between two nodes.
type trialOutcome int

const (
	inconclusive trialOutcome = iota
	allPass
	onlySmallPass
)

// An mtuTest finds which end of a broken link drops large packets, as behind a switch port whose MTU is too small. A search would
// need four time-outs and a whole stage for that. Short trials of two nodes need one time-out.
type mtuTest struct {
	*launcher
	like     *bench.Request // of the launches that fail
	outcomes map[trialPair]trialOutcome
	found    int // nodes that were dropped
}

// trialPair holds the IDs of two members, in order.
type trialPair struct{ low, high string }

// dropFaultyEnds tries both ends of the links that broke in a launch of members with a healthy node. It drops those that pass only small
// messages. It returns a setupError if that is so between all nodes that it has tried.
func (t *mtuTest) dropFaultyEnds(ctx context.Context, failure error, members []cluster.Member) error {
	var ends []cluster.Member
	for _, s := range launch.Suspicions(failure) {
		if s.Kind == launch.BrokenLink {
			ends = append(ends, members[s.Nodes[0]], members[s.Nodes[1]])
		}
	}
	if t.like == nil || len(ends) == 0 || launch.WhileConnecting(failure) {
		return nil
	}
	fmt.Fprintf(t.Errs, "%s; trying both ends with small and large messages\n", t.brief(failure))
	healthy, err := t.findHealthyPair(ctx, ends[0], ends[1], append(without(members, ends), ends[2:]...))
	if healthy == nil {
		return err
	}
	for _, end := range without(ends, healthy) {
		switch t.try(ctx, end, healthy[0]) {
		case inconclusive:
			return ctx.Err()
		case allPass:
			continue
		case onlySmallPass:
		}
		if t.found++; t.found > maxSuspects {
			return newMTUError(fmt.Sprintf("on more than %d nodes", maxSuspects))
		}
		evidence := fmt.Sprintf("between %s and %s, %s; both pass between %[2]s and %[4]s",
			end.Host, healthy[0].Host, onlySmallText, healthy[1].Host)
		t.drop(end, onlySmallText+", as with a wrong MTU", evidence, "compare the MTU of its switch port and that switch's uplinks "+mtuAdvice)
		fmt.Fprintf(t.Errs, "%s drops large packets: check the MTU of its switch port; continuing without it\n", end.Host)
	}
	return nil
}

// findHealthyPair returns two nodes between which all messages pass, or nil. a and b are the ends of a broken link, and the first node that
// it returns is among the others, unless there are none.
func (t *mtuTest) findHealthyPair(ctx context.Context, a, b cluster.Member, others []cluster.Member) ([]cluster.Member, error) {
	candidates := [][]cluster.Member{{a, b}}
	if n := len(others); n > 0 {
		// One end is most likely healthy, and the other must be tried anyway. The later pairs allow for a second faulty node.
		first, last := others[0], others[n-1]
		candidates = [][]cluster.Member{{first, a}, {first, b}}
		if n > 1 {
			candidates = append(candidates, []cluster.Member{last, others[n-2]}, []cluster.Member{last, a}, []cluster.Member{last, b})
		}
	}
	var tried []string
	for _, pair := range candidates {
		switch t.try(ctx, pair[0], pair[1]) {
		case allPass:
			return pair, nil
		case inconclusive:
			return nil, ctx.Err()
		case onlySmallPass:
			tried = append(tried, pair[0].Host+" and "+pair[1].Host)
		}
	}
	return nil, newMTUError("between " + textfmt.Some(tried))
}

func newMTUError(where string) error {
	return &setupError{fmt.Sprintf("%s, %s: compare the MTU of the switch ports %s", where, onlySmallText, mtuAdvice)}
}

// try returns which messages pass between two nodes. Each pair is launched once.
func (t *mtuTest) try(ctx context.Context, a, b cluster.Member) trialOutcome {
	key := trialPair{min(a.ID, b.ID), max(a.ID, b.ID)}
	if outcome, known := t.outcomes[key]; known || time.Now().After(t.deadline) {
		return outcome
	}
	began, known, knownFor := time.Now(), t.known, t.knownFor
	passed, err := t.exchange(ctx, []cluster.Member{a, b})
	t.known, t.knownFor = known, knownFor
	t.excuse(time.Since(began))
	isOfLink := slices.ContainsFunc(launch.Suspicions(err), func(s launch.Suspicion) bool { return s.Kind == launch.BrokenLink })
	outcome := inconclusive
	switch {
	case err == nil:
		outcome = allPass
	case passed == belowMTUBytes && isOfLink && !launch.WhileConnecting(err):
		outcome = onlySmallPass
		fmt.Fprintf(t.Errs, "between %s and %s, %s\n", a.Host, b.Host, onlySmallText)
	}
	t.outcomes[key] = outcome
	return outcome
}

// exchange sends small and then large messages both ways on every rail of two nodes, and returns the largest size that passed.
// They are in host memory, so that no fault of a GPU looks like one of the link.
func (t *mtuTest) exchange(ctx context.Context, pair []cluster.Member) (passed int64, err error) {
	req, err := PairTests{Time: trialTime}.request(t.like.Verb)
	if err != nil {
		return 0, err
	}
	req = req.ForPairs()
	req.Memory, req.SkipLimits, req.Uncabled = record.MemoryHost, true, t.like.Uncabled
	nodes, err := launch.Nodes(pair, t.Ranks)
	if err != nil {
		return 0, err
	}
	err = t.launchOnce(ctx, pair, nodes, req, func(ctx context.Context, b *bench.Bench) error {
		tester, err := bench.NewPairTester(ctx, b, req, aboveMTUBytes)
		if err != nil {
			return err
		}
		for _, bytes := range []int64{belowMTUBytes, aboveMTUBytes} {
			cases, err := b.PairCases(req, b.OnEveryRail([][2]int{{0, 1}}), bench.Both, bytes)
			if err != nil {
				return err
			}
			if err := measureAll(ctx, tester, cases); err != nil {
				return err
			}
			passed = bytes
		}
		return nil
	})
	return passed, err
}

// measureAll runs cases for their errors alone. A case that is refused has sent nothing.
func measureAll(ctx context.Context, tester *bench.PairTester, cases []bench.Case) error {
	for _, c := range cases {
		results, err := tester.Measure(ctx, c)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(results, func(r record.Result) bool { return r.Error != "" && !r.WasCPUBusy() }); i >= 0 {
			return errors.New(results[i].Error)
		}
	}
	return nil
}
