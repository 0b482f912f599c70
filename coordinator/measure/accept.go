package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/profile"
	"busbw/reports/base/guard"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
	"busbw/reports/store"
)

// AcceptOptions configure an acceptance test.
type AcceptOptions struct {
	PairTests
	GPUBytes     int64                       // size of the collectives in GPU memory; 0: Bytes
	Invocation   accept.Invocation           // for the commands that the report suggests
	Profile      *profile.Profile            // nil: auto, unless there is a minimum, Only, or the workers are local
	Nodes        int                         // expected number of nodes; 0: unknown
	Expect       []string                    // expected host names; with Only, those of the delivery, which need not be present
	Only         []string                    // nodes to accept, for which partners are chosen; nil: all
	Unstarted    func() []string             // returns the hosts on which Gather could not start a worker; may be nil
	Watch        time.Duration               // interval between two readings of the port counters
	Soak         time.Duration               // 0: no soak test
	IncludeBusy  bool                        // also measure nodes whose GPUs another process uses
	FarEnds      FarEnds                     // nil: nothing is known of the switches
	Out          string                      // report directory; "": a new one in ./acceptance
	AdaptCommand func(command string) string // adapts a suggested command, for example by prefixing srun

	// ExplainAbsence adds the reason to the finding of a missing worker. It is nil unless the command has started the workers.
	ExplainAbsence func(record.Finding) record.Finding
	// ExpectAfterStart, if set, replaces Expect once the workers have reported their host names.
	ExpectAfterStart func() []string
}

// Accept runs the stages of an acceptance test and writes its reports. After an error or an interruption, the
// stages that completed are still judged. The result is nil if no stage began.
func Accept(ctx context.Context, s Setup, o AcceptOptions) (out *AcceptResult, err error) {
	native := o.PairTests // device and pair tests are not collectives, so --engine does not apply to them
	native.Engine = record.NativeEngine
	req, err := native.request(record.AcceptVerb)
	if err != nil {
		return nil, err
	}
	id := NewID()
	o.Out = cmp.Or(o.Out, filepath.Join("acceptance", time.Now().Format("20060102-150405")+"-"+id))
	unused, err := makeOutputDir(o.Out, "--output")
	if err != nil {
		return nil, err
	}
	defer unused()
	if err := checkUnused(o.Out, "--output", o.usedNames()); err != nil {
		return nil, err
	}
	file, err := openResults(id, filepath.Join(o.Out, store.AcceptanceResults), "")
	if err != nil {
		return nil, err
	}
	defer closeKeepingError(file, &err)
	err = s.withCluster(ctx, id, func(l *launcher) error {
		if o.ExpectAfterStart != nil {
			o.Expect = o.ExpectAfterStart()
		}
		a := &acceptRun{launcher: l, opts: o, req: req, file: file, extraResults: map[string][]record.Result{}}
		a.input.Profile, a.input.Invocation, a.input.MaxOversubscription = o.Profile, o.Invocation, o.MaxOversubscription
		a.input.HasMinimum = o.MinGBps > 0 || o.MinBothGBps > 0
		a.input.Soak, a.input.Count, a.input.Expected = o.Soak, o.Nodes, o.Expect
		var err error
		if a.lacksAllNamedNodes() {
			a.members = nil // partners alone would show nothing
			a.checkMembership()
			out, err = a.report(time.Now())
			return err
		}
		if a.lineup, err = newLineup(l.members, o.Only); err != nil {
			return err
		}
		if err := a.reserveNodes(ctx); err != nil {
			return err
		}
		began, present := time.Now(), l.presentHosts()
		end := a.withFarEnds(ctx, func() error {
			a.startBudget(o.PairTests) // slow switches must not cost a stage
			return a.runWithPartners(ctx)
		})
		a.input.OtherWorkers = a.untestedOf(append(present, l.presentHosts()...)) // a repaired node may have joined meanwhile
		if _, unexpected := cluster.NewNames(o.Expect).Split(l.members); len(unexpected) > 0 {
			a.addDead(a.untestedOf(l.deadHosts(o.Only))) // otherwise --expect is the whole delivery, and its missing nodes fail
		}
		a.input.Findings = append(a.input.Findings, a.lossFindings()...)
		end = errors.Join(end, l.storeLosses(a.file))
		if end != nil {
			a.input.Ended = EndText(end)
		}
		out, err = a.report(began)
		return errors.Join(end, err)
	})
	return out, err
}

