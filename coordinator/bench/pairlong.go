package bench

import (
	"context"
	"slices"
	"time"

	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// LongTime returns the duration of a test in a long round, given the usual one.
func LongTime(usual time.Duration) time.Duration {
	const longTimeFactor = 20 // our choice
	return max(usual, min(longTimeFactor*usual, time.Second))
}

// longRoundsFor returns the number of long rounds that the user or the report asks for.
func (p *PairRounds) longRoundsFor(r *pairs.Report) int {
	if p.NoLongRounds || r.HasOtherTraffic {
		return 0
	}
	return max(p.LongRounds, r.LongRounds())
}

// measureLongRounds adds long rounds and trials until the judge needs no more, and returns its last table and report.
func (p *PairRounds) measureLongRounds(ctx context.Context, all []record.Result) (*pairs.Table, *pairs.Report, []record.Result, error) {
	search := pairs.Search{UsualRounds: p.Rounds, LongRounds: p.LongRounds}
	for isStuck := false; ; {
		t, r, err := p.judge(all)
		if err != nil || p.NoLongRounds || isStuck {
			return t, r, all, err
		}
		steps := search.Next(t, r)
		isLate := time.Now().After(p.Deadline)
		if isLate && mayStaySlow(r) {
			r.WithholdAll("pairs became slower, and the time budget ran out before they were seen to recover")
		}
		if isLate && (len(steps) > 0 || len(r.Next) > 0) {
			r.Notes = append(r.Notes, suspectsLeft)
			return t, r, all, nil
		}
		if len(steps) == 0 {
			return t, r, all, nil
		}
		before := len(all)
		for i, step := range steps {
			left := sliceutil.Sum(sliceutil.Map(steps[i:], func(s pairs.LongStep) int { return s.Rounds }))
			if all, err = p.measureLongStep(ctx, step, left, all); err != nil {
				return t, r, all, err
			}
		}
		isStuck = !slices.ContainsFunc(sliceutil.Pointers(all[before:]), isJudged) // the judge would ask for them forever
	}
}

// mayStaySlow reports whether only more long rounds could show that a loss has ended.
func mayStaySlow(r *pairs.Report) bool {
	return r.HasOpenLoss || r.HasUnsteady() && slices.ContainsFunc(r.Fabric, func(f record.Finding) bool { return f.ID == findingid.Pairs })
}

// measureLongStep adds the results of a step to all, until the deadline. left counts its rounds and those that follow.
func (p *PairRounds) measureLongStep(ctx context.Context, step pairs.LongStep, left int, all []record.Result) ([]record.Result, error) {
	var round []Case
	for _, d := range []Direction{Forward, Reverse, Both} {
		more, err := p.cases(append(p.tester().onEveryRail(step.Nodes), step.Trial...), d, p.Bytes)
		if err != nil {
			return all, err
		}
		round = append(round, more...)
	}
	cases, expected := slices.Repeat(round, step.Rounds), len(all)+left*len(round)
	sortByPort(cases)
	measure := func(ctx context.Context, c Case) ([]record.Result, error) { return p.measureLongCase(ctx, c, step) }
	all = slices.Clip(all)
	for _, c := range cases {
		began := time.Now()
		if began.After(p.Deadline) {
			break
		}
		results, err := p.record(ctx, measure, c, expected)
		if err != nil {
			return all, err
		}
		all = append(all, results...)
		if c.turn == 0 { // see FreeTurns
			p.excuse(time.Since(began))
		}
	}
	return all, nil
}

func (p *PairRounds) measureLongCase(ctx context.Context, c Case, step pairs.LongStep) ([]record.Result, error) {
	tester := p.tester()
	usual, long := tester.req, *tester.req
	long.Time = LongTime(usual.Time)
	tester.req = &long
	defer func() { tester.req = usual }()
	results, err := p.measureCase(ctx, c)
	for i := range results {
		results[i].LongRound, results[i].Series = true, step.Series
		if step.Trial != nil {
			results[i].Suspect = &step.Trial[0]
		}
	}
	return results, err
}
