package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/drift"
	"busbw/coordinator/launch"
	"busbw/coordinator/profile"
	"busbw/coordinator/settings"
	"busbw/reports/base/atomicfile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/store"
)

// RunOptions configure busbw run.
type RunOptions struct {
	Request        *bench.Request
	Launches       int
	Counts         []int               // of nodes, ascending; several make the run a series, which excludes Repeat
	MinGBps        float64             // stored with the results, for their conclusion
	ForProfile     bool                // a profile will judge the results, so they record the network
	NamedProfile   *profile.Profile    // with ForProfile: the one whose GPUs the nodes must have; may be nil
	StoredProfile  *record.RunProfile  // with ForProfile: stored with the results, for their conclusion
	Obstacle       Obstacle            // set by Choice.Apply
	Freedom        *Freedom            // with ForProfile: what the profile may choose; nil: nothing
	NamesScopes    bool                // the user has named the scopes, so the results record those that are skipped
	Repeat         time.Duration       // repeat for this long; 0: measure once
	Output, Resume string              // results file to create, or to resume
	Row            func(record.Result) // called with each result; nil: only failures are printed
	Table          Table               // may be nil
}

// A Table prints the rows of a run while it is measured. A soak with an end has only its summary.
type Table interface {
	Plan(planned []record.Result, launches int) // the results of one launch; 0 launches: rounds without end
	Add(record.Result)
}

// Outcome is the result of Run or Link.
type Outcome struct {
	Results   []record.Result
	Incidents []record.Result // the records of the file that are not measurements
	Stored    StoredFile
	Drift     *drift.Report // set only with Repeat
	Obstacle  Obstacle      // why the profile could not choose a test
	Profile   string        // after a run without one: a profile that has limits for these GPUs, or ""
}

// Run measures every case of a request in each launch, on each node count.
func Run(ctx context.Context, s Setup, o RunOptions) (out Outcome, err error) {
	id := NewID()
	file, err := openResults(id, o.Output, o.Resume)
	if errors.Is(err, fs.ErrExist) && !errors.Is(err, atomicfile.ErrLocked) && isResumable(o.Output) {
		return out, fmt.Errorf("%w, or continue its run with --resume %s", err, textfmt.ShellQuote(o.Output))
	}
	if err != nil {
		return out, err
	}
	defer closeKeepingError(file, &err)
	file.unstored = o.StoredProfile
	if len(file.stored) > 0 {
		id = file.stored[0].Run // a resumed run keeps its ID
	}
	var missingGPUs []record.Result
	err = s.withCluster(ctx, id, func(l *launcher) error {
		if o.isSeries() && slices.Max(o.Counts) > len(l.members) {
			return fmt.Errorf("--nodes needs %d workers, but the cluster has %d", slices.Max(o.Counts), len(l.members))
		}
		if err := l.reserve(ctx, l.members); err != nil {
			return err
		}
		if len(file.stored) > 0 {
			l.resumeOrder(slices.MaxFunc(file.stored, func(a, b record.Result) int { return a.Nodes - b.Nodes }).Hosts)
			l.noteHostChange(file.stored)
		} else { // a resumed run has the nodes with which it began
			l.storeDead(file, record.RunVerb, l.deadHosts(nil))
		}
		o = o.withSeriesScopes()
		if o.ForProfile {
			_, topologies := l.findHardware(ctx, file)
			missingGPUs = l.missingGPUs(o.NamedProfile, topologies)
			if o, err = l.followProfile(ctx, o, topologies, file.stored); err != nil {
				return err
			}
		}
		s.printNotes(o.Request.Notes)
		l.adoptDefaults(ctx, o.Request)
		loads, err := o.planWorkloads(ctx, l, file)
		if err != nil {
			return err
		}
		show := &progress{errs: s.Errs, live: o.Row, launches: o.Launches}
		show.table = o.beginTable(loads, file.stored)
		defer func() { show.bar.Clear() }()
		if o.Repeat > 0 {
			l.restoreCalibration(file.stored)
			out, err = l.repeat(ctx, loads[0], o.Repeat, file, show)
			return cmp.Or(err, l.storeLosses(file))
		}
		got, err := l.measureCounts(ctx, o, loads, file, show)
		out.Results = record.WithoutRetried(slices.Concat(file.stored, got))
		if err == nil && !o.ForProfile {
			out.Profile = l.fittingProfile(ctx, out.Results)
		}
		return cmp.Or(err, l.storeLosses(file))
	})
	err = cmp.Or(err, file.storeMissingGPUs(missingGPUs))
	out.Obstacle = o.Obstacle
	out.Results, out.Stored, out.Incidents = file.withNetwork(out.Results), file.StoredFile, file.incidents
	if n := len(out.Results); n > 0 && o.StoredProfile != nil { // for --format json; a resumed run may begin with another
		out.Results[n-1].Profile = o.StoredProfile
	}
	return out, err
}

// isResumable reports whether a file holds a run that --resume accepts.
func isResumable(path string) bool {
	f, err := os.Open(path) // store.ReadFile would take "-" for standard input
	if err != nil {
		return false
	}
	defer f.Close()
	stored, _, err := store.Read(f, path)
	return err == nil && checkResumable(path, stored) == nil
}