// lacksAllNamedNodes reports whether the command could start no worker of --only. In a cluster that it has joined, the names may
// be misspelled instead, which is an error.
func (a *acceptRun) lacksAllNamedNodes() bool {
	named, _ := cluster.NewNames(a.opts.Only).Split(a.members)
	return a.opts.ExplainAbsence != nil && len(a.opts.Only) > 0 && len(named) == 0
}

// addDead adds the hosts whose worker died before the command, as nodes that lack all tests.
func (a *acceptRun) addDead(hosts []string) {
	if len(hosts) == 0 {
		return
	}
	if a.input.Untested == nil {
		a.input.Untested = map[string]accept.Untested{}
	}
	for _, host := range hosts {
		a.input.Nodes, a.input.Untested[host] = append(a.input.Nodes, host), accept.Dead()
	}
}

// report judges what was found, and writes the reports.
func (a *acceptRun) report(began time.Time) (*AcceptResult, error) {
	judged := &AcceptResult{Report: accept.Judge(a.input), Dir: a.opts.Out, results: a.pageResults()}
	judged.Seconds = time.Since(began).Seconds()
	judged.AdaptCommands(withoutFailedVariables(a.opts.AdaptCommand, a.input.Findings))
	return judged, judged.writeFiles()
}

// pageResults returns the results in the order of their files' names, as busbw report reads them from the directory.
func (a *acceptRun) pageResults() (all []record.Result) {
	for _, name := range slices.Sorted(maps.Keys(a.extraResults)) {
		all = append(all, a.extraResults[name]...)
	}
	return append(all, a.input.Results...)
}

// lossFindings returns the warnings about packet loss, except those of partners that were replaced.
func (a *acceptRun) lossFindings() []record.Finding {
	return slices.DeleteFunc(LossFindings(a.losses...), func(f record.Finding) bool { return !slices.Contains(a.input.Nodes, f.Node) })
}

// presentHosts returns the hosts of all workers, also of those that the command does not use.
func (l *launcher) presentHosts() []string { return hostNames(slices.Concat(l.Workers(), l.LeftOut())) }

// untestedOf returns the distinct hosts that are not among the nodes of the acceptance, sorted.
func (a *acceptRun) untestedOf(hosts []string) []string {
	taking := cluster.NewNames(a.input.Nodes)
	hosts = slices.DeleteFunc(hosts, func(host string) bool { return taking.Has(cluster.Member{Host: host}) })
	slices.SortFunc(hosts, textfmt.CompareNatural)
	return slices.Compact(hosts)
}

// acceptRun is the state of a running acceptance test.
type acceptRun struct {
	*launcher
	opts        AcceptOptions
	req         *bench.Request
	file        *resultFile
	input       accept.Input
	excluder    accept.Excluder
	lineup      *lineup // nil without --only
	unreachable int     // nodes that answered neither the checks nor the topology query

	abilities   map[string]bench.Abilities // by member ID; nil: not surveyed
	ncclVersion string                     // the one that most nodes have
	hasNVIDIA   map[string]bool            // by member ID: its topology lists such a GPU
	credits     map[credit]bool
	networks    map[string]ncclNetwork     // by host: what NCCL has logged there
	busy        map[string]accept.Untested // by host: the nodes that skipBusy left out

	extraResults map[string][]record.Result // by the name of their file: the pair tests that only the page shows

	failedInCollectives []cluster.Member // see lastPairs

	steadiness     steadiness
	whyOverTCP     string          // why the pair tests fell back to TCP, which one node can cause; "" if they did not
	testedOver     conclusion.Path // the path of the pair stage
	socketsSetting string          // with which the site asks for sockets, such as "NCCL_IB_DISABLE=1"; "" if there is none
}

// A part is a stage of an acceptance. It returns the members for the later stages, or nil for the same.
type part struct {
	name string
	run  func(context.Context, []cluster.Member) ([]cluster.Member, error)
}

