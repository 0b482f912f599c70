package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"busbw/collectives/reduce"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/coordinator/settings"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// PairTests configure the pair tests of busbw pairs and busbw accept.
type PairTests struct {
	Bytes                int64         // per bandwidth test
	Rounds               int           // 0: all pairs, or 12 rounds above ManyNodes
	LongRounds           int           // the least number of long rounds, which search for unsteady ports
	Time                 time.Duration // per round and direction
	Budget               time.Duration // no measurement starts after this time
	StrictBudget         bool          // failed launches and confirmations count against Budget, because the user has set it
	MinGBps, MinBothGBps float64       // minimum GB/s one way, and per direction when both run; 0: none
	Leaves               Leaves
	MaxOversubscription  float64 // highest acceptable ratio of a leaf's ports to its uplinks; 0: any
	Memory               string  // one of bench.Memories; "": auto
	Engine               string  // one of settings.Engines; "": native
	Layout               string  // of ranks on NCCL: one of record.Layouts; "": processes

	noLongRounds bool // another test searches for unsteady ports
	withoutMNNVL bool // NCCL must not use NVLink between nodes
}

// ManyNodes is the cluster size above which 12 rounds are measured instead of all pairs. They suffice to locate a
// slow part.
const ManyNodes = 32

// roundsFor returns the number of rounds on so many nodes, or 0 for all pairs.
func (f PairTests) roundsFor(nodes int) int {
	if f.Rounds == 0 && nodes > ManyNodes {
		return 12
	}
	return f.Rounds
}

// PlannedPairs returns how many pairs of so many nodes the rounds measure.
func (f PairTests) PlannedPairs(nodes int) (n int) {
	for _, round := range pairs.Rounds(nodes, f.roundsFor(nodes)) {
		n += len(round)
	}
	return n
}

// PairOptions configure busbw pairs.
type PairOptions struct {
	PairTests
	Profile *profile.Profile // nil: no limits but those of PairTests
	Only    []string         // nodes to measure, plus a few partners; nil: all
	Output  string           // results file
}

// Limits returns the limits of --min and --min-both, or else those that the profile, which may be nil, has for the link and memory.
func (f PairTests) Limits(profile *profile.Profile, link, memory string) pairs.Limits {
	l := profile.PairLimits(link, memory, f.Bytes)
	l.Oversubscription = cmp.Or(f.MaxOversubscription, l.Oversubscription)
	switch {
	case f.MinBothGBps > 0 && f.MinGBps > 0:
		l.Source = "--min and --min-both"
	case f.MinBothGBps > 0:
		l.Source = "--min-both"
	case f.MinGBps > 0:
		l.Source = "--min"
	default:
		return l
	}
	l.GBps, l.BothGBps, l.Slots, l.OfMedians = f.MinGBps, f.MinBothGBps, nil, false
	return l
}

// storedLimits returns the limits as a results file holds them, or nil if there are none.
func (f PairOptions) storedLimits() (*record.PairLimits, error) {
	l := record.PairLimits{GBps: f.MinGBps, BothGBps: f.MinBothGBps, Oversubscription: f.MaxOversubscription, Rounds: f.Rounds}
	if f.Profile != nil {
		text, err := f.Profile.YAML()
		if err != nil {
			return nil, fmt.Errorf("store profile %s with the results: %w", f.Profile.Name, err)
		}
		l.Profile, l.ProfileFlag = string(text), f.Profile.Selector
	}
	if l.GBps == 0 && l.BothGBps == 0 && l.Oversubscription == 0 && l.Rounds == 0 && f.Profile == nil {
		return nil, nil
	}
	return &l, nil
}

// request returns the request for a command's pair tests, with the settings of the environment.
func (f PairTests) request(verb string) (*bench.Request, error) {
	r := &bench.Request{Verb: verb, Dtype: reduce.Float, Redop: reduce.Sum, Time: f.Time, Warmup: 2,
		Aggregate: 1, Checks: 1, Mode: record.Barrier, Rotate: true, Huge: true, Layout: f.Layout}
	if f.Engine == record.NCCLEngine {
		return r, nil // NCCL judges its variables itself
	}
	var err error
	if r.Settings, r.Notes, err = settings.Environ(); err != nil {
		return nil, UsageError{err}
	}
	return r, nil
}

// pairLaunch returns the request for a launch of pair tests: like, with the memory and engine of f.
func (f PairTests) pairLaunch(like *bench.Request) (req *bench.Request, err error) {
	req = like.ForPairs()
	req.Memory, req.Engines, req.NCCL = cmp.Or(f.Memory, bench.MemoryAuto), nil, nil
	if f.Engine == record.NCCLEngine {
		req.Engines, req.NCCL, req.Notes = []string{f.Engine}, ncclVariables(f.withoutMNNVL), nil
		req.Settings, err = settings.ForNCCL()
	}
	return req, err
}