// beginTable gives the table the plan, and the results that are not measured again. It returns nil if there is no table to fill.
func (o RunOptions) beginTable(loads []workload, stored []record.Result) Table {
	if o.Table == nil || o.Repeat > 0 && o.Repeat != Forever {
		return nil
	}
	var planned []record.Result
	for _, w := range loads {
		planned = append(planned, w.req.Preview(w.nodes, false)...)
	}
	if o.Repeat == Forever {
		o.Table.Plan(planned, 0)
		return o.Table
	}
	o.Table.Plan(planned, o.Launches)
	for _, r := range stored {
		if r.Error == "" {
			o.Table.Add(r)
		}
	}
	return o.Table
}

// workload is a request expanded into cases for a set of nodes.
type workload struct {
	req   *bench.Request
	nodes []launch.Node
	cases []bench.Case
	notes []string // what is skipped, and why

	unproven bool // in a sweep: no launch of it has worked, so a hang in the first case ends the launch

	unusable *unusableSeries // nil, except for the variants in a sweep of a job's workload

	minGBps float64
	skipped string // the scopes that the user asked for in vain, and why

	storedNCCL string          // the version with which the resumed results were measured, or ""
	stored     []record.Result // the resumed results
	continued  []record.Result // those whose settings a launch must have
	varied     []string        // the settings that may differ from theirs
}

func newWorkload(req *bench.Request, nodes []launch.Node) (workload, error) {
	cases, notes, err := req.Cases(nodes)
	if err != nil {
		return workload{}, UsageError{err}
	}
	return workload{req: req, nodes: nodes, cases: cases, notes: notes}, nil
}

// withTask adds to a result what its run was asked for, so that a reader of the file comes to the same conclusion.
func (w workload) withTask(r record.Result) record.Result {
	r.Minimum = w.minGBps
	if w.skipped != "" {
		r.Notes = append(slices.Clip(r.Notes), "skipped scope "+w.skipped)
		r.Gaps = r.Gaps.With(record.Gaps{record.GapScopes: w.skipped})
	}
	return r
}

// planWorkloads expands the request into the cases of each count. With --resume, it verifies that they continue the stored run.
func (o RunOptions) planWorkloads(ctx context.Context, l *launcher, file *resultFile) ([]workload, error) {
	nodes, err := launch.Nodes(l.members, l.Ranks)
	if err != nil {
		return nil, err
	}
	if err := o.checkSameSetup(file.stored, nodes); err != nil {
		return nil, resumeError(file.Path, err)
	}
	skipped := o.fitScopes(nodes)
	loads := o.divide(o.Request, nodes)
	if len(loads) < len(o.Counts) {
		l.printNotes([]string{"skipping 1 node: its groups would have a single rank, which has no bandwidth"})
	}
	if err := l.fitSizes(ctx, nodes, file.stored, loads); err != nil {
		return nil, err
	}
	l.fitDtypes(ctx, nodes, sliceutil.Map(loads, func(w workload) *bench.Request { return w.req })...)
	planned, err := o.expand(loads)
	if err != nil {
		return nil, err
	}
	for i := range loads {
		w := &loads[i]
		w.minGBps, w.skipped = o.MinGBps, skipped
		if own := o.storedOn(file.stored, len(w.nodes)); len(own) > 0 {
			w.continued = own
			w.req.MaxPorts = bench.PortsPerRank(own) // a port that was repaired since would change the speed
		}
		if o.Repeat > 0 {
			continue
		}
		w.stored = o.storedOn(file.stored, len(w.nodes))
		w.req.Planned, w.storedNCCL = planned, storedNCCL(w.stored, w.req)
		if err := w.req.CheckSameCases(w.stored, w.nodes, w.cases); err != nil {
			return nil, resumeError(file.Path, err)
		}
	}
	return loads, nil
}

// expand gives the workloads their cases, and returns the number of results that they plan together.
func (o RunOptions) expand(loads []workload) (planned int, err error) {
	cases := 0
	for i, w := range loads {
		w.req.SkipDuplicateScope = true
		if loads[i], err = newWorkload(w.req, w.nodes); err != nil {
			return 0, o.countError(w, err)
		}
		if cases += len(loads[i].cases); cases > bench.MaxCases {
			return 0, UsageError{fmt.Errorf("more than %d results, which is the limit of a results file: "+
				"give fewer node counts or sizes", bench.MaxCases)}
		}
	}
	return cases * o.Launches, nil
}

// restoreCalibration starts the members with what their stored results have determined, if there are any.
func (l *launcher) restoreCalibration(stored []record.Result) {
	l.known, l.knownFor = bench.Calibration{}, l.members
	l.known.Restore(stored)
}

