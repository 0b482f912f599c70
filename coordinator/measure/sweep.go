package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/terminal"
)

// SweepOptions configure busbw sweep.
type SweepOptions struct {
	Manifest  Manifest         // in a new sweep, Launches and Seed are chosen if they are 0
	Requests  []*bench.Request // one per variant
	Notes     []string         // notes about the variants
	Margin    float64          // the smallest change that counts
	Budget    time.Duration    // 0: no limit
	Dir       string           // "": a new directory in ./results
	Resume    bool             // Manifest was read from Dir
	Replan    Replanner        // nil unless the sweep is new
	Auto      *AutoEngine      // if not nil, the nodes decide the engine, and the fields above are provisional
	WhyNative string           // why the sweep is on the native engine, unless the user has named it
}

// A Replanner returns the options of a new sweep again, for an engine and for nodes that set the named variables themselves.
type Replanner func(engine string, nodesSet []string) (SweepOptions, error)

// sweep is the state of a running sweep.
type sweep struct {
	*launcher
	SweepResult
	opts        SweepOptions
	workloads   []workload      // one per variant
	launchTimes []time.Duration // wall-clock time of each launch so far
	failures    map[int]int     // number of failed launches, by file
	aaLimit     int             // number of A/A launches that fit the budget
	bar         *terminal.Bar
	headed      bool // the header of the baseline was printed
}

// Sweep runs the launches of a sweep that are not stored yet, and then confirms its advice. The result is nil if the sweep could not start.
func Sweep(ctx context.Context, setup Setup, o SweepOptions) (out *SweepResult, err error) {
	began := time.Now()
	s := &sweep{SweepResult: SweepResult{Dir: o.Dir, Manifest: o.Manifest, confirmations: map[string]store.Confirmation{}}, opts: o}
	if !o.Resume {
		s.create(began)
	} else if !s.CanMeasure() {
		return s.reopenToShow()
	}
	release, err := makeOutputDir(s.Dir, "--output")
	if err != nil {
		return nil, err
	}
	defer release()
	defer func() { err = errors.Join(err, s.close()) }()
	if o.Resume {
		if err := s.reopen(); err != nil {
			return nil, err
		}
		if len(s.missingLaunches()) == 0 {
			if t, err := s.unmeasuredAdvice(); t == nil {
				return &s.SweepResult, err
			}
		} else if s.Manifest.Budget != "" && o.Budget == 0 {
			fmt.Fprintf(setup.Errs,
				"busbw: note: the sweep began with --budget %s; without --budget, the remaining %s will run with no time limit\n",
				s.Manifest.Budget, textfmt.Count(len(s.missingLaunches()), "launch"))
		}
		if err := s.Manifest.checkSecrets(); err != nil {
			return nil, UsageError{fmt.Errorf("cannot resume %s: %w", s.Dir, err)}
		}
	} else if err := s.checkNewDir(); err != nil {
		return nil, err
	}
	err = setup.withCluster(ctx, s.Manifest.Run, func(l *launcher) error {
		if err := l.reserve(ctx, l.members); err != nil {
			return err
		}
		l.resumeOrder(s.Manifest.Hosts)
		s.launcher = l
		if err := cmp.Or(s.adaptToNodes(ctx), ctx.Err()); err != nil {
			return err
		}
		if err := s.prepare(ctx); err != nil {
			return err
		}
		out = &s.SweepResult
		if err := s.runLaunches(ctx, began); err != nil {
			return err
		}
		return s.confirm(ctx, began)
	})
	if errors.Is(err, ErrInterrupted) {
		err = ctx.Err() // ErrInterrupted would be wrong for a resumed sweep
	}
	return out, err
}

// reopenToShow returns a sweep that this release cannot add to, if it is complete. It takes no lock, and so changes nothing.
func (s *sweep) reopenToShow() (*SweepResult, error) {
	if err := s.reopen(); err != nil {
		return nil, err
	}
	t, err := s.Compare(s.opts.Margin)
	if err = cmp.Or(err, s.CheckResumable(t)); err != nil {
		return nil, err
	}
	return &s.SweepResult, nil
}

