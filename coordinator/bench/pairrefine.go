package bench

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

const suspectsLeft = "the time budget ran out before all suspects were measured again"

// Refine runs the extra measurements that a verdict needs, until none is left or the deadline passes: those that show
// shared links, those that settle the suspects, the slow parts again in host memory, and long rounds. It returns the final
// table and report, and all results.
func (p *PairRounds) Refine(ctx context.Context, all []record.Result) (*pairs.Table, *pairs.Report, []record.Result, error) {
	all, surveyErr := p.survey(ctx, pairs.Survey, all)
	if surveyErr == nil {
		all, surveyErr = p.repeatStalled(ctx, all)
	}
	if surveyErr != nil {
		p.Deadline = time.Time{} // only judge what there is
	}
	t, r, all, err := p.settle(ctx, all)
	if surveyErr == nil && err == nil {
		t, r, all, err = p.followUp(ctx, t, r, all)
	}
	if errors.Is(surveyErr, ErrBudget) && r != nil {
		r.Notes = append(r.Notes, "the time budget ran out before slow rounds and shared links were examined")
	} else {
		err = cmp.Or(surveyErr, err)
	}
	if err != nil {
		return t, r, all, err
	}
	settled := len(all)
	if all, err = p.probeInHost(ctx, r.HostProbes(t), all); err != nil {
		return t, r, all, err
	}
	if len(all) == settled && (p.longRoundsFor(r) == 0 || time.Now().After(p.Deadline)) {
		return t, r, all, nil
	}
	return p.measureLongRounds(ctx, all)
}

// followUp measures what a settled report leaves open, and settles again: slow ports beside other traffic, or pairs just below the limit.
func (p *PairRounds) followUp(
	ctx context.Context, t *pairs.Table, r *pairs.Report, all []record.Result,
) (*pairs.Table, *pairs.Report, []record.Result, error) {
	var err error
	settled := len(all)
	if r.HasOtherTraffic {
		all, err = p.survey(ctx, pairs.SurveyBesideTraffic, all)
	} else {
		all, err = p.repeatOpenPairs(ctx, r, all)
	}
	if errors.Is(err, ErrBudget) { // what was measured is judged
		err = nil
	}
	if err != nil || len(all) == settled {
		return t, r, all, err
	}
	return p.settle(ctx, all)
}

// openPairsShare is the part of the remaining budget that open pairs may take (our choice). Later stages need the rest.
const openPairsShare = 0.25

// repeatOpenPairs repeats the pairs that noise may have put just below the limit, so that a pass leaves nothing to do.
func (p *PairRounds) repeatOpenPairs(ctx context.Context, r *pairs.Report, all []record.Result) ([]record.Result, error) {
	until := time.Now().Add(time.Duration(openPairsShare * float64(time.Until(p.Deadline))))
	for try := range pairs.MaxOpenRepeats {
		rounds := r.OpenRounds(try == 0)
		if rounds == nil {
			break
		}
		for i, round := range rounds {
			if time.Now().After(until) {
				return all, ErrBudget
			}
			res, err := p.measurePairs(ctx, sliceutil.Map(round, pairOf), directionsOf(round[0].Direction)[0], len(all)+len(rounds)-i)
			if err != nil {
				return all, err
			}
			all = append(slices.Clip(all), res...)
		}
		var err error
		if _, r, err = p.judge(all); err != nil {
			return all, err
		}
	}
	return all, nil
}

func pairOf(probe pairs.Probe) record.Pair {
	return record.Pair{A: probe.A, B: probe.B, Rail: probe.Rail}
}

// maxStallRepeats gives a test that stalled as many tries as a slow path gets.
const maxStallRepeats = 2

// hasStalledAlone reports whether a test of a single pair lost bandwidth to stalls.
func hasStalledAlone(r record.Result) bool {
	return len(r.Pairs) == 1 && len(r.RankMean) > 0 && straggler.PairBandwidth.Slow(1/slices.Max(r.RankMean), 1/slices.Max(r.RankP50))
}

// repeatStalled repeats the tests of single pairs that stalled, if a part would be flagged. The judge trusts a test that ran
// alone, as all do on two nodes with one port each. But one pause of a host would then decide.
func (p *PairRounds) repeatStalled(ctx context.Context, all []record.Result) ([]record.Result, error) {
	stalled := sliceutil.Filter(all, hasStalledAlone)
	for try := 0; try < maxStallRepeats && len(stalled) > 0; try++ {
		if _, r, err := p.judge(all); err != nil || !r.Found() {
			return all, err
		}
		before := len(all)
		for _, r := range stalled {
			if time.Now().After(p.Deadline) {
				return all, ErrBudget
			}
			d := Both
			if r.Root != nil {
				d = directionsOf(pairs.OneWay)[*r.Root]
			}
			again, err := p.measurePairs(ctx, r.Pairs, d, before+len(stalled))
			if err != nil {
				return all, err
			}
			all = append(slices.Clip(all), again...)
		}
		stalled = sliceutil.Filter(all[before:], hasStalledAlone)
	}
	return all, nil
}