// runStages runs the stages in order and records the outcome of each. The error is that of an interrupt or a results file.
func (a *acceptRun) runStages(ctx context.Context) error {
	a.announce()
	members := a.checkMembership()
	defer a.holdDrivers(ctx, members)()
	a.hasNVIDIA, a.credits, a.input.HostMemory = map[string]bool{}, map[credit]bool{}, a.opts.Memory == record.MemoryHost
	a.networks = map[string]ncclNetwork{}
	parts := []part{
		{checksName, a.checkStage},
		{accept.DeviceStage, a.deviceStage},
		{intraName, a.intraNodeStage},
		{pairsName, a.pairStage},
		{collectivesName, a.collectiveStage},
	}
	if a.opts.Soak > 0 {
		parts = append(parts, part{soakName, a.soakStage})
	}
	var end error // why the remaining stages are skipped
	for i, s := range parts {
		stage := accept.Stage{Name: s.name}
		switch end = cmp.Or(end, ctx.Err()); {
		case end != nil && s.name == accept.DeviceStage && a.haveNoDevices():
			stage.Why, stage.NA = noDevicesReason, true
		case end != nil:
			stage.Why = EndText(end)
		case time.Now().After(a.deadline):
			stage.Why = fmt.Sprintf("the time budget of %s was used up", a.opts.Budget)
		default:
			fmt.Fprintf(a.Errs, "stage %d of %d, %s: %s\n", i+1, len(parts), s.name, textfmt.Count(len(members), "node"))
			members, end = a.runStage(ctx, s, &stage, members)
		}
		a.input.Stages = append(a.input.Stages, stage)
		a.input.Findings, a.lost = append(a.input.Findings, a.lost...), nil
		if end == nil && ctx.Err() == nil {
			end = a.reviewLineup(ctx)
		}
	}
	return a.finish(ctx, end)
}

// runStage runs one stage and fills in its outcome. It returns the members for the next, and an error if there is to be none.
func (a *acceptRun) runStage(ctx context.Context, s part, stage *accept.Stage, members []cluster.Member) ([]cluster.Member, error) {
	began := time.Now()
	err := guard.Run("the stage "+s.name, func() error {
		left, err := s.run(ctx, members)
		if left != nil {
			members = left
		}
		return err
	})
	stage.Seconds = time.Since(began).Seconds()
	skipped, isSkipped := errors.AsType[*skipError](err)
	switch {
	case err == nil, errors.As(err, new(*profileMismatchError)): // the checks themselves completed
		stage.Ran = true
	case isSkipped:
		stage.Why, stage.NA = skipped.reason, skipped.notApplicable
	default:
		stage.Why = EndText(err)
		a.input.NCCLError = cmp.Or(a.input.NCCLError, launch.KnownCause(err))
		a.input.HungInNode = a.input.HungInNode || errors.Is(err, ErrHungInP2P)
		fmt.Fprintf(a.Errs, "%s: %s\n", s.name, a.brief(err))
	}
	if !endsAcceptance(err) {
		err = nil
	}
	return a.remaining(members), err
}

// finish checks the nodes again, asks who has survived the last test, and records who missed one.
// end is why stages were skipped, if any were.
func (a *acceptRun) finish(ctx context.Context, end error) error {
	var unchecked map[string]accept.Untested
	if end == nil || errors.Is(end, errNamedNodesFailed) || errors.As(end, new(*store.WriteError)) { // a late job may be why nodes failed
		var err error
		if unchecked, err = a.recheck(ctx); err != nil && end == nil {
			end = err
			a.input.Stages = append(a.input.Stages, accept.Stage{Name: "last answer of each node", Why: EndText(end)})
		}
	}
	a.input.Findings, a.lost = append(a.input.Findings, a.lost...), nil
	a.input.Untested, a.input.RDMAOff = a.untested(), a.rdmaOff()
	for host, u := range unchecked {
		a.input.Untested[host] = cmp.Or(a.input.Untested[host], u)
	}
	a.input.Interfaces = slices.Concat(a.input.Interfaces, a.interfaceNotes)
	if unreached, ok := errors.AsType[*bench.UnreachedError](end); ok {
		a.input.SetupFault, a.input.SetupRemedy = unreached.Reason, unreached.Remedy
		a.input.JoinFlags += unreached.Flag
	} else if isSetupError(end) {
		a.input.SetupFault = end.Error()
	}
	if errors.As(end, new(*store.WriteError)) {
		return end
	}
	if end != nil {
		return ctx.Err()
	}
	return nil
}