// create initializes the manifest of a new sweep, and names its directory.
func (s *sweep) create(now time.Time) {
	m := &s.Manifest
	m.Format, m.Run, m.Began, m.Seed = 1, NewID(), now.UTC(), cmp.Or(m.Seed, uint64(now.UnixNano()))
	m.Confirms = true
	if s.opts.Budget > 0 {
		m.Budget = s.opts.Budget.String()
	}
	s.Dir = cmp.Or(s.Dir, filepath.Join("results", now.Format("20060102-150405")+"-"+m.Run+"-sweep"))
}

// adaptToNodes takes the variables of the workers and their files into account, and prints the notes that precede the sweep.
func (s *sweep) adaptToNodes(ctx context.Context) error {
	first := s.describe(ctx, s.members[0])
	if s.opts.Replan != nil {
		engine, err := s.chooseEngine(ctx)
		if err != nil {
			return err
		}
		var names []string
		for _, info := range append(s.describeAll(ctx, s.members[1:]), first) {
			for _, d := range info.Defaults {
				names = textfmt.AppendUnique(names, d.Name)
			}
		}
		if s.opts, err = s.opts.Replan(engine, names); err != nil {
			return UsageError{err}
		}
		s.Manifest.Engine, s.Manifest.Flags, s.Manifest.Variants = engine, s.opts.Manifest.Flags, s.opts.Manifest.Variants
	}
	s.printNotes(s.opts.Notes)
	s.noteMissingPlugin(ctx)
	if s.Manifest.Engine != record.NCCLEngine {
		shared := s.sharedDefaults(ctx, first)
		for _, req := range s.opts.Requests {
			adopt(req, shared)
		}
	}
	return nil
}

// prepare expands each variant into cases for the nodes that joined.
func (s *sweep) prepare(ctx context.Context) error {
	nodes, err := launch.Nodes(s.members, s.Ranks)
	if err != nil {
		return err
	}
	var stored []record.Result
	for _, f := range s.files {
		stored = append(stored, f.results...)
	}
	s.noteHostChange(stored)
	unexpanded := sliceutil.Map(s.opts.Requests, func(req *bench.Request) workload { return workload{req: req, nodes: nodes} })
	if err := s.fitSizes(ctx, nodes, stored, unexpanded); err != nil {
		return err
	}
	s.fitDtypes(ctx, nodes, s.opts.Requests...)
	for i, req := range s.opts.Requests {
		req.AdoptStored(stored)
		w, err := newWorkload(req, nodes)
		if err != nil {
			return fmt.Errorf("%s: %w", s.Manifest.Variants[i].Name, err)
		}
		w.storedNCCL, w.stored = storedNCCL(stored, req), stored
		w.continued, w.varied = s.continuedBy(i, stored)
		s.workloads = append(s.workloads, w)
	}
	if err := s.planLaunches(); err != nil {
		return UsageError{err}
	}
	if s.opts.Resume {
		return nil
	}
	return s.createFiles()
}

// continuedBy returns the stored results whose settings a variant must have: its own, or else those of the other variants,
// without the settings that the sweep varies.
func (s *sweep) continuedBy(variant int, stored []record.Result) (results []record.Result, varied []string) {
	isMeasured := func(r record.Result) bool { return !r.IsIncident() && r.Error == "" }
	if variant < len(s.files) && slices.ContainsFunc(s.files[variant].results, isMeasured) {
		return s.files[variant].results, nil
	}
	for _, v := range s.Manifest.Variants {
		for name := range v.Env { // it may only unset what the nodes set
			varied = textfmt.AppendUnique(varied, name, settings.CurrentName(name))
		}
		for name, value := range v.Settings {
			if value != s.Manifest.Variants[0].Settings[name] {
				varied = textfmt.AppendUnique(varied, name)
			}
		}
	}
	if slices.Contains(varied, ncclenv.ConfFileName) { // another file may change any setting
		return nil, nil
	}
	return stored, varied
}