// probeInHost measures slow parts again in host memory, and then once more in GPU memory: a port that has merely recovered
// meanwhile has no fault of GPUDirect.
func (p *PairRounds) probeInHost(ctx context.Context, probes []pairs.Probe, all []record.Result) ([]record.Result, error) {
	for i, probe := range probes {
		if time.Now().After(p.Deadline) || !p.tester().inGPU {
			break
		}
		pair, d := []record.Pair{pairOf(probe)}, directionsOf(probe.Direction)[0]
		expected := len(all) + 2*(len(probes)-i)
		inHost, err := p.measureInHost(ctx, pair, d, expected)
		if err != nil {
			return all, err
		}
		inGPU, err := p.measurePairs(ctx, pair, d, expected)
		if all = slices.Concat(all, inHost, inGPU); err != nil {
			return all, err
		}
	}
	return all, nil
}

// judge returns the table of the results, and its report.
func (p *PairRounds) judge(all []record.Result) (*pairs.Table, *pairs.Report, error) {
	t, notes, err := pairs.FromResults(all)
	if err != nil {
		return nil, nil, err
	}
	t.Leaf = p.Leaf
	kind := pairs.KindOf(all)
	r, err := pairs.Judge(t, p.Limits(kind.Link, kind.Memory))
	if err != nil {
		return t, nil, err
	}
	r.Notes = append(r.Notes, notes...)
	return t, r, nil
}

// isJudged reports whether a pair test adds samples to the table.
func isJudged(r *record.Result) bool {
	return (r.Error == "" && !r.HasWrongData()) || len(r.PortFaults) > 0
}

// directionsOf returns the tests that measure a pair completely in way w, first the one from A to B.
func directionsOf(w pairs.Direction) []Direction {
	if w == pairs.Both {
		return []Direction{Both}
	}
	return []Direction{Forward, Reverse}
}

// A surveyFunc is [pairs.Survey] or its like.
type surveyFunc func(*pairs.Table, pairs.Limits, pairs.MeasureFunc) error

// survey adds the measurements of a survey to all.
func (p *PairRounds) survey(ctx context.Context, run surveyFunc, all []record.Result) ([]record.Result, error) {
	t, _, err := pairs.FromResults(all)
	if err != nil {
		return all, err
	}
	t.Leaf = p.Leaf
	kind := pairs.KindOf(all)
	err = run(t, p.Limits(kind.Link, kind.Memory), func(round [][2]int, w pairs.Direction) error {
		for _, d := range directionsOf(w) {
			if time.Now().After(p.Deadline) {
				return ErrBudget
			}
			res, err := p.measurePairs(ctx, p.tester().onEveryRail(round), d, len(all)+p.Bench.railsPerRank()*p.tester().Turns(round))
			if err != nil {
				return err
			}
			all = append(slices.Clip(all), res...)
		}
		longer, _, err := pairs.FromResults(all)
		if err == nil {
			longer.Leaf = t.Leaf
			*t = *longer
		}
		return err
	})
	return all, err
}

// settle judges the results and measures what the judge asks for: first concurrent pairs that separate groups of
// nodes, then each suspect alone.
func (p *PairRounds) settle(ctx context.Context, all []record.Result) (*pairs.Table, *pairs.Report, []record.Result, error) {
	asked := map[record.Pair]bool{} // a pair that fails would be requested forever
	for {
		t, r, err := p.judge(all)
		if err != nil {
			return t, nil, all, err
		}
		var round []record.Pair
		for _, probe := range r.Together {
			if x := pairOf(probe); !asked[x] {
				round, asked[x] = append(round, x), true
			}
		}
		if len(round) > 0 && time.Now().Before(p.Deadline) {
			ways := directionsOf(r.Together[0].Direction)
			for _, d := range ways {
				res, err := p.measurePairs(ctx, round, d, len(all)+len(ways)*p.Bench.railsPerRank())
				if err != nil {
					return t, r, all, err
				}
				all = append(slices.Clip(all), res...)
			}
			continue
		}
		more := false
		for _, probe := range r.Next {
			if time.Now().After(p.Deadline) {
				r.Notes = append(r.Notes, suspectsLeft)
				return t, r, all, nil
			}
			d := directionsOf(probe.Direction)[0]
			res, err := p.measurePairs(ctx, []record.Pair{pairOf(probe)}, d, len(all)+len(r.Next))
			if err != nil {
				return t, r, all, err
			}
			more = more || len(res) > 0 && isJudged(&res[0])
			all = append(slices.Clip(all), res...)
		}
		if !more {
			return t, r, all, nil
		}
	}
}