// A setupError is a fault of the set-up that leaves nothing to test.
type setupError struct{ reason string }

func (e *setupError) Error() string { return e.reason }

// isSetupError reports whether err is a setupError, or says that most workers refuse to launch, as for a forbidden variable.
func isSetupError(err error) bool {
	refused := errors.As(err, new(*commonError)) && errors.As(err, new(*launch.StartError)) && !launch.LostContact(err)
	unconnected := errors.As(err, new(*bench.PairingError)) || errors.As(err, new(*bench.UnreachedError))
	return refused || unconnected || errors.As(err, new(*setupError)) || errors.As(err, new(*profileMismatchError))
}

// endsAcceptance reports whether later stages would only repeat an error. After any other, they still run.
func endsAcceptance(err error) bool {
	return isSetupError(err) || errors.Is(err, context.Canceled) || errors.Is(err, errNoContact) || errors.As(err, new(*store.WriteError))
}

// worstError returns the first of errs that ends the acceptance, or else the first.
func worstError(errs []error) error {
	if i := slices.IndexFunc(errs, endsAcceptance); i >= 0 {
		return errs[i]
	}
	return cmp.Or(errs...)
}

const noDevicesReason = "no node has an RDMA device or a GPU"

// haveNoDevices reports whether every reachable node returned its topology and none has a device to test.
func (a *acceptRun) haveNoDevices() bool {
	return len(a.input.Topologies) == len(a.members)-a.unreachable && !accept.HaveDevices(a.input.Topologies)
}

// skipError is returned by a stage that did not start.
type skipError struct {
	reason        string
	notApplicable bool // the nodes have nothing that the stage measures
}

func (p *skipError) Error() string { return p.reason }

// checkMembership records the nodes that joined, adds a finding for each that is missing, and returns the members.
func (a *acceptRun) checkMembership() []cluster.Member {
	f := a.opts
	a.input.Nodes = append(a.input.Nodes, hostNames(a.members)...)
	leaves, _ := f.Leaves.For(a.named(a.input.Nodes)) // the pair stage prints the note
	a.input.Leaves = map[string]string{}
	for i, leaf := range leaves {
		a.input.Leaves[a.input.Nodes[i]] = leaf
	}
	if len(f.Only) > 0 { // the others are only possible partners
		f.Expect, f.Nodes = f.Only, 0
	} else if f.Unstarted != nil {
		f.Expect = slices.Concat(f.Expect, f.Unstarted())
	}
	absent := nodename.NewIndex(nil)
	for _, e := range cluster.NewNames(f.Expect).Missing(a.members) {
		if node := (nodename.Node{Name: e}); !absent.Has(node) {
			absent.Add(node)
			a.input.Nodes = append(a.input.Nodes, e)
			a.addAbsence(record.Finding{ID: findingid.Member, Verdict: record.Fail, Node: e, Subject: "worker",
				Got: "the worker never joined, or has stopped", Want: "a member of the cluster",
				Remedy: "check that the node is up and busbw worker is running; the worker's log shows why it cannot join"})
		}
	}
	if n := len(a.members); n < f.Nodes && len(a.opts.Expect) < f.Nodes { // otherwise each missing node has its finding
		a.addAbsence(record.Finding{ID: findingid.Member, Verdict: record.Fail, Subject: "workers",
			Got: fmt.Sprintf("%d joined (%s)", n, textfmt.Hostlist(hostNames(a.members))), Want: fmt.Sprintf("%d (--nodes)", f.Nodes),
			Remedy: "on the other nodes, start busbw worker with --join and the same secret; if it has them, see its log"})
	}
	return a.members
}

func (a *acceptRun) addAbsence(f record.Finding) {
	if a.opts.ExplainAbsence != nil {
		f = a.opts.ExplainAbsence(f)
	}
	a.input.Findings = append(a.input.Findings, f)
}

func (a *acceptRun) record(r record.Result) error {
	a.input.Results = append(a.input.Results, r)
	return a.file.write(r)
}