// selectMembers returns the members named by --only and their partners. A slow pair implicates one end only if the other
// end was fast with another partner.
func (f PairOptions) selectMembers(members []cluster.Member) ([]cluster.Member, error) {
	if missing := cluster.NewNames(f.Only).Missing(members); len(missing) > 0 {
		return nil, fmt.Errorf("--only: %w", NoSuchWorkerError(missing))
	}
	l, err := newLineup(members, f.Only)
	if l == nil {
		return members, err
	}
	return l.members(), nil
}

// PairResult is the result of Pairs.
type PairResult struct {
	Table   *pairs.Table
	Report  *pairs.Report // nil: no pair was measured
	Results []record.Result
	Lost    []record.Finding // nodes that were dropped, or lose packets
	Dead    []string         // hosts whose worker had died before
	Stored  StoredFile
	Profile *profile.Profile // with the limits for these nodes; nil if none was given
}

// Pairs tests each node's devices, then pairs of nodes, and judges the results.
func Pairs(ctx context.Context, s Setup, o PairOptions) (out PairResult, err error) {
	req, err := o.request(record.PairsVerb)
	if err != nil {
		return out, err
	}
	id := NewID()
	file, err := openResults(id, o.Output, "")
	if err != nil {
		return out, err
	}
	defer closeKeepingError(file, &err)
	err = s.withCluster(ctx, id, func(l *launcher) error {
		members, err := o.selectMembers(l.members)
		if err != nil {
			return err
		}
		if err := l.reserve(ctx, members); err != nil {
			return err
		}
		dead := l.deadHosts(o.Only)
		l.storeDead(file, req.Verb, dead)
		if l.members = members; o.Profile != nil {
			found, topologies := l.findHardware(ctx, file)
			o.Profile = o.Profile.For(found)
			req.Uncabled = o.Profile.Uncabled(topologies).Has
		}
		if o.Profile.PairsInHostMemory() && o.Memory != bench.MemoryGPU && o.Engine != record.NCCLEngine {
			o.Memory = record.MemoryHost
		}
		limits, err := o.storedLimits()
		if err != nil {
			return err
		}
		l.startBudget(o.PairTests)
		p := &pairRun{
			launcher: l, opts: o.PairTests, req: req, file: file,
			limits:  func(link, memory string) pairs.Limits { return o.Limits(o.Profile, link, memory) },
			devices: &deviceRun{bytes: int(o.Bytes), time: o.Time, profile: o.Profile}, stored: limits,
		}
		if _, err = p.measure(ctx, members); err == nil {
			err = l.dropSilentAtEnd(ctx)
		}
		if err != nil && p.report != nil {
			p.report.Unfinished(p.table)
		}
		if isRunnerError(err) && o.Engine != record.NCCLEngine {
			err = fmt.Errorf("%w; the nodes may be on different fabrics or subnets (compare SM lid and GID prefix with ibv_devinfo -v), "+
				"or busbw itself may be the cause: run busbw selftest on a node, or use --engine nccl", err)
		}
		lost := slices.Concat(p.lost, LossFindings(l.losses...))
		out = PairResult{p.table, p.report, append(p.deviceResults, p.pairResults...), lost, dead, file.StoredFile, o.Profile}
		return l.recordEnd(file, req.Verb, errors.Join(err, l.storeLosses(file)), p.lost...)
	})
	return out, err
}

// pairRun is the state of a running pair test.
type pairRun struct {
	*launcher
	opts       PairTests
	req        *bench.Request
	limits     func(link, memory string) pairs.Limits
	file       *resultFile
	stored     *record.PairLimits // for the first record
	hasWritten bool
	shared     *pairs.Sharing // the links for which the pairs must not compete; may be nil

	// inspect is called after each test, and may be nil. Its error ends the launch, and the test does not count.
	inspect func(*bench.Bench, *record.Result) error

	// baseline, if set, limits the test to a few rounds, unless a pair is slower than in it. baselineShared is its shared links.
	baseline       *pairs.Baseline
	baselineShared *pairs.Sharing
	// checkLoad, if set, is called before and after the tests of a launch, to keep its GPUs under load.
	checkLoad func(context.Context, *bench.Bench) error

	devices       *deviceRun // nil: skip the device tests
	deviceResults []record.Result
	pairResults   []record.Result // of the last launch
	caveats       []string        // what the last launch left out
	interfaces    []string        // phrases that name those of the last launch, if it used TCP
	table         *pairs.Table
	report        *pairs.Report
}