// planLaunches sets the number of launches of a new sweep. For a resumed one, it verifies the hosts and ranks.
func (s *sweep) planLaunches() error {
	base := s.workloads[0]
	cases := base.cases
	s.printNotes(base.notes)
	hosts := launch.Hosts(base.nodes)
	if s.opts.Resume {
		if !slices.Equal(hosts, s.Manifest.Hosts) {
			return fmt.Errorf("cannot resume %s: it was measured on %v, and this cluster is %v", s.Dir, s.Manifest.Hosts, hosts)
		}
		stored, have := record.WithoutIncidents(base.stored), launch.Ranks(base.nodes)
		if len(stored) > 0 && stored[0].LaunchedRanks() != have {
			return fmt.Errorf("cannot resume %s: it was measured on %d ranks, and this cluster has %d", s.Dir, stored[0].LaunchedRanks(), have)
		}
		return nil
	}
	pooled, single := bench.CountSeries(cases)*compare.Bands(base.req.Sizes), len(cases) // tests of each variant
	if base.req.Workload != nil {                                                        // the sum of calls × time is one more
		pooled, single = min(pooled, single)+1, single+1
	}
	tests := (len(s.Manifest.Variants) - 1) * pooled
	need := compare.LeastLaunches(tests)
	s.Manifest.Hosts, s.Manifest.Dead = hosts, s.deadHosts(nil)
	if s.Manifest.Launches == 0 {
		s.Manifest.Launches = max(need, compare.LeastLaunches((len(s.Manifest.Variants)-1)*single)) // to test each size
	}
	s.Manifest.Launches += s.Manifest.Launches % 2
	fmt.Fprintf(s.Errs, "%s of %s, %s each, plus %d of the baseline to measure noise (A/A); seed %d\n",
		textfmt.Count(len(s.Manifest.Variants), "variant"), textfmt.Count(len(cases), "case"),
		textfmt.Count(s.Manifest.Launches, "launch"), s.Manifest.AALaunches, s.Manifest.Seed)
	s.announceDuration()
	if s.Manifest.Launches < need {
		fmt.Fprintf(s.Errs, "busbw: note: with %s per variant, no difference can be significant in %s; %d are needed\n",
			textfmt.Count(s.Manifest.Launches, "launch"), textfmt.Count(tests, "test"), need)
	}
	return nil
}

// createFiles creates the manifest and the results files of a new sweep.
func (s *sweep) createFiles() error {
	if err := s.checkNewDir(); err != nil { // the nodes may have changed the variants
		return err
	}
	if err := s.Manifest.write(s.Dir); err != nil {
		return err
	}
	for _, path := range variantPaths(s.Dir, s.Manifest.Variants) {
		w, err := store.Create(path)
		if err != nil {
			return err
		}
		s.files = append(s.files, &variantFile{path: path, done: map[int]bool{}, w: w})
	}
	return nil
}

func (s *sweep) close() error {
	var errs []error
	for i, f := range s.files {
		switch {
		case f.w == nil:
		case i == len(s.Manifest.Variants) && s.Manifest.AALaunches == 0:
			errs = append(errs, f.w.CloseOrRemove()) // busbw compare refuses an empty file
		default:
			errs = append(errs, f.w.Close())
		}
	}
	return errors.Join(errs...)
}

// sweepLaunch is one launch of a sweep: the indexes of its file and variant, and its number.
type sweepLaunch struct{ file, variant, launch int }