// fitScopes leaves out the default scopes that nodes with unequal numbers of ranks do not have. It returns the scopes that the user
// will miss, and why.
func (o RunOptions) fitScopes(nodes []launch.Node) string {
	if o.Request.Workload != nil {
		return ""
	}
	if hasUnequalRanks(nodes) && !o.NamesScopes && !o.isSeries() {
		o.Request.Scopes = []string{record.GlobalScope}
		return "intra and cross, which need the same number of ranks on every node: " + launch.DescribeRanks(nodes)
	}
	if scopes := o.Request.SkippedScopes(nodes); o.NamesScopes && len(scopes) > 0 {
		return strings.Join(scopes, " and ") + ", in which these nodes have no two ranks"
	}
	return ""
}

func hasUnequalRanks(nodes []launch.Node) bool {
	return slices.ContainsFunc(nodes, func(n launch.Node) bool { return n.Ranks != nodes[0].Ranks })
}

// fitDtypes leaves the 8-bit floats out of -d all on NCCL, or of a workload, in all requests, if a node's GPUs or one of the libraries
// cannot reduce them. The cases depend on that, so a short launch asks each library first. If that launch fails, so
// will the measuring one, which reports why.
func (l *launcher) fitDtypes(ctx context.Context, nodes []launch.Node, requests ...*bench.Request) {
	known, knownFor := l.known, l.knownFor
	why, asked := "", map[string]bool{}
	for _, req := range requests {
		library := req.NCCL[settings.LibraryName] + ":" + req.NCCL[settings.LibraryPathName]
		if !req.MayOmitFP8() || !req.OnNCCL() || asked[library] || why != "" {
			continue
		}
		asked[library] = true
		probe := *req
		probe.SkipLimits = true
		_ = l.launchOnce(ctx, l.members, nodes, &probe, func(ctx context.Context, b *bench.Bench) (err error) {
			why, err = b.WhyNoFP8(ctx)
			return err
		})
		l.known, l.knownFor, l.nextLaunch = known, knownFor, 0
	}
	for _, req := range requests {
		req.NoFP8 = why
	}
}

// resumeError explains that the run in a file differs from the requested one.
func resumeError(path string, why error) error {
	return UsageError{fmt.Errorf("cannot resume %s: %w: repeat the flags of that run, or omit --resume to start a new one", path, why)}
}

// measureLaunch runs the launch with the given number and measures every case that file does not have yet.
func (l *launcher) measureLaunch(
	ctx context.Context, w workload, number int, file resultSink, show *progress,
) (got []record.Result, err error) {
	left, known := w.cases, l.known
	// NCCL can hang or fail in ways that only a new process fixes. The case is then recorded as failed, and the
	// remaining cases run in fresh runners.
	for hung := 0; len(left) > 0 && err == nil; hung++ {
		l.nextLaunch = number
		err = l.launchOnce(ctx, l.members, w.nodes, w.req, func(ctx context.Context, b *bench.Bench) (err error) {
			if err := w.checkSameSettings(b); err != nil {
				return err
			}
			if hung == 0 {
				if left, err = w.prepareCases(ctx, b); err != nil {
					return err
				}
				show.start(b.DataNodes(), append(l.header, w.notes...), number, len(left))
			}
			for lost := false; len(left) > 0 && !lost; left = left[1:] {
				c := left[0]
				if file.has(launch.ResultKey(b.NewResult(c))) {
					show.advance()
					continue
				}
				res, err := w.unusable.measure(ctx, b, c)
				err = withHangHint(markHang(&res, err))
				hangsAtOnce := w.unproven && len(got) == 0 && isHang(err)
				isHopeless := hangsAtOnce || errors.As(err, new(*bench.UnreachedError))
				isTolerated := hung < maxNCCLFailures || w.unusable.explains(err)
				mayGoOn := c.OnNCCL() && ctx.Err() == nil && isTolerated && !isHopeless
				lost = err != nil && mayGoOn && !l.lostWorker(ctx, err)
				if lost {
					res.Error, res.ErrorCause, res.Seconds = err.Error(), launch.KnownCause(err), nil
					w.unusable.add(res, err)
				} else if err != nil {
					return caseError(c, err)
				}
				if err := w.checkSameNCCL(&res); err != nil {
					return err
				}
				res = w.withTask(res)
				got = append(got, res)
				show.row(res)
				if err := file.write(res); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err != nil {
		l.known = known // the cause of the failure may have distorted the measured limits
	}
	return got, err
}

// prepareCases restricts the cases to the fabric's rails. The first launch of a run also probes for stragglers.
func (w workload) prepareCases(ctx context.Context, b *bench.Bench) ([]bench.Case, error) {
	cases, err := b.FitToRails(slices.Clone(w.cases))
	if err == nil && w.req.Verb == record.RunVerb && b.Launch == 0 && b.Calibration.Straggler == nil && b.ShouldProbe() {
		b.Calibration.Straggler, err = b.ProbePairs(ctx)
	}
	return cases, err
}

// resultSink receives the results of a launch as they are measured.
type resultSink interface {
	has(key string) bool // reports whether a case was measured already
	write(...record.Result) error
}

// maxNCCLFailures is the number of cases per launch that may fail on NCCL before the run ends.
const maxNCCLFailures = 3

// caseError prefixes an error with the case that was being measured.
func caseError(cs bench.Case, err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("%s: %w", cs, err)
}