func (p *pairRun) write(r record.Result) error {
	if !p.hasWritten {
		r.PairLimits, p.hasWritten = p.withLeaves(p.stored), true
	}
	return p.file.write(r)
}

// withLeaves returns the limits, which may be nil, with the leaf switches of the nodes. They decide who is to blame.
func (p *pairRun) withLeaves(limits *record.PairLimits) *record.PairLimits {
	hosts := hostNames(p.members)
	leaves, _ := p.opts.Leaves.For(p.named(hosts)) // the test prints the note
	if leaves == nil {
		return limits
	}
	all := *cmp.Or(limits, &record.PairLimits{})
	all.Leaves = map[string]string{}
	for i, leaf := range leaves {
		if leaf != "" {
			all.Leaves[hosts[i]] = leaf
		}
	}
	return &all
}

// measure runs the pair tests on members and returns those that took part.
func (p *pairRun) measure(ctx context.Context, members []cluster.Member) ([]cluster.Member, error) {
	req, err := p.opts.pairLaunch(p.req)
	if err != nil {
		return members, UsageError{err}
	}
	p.req = req
	members, err = p.repeatWhilePortsSlowDown(ctx, members)
	if p.report != nil {
		p.report.RequireConfirmations(p.table)
	}
	return members, err
}

func (p *pairRun) repeatWhilePortsSlowDown(ctx context.Context, members []cluster.Member) (_ []cluster.Member, err error) {
	var slowed []string
	for repeats := 0; ; repeats++ {
		began := time.Now()
		members, err = p.launchDroppingFailed(ctx, members, 2, p.req, p.runUnderLoad)
		if err != nil || p.report == nil || repeats == maxPairRepeats || time.Until(p.deadline) < time.Since(began) {
			return members, err
		}
		news := slices.DeleteFunc(p.report.SlowedMidway(p.table), func(node string) bool { return slices.Contains(slowed, node) })
		if len(news) == 0 {
			return members, nil
		}
		fmt.Fprintf(p.Errs, "pairs: repeated, because %s may have slowed down during the tests\n", textfmt.Some(news))
		slowed = append(slowed, news...)
	}
}

// maxProbeTime bounds the confirmations that the default budget does not count. One port takes about 10 s (modelled).
const maxProbeTime = time.Hour

// maxPairRepeats bounds how often the pair tests start again because another port has slowed down meanwhile.
const maxPairRepeats = 3

// runUnderLoad is runLaunch between two calls of checkLoad.
func (p *pairRun) runUnderLoad(ctx context.Context, b *bench.Bench) error {
	if p.checkLoad == nil {
		return p.runLaunch(ctx, b)
	}
	if err := p.checkLoad(ctx, b); err != nil {
		return err
	}
	if err := p.runLaunch(ctx, b); err != nil {
		return err
	}
	return p.checkLoad(ctx, b)
}

// runLaunch runs the device tests if requested, then all rounds, then the suspects again. Whatever was measured is
// judged, even if the launch fails.
func (p *pairRun) runLaunch(ctx context.Context, b *bench.Bench) error {
	nodes := b.Nodes
	var hosts []string
	for _, n := range nodes {
		hosts = append(hosts, n.Host)
	}
	if p.devices != nil {
		p.deviceResults = nil
		err := p.devices.measure(ctx, b, func(r record.Result) error {
			p.deviceResults = append(p.deviceResults, r)
			return p.write(r)
		})
		if err != nil {
			return err
		}
	}
	rounds := p.opts.roundsFor(len(nodes))
	schedule := pairs.Rounds(len(nodes), rounds)
	if p.shared != nil {
		schedule = bench.QuietRounds(p.shared, hosts, rounds)
	}
	tester, err := bench.NewPairTester(ctx, b, p.req, p.opts.Bytes)
	if err != nil {
		return err
	}
	tester.MatchLimits(p.limits)
	leaf, note := p.opts.Leaves.For(p.named(hosts))
	if p.baseline == nil {
		p.announce(b, tester, schedule, note)
	}
	bar := newStatus(p.Errs, "pairs")
	defer bar.Clear()
	var announced []string
	test := &bench.PairRounds{
		Bench: b, Request: p.req, Tester: tester, Bytes: p.opts.Bytes, Rounds: rounds, Schedule: schedule,
		Limits: p.limits, Leaf: leaf, Deadline: p.deadline, LongRounds: p.opts.LongRounds, NoLongRounds: p.opts.noLongRounds,
		Record: func(r record.Result, expected int) error {
			if text := describeLongTest(&r); text != "" && !slices.Contains(announced, text) {
				bar.Clear()
				fmt.Fprintln(p.Errs, "pairs:", text)
				announced = append(announced, text)
			}
			bar.Expect(expected)
			bar.Step()
			if err := p.write(r); err != nil || p.inspect == nil {
				return err
			}
			return p.inspect(b, &r)
		},
	}
	if !p.isStrict {
		test.ProbeTime, test.FreeTurns = maxProbeTime, true
	}
	var all []record.Result
	if p.baseline != nil {
		var keptUp bool
		if all, keptUp, err = test.Recheck(ctx, p.baseline, p.baselineShared); err != nil || keptUp {
			p.pairResults = all
			return err
		}
		bar.Clear()
		fmt.Fprintln(p.Errs, "pairs: some are slower than in the pair stage, so all rounds are repeated")
		p.baseline = nil
		// Each try with a busy node would count against its partner, which must be timed in half of its tests.
		all = slices.DeleteFunc(all, func(r record.Result) bool { return r.WasCPUBusy() })
	}
	measured, err := test.Measure(ctx)
	all = append(all, measured...)
	if err != nil && !errors.Is(err, bench.ErrBudget) {
		return errors.Join(err, p.judgePartial(all, test.Leaf))
	}
	if err != nil && len(all) == 0 {
		return fmt.Errorf("the time budget of %s was used up before the pair tests; raise --budget", p.opts.Budget)
	}
	var rerr error
	p.table, p.report, p.pairResults, rerr = test.Refine(ctx, all)
	if p.report != nil && len(p.report.Next) > 0 {
		rerr = cmp.Or(rerr, p.addLastConfirmations(test.Leaf))
	}
	if rerr == nil && test.Deadline.After(p.deadline) { // a failed launch is excused as a whole
		p.deadline = test.Deadline
	}
	if p.report != nil && err != nil {
		p.report.Notes = append(p.report.Notes, err.Error())
	}
	return rerr
}