// missingLaunches returns the launches that are not stored yet, in order.
func (s *SweepResult) missingLaunches() (slots []sweepLaunch) {
	last := len(s.Manifest.Variants) // index of the A/A file
	for i := range s.Manifest.AALaunches {
		slots = append(slots, sweepLaunch{last, 0, i})
	}
	for i, v := range settings.LaunchOrder(len(s.Manifest.Variants), s.Manifest.Launches, s.Manifest.Seed) {
		slots = append(slots, sweepLaunch{v, v, s.Manifest.AALaunches + i})
	}
	return slices.DeleteFunc(slots, func(x sweepLaunch) bool { return s.files[x.file].done[x.launch] })
}

// runLaunches runs the remaining launches that fit the budget.
func (s *sweep) runLaunches(ctx context.Context, began time.Time) error {
	s.failures, s.aaLimit = map[int]int{}, s.Manifest.AALaunches
	slots := s.missingLaunches()
	s.bar = terminal.NewBar(s.Errs, len(slots), "launches")
	defer s.bar.Clear()
	for i, x := range slots {
		again := x.file == len(s.Manifest.Variants)
		if len(s.launchTimes) == 2 && again || !again && (i == 0 || slots[i-1].file == len(s.Manifest.Variants)) {
			if err := s.fitBudget(began, x); err != nil {
				return err
			}
		}
		if again && x.launch >= s.aaLimit {
			continue // cut by the budget
		}
		if b := s.opts.Budget; b > 0 && len(s.launchTimes) > 0 && time.Since(began)+s.typicalLaunchTime() > b {
			fmt.Fprintf(s.Errs, "busbw: note: the budget of %s is used up; continue with --resume %s\n", b, textfmt.ShellQuote(s.Dir))
			return nil
		}
		if x.launch >= s.Manifest.AALaunches+s.Manifest.Launches*len(s.Manifest.Variants) || s.failures[x.file] >= maxFailedLaunches {
			continue // cut by the budget, or the variant failed twice
		}
		if err := s.runLaunch(ctx, x, len(slots)-i); err != nil {
			return err
		}
	}
	return nil
}

// typicalLaunchTime returns the median time of a launch. The first launch also measures the hardware limits, so it
// counts only while it is the only one.
func (s *sweep) typicalLaunchTime() time.Duration {
	sorted := slices.Sorted(slices.Values(s.launchTimes[min(1, len(s.launchTimes)-1):]))
	return sorted[len(sorted)/2]
}

// fitBudget reduces the number of launches to what the rest of the budget allows. If next is an A/A launch, it
// leaves room for one block; otherwise it reduces the launches per variant.
func (s *sweep) fitBudget(began time.Time, next sweepLaunch) error {
	if s.opts.Budget == 0 || len(s.launchTimes) == 0 {
		return nil
	}
	room := s.opts.Budget - time.Since(began)
	if spare := int(room/s.typicalLaunchTime()) - 2*len(s.Manifest.Variants); next.file == len(s.Manifest.Variants) && spare >= 0 {
		s.aaLimit = min(s.Manifest.AALaunches, next.launch+spare)
		if s.aaLimit < s.Manifest.AALaunches {
			fmt.Fprintf(s.Errs, "busbw: note: a launch takes %s, so the budget of %s allows %d A/A launches instead of %d\n",
				roundDuration(s.typicalLaunchTime()), s.opts.Budget, s.aaLimit, s.Manifest.AALaunches)
		}
		return nil
	}
	n := settings.LaunchesWithin(room, s.typicalLaunchTime(), len(s.Manifest.Variants), s.Manifest.Launches)
	switch whole := s.typicalLaunchTime() * time.Duration(len(s.Manifest.Variants)); {
	case n == 0:
		return fmt.Errorf("the budget of %s is too short: a launch takes %s, and two launches of all %d variants take %s; "+
			"use fewer variants or sizes, or continue with --resume %s --budget %s",
			s.opts.Budget, roundDuration(s.typicalLaunchTime()), len(s.Manifest.Variants),
			roundDuration(2*whole), textfmt.ShellQuote(s.Dir), (2*whole*5/4 + 10*time.Second).Round(time.Second))
	case n < s.Manifest.Launches:
		fmt.Fprintf(s.Errs, "busbw: note: a launch takes %s, so the budget of %s allows %s per variant instead of %d, "+
			"which would need %s more\n",
			roundDuration(s.typicalLaunchTime()), s.opts.Budget, textfmt.Count(n, "launch"),
			s.Manifest.Launches, roundDuration(whole*time.Duration(s.Manifest.Launches-n)))
		s.Manifest.Launches = n
	}
	return nil
}

