package measure

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"busbw/coordinator/settings"
	"busbw/reports/base/atomicfile"
	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
	"busbw/reports/record"
	"busbw/reports/store"
)

// confirmation returns the sweep of two variants that measures t.Advice, and their directory. That is named after the advice, which
// further launches or another margin may change.
func (s *SweepResult) confirmation(t *compare.Tuning) (c SweepResult, dir string) {
	name := fmt.Sprintf("confirm-%02d", t.Advice.Setting)
	if t.Advice.Setting == 0 {
		name = fmt.Sprintf("confirm-tuner-%.4x", sha256.Sum256([]byte(t.Advice.Rules)))
	}
	launches := t.Settings[0].Launches // as many as it took to find the gain
	c = SweepResult{Dir: s.Dir, Manifest: Manifest{
		Engine: s.Manifest.Engine, Run: s.Manifest.Run + "-confirm", Seed: s.Manifest.Seed + 1, Launches: launches + launches%2,
		Variants: []settings.Variant{{Name: settings.BaseName}, {Name: "advice"}},
	}}
	dir = filepath.Join(s.Dir, name)
	c.setFiles(dir, s.confirmations[dir].Records)
	return c, dir
}

// setOutcome gives t.Advice its stored outcome.
func (s *SweepResult) setOutcome(t *compare.Tuning) error {
	if onlyWritesFiles := !s.Manifest.Confirms && !s.LacksLaunches(); s.CanMeasure() || onlyWritesFiles {
		t.Advice.Resume = ResumeSweepCommand(s.Dir)
	}
	if !s.Manifest.Confirms {
		t.Advice.Outcome, t.Advice.Why = compare.Unplanned, "the release that began this sweep did not measure its advice"
		return nil
	}
	c, dir := s.confirmation(t)
	stored := s.confirmations[dir]
	if stored.Skipped != "" {
		t.Advice.Outcome, t.Advice.Why = compare.Skipped, stored.Skipped
		return nil
	}
	if stored.Err != nil || c.Unfinished() != "" {
		return stored.Err
	}
	return t.Confirm(c.files[0].results, c.files[1].results)
}

// fallBack advises the lines instead of a tuner file that cannot be used. It also keeps advice that an earlier release
// has measured, or that sweep would become incomplete.
func (s *SweepResult) fallBack(t *compare.Tuning) error {
	preferred := t.Advice
	if preferred.Fallback() == nil {
		return nil
	}
	t.Advice = preferred.Fallback()
	if err := s.setOutcome(t); err != nil {
		return err
	}
	onlyFallbackIsMeasured := preferred.Outcome == compare.Pending && t.Advice.Outcome != compare.Pending && !t.Advice.IsUnusable()
	switch {
	case preferred.IsUnusable():
		t.Warnings = append(t.Warnings, "a tuner file would change only the measured sizes, but it could not be confirmed: "+preferred.Why)
	case !onlyFallbackIsMeasured:
		t.Advice = preferred
	}
	return nil
}

// unmeasuredAdvice returns the comparison if its advice has yet to be measured, and nil otherwise.
func (s *sweep) unmeasuredAdvice() (*compare.Tuning, error) {
	t, err := s.Compare(s.opts.Margin)
	if err != nil || t == nil || t.Advice == nil {
		return nil, err
	}
	if t.Advice.Outcome != compare.Pending && t.Advice.Outcome != compare.Skipped {
		return nil, nil
	}
	return t, nil
}

// confirm measures the sweep's advice, and then its fallback if that has replaced it.
func (s *sweep) confirm(ctx context.Context, began time.Time) error {
	t, err := s.unmeasuredAdvice()
	if t == nil {
		return err
	}
	if err := s.measureAdvice(ctx, t, began); err != nil || t.Advice.Setting != 0 || t.Advice.Fallback() == nil {
		return err
	}
	if t, err = s.unmeasuredAdvice(); t == nil || t.Advice.Setting == 0 {
		return err
	}
	return s.measureAdvice(ctx, t, began)
}