// announce prints what a launch will test, and keeps what it leaves out. leafNote may be "".
func (p *pairRun) announce(b *bench.Bench, tester *bench.PairTester, schedule [][][2]int, leafNote string) {
	fmt.Fprintf(p.Errs, "pairs of %s: %s; %s\n", textfmt.Count(len(b.Nodes), "node"), textfmt.Count(len(schedule), "round"), tester)
	p.interfaces = b.InterfaceLines()
	for _, line := range p.interfaces {
		fmt.Fprintln(p.Errs, line)
	}
	p.announceTurns(tester, schedule)
	p.caveats = slices.Clone(tester.Warnings)
	if leafNote != "" {
		p.caveats = append(p.caveats, leafNote)
	}
	if shortage := b.PortShortage(); shortage != "" {
		p.caveats = append(p.caveats, "not all ports are tested: "+shortage)
	}
	if note := b.SlowerInterface(); note != "" {
		p.caveats = append(p.caveats, note)
	}
	for _, text := range p.caveats {
		fmt.Fprintln(p.Errs, "busbw: warning:", text)
	}
}

// describeLongTest says why a test takes long, or returns "" for a usual one.
func describeLongTest(r *record.Result) string {
	switch {
	case r.Suspect != nil:
		return fmt.Sprintf("%s %s had slow tests; testing it beside a control pair",
			textfmt.SanitizeNode(r.Hosts[r.Suspect.A]), pairs.RailName(r.Suspect.Rail))
	case r.LongRound:
		return "measuring long rounds, to find ports that are slow only at times"
	}
	return ""
}

// judgePartial judges the results of a launch that ended early, if they include any pair.
func (p *pairRun) judgePartial(all []record.Result, leaf []string) error {
	t, r, err := p.judge(all, leaf)
	if errors.Is(err, pairs.ErrNoPairs) {
		return nil
	}
	if err != nil {
		return err
	}
	r.Unfinished(t)
	p.table, p.report, p.pairResults = t, r, all
	return nil
}

// addLastConfirmations judges again if the launch ended among the measurements that its report had proposed.
func (p *pairRun) addLastConfirmations(leaf []string) error {
	t, r, err := p.judge(p.pairResults, leaf)
	if err == nil && len(t.Bandwidth) > len(p.table.Bandwidth) {
		r.Notes = sliceutil.Distinct(slices.Concat(r.Notes, p.report.Notes))
		p.table, p.report = t, r
	}
	return err
}

func (p *pairRun) judge(all []record.Result, leaf []string) (*pairs.Table, *pairs.Report, error) {
	t, notes, err := pairs.FromResults(all)
	if err != nil {
		return nil, nil, err
	}
	t.Leaf = leaf
	kind := pairs.KindOf(all)
	r, err := pairs.Judge(t, p.limits(kind.Link, kind.Memory))
	if err != nil {
		return nil, nil, err
	}
	r.Notes = append(r.Notes, notes...)
	return t, r, nil
}