func roundDuration(d time.Duration) time.Duration { return d.Round(100 * time.Millisecond) }

// hasSoundLaunch reports whether some launch among results has no error.
func hasSoundLaunch(results []record.Result) bool {
	failed := failedLaunches(results)
	return slices.ContainsFunc(results, func(r record.Result) bool { return !failed[r.Launch] })
}

// runLaunch runs one launch and stores all of its results or none.
func (s *sweep) runLaunch(ctx context.Context, x sweepLaunch, left int) error {
	w, name := s.workloads[x.variant], s.Manifest.Variants[x.variant].Name
	start := time.Now()
	quiet := &progress{errs: io.Discard}
	isFirstOfBaseline := !s.headed && x.variant == 0
	if isFirstOfBaseline {
		s.headed = true
		quiet.errs = struct{ io.Writer }{s.Errs} // print the header once; the wrapper suppresses the progress bar
	}
	own := s.files[x.variant].results
	if x.variant == 0 {
		own = slices.Concat(own, s.files[len(s.files)-1].results) // the A/A launches use the baseline
	}
	s.known.Restore(own) // keep auto's choices for this variant, not those of the previous one
	w.unproven = !hasSoundLaunch(own)
	if w.req.Workload != nil && x.variant != 0 {
		w.unusable = newUnusableSeries(own)
	}
	got, err := s.launcher.measureLaunch(ctx, w, x.launch, discard{}, quiet)
	s.launcher.moveLossesTo(got)
	if err != nil {
		lost := s.lostWorker(ctx, err)
		mayBeCured := w.unproven && isHang(err) // by one of the settings
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, ErrCannotResume):
			return err
		case lost:
			return fmt.Errorf("launch %d: %w; no setting caused this; when all workers are back and free, "+
				"continue with %s", x.launch, err, ResumeSweepCommand(s.Dir))
		case x.variant == 0 && !mayBeCured || len(got) > len(w.cases):
			return fmt.Errorf("%s, launch %d: %w", name, x.launch, err)
		}
		s.failures[x.file]++
		if s.failures[x.file] < maxFailedLaunches || x.file != x.variant {
			fmt.Fprintf(s.Errs, "busbw: note: %s failed: %v\n", name, err)
		} else {
			fmt.Fprintf(s.Errs, "busbw: note: %s failed twice and is not launched again\n", name)
		}
		inGPU := w.req.OnNCCL() || errors.Is(err, ErrHungInP2P)
		for _, r := range w.req.FailedResults(s.Manifest.Run, x.launch, w.nodes, s.Source, w.cases[len(got):], inGPU, err) {
			if isHang(err) {
				r.ErrorKind = record.ErrorHang
			}
			got = append(got, r)
		}
	}
	took := time.Since(start)
	if err := s.files[x.file].add(x.launch, got); err != nil {
		return err
	}
	s.Measured = true
	if isFirstOfBaseline {
		s.noteJobDifferences(got)
	}
	if isHang(err) { // its time says nothing about the other launches
		return nil
	}
	s.launchTimes = append(s.launchTimes, took)
	if s.bar != nil {
		s.bar.Step()
		return nil
	}
	what := name
	if x.file == len(s.Manifest.Variants) {
		what = "A/A"
	}
	fmt.Fprintf(s.Errs, "launch %d: %s, %s; about %s left\n",
		x.launch, what, roundDuration(time.Since(start)), (s.typicalLaunchTime() * time.Duration(left-1)).Round(time.Second))
	return nil
}