// measureAdvice measures t.Advice against the baseline.
func (s *sweep) measureAdvice(ctx context.Context, t *compare.Tuning, began time.Time) (err error) {
	result, dir := s.confirmation(t)
	launches := 2 * result.Manifest.Launches
	if b := s.opts.Budget; b > 0 && len(s.launchTimes) > 0 && time.Since(began)+time.Duration(launches)*s.typicalLaunchTime() > b {
		fmt.Fprintf(s.Errs, "busbw: note: the budget of %s leaves no time to confirm the advice; continue with %s\n", b, t.Advice.Resume)
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	defer func() { s.confirmations[dir] = store.ReadConfirmation(dir) }()
	if t.Advice.Setting == 0 {
		if skipped, err := s.skipWithoutPlugin(ctx, dir); skipped || err != nil {
			return err
		}
	}
	if err := s.confirmations[dir].Err; err != nil {
		return err
	}
	l := *s.launcher
	l.runID = result.Manifest.Run
	c := &sweep{launcher: &l, SweepResult: result, opts: s.opts, headed: s.headed,
		workloads: []workload{s.workloads[0], s.advisedWorkload(t.Advice)}}
	defer func() { err = errors.Join(err, c.close()) }()
	fmt.Fprintf(s.Errs, "confirming the advice against the baseline in %d fresh launches\n", launches)
	err = c.runLaunches(ctx, began)
	s.Measured = s.Measured || c.Measured
	return err
}

// advisedWorkload returns what a job runs that follows the advice.
func (s *sweep) advisedWorkload(a *compare.Advice) workload {
	w := s.workloads[a.Setting]
	req := *w.req
	req.Tuner, req.NCCL = a.Rules, maps.Clone(req.NCCL)
	for name, value := range s.advisedVariant(a.Setting).Settings {
		if req.NCCL == nil || !settings.IsVariable(name) {
			continue
		}
		if req.NCCL[name] != value { // as allreduce:Tree, where the stored launches had Tree
			w.varied = append(slices.Clip(w.varied), name)
		}
		req.NCCL[name] = value
	}
	w.req = &req
	return w
}

const lacksPlugin = "busbw's tuner plugin is missing, or busbw too old, on "

// missingPlugin says which workers lack the tuner plugin, or returns "". silent is a worker that does not answer.
func (s *sweep) missingPlugin(ctx context.Context) (why, silent string) {
	var lacking []string
	for i, info := range s.describeAll(ctx, s.members) {
		if info.Host == "" {
			silent = cmp.Or(silent, s.members[i].Host)
		} else if !info.Tuner {
			lacking = textfmt.AppendUnique(lacking, s.members[i].Host)
		}
	}
	if lacking != nil {
		why = lacksPlugin + textfmt.List(lacking, 5)
	}
	return why, silent
}

// noteMissingPlugin says before the first launch that the sweep may end with a tuner file that it cannot confirm.
func (s *sweep) noteMissingPlugin(ctx context.Context) {
	isTunable := func(v settings.Variant) bool { return compare.IsTunable(s.Manifest.Variants[0].Settings, v.Settings) }
	if s.Manifest.Engine != record.NCCLEngine || !slices.ContainsFunc(s.Manifest.Variants, isTunable) {
		return
	}
	if why, _ := s.missingPlugin(ctx); why != "" {
		s.printNotes([]string{why + "; the sweep cannot confirm a tuner file until make install or a package has installed it"})
	}
}

// skipWithoutPlugin reports whether a worker lacks the tuner plugin, and keeps the reason in a file for as long as one does.
func (s *sweep) skipWithoutPlugin(ctx context.Context, dir string) (skipped bool, err error) {
	why, silent := s.missingPlugin(ctx)
	if silent != "" {
		return false, cmp.Or(ctx.Err(), fmt.Errorf("%s does not answer: when it is back, continue with %s",
			silent, ResumeSweepCommand(s.Dir)))
	}
	path := filepath.Join(dir, store.SkippedFile)
	kind := atomicfile.KindByHead("a note of busbw sweep", "^"+lacksPlugin)
	if why != "" {
		if s.confirmations[dir].Skipped == why {
			return true, nil
		}
		return true, atomicfile.Replace(path, kind, atomicfile.Text(why))
	}
	if err := atomicfile.Remove(path, kind); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return false, nil
}

// ResumeSweepCommand returns the command that continues the sweep in dir. The manifest has its variables, but no preloaded library.
func ResumeSweepCommand(dir string) string {
	return settings.PreloadAssignment() + "busbw sweep --resume " + textfmt.ShellQuote(dir)
}
